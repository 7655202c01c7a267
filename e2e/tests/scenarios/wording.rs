//! The words that an administrator must not meet under `pvecmctl` or on the page.

use anyhow::{Result, ensure};

const OF_KUBERNETES: &str = "API server, CRD, CRDs, finalizer, for generation, kubeconfig, kubectl, \
    Lease, -n pve, namespace, operator, PveChange, PveCluster, PveHost, pvechange, \
    pvecluster, pvehost, PveChanges, PveClusters, PveHosts, RBAC, repository, \
    ServiceAccount";
const INTERNAL: &str = "ffsplit, ledger, left the spec, Live, NodeRestart, sealing key, \
    superseded, Superseded, tombstone";
/// Each has a standard term, which the glossary gives.
const REPLACED: &str = "anew, bury, card, cards, defect, folder, for good, in force, lent vote, \
    mend, nobody, outrun, put away, somebody, unfit, whoever";

/// Fails on such a word. A diff is evidence, and lasts until the next empty line.
pub fn check(text: &str) -> Result<()> {
    let mut is_diff = false;
    let mut words = Vec::new();
    for line in text.lines().map(str::trim) {
        is_diff = line.starts_with("--- ") || is_diff && !line.is_empty();
        let is_separator = |it: char| !it.is_alphanumeric() && it != '-';
        words.extend(line.split(is_separator).filter(|word| !is_diff && !word.is_empty()));
    }
    let words = format!(" {} ", words.join(" "));
    let listed = [OF_KUBERNETES, INTERNAL, REPLACED].into_iter().flat_map(|it| it.split(", "));
    let found: Vec<_> = listed.filter(|word| words.contains(&format!(" {word} "))).collect();
    ensure!(found.is_empty(), "an administrator should not have to read {found:?}:\n{text}");
    Ok(())
}

/// Like [`check`], and names every text that fails.
pub fn check_all(texts: &[String]) -> Result<()> {
    let failures = texts.iter().filter_map(|text| check(text).err());
    let failures: Vec<_> = failures.map(|error| error.to_string()).collect();
    ensure!(failures.is_empty(), "{}", failures.join("\n\n"));
    Ok(())
}

#[test]
fn a_word_is_found_across_lines_but_not_in_a_diff_or_in_a_longer_name() {
    assert!(check("cannot reach the API\n  server").is_err());
    assert!(check("run `pvecmctl undo -n pve`").is_err());
    assert!(check("pvecm-operator discards it\n--- a\n+name: card\n").is_ok());
    assert!(check("--- a\n+name: x\n\nthe card").is_err());
}
