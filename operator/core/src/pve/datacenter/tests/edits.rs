//! Tests that edits change only their own line, and write nothing that Proxmox VE would drop.

use std::error::Error as _;

use proptest::prelude::*;

use super::{BY_HAND, document};
use crate::pve::datacenter::edit::{remove, set_network, set_type};
use crate::pve::datacenter::{Document, EditError, Traffic, TransferType};

/// Returns the edited file, or the error message.
fn text(edited: Result<Document, EditError>) -> String {
    match edited {
        Ok(file) => String::from_utf8(file.to_bytes()).unwrap(),
        Err(error) => {
            let cause = error.source().map(|cause| format!(": {cause}")).unwrap_or_default();
            format!("refused: {error}{cause}")
        }
    }
}

fn insecure(before: &str) -> String {
    text(set_type(&document(before), Traffic::Migration, TransferType::Insecure))
}

fn network(before: &str, network: Option<&str>) -> String {
    let network = network.map(|network| network.parse().unwrap());
    text(set_network(&document(before), Traffic::Migration, network))
}

#[test]
fn set_type_keeps_the_network() {
    assert_eq!(
        insecure(BY_HAND),
        BY_HAND.replace("secure,network", "insecure,network"),
        "all other lines are unchanged"
    );
    assert_eq!(
        insecure("migration:network=10.1.2.3/24 , type=secure,\n"),
        "refused: `migration: insecure,network=10.1.2.3/24 , type=secure` cannot be written: \
         unknown property ` type` (valid: type, network)"
    );
    assert_eq!(
        insecure("migration:\tnetwork=10.1.2.3/24,type=secure,\n"),
        "migration:\tnetwork=10.1.2.3/24,type=insecure\n"
    );
}

#[test]
fn set_network_keeps_the_type() {
    assert_eq!(
        network(BY_HAND, Some("10.9.0.0/16")),
        BY_HAND.replace("10.1.2.0/24", "10.9.0.0/16")
    );
    assert_eq!(network(BY_HAND, None), BY_HAND.replace(",network=10.1.2.0/24", ""));
    assert_eq!(
        network("migration: insecure\n", Some("fd00::/64")),
        "migration: insecure,network=fd00::/64\n"
    );
    assert_eq!(network("migration: secure\n", None), "migration: secure\n");
}

#[test]
fn a_network_without_a_type_is_never_written() {
    let refused = "refused: `migration: network=10.1.2.0/24` cannot be written: `type` is required";
    assert_eq!(network("", Some("10.1.2.0/24")), refused);
    assert_eq!(network("migration: network=10.0.0.0/8\n", Some("10.1.2.0/24")), refused);
    assert_eq!(
        insecure("migration: network=10.0.0.0/8\n"),
        "migration: insecure,network=10.0.0.0/8\n",
        "the type repairs the line"
    );
}

#[test]
fn rejects_a_network_that_is_too_large() {
    assert_eq!(
        network("migration: secure\n", Some("0.0.0.0/0")),
        "refused: network `0.0.0.0/0` is too large: Proxmox VE requires a prefix length of at \
         least 8"
    );
}

#[test]
fn keeps_unknown_properties() {
    assert_eq!(
        insecure("migration: secure,later=1,network=10.1.2.0/24\n"),
        "migration: insecure,later=1,network=10.1.2.0/24\n"
    );
}

#[test]
fn does_not_edit_an_invalid_value() {
    assert!(insecure("migration: secure,secure\n").ends_with("`type` is given twice"));
    assert!(insecure("migration: secure,network=\n").ends_with("is not `key=value`"));
    let latin1 = Document::parse(b"migration: secure,later=\xfc\n");
    let edited = text(set_type(&latin1, Traffic::Migration, TransferType::Insecure));
    assert_eq!(edited, "refused: the value of `migration` is not UTF-8");
}

#[test]
fn adds_a_line_after_the_last_key_with_the_same_line_ending() {
    assert_eq!(insecure(""), "migration: insecure\n");
    assert_eq!(insecure("# only\r\n"), "# only\r\nmigration: insecure\r\n");
    assert_eq!(insecure("keyboard: de\n# end\n"), "keyboard: de\nmigration: insecure\n# end\n");
    assert_eq!(insecure("keyboard: de"), "keyboard: de\nmigration: insecure");
    assert_eq!(insecure("migration:\n"), "migration: insecure\n");
}

#[test]
fn edits_the_last_repeated_key_and_removes_all() {
    let twice = "migration: secure\nkeyboard: de\nmigration: secure\n";
    assert_eq!(insecure(twice), "migration: secure\nkeyboard: de\nmigration: insecure\n");
    assert_eq!(text(remove(&document(twice), "migration")), "keyboard: de\n");
    assert_eq!(
        text(remove(&document(BY_HAND), "replication")),
        "refused: there is no key `replication`"
    );
    assert_eq!(
        text(remove(&document(BY_HAND), "future-key")),
        BY_HAND.replace("future-key:  kept \n", "")
    );
}

/// Generates a file with lines of all kinds, each with a line ending.
fn any_file() -> impl Strategy<Value = String> {
    let lines = vec![
        "# text: 100%",
        "  # aside",
        "",
        " \t",
        "keyboard: de",
        "unknown: x,y",
        "no key",
        "ha: x",
        "migration_unsecure: 1",
        "mac_prefix:AA",
    ];
    let line = (prop::sample::select(lines), prop::sample::select(vec!["\n", "\r\n", " \n"]));
    prop::collection::vec(line, 0..12)
        .prop_map(|lines| lines.iter().flat_map(|(text, end)| [*text, *end]).collect())
}

proptest! {
    #[test]
    fn edits_leave_every_other_line_alone(before in any_file(), after in any_file()) {
        let file = |line: &str| format!("{before}{line}{after}");
        let at = file("migration:  secure\r\n");
        prop_assert_eq!(insecure(&at), file("migration:  insecure\r\n"));
        let networked = network(&at, Some("10.1.2.0/24"));
        prop_assert_eq!(networked, file("migration:  secure,network=10.1.2.0/24\r\n"));
        prop_assert_eq!(text(remove(&document(&at), "migration")), file(""));
    }

    #[test]
    fn adding_and_removing_a_line_restores_the_file(before in any_file()) {
        let file = document(&before);
        let added = set_type(&file, Traffic::Replication, TransferType::Secure).unwrap();
        let transfer = added.transfer(Traffic::Replication).unwrap().unwrap();
        prop_assert_eq!(transfer.kind, TransferType::Secure);
        prop_assert_eq!(remove(&added, "replication").unwrap(), file);
    }
}
