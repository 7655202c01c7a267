//! Checks that the packaged man pages and completions match the command line. They are committed,
//! so that a cross-compiled package can be built without running its binary.

use std::fs;
use std::path::{Path, PathBuf};

use clap::CommandFactory as _;
use clap_complete::Shell;
use clap_mangen::Man;
use pvecm_agent::commands::cli::Cli;
use pvecm_compat::advice::{Target, assert_advice_runs, assert_listed, assert_short_help};

/// Compares the file with `generated`, or rewrites it if `UPDATE_GUIDE` is set.
fn keep(path: &Path, generated: &[u8]) {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("debian").join(path);
    if std::env::var_os("UPDATE_GUIDE").is_some() {
        fs::write(&path, generated).expect("the page can be written");
    }
    let committed = fs::read(&path).unwrap_or_default();
    let name = path.display();
    assert!(
        committed == generated,
        "{name} is stale; run this test with UPDATE_GUIDE set to regenerate it"
    );
}

#[test]
fn man_pages_match_the_command_line() {
    let mut all = Cli::command();
    all.build();
    let verbs = all.get_subcommands().filter(|verb| verb.get_name() != "help").cloned();
    let pages: Vec<_> = [all.clone()].into_iter().chain(verbs).collect();
    for page in pages {
        let name = page.get_bin_name().unwrap_or("pvecm-agent").replace(' ', "-");
        let mut text = Vec::new();
        let man = Man::new(page).title(&name).section("8").source("pvecm-operator");
        man.render(&mut text).unwrap();
        keep(Path::new(&format!("man8/{name}.8")), &text);
    }
}

#[test]
fn pvecmctl_has_the_agents_commands_and_runs_their_advice() {
    // Only units run the first two. The plugin has `notify` too, and goes first.
    assert_listed(Target::Agent, &Cli::command(), &["run", "gate", "notify"]);
    assert_short_help(&Cli::command(), &["run", "gate"]);
    assert!(assert_advice_runs(Target::Agent, &Cli::command()) > 20);
}

#[test]
fn completions_match_the_command_line() {
    let shells = [
        (Shell::Bash, "pvecm-agent.bash"),
        (Shell::Zsh, "_pvecm-agent"),
        (Shell::Fish, "pvecm-agent.fish"),
    ];
    for (shell, name) in shells {
        let mut text = Vec::new();
        clap_complete::generate(shell, &mut Cli::command(), "pvecm-agent", &mut text);
        // For bash, clap_complete spells a hyphen in the program's name in two ways, so no
        // subcommand would find its flags.
        let text = String::from_utf8(text).unwrap().replace("pvecm__subcmd__agent", "pvecm__agent");
        keep(&Path::new("completions").join(name), text.as_bytes());
    }
}
