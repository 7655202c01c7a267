//! Tests of the Proxmox VE lints. The comments quote the errors that its own parser printed for
//! each case.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::parser::Tree;
use super::{CODES, Finding, findings};
use crate::conf::lint::Effect;
use crate::conf::{Document, SectionView};

fn messages(text: &str) -> Vec<String> {
    let describe = |finding: Finding| {
        let line = finding.line.map_or_else(|| "-".to_owned(), |line| line.to_string());
        format!("{line} {} {}: {}", finding.effect, finding.code, finding.message)
    };
    findings(&Document::parse(text.as_bytes())).into_iter().map(describe).collect()
}

#[track_caller]
fn assert_messages(text: &str, expected: &[&str]) {
    assert_eq!(messages(text), expected, "{text}");
}

/// Returns a valid file of two nodes on link 0, with these extra lines in `totem`.
fn file(totem: &str) -> String {
    let node = |id| {
        format!(
            "node {{\nname: n{id}\nnodeid: {id}\nquorum_votes: 1\nring0_addr: 10.0.0.{id}\n}}\n"
        )
    };
    format!(
        "totem {{\nversion: 2\ncluster_name: prod\nconfig_version: 4\n{totem}}}\nnodelist \
         {{\n{}{}}}\n",
        node(1),
        node(2)
    )
}

const ENCRYPTED: &str = "secauth: on\n";

#[test]
fn a_file_written_by_proxmox_ve_has_no_findings() {
    assert_messages(&file(ENCRYPTED), &[]);
    assert_messages(&file(ENCRYPTED).replace('\n', "\r\n"), &[]);
    let interface = "secauth: on\ninterface {\nlinknumber: 0\n}\n";
    assert_messages(&file(interface), &[]);
    assert_messages(&file("crypto_cipher: aes256\ncrypto_hash: sha256\n"), &[]);
}

/// corosync reads everything before a brace as the section's name.
#[test]
fn only_proxmox_ve_reads_a_key_before_an_opening_brace() {
    let expected = "1 misreads pve-other-value: Proxmox VE reads `name` with the value `a`, but \
                    corosync sees no key on this line";
    assert!(messages("name: a totem {\n}\n").contains(&expected.to_owned()));
}

#[test]
fn every_word_without_a_colon_is_refused_with_its_reason() {
    // missing ':' after key 'version:2'
    assert_messages(
        "totem {\nversion:2\n}\n",
        &["2 refuses pve-no-space: `version:2` needs a space after the colon that ends the key"],
    );
    // missing ':' after key 'version'
    assert_messages(
        "totem {\nversion : 2\n}\n",
        &["2 refuses pve-space-before-colon: `version :` must not have a space before the colon"],
    );
    // missing ':' after key 'totem{'
    assert_messages(
        "totem{\nversion: 2\n}\n",
        &["1 refuses pve-brace-at-name: `totem{` needs white space before `{`"],
    );
    // missing ':' after key '-c'
    assert_messages(
        "heuristics {\nexec_ping: /bin/ping -c 1 host\nmode: sync\n}\n",
        &["2 refuses pve-value-with-spaces: the value of `exec_ping` has more than one word: \
           Proxmox VE uses the first and reads `-c` as a key"],
    );
    // missing ':' after key '5405'
    assert_messages(
        "totem {\nbindnetaddr: # none\nmcastport: 5405\n}\n",
        &["3 refuses pve-empty-value: `bindnetaddr` on line 2 has no value, so Proxmox VE uses \
           the next word as its value and then reads `5405` as a key"],
    );
    // missing ':' after key 'word'
    assert_messages(
        "word of mouth\ntotem {\n}\n",
        &["1 refuses pve-no-colon: `word` is not a section name, a closing brace or a key that \
           ends in a colon"],
    );
}

#[test]
fn reports_all_parse_errors_at_once() {
    let codes: Vec<_> = findings(&Document::parse(
        b"totem{\nversion:2\ntoken : 1000\nmode: a b\n}\n}\nquorum {\n}\nquorum {\n}\nlast:",
    ))
    .into_iter()
    .map(|finding| (finding.line, finding.code.name))
    .collect();
    assert_eq!(
        codes,
        [
            (Some(1), "pve-brace-at-name"),
            (Some(2), "pve-no-space"),
            (Some(3), "pve-space-before-colon"),
            (Some(4), "pve-value-with-spaces"),
            (Some(6), "pve-unexpected-closing"),
            (Some(9), "pve-repeated-section"),
            (Some(11), "pve-no-value"),
        ]
    );
    assert_eq!(findings(&Document::parse(&b"word\n".repeat(10_000))).len(), 50);
}

#[test]
fn rejects_a_file_that_ends_after_a_key() {
    // parse error - no value for 'version'
    assert_messages(
        "totem {\nversion: # 2\n",
        &["2 refuses pve-no-value: the file ends after `version:`, which has no value"],
    );
}

#[test]
fn rejects_a_repeated_section() {
    // section 'logger_subsys' already exists and not marked as array!
    assert_messages(
        "logging {\nlogger_subsys {\n}\nlogger_subsys {\n}\n}\n",
        &["4 refuses pve-repeated-section: `logger_subsys` already appears on line 2: corosync \
           merges the two, but Proxmox VE allows only node and interface to repeat"],
    );
    let second_nodelist = file(ENCRYPTED) + "nodelist {\n}\n";
    assert_eq!(
        findings(&Document::parse(second_nodelist.as_bytes()))[0].code.name,
        "pve-repeated-section"
    );
    // A key of the same name also counts.
    assert_eq!(
        findings(&Document::parse(b"logging: x\nlogging {\n}\n"))[0].code.name,
        "pve-repeated-section"
    );
}

#[test]
fn a_closing_brace_without_an_opening_one_is_refused() {
    // parse error - uncexpected '}'
    assert_messages(
        "totem {\n}\n}\n",
        &["3 refuses pve-unexpected-closing: `}` closes a section that was never opened"],
    );
}

#[test]
fn a_key_in_the_place_of_a_section_is_refused() {
    // Can't use string ("x") as a HASH ref while "strict refs" in use
    for (text, line, name) in [
        ("nodelist: x\n", 1, "nodelist"),
        ("totem: x\n", 1, "totem"),
        ("totem {\n}\nnodelist {\nnode: x\n}\n", 4, "node"),
        ("totem {\ninterface: x\n}\n", 2, "interface"),
        ("nodelist {\nnode: x\nnode {\n}\n}\n", 2, "node"),
    ] {
        assert_messages(
            text,
            &[&format!(
                "{line} refuses pve-not-a-section: `{name}` is a key with the value `x` here, but \
                 Proxmox VE needs a section of that name"
            )],
        );
    }
}

#[test]
fn a_trailing_comment_hides_missing_encryption() {
    let found = messages(&file("secauth: on # since 2019\n"));
    assert_eq!(
        found,
        [
            "5 misreads pve-comment-cut: `secauth` is `on` for Proxmox VE, which strips the \
             comment, but `on # since 2019` for corosync; Proxmox VE does not see that encryption \
             depends on it",
            "5 advice pve-rewrite: the next write of Proxmox VE drops this comment and sorts the \
             file",
        ]
    );
}

#[test]
fn reports_a_trailing_comment_on_any_value() {
    let found = messages(&file("secauth: on\ntoken: 5000# was 1000\n"));
    assert_eq!(
        found[0],
        "6 misreads pve-comment-cut: `token` is `5000` for Proxmox VE, which strips the comment, \
         but `5000# was 1000` for corosync"
    );
}

#[test]
fn a_key_without_a_value_consumes_the_next_word() {
    let found = messages(&file("secauth: on\nlast:\n"));
    assert_eq!(
        found[..2],
        [
            "- breaks pve-no-nodelist: there is no top-level `nodelist` section: Proxmox VE \
             cannot add nodes",
            "1 misreads pve-unclosed-section: the section `totem` is never closed: Proxmox VE \
             silently nests the rest of the file in it",
        ]
    );
    assert_eq!(
        found[2],
        "6 misreads pve-empty-value: `last` is `` for corosync, but Proxmox VE sees no value and \
         uses the next word, `}` on line 7"
    );
}

#[test]
fn corosync_reads_two_keys_on_a_line_as_one() {
    assert_eq!(
        messages(&file("secauth: on token: 5000\n")),
        ["5 misreads pve-other-value: Proxmox VE reads `secauth` with the value `on`, but \
          corosync reads `secauth` with the value `on token: 5000`"]
    );
}

#[test]
fn a_missing_closing_brace_silently_nests_the_rest() {
    let text = file(ENCRYPTED).replacen("}\n", "", 1);
    assert_messages(
        &text,
        &[
            "- breaks pve-no-nodelist: there is no top-level `nodelist` section: Proxmox VE \
             cannot add nodes",
            "1 misreads pve-unclosed-section: the section `totem` is never closed: Proxmox VE \
             silently nests the rest of the file in it",
        ],
    );
}

#[test]
fn reports_many_missing_closing_braces_once() {
    let text = "totem {\n".repeat(1000);
    let found = messages(&text);
    assert_eq!(
        found.last().unwrap(),
        "1 misreads pve-unclosed-section: the section `totem` is never closed (1000 closing \
         braces are missing): Proxmox VE silently nests the rest of the file in it"
    );
    assert_eq!(found.len(), 2, "the only other finding should be the missing nodelist");
}

#[test]
fn a_colon_after_a_section_name_is_part_of_the_name() {
    let text = file(ENCRYPTED).replace("totem {", "totem: {");
    assert_messages(
        &text,
        &[
            "- breaks pve-no-totem: there is no top-level `totem` section: Proxmox VE cannot add \
             nodes",
            "1 misreads pve-name-with-colon: `totem: {` opens `totem` for corosync, but Proxmox \
             VE includes the colon in the name",
        ],
    );
}

#[test]
fn a_key_replaces_a_section_of_the_same_name() {
    let text = file(ENCRYPTED) + "logging {\n}\nlogging: x\n";
    assert_messages(
        &text,
        &["21 misreads pve-section-replaced: Proxmox VE replaces the section `logging` with the \
           key of the same name on line 23"],
    );
}

#[test]
fn an_empty_file_has_neither_nodes_nor_totem() {
    for text in ["", "# nothing\n", "0"] {
        let codes: Vec<_> =
            findings(&Document::parse(text.as_bytes())).into_iter().map(|f| f.code.name).collect();
        assert_eq!(codes[..2], ["pve-no-nodelist", "pve-no-totem"], "{text}");
    }
}

#[test]
fn a_later_node_hides_one_with_the_same_name() {
    let text = file(ENCRYPTED).replace("name: n2", "name: n1");
    assert_messages(
        &text,
        &["14 breaks pve-same-node: node `n1` already appears on line 8: Proxmox VE sees only \
           this one, and its next write removes the other from the file"],
    );
}

#[test]
fn a_node_without_a_name_goes_by_its_address() {
    let text = file(ENCRYPTED).replace("name: n2\n", "");
    assert_messages(
        &text,
        &["14 misreads pve-node-without-name: this node has no name: Proxmox VE calls it \
           `10.0.0.2`, its ring0_addr"],
    );
    let text = text.replace("ring0_addr: 10.0.0.2\n", "");
    assert!(
        messages(&text).contains(
            &"14 misreads pve-node-without-name: this node has neither name nor ring0_addr: \
              Proxmox VE stores it without a name"
                .to_owned()
        )
    );
}

#[test]
fn reports_invalid_node_names() {
    for name in ["n2.example", "n_2", "-n2"] {
        let text = file(ENCRYPTED).replace("name: n2", &format!("name: {name}"));
        assert_messages(
            &text,
            &[&format!(
                "15 breaks pve-node-name: `{name}` is not a valid node name (letters, digits and \
                 inner dashes): no Proxmox VE command can refer to this node"
            )],
        );
    }
}

#[test]
fn advises_on_cluster_names_votes_and_host_names() {
    let text = file(ENCRYPTED)
        .replace("cluster_name: prod", "cluster_name: production-of-us")
        .replacen("quorum_votes: 1", "quorum_votes: 0", 1)
        .replace("ring0_addr: 10.0.0.2", "ring0_addr: n2.example");
    assert_messages(
        &text,
        &[
            "3 advice pve-cluster-name: `production-of-us` is not a valid Proxmox VE cluster name \
             (1 to 15 letters, digits and inner dashes)",
            "11 advice pve-no-votes: node `n1` has no vote and does not help to keep quorum",
            // warning: unable to resolve ring0_addr 'A' for node 'N' .. / resolves to 'IP' ..
            "18 advice pve-host-name-address: `ring0_addr` of node `n2` is the host name \
             `n2.example`: Proxmox VE warns, and corosync does not start where it cannot be \
             resolved",
        ],
    );
}

#[test]
fn only_proxmox_ve_reads_link_n_addr() {
    let text = file(ENCRYPTED)
        .replace("ring0_addr: 10.0.0.2", "ring0_addr: 10.0.0.2\nlink1_addr: 10.1.0.2");
    assert_messages(
        &text,
        &[
            // node 'n1' is missing link 1, which is configured on other nodes
            "8 breaks pve-uneven-links: link 1 is configured for n2, but not for n1: Proxmox VE \
             cannot add nodes",
            "19 misreads pve-link-addr: Proxmox VE reads `link1_addr` as the address of node `n2` \
             on link 1, but corosync ignores the key",
        ],
    );
}

#[test]
fn interface_sections_and_links_must_match_before_a_node_is_added() {
    // node 'n1' has 'ring0_addr', but there is no interface number 0 configured
    // node 'n1' is missing address forinterface number 1
    assert_messages(
        &file("secauth: on\ninterface {\nlinknumber: 1\n}\n"),
        &[
            "6 breaks pve-interface-without-address: this section names link 1, on which there is \
             no address for n1, n2: Proxmox VE cannot add nodes",
            "11 breaks pve-link-without-interface: link 0 has addresses (n1, n2) but no interface \
             section, although totem has other interface sections: Proxmox VE cannot add nodes",
        ],
    );
}

#[test]
fn ringnumber_is_a_link_for_proxmox_ve_and_link_0_for_corosync() {
    let rings = "secauth: on\ninterface {\nringnumber: 0\n}\ninterface {\nringnumber: 1\n}\n";
    let text = file(rings).replace("ring0_addr: 10.0", "ring1_addr: 10.1.0.1\nring0_addr: 10.0");
    assert_messages(
        &text,
        &["10 misreads pve-ringnumber: Proxmox VE reads `ringnumber: 1` as link 1, but corosync \
           3 applies the section to link 0"],
    );
}

#[test]
fn equal_linknumber_and_ringnumber_collide() {
    let both = "secauth: on\ninterface {\nlinknumber: 0\n}\ninterface {\nringnumber: 0\n}\n";
    assert_messages(
        &file(both),
        &["9 breaks pve-same-interface: interface `0` already appears on line 6: Proxmox VE sees \
           only this one, and its next write removes the other from the file"],
    );
}

#[test]
fn reports_an_interface_without_a_number() {
    assert_messages(
        &file("secauth: on\ninterface {\nmcastport: 5405\n}\n"),
        &[
            "6 misreads pve-interface-without-number: this interface section is link 0 for \
             corosync and no link for Proxmox VE",
            "11 breaks pve-link-without-interface: link 0 has addresses (n1, n2) but no interface \
             section, although totem has other interface sections: Proxmox VE cannot add nodes",
        ],
    );
}

#[test]
fn reports_missing_or_overridden_encryption() {
    // warning: authentication/encryption is not explicitly enabled (secauth / crypto_cipher /
    // crypto_hash)
    let warned = "1 advice pve-not-encrypted: Proxmox VE sees no encryption here and warns \
                  whenever it adds a node";
    for totem in ["", "secauth: yes\n", "secauth: off\ncrypto_cipher: none\n"] {
        assert_messages(&file(totem), &[warned]);
    }
    assert_messages(
        &file("secauth: on\ncrypto_cipher: none\n"),
        &["6 misreads pve-crypto-overridden: nothing is encrypted because crypto_cipher is none; \
           Proxmox VE sees `secauth: on` and does not warn"],
    );
}

#[test]
fn without_a_version_proxmox_ve_changes_nothing() {
    // invalid corosync config: unable to read config version
    let text = file(ENCRYPTED).replace("config_version: 4\n", "");
    assert_messages(
        &text,
        &["1 breaks pve-no-version: totem has no config_version: Proxmox VE cannot change this \
           file"],
    );
}

#[test]
fn warns_of_comments_and_keys_that_a_rewrite_drops() {
    let text = format!("# ours\n{}# the end\n", file("secauth: on\ntoken: 1000\ntoken: 2000\n"));
    assert_messages(
        &text,
        &[
            "1 advice pve-rewrite: the next write of Proxmox VE drops this comment and 1 more, \
             and sorts the file",
            "7 advice pve-repeated-key: `token` is overridden on line 8",
        ],
    );
}

#[test]
fn long_words_are_cut_in_messages() {
    let found = messages(&"x".repeat(500));
    assert!(found[0].len() < 200, "{}", found[0]);
}

#[test]
fn codes_are_unique_and_explained() {
    let mut names: Vec<_> = CODES.iter().map(|code| code.name).collect();
    names.sort_unstable();
    names.dedup();
    assert_eq!(names.len(), CODES.len());
    assert!(CODES.iter().all(|code| code.name.starts_with("pve-") && code.explanation.len() > 80));
}

/// Generates files from tokens that are significant to both parsers.
fn any_file() -> impl Strategy<Value = String> {
    let words = vec![
        "totem",
        "nodelist",
        "node",
        "interface",
        "name:",
        "token:",
        "one",
        "2",
        "{",
        "}",
        "# note",
        ":",
        "key:value",
        "totem {",
        "node {",
        "}\n",
        "\n",
        "\n",
        "\r\n",
        "a: b\n",
        "token: 7\n",
    ];
    prop::collection::vec(prop::sample::select(words), 0..40).prop_map(|words| words.join(" "))
}

/// Maps the `path/key` of every key that corosync stores to its last value. Paths include line
/// numbers, so repeated sections stay separate.
fn corosync_values(document: &Document) -> BTreeMap<String, Vec<u8>> {
    let mut values = BTreeMap::new();
    let mut open: Vec<(String, SectionView<'_>)> = vec![(String::new(), document.root())];
    while let Some((path, section)) = open.pop() {
        for (key, value) in section.keys() {
            values.insert(format!("{path}/{}", String::from_utf8_lossy(key)), value.bytes.to_vec());
        }
        for inner in section.all_sections() {
            let name = String::from_utf8_lossy(inner.name()).into_owned();
            open.push((format!("{path}/{name}@{}", inner.line()), inner));
        }
    }
    values
}

fn proxmox_values(tree: &Tree<'_>) -> BTreeMap<String, Vec<u8>> {
    let mut values = BTreeMap::new();
    let mut open = vec![(String::new(), tree.root())];
    while let Some((path, section)) = open.pop() {
        for (key, value) in section.values() {
            values.insert(format!("{path}/{}", String::from_utf8_lossy(key)), value.text.to_vec());
        }
        for inner in section.sections() {
            let name = String::from_utf8_lossy(inner.name()).into_owned();
            open.push((format!("{path}/{name}@{}", inner.line()), inner));
        }
    }
    values
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    #[test]
    fn both_parsers_agree_unless_a_finding_says_otherwise(text in any_file()) {
        let document = Document::parse(text.as_bytes());
        let is_unambiguous = findings(&document)
            .iter()
            .all(|finding| matches!(finding.effect, Effect::Breaks | Effect::Advice));
        if is_unambiguous && document.problems().is_empty() {
            let tree = Tree::parse(text.as_bytes());
            prop_assert_eq!(proxmox_values(&tree), corosync_values(&document));
        }
    }

    #[test]
    fn never_panics_on_arbitrary_bytes(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        findings(&Document::parse(&bytes));
    }
}
