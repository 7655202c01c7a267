//! The agent's interfaces to its host (ports), implemented for one simulated process.
//!
//! The simulation may kill the process before and after each side effect. Its code then unwinds,
//! but work that it handed to the kernel or to systemd continues.

mod failure;
mod files;
mod guest_files;
mod guests;
mod ha;
mod health;
mod history;
mod orders;
mod qdevice;
mod services;
mod settings;
mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use futures::FutureExt;
use futures::future::BoxFuture;
use pvecm_agent::ports::{
    Arrival, BlockRecord, BootTime, Clock, Corosync, CorosyncError, CorosyncView, DeviceState,
    Disk, DiskFile, Host, HostError, InterfaceAddress, LedgerStore, Network, NetworkPath, NoAnswer,
    PathReport, PathSurvey, Reach, Rejected, Request, Source, Sources, SshTrust, SystemInfo,
    Workers,
};
use pvecm_core::ids::{Digest, LinkNumber, NodeId};
use pvecm_core::net::link_quality::{Measured, Pings};
use pvecm_core::node::boot_check::Held;
use pvecm_core::node::ledger::Ledger;
use pvecm_core::node::root_keys::RootKey;
use pvecm_core::protocol::Attempt;
use pvecm_core::situation::join_requirements::RootLoginRefusal;
use tokio::sync::oneshot;

use self::failure::failure;

pub use files::rename;

use crate::model::settings::{PRINTER, ROUTER, last_byte};
use crate::model::{Crash, Daemon, Mode, Shared, World};
use crate::workload::features::Feature;

/// The host interfaces (ports) of one simulated agent or boot check process.
#[derive(Debug, Clone)]
pub struct Port {
    shared: Shared,
    at: usize,
    pid: u64,
    is_boot_check: bool,
    /// The boot in which the unit for host edits runs, if this is its process.
    unit_of_boot: Option<u64>,
}

impl Port {
    /// Creates the host interfaces of a simulated agent process.
    pub const fn new(shared: Shared, at: usize, pid: u64) -> Self {
        Self { shared, at, pid, is_boot_check: false, unit_of_boot: None }
    }

    /// Marks the simulated process as a boot check, which only copies configurations from other
    /// hosts.
    pub fn for_boot_check(self) -> Self {
        Self { is_boot_check: true, ..self }
    }

    /// Bundles the host interfaces in the form that the agent takes.
    pub fn host(&self) -> Host {
        Host::of(&Arc::new(self.clone()))
    }

    fn inspect<T>(&self, inspect: impl FnOnce(&World) -> T) -> T {
        self.shared.with(|world| inspect(world))
    }

    /// Gives the simulation a chance to kill the simulated process.
    fn may_die(&self) {
        let at = self.at;
        let pid = self.pid;
        let dead = self.shared.with(|world| {
            let chance = world.rates.agent_crash;
            if world.is_running(at, pid) && chance > 0 && world.rng.chance(chance) {
                world.disturb("agent killed inside an effect", at);
                world.kill_process(at, pid);
            }
            if world.is_livelocked() && world.is_running(at, pid) {
                world.broken(format!("the agent on n{} is in a busy loop", at + 1));
                world.kill_process(at, pid);
            }
            !world.is_running(at, pid)
        });
        if dead {
            std::panic::resume_unwind(Box::new(Crash));
        }
    }

    fn effect<T>(&self, act: impl FnOnce(&mut World) -> T) -> T {
        self.may_die();
        let done = self.shared.with(act);
        self.may_die();
        done
    }

    /// Runs work that continues after the simulated process is killed, as long as the host has
    /// power.
    fn detached<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> BoxFuture<'_, T> {
        self.may_die();
        let (answer, answered) = oneshot::channel();
        tokio::spawn(async move {
            // The receiver is gone if the simulated process was killed.
            let _ = answer.send(work.await);
        });
        async move {
            match answered.await {
                Ok(done) => {
                    self.may_die();
                    done
                }
                Err(_) => std::future::pending().await,
            }
        }
        .boxed()
    }
}

async fn wait_ms(millis: u64) {
    tokio::time::sleep(Duration::from_millis(millis)).await;
}

impl Corosync for Port {
    fn view(&self) -> Option<CorosyncView> {
        self.inspect(|world| world.view(self.at))
    }
    fn links(&self) -> Option<BTreeMap<(NodeId, LinkNumber), bool>> {
        self.inspect(|world| world.connected(self.at))
    }
    fn is_connected(&self, node: NodeId, link: LinkNumber) -> bool {
        self.links().is_some_and(|links| links.get(&(node, link)) == Some(&true))
    }
    fn pings(&self) -> BTreeMap<(NodeId, LinkNumber), Pings> {
        BTreeMap::new()
    }
    fn device(&self) -> Option<DeviceState> {
        self.inspect(|world| world.hosts[self.at].daemon.as_ref().map(Daemon::device))
    }
    /// Known only while this host's own pmxcfs is down. One that does not follow is simulated as read-only.
    fn pmxcfs_members(&self) -> Option<BTreeSet<NodeId>> {
        self.inspect(|world| {
            let members = world.cluster_members(self.at).into_iter();
            let ids = members.filter_map(|at| Some(world.hosts[at].daemon.as_ref()?.id));
            // Otherwise a pmxcfs that runs is taken to be in the group.
            let is_needed =
                world.hosts[self.at].mode == Mode::Down || world.features.has(Feature::Divergence);
            is_needed.then(|| ids.collect())
        })
    }
    fn retransmits(&self) -> Option<u64> {
        None
    }
    fn send(&self, bytes: &[u8]) -> Result<(), CorosyncError> {
        self.effect(|world| {
            if world.hosts[self.at].daemon.is_none() {
                return Err(CorosyncError::NotRunning);
            }
            world.send(self.at, bytes);
            Ok(())
        })
    }
    fn send_echo(&self) -> Result<(), CorosyncError> {
        self.effect(|world| world.echo(self.at));
        Ok(())
    }
    fn delivered(&self) -> u64 {
        self.inspect(|world| world.hosts[self.at].stall.echoes)
    }
    fn reload(&self) -> Result<(), CorosyncError> {
        self.effect(|world| world.reload(self.at)).map_err(|why| CorosyncError::Refused(why.into()))
    }
    fn set_expected_votes(&self, votes: u32) -> Result<(), CorosyncError> {
        self.effect(|world| world.expect(self.at, votes))
            .map_err(|why| CorosyncError::Refused(why.into()))
    }
    // The simulated knet has no path MTU discovery.
    fn pause_mtu_discovery(&self) -> Result<(), CorosyncError> {
        Ok(())
    }
    fn resume_mtu_discovery(&self, _: Option<u32>) -> Result<(), CorosyncError> {
        Ok(())
    }
    fn check(&self, text: &str) -> Result<(), HostError> {
        let parsed = self.shared.with(|world| world.parse(text.as_bytes()));
        parsed.config.as_ref().map(|_| ()).map_err(failure)
    }
}

impl Disk for Port {
    fn read(&self, file: DiskFile) -> io::Result<Option<Vec<u8>>> {
        self.inspect(|world| Ok(world.hosts[self.at].disk.get(&file).cloned()))
    }
    fn replace(&self, file: DiskFile, bytes: &[u8]) -> io::Result<()> {
        self.effect(|world| {
            if file == DiskFile::Conf && self.is_boot_check {
                world.watch_refresh(self.at, bytes);
            } else if file == DiskFile::Conf {
                world.check_agent_write(self.at, bytes, "/etc/corosync");
            }
            world.hosts[self.at].disk.insert(file, bytes.to_vec());
        });
        Ok(())
    }
    fn remove(&self, file: DiskFile) -> io::Result<()> {
        self.effect(|world| world.hosts[self.at].disk.remove(&file));
        Ok(())
    }
    fn keep_older_apart(&self, attempt: Attempt) -> io::Result<()> {
        self.effect(|world| world.hosts[self.at].aside.take_if(|(known, _)| *known == attempt));
        Ok(())
    }
    fn keep_rejected(&self, _: Attempt, _: Rejected, _: &[u8]) -> io::Result<()> {
        self.effect(|world| world.record("rejected file kept", self.at));
        Ok(())
    }
    fn set_database_aside(&self, attempt: Attempt) -> io::Result<()> {
        self.effect(|world| {
            world.check_database_replacement(self.at);
            let host = &mut world.hosts[self.at];
            if host.aside.as_ref().is_none_or(|(known, _)| *known != attempt) {
                host.aside = Some((attempt, std::mem::take(&mut host.db)));
            } else {
                host.db = crate::model::Db::default();
            }
        });
        Ok(())
    }
    fn database_stamp(&self) -> io::Result<String> {
        self.inspect(|world| {
            let db = &world.hosts[self.at].db;
            Ok(format!("{} {:?}", db.version, db.guests))
        })
    }
    fn has_database_backup(&self, attempt: Attempt) -> io::Result<bool> {
        self.inspect(|world| {
            Ok(world.hosts[self.at].aside.as_ref().is_some_and(|(known, _)| *known == attempt))
        })
    }
    fn copy_database_aside(&self, attempt: Attempt) -> io::Result<()> {
        self.effect(|world| {
            let host = &mut world.hosts[self.at];
            if host.aside.as_ref().is_none_or(|(known, _)| *known != attempt) {
                host.aside = Some((attempt, host.db.clone()));
            }
        });
        Ok(())
    }
    fn set_corosync_aside(&self, _: Attempt) -> io::Result<()> {
        self.effect(|world| world.hosts[self.at].disk.clear());
        Ok(())
    }
    /// The model keeps no copy of a key.
    fn erase_corosync_keys(&self) -> io::Result<()> {
        Ok(())
    }
    fn erase_cluster_files(&self, _: &str) -> io::Result<()> {
        self.shared.with(|world| world.hosts[self.at].aside.take_if(|(_, db)| db.conf.is_some()));
        Ok(())
    }
    fn bring_database_back(&self, attempt: Attempt) -> io::Result<()> {
        self.effect(|world| {
            let host = &mut world.hosts[self.at];
            if let Some((_, db)) = host.aside.take_if(|(known, _)| *known == attempt) {
                host.db = db;
            }
        });
        Ok(())
    }
}

impl SshTrust for Port {
    fn is_shared(&self) -> bool {
        self.inspect(|world| {
            let host = &world.hosts[self.at];
            !host.db.removed_nodes.contains_key(&host.name)
        })
    }
    fn share(&self, _: Arrival) -> BoxFuture<'_, Result<(), HostError>> {
        let shared = self.shared.clone();
        let at = self.at;
        self.detached(async move {
            wait_ms(1_500).await;
            shared.with(|world| {
                let name = world.hosts[at].name.clone();
                let shared = world.edit_db(at, |db| _ = db.removed_nodes.remove(&name));
                shared.map_err(HostError::Io)
            })
        })
    }
    fn reload_daemons(&self) -> Result<(), HostError> {
        Ok(())
    }
    fn root_key(&self) -> Option<Digest> {
        None
    }
    fn keep_keys(&self, _: &[RootKey]) -> io::Result<()> {
        Ok(())
    }
    fn take_kept_keys(&self) -> io::Result<()> {
        Ok(())
    }
}

impl SystemInfo for Port {
    fn addresses(&self) -> Vec<InterfaceAddress> {
        self.inspect(|world| {
            let entry = |(network, address): (&u8, &String)| InterfaceAddress {
                interface: world.hosts[self.at]
                    .settings
                    .interfaces
                    .get(network)
                    .cloned()
                    .unwrap_or_else(|| format!("eth{network}")),
                cidr: [address, "/24"].concat(),
            };
            world.hosts[self.at].addresses.iter().map(entry).collect()
        })
    }
    fn hostname(&self) -> String {
        self.inspect(|world| world.hosts[self.at].hostname.clone())
    }
    fn resolved(&self, names: &BTreeSet<String>) -> BTreeMap<String, BTreeSet<IpAddr>> {
        names
            .iter()
            .chain([&self.hostname()])
            .filter_map(|name| Some((name.clone(), self.resolve(name)?)))
            .collect()
    }
    fn resolve(&self, name: &str) -> Option<BTreeSet<IpAddr>> {
        self.inspect(|world| world.hosts[self.at].resolve(name).map(|address| [address].into()))
    }
    fn ceph_services(&self) -> BTreeSet<String> {
        BTreeSet::new()
    }
    fn is_qnetd_unreachable(&self, _: SocketAddr) -> bool {
        false
    }
    fn lacks_ssh(&self) -> bool {
        false
    }
    fn root_login_refusal(&self) -> Option<RootLoginRefusal> {
        None
    }
    /// The interface always has a carrier, because simulated network faults happen beyond the
    /// switch port.
    fn has_carrier(&self, _: IpAddr) -> bool {
        true
    }
    fn machine_id(&self) -> Option<String> {
        None
    }
    fn packages_changed(&self) -> Option<SystemTime> {
        Some(SystemTime::UNIX_EPOCH)
    }
    fn package_version(&self, package: &str) -> Option<String> {
        let version = match package {
            "pve-ha-manager" if self.inspect(|world| world.features.has(Feature::Ha)) => "5.2.0",
            "corosync-qdevice" => "3.0.3",
            _ => return None,
        };
        Some(version.to_owned())
    }
    fn corosync_features(&self) -> Option<Vec<String>> {
        Some(Vec::new())
    }
}

impl Network for Port {
    fn survey(&self, ways: &[NetworkPath<'_>], own: &[NetworkPath<'_>]) -> PathSurvey {
        self.inspect(|world| {
            let reached = |path: &NetworkPath<'_>| {
                if [ROUTER, PRINTER].contains(&last_byte(path.address)) {
                    return true;
                }
                let network = world.hosts[self.at].network_of(&path.from.to_string());
                let address = path.address.to_string();
                let other =
                    world.hosts.iter().position(|host| host.network_of(&address) == network);
                network.zip(other).is_some_and(|(network, other)| {
                    world.hosts[other].up && world.network.connects(network, self.at, other)
                })
            };
            let measure = |path: &NetworkPath<'_>| {
                let sound = || Measured { sent: 1, round_trips_us: vec![100], large: None };
                let reach = if reached(path) { Reach::Ping(sound()) } else { Reach::Absent };
                Ok(PathReport { interface: path.nic.to_owned(), reach })
            };
            PathSurvey {
                ways: ways.iter().map(measure).collect(),
                claimed: own.iter().map(|_| Ok(None)).collect(),
            }
        })
    }
    fn answers(&self, at: SocketAddr) -> BoxFuture<'_, Result<(), HostError>> {
        if at == settings::API_SERVER {
            let is_routed = self.inspect(|world| world.hosts[self.at].is_routed());
            return async move { is_routed.then_some(()).ok_or_else(|| failure("no route to host")) }.boxed();
        }
        let answer = self.inspect(|world| world.qnetd_from(self.at).map(|_| ()));
        async move { answer.ok_or_else(|| failure("no answer from QNetd")) }.boxed()
    }
}

impl Clock for Port {
    fn now(&self) -> BootTime {
        self.inspect(|world| BootTime {
            boot_id: world.hosts[self.at].boot.to_string(),
            millis: world.now(),
        })
    }
    fn time(&self) -> jiff::Timestamp {
        self.inspect(World::time)
    }
    fn sleep_ms(&self, millis: u64) -> BoxFuture<'_, ()> {
        wait_ms(millis).boxed()
    }
}

impl Sources for Port {
    fn run(&self, source: Source, request: Request) -> Result<(), NoAnswer> {
        if self.inspect(|world| world.hangs(self.at, source)) {
            return Err(NoAnswer(source));
        }
        request();
        Ok(())
    }
}

impl Workers for Port {
    fn spawn(&self, job: BoxFuture<'static, ()>) {
        let task = tokio::spawn(job);
        let at = self.at;
        let pid = self.pid;
        self.shared.with(|world| match &mut world.hosts[at].agent {
            Some(agent) if agent.pid == pid => agent.owns(task.abort_handle()),
            Some(_) | None => task.abort(),
        });
    }
}

/// Like an agent, the boot check may be killed at each write.
impl BlockRecord for Port {
    fn reason(&self, disk: &[u8]) -> Option<Held> {
        self.inspect(|world| {
            let held = world.hosts[self.at].held.as_ref().filter(|(file, _)| file == disk);
            held.map(|(_, held)| held.clone())
        })
    }
    fn set(&self, disk: &[u8], held: &Held) -> io::Result<()> {
        self.effect(|world| world.hosts[self.at].held = Some((disk.to_vec(), held.clone())));
        Ok(())
    }
    fn lift(&self) -> io::Result<()> {
        self.effect(|world| world.hosts[self.at].held = None);
        Ok(())
    }
    fn keep(&self, _: &[u8]) -> io::Result<()> {
        Ok(())
    }
}

impl LedgerStore for Port {
    fn load(&self) -> io::Result<Option<Vec<u8>>> {
        self.inspect(|world| Ok(world.hosts[self.at].ledger.clone()))
    }
    fn save(&self, bytes: &[u8]) -> io::Result<()> {
        self.effect(|world| {
            world.note("ledger", self.at, String::new);
            let before = world.hosts[self.at].ledger.replace(bytes.to_vec());
            world.watch_ledger(self.at, before.as_deref(), bytes);
            if world.checks.in_steady_state && !notes_a_start(before.as_deref(), bytes) {
                world.checks.host_wrote(self.at);
            }
        });
        Ok(())
    }
}

/// Whether a write to the agent's state file (ledger) changes only the last observed start of
/// corosync. The agent records each start once, even directly after its installation. So it does
/// with the addresses that the host has at that installation.
fn notes_a_start(before: Option<&[u8]>, now: &[u8]) -> bool {
    let read = |bytes: &[u8]| serde_json::from_slice::<Ledger>(bytes).ok();
    let before = before.map_or_else(|| Some(Ledger::default()), read);
    let (Some(mut before), Some(now)) = (before, read(now)) else { return false };
    let start = |ledger: &Ledger| ledger.started.as_ref().map(|s| (s.boot_id.clone(), s.ticks));
    let another = start(&before) != start(&now);
    before.started.clone_from(&now.started);
    let are_first_addresses = before.own_addresses.is_empty() && !now.own_addresses.is_empty();
    if are_first_addresses {
        before.own_addresses.clone_from(&now.own_addresses);
    }
    (another || are_first_addresses) && before == now
}
