//! Runs the documentation's commands verbatim, and tracks which have not run yet.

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

use crate::support::{CLUSTER, changes, in_lab};

/// Other tests run the lines that contain these strings. `tour` and `install` run the lab's
/// commands, and the plugin's tests run the offline ones. `manual_removal` runs the scripts with
/// `pmxcfs -l`, and xtask runs `cargo test`. The standalone server, the web page, HA, the database
/// and the commands that use SSH have scenarios of their own.
const ELSEWHERE: [&str; 15] = [
    "cargo xtask ",
    "cargo test ",
    "pvecmctl conf ",
    " --conf ",
    " --reason ",
    "pmxcfs -l",
    "pvecm-server",
    "pvecmctl server ",
    "pvecmctl login",
    "pvecmctl adopt",
    "--ssh ",
    "pvecmctl host upgrade",
    "pvecmctl ui",
    " pve-ha-",
    "sqlite3 ",
];

/// `ssh::everyday`, `ssh::repairs`, `host_edits`, `file_history`, `maintenance`, `health`, `guest_import` and
/// `outside_copy` run these commands, with their own names.
/// They need SSH, a fourth node, a broken cluster, ifupdown2 or a mail server.
const NEED_MORE: [&str; 19] = [
    " --accept-loss ",
    "pvecm-agent copy write",
    "pvecmctl accept ",
    "maintenance abort",
    "maintenance resume",
    "maintenance upgrade",
    "pvecmctl manual-edit ",
    "pvecmctl host remove ",
    "pvecmctl uninstall",
    "pvecmctl files ",
    "node address ",
    "node rename ",
    "network move ",
    " --interface ",
    "host-edits allow",
    " root@",
    "node remove n4",
    "repair --standalone ",
    "notify test",
];

/// The lab's hosts have no jq. Only a page for contributors uses it.
const NOT_IN_A_LAB: [&str; 1] = ["| jq "];

/// The scenarios `git_examples` and `outside_copy` run the commands of these pages.
const RUN_ELSEWHERE: [&str; 2] = ["gitops.md", "rebuild.md"];

/// The name of the `PveChange` in the documentation's examples.
const CHANGE: &str = "prod-7";

pub struct Reader<'lab> {
    pub lab: &'lab Lab,
    desk: TempDir,
    lines: BTreeSet<String>,
    typed: BTreeSet<String>,
}

impl<'lab> Reader<'lab> {
    /// Creates a working directory with kubectl, helm, the chart and a copy of the kubeconfig.
    pub fn of(lab: &'lab Lab) -> Result<Self> {
        let desk = TempDir::new()?;
        symlink(repository().join("charts"), desk.path().join("charts"))?;
        symlink(tools::path(Tool::Kubectl)?, desk.path().join("kubectl"))?;
        symlink(tools::path(Tool::Helm)?, desk.path().join("helm"))?;
        fs::copy(lab.control_plane()?.kubeconfig(), desk.path().join("kubeconfig"))?;
        let mut lines = lines_under(&repository().join("operator/docs"))?;
        lines.extend(lines_in(&repository().join("README.md"))?);
        Ok(Self { lab, desk, lines, typed: BTreeSet::new() })
    }

    pub fn desk(&self) -> &Path {
        self.desk.path()
    }

    /// Runs the documented command that contains `words`, expects success, and returns its output.
    pub fn types(&mut self, words: &str) -> Result<String> {
        let line = self.line(words)?;
        command::run(self.at_desk()?.args(["bash", "-o", "pipefail", "-c", &line]))
    }

    /// Runs a documented read-only command and checks its output. Exit code 1 is allowed, because
    /// the kubectl plugin reports problems with it.
    pub fn sees(&mut self, words: &str, shown: &str) -> Result<()> {
        let line = self.line(words)?;
        let output = command::output(self.at_desk()?.args(["bash", "-c", &line]))?;
        ensure!(
            output.code <= 1 && output.stdout.contains(shown),
            "`{line}`: no {shown} in {output:?}"
        );
        Ok(())
    }

    /// Runs a documented command whose output goes to grep. The command must succeed, but grep may
    /// find nothing.
    pub fn searches(&mut self, words: &str) -> Result<()> {
        let script = self.line(words)? + "; [[ ${PIPESTATUS[*]} == 0\\ [01] ]]";
        command::run(self.at_desk()?.args(["bash", "-c", &script])).map(drop)
    }

    /// Runs a documented interactive command on a terminal with these answers.
    pub fn answers(&mut self, words: &str, answers: &[&str]) -> Result<String> {
        let line = self.line(words)?;
        let terminal = ["script", "--quiet", "--return", "--command", &line, "/dev/null"];
        let keys = answers.join("\n") + "\n";
        command::run_with_input(self.at_desk()?.args(terminal), keys.as_bytes())
    }

    /// Runs a documented command as root on a host, and confirms apt's prompt.
    pub fn types_on(&mut self, host: &str, words: &str) -> Result<String> {
        let line = self.line(words)?;
        command::run_with_input(&mut self.lab.host(host)?.command(&["bash", "-c", &line])?, b"y\n")
    }

    /// Returns the documented commands that could run in a lab but have not.
    pub fn left(&self) -> Vec<&String> {
        self.lines.difference(&self.typed).collect()
    }

    /// Returns the documented command that contains `words`, with the lab's names substituted. If
    /// several do, it picks the one that ends with them.
    fn line(&mut self, words: &str) -> Result<String> {
        let mut found: BTreeSet<_> = self.lines.iter().map(|line| with_one_name(line)).collect();
        found.retain(|line| line.contains(words));
        if found.len() > 1 {
            found.retain(|line| line.ends_with(words));
        }
        ensure!(found.len() == 1, "expected one documented line with `{words}`: {found:?}");
        let same = self.lines.iter().filter(|line| found.contains(&with_one_name(line)));
        let same: Vec<String> = same.cloned().collect();
        let mut line = same[0].clone();
        println!("$ {line}");
        self.typed.extend(same);
        if line.contains(CHANGE) {
            let newest = changes(self.lab)?.pop().context("there is no change")?;
            line = line.replace(CHANGE, newest["metadata"]["name"].as_str().unwrap_or_default());
        }
        // The lab has already created the namespace `pve`.
        let line = line.replace("create namespace pve", "create namespace second");
        let line = line.replace("pvehost n4 ", "pvehost n3 ");
        let line = line.replace("10.1.0.0/", "10.51.0.0/").replace("10.2.0.0/", "10.52.0.0/");
        Ok(line.replace("prod", CLUSTER).replace("CLUSTER", CLUSTER).replace("NAMESPACE", "pve"))
    }

    fn at_desk(&self) -> Result<Command> {
        let others = binaries::path_with_own()?;
        let dirs = [self.desk().to_owned()].into_iter().chain(env::split_paths(&others));
        let mut command = in_lab(self.lab, "env");
        command.env("VISUAL", "true");
        command.env("PATH", env::join_paths(dirs)?).current_dir(self.desk());
        command.env("KUBECONFIG", self.desk().join("kubeconfig"));
        Ok(command)
    }
}

fn lines_under(dir: &Path) -> Result<BTreeSet<String>> {
    let mut lines = BTreeSet::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() {
            lines.extend(lines_under(&path)?);
        } else if path.extension().is_some_and(|it| it == "md")
            && !RUN_ELSEWHERE.iter().any(|it| path.ends_with(it))
        {
            lines.extend(lines_in(&path)?);
        }
    }
    Ok(lines)
}

fn lines_in(page: &Path) -> Result<Vec<String>> {
    let page = fs::read_to_string(page)?.replace("\\\n", "");
    Ok(page.split("```").skip(1).step_by(2).flat_map(lines_of).collect())
}

/// Returns the commands of a console session or a script, without comments.
fn lines_of(block: &str) -> Vec<String> {
    let (prompt, text) = match block.split_once('\n') {
        Some(("console", text)) => ("$ ", text),
        // Every line of a script is a command.
        Some(("sh", text)) if !has_any(text, &ELSEWHERE) => ("", text),
        _ => return Vec::new(),
    };
    let lines = text.lines().filter_map(|line| line.strip_prefix(prompt)?.split('#').next());
    lines
        .map(|line| line.trim().to_owned())
        .filter(|line| {
            let lists: [&[&str]; 3] = [&ELSEWHERE, &NEED_MORE, &NOT_IN_A_LAB];
            !(line.is_empty() || lists.iter().any(|words| has_any(line, words)))
        })
        .collect()
}

fn has_any(text: &str, words: &[&str]) -> bool {
    words.iter().any(|words| with_one_name(text).contains(words))
}

/// The pages for users of Kubernetes have the same commands under their programs' own names.
fn with_one_name(text: &str) -> String {
    text.replace("kubectl pvecm ", "pvecmctl ").replace("pvecm-agent doctor", "pvecmctl doctor")
}
