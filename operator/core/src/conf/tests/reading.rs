//! Tests of the typed view and its error messages.

use super::{as_text, by_hand, formed, link, three_nodes};
use crate::conf::{Cipher, Config, Crypto, Document, Hash, first_version_for_pmxcfs};
use crate::ids::ConfigVersion;

#[track_caller]
fn assert_refusals(cases: &[(&str, &str, &str)]) {
    for (from, to, message) in cases {
        assert_eq!(refusal(from, to), *message);
    }
}

/// Returns the error message after one replacement in a three-node configuration.
fn refusal(from: &str, to: &str) -> String {
    let text = as_text(&formed(&three_nodes()));
    assert!(text.contains(from), "{from:?} is not in the configuration");
    let document = Document::parse(text.replacen(from, to, 1).as_bytes());
    Config::read(&document).unwrap_err().to_string()
}

#[test]
fn reads_a_manually_edited_file() {
    let config = Config::read(&by_hand()).unwrap();
    assert_eq!(config.cluster_name.as_str(), "prod");
    assert_eq!(config.version, ConfigVersion(41));
    assert_eq!(config.nodes[0].quorum_votes, None);
    assert_eq!((config.nodes[0].votes(), config.nodes[1].votes()), (1, 2));
    assert_eq!(config.nodes[1].addresses[&link(0)], "10.50.0.2");
    assert_eq!((config.nodes[1].line, config.totem.token_millis), (14, None));
}

#[test]
fn reads_qdevice_and_quorum_options() {
    let text = as_text(&formed(&three_nodes())).replace(
        "provider: corosync_votequorum\n",
        "provider: corosync_votequorum\n two_node: 1\n expected_votes: 4\n device {\n model: \
         net\n votes: 1\n }\n",
    );
    let quorum = Config::parse(&text).unwrap().quorum;
    assert_eq!((quorum.two_node, quorum.expected_votes), (true, Some(4)));
    assert_eq!(quorum.device.unwrap().votes, Some(1));
}

#[test]
fn a_version_that_would_abort_corosync_is_refused() {
    for bad in ["4a", "1.5", "0x5", "", "18446744073709551616", "-1", "+1", "01"] {
        assert_eq!(
            refusal("config_version: 1", &format!("config_version: {bad}")),
            format!(
                "line 33: `config_version` is `{bad}`, but must be an unsigned 64-bit decimal \
                 number"
            ),
        );
    }
}

#[test]
fn reports_totem_errors_with_their_line() {
    assert_refusals(&[
        (
            "  version: 2",
            "  version: 2\n  transport: iba",
            "line 42: `transport` is `iba`, but must be one of knet, udpu, udp",
        ),
        (
            "    linknumber: 0",
            "    ringnumber: 1",
            "line 35: `ringnumber` is not supported: corosync 3 applies this section to link 0; \
             use `linknumber`",
        ),
        (
            "    linknumber: 0",
            "    mcastport: 5405",
            "line 34: section `interface` has no key `linknumber`",
        ),
        (
            "    linknumber: 0",
            "    linknumber: 8",
            "line 35: `linknumber` is `8`, but must be a link number from 0 to 7",
        ),
        (
            "    linknumber: 0",
            "    linknumber: 0\n    knet_link_priority: 256",
            "line 36: `knet_link_priority` is `256`, but must be an unsigned 8-bit decimal number",
        ),
        (
            "    linknumber: 0",
            "    linknumber: 0\n  }\n  interface {\n    linknumber: 0",
            "line 37: duplicate linknumber 0",
        ),
    ]);
}

#[test]
fn derives_encryption_from_three_keys() {
    let with = |keys: &str| {
        let text = as_text(&formed(&three_nodes())).replace("  secauth: on\n", keys);
        Config::parse(&text).unwrap().crypto()
    };
    let crypto = |cipher, hash| Crypto { cipher, hash };
    assert_eq!(with("  secauth: on\n"), crypto(Cipher::Aes256, Hash::Sha256));
    assert_eq!(with(""), crypto(Cipher::None, Hash::None));
    assert_eq!(with("  secauth: on # for now\n"), crypto(Cipher::None, Hash::None));
    assert_eq!(with("  secauth: on\n  crypto_cipher: none\n"), crypto(Cipher::None, Hash::Sha256));
    let both = "  crypto_hash: sha1\n  crypto_cipher: aes128\n";
    assert_eq!(with(both), crypto(Cipher::Aes128, Hash::Sha1));
    assert_eq!(
        refusal("  secauth: on", "  crypto_cipher: 3des"),
        "line 39: `crypto_cipher` is `3des`, but must be one of none, aes128, aes192, aes256"
    );
}

#[test]
fn a_compression_of_none_is_refused_as_corosync_does() {
    let refused = refusal("  secauth: on", "  knet_compression_model: none");
    assert!(
        refused.ends_with("must be one of zlib, lz4, lz4hc, lzo2, lzma, bzip2, zstd"),
        "{refused}"
    );
}

#[test]
fn reports_node_errors_with_their_line() {
    assert_refusals(&[
        ("    nodeid: 2\n", "", "line 13: section `node` has no key `nodeid`"),
        ("nodeid: 2", "nodeid: 1", "line 13: duplicate nodeid 1"),
        (
            "nodeid: 2",
            "nodeid: 65536",
            "line 15: `nodeid` is `65536`, but must be a number from 1 to 65535",
        ),
        ("name: n2", "name: n1", "line 13: duplicate node n1"),
        (
            "name: n2",
            "name: n_2",
            "line 14: `name` is `n_2`, but must be a valid Proxmox VE node name",
        ),
        (
            "ring0_addr: 10.50.0.2",
            "ring0_addr: 10.50.0.2 # b",
            "line 17: `ring0_addr` is `10.50.0.2 # b`, but must be an address or a host name",
        ),
        (
            "ring0_addr: 10.50.0.2",
            "ring8_addr: 10.50.0.2",
            "line 17: `ring8_addr` is not supported: corosync only supports links 0 to 7",
        ),
        (
            "ring0_addr: 10.50.0.2",
            "link0_addr: 10.50.0.2",
            "line 17: `link0_addr` is not supported: corosync ignores it, but Proxmox VE reads it \
             as an address",
        ),
        (
            "ring0_addr: 10.50.0.2",
            "ring1_addr: 10.50.0.2",
            "line 7: node 1 has no address on link 1, which other nodes have",
        ),
    ]);
}

#[test]
fn reports_other_errors_with_their_line() {
    assert_refusals(&[
        ("quorum {", "quorums {", "there is no section `quorum`"),
        (
            "quorum {",
            "quorum {\n}\nquorum {",
            "line 29: duplicate section `quorum`, which Proxmox VE rejects; merge the two",
        ),
        (
            "provider: corosync_votequorum",
            "provider: x",
            "line 28: `provider` is `x`, but must be corosync_votequorum",
        ),
        (
            "logging {",
            "# config_version: 9\nlogging {",
            "corosync reads config_version 1, but pmxcfs reads 9; it uses the first match in the \
             file, even in a comment",
        ),
        (
            "cluster_name: prod",
            "cluster_name: a-name-too-long-for-it",
            "line 32: `cluster_name` is `a-name-too-long-for-it`, but must be 1 to 15 letters, \
             digits or inner hyphens",
        ),
        (
            "logging {",
            "logging",
            "corosync rejects this file: line 1: expected `key: value`, `name {` or `}`",
        ),
    ]);
}

#[test]
fn pmxcfs_reads_the_first_version_in_the_file() {
    let first = |text: &str| first_version_for_pmxcfs(text.as_bytes()).map(|version| version.0);
    assert_eq!(first("totem { config_version : 4a"), Some(4));
    assert_eq!(first("config_version: x config_version\n:\t7"), Some(7));
    assert_eq!(first("# my_config_version:3\nconfig_version: 8"), Some(3));
    assert_eq!(first("config_version"), None);
    assert_eq!(first(""), None);
    assert_eq!(first("config_version: 18446744073709551616"), Some(u64::MAX));
    assert_eq!(first_version_for_pmxcfs(b"# Z\xfcrich\nconfig_version: 7\n"), None);
}

#[test]
fn version_requires_corosync_and_pmxcfs_to_agree() {
    let version = |text: &str| Document::parse(text.as_bytes()).version();
    assert_eq!(version("totem {\nconfig_version: 3\n}"), Some(ConfigVersion(3)));
    assert_eq!(version("totem {\nconfig_version: 3a\n}"), None);
    assert_eq!(version("#config_version: 2\ntotem {\nconfig_version: 3\n}"), None);
    assert_eq!(version(""), None);
}
