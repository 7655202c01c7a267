//! Bash splits each printed command into the intended words, whatever the names in it are.

use std::process::Command;

use proptest::prelude::*;
use pvecm_core::pve::ha::{HaFiles, unreached};
use pvecm_core::pve::outside_copy::sheet::Sheet;
use pvecm_core::reason::Means;

use super::target::Target;
use crate::history::file_edits::restore_entries;

/// No name in /etc/pve has a null byte.
const NAME: &str = r#"([ a-z$`'"\\;&|<>(){}*?!#~=\n\t\x1b\u{202e}]|\$\(exit 1\)|[^\x00]){1,12}"#;

fn words(command: &str) -> Vec<String> {
    assert!(!command.contains(|it: char| it.is_control() || it == '`'), "{command:?}");
    let script = format!("printf '%s\\0' {command}");
    let directory = tempfile::tempdir().unwrap();
    // With restrictions and without programs, a wrongly quoted name can do no harm.
    let mut bash = Command::new("/bin/bash");
    bash.env("PATH", directory.path()).current_dir(&directory).args(["-r", "-c", &script]);
    let output = String::from_utf8(bash.output().unwrap().stdout).unwrap();
    output.split_terminator('\0').map(str::to_owned).collect()
}

fn sheet(source: &str) -> String {
    let [cluster, recipient, private_key, signer, storage] = ["prod", "age1", "KEY", "a", "nas"];
    Sheet { cluster, recipient, private_key, signer, storage, source }.text()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn the_name_of_a_file_stays_one_word(name in NAME) {
        let target = Target::Path(name.clone());
        let path = format!("/etc/pve/{name}");
        prop_assert_eq!(words(&target.command("restore")), ["pvecmctl", "files", "restore", &path]);
        prop_assert!(!target.to_string().contains(char::is_control));
    }

    #[test]
    fn a_name_in_a_next_step_stays_one_word(name in NAME) {
        let step = Means::Command(vec!["accept".to_owned(), name.clone()]).to_string();
        prop_assert_eq!(words(step.trim_matches('`')), ["kubectl", "pvecm", "accept", &name]);
    }

    #[test]
    fn the_name_of_a_storage_in_a_recent_edit_stays_one_word(name in NAME) {
        let entry = format!("nfs:{name}");
        let command = restore_entries("storage.cfg", 7, std::slice::from_ref(&entry), b"").unwrap();
        let expected = ["/etc/pve/storage.cfg", "--version", "7", "--entry", &entry, "--delete"];
        prop_assert_eq!(&words(&command)[3..], expected);
    }

    /// The comment commonly has the guest's name. A group is the rule of Proxmox VE 8.
    #[test]
    fn the_names_of_a_guest_and_its_rule_in_a_command_for_ha_stay_words(guest in NAME, rule in NAME) {
        let status = r#"{"service_status":{"vm:100":{"node":"n2","state":"error"}}}"#;
        let files = HaFiles { manager_status: Some(status.to_owned()), ..HaFiles::default() };
        let [comment, group] = [&guest, &rule]
            .map(|it| it.bytes().map(|byte| format!("%{byte:02X}")).collect::<Vec<_>>().concat());
        let resources = format!("vm: 100\n\tcomment {comment}\n\tgroup {group}\n");
        let command = unreached(&files, &resources, "").remove(0).reset_command.unwrap();
        let expected = ["ha-manager", "add", "vm:100", "--comment", &guest, "--group", &rule];
        prop_assert_eq!(words(command.splitn(3, " && ").last().unwrap()), expected);
    }

    #[test]
    fn the_share_on_a_sheet_stays_one_word(name in NAME) {
        let share = format!("nas:/{name}");
        let text = sheet(&share);
        let command = text.lines().find_map(|line| Some(&line[line.find("mount -t nfs")?..]));
        prop_assert_eq!(words(command.unwrap()), ["mount", "-t", "nfs", &share, "/mnt/copies"]);
    }
}
