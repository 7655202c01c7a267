//! The optional features of a run: HA, a QDevice, guests and more.
//!
//! They draw from [`World::feature_rng`], so a seed without them runs as if they did not exist.

use std::fmt;

use crate::model::World;
use crate::rng::Rng;
use crate::workload::absence::Scenario;

/// One optional feature of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Feature {
    /// HA manages guests. Implies [`Self::Guests`].
    Ha,
    /// The spec names a witness.
    Qdevice,
    /// Members and standalone hosts have guests.
    Guests,
    /// pmxcfs is restarted, also on standalone hosts.
    Restarts,
    /// The administrator mistypes the name of a member in the spec.
    Typos,
    /// The administrator runs `pvecm delnode`. Implies [`Self::Guests`] and [`Self::Restarts`].
    Delnode,
    /// The first spec names several hosts, which form the cluster while faults happen.
    Formation,
    /// After convergence, the administrator damages corosync.conf or locks a node out.
    BadEdits,
    /// After convergence, every link fails, and the administrator adds another one.
    Rescue,
    /// Hosts join with their guests. Implies [`Self::Guests`].
    Imports,
    /// After convergence, pmxcfs, addresses or a whole node break, and the spec enables repairs.
    Repairs,
    /// After convergence, the spec gives the hosts addresses, moves them, or renames a node.
    HostEdits,
    /// After convergence, the network of a link is replaced by another one on all hosts.
    MovedLink,
    /// After convergence, the administrator asks for the permission to power nodes off.
    Maintenance,
    /// The agents keep the history of /etc/pve. After convergence, two sides write to it apart.
    Divergence,
    /// After convergence, the administrator upgrades the nodes, which have guests.
    Upgrade,
}

/// Each feature with its command-line name and its chance in a thousand. Those without a chance
/// are drawn by [`World::choose_features`] and [`World::choose_formation`].
const ALL: [(Feature, &str, u64); 16] = [
    (Feature::Ha, "ha", 330),
    (Feature::Qdevice, "qdevice", 300),
    (Feature::Guests, "guests", 250),
    (Feature::Restarts, "restarts", 350),
    (Feature::Typos, "typos", 200),
    (Feature::Delnode, "delnode", 250),
    (Feature::Formation, "formation", 0),
    (Feature::BadEdits, "edits", 0),
    (Feature::Rescue, "rescue", 0),
    (Feature::Imports, "imports", 0),
    (Feature::Repairs, "repairs", 0),
    (Feature::HostEdits, "host-edits", 0),
    (Feature::MovedLink, "moved-link", 0),
    (Feature::Maintenance, "maintenance", 0),
    (Feature::Divergence, "divergence", 0),
    (Feature::Upgrade, "upgrade", 0),
];

/// A set of features.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Features(u16);

impl Features {
    /// The empty set.
    pub const NONE: Self = Self(0);

    /// Whether the set contains a feature.
    pub const fn has(self, feature: Feature) -> bool {
        self.0 & (1 << feature as u8) != 0
    }

    const fn with(self, feature: Feature) -> Self {
        Self(self.0 | 1 << feature as u8)
    }

    const fn without(self, feature: Feature) -> Self {
        Self(self.0 & !(1 << feature as u8))
    }

    /// Parses `none` or a comma-separated list of names.
    pub fn named(names: &str) -> Result<Self, String> {
        names.split(',').filter(|name| *name != "none").try_fold(Self::NONE, |set, name| {
            let found = ALL.iter().find(|(_, known, _)| *known == name);
            let known = ALL.map(|(_, known, _)| known).join(", ");
            let unknown = || format!("unknown feature `{name}`; use none or some of {known}");
            found.map(|(feature, ..)| set.with(*feature)).ok_or_else(unknown)
        })
    }

    /// More than half of the seeds have no feature.
    fn drawn(rng: &mut Rng) -> Self {
        if rng.chance(450) {
            return Self::NONE;
        }
        let drawn = ALL.iter().filter(|(_, _, chance)| *chance > 0 && rng.chance(*chance));
        drawn.fold(Self::NONE, |set, (feature, ..)| set.with(*feature))
    }

    /// Adds the implied features and drops those that conflict with the run's scripted events (its
    /// scenario).
    fn fitted(mut self, scenario: Scenario) -> Self {
        // After `pvecm delnode`, a running LRM fences its host and a QDevice has the wrong votes.
        if scenario != Scenario::None || self.has(Feature::Ha) || self.has(Feature::Qdevice) {
            self = self.without(Feature::Delnode);
        }
        if self.has(Feature::Delnode) {
            self = self.with(Feature::Guests).with(Feature::Restarts);
        }
        if scenario.separates() {
            self = self.without(Feature::Imports);
        }
        if self.has(Feature::Ha) || self.has(Feature::Imports) {
            self = self.with(Feature::Guests);
        }
        // These scenarios create and check their own guests.
        if scenario.separates() {
            self = self.without(Feature::Ha).without(Feature::Guests);
        }
        if scenario == Scenario::Dissolution { self.without(Feature::Typos) } else { self }
    }
}

impl fmt::Debug for Features {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let present = ALL.iter().filter(|(feature, ..)| self.has(*feature));
        f.debug_list().entries(present.map(|(feature, ..)| feature)).finish()
    }
}

impl World {
    /// Chooses the features of the run, unless they are given. May also choose a scenario such as a
    /// host's death, unless `keep_scenario` is set, because HA and a QDevice matter most when a
    /// node dies.
    pub fn choose_features(&mut self, given: Option<Features>, keep_scenario: bool) {
        let drawn = Features::drawn(&mut self.feature_rng);
        // The repairs follow the rest of the run, so a copy of the generator leaves that unchanged.
        let mut copy = self.feature_rng.clone();
        let repair = copy.below(7);
        let imports = drawn != Features::NONE && copy.chance(200);
        let drawn = if imports { drawn.with(Feature::Imports) } else { drawn };
        let features = given.unwrap_or(match repair {
            0 => drawn.with(Feature::BadEdits),
            1 => drawn.with(Feature::Rescue),
            2 | 3 => drawn.with(Feature::Repairs),
            4 => drawn.with(Feature::HostEdits),
            5 if copy.chance(500) => drawn.with(Feature::MovedLink),
            5 if copy.chance(500) => drawn.with(Feature::Upgrade),
            5 => drawn.with(Feature::Maintenance),
            _ if copy.chance(400) => drawn.with(Feature::Divergence),
            _none => drawn,
        });
        let fails_over = features.has(Feature::Ha) || features.has(Feature::Qdevice);
        if fails_over
            && !keep_scenario
            && self.scenario == Scenario::None
            && self.feature_rng.chance(200)
        {
            self.scenario =
                if self.feature_rng.chance(700) { Scenario::Dead } else { Scenario::Recovery };
        }
        self.features = features.fitted(self.scenario);
    }

    /// In a run without a cluster, usually lets several hosts form one at the start.
    pub fn choose_formation(&mut self) {
        if self.feature_rng.chance(800) {
            self.features = self.features.with(Feature::Formation);
        }
    }

    /// The number of nodes. Runs with HA or a QDevice take longer, so they have few nodes.
    pub fn node_count(&mut self, drawn: usize) -> usize {
        if self.features.has(Feature::Qdevice) {
            2 + self.feature_rng.index(3)
        } else if self.features.has(Feature::Ha) {
            3 + drawn % 3
        } else {
            drawn
        }
    }

    /// Adds an event to the trace and counts it, so that a test can see which parts of the model
    /// were used.
    pub fn record(&mut self, what: &'static str, at: usize) {
        self.note(what, at, String::new);
        *self.counts.entry(what).or_default() += 1;
    }
}
