//! Reads Proxmox VE's section files, such as storage.cfg and ha/resources.cfg.

use std::collections::BTreeSet;

/// Storage types that are local unless they are marked as shared. Any other type, including a
/// plugin's, may be reachable from both sides.
const LOCAL_TYPES: [&str; 6] = ["dir", "lvm", "lvmthin", "zfspool", "btrfs", "esxi"];

/// A section of a configuration file: `kind: name`, then indented lines with a key and its value.
#[derive(Debug)]
pub(crate) struct Section<'a> {
    pub kind: &'a str,
    pub name: &'a str,
    pub lines: Vec<&'a str>,
}

impl<'a> Section<'a> {
    /// Returns the value of a key. A bare flag has an empty value.
    pub fn value(&self, key: &str) -> Option<&'a str> {
        let mut lines = self.lines.iter().map(|line| line.trim());
        lines.find_map(|line| {
            let (found, value) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
            (found == key).then(|| value.trim())
        })
    }

    /// Each key with its value and its whole line.
    pub fn properties(&self) -> impl Iterator<Item = (&'a str, &'a str, &'a str)> {
        self.lines.iter().filter(|line| !line.trim().is_empty()).map(|line| {
            let trimmed = line.trim();
            let (key, value) = trimmed.split_once(char::is_whitespace).unwrap_or((trimmed, ""));
            (key, value.trim(), *line)
        })
    }

    pub fn flag(&self, key: &str) -> bool {
        self.value(key).is_some_and(|value| value != "0")
    }

    pub fn is_shared(&self) -> bool {
        !LOCAL_TYPES.contains(&self.kind) || self.flag("shared")
    }

    /// The nodes that the storage is restricted to. Empty means all nodes.
    pub fn nodes(&self) -> BTreeSet<&'a str> {
        let nodes = self.value("nodes").unwrap_or_default();
        let is_separator = |c: char| c.is_whitespace() || c == ',' || c == ';';
        nodes.split(is_separator).filter(|name| !name.is_empty()).collect()
    }

    /// Whether this node and at least one other use the storage.
    pub fn is_used(&self, node: &str) -> bool {
        let nodes = self.nodes();
        self.is_of(node) && nodes.len() != 1
    }

    pub fn is_of(&self, node: &str) -> bool {
        let nodes = self.nodes();
        (nodes.is_empty() || nodes.contains(node)) && !self.flag("disable")
    }
}

pub(crate) fn sections(text: &str) -> impl Iterator<Item = Section<'_>> {
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let mut found: Vec<Section<'_>> = Vec::new();
    for line in lines {
        if line.starts_with(char::is_whitespace) {
            if let Some(section) = found.last_mut() {
                section.lines.push(line);
            }
        } else if let Some((kind, name)) = line.split_once(':') {
            let kind = kind.trim();
            let name = name.trim();
            found.push(Section { kind, name, lines: Vec::new() });
        }
    }
    found.into_iter()
}
