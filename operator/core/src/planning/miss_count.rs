//! Keeps a node that reloads late in the membership while the authkey or the cipher changes.
//!
//! Such a node cannot decrypt the first messages under the new key. By default it asks for them
//! again after five rounds of the token, but the others discard the old key after two. With
//! `miss_count_const: 1` it asks in time (corosync.md 5.5). A reload resets the running value, so
//! the setting must be in the file.

use super::builder::PlanBuilder;
use super::report::Obstacle;
use crate::conf::{Config, Document, EditError, SectionPath, edit};

const KEY: &str = "miss_count_const";

/// Makes every node ask for a missed message at once. A single node misses none.
pub(crate) fn lower(document: &Document) -> Result<Document, EditError> {
    if Config::read(document)?.nodes.len() == 1 {
        return Ok(document.clone());
    }
    edit::set(document, &SectionPath::top("totem"), KEY, "1")
}

/// Adds a stage that restores the value from before the plan, if [`lower`] has changed it.
pub(crate) fn restore(builder: &mut PlanBuilder<'_>) -> Result<(), Obstacle> {
    let original = written_value(&builder.context().baseline.document);
    if written_value(builder.document()) == original {
        return Ok(());
    }
    let totem = SectionPath::top("totem");
    let links = builder.links().clone();
    let summary = format!("Restore `{KEY}`, which was lowered for the switch");
    builder.write(summary, &links, |document| match original {
        Some(value) => edit::set(document, &totem, KEY, &value),
        None => edit::unset(document, &totem, KEY),
    })
}

fn written_value(document: &Document) -> Option<String> {
    let value = document.value(&SectionPath::top("totem"), KEY)?;
    Some(String::from_utf8_lossy(value.bytes).into_owned())
}
