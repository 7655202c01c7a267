//! Predicts what HA does with the guests of a node that goes down.
//!
//! HA chooses a node by its rules and by load. It looks at neither storages nor bridges, so it may
//! choose a node that cannot start the guest.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use super::table::{Guest, GuestTable, Hindrance};
use super::wording::named_guests;
use crate::pve::guest_needs::{Need, NeedKind};
use crate::situation::problem::listed;

/// What becomes of a guest whose node goes down.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Recovery<'a> {
    /// No node that HA would choose can start it.
    Impossible(Hindrance<'a>),
    /// HA does not keep it running.
    Unmanaged,
    /// HA may choose a node that cannot start it.
    Uncertain(Hindrance<'a>),
    /// HA chooses one of these nodes, and each can start it.
    On(Vec<&'a str>),
}

/// The guests with the same prediction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fate<'a> {
    /// The prediction.
    pub recovery: Recovery<'a>,
    /// Their IDs.
    pub guests: BTreeSet<u32>,
}

impl<'a> Guest<'a> {
    /// What HA does if only these nodes remain. They have quorum, and HA is armed.
    #[must_use]
    pub fn recovery(&self, remaining: &[&'a str]) -> Recovery<'a> {
        if !self.is_started_by_ha() {
            return Recovery::Unmanaged;
        }
        let choices = match self.choices(remaining) {
            Ok(choices) => choices,
            Err(rule) => return Recovery::Impossible(self.hindrance(rule, true)),
        };
        let hindrances: Vec<_> = choices.iter().filter_map(|it| self.hindrance_on(it)).collect();
        let certain = hindrances.iter().filter(|it| it.is_certain).count();
        match hindrances.first() {
            Some(first) if certain == choices.len() => Recovery::Impossible(*first),
            Some(first) => Recovery::Uncertain(*first),
            None => match self.contested_rule(remaining, choices.len()) {
                Some(rule) => Recovery::Uncertain(self.hindrance(rule, false)),
                None => Recovery::On(choices),
            },
        }
    }

    const fn hindrance(&self, need: &'a Need, is_certain: bool) -> Hindrance<'a> {
        Hindrance { need, node: self.node, is_certain }
    }

    fn rules(&self, kind: NeedKind) -> impl Iterator<Item = &'a Need> + use<'a> {
        self.needs().filter(move |need| need.kind == kind)
    }

    /// The nodes among which HA chooses, or the rule that leaves none. HA takes the nodes with the
    /// highest priority first, and does not fall back if a separation excludes them all.
    fn choices(&self, remaining: &[&'a str]) -> Result<Vec<&'a str>, &'a Need> {
        let mut choices = remaining.to_vec();
        for rule in self.rules(NeedKind::StrictRule).chain(self.rules(NeedKind::PreferenceRule)) {
            let highest = choices.iter().filter_map(|node| rule.priority(node)).max();
            if highest.is_none() && rule.kind == NeedKind::StrictRule {
                return Err(rule);
            }
            choices.retain(|node| rule.priority(node) == highest);
        }
        for rule in self.rules(NeedKind::SeparationRule) {
            choices.retain(|node| self.table.nodes_with(rule).all(|taken| taken != *node));
            if choices.is_empty() {
                return Err(rule);
            }
        }
        Ok(choices)
    }

    /// A separation whose guests on several failed nodes compete for fewer free ones.
    fn contested_rule(&self, remaining: &[&str], free: usize) -> Option<&'a Need> {
        self.rules(NeedKind::SeparationRule).find(|rule| {
            self.table.nodes_with(rule).filter(|node| !remaining.contains(node)).count() > free
        })
    }
}

impl GuestTable {
    /// What becomes of the guests that may run on a node, the worst first. `None` if they are unknown.
    #[must_use]
    pub fn fates<'a>(&'a self, node: &str, remaining: &[&'a str]) -> Option<Vec<Fate<'a>>> {
        let mut fates: BTreeMap<Recovery<'a>, BTreeSet<u32>> = BTreeMap::new();
        for guest in self.guests_of(node)?.iter().filter(|it| it.is_running() != Some(false)) {
            fates.entry(guest.recovery(remaining)).or_default().insert(guest.id);
        }
        Some(fates.into_iter().map(|(recovery, guests)| Fate { recovery, guests }).collect())
    }
}

/// A sentence without a full stop.
impl fmt::Display for Fate<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let guests = named_guests(&self.guests);
        match &self.recovery {
            Recovery::Impossible(why) => write!(f, "HA cannot recover {guests}, because {why}"),
            Recovery::Unmanaged => {
                write!(f, "HA does not start {guests}, which it does not manage or keeps stopped")
            }
            Recovery::Uncertain(why) => write!(f, "HA may fail to recover {guests}, because {why}"),
            Recovery::On(nodes) if nodes.len() > 1 => {
                write!(f, "HA recovers {guests} on one of {}", listed(nodes))
            }
            Recovery::On(nodes) => write!(f, "HA recovers {guests} on {}", listed(nodes)),
        }
    }
}
