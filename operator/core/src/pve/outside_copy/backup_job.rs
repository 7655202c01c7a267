//! Lets a held backup job run without the guests that stay held. A backup of a guest whose disks are
//! wrong would prune its good backups.

use std::collections::{BTreeMap, BTreeSet};

use crate::pve::schema;
use crate::pve::sections::Section;

const LISTED: &str = "vmid";
const EXCLUDED: &str = "exclude";

/// A job of jobs.cfg that is for all guests, or for a list of them.
#[derive(Debug)]
pub(super) struct BackupJob<'a> {
    entry: &'a Section<'a>,
    /// The key that chooses its guests.
    key: &'static str,
}

impl<'a> BackupJob<'a> {
    /// `None` for a job that cannot leave a guest out. vzdump ignores both keys if a job has a pool.
    pub fn new(entry: &'a Section<'a>) -> Option<Self> {
        let is_known = entry.kind == "vzdump" && schema::JOBS.unknown_in(entry).is_none();
        if !is_known || entry.value("pool").is_some() {
            return None;
        }
        if entry.value(LISTED).is_some() {
            return Some(Self { entry, key: LISTED });
        }
        entry.flag("all").then_some(Self { entry, key: EXCLUDED })
    }

    /// The guests that `other` leaves out, if it is this job in all else.
    pub fn left_out_by(&self, other: &Section<'_>) -> Option<BTreeSet<u32>> {
        let [own, theirs] = [ids(self.entry, self.key), ids(other, self.key)];
        let (more, fewer) = if self.key == LISTED { (own, theirs) } else { (theirs, own) };
        let is_same = other.kind == self.entry.kind
            && values_except(other, self.key) == values_except(self.entry, self.key);
        (is_same && more.is_superset(&fewer)).then(|| &more - &fewer)
    }

    /// Whether it has no guest besides these.
    pub fn has_only(&self, guests: &BTreeSet<u32>) -> bool {
        self.key == LISTED && ids(self.entry, LISTED).is_subset(guests)
    }

    /// Makes its entry with this ID in the text of jobs.cfg leave out exactly these guests.
    pub fn leave_out(&self, guests: &BTreeSet<u32>, text: &str, id: &str) -> String {
        let own = ids(self.entry, self.key);
        let chosen = if self.key == LISTED { &own - guests } else { &own | guests };
        let line = if chosen == own {
            let mut properties = self.entry.properties();
            properties.find(|(key, _, _)| *key == self.key).map(|(_, _, line)| format!("{line}\n"))
        } else {
            let list: Vec<String> = chosen.iter().map(u32::to_string).collect();
            Some(format!("\t{} {}\n", self.key, list.join(",")))
        };
        with_line(text, id, self.key, line.as_deref().unwrap_or_default())
    }
}

/// The guests in a job's value.
pub(super) fn ids(job: &Section<'_>, key: &str) -> BTreeSet<u32> {
    let words = job.value(key).unwrap_or_default().split(|c: char| !c.is_ascii_digit());
    words.filter_map(|id| id.parse().ok()).collect()
}

fn values_except<'a>(job: &Section<'a>, except: &str) -> BTreeMap<&'a str, &'a str> {
    let others = job.properties().filter(|(key, _, _)| *key != except);
    others.map(|(key, value, _)| (key, value)).collect()
}

/// Replaces the line of a key in one section. A new key comes first. All other bytes stay.
fn with_line(text: &str, id: &str, key: &str, new: &str) -> String {
    let mut lines: Vec<&str> = text.split_inclusive('\n').collect();
    let is_header = |line: &&str| !line.starts_with(char::is_whitespace) && !line.starts_with('#');
    let is_own = |line: &&str| {
        is_header(line) && line.split_once(':').is_some_and(|(_, name)| name.trim() == id)
    };
    if let Some(header) = lines.iter().position(is_own) {
        let first = header + 1;
        let mut section = lines[first..].iter().take_while(|line| !is_header(line));
        match section.position(|line| line.split_whitespace().next() == Some(key)) {
            Some(offset) => lines[first + offset] = new,
            None => lines.insert(first, new),
        }
    }
    lines.concat()
}
