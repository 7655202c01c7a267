//! Recovery from a permanent loss of quorum: corosync's expected votes are lowered to those of the
//! survivors.
//!
//! corosync passes the new value to all members of its partition. It lasts until the next reload,
//! or until a node joins that expects more votes (facts/corosync.md 9.2). Every survivor sets it,
//! so each one first checks that the nodes declared dead are unreachable. Each one also reverts it
//! with a reload if quorum does not follow. Once there is quorum, [`crate::agent`] manages the
//! value.
//!
//! The votes of a QDevice are not expected either. Its daemon is stopped first, because without a
//! vote it exits and systemd restarts it in a loop. The unit stays enabled, so that restoring the
//! votes also brings the daemon back.

use std::collections::BTreeSet;

use pvecm_core::ids::NodeId;
use pvecm_core::kinds::recover::host::Recovery;
use pvecm_core::node::precheck::parent_is_on_disk;

use crate::host::observe::observe;
use crate::host::operations::expect_nodelist_votes;
use crate::ports::{Host, Unit};
use crate::stage::error::{ActionError, StageError, not_started};
use crate::stage::task::{Task, wait};

/// Lowers the expected votes to those of the survivors. Waits until this host is quorate and
/// /etc/pve is writable, so that the shorter nodelist can be written.
pub async fn lower(
    host: &Host,
    task: &Task<'_>,
    votes: u32,
    dead: &BTreeSet<NodeId>,
) -> Result<(), ActionError> {
    let recovery = Recovery::new(&task.pending.stage, dead).map_err(not_started)?;
    let parent = task.pending.expects.as_ref();
    let observed = observe(host);
    parent_is_on_disk(parent, &observed).map_err(not_started)?;
    recovery.may_lower(votes, &observed).map_err(not_started)?;
    if observed.device_enabled {
        host.services.stop(Unit::Qdevice).await.map_err(not_started)?;
    }
    let lowered = match host.corosync.set_expected_votes(votes) {
        Ok(()) => wait(host, task, |observed| recovery.has_quorum(parent, observed)).await,
        Err(error) => Err(StageError::VotesNotLowered(error)),
    };
    let Err(why) = lowered else { return Ok(()) };
    Err(ActionError::after(why, "restoring the expected votes", expect_nodelist_votes(host).await))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use pvecm_core::change::{Action, ConfText, Course, Parent, Risk, Stage};
    use pvecm_core::ids::{ChangeNumber, ConfigVersion};
    use pvecm_core::node::ledger::Pending;
    use pvecm_core::protocol::Attempt;

    use super::*;
    use crate::host::encryption::SealingKey;
    use crate::ports::{Clock as _, Votes};
    use crate::testing::{Device, FakeHost, Fault, MemoryStore};

    fn node(id: u32) -> NodeId {
        NodeId::try_from(id).unwrap()
    }

    fn list(nodes: u32) -> ConfText {
        let node =
            |n: u32| format!("node {{\n name: n{n}\n nodeid: {n}\n ring0_addr: 10.0.0.{n}\n }}\n");
        let all: String = (1..=nodes).map(node).collect();
        let text = format!(
            "totem {{\n version: 2\n cluster_name: prod\n config_version: 7\n}}\nnodelist \
             {{\n{all}}}\nquorum {{\n provider: corosync_votequorum\n}}\n"
        );
        ConfText::new(ConfigVersion(7), text)
    }

    /// The only survivor of a three-node cluster.
    fn survivor() -> FakeHost {
        let fake = FakeHost::member(&list(3).text);
        let mut world = fake.world();
        world.votes = Some(Votes { expected: 3, total: 1, needed: 2 });
        world.listed_votes = 3;
        world.links = [2, 3].map(|n| ((node(n), 0.try_into().unwrap()), false)).into();
        drop(world);
        fake
    }

    async fn lowered(fake: &FakeHost) -> Result<(), ActionError> {
        let config = list(3);
        let expects = Some(Parent { version: config.version, digest: config.digest });
        let dead: BTreeSet<_> = [2, 3].map(node).into();
        let lower = Action::SetExpectedVotes { votes: 1, dead: dead.clone() };
        let stage = Stage {
            summary: String::new(),
            risk: Risk::Recovery,
            course: Course::Local,
            group: BTreeMap::new(),
            joining: BTreeMap::new(),
            config,
            back: None,
            actions: [("n1".parse().unwrap(), vec![lower])].into(),
            probes: Vec::new(),
            limits: BTreeMap::new(),
            confirm_timeout_secs: 5,
        };
        let pending = Pending {
            attempt: Attempt { change: ChangeNumber(1), stage: 1, attempt: 1 },
            stage,
            expects,
            parent: None,
            datacenter: None,
            daemon: None,
            had_authkey: true,
            claim: pvecm_core::node::ledger::ClaimFacts::default(),
            keys: None,
            record: None,
            recorded_at: fake.now(),
        };
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let pinned = BTreeMap::new();
        let task = Task {
            pending: &pending,
            key: &key,
            sealed: None,
            certificate: None,
            pinned: &pinned,
            deadline_ms: 5_000,
            turn: None,
        };
        lower_it(fake, &task, &dead).await
    }

    async fn lower_it(
        fake: &FakeHost,
        task: &Task<'_>,
        dead: &BTreeSet<NodeId>,
    ) -> Result<(), ActionError> {
        lower(&fake.host(), task, 1, dead).await
    }

    #[tokio::test]
    async fn survivor_regains_quorum_and_a_retry_succeeds() {
        let fake = survivor();
        for _ in 0..2 {
            lowered(&fake).await.unwrap();
            assert_eq!(fake.world().votes.unwrap().expected, 1);
        }
        assert_eq!(fake.world().reloads, 0);
    }

    /// A dead node that is powered on during the recovery could be in two quorate partitions.
    #[tokio::test]
    async fn refuses_when_a_dead_node_is_reachable() {
        let faults: [fn(&FakeHost); 2] = [
            |fake| fake.world().others.extend([node(2)]),
            |fake| {
                let key = (node(3), 0.try_into().unwrap());
                fake.world().links.insert(key, true);
            },
        ];
        for fault in faults {
            let fake = survivor();
            fault(&fake);
            let refused = lowered(&fake).await;
            let Err(ActionError::NotStarted(why)) = &refused else { panic!("{refused:?}") };
            let why = why.to_string();
            assert!(why.contains("declared dead"), "{why}");
            assert_eq!(fake.world().votes.unwrap().expected, 3);
        }
    }

    /// The membership must be exactly the survivors, or two partitions could become quorate.
    #[tokio::test]
    async fn refuses_when_the_membership_has_an_unexpected_node() {
        let fake = survivor();
        fake.world().others.extend([node(4)]);
        let refused = lowered(&fake).await;
        let Err(ActionError::NotStarted(why)) = &refused else { panic!("{refused:?}") };
        assert!(why.to_string().contains("check node 4"), "{why}");
    }

    #[tokio::test]
    async fn refuses_when_quorate_or_when_the_votes_differ() {
        for (votes, expected) in [
            (Votes { expected: 2, total: 1, needed: 1 }, "quorate partition"),
            (Votes { expected: 3, total: 2, needed: 2 }, "counts 2 votes"),
        ] {
            let fake = survivor();
            fake.world().votes = Some(votes);
            let refused = lowered(&fake).await;
            let Err(ActionError::NotStarted(why)) = &refused else { panic!("{refused:?}") };
            assert!(why.to_string().contains(expected), "{why}");
            assert_eq!(fake.world().votes, Some(votes));
        }
    }

    /// Without a vote, the daemon would exit and restart in a loop. It stays enabled, so that it
    /// returns with the votes.
    #[tokio::test]
    async fn stops_the_qdevice_daemon_but_keeps_it_enabled() {
        let fake = survivor();
        fake.world().device = Device::voting();
        lowered(&fake).await.unwrap();
        let world = fake.world();
        assert!(!world.device.runs && world.device.enabled.contains(&Unit::Qdevice));
    }

    /// A two-node member that booted alone waits for its peer. A reload would not make it wait
    /// again.
    #[tokio::test]
    async fn rollback_with_two_node_restarts_corosync() {
        let fake = survivor();
        fake.world().cmap.insert("quorum.two_node".to_owned(), "1".to_owned());
        fake.world().inject(Fault::ReadOnly);
        let failed = lowered(&fake).await;
        assert!(matches!(failed, Err(ActionError::RolledBack(_))), "{failed:?}");
        let world = fake.world();
        assert_eq!((world.started, world.corosync_runs), (Some(2), true));
        assert_eq!(world.votes, Some(Votes { expected: 3, total: 1, needed: 2 }));
    }

    /// If the votes stayed lowered with the old nodelist, a single node could become quorate.
    #[tokio::test]
    async fn restores_the_expected_votes_when_etc_pve_stays_read_only() {
        let fake = survivor();
        fake.world().inject(Fault::ReadOnly);
        let failed = lowered(&fake).await;
        assert!(matches!(failed, Err(ActionError::RolledBack(_))), "{failed:?}");
        assert_eq!(fake.world().votes.unwrap().expected, 3);
    }
}
