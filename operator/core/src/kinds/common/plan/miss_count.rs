//! Keeps a node that reloads late in the membership while the authkey or the cipher changes.
//!
//! Such a node cannot decrypt the first messages under the new key. By default it asks for them
//! again after five rounds of the token, but the others discard the old key after two. With
//! `miss_count_const: 1` it asks in time (corosync.md 5.5). A reload resets the running value, so
//! the setting must be in the file.

use crate::conf::{Config, Document, EditError, SectionPath, edit};

const KEY: &str = "miss_count_const";

/// Makes every node ask for a missed message at once. A single node misses none.
pub(crate) fn lower(document: &Document) -> Result<Document, EditError> {
    if Config::read(document)?.nodes.len() == 1 {
        return Ok(document.clone());
    }
    edit::set(document, &SectionPath::top("totem"), KEY, "1")
}

/// Gives `document` the value that `original` has, or none.
pub(crate) fn restore(document: &Document, original: &Document) -> Result<Document, EditError> {
    let totem = SectionPath::top("totem");
    match written_value(original) {
        Some(value) => edit::set(document, &totem, KEY, &value),
        None => edit::unset(document, &totem, KEY),
    }
}

pub(crate) fn written_value(document: &Document) -> Option<String> {
    let value = document.value(&SectionPath::top("totem"), KEY)?;
    Some(String::from_utf8_lossy(value.bytes).into_owned())
}
