//! The recovery sheet, and the files that a released agent leaves in /etc/pve after a restore.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use pvecm_compat::{MEMORY_RELEASES, stored, stored_path};
use pvecm_core::pve::outside_copy::held_guests::{HELD_GUESTS, HeldGuests};
use pvecm_core::pve::outside_copy::hold::Hold;
use pvecm_core::pve::outside_copy::old_machines::{OLD_MACHINES, OldMachine};
use pvecm_core::pve::outside_copy::sheet::{Keys, SignerMatch};

use crate::read_whole;

/// The files of `restored/`, by their paths below /etc/pve.
fn restored(release: &str) -> BTreeMap<String, String> {
    let root = stored_path(release, "restored");
    let mut files = BTreeMap::new();
    let mut directories = vec![PathBuf::new()];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(root.join(&directory)).unwrap() {
            let entry = entry.unwrap();
            let path = directory.join(entry.file_name());
            if entry.path().is_dir() {
                directories.push(path);
            } else {
                files.insert(path.display().to_string(), fs::read_to_string(entry.path()).unwrap());
            }
        }
    }
    files
}

fn hold(files: &BTreeMap<String, String>) -> Hold {
    let mut files = files.clone();
    files.retain(|path, _| Hold::reads(path));
    Hold::new(files).unwrap()
}

#[test]
fn the_typed_lines_of_a_sheet_have_its_key_and_its_signer() {
    for release in MEMORY_RELEASES {
        let sheet = stored(release, "outside-copy/sheet.txt");
        let signer = sheet.lines().find_map(|line| line.strip_prefix("# signer: ")).unwrap();
        let typed: String = sheet.lines().filter(|line| line.contains(" Line ")).collect();
        for text in [&sheet, &typed.to_lowercase().replace('#', "\n")] {
            let keys = Keys::parse(text).unwrap();
            assert_eq!(keys.private_key, sheet.lines().last().unwrap());
            assert_eq!(keys.signer_match(signer), SignerMatch::Same);
        }
    }
}

/// The agent takes a list that it cannot parse for an empty one, and would enrol an old disk.
#[test]
fn the_old_machines_round_trip() {
    for release in MEMORY_RELEASES {
        let list = serde_json::from_str(&restored(release)[OLD_MACHINES]).unwrap();
        let machines: Vec<OldMachine> = read_whole(&list);
        let nodes: Vec<&str> = machines.iter().map(|machine| machine.node.as_str()).collect();
        assert_eq!(nodes, ["n1", "n2", "n3"]);
    }
}

#[test]
fn the_held_guests_round_trip_and_stay_held() {
    for release in MEMORY_RELEASES {
        let files = restored(release);
        read_whole::<HeldGuests>(&serde_json::from_str(&files[HELD_GUESTS]).unwrap());
        let hold = hold(&files);
        assert!(hold.is_active());
        assert_eq!(hold.held_ids(), (101..=105).collect());
    }
}

#[test]
fn a_release_gives_back_every_held_job_and_resource() {
    for release in MEMORY_RELEASES {
        let before = restored(release);
        let hold = hold(&before);
        let mut after = before.clone();
        for (path, text) in hold.release(&hold.held_ids()).unwrap().writes {
            match text {
                Some(text) => after.insert(path, text),
                None => after.remove(&path),
            };
        }
        for (held, path) in [
            ("pvecm-guests-held", "ha/resources.cfg"),
            ("pvecm-held-groups.cfg", "ha/groups.cfg"),
            ("pvecm-held-jobs.cfg", "jobs.cfg"),
            ("pvecm-held-replication.cfg", "replication.cfg"),
            ("pvecm-held-vzdump.cron", "vzdump.cron"),
        ] {
            assert!(!after.contains_key(held), "{held} is left");
            let present = before.get(path).map_or("", String::as_str);
            let entries = present.lines().filter(|line| !line.starts_with('#'));
            for line in before[held].lines().chain(entries).filter(|line| !line.is_empty()) {
                assert!(after[path].lines().any(|it| it == line), "{path} lacks `{line}`");
            }
        }
    }
}
