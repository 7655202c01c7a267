//! What `qm` does with the pending changes of a virtual machine. It shares no code with the product.

use std::collections::BTreeMap;

/// The keys of one section with their values.
pub type Keys = BTreeMap<String, String>;

/// A configuration, as `qm` reads and writes it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Machine {
    pub notes: String,
    pub current: Keys,
    /// `None` is a pending deletion.
    pub pending: BTreeMap<String, Option<String>>,
    /// All further sections.
    pub rest: String,
}

impl Machine {
    pub fn parse(text: &str) -> Self {
        let mut machine = Self::default();
        let mut section = "";
        for line in text.lines().filter(|line| !line.is_empty()) {
            if line.starts_with('[') {
                section = line;
            }
            match (section, line.split_once(": ")) {
                ("", _) if line.starts_with('#') => machine.notes += &format!("{line}\n"),
                ("", Some((key, value))) => _ = machine.current.insert(key.into(), value.into()),
                ("[PENDING]", Some(("delete", keys))) => {
                    machine.pending.extend(keys.split(',').map(|key| (key.into(), None)));
                }
                ("[PENDING]", Some((key, value))) => {
                    machine.pending.insert(key.into(), Some(value.into()));
                }
                ("" | "[PENDING]", None) => {}
                _ if line == section => machine.rest += &format!("\n{line}\n"),
                _ => machine.rest += &format!("{line}\n"),
            }
        }
        machine
    }

    pub fn text(&self) -> String {
        let mut text = self.notes.clone();
        text.extend(self.current.iter().map(|(key, value)| format!("{key}: {value}\n")));
        if !self.pending.is_empty() {
            text += "\n[PENDING]\n";
        }
        let deleted = self.pending.iter().filter(|(_, value)| value.is_none());
        let deleted: Vec<&str> = deleted.map(|(key, _)| key.as_str()).collect();
        if !deleted.is_empty() {
            text += &format!("delete: {}\n", deleted.join(","));
        }
        for (key, value) in &self.pending {
            text.extend(value.iter().map(|value| format!("{key}: {value}\n")));
        }
        text + &self.rest
    }

    /// The volume of each disk.
    pub fn disks(&self) -> Keys {
        let slots = self.current.iter().filter(|(key, _)| is_disk(key));
        slots.map(|(key, value)| (key.clone(), volume(value))).collect()
    }

    /// What a process gets at its start.
    pub fn hardware(&self) -> Keys {
        let is_hardware =
            |key: &str| is_disk(key) || ["net", "memory"].iter().any(|it| key.starts_with(it));
        let mut keys = self.current.clone();
        keys.retain(|key, _| is_hardware(key));
        keys
    }

    /// Applies every pending change, as a start does.
    pub fn apply_all(&mut self) {
        for key in self.pending.clone().into_keys() {
            self.apply(&key);
        }
    }

    /// Applies a pending change if a running machine can take it. Returns whether it could.
    pub fn hot_plug(&mut self, key: &str) -> bool {
        let can = !["memory", "cores", "sata"].iter().any(|it| key.starts_with(it));
        if can {
            self.apply(key);
        }
        can
    }

    /// Lists a volume as unused.
    pub fn set_aside(&mut self, volume: String) {
        let mut keys = (0..256).map(|number| format!("unused{number}"));
        let free = keys.find(|key| !self.current.contains_key(key));
        self.current.insert(free.unwrap(), volume);
    }

    fn apply(&mut self, key: &str) {
        let old = match self.pending.remove(key) {
            Some(Some(value)) => self.current.insert(key.to_owned(), value),
            Some(None) => self.current.remove(key),
            None => None,
        };
        let old = old.filter(|_| is_disk(key)).map(|value| volume(&value));
        if let Some(detached) = old.filter(|old| self.disks().get(key) != Some(old)) {
            self.set_aside(detached);
        }
    }
}

fn is_disk(key: &str) -> bool {
    ["scsi", "sata"].contains(&key.trim_end_matches(|it: char| it.is_ascii_digit()))
}

fn volume(value: &str) -> String {
    value.split(',').next().unwrap().to_owned()
}
