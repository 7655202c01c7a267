//! Values that corosync rejects or drops while it parses the file.

use crate::conf::document::Value;
use crate::conf::keys::{Bounds, Width};
use crate::conf::lint::Code;
use crate::conf::lint::report::{Report, quoted};

pub(super) static NOT_A_NUMBER: Code = Code {
    name: "not-a-number",
    title: "A numeric key has an invalid value",
    explanation: "corosync reports `Value of key \"K\" is expected to be integer in range (A..B), \
                  but \"V\" was given`. It accepts only decimal digits with an optional sign: no \
                  unit, `0x` or comment. No node starts with such a file. A running node keeps \
                  its old configuration and reports the error only in its own log.",
    source: "measured on corosync 3.1.7; exec/coroparse.c",
};

pub(super) static NUMBER_ABORTS: Code = Code {
    name: "number-aborts-corosync",
    title: "An invalid 64-bit number crashes every running corosync",
    explanation: "In corosync 3.1.7, an invalid value for an unsigned 64-bit key \
                  (`config_version`, `poll_period`) fails an assertion. Every corosync that \
                  reloads the file dies with SIGABRT, and none can start. pmxcfs reads \
                  `config_version: 4a` as 4 and distributes the file, so one typo stops the whole \
                  cluster. corosync 3.1.10 rejects the file instead. Use only digits.",
    source: "measured on corosync 3.1.7; exec/coroparse.c of 3.1.10",
};

pub(super) static WORD_REFUSED: Code = Code {
    name: "word-refused",
    title: "A key has a value that is not one of its allowed values",
    explanation: "corosync rejects the file with `Invalid transport type`, `Invalid cipher type`, \
                  `Invalid hash type`, `Invalid ip_version type`, `The Knet link mode ... is \
                  invalid`, `Unrecognised knet_transport`, `Invalid system.sched_rr value`, \
                  `unknown value for debug` or similar. Values must match exactly, and a trailing \
                  comment is part of the value. A reload silently accepts an invalid `link_mode`, \
                  but the next start fails.",
    source: "measured on corosync 3.1.7; exec/coroparse.c, totemconfig.c, logconfig.c",
};

pub(super) static NUMBER_DROPPED: Code = Code {
    name: "number-dropped",
    title: "A number passes corosync's check and is dropped",
    explanation: "The ping keys of an interface are validated as unsigned 32-bit numbers but \
                  stored as signed ones. Values of 2147483648 or more are silently dropped, and \
                  the default applies.",
    source: "exec/coroparse.c of 3.1.7, not measured",
};

/// Whether this is the finding for a number that crashes the parser.
pub(super) fn is_abort(code: &Code) -> bool {
    code == &NUMBER_ABORTS
}

/// Whether corosync validates this enum key while parsing, at every occurrence. Other enum keys are
/// validated later, so only their last value matters.
pub(super) fn is_word_checked_at_once(section: &str, name: &str) -> bool {
    section == "system" || (section == "totem" && !matches!(name, "transport" | "link_mode"))
}

/// Reports a number that does not parse.
pub(super) fn refuse(name: &str, width: Width, value: Value<'_>, report: &mut Report) {
    let given = quoted(value.bytes);
    if width == Width::U64 {
        let what = format!("`{name}` is {given}, which is not an unsigned 64-bit number");
        let start = format!("{what}; corosync 3.1.7 aborts at start; use only digits");
        report.refuses(&NUMBER_ABORTS, Some(value.line), start);
        let reload = format!(
            "{what}; every running corosync 3.1.7 that reloads this file aborts; use only digits"
        );
        return report.breaks(&NUMBER_ABORTS, Some(value.line), reload);
    }
    let Bounds { least, most } = width.bounds();
    let comment = comment_hint(value);
    let message = format!(
        "`{name}` is {given}, but must be a number from {least} to {most}; corosync rejects the \
         file{comment}; use only digits"
    );
    report.refuses(&NOT_A_NUMBER, Some(value.line), message);
}

/// Reports an enum value that corosync rejects.
pub(super) fn refuse_word(name: &str, words: &[&str], value: Value<'_>, report: &mut Report) {
    let comment = comment_hint(value);
    let message = format!(
        "`{name}` is {}, but must be one of {}; corosync rejects the file{comment}",
        quoted(value.bytes),
        words.join(", ")
    );
    report.refuses(&WORD_REFUSED, Some(value.line), message);
}

fn comment_hint(value: Value<'_>) -> &'static str {
    if value.bytes.contains(&b'#') { "; a `#` after a value does not start a comment" } else { "" }
}

/// Reports a ping option so large that corosync accepts it but silently uses the default.
pub(super) fn dropped(name: &str, line: usize, report: &mut Report) {
    let message = format!(
        "`{name}` is above 2147483647; corosync silently drops it and uses the default; use a \
         smaller number"
    );
    report.misreads(&NUMBER_DROPPED, Some(line), message);
}
