//! Keeps corosync-qdevice running if its unit is enabled. A unit that an administrator or a stage
//! has disabled stays off.
//!
//! systemd restarts a corosync-qdevice that crashed, but not one that stopped together with
//! corosync: its unit requires corosync, and nothing starts it again afterwards (measured).

use std::net::SocketAddr;
use std::time::Duration;

use futures::FutureExt;
use pvecm_core::node::state::QDEVICE_MODEL;
use pvecm_crds::host::{HostCertificate, HostDevice};
use tokio::time::Instant;

use crate::agent::{Agent, Work};
use crate::ports::{DeviceState, Host, StoredCertificate, Unit};
use crate::repair::backoff::RetryBackoff;

/// How long the daemon may stay unregistered. systemd restarts it a tenth of a second after a
/// crash.
const ABSENT: Duration = Duration::from_secs(3);
/// How long a registered daemon may send no heartbeat. It sends none for 8 s after its start if the
/// witness is unreachable, and that must not cause a restart (measured).
const NO_HEARTBEAT: Duration = Duration::from_secs(15);

/// The default of `quorum.device.net.port`.
const QNETD_PORT: u16 = 5403;

/// The state of corosync-qdevice's supervision.
#[derive(Debug, Default)]
pub(crate) struct DeviceWatch {
    /// Since when corosync has not seen corosync-qdevice alive.
    missing: Option<Instant>,
    tries: RetryBackoff,
}

impl DeviceWatch {
    /// Resets the state, for example after a stage.
    pub(crate) fn forget(&mut self) {
        *self = Self::default();
    }
}

impl Agent {
    /// Restarts the daemon if corosync expects it and it is not alive.
    pub(crate) fn supervise_qdevice(&mut self) {
        let paused = self.is_paused_for(Work::RestoreQuorum);
        // A recovery from lost quorum has stopped the daemon on purpose, and corosync counts none
        // of its votes.
        let rests = paused || self.ledger_file.ledger().lowered.is_some();
        let device = self.enabled_qdevice().filter(|device| !rests && !device.alive);
        let Some(device) = device else { return self.device.forget() };
        let patience = if device.registered { NO_HEARTBEAT } else { ABSENT };
        let since = *self.device.missing.get_or_insert_with(Instant::now);
        if since.elapsed() >= patience {
            self.device.tries.again(&self.host, "corosync-qdevice", |host| restart(host).boxed());
        }
    }

    /// Returns the QDevice's state, if one is configured and enabled.
    fn enabled_qdevice(&self) -> Option<DeviceState> {
        let corosync = self.observed.corosync.as_ref().filter(|_| self.observed.device_enabled)?;
        corosync.values.contains_key(QDEVICE_MODEL).then_some(corosync.device)
    }

    /// The address of QNetd in the running configuration, unless it is given as a host name.
    fn qnetd_address(&self) -> Option<SocketAddr> {
        let values = &self.observed.corosync.as_ref()?.values;
        let host = values.get("quorum.device.net.host")?.parse().ok()?;
        let port = values.get("quorum.device.net.port");
        Some(SocketAddr::new(host, port.map_or(Some(QNETD_PORT), |port| port.parse().ok())?))
    }

    /// Builds `status.device`, if this host has a QDevice.
    pub(crate) fn device_status(&self) -> Option<HostDevice> {
        let (seen, corosync) = (&self.observed, self.observed.corosync.as_ref());
        let certificate = |kept: &StoredCertificate| HostCertificate {
            authority: kept.authority.to_string(),
            generation: i32::try_from(kept.generation).unwrap_or(i32::MAX),
        };
        let device = corosync.map(|corosync| corosync.device).unwrap_or_default();
        let in_use = seen.certificates.in_use.as_ref().filter(|kept| kept.is_issued());
        let laid = seen.certificates.laid.as_ref();
        let open = laid.filter(|laid| !laid.is_issued());
        // corosync-qdevice takes up to two heartbeats of 8 s to notice that the QNetd host has lost
        // power.
        let is_unreachable = |address| self.host.machine.is_qnetd_unreachable(address);
        let unreachable = self.qnetd_address().is_some_and(is_unreachable);
        let status = HostDevice {
            enabled: seen.device_enabled,
            alive: device.alive,
            casts: device.casts,
            unreachable,
            certificate: in_use.map(certificate),
            issued: in_use.and_then(|kept| kept.issued.clone()),
            laid: laid.map(certificate),
            request: open.and_then(|laid| laid.request.clone()),
        };
        (status != HostDevice::default()).then_some(status)
    }
}

/// Stops the daemon first, because starting a hung unit does nothing.
async fn restart(host: Host) -> anyhow::Result<()> {
    let stopped = host.services.stop(Unit::Qdevice).await;
    let started = host.services.start(Unit::Qdevice).await;
    Ok(stopped.and(started)?)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use pvecm_core::change::{Parent, Plan};
    use pvecm_core::ids::{ChangeNumber, ConfigVersion, Digest};
    use pvecm_core::node::ledger::Lowered;
    use pvecm_crds::change::{CertificateFor, PveChangeSpec, PveChangeStatus};
    use pvecm_crds::convert::plan_from_core;
    use pvecm_crds::host::{HostCluster, PveHostStatus};
    use pvecm_crds::reference::ClusterRef;
    use pvecm_crds::{PveChange, PveHost, PveHostSpec};

    use super::*;
    use crate::api::ApiUpdate;
    use crate::encryption::SealingKey;
    use crate::ledger_file::LedgerFile;
    use crate::observe::{Identity, observe};
    use crate::testing::{Device, FakeHost, MemoryStore, certificate};

    const TEXT: &str = "totem {\n  config_version: 1\n}\n";

    /// A member whose daemon votes.
    fn member() -> (FakeHost, Agent) {
        let fake = FakeHost::member(TEXT);
        fake.world().device = Device::voting();
        fake.world().cmap.extend([(QDEVICE_MODEL.to_owned(), "net".to_owned())]);
        let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let own = (Identity::default(), key);
        let mut agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file);
        agent.pve_host = Some(Box::new(PveHost::new("n1", PveHostSpec::default())));
        (fake, agent)
    }

    async fn look(agent: &mut Agent, later: Duration) {
        tokio::time::advance(later).await;
        agent.observed = observe(&agent.host);
        agent.supervise_qdevice();
    }

    /// Polls after `later`, waits for any restart to finish, and returns the number of starts.
    async fn starts_after(fake: &FakeHost, agent: &mut Agent, later: Duration) -> u32 {
        let before = fake.world().device.starts;
        look(agent, later).await;
        if agent.device.tries.is_running() {
            assert!(fake.comes(|world| world.device.starts > before));
            while agent.device.tries.is_running() {
                std::thread::yield_now();
            }
        }
        fake.world().device.starts
    }

    const SECOND: Duration = Duration::from_secs(1);

    /// The daemon stops when corosync restarts, and systemd does not start it again.
    #[tokio::test(start_paused = true)]
    async fn restarts_a_daemon_that_stopped_with_corosync() {
        let (fake, mut agent) = member();
        fake.world().device.stop(Unit::Qdevice);
        assert_eq!(starts_after(&fake, &mut agent, SECOND).await, 0);
        assert_eq!(starts_after(&fake, &mut agent, 2 * SECOND).await, 0);
        assert_eq!(starts_after(&fake, &mut agent, SECOND).await, 1);
        assert!(fake.world().device.runs);
    }

    /// The daemon waits 8 s for an unreachable QNetd. Earlier restarts would keep it from ever
    /// becoming alive.
    #[tokio::test(start_paused = true)]
    async fn waits_fifteen_seconds_for_a_registered_daemon() {
        let (fake, mut agent) = member();
        fake.world().device.runs = false;
        assert_eq!(starts_after(&fake, &mut agent, SECOND).await, 0);
        assert_eq!(starts_after(&fake, &mut agent, 14 * SECOND).await, 0);
        assert_eq!(starts_after(&fake, &mut agent, SECOND).await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn backs_off_when_restarts_do_not_help() {
        let (fake, mut agent) = member();
        fake.world().device.ends = true;
        fake.world().device.runs = false;
        let mut pauses = Vec::new();
        let mut seconds = 0;
        while pauses.len() < 6 {
            seconds += 1;
            let starts = usize::try_from(starts_after(&fake, &mut agent, SECOND).await).unwrap();
            if starts > pauses.len() {
                pauses.push(seconds);
                seconds = 0;
            }
        }
        assert_eq!(pauses, [16, 10, 20, 40, 60, 60]);
    }

    /// A recovery from lost quorum stopped the daemon. corosync counts none of its votes until the
    /// change is over.
    #[tokio::test(start_paused = true)]
    async fn leaves_the_daemon_stopped_during_a_recovery() {
        let (fake, mut agent) = member();
        fake.world().device.stop(Unit::Qdevice);
        let note =
            Lowered { change: ChangeNumber(1), since: agent.host.clock.now(), overdue: false };
        agent.ledger_file.change(|ledger| ledger.lowered = Some(note)).unwrap();
        assert_eq!(starts_after(&fake, &mut agent, 20 * SECOND).await, 0);
        agent.ledger_file.change(|ledger| ledger.lowered = None).unwrap();
        look(&mut agent, SECOND).await;
        assert_eq!(starts_after(&fake, &mut agent, 3 * SECOND).await, 1);
    }

    /// An administrator turns the daemon off by disabling its unit.
    #[tokio::test(start_paused = true)]
    async fn leaves_the_daemon_stopped_if_disabled_unconfigured_or_paused() {
        for off in [
            |fake: &FakeHost, _: &mut Agent| fake.world().device.enabled.clear(),
            |fake: &FakeHost, _: &mut Agent| fake.world().cmap.clear(),
            |_: &FakeHost, agent: &mut Agent| {
                agent.pve_host.as_mut().unwrap().spec.paused = true;
            },
        ] {
            let (fake, mut agent) = member();
            fake.world().device.stop(Unit::Qdevice);
            off(&fake, &mut agent);
            look(&mut agent, SECOND).await;
            assert_eq!(starts_after(&fake, &mut agent, 60 * SECOND).await, 0);
        }
    }

    #[test]
    fn reports_the_qdevice_only_if_there_is_one() {
        let (fake, mut agent) = member();
        let laid = StoredCertificate {
            issued: None,
            request: Some("request".to_owned()),
            ..certificate(2)
        };
        fake.world().device.installed.laid = Some(laid);
        agent.observed = observe(&agent.host);
        let authority = certificate(1).authority.to_string();
        let expected = HostDevice {
            enabled: true,
            alive: true,
            casts: true,
            unreachable: false,
            certificate: Some(HostCertificate { authority: authority.clone(), generation: 1 }),
            issued: Some("certificate".to_owned()),
            laid: Some(HostCertificate { authority, generation: 2 }),
            request: Some("request".to_owned()),
        };
        assert_eq!(agent.device_status(), Some(expected));
        fake.world().device = Device::default();
        agent.observed = observe(&agent.host);
        assert_eq!(agent.device_status(), None);
    }

    #[test]
    fn an_unreachable_witness_is_reported_while_its_vote_still_counts() {
        let (fake, mut agent) = member();
        fake.world().cmap.extend([("quorum.device.net.host".to_owned(), "192.0.2.9".to_owned())]);
        agent.observed = observe(&agent.host);
        assert!(!agent.device_status().unwrap().unreachable);
        fake.world().device.is_alone = true;
        let status = agent.device_status().unwrap();
        assert!(status.casts && status.unreachable);
    }

    /// A change in which the host installs a certificate, with that certificate if it has been
    /// issued.
    fn changes(certificate: Option<&str>) -> BTreeMap<String, Arc<PveChange>> {
        let stage = serde_json::from_value(serde_json::json!({
            "summary": "", "risk": "Live", "course": "Local", "group": {},
            "config": {"version": 1, "digest": Digest::of(TEXT.as_bytes()), "text": TEXT},
            "actions": {"n1": [{"takeCertificate": {}}]}, "confirmTimeoutSecs": 30,
        }));
        let parent = Parent { version: ConfigVersion(1), digest: Digest::of(TEXT.as_bytes()) };
        let plan = Plan::proposed(Some(parent), 1, String::new(), vec![stage.unwrap()]);
        let cluster_ref = ClusterRef { name: "prod".to_owned(), uid: "uid".to_owned() };
        let plan = plan_from_core(&plan).unwrap();
        let spec = PveChangeSpec { cluster_ref, number: 1, plan, approved: false };
        let passed = |certificate: &str| CertificateFor {
            host: "n1".to_owned(),
            certificate: certificate.to_owned(),
        };
        let status = PveChangeStatus {
            released_stage: 1,
            certificates: certificate.into_iter().map(passed).collect(),
            ..PveChangeStatus::default()
        };
        let mut change = PveChange::new("prod-1", spec);
        change.status = Some(status);
        [("prod-1".to_owned(), Arc::new(change))].into()
    }

    /// Marks the host as managed by the cluster, in the status of its PveHost.
    fn claim(agent: &mut Agent) {
        let cluster = HostCluster {
            name: "prod".to_owned(),
            uid: "uid".to_owned(),
            ..HostCluster::default()
        };
        let status = PveHostStatus { cluster: Some(cluster), ..PveHostStatus::default() };
        agent.pve_host.as_mut().unwrap().status = Some(status);
    }

    /// The witness (the QNetd host) signs asynchronously, and a stage that started without the
    /// certificate would be refused.
    #[test]
    fn waits_for_the_certificate_before_starting_the_stage() {
        let (fake, mut agent) = member();
        let laid = StoredCertificate { issued: None, ..certificate(2) };
        fake.world().device.installed.laid = Some(laid);
        claim(&mut agent);
        agent.look().unwrap();
        agent.wanted(ApiUpdate::Changes(changes(None)));
        agent.step().unwrap();
        assert!(!agent.busy() && agent.ledger_file.ledger().pending.is_none());
        agent.wanted(ApiUpdate::Changes(changes(Some("certificate"))));
        agent.step().unwrap();
        let is_issued = |world: &crate::testing::World| {
            world.device.installed.laid.as_ref().is_some_and(StoredCertificate::is_issued)
        };
        assert!(fake.comes(is_issued));
    }

    /// The operator relays certificates only for open requests, and this host has none.
    #[test]
    fn uses_a_certificate_left_by_an_earlier_change() {
        let (fake, mut agent) = member();
        fake.world().device.installed.laid = Some(certificate(2));
        claim(&mut agent);
        agent.look().unwrap();
        agent.wanted(ApiUpdate::Changes(changes(None)));
        agent.step().unwrap();
        assert!(agent.busy());
    }

    /// corosync sends no event for this, so the timer polls.
    #[test]
    fn notices_qdevice_state_changes() {
        let (fake, mut agent) = member();
        agent.look().unwrap();
        agent.observed.corosync.as_mut().unwrap().links.clear();
        agent.moved();
        let moved = agent.moved();
        fake.world().device.is_alone = true;
        assert!(!moved && agent.moved());
        agent.look().unwrap();
        fake.world().device.enabled.clear();
        assert!(agent.moved());
    }
}
