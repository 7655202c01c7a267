//! Edits single settings in the text of a configuration, in the form in which Proxmox VE writes them.

use super::keys::{self, DESCRIPTION, OTHER_LINES};
use super::settings::{deleted_keys, is_pending_header, setting};
use crate::pve::guest_config::GuestConfig;

const DELETE: &str = "delete";

/// A configuration that is being edited.
pub(super) struct Draft {
    current: Vec<String>,
    pending: Vec<String>,
    /// The lines of the snapshots and of all other sections.
    rest: Vec<String>,
}

impl Draft {
    pub fn new(config: &GuestConfig) -> Self {
        let mut draft = Self { current: Vec::new(), pending: Vec::new(), rest: Vec::new() };
        let mut section = &mut draft.current;
        for line in config.text().lines().filter(|line| !line.trim().is_empty()) {
            if is_pending_header(line) {
                section = &mut draft.pending;
                continue;
            }
            if line.starts_with('[') {
                section = &mut draft.rest;
                section.push(String::new());
            }
            section.push(line.to_owned());
        }
        draft
    }

    /// Sets or removes a setting, and drops its pending change.
    pub fn set(&mut self, name: &str, value: Option<&str>) {
        self.revert(name);
        put(&mut self.current, name, value);
    }

    /// Sets or removes a setting as a pending change.
    pub fn set_pending(&mut self, name: &str, value: Option<&str>) {
        self.revert(name);
        if value.is_some() {
            put(&mut self.pending, name, value);
        } else {
            self.edit_deletions(|keys| keys.push(name.to_owned()));
        }
    }

    /// Drops the pending change of a setting.
    pub fn revert(&mut self, name: &str) {
        put(&mut self.pending, name, None);
        self.edit_deletions(|keys| keys.retain(|key| key.trim_start_matches('!') != name));
    }

    /// Removes the lock of a task, and the saved memory of a hibernation.
    pub fn end_task(&mut self) {
        self.current.retain(|line| !keys::is_of_hibernation(setting(line).0));
    }

    /// Takes the order of an earlier version that has the same lines.
    pub fn order_like(&mut self, earlier: &GuestConfig) {
        let theirs = Self::new(earlier).current;
        let [mut own, mut sorted] = [self.current.clone(), theirs.clone()];
        own.sort();
        sorted.sort();
        if own == sorted {
            self.current = theirs;
        }
    }

    pub fn text(self, is_container: bool) -> String {
        let mut lines = self.current;
        if !self.pending.is_empty() {
            let header = if is_container { "[pve:pending]" } else { "[PENDING]" };
            lines.extend([String::new(), header.to_owned()]);
        }
        lines.into_iter().chain(self.pending).chain(self.rest).map(|line| line + "\n").collect()
    }

    fn edit_deletions(&mut self, edit: impl FnOnce(&mut Vec<String>)) {
        let list = self.pending.iter().map(|line| setting(line)).find(|(name, _)| *name == DELETE);
        let list = list.map(|(_, list)| list).unwrap_or_default();
        let mut keys: Vec<String> = deleted_keys(list).map(str::to_owned).collect();
        edit(&mut keys);
        let list = (!keys.is_empty()).then(|| keys.join(","));
        put(&mut self.pending, DELETE, list.as_deref());
    }
}

/// Replaces the lines of a setting. The notes come first, and then the keys in their order.
fn put(lines: &mut Vec<String>, name: &str, value: Option<&str>) {
    let earlier = lines.iter().position(|line| setting(line).0 == name);
    lines.retain(|line| setting(line).0 != name);
    let Some(value) = value else { return };
    if [DESCRIPTION, OTHER_LINES].contains(&name) {
        lines.splice(..0, value.lines().map(str::to_owned));
        return;
    }
    let follows = |line: &String| !line.starts_with('#') && setting(line).0 > name;
    let position = earlier.or_else(|| lines.iter().position(follows)).unwrap_or(lines.len());
    lines.insert(position, format!("{name}: {value}"));
}
