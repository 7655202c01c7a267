//! Reports what Proxmox VE ignores in a datacenter.cfg, and what its next write would drop.
//!
//! Proxmox VE discards anything that its schema rejects and writes back the rest. Changing any
//! datacenter option therefore deletes every line reported here as dropped (pve.md 6.1).

use std::collections::BTreeMap;

use super::document::{Document, Entry, What};
use super::migration::{Traffic, TransferType};
use super::schema::{self, NEXT_ID};
use super::value::whole;
use crate::conf::lint::{Code, Effect, Finding, Reader};

/// The source of the described behaviour.
const SOURCE: &str = "src/PVE/DataCenterConfig.pm of pve-cluster 9.1.17 and src/PVE/JSONSchema.pm \
                      of pve-common 9.2.1";

/// The version whose keys and values are known. A later one may have more.
const KNOWN: &str = "pve-cluster 9.1.17";

macro_rules! codes {
    ($($name:ident = $code:literal, $title:literal, $explanation:literal;)+) => {
        $(static $name: Code =
            Code { name: $code, title: $title, explanation: $explanation, source: SOURCE };)+
        static CODES: &[&Code] = &[$(&$name),+];
    };
}

codes! {
    IGNORED_LINE = "datacenter-ignored-line", "a line is not `key: value`",
        "Proxmox VE warns `ignore config line` and drops the line with its next write. A key \
         must contain no white space and must be followed by a colon.";
    UNKNOWN_KEY = "datacenter-unknown-key", "a key is unknown to Proxmox VE",
        "Proxmox VE warns `parse error` whenever it reads the file, ignores the key, and drops \
         the line with its next write. This check uses the keys of pve-cluster 9.1.17. A key from \
         a later version is dropped by any node that runs an older one.";
    BAD_VALUE = "datacenter-bad-value", "a value is invalid",
        "Proxmox VE warns `parse error` whenever it reads the file, ignores the key, and drops \
         the line with its next write. For `migration`, the default then applies: secure, over \
         the address of the target's host name. The type is required (`migration: secure,network=10.1.2.0/24`) and \
         is spelled `insecure`, not `unsafe`. Do not put white space after a comma or repeat a \
         property.";
    REPEATED_KEY = "datacenter-repeated-key", "a key is repeated",
        "Proxmox VE uses the last value of a repeated key and drops the other lines with its \
         next write. Keep only the intended line.";
    DESCRIPTION_KEY = "datacenter-description-key", "the description is set as a key",
        "The datacenter description consists of the lines that begin with `#`. They override a \
         `description` key, even if there are none, and the next write drops the key. Write the \
         description as comments.";
    INDENTED_COMMENT = "datacenter-indented-comment", "a comment is indented",
        "Proxmox VE only keeps comments that start in the first column, as part of the \
         description. Its next write drops an indented comment.";
    COMMENT_MOVES = "datacenter-comment-moves", "a comment is not at the top of the file",
        "Proxmox VE treats all comments as the datacenter description and shows them under \
         Notes. Its next write moves them to the top of the file and encodes special characters \
         as `%XX`, which separates a comment from the key that it describes.";
    UNSECURE = "datacenter-migration-unsecure", "migration_unsecure is deprecated",
        "Proxmox VE 4.3 replaced `migration_unsecure` with the type in `migration`. The old key \
         only applies if `migration` has no type. If both are set, Proxmox VE warns and ignores \
         the old key.";
    INSECURE = "datacenter-insecure", "migration or replication traffic is unencrypted",
        "`insecure` sends guest memory unencrypted, including any passwords and keys in it. \
         Replicated data is also unencrypted if `replication` is `insecure` or inherits that \
         type. Use it only on a trusted network. Storage migration always uses SSH.";
    NEXT_ID_ORDER = "datacenter-next-id-order", "the lower bound is not below the upper bound",
        "Proxmox VE reads `next-id` without comparing its bounds (by default 100 and 1000000), \
         but refuses to write the file. No datacenter option can be \
         changed until the line is corrected.";
}

/// Returns all lint codes, sorted by name.
pub fn codes() -> impl Iterator<Item = &'static Code> {
    let all = CODES.iter().map(|code| (code.name, *code));
    all.collect::<BTreeMap<_, _>>().into_values()
}

/// Lints a file, and returns the findings ordered by line.
pub fn lint(document: &Document) -> Vec<Finding> {
    let mut found: Vec<Finding> = document.entries().filter_map(|entry| dropped(&entry)).collect();
    found.extend(repeated(document));
    found.extend(other_lines(document));
    found.extend(insecure(document));
    found.extend(unsecure(document));
    found.extend(document.entry("next-id").and_then(|entry| next_id(&entry)));
    found.sort_by_key(|finding| (finding.line, finding.code.name));
    found
}

fn finding(code: &'static Code, effect: Effect, line: usize, message: String) -> Finding {
    Finding { code, reader: Reader::Pve, effect, line: Some(line), message }
}

fn dropped(entry: &Entry<'_>) -> Option<Finding> {
    let key = text(entry.key);
    let value = text(entry.value);
    let Some(kind) = schema::kind(&key) else {
        let message =
            format!("{KNOWN} does not know `{key}` and drops this line with its next write");
        return Some(finding(&UNKNOWN_KEY, Effect::Misreads, entry.line, message));
    };
    if key == "description" {
        let message = "comments override this key, and Proxmox VE drops it with its next write";
        return Some(finding(&DESCRIPTION_KEY, Effect::Misreads, entry.line, message.to_owned()));
    }
    let wrong = kind.check(&value).err()?;
    let message = format!("{KNOWN} ignores `{key}` and drops it with its next write: {wrong}");
    Some(finding(&BAD_VALUE, Effect::Misreads, entry.line, message))
}

fn repeated(document: &Document) -> Vec<Finding> {
    let mut last: BTreeMap<&[u8], usize> = BTreeMap::new();
    let mut found = Vec::new();
    for entry in document.entries().rev() {
        let Some(by) = last.get(entry.key) else {
            last.insert(entry.key, entry.line);
            continue;
        };
        let message = format!("`{}` is overridden on line {by}", text(entry.key));
        found.push(finding(&REPEATED_KEY, Effect::Advice, entry.line, message));
    }
    found
}

fn other_lines(document: &Document) -> Vec<Finding> {
    let mut after_key = false;
    let mut found = Vec::new();
    for (at, line) in document.lines().iter().enumerate() {
        let issue = match line.what {
            What::Blank => None,
            What::Key { .. } => {
                after_key = true;
                None
            }
            What::Ignored => Some((
                &IGNORED_LINE,
                Effect::Misreads,
                "Proxmox VE ignores this line, which is not `key: value`, and drops it with its \
                 next write",
            )),
            What::Indented => Some((
                &INDENTED_COMMENT,
                Effect::Advice,
                "Proxmox VE drops this comment with its next write; put `#` in the first column",
            )),
            What::Description => after_key.then_some((
                &COMMENT_MOVES,
                Effect::Advice,
                "Proxmox VE moves this comment to the top of the file with its next write",
            )),
        };
        found.extend(
            issue.map(|(code, effect, message)| finding(code, effect, at + 1, message.to_owned())),
        );
    }
    found
}

fn insecure(document: &Document) -> Vec<Finding> {
    let issue = [Traffic::Migration, Traffic::Replication].into_iter().filter_map(|traffic| {
        let transfer = document.transfer(traffic).ok()??;
        let line = document.entry(traffic.key())?.line;
        let message =
            format!("`{}` sends guest data, including secrets, unencrypted", traffic.key());
        let insecure = transfer.kind == TransferType::Insecure;
        insecure.then(|| finding(&INSECURE, Effect::Advice, line, message))
    });
    issue.collect()
}

fn unsecure(document: &Document) -> Option<Finding> {
    let unsecure = document.migration_unsecure()?;
    let line = document.entry("migration_unsecure")?.line;
    let kind = if unsecure { TransferType::Insecure } else { TransferType::Secure };
    let (effect, message) = match document.transfer(Traffic::Migration) {
        Ok(Some(transfer)) if transfer.kind != kind => (
            Effect::Misreads,
            format!(
                "`migration_unsecure` is ignored, because `migration` is set to {}",
                transfer.kind.word()
            ),
        ),
        Ok(Some(_)) => {
            (Effect::Advice, "`migration` already sets the same type; remove this line".to_owned())
        }
        Ok(None) | Err(_) => {
            (Effect::Advice, format!("replace this line with `migration: {}`", kind.word()))
        }
    };
    Some(finding(&UNSECURE, effect, line, message))
}

fn next_id(entry: &Entry<'_>) -> Option<Finding> {
    let value = text(entry.value);
    let bounds = NEXT_ID.read(&value).ok()?;
    let bound = |key, default| bounds.get(key).map_or(Some(default), |value| whole(value));
    let lower = bound("lower", 100)?;
    let upper = bound("upper", 1_000_000)?;
    let message = format!(
        "the lower bound {lower} is not below the upper bound {upper}, so Proxmox VE cannot \
         write this file"
    );
    (lower >= upper).then(|| finding(&NEXT_ID_ORDER, Effect::Breaks, entry.line, message))
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}
