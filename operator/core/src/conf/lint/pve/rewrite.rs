//! Lints for content that is lost when Proxmox VE next rewrites the file (pve.md 2.1).

use super::message::{finding, shown};
use super::parser::{Replaced, Tree};
use super::{Finding, codes};
use crate::conf::Document;
use crate::conf::lint::Effect;

pub(super) fn findings(document: &Document, tree: &Tree<'_>) -> Vec<Finding> {
    comments(document).into_iter().chain(tree.replaced.iter().map(replaced)).collect()
}

fn comments(document: &Document) -> Option<Finding> {
    let lines = document.as_bytes().split(|byte| *byte == b'\n').enumerate();
    let mut lines = lines.filter(|(_, line)| line.contains(&b'#')).map(|(at, _)| at + 1);
    let first = lines.next()?;
    let message = match lines.count() {
        0 => "the next write of Proxmox VE drops this comment and sorts the file".to_owned(),
        more => format!(
            "the next write of Proxmox VE drops this comment and {more} more, and sorts the file"
        ),
    };
    Some(finding(&codes::REWRITE, Effect::Advice, first, message))
}

fn replaced(replaced: &Replaced<'_>) -> Finding {
    let Replaced { name, line, by, is_section } = replaced;
    let name = shown(name);
    if *is_section {
        let message = format!(
            "Proxmox VE replaces the section `{name}` with the key of the same name on line {by}"
        );
        return finding(&codes::SECTION_REPLACED, Effect::Misreads, *line, message);
    }
    let message = format!("`{name}` is overridden on line {by}");
    finding(&codes::REPEATED_KEY, Effect::Advice, *line, message)
}
