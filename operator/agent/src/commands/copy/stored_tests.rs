//! The outside copies of clusters that releases have written.

use std::fs;

use pvecm_compat::{MEMORY_RELEASES, stored, stored_path};
use pvecm_core::pve::outside_copy::old_machines::OLD_MACHINES;
use pvecm_core::pve::outside_copy::restore::COPY_RECORD;
use pvecm_crds::cases::lost;
use serde_json::{Value, json};

use super::Source;
use super::contents::Contents;
use super::restore::{check_host, write_cluster_files};
use super::tests::installed;
use crate::host::outside_copy::hold::read_hold;
use crate::host::outside_copy::record::Record;
use crate::host::outside_copy::settings::settings;
use crate::ports::Content;
use crate::testing::FakeHost;

fn parsed(text: &str) -> Value {
    serde_json::from_str(text).unwrap()
}

#[test]
fn a_released_copy_is_restored_with_only_the_typed_lines_of_its_sheet() {
    for release in MEMORY_RELEASES {
        let whole = stored(release, "outside-copy/sheet.txt");
        let typed: String = whole.lines().filter(|line| line.contains(" Line ")).collect();
        let directory = tempfile::tempdir().unwrap();
        let sheet = directory.path().join("sheet.txt");
        fs::write(&sheet, typed).unwrap();
        let source = Source { copy: stored_path(release, "outside-copy/copy.tar"), sheet };
        let (manifest, copy) = source.open().unwrap();
        let host = installed().host();
        check_host(&host, &manifest.cluster, &copy).unwrap();
        write_cluster_files(&host, &manifest.cluster, &copy).unwrap();

        let restored = Contents::of_database(&host).unwrap();
        for (_, path) in copy.guests() {
            assert_eq!(restored.pve_file(path), copy.pve_file(path), "{path}");
        }
        assert_eq!(read_hold(&host).unwrap().held_ids(), (100..=105).collect());
        let machines = parsed(&stored(release, &format!("restored/{OLD_MACHINES}")));
        assert_eq!(lost(&machines, &parsed(&restored.pve_text(OLD_MACHINES))), [""; 0]);
        let kept = parsed(&stored(release, "outside-copy/outside-copy.json"));
        assert_eq!(lost(&kept, &json!(settings(&host).unwrap())), [""; 0]);
    }
}

#[test]
fn a_released_record_of_the_key_round_trips() {
    for release in MEMORY_RELEASES {
        let released = stored(release, "outside-copy/pvecm-copy.json");
        let host = FakeHost::fresh().host();
        host.history.write_path(COPY_RECORD, &Content::File(released.clone().into())).unwrap();
        assert_eq!(lost(&parsed(&released), &json!(Record::read(&host).unwrap())), [""; 0]);
    }
}
