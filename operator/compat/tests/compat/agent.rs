//! The files that released agents leave on a host, and the messages that they send to other agents.

use std::fs;
use std::net::IpAddr;
use std::sync::Arc;

use pvecm_agent::adapters::{FileStore, StartBlock, server};
use pvecm_agent::api::read_bootstrap;
use pvecm_agent::host::encryption::SealingKey;
use pvecm_agent::host::ledger_file::LedgerFile;
use pvecm_agent::ports::BlockRecord as _;
use pvecm_compat::{HISTORY_RELEASES, HOST_EDIT_RELEASES, RELEASES, stored, stored_path};
use pvecm_core::change::HostEdit;
use pvecm_core::health::last_boot::{Ending, Record};
use pvecm_core::net::host_files::{RENAMING, renaming};
use pvecm_core::node::succession::{EnrolledServer, follow_edit};
use pvecm_core::protocol::Message;
use pvecm_core::situation::catalog::Catalog;
use pvecm_crds::yaml;
use serde_json::Value;
use tempfile::TempDir;

use crate::objects::named;
use crate::{assert_whole, read_whole};

fn json(release: &str, file: &str) -> Value {
    serde_json::from_str(&stored(release, file)).unwrap()
}

/// A copy of a stored file, because the agent writes to its files.
fn copy(release: &str, file: &str) -> (TempDir, FileStore) {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join(file);
    fs::copy(stored_path(release, file), &path).unwrap();
    (directory, FileStore(path))
}

#[test]
fn the_ledger_survives_a_read_and_write() {
    for release in RELEASES {
        let (_directory, store) = copy(release, "ledger.json");
        let path = store.0.clone();
        let mut ledger_file = LedgerFile::open(Arc::new(store)).unwrap();
        let mut expected = json(release, "ledger.json");
        assert_whole(&expected, ledger_file.ledger());
        ledger_file.change(|ledger| ledger.key_generation = 99).unwrap();
        expected["keyGeneration"] = 99.into();
        let written: Value = serde_json::from_slice(&fs::read(path).unwrap()).unwrap();
        assert_whole(&expected, &written);
    }
}

/// A released agent refuses a bootstrap file with an unknown key, so the present code may not add
/// one either.
#[test]
fn the_bootstrap_file_round_trips_without_new_keys() {
    for release in RELEASES {
        let bootstrap = read_bootstrap(&stored_path(release, "bootstrap.yaml")).unwrap();
        let expected: Value = yaml::read(&stored(release, "bootstrap.yaml")).unwrap();
        assert_eq!(serde_json::to_value(bootstrap).unwrap(), expected);
    }
}

#[test]
fn the_stored_sealing_key_decrypts_stored_secrets() {
    for release in RELEASES {
        let (_directory, store) = copy(release, "sealing.key");
        let key = SealingKey::open(&store).unwrap();
        assert_eq!(named(release, "n1")["status"]["sealingKey"], key.public());
        let change = named(release, "prod-7");
        let encrypted = change["status"]["sealed"][0]["data"].as_str().unwrap();
        assert_eq!(key.open_sealed(encrypted).unwrap(), b"a test authkey");
    }
}

#[test]
fn the_boot_check_finds_the_block_that_a_released_agent_set() {
    for release in RELEASES {
        let blocked = stored(release, "held/corosync.conf");
        let held = StartBlock::at(&stored_path(release, "")).reason(blocked.as_bytes()).unwrap();
        assert_whole(&json(release, "held/because.json"), &held);
    }
}

/// Each line has the bytes of one message in the corosync process group.
#[test]
fn the_message_of_every_phase_round_trips() {
    for release in RELEASES {
        let lines = stored(release, "messages.jsonl");
        let read = |line| read_whole::<Message>(&serde_json::from_str(line).unwrap());
        let mut phases: Vec<_> = lines.lines().map(|line| read(line).phase).collect();
        phases.dedup_by_key(|phase| std::mem::discriminant(phase));
        assert_eq!(phases.len(), 10);
    }
}

#[test]
fn a_rename_that_a_released_agent_began_is_found() {
    for release in HOST_EDIT_RELEASES {
        let files = [(RENAMING, stored(release, "host-edit/renaming"))].into();
        let [from, to] = renaming(&files).unwrap();
        assert_eq!([from.as_str(), to.as_str()], ["n1", "b1"]);
    }
}

/// A host stores its catalog before it joins with its guests, and reads it again for the import.
#[test]
fn the_staged_catalog_round_trips() {
    for release in HOST_EDIT_RELEASES {
        read_whole::<Catalog>(&json(release, "catalog.json"));
    }
}

/// Each line has the bytes of `boot.json` at the end of one boot.
#[test]
fn the_boot_record_of_every_ending_round_trips() {
    use Ending::{Abrupt, MaybeWatchdog, Shutdown, Unknown, Watchdog};
    for release in HISTORY_RELEASES {
        let mut endings = Vec::new();
        for line in stored(release, "boots.jsonl").lines() {
            let record: Record = read_whole(&serde_json::from_str(line).unwrap());
            endings.extend(record.before.map(|boot| boot.ending));
        }
        assert_eq!(endings, [Watchdog, MaybeWatchdog, Shutdown, Abrupt, Unknown]);
    }
}

/// An agent ignores a record with another ID than that of its server. It would then forget which
/// servers were replaced.
#[test]
fn the_record_of_the_server_round_trips_and_keeps_its_id() {
    for release in HISTORY_RELEASES {
        let enrolled: EnrolledServer = read_whole(&json(release, "server.json"));
        let bootstrap = read_bootstrap(&stored_path(release, "bootstrap.yaml")).unwrap();
        assert_eq!(enrolled.id, server::id_of(&bootstrap.certificate_authority));
    }
}

#[test]
fn a_move_of_the_server_that_a_released_agent_noted_is_followed_to_its_end() {
    let [former, new] = ["10.0.0.1", "10.0.6.1"].map(|text| text.parse::<IpAddr>().unwrap());
    for release in HISTORY_RELEASES {
        let mut addresses = read_whole(&json(release, "server-addresses.json"));
        follow_edit(&mut addresses, &HostEdit::RemoveAddresses { addresses: vec![former] });
        assert_eq!(addresses, [new, former]);
    }
}
