//! Tests of the datacenter.cfg lints.

use proptest::prelude::*;

use super::document;
use crate::pve::datacenter::{Document, codes, lint};

fn findings(text: &str) -> Vec<String> {
    let describe = |finding: &crate::conf::lint::Finding| {
        let line = finding.line.unwrap_or_default();
        format!("{line} {} {}: {}", finding.effect, finding.code, finding.message)
    };
    lint(&document(text)).iter().map(describe).collect()
}

#[track_caller]
fn assert_findings(text: &str, expected: &[&str]) {
    assert_eq!(findings(text), expected, "{text}");
}

#[test]
fn file_written_by_proxmox_ve_has_no_findings() {
    assert_findings(
        "# notes%3A here\n\nbwlimit: default=1000,migration=0.5\nconsole: html5\n\
         crs: ha=static,ha-rebalance-on-start=1\n\
         email_from: a@b.c\nfencing: watchdog\nha: shutdown_policy=migrate\n\
         http_proxy: http://p:3128\n\
         keyboard: de-ch\nlanguage: de\nmac_prefix: BC:24:11\nmax_workers: 4\n\
         migration: secure,network=10.1.2.0/24\nnext-id: lower=100,upper=200\nreplication: secure\n\
         tag-style: shape=full\nu2f: appid=x\n",
        &[],
    );
    assert_findings("", &[]);
    assert_findings("crs:\nnext-id: lower=5\n", &[]);
}

#[test]
fn reports_dropped_keys_and_lines() {
    // parse error in 'datacenter.cfg' - 'x': property is not defined in schema ..
    // ignore config line: migration = secure
    assert_findings(
        "futurekey: 1\nmigration = secure\ndescription: hello\n",
        &[
            "1 misreads datacenter-unknown-key: pve-cluster 9.1.17 does not know `futurekey` and drops \
             this line with its next write",
            "2 misreads datacenter-ignored-line: Proxmox VE ignores this line, which is not `key: \
             value`, and drops it with its next write",
            "3 misreads datacenter-description-key: comments override this key, and Proxmox VE \
             drops it with its next write",
        ],
    );
}

#[test]
fn reports_invalid_values_with_the_reason() {
    let dropped = |key: &str, why: &str| {
        format!(
            "1 misreads datacenter-bad-value: pve-cluster 9.1.17 ignores `{key}` and drops it with its \
             next write: {why}"
        )
    };
    for (line, key, why) in [
        ("migration: network=10.1.2.0/24", "migration", "`type` is required"),
        (
            "replication: unsafe",
            "replication",
            "`type` is `unsafe`, but must be one of secure, insecure",
        ),
        ("migration_unsecure: maybe", "migration_unsecure", "`maybe` is not 1 or 0"),
        ("max_workers: 0", "max_workers", "`0` is not an integer of at least 1"),
        ("max_workers: many", "max_workers", "`many` is not an integer of at least 1"),
        ("fencing: none", "fencing", "`none` is not one of watchdog, hardware, both"),
        ("http_proxy: p:3128", "http_proxy", "`p:3128` is not a URL that begins with http://"),
        ("ha: freeze", "ha", "`freeze` has no key"),
        (
            "crs: ha-auto-rebalance=1,ha-auto-rebalance-margin=101",
            "crs",
            "`ha-auto-rebalance-margin` is `101`, but must be a number from 0 to 100",
        ),
        ("crs: ha-auto-rebalance-margin=1", "crs", "`ha-auto-rebalance` is required"),
        ("ha:", "ha", "`shutdown_policy` is required"),
        ("bwlimit: move=-1", "bwlimit", "`move` is `-1`, but must be a number of at least 0"),
        ("bwlimit: move=inf", "bwlimit", "`move` is `inf`, but must be a number of at least 0"),
        ("next-id: lower=x", "next-id", "`lower` is `x`, but must be an integer"),
    ] {
        assert_findings(line, &[&dropped(key, why)]);
    }
}

#[test]
fn reports_repeated_keys_and_misplaced_comments() {
    assert_findings(
        " # aside\nkeyboard: de\n# behind\nkeyboard: fr\n",
        &[
            "1 advice datacenter-indented-comment: Proxmox VE drops this comment with its next \
             write; put `#` in the first column",
            "2 advice datacenter-repeated-key: `keyboard` is overridden on line 4",
            "3 advice datacenter-comment-moves: Proxmox VE moves this comment to the top of the \
             file with its next write",
        ],
    );
}

#[test]
fn reports_unencrypted_traffic() {
    assert_findings(
        "migration: insecure\nreplication: insecure\n",
        &[
            "1 advice datacenter-insecure: `migration` sends guest data, including secrets, \
             unencrypted",
            "2 advice datacenter-insecure: `replication` sends guest data, including secrets, \
             unencrypted",
        ],
    );
}

#[test]
fn reports_deprecated_migration_unsecure() {
    assert_findings(
        "migration_unsecure: 1\n",
        &["1 advice datacenter-migration-unsecure: replace this line with `migration: insecure`"],
    );
    assert_findings(
        "migration: secure\nmigration_unsecure: on\n",
        &["2 misreads datacenter-migration-unsecure: `migration_unsecure` is ignored, because \
           `migration` is set to secure"],
    );
    assert_findings(
        "migration: secure\nmigration_unsecure: 0\n",
        &["2 advice datacenter-migration-unsecure: `migration` already sets the same type; \
           remove this line"],
    );
}

#[test]
fn reports_reversed_next_id_bounds() {
    assert_findings(
        "next-id: lower=2000000\n",
        &[
            "1 breaks datacenter-next-id-order: the lower bound 2000000 is not below the upper bound \
           1000000, so Proxmox VE cannot write this file",
        ],
    );
}

#[test]
fn codes_are_unique_and_explained() {
    let names: Vec<_> = codes().map(|code| code.name).collect();
    assert!(names.is_sorted() && names.len() == 10, "{names:?}");
    assert!(
        codes().all(|code| code.name.starts_with("datacenter-") && code.explanation.len() > 80)
    );
}

proptest! {
    #[test]
    fn findings_refer_to_existing_lines(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        let lines = bytes.split(|byte| *byte == b'\n').count();
        prop_assert!(lint(&Document::parse(&bytes)).iter().all(|found| found.line <= Some(lines)));
    }
}

#[test]
fn the_options_of_proxmox_ve_9_3_are_checked() {
    let valid = "consent-text: SGk=\nnext-id: enforce=1,unique=1\ntoken-policy: require-expiry=1\n";
    assert_findings(valid, &[]);
    assert!(findings("next-id: lower=200,upper=200\n")[0].contains("datacenter-next-id-order"));
    assert!(findings("consent-text: Hi there\n")[0].contains("datacenter-bad-value"));
}

#[test]
fn an_unknown_key_or_value_is_judged_only_for_the_known_version() {
    for line in ["future: 1\n", "console: future\n", "next-id: future=1\n"] {
        assert!(findings(line)[0].contains(": pve-cluster 9.1.17 "), "{line}");
    }
}
