//! Lints for Proxmox VE's Perl parser, which `pvecm`, the API and the web interface use.
//!
//! They cover what Proxmox VE rejects, what it reads differently from corosync, its validation when
//! a node is added, and what its next write drops.
//! See pve.md 2.1 to 2.3. The results were compared with the original parser of pve-cluster 9.1.6.

mod codes;
mod fatal_errors;
mod message;
mod parser;
mod parser_mismatch;
mod rewrite;
mod verify;

#[cfg(test)]
mod tests;

pub(super) use codes::CODES;

use super::Finding;
use crate::conf::Document;
use parser::Tree;

/// Returns the findings for Proxmox VE, sorted by line.
pub(super) fn findings(document: &Document) -> Vec<Finding> {
    let tree = Tree::parse(document.as_bytes());
    let mut found = fatal_errors::findings(&tree);
    if found.is_empty() {
        found.extend(parser_mismatch::findings(document, &tree));
        found.extend(verify::findings(&tree));
        found.extend(rewrite::findings(document, &tree));
    }
    found.sort_by_key(|finding| finding.line);
    found
}
