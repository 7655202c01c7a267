//! Checks that the documentation shows the real output of the offline commands.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use crate::sandbox::Sandbox;

/// Fragments that identify a command that needs no cluster.
const OFFLINE: [&str; 4] = ["kubectl pvecm conf ", " --conf ", " --file ", " --reason "];

/// Reruns the commands in a page's console blocks. Returns the updated page and their number.
fn regenerate(page: &str) -> (String, usize) {
    let sandbox = Sandbox::new();
    let mut text = String::new();
    let mut in_console = false;
    let mut runs = false;
    let mut count = 0;
    for line in page.lines() {
        let is_fence = line.starts_with("```");
        in_console = if is_fence { line == "```console" } else { in_console };
        let command = line.strip_prefix("$ ").filter(|_| in_console);
        runs = command
            .map_or(runs && !is_fence, |command| OFFLINE.iter().any(|word| command.contains(word)));
        match command.filter(|_| runs) {
            Some(command) => {
                write!(text, "{line}\n{}", sandbox.shell(command).stdout).unwrap();
                count += 1;
            }
            None if runs => {}
            None => writeln!(text, "{line}").unwrap(),
        }
    }
    (text, count)
}

#[test]
fn the_docs_show_the_real_output_of_offline_commands() {
    let mut directories = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs")];
    let mut ran = 0;
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                directories.push(path);
                continue;
            }
            if path.extension().is_none_or(|extension| extension != "md") {
                continue;
            }
            let page = fs::read_to_string(&path).unwrap();
            let (regenerated, count) = regenerate(&page);
            ran += count;
            if count > 0 && std::env::var_os("UPDATE_GUIDE").is_some() {
                fs::write(&path, &regenerated).unwrap();
            } else if count > 0 {
                let page_of = path.display();
                assert_eq!(
                    page, regenerated,
                    "{page_of} is outdated; run this test with UPDATE_GUIDE=1"
                );
            }
        }
    }
    assert!(ran > 20, "the docs have only {ran} commands that run without a cluster");
}
