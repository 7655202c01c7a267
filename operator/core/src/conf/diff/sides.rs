//! The two files of a comparison, and the warnings about the new one as a whole.

use std::collections::BTreeSet;

use super::change::{Change, Reload, What};
use crate::conf::effective::{Timers, Votes};
use crate::conf::keys::TakesEffect;
use crate::conf::settings::{NodeSettings, Settings};

/// The two files.
pub(super) struct Sides<'a> {
    pub(super) old: &'a Settings,
    pub(super) new: &'a Settings,
}

impl Sides<'_> {
    /// Returns warnings about the combined effect of the changes.
    pub(super) fn warnings(&self, changes: &[Change], reload: Reload) -> Vec<String> {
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
        let old = self.old.links();
        let new = self.new.links();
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
        let old = effective(self.old);
        let new = effective(self.new);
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
        let old = version(self.old)?;
        let new = version(self.new)?;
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
