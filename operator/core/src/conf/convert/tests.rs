//! Tests of converting the corpus files, and of files that cannot be converted.

use super::super::tests::{as_text, changed_lines};
use super::super::{Config, Dialect, Document};
use super::{ConvertError, Converted, convert};

macro_rules! corpus {
    ($name:literal) => {
        Document::parse(include_bytes!(concat!("../../../tests/corpus/", $name, ".conf")))
    };
}

fn converted(document: &Document) -> Converted {
    convert(document).unwrap()
}

/// Replaces `old`, which must be present, with `new`.
fn with(document: &Document, old: &str, new: &str) -> Document {
    let text = as_text(document);
    assert!(text.contains(old), "{old}");
    Document::parse(text.replace(old, new).as_bytes())
}

#[test]
fn converts_two_rings_to_two_links_and_keeps_other_lines() {
    let old = corpus!("pve5-two-rings");
    assert_eq!(Dialect::of(&old), Dialect::Corosync2);
    let Converted { document, steps, .. } = converted(&old);
    assert_eq!(
        changed_lines(&old, &document),
        "-40:\"  rrp_mode: passive\\n\"\n-44:\"    bindnetaddr: 10.10.10.1\\n\"\n-45:\"    \
         ringnumber: 0\\n\"\n-49:\"    bindnetaddr: 10.10.20.1\\n\"\n-50:\"    ringnumber: \
         1\\n\"\n+43:\"    linknumber: 0\\n\"\n+47:\"    linknumber: 1\\n\"\n"
    );
    let lines: Vec<usize> = steps.iter().filter_map(|step| step.line).collect();
    assert_eq!(lines, [41, 45, 46, 50, 51]);
    assert_eq!(Dialect::of(&document), Dialect::Knet);
    assert_eq!(Config::read(&document).unwrap().interfaces.len(), 2);
}

#[test]
fn makes_corosync_2_defaults_explicit() {
    let old = corpus!("pve5-four-nodes-two-rings");
    let Converted { document, remarks, .. } = converted(&old);
    let text = as_text(&document);
    assert!(text.contains("\ttransport: knet\n"), "{text}");
    assert!(text.contains("\tsecauth: on\n"), "{text}");
    assert!(text.contains("\t\track: a\n"), "unknown keys stay: {text}");
    assert!(text.contains("# the storage switch"), "{text}");
    for removed in ["rrp_", "bindnetaddr", "mcastport", "ttl", "ringnumber"] {
        assert!(!text.contains(removed), "{removed}: {text}");
    }
    assert!(Config::read(&document).is_ok());
    let remarks = remarks.join("\n");
    assert!(remarks.contains("encryption changes from aes256/sha1 to aes256/sha256"), "{remarks}");
    assert!(remarks.contains("must be stopped on all nodes"), "{remarks}");
}

#[test]
fn preserves_whether_encryption_is_enabled() {
    let own = corpus!("pve5-own-network");
    let cases = [
        ("  secauth: on\n", "secauth: on\n"),
        ("", "secauth: on\n"),
        ("  secauth: yes\n", "secauth: on\n"),
        ("  secauth: off\n", "secauth: off\n"),
        ("  secauth: off\n  secauth: whatever\n", "secauth: on\n"),
    ];
    for (old, new) in cases {
        let document = converted(&with(&own, "  secauth: on\n", old)).document;
        assert!(as_text(&document).contains(new), "{old:?}: {}", as_text(&document));
    }
    let weak = with(&own, "secauth: on", "crypto_cipher: 3des");
    let document = converted(&weak).document;
    assert!(as_text(&document).contains("crypto_cipher: aes256\n"), "{}", as_text(&document));
}

#[test]
fn derives_node_names_from_host_names_and_keeps_ipv4_resolution() {
    let old = corpus!("pve5-host-names");
    let Converted { document, .. } = converted(&old);
    let config = Config::read(&document).unwrap();
    let names: Vec<&str> = config.nodes.iter().map(|node| node.name.as_str()).collect();
    assert_eq!(names, ["due", "tre", "uno"]);
    let unset = with(&old, "  ip_version: ipv4\n", "");
    assert!(as_text(&converted(&unset).document).contains("ip_version: ipv4\n"));
    let addresses = with(&corpus!("pve5-own-network"), "  ip_version: ipv4\n", "");
    assert!(!as_text(&converted(&addresses).document).contains("ip_version"));
}

#[test]
fn changes_only_corosync_2_leftovers_in_a_knet_file() {
    for old in [corpus!("pve6-one-link"), corpus!("pve6-two-links"), corpus!("pve9-created")] {
        let Converted { document, steps, .. } = converted(&old);
        assert_eq!(document, old);
        assert!(steps.is_empty(), "{steps:?}");
    }
    let document = converted(&corpus!("corosync3-ring-numbers")).document;
    let config = Config::read(&document).unwrap();
    let priorities: Vec<_> = config.interfaces.values().map(|i| i.options.priority).collect();
    assert_eq!(priorities, [Some(3), Some(9)], "each priority is back on its own link");
}

#[test]
fn conversion_is_idempotent() {
    for old in [
        corpus!("pve5-host-names"),
        corpus!("pve5-own-network"),
        corpus!("pve5-two-rings"),
        corpus!("pve5-four-nodes-two-rings"),
        corpus!("corosync3-udpu"),
        corpus!("corosync3-udp"),
        corpus!("corosync3-ring-numbers"),
    ] {
        let once = converted(&old).document;
        let twice = converted(&once);
        assert_eq!(twice.document, once);
        assert!(twice.steps.is_empty(), "{:?}", twice.steps);
    }
}

#[test]
fn udp_file_keeps_its_custom_port_and_gets_an_unencrypted_remark() {
    let Converted { document, remarks, .. } = converted(&corpus!("corosync3-udp"));
    let text = as_text(&document);
    assert!(text.contains("mcastport: 5407"), "{text}");
    assert!(!text.contains("mcastaddr"), "{text}");
    assert!(text.contains("secauth: off"), "{text}");
    assert!(remarks.iter().any(|remark| remark.contains("unencrypted")), "{remarks:?}");
}

#[test]
fn adds_missing_interface_sections() {
    let section = "  interface {\n    bindnetaddr: 10.10.20.1\n    ringnumber: 1\n  }\n";
    let old = with(&corpus!("pve5-two-rings"), section, "");
    let document = converted(&old).document;
    assert_eq!(Config::read(&document).unwrap().interfaces.len(), 2);
}

#[test]
fn reports_unconvertible_input_with_its_line() {
    let rings = corpus!("pve5-two-rings");
    let refused = |document: &Document| convert(document).unwrap_err();
    assert_eq!(refused(&corpus!("corosync2-multicast")), ConvertError::NoNodelist);
    assert_eq!(refused(&corpus!("corosync2-members")), ConvertError::NoNodelist);
    let node = || "due".to_owned();
    let cases = [
        (with(&rings, "    nodeid: 2\n", ""), ConvertError::NoNodeId { line: 7, node: node() }),
        (
            with(&rings, "nodeid: 2\n", "nodeid: 168430082\n"),
            ConvertError::NodeIdTooLarge { line: 7, node: node(), id: 168_430_082 },
        ),
        (with(&rings, "nodeid: 2\n", "nodeid: 3\n"), ConvertError::NodeIdTwice { line: 15, id: 3 }),
        (
            with(&rings, "    name: due\n", ""),
            ConvertError::NoName { line: 7, node: "10.10.10.2".to_owned() },
        ),
        (
            with(&rings, "    ring1_addr: 10.10.20.2\n", ""),
            ConvertError::UnevenLinks { line: 7, node: node(), link: 1 },
        ),
        (
            with(&corpus!("pve5-own-network"), "ringnumber: 0", "ringnumber: 1"),
            ConvertError::RingWithoutAddresses { line: 40, ring: 1 },
        ),
        (
            with(&rings, "ringnumber: 1", "ringnumber: 0"),
            ConvertError::RingTwice { line: 49, ring: 0 },
        ),
        (
            with(&corpus!("corosync3-udpu"), "transport: udpu", "transport: iba"),
            ConvertError::Transport { line: 7, transport: "iba".to_owned() },
        ),
    ];
    for (document, expected) in cases {
        assert_eq!(refused(&document), expected);
    }
    let broken = Document::parse(b"totem {\n");
    assert!(matches!(refused(&broken), ConvertError::Refused(_)));
}
