//! Tests of the desired `migration` and `replication` lines, and of the resulting file.

use proptest::prelude::*;

use super::BY_HAND;
use crate::ids::Digest;
use crate::pve::datacenter::{
    DatacenterView, DatacenterWrite, Traffic, Transfer, TransferType, TransferWish, WriteError,
};

fn line(kind: TransferType, network: Option<&str>) -> Transfer {
    Transfer { kind, network: network.map(|network| network.parse().unwrap()) }
}

fn secure(network: Option<&str>) -> Transfer {
    line(TransferType::Secure, network)
}

fn write(before: &str, lines: &[(Traffic, Option<Transfer>)]) -> Result<String, WriteError> {
    let parent = Digest::of(before.as_bytes());
    let write = DatacenterWrite { parent, lines: lines.iter().copied().collect() };
    write.apply(before.as_bytes()).map(|bytes| String::from_utf8(bytes).unwrap())
}

#[test]
fn desired_type_keeps_the_network_and_desired_line_replaces_it() {
    let lan = Some("10.1.2.0/24");
    let wan = Some("10.9.0.0/16");
    let insecure = TransferWish::Type(TransferType::Insecure);
    assert_eq!(insecure.line(Some(secure(lan))), Some(line(TransferType::Insecure, lan)));
    assert_eq!(insecure.line(None), Some(line(TransferType::Insecure, None)));
    assert_eq!(TransferWish::Line(secure(wan)).line(Some(secure(lan))), Some(secure(wan)));
    assert_eq!(TransferWish::NoLine.line(Some(secure(lan))), None);
    assert!(TransferWish::Type(TransferType::Secure).is_met_by(Some(secure(lan))));
    assert!(!TransferWish::Type(TransferType::Secure).is_met_by(None));
    assert!(!TransferWish::Line(secure(None)).is_met_by(Some(secure(lan))));
    assert!(TransferWish::NoLine.is_met_by(None));
}

#[test]
fn writes_preserve_all_other_bytes() {
    let both = [
        (Traffic::Migration, Some(line(TransferType::Insecure, Some("10.9.0.0/16")))),
        (Traffic::Replication, Some(secure(None))),
    ];
    let changed = write(BY_HAND, &both).unwrap();
    let expected = BY_HAND.replace("secure,network=10.1.2.0/24", "insecure,network=10.9.0.0/16");
    assert_eq!(changed, format!("{expected}\nreplication: secure"));
    let gone = [(Traffic::Migration, None), (Traffic::Replication, None)];
    let removed = write(&changed, &gone).unwrap();
    // The former last line keeps the newline that was added to it.
    let without = BY_HAND.replace("migration: secure,network=10.1.2.0/24\r\n", "");
    assert_eq!(removed, format!("{without}\n"));
    assert_eq!(write("", &both[1..]).unwrap(), "replication: secure\n");
}

/// If an edit applied to any version of the file, two hosts could write different files and
/// overwrite each other.
#[test]
fn write_fails_for_a_different_parent_or_an_invalid_line() {
    let set = DatacenterWrite {
        parent: Digest::of(b"keyboard: de\n"),
        lines: [(Traffic::Migration, Some(secure(None)))].into(),
    };
    assert_eq!(set.apply(b"keyboard: fr\n"), Err(WriteError::OtherParent));
    let twice = write("migration: secure,secure\n", &[(Traffic::Migration, Some(secure(None)))]);
    assert!(twice.unwrap_err().to_string().starts_with("datacenter.cfg cannot be changed"));
    let none = write("keyboard: de\n", &[(Traffic::Migration, None)]);
    assert!(none.unwrap_err().to_string().ends_with("there is no key `migration`"));
}

#[test]
fn view_contains_only_the_managed_lines() {
    let text =
        "email_from: root@example\nmigration: secure,network=10.1.2.0/24\nreplication: unsafe\n";
    let view = DatacenterView::of(text.as_bytes());
    assert_eq!(view.line(Traffic::Migration), Ok(Some(secure(Some("10.1.2.0/24")))));
    assert!(view.line(Traffic::Replication).is_err());
    assert!(!format!("{view:?}").contains("example"));
    assert_eq!(DatacenterView::of(b"").line(Traffic::Replication), Ok(None));
}

proptest! {
    #[test]
    fn written_line_reads_back_and_removing_it_restores_the_file(
        before in "([a-z_#: ]{0,12}(\r)?\n){0,8}",
        insecure: bool,
        network in prop::option::of(8u8..=32),
    ) {
        prop_assume!(!before.contains("migration") && !before.contains("replication"));
        let network = network.map(|bits| format!("10.0.0.0/{bits}"));
        let kind = if insecure { TransferType::Insecure } else { TransferType::Secure };
        let expected = line(kind, network.as_deref());
        let set = write(&before, &[(Traffic::Migration, Some(expected))]).unwrap();
        let view = DatacenterView::of(set.as_bytes());
        prop_assert_eq!(view.line(Traffic::Migration), Ok(Some(expected)));
        prop_assert_eq!(write(&set, &[(Traffic::Migration, None)]).unwrap(), before);
    }
}
