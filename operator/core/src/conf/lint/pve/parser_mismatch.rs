//! Lints for content that Proxmox VE and corosync parse differently.

use std::collections::BTreeMap;

use super::message::{finding, shown};
use super::parser::{Entry, Tree, Word};
use super::{Finding, codes};
use crate::conf::lint::Effect;
use crate::conf::{Document, SectionView, Value};

/// Keys whose value says whether traffic is encrypted.
const CRYPTO: [&[u8]; 3] = [b"secauth", b"crypto_cipher", b"crypto_hash"];

/// A key and its value, as corosync parses them.
type Key<'a> = (&'a [u8], Value<'a>);

pub(super) fn findings(document: &Document, tree: &Tree<'_>) -> Vec<Finding> {
    let corosync = keys_by_line(document);
    let mut first_of_line: BTreeMap<usize, Entry<'_>> = BTreeMap::new();
    for entry in &tree.entries {
        first_of_line.entry(entry.key.line).or_insert(*entry);
    }
    let values = first_of_line
        .values()
        .filter_map(|entry| value(entry, corosync.get(&entry.key.line).copied()));
    let unclosed = unclosed(&tree.unclosed);
    values.chain(unclosed).chain(tree.names_with_colon.iter().map(name_with_colon)).collect()
}

/// Returns every section that corosync sees, starting with the root.
fn sections(root: SectionView<'_>) -> Vec<SectionView<'_>> {
    let mut all = vec![root];
    let mut done = 0;
    while let Some(section) = all.get(done).copied() {
        all.extend(section.all_sections());
        done += 1;
    }
    all
}

fn keys_by_line(document: &Document) -> BTreeMap<usize, Key<'_>> {
    let all = sections(document.root()).into_iter();
    all.flat_map(|section| section.keys())
        .map(|(name, value)| (value.line, (name, value)))
        .collect()
}

fn value(entry: &Entry<'_>, corosync: Option<Key<'_>>) -> Option<Finding> {
    let Entry { key, value } = entry;
    let name = shown(key.text);
    let parsed = shown(value.text);
    let Some((other_key, other)) = corosync else {
        let message = format!(
            "Proxmox VE reads `{name}` with the value `{parsed}`, but corosync sees no key on \
             this line"
        );
        return Some(finding(&codes::OTHER_VALUE, Effect::Misreads, key.line, message));
    };
    if value.line != key.line {
        let message = format!(
            "`{name}` is `{}` for corosync, but Proxmox VE sees no value and uses the next word, \
             `{parsed}` on line {}",
            shown(other.bytes),
            value.line
        );
        return Some(finding(&codes::EMPTY_VALUE, Effect::Misreads, key.line, message));
    }
    if other_key == key.text && other.bytes == value.text {
        return None;
    }
    let cut = other.bytes.iter().position(|byte| *byte == b'#').map(|at| &other.bytes[..at]);
    if other_key == key.text && cut.is_some_and(|cut| cut.trim_ascii_end() == value.text) {
        let crypto = CRYPTO.contains(&key.text);
        let tail =
            if crypto { "; Proxmox VE does not see that encryption depends on it" } else { "" };
        let message = format!(
            "`{name}` is `{parsed}` for Proxmox VE, which strips the comment, but `{}` for \
             corosync{tail}",
            shown(other.bytes)
        );
        return Some(finding(&codes::COMMENT_CUT, Effect::Misreads, key.line, message));
    }
    let message = format!(
        "Proxmox VE reads `{name}` with the value `{parsed}`, but corosync reads `{}` with the \
         value `{}`",
        shown(other_key),
        shown(other.bytes)
    );
    Some(finding(&codes::OTHER_VALUE, Effect::Misreads, key.line, message))
}

/// Reports only the outermost unclosed section, because everything after it is misplaced.
fn unclosed(open: &[Word<'_>]) -> Option<Finding> {
    let name = open.first()?;
    let count = match open.len() {
        1 => String::new(),
        more => format!(" ({more} closing braces are missing)"),
    };
    let message = format!(
        "the section `{}` is never closed{count}: Proxmox VE silently nests the rest of the file \
         in it",
        shown(name.text)
    );
    Some(finding(&codes::UNCLOSED, Effect::Misreads, name.line, message))
}

/// `totem: {` opens `totem` for corosync and `totem:` for Proxmox VE.
fn name_with_colon(name: &Word<'_>) -> Finding {
    let parsed = shown(name.text);
    let message = format!(
        "`{parsed} {{` opens `{}` for corosync, but Proxmox VE includes the colon in the name",
        parsed.trim_end_matches(':')
    );
    finding(&codes::NAME_WITH_COLON, Effect::Misreads, name.line, message)
}
