//! A file that makes Proxmox VE act is described by its effect.

use super::answer;
use crate::history::tests::Node;

/// The warnings before the question, when a file goes back to its earlier text.
fn warnings(path: &str, earlier: &str, present: &str) -> String {
    let mut node = Node::new();
    let then = node.save(path, earlier);
    node.save(path, present);
    let output = answer(&node, &format!("restore /etc/pve --at {then}"), false);
    output.lines().filter(|line| line.starts_with("Warning: ")).collect::<Vec<_>>().join("\n")
}

#[test]
fn the_guests_that_ha_would_stop_or_start_are_named() {
    let earlier = "vm: 100\n\tstate stopped\n\nvm: 101\n\nct: 102\n\nvm: 103\n\tcomment a\n";
    let present = "vm: 100\n\tstate started\n\nvm: 101\n\tstate stopped\n\nvm: 103\n\nvm: 104\n";
    let expected = "Warning: HA will shut down vm:100 if it runs.\n\
        Warning: HA will start vm:101 unless it runs.\n\
        Warning: HA will start ct:102 unless it runs.\n\
        Warning: HA will no longer manage vm:104.";
    assert_eq!(warnings("ha/resources.cfg", earlier, present), expected);
}

#[test]
fn jobs_rules_and_retentions_are_named_with_what_they_do() {
    let backup = "vzdump: daily\n\tschedule 21:00\n\tprune-backups keep-last=2\n";
    let disabled = format!("{backup}\tenabled 0\n");
    let replication = "local: 100-0\n\ttarget n2\n";
    for (path, earlier, present, said) in [
        ("jobs.cfg", backup, &*disabled, "the backup job daily will run"),
        ("jobs.cfg", &disabled, backup, "the backup job daily will no longer run"),
        ("replication.cfg", replication, "#", "overwrite the disks of guest 100 on n2"),
        ("vzdump.cron", "0 1 * * * root vzdump 100\n", "#", "backup jobs in vzdump.cron"),
        ("ha/rules.cfg", "node-affinity: r\n\tresources vm:100\n", "#", "HA may migrate vm:100"),
        ("storage.cfg", "dir: a\n\tprune-backups keep-last=1\n", "dir: a\n", "keep-last=1"),
    ] {
        let warnings = warnings(path, earlier, present);
        assert!(warnings.contains(said), "{path}: {warnings}");
    }
    assert_eq!(warnings("jobs.cfg", &format!("{backup}\tcomment a\n"), backup), "");
}

#[test]
fn the_effect_of_an_entry_with_an_unknown_type_key_or_value_is_not_known() {
    for (path, entry, unknown_value) in [
        ("ha/resources.cfg", "vm: 100\n", "state paused"),
        ("ha/rules.cfg", "node-affinity: r\n\tresources vm:100\n", "affinity neutral"),
        ("ha/groups.cfg", "group: g\n\tnodes n1\n", "restricted 2"),
        ("jobs.cfg", "vzdump: daily\n\tschedule 21:00\n", "enabled later"),
        ("replication.cfg", "local: 100-0\n\ttarget n2\n", "remove_job remote"),
        ("storage.cfg", "dir: a\n", "shared partly"),
    ] {
        for (text, unknown) in [
            (format!("new-{entry}"), "the unknown type `new-"),
            (format!("{entry}\tnew-key 1\n"), "the unknown key `new-key`"),
            (format!("{entry}\t{unknown_value}\n"), "an unknown value of `"),
        ] {
            let warning = warnings(path, &text, "#");
            assert!(warning.starts_with("Warning: the effect of `"), "{text}: {warning}");
            assert!(
                warning.contains(&format!("is not known, because it has {unknown}")),
                "{warning}"
            );
        }
    }
}
