//! The output of `pvecm-agent host-files`.

use ipnet::IpNet;
use similar::TextDiff;

use crate::history::local_time;
use crate::host::saved_files::document::{Document, is_restored};

pub(super) fn headline(saved: &Document) -> String {
    let Document { node, machine_id, changed_secs, .. } = saved;
    let time = local_time(*changed_secs);
    let mut text = format!("The files of {node} were saved on {time} (machine ID {machine_id}).\n");
    for path in &saved.left_out {
        text += &format!("{path} was not saved, because it was too large or unreadable.\n");
    }
    text
}

pub(super) fn everything(saved: &Document) -> String {
    let mut text = headline(saved);
    for (path, content) in &saved.files {
        let remark = if is_restored(path) { "" } else { " (only shown)" };
        let mode =
            saved.modes.get(path).map(|mode| format!(", mode {mode:04o}")).unwrap_or_default();
        text += &format!("\n==> {path}{mode}{remark} <==\n{}\n", content.trim_end());
    }
    text += "\n==> Network interfaces <==\n";
    for (name, mac) in &saved.cards {
        text += &format!("{name:16}{mac}\n");
    }
    let packages: Vec<_> = saved.packages.iter().map(String::as_str).collect();
    format!("{text}\n==> Packages (only shown) <==\n{}", packages.join(" "))
}

pub(super) fn restored(saved: &Document, unconfirmed: &[IpNet]) -> String {
    let mut text = format!("The files of {} are restored.", saved.node);
    for address in unconfirmed {
        text +=
            &format!("\nNo known host answers in the network of {address}, so test it yourself.");
    }
    text
}

pub(super) fn difference(path: &str, now: &str, restored: &str) -> String {
    let lines = TextDiff::from_lines(now, restored).unified_diff().to_string();
    format!("--- {path} (now)\n+++ {path} (restored)\n{lines}")
}
