//! The part of the loop that keeps corosync-qdevice running where it is enabled. Where it is not enabled, a person or a
//! stage wants it off, and it stays off.
//!
//! systemd restarts a corosync-qdevice that crashed, but not one that stopped together with corosync: its unit requires
//! corosync, and nothing starts it again afterwards (measured).

use std::net::SocketAddr;
use std::time::Duration;

use futures::FutureExt;
use pvecm_crds::host::{HostCertificate, HostDevice};
use tokio::time::Instant;

use super::backoff::RetryBackoff;
use super::{Agent, Work};
use crate::ports::{DeviceState, Host, StoredCertificate, Unit};
use crate::stage::qdevice::MODEL;

/// So long none has to have made itself known: systemd needs a tenth of a second after a crash.
const ABSENT: Duration = Duration::from_secs(3);
/// So long one that made itself known has to be silent. It is so for 8 s after its start when the witness does not
/// answer, and that is no reason to start it anew (measured).
const SILENT: Duration = Duration::from_secs(15);

/// The default of `quorum.device.net.port`.
const QNETD_PORT: u16 = 5403;

/// What is remembered of the daemon.
#[derive(Debug, Default)]
pub(super) struct DeviceWatch {
    /// Since when it is not heard.
    missing: Option<Instant>,
    tries: RetryBackoff,
}

impl DeviceWatch {
    /// A stage was at it: what was before does not count.
    pub(super) fn forget(&mut self) {
        *self = Self::default();
    }
}

impl Agent {
    /// Starts the daemon anew where corosync expects it and does not hear it.
    pub(super) fn supervise_qdevice(&mut self) {
        let paused = self.is_paused_for(Work::RestoreQuorum);
        // A recovery has stopped it, and corosync counts none of its votes.
        let rests = paused || self.ledger_file.ledger().lowered.is_some();
        let device = self.wanted_device().filter(|device| !rests && !device.alive);
        let Some(device) = device else { return self.device.forget() };
        let patience = if device.registered { SILENT } else { ABSENT };
        let since = *self.device.missing.get_or_insert_with(Instant::now);
        if since.elapsed() >= patience {
            self.device
                .tries
                .again(&self.host, "corosync-qdevice", |host| begin_anew(host).boxed());
        }
    }

    /// The device as corosync has it, where one is wanted.
    fn wanted_device(&self) -> Option<DeviceState> {
        let corosync = self.observed.corosync.as_ref().filter(|_| self.observed.device_enabled)?;
        corosync.values.contains_key(MODEL).then_some(corosync.device)
    }

    /// The address of QNetd in the running configuration, unless it is given as a host name.
    fn qnetd_address(&self) -> Option<SocketAddr> {
        let values = &self.observed.corosync.as_ref()?.values;
        let host = values.get("quorum.device.net.host")?.parse().ok()?;
        let port = values.get("quorum.device.net.port");
        Some(SocketAddr::new(host, port.map_or(Some(QNETD_PORT), |port| port.parse().ok())?))
    }

    /// This host's part of the device, where it has one.
    pub(super) fn device_status(&self) -> Option<HostDevice> {
        let (seen, corosync) = (&self.observed, self.observed.corosync.as_ref());
        let certificate = |kept: &StoredCertificate| HostCertificate {
            authority: kept.authority.to_string(),
            generation: i32::try_from(kept.generation).unwrap_or(i32::MAX),
        };
        let device = corosync.map(|corosync| corosync.device).unwrap_or_default();
        let in_use = seen.certificates.in_use.as_ref().filter(|kept| kept.is_issued());
        let laid = seen.certificates.laid.as_ref();
        let open = laid.filter(|laid| !laid.is_issued());
        // corosync-qdevice takes up to two heartbeats of 8 s to notice that the witness has lost power.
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

/// One that hangs is not started by a start.
async fn begin_anew(host: Host) -> Result<(), String> {
    let stopped = host.services.stop(Unit::Qdevice).await;
    let started = host.services.start(Unit::Qdevice).await;
    stopped.and(started)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use pvecm_core::change::{Parent, Plan};
    use pvecm_core::ids::{ChangeNumber, ConfigVersion, Digest};
    use pvecm_crds::change::{CertificateFor, PveChangeSpec, PveChangeStatus};
    use pvecm_crds::convert::plan_from_core;
    use pvecm_crds::host::{HostCluster, PveHostStatus};
    use pvecm_crds::reference::ClusterRef;
    use pvecm_crds::{PveChange, PveHost, PveHostSpec};

    use super::*;
    use crate::api::ApiUpdate;
    use crate::encryption::SealingKey;
    use crate::fake::{Device, FakeHost, MemoryStore, certificate};
    use crate::ledger::{LedgerFile, Lowered};
    use crate::observe::{Identity, Observation};

    const TEXT: &str = "totem {\n  config_version: 1\n}\n";

    /// A member whose daemon votes.
    fn member() -> (FakeHost, Agent) {
        let fake = FakeHost::member(TEXT);
        fake.world().device = Device::voting();
        fake.world().cmap.extend([(MODEL.to_owned(), "net".to_owned())]);
        let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let own = (Identity::default(), key);
        let mut agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file);
        agent.pve_host = Some(Box::new(PveHost::new("n1", PveHostSpec::default())));
        (fake, agent)
    }

    async fn look(agent: &mut Agent, later: Duration) {
        tokio::time::advance(later).await;
        agent.observed = Observation::take(&agent.host);
        agent.supervise_qdevice();
    }

    /// A try is over: it goes on in a thread.
    async fn looks_until(fake: &FakeHost, agent: &mut Agent, later: Duration) -> u32 {
        let before = fake.world().device.starts;
        look(agent, later).await;
        if agent.device.tries.goes_on() {
            assert!(fake.comes(|world| world.device.starts > before));
            while agent.device.tries.goes_on() {
                std::thread::yield_now();
            }
        }
        fake.world().device.starts
    }

    const SECOND: Duration = Duration::from_secs(1);

    /// corosync took it along when it was restarted, and systemd leaves it at that.
    #[tokio::test(start_paused = true)]
    async fn a_daemon_that_went_with_corosync_is_started_again_after_seconds() {
        let (fake, mut agent) = member();
        fake.world().device.stop(Unit::Qdevice);
        assert_eq!(looks_until(&fake, &mut agent, SECOND).await, 0);
        assert_eq!(looks_until(&fake, &mut agent, 2 * SECOND).await, 0);
        assert_eq!(looks_until(&fake, &mut agent, SECOND).await, 1);
        assert!(fake.world().device.runs);
    }

    /// For 8 s after its start it waits for a witness that does not answer. Started anew each time it would never be
    /// heard.
    #[tokio::test(start_paused = true)]
    async fn one_that_made_itself_known_has_fifteen_seconds() {
        let (fake, mut agent) = member();
        fake.world().device.runs = false;
        assert_eq!(looks_until(&fake, &mut agent, SECOND).await, 0);
        assert_eq!(looks_until(&fake, &mut agent, 14 * SECOND).await, 0);
        assert_eq!(looks_until(&fake, &mut agent, SECOND).await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn what_does_not_help_is_tried_again_after_longer_and_longer_pauses() {
        let (fake, mut agent) = member();
        fake.world().device.ends = true;
        fake.world().device.runs = false;
        let mut pauses = Vec::new();
        let mut seconds = 0;
        while pauses.len() < 6 {
            seconds += 1;
            let starts = usize::try_from(looks_until(&fake, &mut agent, SECOND).await).unwrap();
            if starts > pauses.len() {
                pauses.push(seconds);
                seconds = 0;
            }
        }
        assert_eq!(pauses, [16, 10, 20, 40, 60, 60]);
    }

    /// A recovery stopped it: corosync counts none of its votes until the change is over.
    #[tokio::test(start_paused = true)]
    async fn one_that_rests_for_a_recovery_is_left_alone_until_the_votes_are_back() {
        let (fake, mut agent) = member();
        fake.world().device.stop(Unit::Qdevice);
        let note =
            Lowered { change: ChangeNumber(1), since: agent.host.clock.now(), overdue: false };
        agent.ledger_file.change(|ledger| ledger.lowered = Some(note)).unwrap();
        assert_eq!(looks_until(&fake, &mut agent, 20 * SECOND).await, 0);
        agent.ledger_file.change(|ledger| ledger.lowered = None).unwrap();
        look(&mut agent, SECOND).await;
        assert_eq!(looks_until(&fake, &mut agent, 3 * SECOND).await, 1);
    }

    /// Whoever wants it off disables it, and is not fought.
    #[tokio::test(start_paused = true)]
    async fn one_that_nobody_wants_stays_off() {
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
            assert_eq!(looks_until(&fake, &mut agent, 60 * SECOND).await, 0);
        }
    }

    #[test]
    fn a_host_tells_of_its_part_and_one_without_tells_nothing() {
        let (fake, mut agent) = member();
        let laid = StoredCertificate {
            issued: None,
            request: Some("request".to_owned()),
            ..certificate(2)
        };
        fake.world().device.lying.laid = Some(laid);
        agent.observed = Observation::take(&agent.host);
        let authority = certificate(1).authority.to_string();
        let told = HostDevice {
            enabled: true,
            alive: true,
            casts: true,
            unreachable: false,
            certificate: Some(HostCertificate { authority: authority.clone(), generation: 1 }),
            issued: Some("certificate".to_owned()),
            laid: Some(HostCertificate { authority, generation: 2 }),
            request: Some("request".to_owned()),
        };
        assert_eq!(agent.device_status(), Some(told));
        fake.world().device = Device::default();
        agent.observed = Observation::take(&agent.host);
        assert_eq!(agent.device_status(), None);
    }

    #[test]
    fn an_unreachable_witness_is_reported_while_its_vote_still_counts() {
        let (fake, mut agent) = member();
        fake.world().cmap.extend([("quorum.device.net.host".to_owned(), "192.0.2.9".to_owned())]);
        agent.observed = Observation::take(&agent.host);
        assert!(!agent.device_status().unwrap().unreachable);
        fake.world().device.is_alone = true;
        let status = agent.device_status().unwrap();
        assert!(status.casts && status.unreachable);
    }

    /// The change of the host's cluster in which it takes a certificate, once that is there.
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

    /// The host obeys the changes of its cluster.
    fn claim(agent: &mut Agent) {
        let cluster = HostCluster {
            name: "prod".to_owned(),
            uid: "uid".to_owned(),
            ..HostCluster::default()
        };
        let status = PveHostStatus { cluster: Some(cluster), ..PveHostStatus::default() };
        agent.pve_host.as_mut().unwrap().status = Some(status);
    }

    /// The witness signs in its own time: a stage that began without would be refused.
    #[test]
    fn a_certificate_is_waited_for_and_comes_with_the_change() {
        let (fake, mut agent) = member();
        let laid = StoredCertificate { issued: None, ..certificate(2) };
        fake.world().device.lying.laid = Some(laid);
        claim(&mut agent);
        agent.look().unwrap();
        agent.wanted(ApiUpdate::Changes(changes(None)));
        agent.step().unwrap();
        assert!(!agent.busy() && agent.ledger_file.ledger().pending.is_none());
        agent.wanted(ApiUpdate::Changes(changes(Some("certificate"))));
        agent.step().unwrap();
        let is_issued = |world: &crate::fake::World| {
            world.device.lying.laid.as_ref().is_some_and(StoredCertificate::is_issued)
        };
        assert!(fake.comes(is_issued));
    }

    /// The operator passes on what is asked for, and this host asks for nothing any more.
    #[test]
    fn one_that_an_earlier_change_left_is_taken_already() {
        let (fake, mut agent) = member();
        fake.world().device.lying.laid = Some(certificate(2));
        claim(&mut agent);
        agent.look().unwrap();
        agent.wanted(ApiUpdate::Changes(changes(None)));
        agent.step().unwrap();
        assert!(agent.busy());
    }

    /// Nothing tells of it: it is looked at.
    #[test]
    fn a_device_that_comes_or_goes_is_noticed() {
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
