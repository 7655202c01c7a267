//! Tells a merge that has dropped this host's writes from one that only brought newer writes.
//!
//! pmxcfs numbers all writes to a database, and each row has the number and the node of its last
//! write. Two databases that were written apart use the same numbers for different writes. Each of
//! these facts proves that this host's last writes were dropped:
//!
//! - The new database has a row with a number that this host's database had already used.
//! - A peer has seen who made the writes with those numbers, and this host's writer is not among them.
//! - The database's file was replaced, and no member had got those writes.
//!
//! Without such proof, a file that has vanished was deleted by the others while this host was away.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::conf::Config;

/// pmxcfs lists a new member before it has exchanged the databases, which takes about a second.
pub const SYNCHRONISED_AFTER_MS: u64 = 5_000;
const MOST_SPANS: usize = 32;
/// The first writes after the databases parted are enough for a proof.
const MOST_DROPPED: usize = 64;
/// The writer of a pmxcfs in local mode.
const LOCAL_MODE: u32 = 0;
/// pmxcfs needs this many writes to create a database and import corosync.conf.
const WRITES_OF_CREATION: u64 = 3;

/// Identifies one write to a database.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Stamp {
    /// Its number.
    pub version: u64,
    /// The ID of the node that made it.
    pub writer: u32,
    /// Its time in seconds since 1970.
    pub mtime: i64,
}

impl Stamp {
    /// Stands for a change that came with another database, and that no write has made.
    pub const fn without_write(mtime: i64) -> Self {
        Self { version: 0, writer: LOCAL_MODE, mtime }
    }

    /// Whether a database with this last write is as pmxcfs has created it. A member's has only
    /// corosync.conf then, until it gets the others' copy.
    pub const fn is_of_new_database(self) -> bool {
        self.writer == LOCAL_MODE && self.version <= WRITES_OF_CREATION
    }
}

/// A range of writes in one database, and the only nodes that can have made them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    after: u64,
    last: u64,
    writers: BTreeSet<u32>,
}

impl Span {
    fn excludes(&self, write: &Stamp) -> bool {
        (self.after + 1..=self.last).contains(&write.version)
            && !self.writers.contains(&write.writer)
    }
}

/// The nodes whose pmxcfs shares this host's database at one moment.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Group {
    /// This host's node ID.
    pub node: u32,
    /// The other members.
    pub peers: BTreeSet<u32>,
    /// Whether /etc/pve accepts writes.
    pub is_writable: bool,
}

impl Group {
    fn members(&self) -> BTreeSet<u32> {
        self.peers.iter().copied().chain([self.node]).collect()
    }
}

/// The rows of a database by their paths, and its last write.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Listing {
    /// Identifies the database's file. A merge keeps the file.
    pub file: String,
    /// The last write.
    pub tip: Stamp,
    /// The last write to each file and directory.
    pub rows: BTreeMap<String, Stamp>,
}

impl Listing {
    /// The rows that `other` lacks or has from another write.
    fn not_in<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = Stamp> + 'a {
        let differs = |(path, stamp): &(&String, &Stamp)| other.rows.get(*path) != Some(*stamp);
        self.rows.iter().filter(differs).map(|(_, stamp)| *stamp)
    }

    /// The number of the newest row that `other` has too.
    fn newest_in(&self, other: &Self) -> Option<u64> {
        let kept = self.rows.iter().filter(|(path, stamp)| other.rows.get(*path) == Some(*stamp));
        kept.map(|(_, stamp)| stamp.version).max()
    }
}

/// Whether a host that had the first corosync.conf is in another cluster with the second. The writes of
/// two clusters have nothing in common, so their numbers prove no loss.
pub fn is_other_cluster(old: &Config, new: &Config, own_name: &str) -> bool {
    let others = |config: &Config| -> BTreeSet<String> {
        let nodes = config.nodes.iter().filter(|node| node.name.as_str() != own_name);
        nodes
            .flat_map(|node| node.addresses.values().cloned().chain([node.name.to_string()]))
            .collect()
    };
    let before = others(old);
    let after = others(new);
    let has_only_strangers = !before.is_empty() && !after.is_empty() && before.is_disjoint(&after);
    old.cluster_name != new.cluster_name || has_only_strangers
}

/// What one host knows about who has written its database, and who has a copy.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Lineage {
    group: Group,
    /// A member may not have this database yet.
    is_synchronising: bool,
    /// The oldest first.
    spans: Vec<Span>,
    /// For each node: the last write that it is known to have got.
    shared: BTreeMap<u32, u64>,
    /// The last write before the first observation.
    began: Option<u64>,
    /// When the group last grew, and when it was last seen, on a monotonic clock.
    #[serde(skip)]
    grew_ms: u64,
    #[serde(skip)]
    seen_ms: Option<u64>,
    /// The last write before the group last grew, if /etc/pve was read-only then.
    #[serde(skip)]
    read_only_tip: Option<Stamp>,
}

impl Lineage {
    /// Takes the next observation of a member's database. `group` was read after `new`. Returns the merge
    /// that may lie between the two listings.
    pub fn observe(
        &mut self,
        old: &Listing,
        new: &Listing,
        group: Group,
        now_ms: u64,
    ) -> Option<Merge> {
        let is_gap = self.is_gap(now_ms);
        self.began.get_or_insert(old.tip.version);
        let has_grown = !group.peers.is_subset(&self.group.peers);
        if is_gap || has_grown {
            self.read_only_tip = (!is_gap && !self.group.is_writable).then_some(old.tip);
        }
        let may_have_merged = is_gap || has_grown || self.is_synchronising || old.file != new.file;
        let merge = (may_have_merged && old.tip != new.tip).then(|| self.merge(old, new, &group));
        // A host that could write and is now alone has no copy left to wait for. Its first writes
        // apart are the ones that prove the other side's loss.
        let is_cut_off = self.group.is_writable && group.peers.is_empty();
        let awaits_copy = self.is_synchronising && !is_cut_off;
        // Writes to status files alone store no span. After a power cut, the stored group names their writers.
        let has_lost_group = is_gap && is_cut_off && !self.group.peers.is_empty();
        if has_lost_group && !self.is_synchronising {
            self.attribute(old, new, self.group.members());
        }
        // A group that could not write can only have got its new rows from the new member.
        if !awaits_copy && (!has_grown || self.group.is_writable) {
            let writers = if has_grown { self.group.members() } else { group.members() };
            self.attribute(old, new, writers);
        }
        if is_gap || has_grown {
            (self.is_synchronising, self.grew_ms) = (true, now_ms);
        }
        if group.peers.is_empty() || now_ms >= self.grew_ms + SYNCHRONISED_AFTER_MS {
            self.is_synchronising = false;
            self.shared.extend(group.peers.iter().map(|peer| (*peer, new.tip.version)));
        }
        (self.group, self.seen_ms) = (group, Some(now_ms));
        merge.filter(|merge| !merge.dropped.is_empty() && self.is_credible(merge, old))
    }

    /// A read-only database changes only after the exchange with the new members, so its later writes
    /// are shared. A peer's span cannot prove their loss: it may reach one poll beyond that exchange.
    fn is_credible(&self, merge: &Merge, old: &Listing) -> bool {
        let was_exchanged = self.read_only_tip.is_some_and(|tip| tip != old.tip);
        !was_exchanged || merge.is_proven || merge.is_replaced
    }

    /// Takes an observation of the members alone. Returns whether they are settled and the same as
    /// before, so that no merge can have happened and the database need not be read now.
    pub fn confirm_peers(&mut self, peers: &BTreeSet<u32>, now_ms: u64) -> bool {
        let is_settled =
            !self.is_gap(now_ms) && !self.is_synchronising && *peers == self.group.peers;
        if is_settled {
            self.seen_ms = Some(now_ms);
        }
        is_settled
    }

    /// Whether a member can have left and come back since the last observation.
    fn is_gap(&self, now_ms: u64) -> bool {
        self.seen_ms.is_none_or(|at| now_ms.saturating_sub(at) > SYNCHRONISED_AFTER_MS)
    }

    /// Notes that these nodes have made the new writes, from the last one that another node has made.
    fn attribute(&mut self, old: &Listing, new: &Listing, mut writers: BTreeSet<u32>) {
        if new.tip.version <= old.tip.version {
            return;
        }
        if writers.len() == 1 && new.tip.writer == LOCAL_MODE {
            writers.insert(LOCAL_MODE);
        }
        let foreign =
            new.not_in(old).chain([new.tip]).filter(|write| !writers.contains(&write.writer));
        let after = foreign.map(|write| write.version).fold(old.tip.version, u64::max);
        let last = new.tip.version;
        match self.spans.last_mut() {
            _ if after >= last => {}
            Some(span) if span.last == after && span.writers == writers => span.last = last,
            Some(_) | None => self.spans.push(Span { after, last, writers }),
        }
        self.spans.drain(..self.spans.len().saturating_sub(MOST_SPANS));
    }

    /// For each node whose database this host may have got: the last write that it is known to have got.
    fn shared_with(&self, peers: &BTreeSet<u32>) -> BTreeMap<u32, u64> {
        if peers.is_empty() {
            return self.shared.clone();
        }
        peers.iter().map(|peer| (*peer, self.shared.get(peer).copied().unwrap_or(0))).collect()
    }

    /// The newest row that is left, if `new` is an earlier state of `old`, such as a backup. It then
    /// lacks a write that all nodes had, which no merge explains. Call before [`Self::observe`].
    pub fn set_back_to(&self, old: &Listing, new: &Listing, peers: &BTreeSet<u32>) -> Option<u64> {
        let on_all_nodes = self.shared_with(peers).into_values().fold(old.tip.version, u64::min);
        let has_gone_back = |(path, now): (&String, &Stamp)| {
            let before = old.rows.get(path);
            before.is_some_and(|it| now.version < it.version && it.version <= on_all_nodes)
        };
        if new.tip.version < on_all_nodes || new.rows.iter().any(has_gone_back) {
            old.newest_in(new)
        } else {
            None
        }
    }

    /// Forgets who has made the writes so far, because an older database uses their numbers again.
    pub fn forget_writers(&mut self) {
        self.spans.clear();
    }

    fn merge(&self, old: &Listing, new: &Listing, group: &Group) -> Merge {
        let shared = self.shared_with(&group.peers);
        let survived = old.newest_in(new).unwrap_or(0);
        let is_proven = new.not_in(old).chain([new.tip]).any(|it| it.version <= old.tip.version);
        let tip = old.tip.version;
        let is_replaced = old.file != new.file;
        let mut merge =
            Merge { tip, survived, shared, is_proven, is_replaced, dropped: Vec::new() };
        let gone = old.not_in(new).chain([old.tip]).filter(|it| it.version > merge.safe_up_to());
        merge.dropped = gone.collect::<BTreeSet<_>>().into_iter().take(MOST_DROPPED).collect();
        merge
    }

    /// The spans in which not all of these nodes could write. The other agents need them for their proofs.
    pub fn spans_apart(&self) -> Vec<Span> {
        let members = self.group.members();
        self.spans.iter().filter(|span| !members.is_subset(&span.writers)).cloned().collect()
    }

    /// Whether a node may lack a write. About older writes than the first observation, nothing is known.
    pub fn may_lack(&self, node: u32, write: Stamp) -> bool {
        let known = self.shared.get(&node).copied().or(self.began);
        node != self.group.node && known.is_some_and(|known| known < write.version)
    }

    /// Whether the members or their state differ. That is worth a write to the disk, unlike a mere
    /// rewrite of a status file.
    pub fn has_other_group_than(&self, other: &Self) -> bool {
        (&self.group, self.is_synchronising) != (&other.group, other.is_synchronising)
    }
}

/// A change of the database that may have been a merge, with the writes that it may have dropped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Merge {
    /// The last write before it.
    tip: u64,
    /// The newest row that both databases have.
    survived: u64,
    /// For each peer whose database may have won: the last write that it is known to have got.
    shared: BTreeMap<u32, u64>,
    /// The new database alone shows that it does not descend from the old one.
    is_proven: bool,
    /// The host had no database to offer, so it has got a peer's.
    is_replaced: bool,
    dropped: Vec<Stamp>,
}

impl Merge {
    /// No write up to this one can have been lost.
    pub fn safe_up_to(&self) -> u64 {
        self.shared.values().min().copied().unwrap_or(self.tip).max(self.survived)
    }

    /// The last write that both databases had, if this host's later ones are proven to be dropped.
    /// `spans` has what each peer has announced.
    pub fn fork(&self, node: u32, spans: &BTreeMap<u32, Vec<Span>>) -> Option<u64> {
        let proven_by = |(peer, shared): (&u32, &u64)| {
            let apart =
                || spans.get(peer).into_iter().flatten().filter(|it| !it.writers.contains(&node));
            // The spans of the loser exclude the writes of the winner too.
            let has_won = apart().any(|span| span.last >= self.tip);
            let mut unshared = self.dropped.iter().filter(|write| write.version > *shared);
            let is_excluded = unshared.any(|write| apart().any(|span| span.excludes(write)));
            (has_won && is_excluded).then_some(self.survived.max(*shared))
        };
        let by_peers = self.shared.iter().filter_map(proven_by).max();
        let newest_copy = self.shared.values().copied().fold(self.survived, u64::max);
        let by_itself = self.is_proven.then(|| self.safe_up_to());
        by_peers.or(self.is_replaced.then_some(newest_copy)).or(by_itself)
    }
}

#[cfg(test)]
mod tests;
