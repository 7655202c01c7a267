//! The checks of one host that need hardware or time which the lab lacks.

use std::collections::BTreeMap;

use crate::health::Code;
use crate::health::host::{
    Bond, Certificate, HostFacts, Inspection, Interface, NodeCertificates, TrustFiles, findings,
};
use crate::net::host_files::{INTERFACES, MissingCard};
use crate::node::conf_file::ConfFile;
use crate::node::ledger::Ledger;
use crate::node::state::{HostState, InterfaceAddress};
use crate::plan::tests::world::World;
use crate::pve::history::HistoryReport;
use crate::pve::history::loss::{LostWrite, Writing};
use crate::pve::history::paths::Item;
use crate::situation::problem::Problem;

fn codes(edit: impl FnOnce(&mut Inspection)) -> Vec<Code> {
    problems("10.0.1.1/24", edit).iter().map(|problem| problem.code).collect()
}

/// The findings of n1, whose links use the interfaces `a` and `b`.
fn problems(address_of_b: &str, edit: impl FnOnce(&mut Inspection)) -> Vec<Problem> {
    let text = World::running(3, &[0, 1]).host(1).disk_file.clone().unwrap().text.unwrap();
    let address = |(interface, cidr): (&str, &str)| InterfaceAddress {
        interface: interface.into(),
        cidr: cidr.into(),
    };
    let state = HostState {
        hostname: "n1".into(),
        disk_conf: Some(ConfFile::from(text.into_bytes())),
        addresses: [("a", "10.0.0.1/24"), ("b", address_of_b)].map(address).into(),
        authkey: Some(crate::ids::Fingerprint::of(b"key")),
        mounted: true,
        writable: true,
        ..HostState::default()
    };
    let mut inspection = Inspection::default();
    edit(&mut inspection);
    findings(&HostFacts::new(&state, &inspection, &Ledger::default(), &BTreeMap::new()))
}

fn on(cards: &[&str]) -> Interface {
    let cards = cards.iter().map(|&card| card.to_owned()).collect();
    Interface { is_up: true, has_carrier: true, cards, ..Interface::default() }
}

#[test]
fn unknown_facts_cause_no_finding() {
    assert_eq!(codes(|_| ()), []);
}

#[test]
fn links_on_one_card_are_a_risk_unless_a_bond_has_another() {
    let with = |cards: &[&str]| {
        codes(|it| it.interfaces = [("a".into(), on(cards)), ("b".into(), on(cards))].into())
    };
    assert_eq!(with(&["eno1"]), [Code::SharedCard]);
    assert_eq!(with(&["eno1", "eno2"]), []);
}

#[test]
fn a_renamed_card_is_the_cause_of_a_missing_carrier_or_address() {
    for (address, code) in
        [("10.0.1.1/24", Code::BridgeWithoutPort), ("10.9.0.1/24", Code::AddressMissing)]
    {
        let found = problems(address, |it| {
            let card = MissingCard { name: "eno1".into(), path: INTERFACES };
            it.missing_cards = [([10, 0, 1, 1].into(), card)].into();
            it.interfaces =
                [("b".into(), Interface { has_carrier: false, ..on(&["bond0"]) })].into();
        });
        assert_eq!(found.iter().map(|problem| problem.code).collect::<Vec<_>>(), [code]);
        assert!(found[0].next.starts_with("replace eno1 in /etc/network/interfaces"), "{found:?}");
    }
}

#[test]
fn only_some_bond_modes_are_a_risk() {
    for (mode, is_lacp_slow, is_risk) in [
        ("balance-rr", false, true),
        ("802.3ad", true, true),
        ("802.3ad", false, false),
        ("active-backup", true, false),
    ] {
        let bond = Some(Bond { name: "bond0".into(), mode: mode.into(), is_lacp_slow });
        let found = codes(|it| {
            it.interfaces = [("a".into(), Interface { bond, ..on(&["eno1", "eno2"]) })].into();
        });
        assert_eq!(found == [Code::BondMode], is_risk, "{mode}");
    }
}

#[test]
fn an_expiring_authority_is_the_cause_of_an_expired_certificate() {
    let valid = |days: i64| {
        let subject = "ca".to_owned();
        let issuer = "ca".to_owned();
        Some(Certificate {
            subject,
            issuer,
            expires_secs: days * 86_400,
            expires_on: String::new(),
        })
    };
    let with = |authority, node| {
        let certificates =
            Some(NodeCertificates { authority: valid(authority), node: valid(node), custom: None });
        codes(|it| it.trust = Some(TrustFiles { certificates, ..TrustFiles::default() }))
    };
    assert_eq!(with(900, 10), []);
    assert_eq!(with(900, -1), [Code::CertificateExpired]);
    assert_eq!(with(10, -1), [Code::AuthorityExpires]);
}

#[test]
fn the_headline_of_lost_files_with_long_paths_is_whole() {
    let write = |number| LostWrite {
        id: format!("{number}"),
        item: Item::File(format!("nodes/a-node-with-a-long-name/priv/storage/{number}.pw")),
        conflict: None,
        lost: Writing { time_secs: 0, node: None },
        current: None,
    };
    let history = HistoryReport { lost: (0..6).map(write).collect(), ..HistoryReport::default() };
    let state = HostState::default();
    let inspection = Inspection::default();
    let ledger = Ledger::default();
    let tests = BTreeMap::new();
    let mut facts = HostFacts::new(&state, &inspection, &ledger, &tests);
    facts.history = Some(&history);
    let lost = findings(&facts).into_iter().find(|it| it.code == Code::FileChangesLost).unwrap();
    assert_eq!(lost.headline, "Changes to 6 files in /etc/pve were lost");
    assert!(lost.evidence.contains("/priv/storage/0.pw"), "{}", lost.evidence);
}
