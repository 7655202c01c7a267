//! Compares two corosync.conf files and predicts the effect of a reload.
//!
//! The files may be of any dialect. Nodes are matched by ID, links by number, and everything else
//! by key. The new file is also evaluated as a whole: one rejected change blocks all others, but a
//! change that waits for a restart does not (corosync.md 5.6).
//! The result assumes that every node runs the old file.

mod display;
mod effect;
mod find;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::document::Document;
use super::effective::{Encryption, Timers, Votes};
use super::keys::TakesEffect;
use super::settings::{NodeSettings, Settings};

/// The difference between two files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Diff {
    /// The changes: nodes first, then links, cluster-wide settings and other keys.
    pub changes: Vec<Change>,
    /// The outcome of reloading the new file.
    pub reload: Reload,
    /// Warnings about the combined effect of the changes.
    pub warnings: Vec<String>,
}

/// One change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Change {
    /// The subject of the change, with its old and new values.
    pub what: What,
    /// A readable summary, such as `priority of link 1: 10 -> 20`.
    pub summary: String,
    /// How the change takes effect, unless another change blocks the reload.
    pub takes_effect: TakesEffect,
    /// A short description of any interruption and required action.
    pub consequence: String,
}

/// The subject of a change. Nodes are identified by name, or by address if they have no name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum What {
    /// A node is added to the nodelist.
    NodeAdded {
        /// The node.
        node: String,
        /// Its addresses by link.
        addresses: BTreeMap<u32, String>,
    },
    /// A node is removed from the nodelist.
    NodeRemoved {
        /// The node.
        node: String,
    },
    /// A node keeps its name but has a different ID.
    NodeIdChanged {
        /// The node.
        node: String,
        /// The old ID, if any.
        from: Option<u32>,
        /// The new ID, if any.
        to: Option<u32>,
    },
    /// A link is added.
    LinkAdded {
        /// The link.
        link: u32,
        /// The addresses by node.
        addresses: BTreeMap<String, String>,
        /// The keys of its interface section, without its number.
        options: BTreeMap<String, String>,
    },
    /// No node has an address on the link any more.
    LinkRemoved {
        /// The link.
        link: u32,
    },
    /// A remaining node's address on a remaining link is changed, added or removed.
    AddressChanged {
        /// The node.
        node: String,
        /// The link.
        link: u32,
        /// The old address.
        from: Option<String>,
        /// The new one.
        to: Option<String>,
    },
    /// The transport changes between knet, udp, udpu or a corosync 2 transport.
    TransportChanged {
        /// The old one.
        from: String,
        /// The new one.
        to: String,
    },
    /// The effective cipher or hash changes. Both depend on several keys.
    EncryptionChanged {
        /// The old one.
        from: Encryption,
        /// The new one.
        to: Encryption,
    },
    /// Any other key.
    Key {
        /// The key's dotted path, such as `totem.interface[1].mcastport`.
        key: String,
        /// The old value, or `None` if unset.
        from: Option<String>,
        /// The new value, or `None` if unset.
        to: Option<String>,
    },
    /// Only comments, order or spacing change, which corosync ignores.
    TextOnly,
}

/// The outcome of reloading the new file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reload {
    /// No change affects a running corosync.
    Nothing,
    /// All changes take effect.
    Applied,
    /// Live changes take effect, and the others wait for a restart. The reload still reports
    /// success.
    InPart,
    /// Every node rejects the whole file.
    Refused,
    /// Every running corosync that reads the file aborts on an assertion (corosync.md 1.10).
    Aborts,
}

/// Compares two files.
#[must_use]
pub fn diff(old: &Document, new: &Document) -> Diff {
    let sides = Sides { old: &Settings::at_runtime(old), new: &Settings::at_runtime(new) };
    let mut changes = find::changes(&sides);
    if has_other_comments(old, new) || (changes.is_empty() && old != new) {
        changes.push(effect::text_only());
    }
    let syntax_error = new.problems().first();
    let reload = match syntax_error {
        Some(_) => Reload::Refused,
        None if sides.new.aborts() => Reload::Aborts,
        None => reload(&changes),
    };
    let mut warnings = Vec::new();
    if let Some(problem) = syntax_error {
        warnings.push(format!("corosync rejects the new file: {problem}"));
    }
    warnings.extend(sides.warnings(&changes, reload));
    Diff { changes, reload, warnings }
}

fn reload(changes: &[Change]) -> Reload {
    let is = |effects: &[TakesEffect]| changes.iter().any(|c| effects.contains(&c.takes_effect));
    let later = [
        TakesEffect::QdeviceRestart,
        TakesEffect::RestartLogged,
        TakesEffect::RestartSilent,
        TakesEffect::FullStop,
    ];
    if is(&[TakesEffect::RefusesFile]) {
        Reload::Refused
    } else if is(&later) {
        Reload::InPart
    } else if is(&[TakesEffect::Live, TakesEffect::LiveAfterSecondReload]) {
        Reload::Applied
    } else {
        Reload::Nothing
    }
}

fn has_other_comments(old: &Document, new: &Document) -> bool {
    let comments = |document: &Document| -> Vec<Vec<u8>> {
        let lines = document.as_bytes().split(|byte| *byte == b'\n');
        let text = lines.map(<[u8]>::trim_ascii).filter(|line| line.starts_with(b"#"));
        text.map(<[u8]>::to_vec).collect()
    };
    comments(old) != comments(new)
}

/// The two files.
struct Sides<'a> {
    old: &'a Settings,
    new: &'a Settings,
}

impl Sides<'_> {
    /// Returns warnings about the combined effect of the changes.
    fn warnings(&self, changes: &[Change], reload: Reload) -> Vec<String> {
        let mut warnings = Vec::new();
        if reload == Reload::Aborts {
            warnings.push(
                "every running corosync aborts when it reloads this file, because a 64-bit key \
                 has a value that is not a valid number"
                    .to_owned(),
            );
        }
        if reload == Reload::Refused && changes.len() > 1 {
            warnings.push(
                "one change makes every node reject the file, so none of the others takes effect \
                 and the running config_version is unchanged"
                    .to_owned(),
            );
        }
        let rest = [
            self.lost_nodes(),
            self.lost_links(),
            self.lost_quorum(),
            self.lost_provider(),
            lost_encryption(changes),
            self.token_change(),
            self.version(changes),
        ];
        warnings.extend(rest.into_iter().flatten());
        warnings
    }

    /// Warns of an empty nodelist. A reload accepts it, and no reload repairs it (corosync.md 5.1).
    fn lost_nodes(&self) -> Option<String> {
        let lost = !self.old.nodes.is_empty() && self.new.nodes.is_empty();
        lost.then(|| {
            "the new file lists no nodes: a reload accepts it and isolates every node within \
             seconds, and another reload cannot repair that"
                .to_owned()
        })
    }

    /// Warns if only new, unverified links would remain (corosync.md 6.3, 13.8).
    fn lost_links(&self) -> Option<String> {
        let (old, new) = (self.old.links(), self.new.links());
        let none_stays = !old.is_empty() && !new.is_empty() && old.is_disjoint(&new);
        none_stays.then(|| {
            "all links are replaced at once, before the new ones are known to work; add the new \
             links, check them on every node, then remove the old ones"
                .to_owned()
        })
    }

    /// Warns of quorum loss. The votes of new nodes are expected before they run (corosync.md 5.1).
    fn lost_quorum(&self) -> Option<String> {
        let before: BTreeSet<u32> = self.old.nodes.iter().filter_map(NodeSettings::id).collect();
        let votes = Votes::of(self.new);
        let stay = self.new.nodes.iter().filter(|n| n.id().is_some_and(|id| before.contains(&id)));
        let present: u64 = stay.map(NodeSettings::votes).sum();
        let device = votes.device_votes.filter(|_| self.old.has_device());
        let present = present + device.map_or(0, |device| device.value);
        let lost = !before.is_empty() && !self.new.nodes.is_empty() && present < votes.needed;
        lost.then(|| {
            format!(
                "quorum is lost at the reload: {} of {} votes are needed, but the current members \
                 have {present}",
                votes.needed, votes.expected.value
            )
        })
    }

    /// Warns if the quorum provider is removed (corosync.md 1.11).
    fn lost_provider(&self) -> Option<String> {
        let provider = |settings: &Settings| settings.value("quorum", "provider").is_some();
        (provider(self.old) && !provider(self.new)).then(|| {
            "the new file has no quorum provider: a reload accepts it and leaves the nodes without \
             a quorum service until corosync is restarted"
                .to_owned()
        })
    }

    /// Warns if the effective token timeout changes. This also happens unnoticed when link 0 is
    /// added or removed, because the coefficient only counts nodes with a `ring0_addr`
    /// (corosync.md 6.2).
    fn token_change(&self) -> Option<String> {
        let effective = |settings| Timers::of(settings).token_effective_millis;
        let (old, new) = (effective(self.old), effective(self.new));
        (old != new).then(|| {
            format!(
                "the token timeout, after which a node failure is detected, changes from {old} to \
                 {new} ms"
            )
        })
    }

    /// Warns if the file changes without a higher `config_version` (pve.md 9.19, corosync.md 9.2).
    fn version(&self, changes: &[Change]) -> Option<String> {
        let version = |settings: &Settings| settings.number("totem", "config_version");
        let (old, new) = (version(self.old)?, version(self.new)?);
        if changes.is_empty() || new > old {
            return None;
        }
        let why = if new == old {
            "is unchanged, so a node that missed this file cannot be detected; increment it"
        } else {
            "decreases: pmxcfs does not distribute the file, and a node that starts with it exits"
        };
        Some(format!("config_version {why}"))
    }
}

/// Warns if encryption is turned off. A reload does that at once, even though it ignores a change
/// of transport in the same file (corosync.md 5.6).
fn lost_encryption(changes: &[Change]) -> Option<String> {
    let is_plain = |change: &&Change| {
        matches!(&change.what, What::EncryptionChanged { from, to }
            if !from.is_plain() && to.is_plain())
    };
    let lost = changes.iter().find(is_plain)?;
    let is_transport = |change: &Change| matches!(change.what, What::TransportChanged { .. });
    let why = if changes.iter().any(is_transport) {
        "the reload turns encryption off, but knet stays active until all nodes are stopped; until \
         then"
    } else {
        "after the reload"
    };
    (lost.takes_effect == TakesEffect::Live)
        .then(|| format!("{why} cluster traffic is unencrypted"))
}
