//! A file for each code of Proxmox VE's parser and of pmxcfs. The tests beside those lints check the
//! lines and the messages.

use super::VALID;

/// Proxmox VE compares the nodes' links with each other only if totem has no interface section.
const UNEVEN_LINKS: &str = "totem {\n}\nnodelist {\nnode {\nname: n1\nring0_addr: 10.0.0.1\n}\n\
                            node {\nname: n2\nring1_addr: 10.1.0.2\n}\n}\n";

/// The code, a text in [`VALID`], and the replacement of its first occurrence.
const EDITS: &[(&str, &str, &str)] = &[
    ("pmxcfs-empty", VALID, ""),
    ("pmxcfs-no-version", "config_version: 7", "config_version: 0"),
    ("pmxcfs-other-version", "totem {", "# config_version: 9\ntotem {"),
    ("pmxcfs-version-prefix", "config_version: 7", "config_version: 7a"),
    ("pmxcfs-version-too-large", "config_version: 7", "config_version: 18446744073709551616"),
    ("pve-brace-at-name", "totem {", "totem{"),
    ("pve-cluster-name", "cluster_name: lab", "cluster_name: production-of-us"),
    ("pve-comment-cut", "secauth: on", "secauth: on # since 2019"),
    ("pve-crypto-overridden", "secauth: on", "secauth: on\ncrypto_cipher: none"),
    ("pve-empty-value", "to_syslog: yes", "to_syslog:"),
    ("pve-host-name-address", "10.0.0.2", "n2.example"),
    ("pve-interface-without-address", "linknumber: 1", "linknumber: 2"),
    ("pve-interface-without-number", "linknumber: 0", "mcastport: 5405"),
    ("pve-link-addr", "ring1_addr", "link1_addr"),
    ("pve-link-without-interface", "linknumber: 1", "linknumber: 2"),
    ("pve-name-with-colon", "totem {", "totem: {"),
    ("pve-no-colon", "totem {", "word\ntotem {"),
    ("pve-no-nodelist", "nodelist {", "nodes {"),
    ("pve-no-space", "version: 2", "version:2"),
    ("pve-no-totem", "totem {", "other {"),
    ("pve-no-value", VALID, "totem {\nversion:"),
    ("pve-no-version", "config_version: 7", ""),
    ("pve-no-votes", "nodeid: 1", "nodeid: 1\nquorum_votes: 0"),
    ("pve-node-name", "name: n2", "name: n_2"),
    ("pve-node-without-name", "name: n2", ""),
    ("pve-not-a-section", VALID, "nodelist: x\n"),
    ("pve-not-encrypted", "secauth: on", ""),
    ("pve-other-value", "secauth: on", "secauth: on token: 5000"),
    ("pve-repeated-key", "secauth: on", "secauth: on\nsecauth: on"),
    ("pve-repeated-section", "quorum {", "logging {"),
    ("pve-rewrite", "totem {", "# ours\ntotem {"),
    ("pve-ringnumber", "linknumber: 1", "ringnumber: 1"),
    ("pve-same-interface", "linknumber: 1", "ringnumber: 0"),
    ("pve-same-node", "name: n2", "name: n1"),
    ("pve-section-replaced", "logging {", "quorum: x\nlogging {"),
    ("pve-space-before-colon", "version: 2", "version : 2"),
    ("pve-unclosed-section", "to_syslog: yes\n}", "to_syslog: yes"),
    ("pve-uneven-links", VALID, UNEVEN_LINKS),
    ("pve-unexpected-closing", "totem {", "}\ntotem {"),
    ("pve-value-with-spaces", "cluster_name: lab", "cluster_name: my lab"),
];

/// Each code with its file.
pub(super) fn cases() -> Vec<(&'static str, Vec<u8>)> {
    let mut cases = vec![
        ("pmxcfs-not-utf8", [VALID.as_bytes(), b"# Z\xfcrich\n"].concat()),
        ("pmxcfs-too-large", format!("{VALID}# {}\n", "x".repeat(1 << 19)).into_bytes()),
    ];
    for (code, old, new) in EDITS {
        cases.push((*code, VALID.replacen(old, new, 1).into_bytes()));
    }
    cases
}
