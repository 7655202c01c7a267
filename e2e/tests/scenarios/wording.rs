//! The words that an administrator must not meet under `pvecmctl` or on the page.

use anyhow::{Result, ensure};

const OF_KUBERNETES: &str = "API server, CRD, CRDs, finalizer, generation, kubeconfig, kubectl, \
    Lease, -n pve, namespace, operator, PveChange, PveCluster, PveHost, RBAC, repository, \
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
