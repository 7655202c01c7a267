//! Turns the syntax errors from [`Document::problems`] into findings that say how to fix them.

use super::Code;
use super::report::{Report, quoted};
use crate::conf::text::lines;
use crate::conf::{Document, Problem, ProblemKind};

const MEASURED: &str = "measured on corosync 3.1.7; exec/coroparse.c:parse_section";

static LINE_TOO_LONG: Code = Code {
    name: "line-too-long",
    title: "A line exceeds corosync's buffer or contains a NUL byte",
    explanation: "corosync reads lines of at most 510 bytes, including comments, and otherwise \
                  reports `Line too long`. No node starts with such a file, and a running node \
                  keeps its old configuration. Split the line, or remove the NUL byte.",
    source: MEASURED,
};
static SECTION_WITHOUT_NAME: Code = Code {
    name: "section-without-name",
    title: "A brace opens a section that has no name",
    explanation: "corosync reports `Missing section name before opening bracket '{'`. The name \
                  and the brace must be on the same line, as in `totem {`.",
    source: MEASURED,
};
static TEXT_BEHIND_BRACE: Code = Code {
    name: "text-behind-brace",
    title: "There is text after an opening brace",
    explanation: "corosync reports `Extra characters after opening bracket '{'`. It accepts one \
                  statement per line, and a `#` after a statement does not start a comment. A \
                  brace inside a key or value also counts as an opening brace.",
    source: MEASURED,
};
static TEXT_BESIDE_BRACE: Code = Code {
    name: "text-beside-brace",
    title: "A closing brace shares its line with other text",
    explanation: "corosync reports `Extra characters before or after closing bracket '}'`. A \
                  closing brace must be alone on its line, without a trailing comment.",
    source: MEASURED,
};
static CLOSING_WITHOUT_OPENING: Code = Code {
    name: "closing-without-opening",
    title: "A brace closes a section that was never opened",
    explanation: "corosync reports `Unexpected closing brace`. Either there is an extra brace, or \
                  the line that should open the section is commented out.",
    source: MEASURED,
};
static SECTION_NOT_CLOSED: Code = Code {
    name: "section-not-closed",
    title: "The file ends inside a section",
    explanation: "corosync reports `Missing closing brace` at the last line. Proxmox VE's parser \
                  reports nothing and nests the rest of the file in the open section.",
    source: MEASURED,
};
static NAME_NOT_STORABLE: Code = Code {
    name: "name-not-storable",
    title: "A key's name cannot be stored",
    explanation: "corosync stores each key under its full path, with section names joined by \
                  dots. The path must have 3 to 253 characters: letters, digits and `._/:-`. \
                  Otherwise corosync reports `Can't store key`.",
    source: MEASURED,
};
static PATH_TOO_LONG: Code = Code {
    name: "path-too-long",
    title: "The section path exceeds corosync's limit of 254 bytes",
    explanation: "corosync says `Start of section makes total cmap path too long`.",
    source: MEASURED,
};
static NOT_A_STATEMENT: Code = Code {
    name: "not-a-statement",
    title: "A line is neither section, key nor comment",
    explanation: "corosync reports `Line is not opening or closing section or key value`. Write \
                  keys as `key: value`. In a comment, `#` must be the first non-blank character.",
    source: MEASURED,
};

pub(super) static CODES: &[&Code] = &[
    &LINE_TOO_LONG,
    &SECTION_WITHOUT_NAME,
    &TEXT_BEHIND_BRACE,
    &TEXT_BESIDE_BRACE,
    &CLOSING_WITHOUT_OPENING,
    &SECTION_NOT_CLOSED,
    &NAME_NOT_STORABLE,
    &PATH_TOO_LONG,
    &NOT_A_STATEMENT,
];

/// Reports every syntax error, although corosync's parser stops at the first.
pub(super) fn check(document: &Document, report: &mut Report) {
    check_some(document, report, |_| true);
}

/// Reports the syntax errors selected by `stops`, for a parser that tolerates the others.
pub(super) fn check_some(
    document: &Document,
    report: &mut Report,
    stops: impl Fn(&Problem) -> bool,
) {
    let all: Vec<_> = lines(document.as_bytes()).map(|span| &document.as_bytes()[span]).collect();
    for problem in document.problems().iter().filter(|problem| stops(problem)) {
        let text =
            all.get(problem.line.wrapping_sub(1)).map_or(b"".as_slice(), |line| line.trim_ascii());
        let (code, message) = describe(problem, text);
        report.refuses(code, Some(problem.line), message);
    }
}

fn describe(problem: &Problem, text: &[u8]) -> (&'static Code, String) {
    let text = quoted(text);
    let with_fix =
        |what: &str, fix: &str| format!("{what}: {text}; corosync rejects the file; {fix}");
    match problem.kind {
        ProblemKind::TooLong => (
            &LINE_TOO_LONG,
            with_fix(
                "the line exceeds 510 bytes or contains a NUL byte",
                "break it into shorter lines",
            ),
        ),
        ProblemKind::NoSectionName => (
            &SECTION_WITHOUT_NAME,
            with_fix(
                "the section has no name",
                "write the name before the brace, on the same line",
            ),
        ),
        ProblemKind::TextAfterOpening => {
            (&TEXT_BEHIND_BRACE, with_fix("text after `{`", "put it on a line of its own"))
        }
        ProblemKind::TextBesideClosing => {
            (&TEXT_BESIDE_BRACE, with_fix("text next to `}`", "leave the brace alone on its line"))
        }
        ProblemKind::UnexpectedClosing => (
            &CLOSING_WITHOUT_OPENING,
            with_fix(
                "no section is open here",
                "remove the brace, or open the section that it closes",
            ),
        ),
        ProblemKind::MissingClosing { opened_at } => (
            &SECTION_NOT_CLOSED,
            format!(
                "the section opened on line {opened_at} is never closed; corosync rejects the \
                 file; add the missing `}}`"
            ),
        ),
        ProblemKind::BadKey => (
            &NAME_NOT_STORABLE,
            with_fix(
                "the key's full path must have 3 to 253 characters (letters, digits and `._/:-`)",
                "use a key that corosync knows",
            ),
        ),
        ProblemKind::PathTooLong => (
            &PATH_TOO_LONG,
            with_fix("the section path exceeds 254 bytes", "shorten the names or nest less"),
        ),
        ProblemKind::Neither => (
            &NOT_A_STATEMENT,
            with_fix(
                "not a section, key or comment",
                "write `key: value`, or begin the line with `#`",
            ),
        ),
    }
}
