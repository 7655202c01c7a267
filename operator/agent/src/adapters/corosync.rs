//! Talks to the running corosync through its client libraries.
//!
//! The `rust_corosync` callbacks are plain functions that run under the crate's own lock. So they
//! only send an event to a channel, and the receiver reads the new state. One thread polls all
//! three connections. It reconnects for as long as the agent runs, because corosync restarts
//! independently.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::os::fd::BorrowedFd;
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use pvecm_core::conf::Transport;
use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::net::link_quality::Pings;
use pvecm_core::node::state::{QDEVICE_MODEL, runs_on};
use rust_corosync::{self as cs, DispatchFlags, TrackFlags, cfg, cmap, cpg, quorum, votequorum};
use tokio::sync::mpsc::UnboundedSender;

use super::command::run;
use super::membership::Membership;
use super::recycled_connection::RecycledConnection;
use crate::ports::CommandError;
use crate::ports::{
    Corosync, CorosyncError, CorosyncEvent, CorosyncView, DeviceState, HostError, Votes,
};

/// knet's counters by node and link.
type Counted = BTreeMap<(NodeId, LinkNumber), Pings>;

/// The default number of samples in knet's latency average.
const PING_PRECISION: u32 = 2048;

const KNET_MTU: &str = "totem.knet_mtu";
/// The MTU in bytes that knet itself assumes for a path that it has not measured.
const SMALLEST_MTU: u32 = 576;
const GROUP: &str = "pvecm";
/// The process group in which pmxcfs replicates its database. It leaves after a failed write.
/// pmxcfs counts the terminating zero as part of the name.
const PMXCFS_GROUP: &str = "pve_dcdb_v1\0";
const ECHO: &[u8] = b"echo";
/// The cmap prefixes that the agent reads: corosync.conf's sections, the effective values, and the
/// members.
const READ: [&str; 6] =
    ["totem.", "nodelist.", "quorum.", "logging.", "runtime.members.", "runtime.config."];
const RECONNECT: Duration = Duration::from_millis(250);
/// How long a query waits for the membership. It is shorter than the deadline of a source, so that
/// corosync does not seem to hang.
const MEMBERS_WITHIN: Duration = Duration::from_secs(2);

const NO_CALLBACKS: cfg::Callbacks = cfg::Callbacks { corosync_cfg_shutdown_callback_fn: None };

const NO_VOTE_CALLBACKS: votequorum::Callbacks = votequorum::Callbacks {
    quorum_notification_fn: None,
    nodelist_notification_fn: None,
    expectedvotes_notification_fn: None,
};

static DELIVERED: AtomicU64 = AtomicU64::new(0);
static EVENTS: OnceLock<UnboundedSender<CorosyncEvent>> = OnceLock::new();
static MEMBERSHIP: Membership = Membership::unknown();
/// A copy of cmap, kept current by change notifications. cmap is iterated only once per connection.
/// If a reload deletes a key while an iterator points to it, the key stays until the next reload,
/// and a stage would wait in vain for it to disappear.
static CMAP: Mutex<Option<Values>> = Mutex::new(None);

fn notify_loop(event: CorosyncEvent) {
    if let Some(events) = EVENTS.get() {
        // The receiver is gone only during shutdown.
        let _ = events.send(event);
    }
}

fn ids(list: impl IntoIterator<Item = cs::NodeId>) -> BTreeSet<NodeId> {
    list.into_iter().filter_map(|id| NodeId::try_from(u32::from(id)).ok()).collect()
}

type Values = Arc<BTreeMap<String, String>>;

/// The connections that other threads use for queries.
#[derive(Default)]
struct Reader {
    icmap: Option<cmap::Handle>,
    stats: Option<RecycledConnection<cmap::Handle, cs::CsError>>,
    /// Unlike `stats` and `cfg`, this connection is not reopened periodically. When it fails,
    /// corosync has exited, so `icmap` is dead too.
    quorum: Option<quorum::Handle>,
    cfg: Option<RecycledConnection<cfg::Handle, cs::CsError>>,
    votes: Option<RecycledConnection<votequorum::Handle, cs::CsError>>,
}

/// The running corosync.
#[derive(Default)]
pub struct RealCorosync {
    reader: Mutex<Reader>,
}

/// A request holds the lock until it ends, because a connection carries only one at a time.
static GROUP_HANDLE: Mutex<Option<cpg::Handle>> = Mutex::new(None);

impl std::fmt::Debug for RealCorosync {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("RealCorosync")
    }
}

/// Starts the thread that listens to corosync and sends its events to `events`. A second call is
/// ignored, because the library's callbacks can only use global state.
pub fn watch(events: UnboundedSender<CorosyncEvent>) {
    if EVENTS.set(events).is_ok() {
        std::thread::spawn(listen);
    }
}

fn listen() -> ! {
    loop {
        if let Ok(connections) = Connections::open() {
            notify_loop(CorosyncEvent::Changed);
            connections.serve();
            *lock(&GROUP_HANDLE) = None;
            MEMBERSHIP.set(Default::default());
            notify_loop(CorosyncEvent::Down);
        }
        std::thread::sleep(RECONNECT);
    }
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Opens a connection or adds a tracker, on one thread at a time. libqb allocates handles without a
/// lock. Two threads can get the same slot, and one tracker then never fires.
fn new_handle<T>(create: impl FnOnce() -> T) -> T {
    static CREATING: Mutex<()> = Mutex::new(());
    let _creating = lock(&CREATING);
    create()
}

struct Connections {
    cmap: cmap::Handle,
    quorum: quorum::Handle,
    group: cpg::Handle,
}

impl Connections {
    fn open() -> cs::Result<Self> {
        let cmap = new_handle(|| cmap::initialize(cmap::Map::Icmap))?;
        // The keys below `config.` signal the start and end of a reload.
        track(&cmap, &[&READ[..], &["config."]].concat(), Purpose::Wake)?;
        let model = quorum::ModelData::ModelV1(quorum::Model1Data {
            flags: quorum::Model1Flags::None,
            quorum_notification_fn: Some(on_quorum),
            nodelist_notification_fn: Some(on_nodelist),
        });
        let (quorum, _) = new_handle(|| quorum::initialize(&model, 0))?;
        quorum::trackstart(&quorum, TrackFlags::Current)?;
        quorum::trackstart(&quorum, TrackFlags::Changes)?;
        let model = cpg::ModelData::ModelV1(cpg::Model1Data {
            flags: cpg::Model1Flags::None,
            deliver_fn: Some(on_message),
            confchg_fn: Some(on_group),
            totem_confchg_fn: Some(on_ring),
        });
        let group = new_handle(|| cpg::initialize(&model, 0))?;
        cpg::join(&group, GROUP)?;
        *lock(&GROUP_HANDLE) = Some(group.clone());
        Ok(Self { cmap, quorum, group })
    }

    /// Dispatches events until a connection breaks.
    fn serve(&self) {
        let Ok(fds) = self.fds() else { return };
        loop {
            let quorum = quorum::dispatch(&self.quorum, DispatchFlags::All);
            let cmap = cmap::dispatch(&self.cmap, DispatchFlags::All);
            let group = cpg::dispatch(&self.group, DispatchFlags::All);
            let broken = |result: cs::Result<()>| {
                !matches!(result, Ok(()) | Err(cs::CsError::CsErrTryAgain))
            };
            if broken(quorum) || broken(cmap) || broken(group) {
                return;
            }
            // SAFETY: the descriptors belong to the handles, which live as long as `self`.
            #[expect(unsafe_code, reason = "the library returns raw file descriptors")]
            let borrowed = fds.map(|fd| unsafe { BorrowedFd::borrow_raw(fd) });
            let mut polled = borrowed.map(|fd| PollFd::new(fd, PollFlags::POLLIN));
            match poll(&mut polled, PollTimeout::NONE) {
                Ok(_) | Err(nix::Error::EINTR) => {}
                Err(_) => return,
            }
        }
    }

    fn fds(&self) -> cs::Result<[i32; 3]> {
        Ok([cmap::fd_get(&self.cmap)?, quorum::fd_get(&self.quorum)?, cpg::fd_get(&self.group)?])
    }
}

/// Why a connection tracks cmap changes.
#[derive(Clone, Copy)]
enum Purpose {
    /// To wake the main loop.
    Wake,
    /// To update [`CMAP`].
    Copy,
}

/// Subscribes to changes of all keys with these prefixes.
///
/// All trackers share one callback. The crate looks callbacks up by tracker handle alone, and two
/// connections can get the same handle. corosync draws handles from `random()`, which it reseeds
/// with the time of day at every membership change. So the purpose is passed as user data, which
/// libcmap keeps per tracker.
fn track(cmap: &cmap::Handle, prefixes: &[&str], purpose: Purpose) -> cs::Result<()> {
    let every = || {
        cmap::TrackType::ADD
            | cmap::TrackType::MODIFY
            | cmap::TrackType::DELETE
            | cmap::TrackType::PREFIX
    };
    let notify = cmap::NotifyCallback { notify_fn: Some(on_value) };
    prefixes.iter().try_for_each(|prefix| {
        new_handle(|| cmap::track_add(cmap, prefix, every(), &notify, purpose as u64))?;
        Ok(())
    })
}

/// The crate passes the old value before the new one, contrary to its signature.
#[expect(clippy::needless_pass_by_value, reason = "the library's signature")]
fn on_value(
    _: &cmap::Handle,
    _: &cmap::TrackHandle,
    event: cmap::TrackType,
    key: &str,
    _old: &cmap::Data,
    new: &cmap::Data,
    purpose: u64,
) {
    if purpose == Purpose::Wake as u64 {
        notify_loop(CorosyncEvent::Changed);
    } else if let Some(values) = lock(&CMAP).as_mut().map(Arc::make_mut) {
        if event.contains(cmap::TrackType::DELETE) {
            values.remove(key);
        } else {
            values.insert(key.to_owned(), text(new));
        }
    }
}

fn on_quorum(_: &quorum::Handle, _: bool, _: quorum::RingId, _: Vec<cs::NodeId>) {
    notify_loop(CorosyncEvent::Changed);
}

#[expect(clippy::needless_pass_by_value, reason = "the library's signature")]
fn on_nodelist(
    _: &quorum::Handle,
    ring: quorum::RingId,
    members: Vec<cs::NodeId>,
    _: Vec<cs::NodeId>,
    _: Vec<cs::NodeId>,
) {
    MEMBERSHIP.set((format!("{}.{:x}", ring.nodeid, ring.seq), ids(members)));
    notify_loop(CorosyncEvent::Changed);
}

fn on_message(_: &cpg::Handle, _: String, from: cs::NodeId, _: u32, bytes: &[u8], _: usize) {
    DELIVERED.fetch_add(1, Ordering::Relaxed);
    if bytes != ECHO
        && let Ok(from) = NodeId::try_from(u32::from(from))
    {
        notify_loop(CorosyncEvent::Message { from, bytes: bytes.to_vec() });
    }
}

fn on_group(
    _: &cpg::Handle,
    _: &str,
    members: Vec<cpg::Address>,
    _: Vec<cpg::Address>,
    _: Vec<cpg::Address>,
) {
    notify_loop(CorosyncEvent::Group(ids(members.into_iter().map(|member| member.nodeid))));
}

fn on_ring(_: &cpg::Handle, _: cpg::RingId, _: Vec<cs::NodeId>) {}

/// Only the iterator can read values above 16 bytes, because the crate's `get` passes no larger
/// buffer.
fn read_all(icmap: &cmap::Handle) -> cs::Result<BTreeMap<String, String>> {
    let mut values = BTreeMap::new();
    for prefix in READ {
        let found = cmap::CmapIterStart::new(icmap, prefix)?.into_iter();
        values.extend(found.map(|entry| (entry.key_name().to_owned(), text(entry.data()))));
    }
    Ok(values)
}

impl Reader {
    fn open() -> cs::Result<Self> {
        let model = quorum::ModelData::ModelV1(quorum::Model1Data {
            flags: quorum::Model1Flags::None,
            quorum_notification_fn: None,
            nodelist_notification_fn: None,
        });
        let icmap = new_handle(|| cmap::initialize(cmap::Map::Icmap))?;
        // Subscribe before reading, so that no change in between is missed.
        track(&icmap, &READ, Purpose::Copy)?;
        let values = read_all(&icmap)?;
        *lock(&CMAP) = Some(Arc::new(values));
        Ok(Self {
            icmap: Some(icmap),
            stats: Some(RecycledConnection::open(|| {
                new_handle(|| cmap::initialize(cmap::Map::Stats))
            })?),
            quorum: Some(new_handle(|| quorum::initialize(&model, 0))?.0),
            cfg: Some(RecycledConnection::open(|| new_handle(|| cfg::initialize(&NO_CALLBACKS)))?),
            votes: RecycledConnection::open(|| {
                new_handle(|| votequorum::initialize(&NO_VOTE_CALLBACKS))
            })
            .ok(),
        })
    }

    /// Returns the current cmap values. corosync queues each notification as it makes the change,
    /// so no earlier change is missed.
    fn values(&self) -> Option<Values> {
        let dispatched = cmap::dispatch(self.icmap.as_ref()?, DispatchFlags::All);
        if !matches!(dispatched, Ok(()) | Err(cs::CsError::CsErrTryAgain)) {
            return None;
        }
        lock(&CMAP).clone().filter(|values| values.contains_key("totem.version"))
    }

    fn links(&self, values: &BTreeMap<String, String>) -> BTreeMap<(NodeId, LinkNumber), bool> {
        let local = self.local();
        let others = configured_links(values).filter(|(node, _)| Some(*node) != local);
        others.map(|(node, link)| ((node, link), self.is_connected(values, node, link))).collect()
    }

    /// Without knet there are no link statistics, so the single link counts as connected to every
    /// member.
    fn is_connected(
        &self,
        values: &BTreeMap<String, String>,
        node: NodeId,
        link: LinkNumber,
    ) -> bool {
        if runs_on(values) != Transport::Knet.to_string() {
            return MEMBERSHIP.contains(node);
        }
        let key = format!("stats.knet.node{node}.link{link}.connected");
        let value = self.stats.as_ref().map(|stats| stats.ask(|stats| cmap::get(stats, &key)));
        matches!(value, Some(Ok(cmap::Data::UInt8(1))))
    }

    fn pings(&self, values: &BTreeMap<String, String>) -> Option<Counted> {
        let stats = self.stats.as_ref()?;
        let get = |key: String| stats.ask(|stats| cmap::get(stats, &key));
        let number = |at: &str, name: &str| match get(format!("{at}.{name}")) {
            Ok(cmap::Data::UInt64(value)) => Some(value),
            Ok(cmap::Data::UInt32(value)) => Some(value.into()),
            Ok(_) | Err(_) => None,
        };
        let counted = |(node, link): (NodeId, LinkNumber)| {
            let at = format!("stats.knet.node{node}.link{link}");
            let small = |name: &str| u32::try_from(number(&at, name)?).ok();
            let precision = values.get(&format!("totem.interface.{link}.knet_ping_precision"));
            let precision = precision.and_then(|text| text.parse().ok()).unwrap_or(PING_PRECISION);
            // knet also counts attempts that its socket refused. All peers of a link share that
            // socket, so an error about an unreachable one can fail a ping to another.
            let unsent = ["tx_ping_errors", "tx_ping_retries"].map(|name| number(&at, name));
            let unsent = unsent.into_iter().flatten().sum();
            let pings = Pings {
                sent: number(&at, "tx_ping_packets")?.saturating_sub(unsent),
                answered: number(&at, "rx_pong_packets")?,
                average_us: small("latency_ave")?,
                samples: small("latency_samples")?.min(precision),
            };
            Some(((node, link), pings))
        };
        Some(configured_links(values).filter_map(counted).collect())
    }

    /// Asks the daemon for the local node ID. The key `nodelist.local_node_pos` can be missing from
    /// one reload to the next.
    fn local(&self) -> Option<NodeId> {
        let id = self.cfg.as_ref()?.ask(cfg::local_get).ok()?;
        NodeId::try_from(u32::from(id)).ok()
    }

    fn votes(&self, members: &BTreeSet<NodeId>) -> Option<Votes> {
        let handle = self.votes.as_ref()?;
        let info = |id: u32| handle.ask(|votes| votequorum::get_info(votes, id.into())).ok();
        let own = info(0)?;
        let device = device(&own);
        // The crate does not expose the library's total.
        let nodes: u32 = members.iter().filter_map(|id| info(id.get())).map(|n| n.node_votes).sum();
        let total = nodes + if device.casts { device.votes } else { 0 };
        Some(Votes { expected: own.highest_expected, total, needed: own.quorum })
    }

    /// Without votequorum there is no QDevice.
    fn device(&self) -> Option<DeviceState> {
        let Some(handle) = &self.votes else { return Some(DeviceState::default()) };
        handle.ask(|votes| votequorum::get_info(votes, 0.into())).ok().as_ref().map(device)
    }
}

/// Sets the QDevice's votes to 0 until the next reload. corosync otherwise adds them to the
/// expected votes, so the survivor of two nodes would still need two votes.
fn clear_qdevice_votes() -> cs::Result<()> {
    let icmap = new_handle(|| cmap::initialize(cmap::Map::Icmap))?;
    match cmap::get(&icmap, QDEVICE_MODEL) {
        Ok(_device) => cmap::set_u32(&icmap, "quorum.device.votes", 0),
        Err(_none) => Ok(()),
    }
}

/// The QDevice's state as this node reports it.
fn device(node: &votequorum::NodeInfo) -> DeviceState {
    type Flags = votequorum::NodeInfoFlags;
    DeviceState {
        registered: node.flags.contains(Flags::VOTEQUORUM_INFO_QDEVICE_REGISTERED),
        alive: node.flags.contains(Flags::VOTEQUORUM_INFO_QDEVICE_ALIVE),
        casts: node.flags.contains(Flags::VOTEQUORUM_INFO_QDEVICE_CAST_VOTE),
        votes: node.qdevice_votes,
    }
}

/// Lists each node's links, from `nodelist.node.N.nodeid` and `ringM_addr`.
fn configured_links(
    values: &BTreeMap<String, String>,
) -> impl Iterator<Item = (NodeId, LinkNumber)> + '_ {
    values.keys().filter_map(|key| {
        let (position, last) = key.strip_prefix("nodelist.node.")?.split_once('.')?;
        let number = last.strip_prefix("ring")?.strip_suffix("_addr")?;
        let node = values.get(&format!("nodelist.node.{position}.nodeid"))?;
        let node = NodeId::try_from(node.parse::<u32>().ok()?).ok()?;
        Some((node, LinkNumber::try_from(number.parse::<u32>().ok()?).ok()?))
    })
}

const PID_FILE: &str = "/run/corosync.pid";

/// Returns corosync's process start time. In `/proc/PID/stat` it is the 20th field after the
/// command name, which may contain any character.
fn started() -> Option<u64> {
    let pid: u32 = std::fs::read_to_string(PID_FILE).ok()?.trim().parse().ok()?;
    let line = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    line.rsplit_once(')')?.1.split_whitespace().nth(19)?.parse().ok()
}

fn text(data: &cmap::Data) -> String {
    match data {
        cmap::Data::Int8(v) => v.to_string(),
        cmap::Data::UInt8(v) => v.to_string(),
        cmap::Data::Int16(v) => v.to_string(),
        cmap::Data::UInt16(v) => v.to_string(),
        cmap::Data::Int32(v) => v.to_string(),
        cmap::Data::UInt32(v) => v.to_string(),
        cmap::Data::Int64(v) => v.to_string(),
        cmap::Data::UInt64(v) => v.to_string(),
        cmap::Data::Float(v) => v.to_string(),
        cmap::Data::Double(v) => v.to_string(),
        cmap::Data::String(v) => v.clone(),
        cmap::Data::Binary(_) | cmap::Data::Unknown => String::new(),
    }
}

impl RealCorosync {
    /// Runs a query on the open connections. Reconnects and retries once, in case corosync was
    /// restarted.
    fn read<T>(&self, query: impl Fn(&Reader) -> Option<T>) -> Option<T> {
        let mut reader = lock(&self.reader);
        if let Some(result) = reader.icmap.is_some().then(|| query(&reader)).flatten() {
            return Some(result);
        }
        *reader = Reader::default();
        *reader = Reader::open().ok()?;
        query(&reader)
    }
}

impl Corosync for RealCorosync {
    fn view(&self) -> Option<CorosyncView> {
        self.read(|reader| {
            let values = reader.values()?;
            let quorate = quorum::getquorate(reader.quorum.as_ref()?).ok()?;
            // A quorate corosync has members, but only a process that watches it receives them.
            let expects_members = quorate && EVENTS.get().is_some();
            let patience = if expects_members { MEMBERS_WITHIN } else { Duration::ZERO };
            let (ring, members) = MEMBERSHIP.get(patience);
            let links = reader.links(&values);
            let votes = reader.votes(&members);
            let device = reader.device()?;
            let started = started();
            let local = reader.local();
            Some(CorosyncView {
                values,
                links,
                quorate,
                ring,
                members,
                local,
                votes,
                device,
                started,
            })
        })
    }

    fn links(&self) -> Option<BTreeMap<(NodeId, LinkNumber), bool>> {
        self.read(|reader| {
            let values = reader.values()?;
            Some(reader.links(&values))
        })
    }

    fn is_connected(&self, node: NodeId, link: LinkNumber) -> bool {
        self.read(|reader| Some(reader.is_connected(&*reader.values()?, node, link))) == Some(true)
    }

    fn pings(&self) -> Counted {
        self.read(|reader| reader.pings(&*reader.values()?)).unwrap_or_default()
    }

    fn device(&self) -> Option<DeviceState> {
        self.read(Reader::device)
    }

    fn pmxcfs_members(&self) -> Option<BTreeSet<NodeId>> {
        // Iterating over the groups would wait forever if corosync exited meanwhile (corosync.md 7.1).
        let members = cpg::membership_get(lock(&GROUP_HANDLE).as_ref()?, PMXCFS_GROUP).ok()?;
        Some(ids(members.into_iter().map(|member| member.nodeid)))
    }

    fn retransmits(&self) -> Option<u64> {
        let reader = lock(&self.reader);
        match reader.stats.as_ref()?.ask(|stats| cmap::get(stats, "stats.srp.mcast_retx")) {
            Ok(cmap::Data::UInt64(count)) => Some(count),
            Ok(_) | Err(_) => None,
        }
    }

    fn send(&self, bytes: &[u8]) -> Result<(), CorosyncError> {
        let group = lock(&GROUP_HANDLE);
        let group = group.as_ref().ok_or(CorosyncError::NotRunning)?;
        cpg::mcast_joined(group, cpg::Guarantee::TypeAgreed, bytes)
            .map_err(|error| CorosyncError::Refused(error.into()))
    }

    fn send_echo(&self) -> Result<(), CorosyncError> {
        self.send(ECHO)
    }

    fn delivered(&self) -> u64 {
        DELIVERED.load(Ordering::Relaxed)
    }

    fn reload(&self) -> Result<(), CorosyncError> {
        let handle =
            new_handle(|| cfg::initialize(&NO_CALLBACKS)).map_err(|_| CorosyncError::NotRunning)?;
        cfg::reload_cnfig(&handle).map_err(|error| CorosyncError::Refused(error.into()))
    }

    fn set_expected_votes(&self, votes: u32) -> Result<(), CorosyncError> {
        clear_qdevice_votes().map_err(|error| CorosyncError::Refused(error.into()))?;
        let handle = new_handle(|| votequorum::initialize(&NO_VOTE_CALLBACKS));
        let handle = handle.map_err(|_| CorosyncError::NotRunning)?;
        votequorum::set_expected(&handle, votes)
            .map_err(|error| CorosyncError::Refused(error.into()))
    }

    fn pause_mtu_discovery(&self) -> Result<(), CorosyncError> {
        let icmap = new_handle(|| cmap::initialize(cmap::Map::Icmap));
        let icmap = icmap.map_err(|_| CorosyncError::NotRunning)?;
        cmap::set_u32(&icmap, KNET_MTU, SMALLEST_MTU)
            .map_err(|error| CorosyncError::Refused(error.into()))
    }

    fn resume_mtu_discovery(&self, configured: Option<u32>) -> Result<(), CorosyncError> {
        let icmap = new_handle(|| cmap::initialize(cmap::Map::Icmap));
        let icmap = icmap.map_err(|_| CorosyncError::NotRunning)?;
        match cmap::get(&icmap, KNET_MTU) {
            Ok(cmap::Data::UInt32(SMALLEST_MTU)) => {}
            Ok(_) | Err(rust_corosync::CsError::CsErrNotExist) => return Ok(()),
            Err(error) => return Err(CorosyncError::Refused(error.into())),
        }
        // The crate cannot delete a key.
        let mut command = Command::new("corosync-cmapctl");
        match configured {
            Some(bytes) => command.args(["-s", KNET_MTU, "u32", &bytes.to_string()]),
            None => command.args(["-d", KNET_MTU]),
        };
        run(command).map_err(|error| CorosyncError::Refused(error.into()))
    }

    fn check(&self, text: &str) -> Result<(), HostError> {
        let mut file = tempfile::NamedTempFile::new()?;
        file.write_all(text.as_bytes())?;
        let mut command = Command::new("corosync");
        command.arg("-c").arg(file.path()).arg("-t");
        let mut result = run(command);
        // corosync names the copy in its errors.
        if let Err(CommandError::Failed { stderr: Some(line), .. }) = &mut result {
            *line = line.replace(&*file.path().to_string_lossy(), "corosync.conf");
        }
        result.map_err(HostError::ConfigRejected)
    }
}
