//! The rule for every write, move and deletion of a guest's files.
//!
//! A start looks only for a local process, so only the place of its configuration keeps a guest from
//! running twice. The rule therefore never takes a configuration from a guest that runs or may run. It
//! also never touches a locked guest, and never gives one guest's file to another.
//!
//! [`decide`] applies it to a restore, and [`permit`] to a join, a rename and a separation.

use std::collections::{BTreeMap, BTreeSet};

use super::timeline::{GuestFile, Timeline};
use crate::pve::guest_import::listed;

/// What is to become of a guest's files. A number names a version in the history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Goal {
    /// The guest gets the settings of that version, on whichever node it is now.
    Restore(i64),
    /// The guest gets that version, and goes to the node of that version.
    Move(i64),
    /// A new guest gets the ID, with this path.
    Create(String),
    /// No configuration has the ID.
    Remove,
    /// The guest gets that version as a whole file, with its disks and snapshots. It must be off.
    Replace(i64),
}

impl Goal {
    /// The version that the guest is to get.
    pub const fn version(&self) -> Option<i64> {
        match self {
            Self::Restore(version) | Self::Move(version) | Self::Replace(version) => Some(*version),
            Self::Create(_) | Self::Remove => None,
        }
    }
}

/// What a change of the cluster does to a guest's configuration, whose content stays the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation<'a> {
    /// It stays with its machine, but is out of reach for some seconds.
    Carry,
    /// The members give its ID to a guest of a joining host.
    Admit,
    /// This node has joined, and writes it into the cluster.
    Import(&'a str),
    /// Its host has got a new name, and moves it to the directory of that name.
    Follow,
    /// This node leaves. Each side keeps only the configurations in its own directories.
    Separate(&'a str),
}

/// What the nodes have just said about their guests.
#[derive(Debug, Clone, Default)]
pub struct Whereabouts {
    /// The guests that run on each node. `None` for a node that has not answered.
    pub running: BTreeMap<String, Option<BTreeSet<u32>>>,
    /// The guests whose lock file a task of Proxmox VE holds.
    pub busy: BTreeSet<u32>,
}

impl Whereabouts {
    /// Whether a node has said which guests it runs.
    pub fn knows(&self, node: &str) -> bool {
        self.guests_of(node).is_some()
    }

    /// Whether a guest runs on a node, or that is unknown.
    pub fn may_run(&self, guest: u32, node: &str) -> bool {
        self.guests_of(node).is_none_or(|running| running.contains(&guest))
    }

    /// Whether a node is known to run no guest, so that any configuration may be taken from it.
    pub(super) fn is_idle(&self, node: &str) -> bool {
        self.guests_of(node).is_some_and(BTreeSet::is_empty)
    }

    fn guests_of(&self, node: &str) -> Option<&BTreeSet<u32>> {
        self.running.get(node)?.as_ref()
    }

    fn nodes_running(&self, guest: u32) -> Vec<&str> {
        let runs = |guests: &Option<BTreeSet<u32>>| guests.iter().any(|it| it.contains(&guest));
        self.running.iter().filter(|(_, it)| runs(it)).map(|(node, _)| node.as_str()).collect()
    }
}

/// A guest whose files stay as they are. The message has nothing from those files but the lock.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("guest {guest} {reason}")]
pub struct Refusal {
    /// Its ID.
    pub guest: u32,
    /// What the rule has found.
    pub reason: Reason,
}

impl Refusal {
    /// Names the guest of a reason.
    pub const fn new(guest: u32, reason: Reason) -> Self {
        Self { guest, reason }
    }
}

/// Why a guest's files stay as they are. Each message follows the guest's name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Reason {
    #[error(
        "on {node} has `lock: {lock}`; wait until that task has ended, or run `{tool} unlock {id}` on {node} if none runs"
    )]
    Locked { node: String, lock: String, tool: &'static str, id: u32 },
    #[error("on {node} is in use by a task of Proxmox VE; try again when that has ended")]
    Busy { node: String },
    #[error(
        "runs on {node}, and needs its configuration there; first run `{tool} shutdown {id}` on {node}"
    )]
    Runs { node: String, tool: &'static str, id: u32 },
    #[error(
        "runs on {nodes} without its configuration; first shut it down there, from inside the guest"
    )]
    Strays { nodes: String },
    #[error("may run on {node}, whose agent does not answer; run `pvecm-agent doctor` on {node}")]
    MayRun { node: String },
    #[error("on {node} is another guest than the one that had this ID")]
    OtherGuest { node: String },
    #[error(
        "has no version {version} on this node; list its versions with `pvecm-agent files log {id}`"
    )]
    NoVersion { version: i64, id: u32 },
    #[error(
        "on {node} is hibernated, and its saved memory needs its present settings; resume it first with `qm start {id}` on {node}"
    )]
    Hibernated { node: String, id: u32 },
    #[error(
        "has lost a change that is more than a setting, such as one of its disks or snapshots, and the history cannot tell which side fits the storage; compare both with `pvecmctl files diff {id} --lost`, and then restore the lost side with --whole-file, or dismiss it"
    )]
    OtherVolumes { id: u32 },
    #[error("names a volume that a later guest with this ID has had")]
    VolumeReused,
    #[error(
        "was hibernated on the lost side. Its saved memory stays on the storage, but is not restored, because the guest may have run since; accept a cold start with `pvecmctl files dismiss {id}`"
    )]
    LostHibernation { id: u32 },
    #[error(
        "has bytes in its configuration that are not UTF-8, and an edit would alter them; see the difference with `pvecmctl files diff {id}`, and change the settings by hand"
    )]
    NotUtf8 { id: u32 },
}

/// Returns the path that the guest's configuration is to have, or `None` if it is to have none.
pub fn decide(
    timeline: &Timeline,
    goal: &Goal,
    whereabouts: &Whereabouts,
) -> Result<Option<String>, Refusal> {
    let case = Case { timeline, whereabouts, id: timeline.id() };
    case.place(goal).map_err(|reason| Refusal { guest: timeline.id(), reason })
}

/// Allows or refuses an operation. The timeline needs only the present configuration.
pub fn permit(
    timeline: &Timeline,
    operation: Operation<'_>,
    whereabouts: &Whereabouts,
) -> Result<(), Refusal> {
    let case = Case { timeline, whereabouts, id: timeline.id() };
    case.allow(operation).map_err(|reason| Refusal { guest: timeline.id(), reason })
}

struct Case<'a> {
    timeline: &'a Timeline,
    whereabouts: &'a Whereabouts,
    id: u32,
}

fn tool(file: &GuestFile) -> &'static str {
    if file.is_container() { "pct" } else { "qm" }
}

impl Case<'_> {
    fn place(&self, goal: &Goal) -> Result<Option<String>, Reason> {
        let Some(present) = self.timeline.present() else { return self.place_missing(goal) };
        self.require_unlocked(present)?;
        let other_guest = Reason::OtherGuest { node: present.node().to_owned() };
        match goal {
            Goal::Create(_) => Err(other_guest),
            Goal::Remove => self.require_stopped(present, None).map(|()| None),
            Goal::Restore(version) | Goal::Move(version) | Goal::Replace(version) => {
                let wanted = self.version(*version)?;
                if wanted.guest != present.guest {
                    return Err(other_guest);
                }
                if *goal == Goal::Replace(*version) {
                    return self
                        .require_stopped(present, None)
                        .map(|()| Some(present.path.clone()));
                }
                if self.runs_only_elsewhere(present) {
                    // An old database or a `mv` has taken the configuration from its process.
                    self.require_stopped(present, Some(wanted.node()))?;
                    return Ok(Some(wanted.path.clone()));
                }
                if *goal == Goal::Restore(*version) || wanted.path == present.path {
                    return Ok(Some(present.path.clone()));
                }
                self.require_stopped(present, Some(wanted.node()))?;
                Ok(Some(wanted.path.clone()))
            }
        }
    }

    /// The guest that last had the ID keeps running when its configuration is deleted.
    fn place_missing(&self, goal: &Goal) -> Result<Option<String>, Reason> {
        let wanted = match goal {
            Goal::Remove => return Ok(None),
            Goal::Create(path) => return self.require_gone().map(|()| Some(path.clone())),
            Goal::Restore(version) | Goal::Move(version) => self.version(*version)?,
            Goal::Replace(version) => self.require_gone().and_then(|()| self.version(*version))?,
        };
        let last = self.timeline.files().rfind(|file| file.guest == wanted.guest).unwrap_or(wanted);
        if self.timeline.last_file().is_some_and(|file| file.guest != wanted.guest) {
            self.require_gone()?;
        }
        if !matches!(goal, Goal::Replace(_)) && self.timeline.has_successor_on_volume_of(wanted) {
            return Err(Reason::VolumeReused);
        }
        match self.whereabouts.nodes_running(self.id).as_slice() {
            [] => self.require_no_unseen_move().map(|()| Some(last.path.clone())),
            [node] => Ok(Some(last.path_on(node))),
            several => Err(Reason::Strays { nodes: listed(several) }),
        }
    }

    fn allow(&self, operation: Operation<'_>) -> Result<(), Reason> {
        match (operation, self.timeline.present()) {
            (Operation::Admit | Operation::Import(_), Some(present)) => {
                Err(Reason::OtherGuest { node: present.node().to_owned() })
            }
            (Operation::Admit, None) => self.require_gone(),
            (Operation::Import(node), None) => self.require_no_task(node),
            // A hibernated guest has a lock too, but no task that will write its configuration.
            (Operation::Carry, Some(present)) if present.config.is_hibernated() => Ok(()),
            (Operation::Carry, Some(present)) => self.require_unlocked(present),
            // The guest lacks its configuration until then, so a `lock:` line must not prevent it.
            (Operation::Follow, Some(present)) => self.require_no_task(present.node()),
            (Operation::Separate(node), Some(present)) => self.require_same_side(present, node),
            (Operation::Carry | Operation::Follow | Operation::Separate(_), None) => Ok(()),
        }
    }

    /// The side with the configuration could start a guest that runs on the other side.
    fn require_same_side(&self, present: &GuestFile, leaving: &str) -> Result<(), Reason> {
        let leaves = present.node() == leaving;
        let mut across = self.whereabouts.nodes_running(self.id);
        across.retain(|node| (*node == leaving) != leaves);
        if across.is_empty() {
            return if leaves { Ok(()) } else { self.require_answer(leaving) };
        }
        // That process may be the target of a migration, which nobody should shut down.
        self.require_unlocked(present)?;
        Err(Reason::Strays { nodes: listed(across) })
    }

    fn runs_only_elsewhere(&self, present: &GuestFile) -> bool {
        let nodes = self.whereabouts.nodes_running(self.id);
        !nodes.is_empty() && !nodes.contains(&present.node())
    }

    fn version(&self, version: i64) -> Result<&GuestFile, Reason> {
        self.timeline.file_at(version).ok_or(Reason::NoVersion { version, id: self.id })
    }

    fn require_unlocked(&self, present: &GuestFile) -> Result<(), Reason> {
        let runs = self.whereabouts.nodes_running(self.id).contains(&present.node());
        if present.config.is_hibernated() && runs || self.timeline.has_outdated_hibernation() {
            return self.require_no_task(present.node());
        }
        // `qm unlock` would discard the saved memory.
        if present.config.is_hibernated() || present.settings.current("vmstate").is_some() {
            return Err(Reason::Hibernated { node: present.node().to_owned(), id: self.id });
        }
        let Some(lock) = present.config.lock() else { return self.require_no_task(present.node()) };
        let node = present.node().to_owned();
        let lock = lock.chars().take(32).collect();
        Err(Reason::Locked { node, lock, tool: tool(present), id: self.id })
    }

    fn require_no_task(&self, node: &str) -> Result<(), Reason> {
        if self.whereabouts.busy.contains(&self.id) {
            Err(Reason::Busy { node: node.to_owned() })
        } else {
            Ok(())
        }
    }

    /// The guest may only run on the node to which its configuration goes.
    fn require_stopped(&self, file: &GuestFile, destination: Option<&str>) -> Result<(), Reason> {
        let mut nodes = self.whereabouts.nodes_running(self.id);
        nodes.retain(|node| Some(*node) != destination);
        if self.timeline.present().is_some() && nodes.contains(&file.node()) {
            return Err(Reason::Runs {
                node: file.node().to_owned(),
                tool: tool(file),
                id: self.id,
            });
        }
        if !nodes.is_empty() {
            return Err(Reason::Strays { nodes: listed(nodes) });
        }
        self.require_answer(file.node())
    }

    /// No process may be left that would get another guest's configuration.
    fn require_gone(&self) -> Result<(), Reason> {
        if let Some(last) = self.timeline.last_file() {
            return self.require_stopped(last, None).and(self.require_no_unseen_move());
        }
        let nodes = self.whereabouts.nodes_running(self.id);
        if nodes.is_empty() { Ok(()) } else { Err(Reason::Strays { nodes: listed(nodes) }) }
    }

    fn require_no_unseen_move(&self) -> Result<(), Reason> {
        if !self.timeline.ends_after_gap() {
            return Ok(());
        }
        self.whereabouts.running.keys().try_for_each(|node| self.require_answer(node))
    }

    fn require_answer(&self, node: &str) -> Result<(), Reason> {
        if self.whereabouts.knows(node) {
            Ok(())
        } else {
            Err(Reason::MayRun { node: node.to_owned() })
        }
    }
}
