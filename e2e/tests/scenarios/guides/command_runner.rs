//! Somebody who types the lines of the book as they stand, and knows which are left.

use std::collections::BTreeSet;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;
use std::{env, fs};

use anyhow::{Context, Result, ensure};
use pvecm_e2e::controlplane::tools::{self, Tool};
use pvecm_e2e::operator::repository;
use pvecm_e2e::{Lab, binaries, command};
use tempfile::TempDir;

use crate::support::{CLUSTER, changes};

/// Lines with these words are typed by other tests: those of the lab by `tour` and `install`, those that need no cluster
/// by the plugin's own. `manual_removal` runs the scripts with `pmxcfs -l`, and xtask runs `cargo test`.
const ELSEWHERE: [&str; 6] =
    ["cargo xtask ", "cargo test ", "pvecm conf ", " --conf ", " --reason ", "pmxcfs -l"];

/// The database of the pmxcfs stand-in is not in the format of the real one, so a script with this command cannot run.
const NEEDS_REAL_PMXCFS: &str = "sqlite3 ";

/// A lab has no pods, no repository, no password of root's, no jq on a host and no guests under high availability; and
/// its namespace `pve` is there from the start.
const NOT_IN_A_LAB: [&str; 7] = [
    "kubectl logs ",
    "apt update",
    "scp ",
    "| jq ",
    "ha-manager ",
    " pve-ha-",
    "kubectl create namespace ",
];

/// The change that the book takes for its examples.
const CHANGE: &str = "prod-7";

pub struct Reader<'lab> {
    pub lab: &'lab Lab,
    desk: TempDir,
    lines: BTreeSet<String>,
    typed: BTreeSet<String>,
}

impl<'lab> Reader<'lab> {
    /// At a desk with kubectl, helm, the chart and a kubeconfig of their own.
    pub fn of(lab: &'lab Lab) -> Result<Self> {
        let desk = TempDir::new()?;
        symlink(repository().join("charts"), desk.path().join("charts"))?;
        symlink(tools::path(Tool::Kubectl)?, desk.path().join("kubectl"))?;
        symlink(tools::path(Tool::Helm)?, desk.path().join("helm"))?;
        fs::copy(lab.control_plane()?.kubeconfig(), desk.path().join("kubeconfig"))?;
        let lines = lines_under(&repository().join("operator/docs"))?;
        Ok(Self { lab, desk, lines, typed: BTreeSet::new() })
    }

    pub fn desk(&self) -> &Path {
        self.desk.path()
    }

    /// Types the line that has these words, which has to succeed, and returns what it printed.
    pub fn types(&mut self, words: &str) -> Result<String> {
        let line = self.line(words)?;
        command::run(self.at_desk()?.args(["bash", "-o", "pipefail", "-c", &line]))
    }

    /// The same for a line that only looks. It may end with 1, as the plugin does when it has something to say.
    pub fn sees(&mut self, words: &str, shown: &str) -> Result<()> {
        let line = self.line(words)?;
        let said = command::output(self.at_desk()?.args(["bash", "-c", &line]))?;
        ensure!(said.code <= 1 && said.stdout.contains(shown), "`{line}`: no {shown} in {said:?}");
        Ok(())
    }

    /// The same on a terminal, for a line that asks.
    pub fn answers(&mut self, words: &str, answers: &[&str]) -> Result<String> {
        let line = self.line(words)?;
        let terminal = ["script", "--quiet", "--return", "--command", &line, "/dev/null"];
        let keys = answers.join("\n") + "\n";
        command::run_with_input(self.at_desk()?.args(terminal), keys.as_bytes())
    }

    /// The same as root on a host, where every question of apt gets a yes.
    pub fn types_on(&mut self, host: &str, words: &str) -> Result<String> {
        let line = self.line(words)?;
        command::run_with_input(&mut self.lab.host(host)?.command(&["bash", "-c", &line])?, b"y\n")
    }

    /// The lines that a lab can take and nobody has typed.
    pub fn left(&self) -> Vec<&String> {
        self.lines.difference(&self.typed).collect()
    }

    /// The one line with these words (of several, the one that ends so), with the lab's names for those of the examples.
    fn line(&mut self, words: &str) -> Result<String> {
        let mut found: Vec<_> = self.lines.iter().filter(|line| line.contains(words)).collect();
        if found.len() > 1 {
            found.retain(|line| line.ends_with(words));
        }
        ensure!(found.len() == 1, "the book has not exactly one line with `{words}`: {found:?}");
        let mut line = found[0].clone();
        println!("$ {line}");
        self.typed.insert(line.clone());
        if line.contains(CHANGE) {
            let newest = changes(self.lab)?.pop().context("there is no change")?;
            line = line.replace(CHANGE, newest["metadata"]["name"].as_str().unwrap_or_default());
        }
        Ok(line.replace("prod", CLUSTER).replace("CLUSTER", CLUSTER).replace("NAMESPACE", "pve"))
    }

    fn at_desk(&self) -> Result<Command> {
        let others = binaries::path_with_own()?;
        let folders = [self.desk().to_owned()].into_iter().chain(env::split_paths(&others));
        let mut command = Command::new("nsenter");
        command.args(["-t", &self.lab.supervisor().pid().to_string(), "-n", "--"]);
        command.env("PATH", env::join_paths(folders)?).current_dir(self.desk());
        command.env("KUBECONFIG", self.desk().join("kubeconfig"));
        Ok(command)
    }
}

fn lines_under(folder: &Path) -> Result<BTreeSet<String>> {
    let mut lines = BTreeSet::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            lines.extend(lines_under(&path)?);
        } else {
            let page = fs::read_to_string(path)?.replace("\\\n", "");
            lines.extend(page.split("```").skip(1).step_by(2).flat_map(lines_of));
        }
    }
    Ok(lines)
}

/// Those behind a prompt in a session and all of a script, without their comments.
fn lines_of(block: &str) -> Vec<String> {
    let (prompt, text) = match block.split_once('\n') {
        Some(("console", text)) => ("$ ", text),
        // A script is typed as a whole.
        Some(("sh", text)) if !has_any(text, &ELSEWHERE) && !text.contains(NEEDS_REAL_PMXCFS) => {
            ("", text)
        }
        _ => return Vec::new(),
    };
    let lines = text.lines().filter_map(|line| line.strip_prefix(prompt)?.split('#').next());
    lines
        .map(|line| line.trim().to_owned())
        .filter(|line| {
            !(line.is_empty() || has_any(line, &ELSEWHERE) || has_any(line, &NOT_IN_A_LAB))
        })
        .collect()
}

fn has_any(text: &str, words: &[&str]) -> bool {
    words.iter().any(|words| text.contains(words))
}
