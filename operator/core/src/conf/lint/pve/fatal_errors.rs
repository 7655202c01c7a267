//! Errors that make Proxmox VE reject the whole file. Every request that needs the file then fails:
//! `pvecm`, the cluster pages of the web interface, and adding or removing a node.

use super::Finding;
use super::codes;
use super::message::{finding, shown};
use super::parser::{NoColon, Refusal, Tree, Word};
use crate::conf::lint::{Code, Effect};

pub(super) fn findings(tree: &Tree<'_>) -> Vec<Finding> {
    let errors = tree.refusals.iter().map(|refusal| {
        let (code, line, message) = describe(refusal);
        finding(code, Effect::Refuses, line, message)
    });
    errors.collect()
}

fn describe(refusal: &Refusal<'_>) -> (&'static Code, usize, String) {
    match refusal {
        Refusal::NoColon { word, because } => no_colon(*word, because),
        Refusal::NoValue { key } => (
            &codes::NO_VALUE,
            key.line,
            format!("the file ends after `{}:`, which has no value", shown(key.text)),
        ),
        Refusal::Repeated { name, first } => (
            &codes::REPEATED_SECTION,
            name.line,
            format!(
                "`{}` already appears on line {first}: corosync merges the two, but Proxmox VE \
                 allows only node and interface to repeat",
                shown(name.text)
            ),
        ),
        Refusal::UnexpectedClosing { line } => (
            &codes::UNEXPECTED_CLOSING,
            *line,
            "`}` closes a section that was never opened".to_owned(),
        ),
        Refusal::NotASection { name, value } => (
            &codes::NOT_A_SECTION,
            value.line,
            format!(
                "`{}` is a key with the value `{}` here, but Proxmox VE needs a section of that \
                 name",
                shown(name),
                shown(value.text)
            ),
        ),
    }
}

fn no_colon(word: Word<'_>, because: &NoColon<'_>) -> (&'static Code, usize, String) {
    let text = shown(word.text);
    let (code, message) = match because {
        NoColon::BraceAtName => {
            (&codes::BRACE_AT_NAME, format!("`{text}` needs white space before `{{`"))
        }
        NoColon::NoSpaceAfter => {
            (&codes::NO_SPACE, format!("`{text}` needs a space after the colon that ends the key"))
        }
        NoColon::SpaceBefore => (
            &codes::SPACE_BEFORE_COLON,
            format!("`{text} :` must not have a space before the colon"),
        ),
        NoColon::SecondWord { key } => (
            &codes::VALUE_WITH_SPACES,
            format!(
                "the value of `{}` has more than one word: Proxmox VE uses the first and reads \
                 `{text}` as a key",
                shown(key.text)
            ),
        ),
        NoColon::AfterEmptyValue { key } => (
            &codes::EMPTY_VALUE,
            format!(
                "`{}` on line {} has no value, so Proxmox VE uses the next word as its value and \
                 then reads `{text}` as a key",
                shown(key.text),
                key.line
            ),
        ),
        NoColon::Stray => (
            &codes::NO_COLON,
            format!(
                "`{text}` is not a section name, a closing brace or a key that ends in a colon"
            ),
        ),
    };
    (code, word.line, message)
}
