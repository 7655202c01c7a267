//! Lints for single values: numbers and enums.
//!
//! Each value is checked against the table in [`keys`]. This module never compares two keys.

use super::bad_values::{
    NOT_A_NUMBER, NUMBER_ABORTS, NUMBER_DROPPED, WORD_REFUSED, is_word_checked_at_once, refuse_word,
};
use super::cmap::Cmap;
use crate::conf::document::Value;
use crate::conf::keys::{self, Key, Kind, Number};
use crate::conf::lint::Code;
use crate::conf::lint::report::{Report, quoted};

static OUT_OF_RANGE: Code = Code {
    name: "out-of-range",
    title: "A number is outside the range that corosync accepts",
    explanation: "corosync reports `The token timeout parameter (N ms) may not be less than (30 \
                  ms)`, and similar errors for `join`, `consensus`, `merge`, `downcheck`, \
                  `token_retransmit`, `hold` and `max_network_delay`. For `token_warning` it \
                  reports `must be between 0 (disabled) and 100`. For timers that cannot be 0, \
                  the value 0 selects the default.",
    source: "measured on corosync 3.1.7; exec/totemconfig.c:totem_volatile_config_validate",
};
static NOT_VERSION_2: Code = Code {
    name: "not-version-2",
    title: "`totem.version` is not 2",
    explanation: "corosync reports `This totem parser can only parse version 2 configurations.` \
                  and does not start. This key is the version of the file format. The version of \
                  the content is `config_version`.",
    source: "measured on corosync 3.1.7",
};
static WORD_IGNORED: Code = Code {
    name: "word-ignored",
    title: "corosync silently replaces an unknown value with a default",
    explanation: "Some keys silently treat every unknown value as a default. For example, \
                  `secauth: yes` leaves a cluster unencrypted, because only `on` enables \
                  encryption.",
    source: "exec/totemconfig.c of 3.1.7",
};
static ZERO_IS_DEFAULT: Code = Code {
    name: "zero-is-default",
    title: "The value 0 selects the default",
    explanation: "corosync treats 0 as not set and uses the default. `token: 0` means 3000 ms and \
                  does not disable the timeout.",
    source: "exec/totemconfig.c:totem_volatile_config_read of 3.1.7",
};

pub(super) static CODES: &[&Code] = &[
    &NOT_A_NUMBER,
    &NUMBER_ABORTS,
    &WORD_REFUSED,
    &OUT_OF_RANGE,
    &NOT_VERSION_2,
    &WORD_IGNORED,
    &NUMBER_DROPPED,
    &ZERO_IS_DEFAULT,
];

/// Checks every stored value.
pub(super) fn check(stored: &Cmap<'_>, report: &mut Report) {
    check_version(stored, report);
    for (name, entry) in stored.below("").filter(|(_, entry)| !entry.faulty) {
        let Some((section, key)) = known(name) else { continue };
        let value = Value { bytes: entry.text, line: entry.line };
        match key.kind {
            Kind::Number(number) if section == "totem" => {
                if let Some(read) = entry.number {
                    check_number(name, number, read, entry.line, report);
                }
            }
            Kind::OneOf(words) if !is_word_checked_at_once(section, key.name) => {
                if !is_allowed(key.name, words, entry.text) {
                    refuse_word(name, words, value, report);
                }
            }
            Kind::Words { known, otherwise } => check_word(name, known, otherwise, value, report),
            Kind::Number(_) | Kind::OneOf(_) | Kind::Address | Kind::Text(_) => {}
        }
    }
}

/// Looks up the section and key of a cmap name, ignoring link numbers, node indexes and subsystems.
fn known(name: &str) -> Option<(&'static str, &'static Key)> {
    const NUMBERED: [&str; 3] = ["totem.interface", "nodelist.node", "logging.logger_subsys"];
    const PLAIN: [&str; 6] = [
        "totem",
        "quorum",
        "quorum.device",
        "quorum.device.net",
        "quorum.device.heuristics",
        "logging",
    ];
    let (section, key) = name.rsplit_once('.')?;
    let plain = PLAIN.into_iter().find(|plain| *plain == section);
    let numbered = || {
        let (outer, inner) = section.rsplit_once('.')?;
        NUMBERED.into_iter().find(|numbered| *numbered == outer && !inner.is_empty())
    };
    let section = plain.or_else(numbered)?;
    Some((section, keys::find(section, key)?))
}

/// Whether the value is allowed. Keys that end in `_priority` are compared case-insensitively.
fn is_allowed(key: &str, words: &[&str], value: &[u8]) -> bool {
    let any_case = key.ends_with("_priority");
    words
        .iter()
        .map(|word| word.as_bytes())
        .any(|word| if any_case { word.eq_ignore_ascii_case(value) } else { word == value })
}

pub(in super::super) fn check_version(stored: &Cmap<'_>, report: &mut Report) {
    let version = stored.get("totem.version");
    let faulty = version.is_some_and(|entry| entry.faulty);
    if faulty || version.and_then(|entry| entry.number) == Some(2) {
        return;
    }
    let what = version.map_or_else(
        || "`totem.version` is missing".to_owned(),
        |entry| format!("`totem.version` is {}", quoted(entry.text)),
    );
    let message = format!(
        "{what}, but it must be 2; corosync does not start; set `version: 2` in `totem` (the \
         version of the content is `config_version`)"
    );
    report.refuses(&NOT_VERSION_2, version.map(|entry| entry.line), message);
}

fn check_number(name: &str, number: Number, read: i128, line: usize, report: &mut Report) {
    if name == "totem.version" {
        return;
    }
    if !number.accepts_value(read) {
        let message = format!(
            "`{name}` is {read}, but corosync accepts {number}; corosync does not start, and a \
             running one rejects the reload"
        );
        report.refuses(&OUT_OF_RANGE, Some(line), message);
    } else if read == 0 && (number.zero_is_default || name == "totem.hold") {
        let message =
            format!("`{name}: 0` selects the default; remove the key, or set the intended value");
        report.misreads(&ZERO_IS_DEFAULT, Some(line), message);
    }
}

fn check_word(name: &str, known: &[&str], otherwise: &str, value: Value<'_>, report: &mut Report) {
    // Other lints cover an invalid provider and leftovers from corosync 2.
    let elsewhere = ["quorum.provider", "totem.rrp_mode", "totem.vsftype"].contains(&name);
    if elsewhere || known.iter().any(|word| word.as_bytes() == value.bytes) {
        return;
    }
    let consequence =
        if name == "totem.secauth" { ": the cluster's traffic is not encrypted" } else { "" };
    let message = format!(
        "`{name}` is {}, which corosync does not know ({otherwise}){consequence}; write {}",
        quoted(value.bytes),
        known.join(" or ")
    );
    report.misreads(&WORD_IGNORED, Some(value.line), message);
}
