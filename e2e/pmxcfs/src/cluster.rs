//! Replicates the tree in a process group. Changes are sent as messages, and all members apply them
//! in delivery order.
//!
//! This module tracks the group's state and orders deliveries, merges and replies. `merge` has the
//! merge rules, and `group` has the connections.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::mpsc::channel;
use std::thread;
use std::time::Duration;

use nix::errno::Errno;
use parking_lot::MutexGuard;

use crate::cfs::{Cfs, State, now};
use crate::group::{self, Event, Outlet, Runtime};
use crate::merge::{Member, Merge, Next, Standing};
use crate::status::{Cluster, Peer};
use crate::tree::{Op, Origin, Tree};
use crate::wire::{Message, Reassembly};
use crate::{cluster_id, confsync};

const CONF: &str = "corosync.conf";
/// How long a member waits for the members' trees to be synchronised (a merge) before it requests
/// another merge. This is ten times the duration on a busy machine.
const MERGE: Duration = Duration::from_secs(2);

/// This pmxcfs daemon's view of its corosync process group.
#[derive(Debug, Default)]
pub(crate) struct Link {
    quorum: bool,
    /// Whether `quorum` was read after the last membership change. Corosync notifies the group
    /// before it recounts the votes, so a host that was just isolated must not trust the old value.
    confirmed: bool,
    me: Option<Member>,
    outlet: Option<Outlet>,
    merge: Merge,
    partial: Reassembly,
    /// This member's pending operations, each with its result once it has been delivered.
    waiting: BTreeMap<u64, Option<Answer>>,
    ticket: u64,
    runtime: Option<Runtime>,
    /// The address that each node has announced, by node ID.
    addresses: BTreeMap<u32, IpAddr>,
}

/// The result of one of this member's operations.
#[derive(Clone, Copy, Debug)]
enum Answer {
    /// The operation was applied or rejected. With `reload`, corosync must be reloaded.
    Done { result: Result<(), Errno>, reload: bool },
    /// The operation was delivered while the members were synchronising their trees, so no member
    /// applied it.
    Again,
    /// The connection was lost before it was delivered.
    Lost,
}

impl Link {
    /// Whether changes are allowed: with quorum, and in the group.
    pub(crate) fn quorate(&self) -> bool {
        self.quorum && self.me.is_some_and(|me| self.merge.view().contains(&me))
    }

    /// Returns the data for `.members`, or `None` before the first connection to corosync.
    pub(crate) fn cluster(&self) -> Option<Cluster> {
        let runtime = self.runtime.as_ref()?;
        let online: Vec<u32> = self.merge.view().iter().map(|member| member.node).collect();
        let peer = |(id, name): (&u32, &String)| Peer {
            name: name.clone(),
            id: *id,
            online: online.contains(id),
            ip: self.addresses.get(id).map(ToString::to_string),
        };
        Some(Cluster {
            name: runtime.name.clone(),
            version: runtime.version,
            quorate: self.quorate(),
            nodes: runtime.nodes.iter().map(peer).collect(),
        })
    }

    /// Names of the nodes in the running configuration.
    pub(crate) fn names(&self) -> Vec<String> {
        self.runtime.iter().flat_map(|runtime| runtime.nodes.values()).cloned().collect()
    }

    /// Returns the members and the handle for sending to them, while this member takes part in an
    /// unfinished merge.
    fn merging(&self) -> Option<(Vec<Member>, Outlet)> {
        let is_member = self.me.is_some_and(|me| self.merge.view().contains(&me));
        let outlet = self.outlet.clone().filter(|_| is_member && !self.merge.synced())?;
        Some((self.merge.view(), outlet))
    }

    /// Whether this member may give the cluster its ID: it is the first of more than half of the nodes,
    /// and they are in sync. No other part of the cluster can then do the same.
    fn may_create_id(&self) -> bool {
        let view = self.merge.view();
        let is_majority = self.runtime.as_ref().is_some_and(|it| view.len() * 2 > it.nodes.len());
        is_majority && self.quorate() && self.merge.synced() && view.first() == self.me.as_ref()
    }

    fn answer(&mut self, ticket: u64, answer: Answer) {
        if let Some(waiting) = self.waiting.get_mut(&ticket) {
            *waiting = Some(answer);
        }
    }
}

/// Joins the cluster. Connects to corosync after `delay`, as soon as it runs, and keeps the tree in
/// sync with the other members.
pub fn enter(cfs: &Arc<Cfs>, delay: Duration) {
    let config = cfs.state().tree.file(CONF).unwrap_or_default().to_vec();
    if confsync::sync(&config, &cfs.setup.corosync_conf) {
        confsync::reload();
    }
    let (sender, events) = channel();
    let engine = Arc::clone(cfs);
    thread::spawn(move || {
        for event in events {
            engine.handle(event);
        }
    });
    let merger = Arc::clone(cfs);
    thread::spawn(move || merger.retry_stalled_merges());
    let creator = Arc::clone(cfs);
    thread::spawn(move || creator.create_missing_ids());
    thread::spawn(move || {
        thread::sleep(delay);
        group::connect(sender);
    });
}

impl Cfs {
    /// Sends a change to all members and waits for its local delivery. Blocks during a merge, and
    /// fails without quorum.
    pub(crate) fn submit_to_group(&self, op: &Op) -> Result<(), Errno> {
        let mut state = self.state();
        loop {
            let (ticket, outlet) = self.ticket(&mut state)?;
            let message = Message::Op { ticket, time: now(), op: op.clone() };
            let sent = MutexGuard::unlocked(&mut state, || outlet.send(&message));
            if sent.is_err() {
                if let Some(link) = state.link.as_mut() {
                    link.waiting.remove(&ticket);
                }
                return Err(Errno::EACCES);
            }
            match self.answer_to(&mut state, ticket) {
                Answer::Again => {}
                Answer::Lost => return Err(Errno::EACCES),
                Answer::Done { result, reload } => {
                    drop(state);
                    if reload {
                        confsync::reload();
                    }
                    return result;
                }
            }
        }
    }

    /// Waits until an operation may be sent, and assigns it a number.
    fn ticket(&self, state: &mut MutexGuard<'_, State>) -> Result<(u64, Outlet), Errno> {
        loop {
            let link = state.link.as_mut().filter(|link| link.quorate()).ok_or(Errno::EACCES)?;
            if link.merge.synced()
                && !self.has_failed()
                && link.confirmed
                && let Some(outlet) = link.outlet.clone()
            {
                link.ticket += 1;
                link.waiting.insert(link.ticket, None);
                return Ok((link.ticket, outlet));
            }
            self.changed.wait(state);
        }
    }

    fn answer_to(&self, state: &mut MutexGuard<'_, State>, ticket: u64) -> Answer {
        loop {
            let Some(link) = state.link.as_mut() else { return Answer::Lost };
            if let Some(answer) = link.waiting.get(&ticket).copied().unwrap_or(Some(Answer::Lost)) {
                link.waiting.remove(&ticket);
                return answer;
            }
            self.changed.wait(state);
        }
    }

    /// Handles an event from corosync. A single thread calls this, in corosync's order.
    fn handle(&self, event: Event) {
        if self.has_failed() && !matches!(event, Event::Quorum) {
            return;
        }
        let mut state = self.state();
        let Some(link) = state.link.as_mut() else { return };
        let mut reply = None;
        let announcement =
            matches!(event, Event::View(_)).then_some(Message::Address(self.setup.address));
        match event {
            Event::Joined { me, sender } => (link.me, link.outlet) = (Some(me), Some(sender)),
            Event::Left => leave(&mut state),
            Event::Quorum => query_quorum(&mut state),
            Event::Runtime(runtime) => {
                link.runtime = Some(runtime);
                state.counters.note_members();
            }
            Event::View(view) => reply = change_view(&mut state, &view),
            Event::Piece { from, bytes } => {
                if let Some(message) = link.partial.take(from, &bytes) {
                    reply = self.deliver(&mut state, from, message);
                }
            }
        }
        let outlet = state.link.as_ref().and_then(|link| link.outlet.clone());
        if state.link.as_ref().is_some_and(|link| link.merge.synced() && !link.confirmed) {
            query_quorum(&mut state);
        }
        drop(state);
        self.changed.notify_all();
        match outlet {
            Some(outlet) if self.has_failed() => outlet.leave(),
            Some(outlet) => announcement.iter().chain(&reply).for_each(|it| send(&outlet, it)),
            None => {}
        }
    }

    /// Handles a complete message, and returns the reply to send, if any.
    fn deliver(&self, state: &mut State, from: Member, message: Message) -> Option<Message> {
        let link = state.link.as_mut()?;
        match message {
            Message::State { view, standing } => match link.merge.standing(from, &view, standing) {
                Next::Wait => None,
                Next::Synced => {
                    self.commit(state);
                    None
                }
                Next::SendTree(leader) => {
                    (link.me == Some(leader)).then(|| Message::Tree(state.tree.clone()))
                }
            },
            Message::Address(address) => {
                link.addresses.insert(from.node, address);
                state.counters.note_members();
                None
            }
            Message::Again { view } => {
                (view == link.merge.view()).then(|| change_view(state, &view)).flatten()
            }
            Message::Tree(tree) => {
                let digest = Standing::of(&tree).ok()?.digest;
                if link.merge.tree(from, digest) {
                    self.adopt(state, from, tree);
                    self.commit(state);
                }
                None
            }
            Message::Op { ticket, time, op } => {
                let own = link.me == Some(from);
                let answer = if link.merge.synced() {
                    self.apply_delivered(state, &op, Origin { node: from.node, time })
                } else {
                    // Some members are about to adopt another tree. No member applies the
                    // operation, and its sender retries.
                    Answer::Again
                };
                if let Some(link) = state.link.as_mut().filter(|_| own) {
                    link.answer(ticket, answer);
                }
                None
            }
        }
    }

    fn apply_delivered(&self, state: &mut State, op: &Op, origin: Origin) -> Answer {
        let result = self.apply(state, op, origin);
        let reload = result.is_ok()
            && writes_conf(op)
            && confsync::sync(state.tree.file(CONF).unwrap_or_default(), &self.setup.corosync_conf);
        Answer::Done { result, reload }
    }

    fn adopt(&self, state: &mut State, from: Member, tree: Tree) {
        if state.tree == tree {
            return;
        }
        tracing::info!(
            "[dcdb] notice: adopting the tree of node {} (version = {})",
            from.node,
            tree.version
        );
        state.tree = tree;
        state.counters.note_all();
        // `save` logs and records an error.
        let _ = self.save(&state.tree);
    }

    /// Updates the local corosync.conf after a merge, without reloading corosync.
    fn commit(&self, state: &mut State) {
        tracing::info!("[dcdb] notice: all data is up to date");
        confsync::sync(state.tree.file(CONF).unwrap_or_default(), &self.setup.corosync_conf);
    }

    fn create_missing_ids(&self) {
        let mut state = self.state();
        loop {
            let may_create = state.link.as_ref().is_some_and(Link::may_create_id);
            if may_create && cluster_id::is_missing(&state.tree) {
                let create = || cluster_id::create(|op| self.submit_to_group(op));
                if let Err(errno) = MutexGuard::unlocked(&mut state, create) {
                    tracing::warn!("[dcdb] notice: cluster-id was not created: {errno}");
                }
            }
            self.changed.wait(&mut state);
        }
    }

    /// Requests a new merge whenever one times out. After a very short interruption, corosync was
    /// observed to notify only this member, so the others never send their state.
    fn retry_stalled_merges(&self) {
        let mut state = self.state();
        loop {
            let Some((view, outlet)) = state.link.as_ref().and_then(Link::merging) else {
                self.changed.wait(&mut state);
                continue;
            };
            let still_merging = |state: &mut State| {
                state.link.as_ref().and_then(Link::merging).is_some_and(|(now, _)| now == view)
            };
            if self.changed.wait_while_for(&mut state, still_merging, MERGE).timed_out() {
                // An error means that the connection is lost, which also ends this membership.
                let _ = MutexGuard::unlocked(&mut state, || outlet.send(&Message::Again { view }));
            }
        }
    }
}

fn send(outlet: &Outlet, message: &Message) {
    if let Err(error) = outlet.send(message) {
        tracing::warn!("[dcdb] crit: sending to the group failed: {error}");
    }
}

fn writes_conf(op: &Op) -> bool {
    match op {
        Op::Create { path } | Op::Write { path, .. } | Op::Truncate { path, .. } => path == CONF,
        Op::Rename { to, .. } => to == CONF,
        Op::Mkdir { .. } | Op::Remove { .. } | Op::Touch { .. } | Op::Unlock { .. } => false,
    }
}

/// Queries corosync for quorum. After a merge, the result applies to the current membership,
/// because members can only send their states after corosync has recounted the quorum votes.
fn query_quorum(state: &mut MutexGuard<'_, State>) {
    let quorate = MutexGuard::unlocked(state, group::quorate);
    set_quorum(state, quorate);
}

fn set_quorum(state: &mut State, quorate: bool) {
    let Some(link) = state.link.as_mut() else { return };
    link.confirmed = link.merge.synced();
    if link.quorum != quorate {
        let what = if quorate { "has" } else { "missing" };
        tracing::info!("[status] notice: node {what} quorum");
        link.quorum = quorate;
        state.counters.note_members();
    }
}

fn leave(state: &mut State) {
    let Some(link) = state.link.as_mut().filter(|link| link.me.is_some()) else { return };
    tracing::error!("[dcdb] crit: the connection to the group is lost");
    (link.me, link.outlet) = (None, None);
    link.merge.start(&[]);
    link.partial = Reassembly::default();
    for answer in link.waiting.values_mut().filter(|answer| answer.is_none()) {
        *answer = Some(Answer::Lost);
    }
    state.counters.note_members();
}

/// Starts the merge for a new membership, and returns this member's state message.
#[allow(clippy::cognitive_complexity, reason = "the lint counts the branches in tracing's macros")]
fn change_view(state: &mut State, view: &[Member]) -> Option<Message> {
    let link = state.link.as_mut()?;
    let nodes: Vec<u32> = view.iter().map(|member| member.node).collect();
    tracing::info!("[dcdb] notice: members: {nodes:?}");
    link.merge.start(view);
    link.confirmed = false;
    state.counters.note_members();
    let standing = match Standing::of(&state.tree) {
        Ok(standing) => standing,
        Err(error) => {
            tracing::error!("[dcdb] crit: the tree cannot be encoded: {error}");
            return None;
        }
    };
    Some(Message::State { view: link.merge.view(), standing })
}

#[cfg(test)]
mod tests;
