//! Checks that the packaged man pages and completions match the command line. They are committed,
//! so that a cross-compiled package can be built without running its binary.

use clap::CommandFactory as _;
use clap_complete::Shell;
use clap_mangen::Man;
use pvecm_agent::commands::cli::Cli;
use pvecm_compat::advice::{Target, assert_advice_runs, assert_listed, assert_short_help};
use pvecm_compat::{assert_generated, reference};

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
        assert_generated(&format!("operator/agent/debian/man8/{name}.8"), &text);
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
        assert_generated(&format!("operator/agent/debian/completions/{name}"), text.as_bytes());
    }
}

#[test]
fn the_reference_matches_the_command_line() {
    let opening = "# Commands for one node\n\nType `pvecmctl` before each of these [commands](plugin.md). \
                   They run on the node where you type them, and need no server.";
    reference::assert_page("node-commands.md", opening, Target::Agent, Cli::command());
}
