//! Test cases for everything that corosync 3 rejects or misreads.

use super::{Case, VALID, all, case};
use crate::conf::lint::Effect::{Advice, Breaks, Misreads, Refuses};
use crate::conf::lint::Reader;

pub(super) const CASES: &[Case] = &[
    // Syntax.
    case("  secauth: on\n", "  secauth: on\n#\0\n", "line-too-long", Refuses, 6),
    case("quorum {", "{", "section-without-name", Refuses, 33),
    case("quorum {", "quorum { # votes", "text-behind-brace", Refuses, 33),
    case("logging {\n  to_syslog: yes\n}", "logging {\n} # end", "text-beside-brace", Refuses, 37),
    case("", "}\n", "closing-without-opening", Refuses, 39),
    case("", "system {\n", "section-not-closed", Refuses, 39),
    case("to_syslog: yes", "to syslog: yes", "name-not-storable", Refuses, 37),
    case(
        "",
        "a \
         {\nbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb {\n}\n}\n",
        "path-too-long",
        Refuses,
        40,
    ),
    case("to_syslog: yes", "to_syslog yes", "not-a-statement", Refuses, 37),
    // Values.
    case("  secauth: on", "  token: 5s", "not-a-number", Refuses, 5),
    case("nodeid: 2", "nodeid: 2 # two", "not-a-number", Refuses, 22),
    case("linknumber: 1", "linknumber: 256", "not-a-number", Refuses, 10),
    case("config_version: 7", "config_version: 4a", "number-aborts-corosync", Refuses, 4),
    case("config_version: 7", "config_version: 4a", "number-aborts-corosync", Breaks, 4),
    case("config_version: 7", "config_version: 1.5", "number-aborts-corosync", Breaks, 4),
    case("config_version: 7", "config_version: 0x5", "number-aborts-corosync", Breaks, 4),
    case("config_version: 7", "config_version:", "number-aborts-corosync", Breaks, 4),
    case(
        "config_version: 7",
        "config_version: 18446744073709551616",
        "number-aborts-corosync",
        Breaks,
        4,
    ),
    case(
        "",
        "resources {\nprocess {\npoll_period: soon\n}\n}\n",
        "number-aborts-corosync",
        Breaks,
        41,
    ),
    case("secauth: on", "transport: iba", "word-refused", Refuses, 5),
    case("secauth: on", "crypto_cipher: 3des", "word-refused", Refuses, 5),
    case("secauth: on", "crypto_hash: none # x", "word-refused", Refuses, 5),
    case("secauth: on", "ip_version: 4", "word-refused", Refuses, 5),
    case("secauth: on", "link_mode: bogus", "word-refused", Refuses, 5),
    case("linknumber: 0", "knet_transport: tcp", "word-refused", Refuses, 7),
    case("", "system {\n sched_rr: 1\n}\n", "word-refused", Refuses, 40),
    case("to_syslog: yes", "debug: yes", "word-refused", Refuses, 37),
    case(
        "to_syslog: yes",
        "logger_subsys {\nsubsys: TOTEM\ndebug: 1\n}",
        "word-refused",
        Refuses,
        39,
    ),
    case("to_syslog: yes", "to_stderr: true", "word-refused", Refuses, 37),
    case("  version: 2\n", "", "not-version-2", Refuses, 0),
    case("  version: 2\n", "  version: 3\n", "not-version-2", Refuses, 2),
    case("secauth: on", "token: 20", "out-of-range", Refuses, 5),
    case("secauth: on", "token_warning: 101", "out-of-range", Refuses, 5),
    case("secauth: on", "max_network_delay: 29", "out-of-range", Refuses, 5),
    case("secauth: on", "merge: 29", "out-of-range", Refuses, 5),
    case("secauth: on", "token: 0", "zero-is-default", Misreads, 5),
    case("secauth: on", "secauth: yes", "word-ignored", Misreads, 5),
    case("secauth: on", "block_unlisted_ips: false", "word-ignored", Misreads, 5),
    case("linknumber: 0", "knet_ping_timeout: 2147483648", "number-dropped", Misreads, 7),
    // Building the cmap.
    case("", "uidgid {\n user: root\n}\n", "foreign-key", Refuses, 40),
    case("linknumber: 0", "member {\naddr: 10.0.0.1\n}", "foreign-key", Refuses, 8),
    case("to_syslog: yes", "logger_subsys {\ndebug: on\n}", "logger-without-name", Refuses, 37),
    case("to_syslog: yes", "logging_daemon {\nsubsys: x\n}", "logger-without-name", Refuses, 37),
    case("to_syslog: yes", "logger_subsys {\nsubsys: A B\n}", "logger-name", Refuses, 38),
    case("name: n2", "name: n2\n extra {\n }", "nested-section", Misreads, 22),
    case(
        "linknumber: 0\n  }",
        "knet_transport: udp\n",
        "nested-section-aborts-corosync",
        Breaks,
        9,
    ),
    case(
        "to_syslog: yes",
        "logger_subsys {\nsubsys: A\nx {\n}\n}",
        "nested-section-aborts-corosync",
        Refuses,
        39,
    ),
    // Nodes.
    case(
        "name: n1\n    nodeid: 1\n    ring0_addr: 10.0.0.1\n    ring1_addr: 10.1.0.1",
        "nodeid: 1\nring1_addr: 10.1.0.1",
        "first-node-nameless",
        Breaks,
        14,
    ),
    case(
        "    name: n1\n    nodeid: 1\n    ring0_addr",
        "    nodeid: 1\n    ring2_addr",
        "node-unfindable",
        Breaks,
        14,
    ),
    case("    nodeid: 2\n", "", "nodeid-missing", Refuses, 20),
    case("nodeid: 2", "nodeid: 0", "nodeid-missing", Refuses, 22),
    case(
        "    nodeid: 2\n    ring0_addr: 10.0.0.2\n    ring1_addr: 10.1.0.2\n",
        "",
        "nodeid-missing",
        Breaks,
        20,
    ),
    case("nodeid: 2", "nodeid: 65536", "nodeid-too-large", Refuses, 22),
    case("nodeid: 2", "nodeid: 1", "nodeid-twice", Refuses, 22),
    case("    name: n2\n", "", "names-needed", Refuses, 20),
    case("name: n2", "name: n1", "name-twice", Breaks, 21),
    case("    ring1_addr: 10.1.0.2\n", "", "links-uneven", Refuses, 20),
    case("linknumber: 1", "linknumber: 2\nmcastport: 5499", "links-uneven", Refuses, 9),
    case(
        "    ring0_addr: 10.0.0.2\n    ring1_addr: 10.1.0.2\n",
        "",
        "node-without-address",
        Breaks,
        20,
    ),
    case("ring1_addr: 10.1.0.2", "ring8_addr: 10.1.0.2", "link-too-high", Refuses, 24),
    case("linknumber: 1", "linknumber: 9\nttl: 1", "link-too-high", Refuses, 9),
    case("10.0.0.2", "10.0.0.2 # n2", "address-unusable", Refuses, 23),
    case("10.0.0.2", "", "address-unusable", Refuses, 23),
    case("10.1.0.2", "fd00::2", "families-mixed", Refuses, 24),
    case("10.0.0.2", "10.0.0.1", "address-twice", Breaks, 23),
    case("10.1.0.2", "10.0.0.2", "links-share-address", Advice, 24),
    case("10.1.0.2", "127.0.1.1", "address-is-loopback", Breaks, 24),
    case("10.1.0.2", "n2.example", "address-is-name", Advice, 24),
    case("ring0_addr", "link0_addr", "link-addr-ignored", Misreads, 17),
    // Links and transports.
    case("secauth: on", "transport: udpu", "one-link-only", Refuses, 5),
    case(
        "secauth: on\n  interface {\n    linknumber: 0",
        "transport: udpu\n  interface {\n    knet_link_priority: 5",
        "knet-only-option",
        Refuses,
        7,
    ),
    case("linknumber: 0", "ttl: 3", "multicast-only-option", Refuses, 7),
    case("linknumber: 1", "linknumber: 5\nmcastport: 0", "port-missing", Refuses, 11),
    case("linknumber: 0", "mcastaddr: 300.1.2.3 x", "multicast-address", Refuses, 7),
    case(
        "secauth: on\n  interface {\n    linknumber: 0",
        "transport: udp\n  interface {\n    mcastaddr: 10.0.0.9",
        "multicast-address",
        Refuses,
        7,
    ),
    case(
        "  cluster_name: lab\n  config_version: 7\n  secauth: on",
        "  transport: udp",
        "multicast-address",
        Refuses,
        3,
    ),
    case(
        "linknumber: 1",
        "linknumber: 4\nbindnetaddr: the lan",
        "bindnetaddr-unusable",
        Refuses,
        11,
    ),
    case("linknumber: 1", "linknumber: 1\nknet_link_priority: 0", "zero-priority", Misreads, 11),
    // Encryption.
    case("secauth: on", "crypto_cipher: aes256", "cipher-without-hash", Refuses, 5),
    case("secauth: on", "transport: udpu\nsecauth: on", "crypto-needs-knet", Refuses, 6),
    case("secauth: on", "secauth: on\nkey: secret", "key-too-short", Refuses, 6),
    case("secauth: on", "secauth: off", "unencrypted", Advice, 5),
    case("  secauth: on\n", "", "unencrypted", Advice, 0),
    // Timers.
    case("secauth: on", "token: 100\ntoken_coefficient: 0", "timer-too-short", Refuses, 5),
    case("secauth: on", "hold: 13", "timer-too-short", Refuses, 5),
    case("secauth: on", "join: 5000", "consensus-below-join", Refuses, 5),
    case("secauth: on", "token: 300\ntoken_coefficient: 0", "token-short", Advice, 5),
    case("secauth: on", "token: 14000", "token-long", Advice, 5),
    case("secauth: on", "token: 60000", "token-outlasts-watchdog", Advice, 5),
    case("secauth: on", "consensus: 50000", "token-outlasts-watchdog", Advice, 5),
    case("linknumber: 0", "knet_ping_interval: 1825", "pings-too-rare", Breaks, 7),
    case("linknumber: 0", "knet_ping_timeout: 500", "pings-too-rare", Breaks, 7),
    // Comments, duplicates and unknown names.
    case("secauth: on", "secauth: on # x", "comment-in-value", Misreads, 5),
    case("secauth: on", "secauth: off\nsecauth: on", "key-twice", Misreads, 6),
    case("", "totem {\n token: 5000\n}\n", "section-twice", Misreads, 39),
    case("", "nodelist {\n node {\n name: n9\n }\n}\n", "nodelist-twice", Breaks, 39),
    case("linknumber: 1", "ringnumber: 1", "interface-twice", Misreads, 9),
    case("    linknumber: 0\n", "", "interface-without-link", Advice, 6),
    case("linknumber: 1", "ringnumber: 1", "ringnumber-ignored", Misreads, 10),
    case("linknumber: 0", "ringnumber: 0", "ringnumber-ignored", Advice, 7),
    case("linknumber: 1", "linknumber: 1\nringnumber: 1", "ringnumber-ignored", Advice, 11),
    case("secauth: on", "tokn: 10000", "unknown-key", Misreads, 5),
    case("", "qourum {\n}\n", "unknown-section", Misreads, 39),
    case("", "token: 10000\n", "stray-key", Misreads, 39),
    case("secauth: on", "rrp_mode: passive", "leftover", Advice, 5),
    case("linknumber: 0", "bindnetaddr: 10.0.0.0", "leftover", Advice, 7),
    case("config_version: 7", "config_version: 0", "version-unchecked", Advice, 4),
    case("  cluster_name: lab\n", "", "cluster-nameless", Advice, 0),
];

/// Returns files that need several edits: only `linkN_addr` keys, no link 0, and no nodelist.
pub(super) fn more() -> [String; 3] {
    let unlinked = VALID.replace("ring0_addr", "link0_addr").replace("ring1_addr", "link1_addr");
    let without_0 =
        VALID.replace("ring0_addr", "ring2_addr").replace("linknumber: 0", "linknumber: 2");
    [unlinked, without_0, VALID.replace("nodelist", "nodes")]
}

#[test]
fn a_valid_file_has_no_findings() {
    assert_eq!(all(VALID, Reader::Corosync3), Vec::<String>::new());
}

#[test]
fn reports_each_case_with_its_line_and_effect() {
    for case in CASES {
        case.assert_found(VALID, Reader::Corosync3);
    }
}

#[test]
fn an_empty_nodelist_fails_at_start_and_breaks_on_reload() {
    let (head, _) = VALID.split_once("nodelist {").unwrap();
    let (_, tail) = VALID.split_once("quorum {").unwrap();
    for nodelist in ["", "nodelist {\n}\n"] {
        let file = format!("{head}{nodelist}quorum {{{tail}");
        let found = all(&file, Reader::Corosync3).join("\n");
        assert!(
            found.contains("refuses nodelist-empty") && found.contains("breaks nodelist-empty"),
            "{found}"
        );
    }
}

#[test]
fn a_comment_after_secauth_warns_of_unencrypted_traffic() {
    let file = VALID.replace("secauth: on", "secauth: on # x");
    let found = all(&file, Reader::Corosync3).join("\n");
    assert!(
        found.contains("`on # x`") && found.contains("unencrypted") && found.contains("Proxmox VE"),
        "{found}"
    );
}

#[test]
fn reports_a_crashing_number_only_before_the_first_syntax_error() {
    let broken =
        VALID.replace("quorum {", "quorum").replace("config_version: 7", "config_version: 4a");
    assert!(
        all(&broken, Reader::Corosync3)
            .iter()
            .any(|finding| finding.contains("breaks number-aborts"))
    );
    let early = VALID
        .replace("totem {", "word\ntotem {")
        .replace("config_version: 7", "config_version: 4a");
    assert!(
        !all(&early, Reader::Corosync3).iter().any(|finding| finding.contains("number-aborts"))
    );
}

#[test]
fn a_missing_brace_after_knet_transport_crashes_corosync() {
    let forgotten = VALID.replace("linknumber: 0\n  }", "linknumber: 0\nknet_transport: udp\n");
    assert!(
        all(&forgotten, Reader::Corosync3)
            .iter()
            .any(|finding| finding.contains("breaks nested-section-aborts"))
    );
    // Without `knet_transport`, the nested section causes no double free.
    let plain = VALID.replace("linknumber: 0\n  }", "linknumber: 0\n");
    assert!(!all(&plain, Reader::Corosync3).iter().any(|finding| finding.contains("aborts")));
}

#[test]
fn rejects_a_nodelist_without_links_or_identifiable_nodes() {
    let [unlinked, ..] = more();
    assert!(
        all(&unlinked, Reader::Corosync3)
            .iter()
            .any(|finding| finding.contains("refuses no-links"))
    );
    let nameless = VALID.replace("ring0_addr", "ring2_addr").replace("    name", "    nome");
    let found = all(&nameless, Reader::Corosync3);
    assert!(found.iter().any(|finding| finding.contains("refuses node-unfindable")), "{found:#?}");
}

#[test]
fn reports_duplicate_node_ids_that_corosync_misses() {
    let list = |ids: &[u32]| -> String {
        let node = |(at, id): (usize, &u32)| {
            format!("node {{\nname: m{at}\nnodeid: {id}\nring0_addr: 10.0.0.{at}\n}}\n")
        };
        let nodes: String = ids.iter().enumerate().map(node).collect();
        format!("totem {{\nversion: 2\nsecauth: on\n}}\nnodelist {{\n{nodes}}}\n")
    };
    let ids: Vec<u32> = (1..=12).collect();
    let detected = [&ids[..11], &[1]].concat();
    assert!(
        all(&list(&detected), Reader::Corosync3)
            .iter()
            .any(|finding| finding.contains("refuses nodeid-twice"))
    );
    let overlooked = [&ids[..11], &[6]].concat();
    assert!(
        all(&list(&overlooked), Reader::Corosync3)
            .iter()
            .any(|finding| finding.contains("breaks nodeid-twice"))
    );
}

#[test]
fn without_link_0_the_token_does_not_grow() {
    let [_, file, _] = more();
    let found = all(&file, Reader::Corosync3);
    assert!(
        found.iter().any(|finding| finding.contains("misreads token-without-link-0")),
        "{found:#?}"
    );
}

#[test]
fn repeatable_sections_cause_no_findings() {
    let more = "uidgid {\nuid: 0\n}\nuidgid {\ngid: 0\nuid: 33\nuid: 34\n}\n";
    let loggers =
        "logging {\nlogger_subsys {\nsubsys: A\n}\nlogger_subsys {\nsubsys: B\ndebug: on\n}\n";
    let file = VALID.replace("logging {\n", loggers) + more;
    assert_eq!(all(&file, Reader::Corosync3), Vec::<String>::new());
}
