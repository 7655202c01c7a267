//! Lints for pmxcfs, which compares versions and distributes corosync.conf to every node.
//!
//! pmxcfs handles the file before corosync or Proxmox VE see it. It does not parse the file, but
//! only searches it for the version number (pve.md 3.3, pmxcfs.md 2).

use std::ops::Range;

use super::{Code, Effect, Finding, Reader};
use crate::conf::Document;
use crate::conf::values::{text, version_digits};

#[cfg(test)]
mod tests;

/// The maximum file size in bytes since Proxmox VE 7.
const LARGEST: usize = 1024 * 1024;
const LARGEST_BEFORE_7: usize = 512 * 1024;

static EMPTY: Code = Code {
    name: "pmxcfs-empty",
    title: "the file is empty",
    explanation: "pmxcfs stores an empty corosync.conf, but does not distribute it and logs \
                  nothing. The nodes keep running with their local copies, while the Proxmox VE \
                  tools find no cluster. Restore the last good configuration with a higher \
                  config_version.",
    source: "pmxcfs of pve-cluster 9.1.6, measured; src/pmxcfs/dcdb.c",
};

static TOO_LARGE: Code = Code {
    name: "pmxcfs-too-large",
    title: "the file exceeds the size limit of pmxcfs",
    explanation: "pmxcfs accepts files of up to 1 MiB (1 048 576 bytes). A larger write fails \
                  with `File too large`. Before Proxmox VE 7 the limit was 512 KiB. Shorten the \
                  file. corosync needs only a few hundred bytes per node.",
    source: "pmxcfs of pve-cluster 9.1.6, measured; the older limit from its history",
};

static NOT_UTF8: Code = Code {
    name: "pmxcfs-not-utf8",
    title: "a byte that is not UTF-8 hides the version from pmxcfs",
    explanation: "pmxcfs searches for config_version with a regular expression that requires the \
                  whole file to be UTF-8. One invalid byte, such as a Latin-1 umlaut in a \
                  comment, prevents the match. pmxcfs then logs `unable to parse cluster \
                  config_version` and does not distribute the file. corosync and Proxmox VE \
                  accept such bytes. Save the file as UTF-8.",
    source: "GRegex of GLib 2.74.6 with pmxcfs's expression, measured; src/pmxcfs/cfs-utils.c of \
             pve-cluster 9.1.6",
};

static NO_VERSION: Code = Code {
    name: "pmxcfs-no-version",
    title: "pmxcfs finds no version, or 0",
    explanation: "If `config_version: N` is missing or N is 0, the write succeeds, but pmxcfs \
                  logs `unable to parse cluster config_version` and does not distribute the file. \
                  Set `config_version` in totem to the running version plus one.",
    source: "pmxcfs of pve-cluster 9.1.6, measured; src/pmxcfs/dcdb.c",
};

static OTHER_VERSION: Code = Code {
    name: "pmxcfs-other-version",
    title: "pmxcfs and corosync read different versions",
    explanation: "pmxcfs uses the first `config_version: N` in the file, even in a comment, in \
                  another section or at the end of a longer key. corosync uses the last one in \
                  totem. If pmxcfs sees the higher number, later files count as outdated and are \
                  not distributed (`local corosync.conf is newer`). If it sees the lower number, \
                  this file is not distributed. Do not write config_version in comments.",
    source: "pmxcfs of pve-cluster 9.1.6, measured",
};

static PREFIX: Code = Code {
    name: "pmxcfs-version-prefix",
    title: "pmxcfs accepts a version that crashes corosync",
    explanation: "pmxcfs reads `4a`, `4.5` or `4 # new` as 4, distributes the file and triggers a \
                  reload. In corosync, a config_version that is not a plain number fails an \
                  assertion, so corosync aborts on all nodes at once. Use only digits.",
    source: "corosync 3.1.7 and pmxcfs of pve-cluster 9.1.6, measured",
};

static VERSION_TOO_LARGE: Code = Code {
    name: "pmxcfs-version-too-large",
    title: "the version leaves no room for a higher one",
    explanation: "pmxcfs reads a number of 2^64 or more as 18446744073709551615 and distributes \
                  the file. Every later file then counts as older and is not distributed. \
                  corosync aborts when it reloads such a number. Use the running version plus one.",
    source: "GLib 2.74.6 with pmxcfs's expression, measured; src/pmxcfs/cfs-utils.c of \
             pve-cluster 9.1.6; corosync 3.1.7, measured",
};

pub(super) static CODES: &[&Code] =
    &[&EMPTY, &TOO_LARGE, &NOT_UTF8, &NO_VERSION, &OTHER_VERSION, &PREFIX, &VERSION_TOO_LARGE];

/// Returns the findings for pmxcfs.
pub(super) fn findings(document: &Document) -> Vec<Finding> {
    let bytes = document.as_bytes();
    if bytes.is_empty() {
        let message = "the file is empty, so pmxcfs does not distribute it and logs no error";
        return vec![finding(&EMPTY, Effect::Refuses, None, message.to_owned())];
    }
    size(bytes.len()).into_iter().chain(version(document)).collect()
}

fn finding(code: &'static Code, effect: Effect, line: Option<usize>, message: String) -> Finding {
    Finding { code, reader: Reader::Pmxcfs, effect, line, message }
}

fn size(bytes: usize) -> Option<Finding> {
    let (effect, limit) = if bytes > LARGEST {
        (Effect::Refuses, "pmxcfs accepts at most 1048576 and fails with `File too large`")
    } else if bytes > LARGEST_BEFORE_7 {
        (Effect::Advice, "before Proxmox VE 7 the limit of pmxcfs was 524288")
    } else {
        return None;
    };
    Some(finding(&TOO_LARGE, effect, None, format!("the file has {bytes} bytes: {limit}")))
}

fn version(document: &Document) -> Option<Finding> {
    let bytes = document.as_bytes();
    let whole = match std::str::from_utf8(bytes) {
        Ok(whole) => whole,
        Err(error) => {
            let at = error.valid_up_to();
            let message = format!(
                "the byte {:#04x} is not UTF-8, so pmxcfs finds no config_version and does not \
                 distribute the file",
                bytes[at]
            );
            return Some(finding(&NOT_UTF8, Effect::Refuses, Some(line_of(bytes, at)), message));
        }
    };
    let Some(digits) = version_digits(whole) else {
        let message = "there is no `config_version: N`, so pmxcfs does not distribute the file";
        return Some(finding(&NO_VERSION, Effect::Refuses, None, message.to_owned()));
    };
    let line = Some(line_of(bytes, digits.start));
    let Ok(number) = whole[digits.clone()].parse::<u64>() else {
        let message = format!(
            "pmxcfs reads `{}` as 18446744073709551615, so no later file can have a higher version",
            &whole[digits]
        );
        return Some(finding(&VERSION_TOO_LARGE, Effect::Breaks, line, message));
    };
    if number == 0 {
        let message = "pmxcfs treats version 0 as missing and does not distribute the file";
        return Some(finding(&NO_VERSION, Effect::Refuses, line, message.to_owned()));
    }
    disagreement(document, &digits, number)
}

/// Returns a finding if pmxcfs and corosync read different versions.
fn disagreement(document: &Document, digits: &Range<usize>, number: u64) -> Option<Finding> {
    let bytes = document.as_bytes();
    let line = line_of(bytes, digits.start);
    let value = document.top("totem").and_then(|totem| totem.value("config_version"));
    let corosync = value.map(|value| (text(value.bytes), value.line));
    let plain = |text: &str| text.bytes().all(|b| b.is_ascii_digit()).then(|| text.parse().ok())?;
    let message = match corosync {
        Some((value, _)) if plain(&value) == Some(number) => return None,
        Some((value, at)) if at == line && plain(&value).is_none() => {
            let message = format!(
                "pmxcfs reads config_version `{value}` as {number} and distributes the file; \
                 every corosync that reloads it aborts"
            );
            return Some(finding(&PREFIX, Effect::Breaks, Some(line), message));
        }
        Some((value, at)) => format!(
            "pmxcfs uses version {number}, the first in the file{}, but corosync uses `{value}` \
             from line {at}",
            if in_comment(bytes, digits.start) { " (in a comment)" } else { "" },
        ),
        None => format!(
            "pmxcfs uses version {number} from this line, but corosync ignores it outside totem"
        ),
    };
    Some(finding(&OTHER_VERSION, Effect::Misreads, Some(line), message))
}

/// Whether corosync treats the line that contains this byte as a comment.
fn in_comment(bytes: &[u8], at: usize) -> bool {
    let start = bytes[..at].iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
    bytes[start..at].trim_ascii_start().starts_with(b"#")
}

/// The line of a byte, counted from 1.
fn line_of(bytes: &[u8], at: usize) -> usize {
    bytes[..at].split(|byte| *byte == b'\n').count()
}
