//! Tests of the reported changes, their effects and the warnings.

use super::super::keys::TakesEffect;
use super::super::tests::{as_text, entry, formed, link, node_id, three_nodes};
use super::super::{Document, LinkOptions, convert, edit};
use super::{Diff, Reload, diff};
use crate::ids::ConfigVersion;

/// Two links, three nodes, encrypted.
fn cluster() -> Document {
    let mut formation = three_nodes();
    formation.nodes = (1..=3).map(|id| entry(&format!("n{id}"), id, &[0, 1])).collect();
    formation.links.insert(link(1), LinkOptions { priority: Some(10), ..LinkOptions::default() });
    formed(&formation)
}

/// Returns the diff for these string replacements, with the version incremented.
fn edited(edits: &[(&str, &str)]) -> Diff {
    let old = cluster();
    let mut text = as_text(&old).replace("config_version: 1", "config_version: 2");
    for (from, to) in edits {
        assert!(text.contains(from), "{from}");
        text = text.replace(from, to);
    }
    without_version(&diff(&old, &Document::parse(text.as_bytes())))
}

/// Drops the version change, which every valid edit has and most tests do not care about.
fn without_version(diff: &Diff) -> Diff {
    let mut diff = diff.clone();
    diff.changes.retain(|change| !change.summary.starts_with("config_version"));
    diff
}

fn summaries(diff: &Diff) -> Vec<(&str, TakesEffect)> {
    diff.changes.iter().map(|c| (c.summary.as_str(), c.takes_effect)).collect()
}

#[track_caller]
fn assert_warns(diff: &Diff, expected: &str) {
    assert!(diff.warnings.iter().any(|warning| warning.contains(expected)), "{:#?}", diff.warnings);
}

#[test]
fn equal_files_have_no_changes_and_comments_have_no_effect() {
    let old = cluster();
    let same = diff(&old, &old);
    assert_eq!((same.changes.len(), same.reload), (0, Reload::Nothing));
    assert!(same.warnings.is_empty(), "{:?}", same.warnings);
    for text in [format!("# ours\n{}", as_text(&old)), as_text(&old).replace("  name", "\tname")] {
        let diff = diff(&old, &Document::parse(text.as_bytes()));
        assert_eq!(summaries(&diff), [("comments, order or spacing", TakesEffect::Never)]);
        assert_eq!(diff.reload, Reload::Nothing);
    }
}

#[test]
fn reports_timers_and_priorities_with_values_and_defaults() {
    let diff = edited(&[
        ("knet_link_priority: 10", "knet_link_priority: 20"),
        ("token_coefficient: 125", "token: 5000\n  token_coefficient: 125"),
    ]);
    assert_eq!(
        summaries(&diff),
        [
            ("priority of link 1: 10 -> 20", TakesEffect::Live),
            (
                "token: unset (default: 3000 ms; 1000 ms before 3.1.0) -> 5000",
                TakesEffect::LiveAfterSecondReload
            ),
        ]
    );
    assert_eq!(diff.reload, Reload::Applied);
    assert_warns(&diff, "from 3125 to 5125 ms");
}

#[test]
fn changing_an_address_rejects_the_whole_file() {
    let diff = edited(&[("10.50.0.2", "10.60.0.2"), ("link_mode: passive", "link_mode: active")]);
    assert_eq!(
        summaries(&diff),
        [
            ("address of n2 on link 0: 10.50.0.2 -> 10.60.0.2", TakesEffect::RefusesFile),
            ("link_mode: passive -> active", TakesEffect::RestartSilent),
        ]
    );
    assert_eq!(diff.reload, Reload::Refused);
    assert_warns(&diff, "none of the others takes effect");
}

#[test]
fn links_are_added_and_removed_live_while_another_remains() {
    let two = cluster();
    let one = edit::remove_link(&two, link(1)).unwrap();
    let removed = diff(&two, &one);
    assert_eq!(summaries(&removed), [("link 1 removed", TakesEffect::Live)]);
    let added = diff(&one, &two);
    let expected = "link 1 added: n1 at 10.51.0.1, n2 at 10.51.0.2, n3 at 10.51.0.3";
    assert_eq!(summaries(&added), [(expected, TakesEffect::Live)]);
    assert_eq!(added.reload, Reload::Applied);
    assert_warns(&added, "config_version is unchanged");
}

#[test]
fn warns_when_the_only_link_is_replaced_in_one_step() {
    let one = edit::remove_link(&cluster(), link(1)).unwrap();
    let other = as_text(&one).replace("ring0_addr", "ring1_addr").replace("10.50.", "10.51.");
    let diff = diff(&one, &Document::parse(other.as_bytes()));
    assert_warns(&diff, "all links are replaced at once");
    assert_warns(&diff, "from 3125 to 3000 ms");
}

#[test]
fn uneven_links_reject_the_file() {
    let diff = edited(&[("    ring1_addr: 10.51.0.3\n", "")]);
    let expected = "address of n3 on link 1: 10.51.0.3 -> none";
    assert_eq!(summaries(&diff), [(expected, TakesEffect::RefusesFile)]);
}

#[test]
fn added_nodes_count_at_once_and_can_break_quorum() {
    let mut formation = three_nodes();
    let old = formed(&formation);
    formation.nodes.push(entry("n4", 4, &[0]));
    let four = diff(&old, &formed(&formation));
    assert_eq!(summaries(&four)[0], ("node n4 added at 10.50.0.4", TakesEffect::Live));
    assert!(four.changes[0].consequence.contains("from 3 to 4"), "{:?}", four.changes[0]);
    assert!(!four.warnings.iter().any(|w| w.contains("quorum is lost")), "{:?}", four.warnings);
    formation.nodes.extend((5..=6).map(|id| entry(&format!("n{id}"), id, &[0])));
    assert_warns(&diff(&old, &formed(&formation)), "quorum is lost at the reload: 4 of 6");
}

#[test]
fn matches_nodes_by_id_then_by_name() {
    let renamed = edited(&[("name: n2", "name: box2")]);
    assert_eq!(summaries(&renamed), [("name of n2: n2 -> box2", TakesEffect::Live)]);
    let other_id = edited(&[("nodeid: 2", "nodeid: 22")]);
    assert_eq!(summaries(&other_id), [("id of n2: 2 -> 22", TakesEffect::RestartSilent)]);
    let removed = diff(&cluster(), &edit::remove_node(&cluster(), node_id(3)).unwrap());
    assert_eq!(summaries(&removed), [("node n3 removed", TakesEffect::Live)]);
    assert!(removed.changes[0].consequence.contains("6.8 s"), "{:?}", removed.changes[0]);
    let swapped = edited(&[
        ("nodeid: 2", "nodeid: 9"),
        ("nodeid: 3", "nodeid: 2"),
        ("nodeid: 9", "nodeid: 3"),
    ]);
    assert_eq!(swapped.reload, Reload::Refused, "each id has the other's address now: {swapped:?}");
}

#[test]
fn file_with_duplicate_ids_equals_itself() {
    let twice =
        as_text(&cluster()).replace("nodeid: 2", "nodeid: 1").replace("name: n2", "name: n1");
    let twice = Document::parse(twice.as_bytes());
    assert_eq!(diff(&twice, &twice).changes, []);
    let nameless = as_text(&twice).replace("    nodeid: 1\n", "").replace("    name: n1\n", "");
    let nameless = Document::parse(nameless.replace("10.50.0.2", "10.50.0.1").as_bytes());
    assert_eq!(diff(&nameless, &nameless).changes, []);
}

#[test]
fn vote_change_reports_the_new_expected_votes() {
    let diff = diff(&cluster(), &edit::set_votes(&cluster(), node_id(1), 3).unwrap());
    assert_eq!(summaries(&diff), [("votes of n1: 1 -> 3", TakesEffect::Live)]);
    assert!(diff.changes[0].consequence.contains("from 3 to 5"), "{:?}", diff.changes[0]);
}

#[test]
fn reload_disables_encryption_but_keeps_the_transport() {
    let diff = edited(&[
        ("  secauth: on\n", "  secauth: off\n  transport: udpu\n"),
        ("  link_mode: passive\n", ""),
        ("    linknumber: 0\n", ""),
        ("    linknumber: 1\n", ""),
        ("    knet_link_priority: 10\n", ""),
    ]);
    let found = summaries(&diff);
    assert!(found.contains(&("transport: knet -> udpu", TakesEffect::FullStop)), "{found:?}");
    assert!(found.contains(&("encryption: aes256/sha256 -> none", TakesEffect::Live)), "{found:?}");
    assert_eq!(diff.reload, Reload::InPart);
    assert_warns(&diff, "until then cluster traffic is unencrypted");
}

#[test]
fn encryption_is_compared_as_a_whole_and_not_key_by_key() {
    let same = edited(&[("secauth: on", "secauth: on\n  crypto_cipher: aes256")]);
    let expected = "crypto_cipher: unset (default: none, aes256 with secauth on; aes256 in \
                    corosync 2) -> aes256";
    assert_eq!(summaries(&same), [(expected, TakesEffect::Live)]);
    assert!(!same.warnings.iter().any(|w| w.contains("unencrypted")), "{:?}", same.warnings);
    let trap = edited(&[("secauth: on", "secauth: on # really")]);
    assert_eq!(summaries(&trap), [("encryption: aes256/sha256 -> none", TakesEffect::Live)]);
    assert_warns(&trap, "unencrypted");
    let unsigned = edited(&[("secauth: on", "crypto_cipher: aes128\n  crypto_hash: none")]);
    assert_eq!(unsigned.reload, Reload::Refused);
}

#[test]
fn invalid_number_rejects_the_file_and_invalid_version_aborts() {
    let expected = edited(&[("token_coefficient: 125", "token_coefficient: 125ms")]);
    assert_eq!(expected.reload, Reload::Refused);
    let short = edited(&[("token_coefficient: 125", "token: 20\n  token_coefficient: 125")]);
    assert_eq!(short.reload, Reload::Applied, "a reload does not check it");
    assert!(
        short.changes[0].consequence.contains("corosync does not start with this value"),
        "{:?}",
        short.changes
    );
    let text = as_text(&cluster()).replace("config_version: 1", "config_version: 4a");
    let abort = diff(&cluster(), &Document::parse(text.as_bytes()));
    assert_eq!(abort.reload, Reload::Aborts);
    assert!(abort.changes[0].consequence.contains("aborts"), "{:?}", abort.changes);
    let watch = "resources {\n  system {\n    memory_used {\n      poll_period: x\n    }\n  }\n}\n";
    assert_eq!(edited(&[("logging {", &format!("{watch}logging {{"))]).reload, Reload::Aborts);
}

#[test]
fn distinguishes_keys_that_need_a_restart_from_unknown_keys() {
    let diff = edited(&[
        ("provider: corosync_votequorum", "provider: corosync_votequorum\n  wait_for_all: 1"),
        ("debug: off", "debug: on"),
        ("cluster_name: prod", "cluster_name: test\n  colour: red"),
        ("    linknumber: 1\n", "    linknumber: 1\n    mcastport: 5500\n"),
    ]);
    assert_eq!(
        summaries(&diff),
        [
            (
                "port of link 1: unset (default: 5405 + the link number; 5405 on both rings in \
                 corosync 2) -> 5500",
                TakesEffect::RestartSilent
            ),
            ("logging.debug: off -> on", TakesEffect::Live),
            (
                "quorum.wait_for_all: unset (default: 0; 1 with two_node) -> 1",
                TakesEffect::RestartSilent
            ),
            ("cluster_name: prod -> test", TakesEffect::RestartLogged),
            ("colour: unset -> red", TakesEffect::Never),
        ]
    );
    assert_eq!(diff.reload, Reload::InPart);
}

#[test]
fn warns_about_files_that_break_the_cluster() {
    let start = as_text(&cluster());
    let (before, rest) = start.split_once("nodelist {").unwrap();
    let (_, after) = rest.split_once("\nquorum").unwrap();
    let empty = format!("{before}nodelist {{\n}}\nquorum{after}");
    assert_warns(&diff(&cluster(), &Document::parse(empty.as_bytes())), "lists no node");
    assert_warns(&edited(&[("  provider: corosync_votequorum\n", "")]), "no quorum provider");
    let lower = edit::set_version(&cluster(), ConfigVersion(0)).unwrap();
    assert_warns(&diff(&cluster(), &lower), "config_version decreases");
    let broken = as_text(&cluster()).replacen("}\n", "", 1);
    let broken = diff(&cluster(), &Document::parse(broken.as_bytes()));
    assert_eq!(broken.reload, Reload::Refused);
    assert_warns(&broken, "corosync rejects the new file");
}

#[test]
fn corosync_2_needs_restarts_for_a_ring_and_a_full_stop_for_knet() {
    let rings = include_str!("../../../tests/corpus/pve5-two-rings.conf");
    let own = include_str!("../../../tests/corpus/pve5-own-network.conf");
    // corosync 3 refuses udp with encryption, so only corosync 2 can run these files.
    let [one, two] = [own, rings].map(|text| {
        Document::parse(text.replace("totem {", "totem {\n  transport: udp").as_bytes())
    });
    let ring = diff(&one, &two);
    let first = summaries(&ring)[0];
    let expected = "link 1 added: due at 10.10.20.2, tre at 10.10.20.3, uno at 10.10.20.1";
    assert_eq!(first, (expected, TakesEffect::RestartSilent));
    let knet = diff(&two, &convert(&two).unwrap().document);
    let found = summaries(&knet);
    let expected = ("transport: udp of corosync 2 -> knet", TakesEffect::FullStop);
    assert!(found.contains(&expected), "{found:?}");
}

#[test]
fn compares_an_upgraded_cluster_as_corosync_3_reads_it() {
    let old = Document::parse(include_bytes!("../../../tests/corpus/pve5-own-network.conf"));
    let converted = diff(&old, &convert(&old).unwrap().document);
    let found = summaries(&converted);
    assert!(found.iter().all(|(_, effect)| *effect != TakesEffect::FullStop), "{found:?}");
}

#[test]
fn a_difference_in_json() {
    let diff = edited(&[("knet_link_priority: 10", "knet_link_priority: 20")]);
    insta::assert_snapshot!(serde_json::to_string_pretty(&diff).unwrap());
}
