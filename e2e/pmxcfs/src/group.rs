//! The connections to corosync: process group, quorum service and running configuration.
//!
//! This module runs the threads that wait for corosync, and reconnects them. They send all events
//! into one channel, because libcpg's order must be preserved and its callbacks must not call the
//! library. Messages are not interpreted here.

use std::collections::BTreeMap;
use std::sync::mpsc::Sender;
use std::sync::{Arc, OnceLock};
use std::thread::{self, sleep};
use std::time::Duration;

use parking_lot::Mutex;
use rust_corosync::{CsError, DispatchFlags, NodeId, TrackFlags, cmap, cpg, quorum};

use crate::merge::Member;
use crate::wire::Message;

/// The name that the real pmxcfs joins, with its terminating zero. The agent asks for its members.
/// The messages differ, so the stand-in must never run in a cluster with the real pmxcfs.
const GROUP: &str = "pve_dcdb_v1\0";
/// The delay between attempts to connect to corosync.
const RETRY: Duration = Duration::from_millis(200);
/// The cmap prefixes that `.members` needs: the cluster's name, version and nodes.
const PREFIXES: [&str; 2] = ["totem.c", "nodelist.node."];
/// The time allowed for all change notifications of a reload to arrive.
const SETTLE: Duration = Duration::from_millis(20);
/// The delay between attempts to send while corosync is busy with a membership change.
const BUSY: Duration = Duration::from_millis(2);

/// A notification from corosync.
#[derive(Debug)]
pub enum Event {
    /// This process is in the group, as `me`.
    Joined { me: Member, sender: Outlet },
    /// The members of the group changed.
    View(Vec<Member>),
    /// A fragment of a message.
    Piece { from: Member, bytes: Vec<u8> },
    /// The connection to the group was lost.
    Left,
    /// Quorum may have changed. [`quorate`] returns the current value.
    Quorum,
    /// The running configuration, read again.
    Runtime(Runtime),
}

/// corosync's running configuration, as far as `.members` shows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Runtime {
    pub name: String,
    pub version: u64,
    /// Names by node id.
    pub nodes: BTreeMap<u32, String>,
}

/// The callbacks of rust-corosync are plain functions, so they need a global to send events.
static EVENTS: OnceLock<Sender<Event>> = OnceLock::new();

fn emit(event: Event) {
    if let Some(events) = EVENTS.get() {
        // Sending only fails while the process is exiting.
        let _ = events.send(event);
    }
}

/// Starts the threads; once per process.
pub fn connect(events: Sender<Event>) {
    if EVENTS.set(events).is_err() {
        return;
    }
    thread::spawn(|| {
        reconnect_forever(|| {
            let result = group_session();
            emit(Event::Left);
            result
        });
    });
    thread::spawn(|| {
        reconnect_forever(|| {
            let result = quorum_session();
            emit(Event::Quorum);
            result
        });
    });
    thread::spawn(|| {
        let mut last = Runtime::default();
        reconnect_forever(|| runtime_session(&mut last));
    });
}

fn reconnect_forever(mut session: impl FnMut() -> Result<(), CsError>) {
    loop {
        if let Err(error) = session() {
            tracing::debug!("cannot reach corosync: {error}");
        }
        sleep(RETRY);
    }
}

/// Sends messages to the group.
#[derive(Clone)]
pub struct Outlet {
    handle: cpg::Handle,
    /// The number of the last message. It is locked while sending, so that fragments of two
    /// messages do not interleave.
    number: Arc<Mutex<u32>>,
}

impl std::fmt::Debug for Outlet {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Outlet").field("number", &self.number).finish_non_exhaustive()
    }
}

impl Outlet {
    /// Leaves the group for good.
    pub fn leave(&self) {
        while cpg::leave(&self.handle, GROUP) == Err(CsError::CsErrTryAgain) {
            sleep(BUSY);
        }
    }

    /// Sends a message to all members, including this one. An error means that the connection is
    /// lost.
    pub fn send(&self, message: &Message) -> Result<(), CsError> {
        let mut number = self.number.lock();
        *number = number.wrapping_add(1);
        let pieces = message.pieces(*number).map_err(|_| CsError::CsErrInvalidParam)?;
        for piece in pieces {
            while let Err(error) =
                cpg::mcast_joined(&self.handle, cpg::Guarantee::TypeAgreed, &piece)
            {
                if error != CsError::CsErrTryAgain {
                    return Err(error);
                }
                sleep(BUSY);
            }
        }
        Ok(())
    }
}

fn group_session() -> Result<(), CsError> {
    let model = cpg::ModelData::ModelV1(cpg::Model1Data {
        flags: cpg::Model1Flags::None,
        deliver_fn: Some(|_, _, node, pid, bytes, _| {
            let from = Member { node: node.into(), pid };
            emit(Event::Piece { from, bytes: bytes.to_vec() });
        }),
        confchg_fn: Some(|_, _, members, _, _| {
            let view = members.iter().map(|at| Member { node: at.nodeid.into(), pid: at.pid });
            emit(Event::View(view.collect()));
        }),
        totem_confchg_fn: None,
    });
    let handle = cpg::initialize(&model, 0)?;
    let me = Member { node: cpg::local_get(&handle)?.into(), pid: std::process::id() };
    let sender = Outlet { handle: handle.clone(), number: Arc::default() };
    emit(Event::Joined { me, sender });
    while let Err(error) = cpg::join(&handle, GROUP) {
        if error != CsError::CsErrTryAgain {
            return Err(error);
        }
        sleep(BUSY);
    }
    cpg::dispatch(&handle, DispatchFlags::Blocking)
}

fn quorum_session() -> Result<(), CsError> {
    let model = quorum::ModelData::ModelV1(quorum::Model1Data {
        flags: quorum::Model1Flags::None,
        quorum_notification_fn: Some(|_, _, _, _: Vec<NodeId>| emit(Event::Quorum)),
        nodelist_notification_fn: None,
    });
    let (handle, _) = quorum::initialize(&model, 0)?;
    quorum::trackstart(&handle, TrackFlags::Changes)?;
    emit(Event::Quorum);
    quorum::dispatch(&handle, DispatchFlags::Blocking)
}

/// Whether this partition has quorum now. Returns false if corosync is unreachable.
pub fn quorate() -> bool {
    let model = quorum::ModelData::ModelV1(quorum::Model1Data {
        flags: quorum::Model1Flags::None,
        quorum_notification_fn: None,
        nodelist_notification_fn: None,
    });
    quorum::initialize(&model, 0)
        .and_then(|(handle, _)| quorum::getquorate(&handle))
        .unwrap_or(false)
}

/// Reads the configuration, and rereads it after each change notification. It does not poll,
/// because a key that is read while a reload deletes it stays in cmap.
fn runtime_session(last: &mut Runtime) -> Result<(), CsError> {
    let handle = cmap::initialize(cmap::Map::Icmap)?;
    let all_changes = || {
        cmap::TrackType::ADD
            | cmap::TrackType::MODIFY
            | cmap::TrackType::DELETE
            | cmap::TrackType::PREFIX
    };
    let no_callback = cmap::NotifyCallback { notify_fn: None };
    for prefix in PREFIXES {
        cmap::track_add(&handle, prefix, all_changes(), &no_callback, 0)?;
    }
    loop {
        let runtime = read_runtime(&handle)?;
        if runtime != *last {
            last.clone_from(&runtime);
            emit(Event::Runtime(runtime));
        }
        cmap::dispatch(&handle, DispatchFlags::One)?;
        // A reload sends one notification per key.
        sleep(SETTLE);
        match cmap::dispatch(&handle, DispatchFlags::All) {
            Ok(()) | Err(CsError::CsErrTryAgain) => {}
            Err(error) => return Err(error),
        }
    }
}

fn read_runtime(handle: &cmap::Handle) -> Result<Runtime, CsError> {
    // Use an iterator, because `cmap::get` in rust-corosync fails on strings longer than 15
    // characters.
    let read = |prefix: &str| -> Result<BTreeMap<String, cmap::CmapIter>, CsError> {
        let values = cmap::CmapIterStart::new(handle, prefix)?;
        Ok(values.into_iter().map(|value| (value.key_name().to_owned(), value)).collect())
    };
    let [totem, list] = PREFIXES.map(read);
    let totem = totem?;
    let list = list?;
    let mut runtime = Runtime {
        name: text(totem.get("totem.cluster_name")),
        version: number(totem.get("totem.config_version")),
        nodes: BTreeMap::new(),
    };
    for index in 0.. {
        let key = |name: &str| list.get(&format!("nodelist.node.{index}.{name}"));
        // A cluster need not have link 0. Its address names only a node that has no `name`.
        let Some(name) = key("name").or_else(|| key("ring0_addr")) else { break };
        let id = u32::try_from(number(key("nodeid"))).unwrap_or_default();
        runtime.nodes.insert(id, text(Some(name)));
    }
    Ok(runtime)
}

fn text(value: Option<&cmap::CmapIter>) -> String {
    match value.map(cmap::CmapIter::data) {
        Some(cmap::Data::String(text)) => text.trim_end_matches('\0').to_owned(),
        _ => String::new(),
    }
}

fn number(value: Option<&cmap::CmapIter>) -> u64 {
    match value.map(cmap::CmapIter::data) {
        Some(cmap::Data::UInt64(number)) => *number,
        Some(cmap::Data::UInt32(number)) => (*number).into(),
        _ => 0,
    }
}
