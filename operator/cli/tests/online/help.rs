//! Under `pvecmctl`, help and tables fit a console of 80 columns and 24 lines.

use crate::plugin::Plugin;
use crate::server::{Server, one_cluster};

/// Its flags are the edits that it can make.
const LONG: &str = "conf edit";

/// The help of each command below these words.
fn helps(plugin: &Plugin, words: &str) -> Vec<(String, String)> {
    let help = plugin.run_on_console(&format!("{words} --help")).success();
    let Some((_, commands)) = help.split_once("\nCommands:\n") else {
        return vec![(words.to_owned(), help)];
    };
    let lines = commands.lines().take_while(|line| !line.is_empty());
    let names = lines.filter_map(|line| line[2..].split(' ').next());
    let names = names.filter(|name| !["", "help"].contains(name));
    names.flat_map(|name| helps(plugin, format!("{words} {name}").trim())).collect()
}

#[test]
fn the_help_of_a_command_has_an_example_and_fits_a_screen() {
    let plugin = Plugin::new("");
    let all = helps(&plugin, "");
    assert!(all.len() > 50, "{all:?}");
    for (command, help) in all {
        assert!(
            help.lines().count() <= 24 || command == LONG,
            "see RARE_FLAGS in cli/help.rs:\n{help}"
        );
        assert!(help.contains("\nExample:\n  pvecmctl ") && !help.contains("kubeconfig"), "{help}");
    }
    let full = plugin.run_on_console("link add --help-all").success();
    assert!(full.contains("--kubeconfig") && full.contains("--force-conflicts"), "{full}");
}

#[test]
fn no_table_is_wider_than_a_console() {
    let plugin = Plugin::new(&Server::with(one_cluster()).url());
    let listings = ["history", "history -o wide", "hosts", "hosts -o wide", "status -A"];
    for command in listings.into_iter().chain(["status", "whatif", "conf show corosync.conf"]) {
        let output = plugin.run_on_console(command).stdout;
        // A command stays in one line, so that it can be copied.
        let is_row = |line: &&str| line.trim_start().contains("   ") && !line.contains('`');
        assert!(output.lines().any(|line| is_row(&line)), "{command}: {output}");
        let long = output.lines().filter(is_row).find(|line| line.chars().count() > 80);
        assert_eq!(long, None, "{command}: {output}");
    }
}
