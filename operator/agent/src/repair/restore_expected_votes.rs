//! Restores the expected votes after a change that lowered them and then stopped.
//!
//! The stage that lowers them is confirmed as soon as there is quorum, and only the next stage
//! removes the dead nodes from the nodelist. Until then, two of them that boot together could also
//! become quorate. A reload makes corosync count by the nodelist again (facts/corosync.md 9.2), and
//! so does the next stage.

use std::time::Duration;

use futures::FutureExt;
use pvecm_core::ids::ChangeNumber;
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::state::HostState;
use tokio::time::Instant;

use crate::agent::{Agent, Work};
use crate::execute::actions::expected_votes::expect_nodelist_votes;
use crate::ports::{CorosyncView, DiskFile, Host};

/// How long the expected votes stay lowered while the agent waits for the next stage. The operator
/// normally needs a second or two.
const GRACE_MS: u64 = 60_000;
/// The retry interval for a reload that has no effect.
const ASK_AGAIN: Duration = Duration::from_secs(5);

impl Agent {
    /// Restores the expected votes that a change has lowered, even if the operator is gone.
    pub(crate) fn restore_expected_votes(&mut self) -> anyhow::Result<()> {
        let Some(note) = self.ledger_file.ledger().lowered.clone() else { return Ok(()) };
        match is_lowered(&self.observed) {
            None => return Ok(()),
            Some(false) => {
                self.asked_to_expect = None;
                return Ok(self.ledger_file.change(|ledger| ledger.lowered = None)?);
            }
            Some(true) => {}
        }
        let now = self.host.clock.now();
        let is_late =
            now.boot_id != note.since.boot_id || now.millis >= note.since.millis + GRACE_MS;
        let is_due = note.overdue || is_late || self.has_ended(note.change);
        let paused = self.is_paused_for(Work::Other);
        if is_due && !paused {
            self.expect_again(note.change);
        }
        Ok(())
    }

    fn expect_again(&mut self, change: ChangeNumber) {
        if self.asked_to_expect.is_some_and(|asked| asked.elapsed() < ASK_AGAIN) {
            return;
        }
        let has_failed = self.asked_to_expect.replace(Instant::now()).is_some();
        if has_failed || self.observed.disk_conf.as_ref().and_then(ConfFile::config).is_none() {
            self.replace_refused_file();
        }
        if self.observed.corosync.as_ref().is_some_and(CorosyncView::has_two_node) {
            let count = |host: Host| async move { Ok(expect_nodelist_votes(&host).await?) }.boxed();
            return self.recount.again(&self.host, "corosync", count);
        }
        let asked = self.host.corosync.reload();
        tracing::warn!(
            change = change.0,
            ?asked,
            "reloading corosync to restore the expected votes"
        );
    }

    /// Replaces a corosync.conf that corosync refuses with the one in /etc/pve. Only a successful
    /// reload restores the expected votes, and until then the dead nodes could form a second
    /// quorate partition.
    fn replace_refused_file(&self) {
        let Some(cluster) = &self.observed.pmxcfs_conf else { return };
        let disk = self.observed.disk_conf.as_ref();
        if disk == Some(cluster) || cluster.version() < self.observed.running_version() {
            return;
        }
        let written = self.host.disk.replace(DiskFile::Conf, cluster);
        let old = self.observed.disk_conf.as_deref().unwrap_or_default();
        tracing::warn!(
            ?written,
            replaced = %String::from_utf8_lossy(old),
            "replacing /etc/corosync/corosync.conf with the file in /etc/pve to restore the \
             expected votes"
        );
    }
}

/// Whether corosync expects fewer votes than its nodelist has, or a `two_node` member was given
/// quorum on its own. `None` if unknown.
fn is_lowered(seen: &HostState) -> Option<bool> {
    let corosync = seen.corosync.as_ref()?;
    let ids = corosync.values.keys().filter_map(|key| key.strip_suffix(".nodeid"));
    let nodes = ids.filter(|node| node.starts_with("nodelist.node."));
    let votes = nodes.map(|node| match corosync.values.get(&format!("{node}.quorum_votes")) {
        Some(votes) => votes.parse().unwrap_or(0),
        None => 1,
    });
    let listed: u32 = votes.sum();
    let votes = corosync.votes?;
    let is_given = corosync.has_two_node() && corosync.quorate && votes.total < listed;
    Some(votes.expected < listed || is_given)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use pvecm_core::change::StageResult;
    use pvecm_core::node::ledger::Lowered;

    use super::*;
    use crate::encryption::SealingKey;
    use crate::ledger_file::LedgerFile;
    use crate::monitor::link_quality::tests::TEXT;
    use crate::observe::{Identity, observe};
    use crate::ports::{BootTime, Clock as _, Votes};
    use crate::testing::{FakeHost, MemoryStore};

    const LIST: &str = "totem {\n  config_version: 7\n}\n";

    /// The quorate survivor of three nodes, after the stage that lowered the expected votes ended
    /// with `result`.
    fn lowered(result: StageResult) -> (FakeHost, Agent) {
        let fake = FakeHost::member(LIST);
        fake.world().votes = Some(Votes { expected: 1, total: 1, needed: 1 });
        fake.world().listed_votes = 3;
        fake.world().cmap =
            (0..3).map(|n| (format!("nodelist.node.{n}.nodeid"), n.to_string())).collect();
        let mut ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        ledger_file
            .change(|ledger| {
                let since = fake.now();
                ledger.lowered = Some(Lowered {
                    change: ChangeNumber(3),
                    since,
                    overdue: result != StageResult::Confirmed,
                });
            })
            .unwrap();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let own = (Identity::default(), key);
        (fake.clone(), Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file))
    }

    fn step_once(agent: &mut Agent) {
        agent.observed = observe(&agent.host);
        agent.step().unwrap();
    }

    /// The dead nodes are still in the nodelist, so two of them could also become quorate.
    #[test]
    fn restores_the_votes_immediately_after_an_unconfirmed_stage() {
        for result in [StageResult::Refused, StageResult::RolledBack, StageResult::Failed] {
            let (fake, mut agent) = lowered(result);
            step_once(&mut agent);
            assert_eq!(fake.world().reloads, 1);
            assert_eq!(fake.world().votes.unwrap().expected, 3);
            step_once(&mut agent);
            assert_eq!(agent.ledger_file.ledger().lowered, None);
        }
    }

    #[test]
    fn waits_a_minute_for_the_next_stage_but_not_across_a_reboot() {
        let (fake, mut agent) = lowered(StageResult::Confirmed);
        fake.world().millis = 59_000;
        step_once(&mut agent);
        assert_eq!(fake.world().reloads, 0);
        fake.world().millis = 60_000;
        step_once(&mut agent);
        assert_eq!(fake.world().reloads, 1);
        let (fake, mut agent) = lowered(StageResult::Confirmed);
        let since = BootTime { boot_id: "before".to_owned(), millis: 0 };
        let note = Lowered { change: ChangeNumber(3), since, overdue: false };
        agent.ledger_file.change(|ledger| ledger.lowered = Some(note)).unwrap();
        step_once(&mut agent);
        assert_eq!(fake.world().reloads, 1);
    }

    /// With `two_node`, a node keeps quorum once it has it, whatever a reload does to the expected
    /// votes.
    #[test]
    fn restarts_corosync_to_restore_two_node_quorum() {
        for expected in [1, 2] {
            let (fake, mut agent) = lowered(StageResult::Failed);
            let two = (0..2).map(|n| (format!("nodelist.node.{n}.nodeid"), n.to_string()));
            let two_node = ("quorum.two_node".to_owned(), "1".to_owned());
            fake.world().cmap = two.chain([two_node]).collect();
            fake.world().listed_votes = 2;
            fake.world().votes = Some(Votes { expected, total: 1, needed: 1 });
            step_once(&mut agent);
            assert!(fake.comes(|world| world.started == Some(2)));
            assert_eq!(fake.world().reloads, 0);
            assert_eq!(fake.world().votes.unwrap().needed, 2);
            step_once(&mut agent);
            assert_eq!(agent.ledger_file.ledger().lowered, None);
        }
    }

    #[test]
    fn restores_nothing_once_the_dead_nodes_are_removed() {
        let (fake, mut agent) = lowered(StageResult::Confirmed);
        fake.world().cmap.retain(|key, _| key.contains("node.0"));
        step_once(&mut agent);
        assert_eq!((fake.world().reloads, agent.ledger_file.ledger().lowered.clone()), (0, None));
    }

    /// The agent does not revert an administrator's `pvecm expected`.
    #[test]
    fn keeps_votes_that_were_lowered_manually() {
        let (fake, mut agent) = lowered(StageResult::Failed);
        agent.ledger_file.change(|ledger| ledger.lowered = None).unwrap();
        step_once(&mut agent);
        assert_eq!(fake.world().reloads, 0);
    }

    #[test]
    fn a_damaged_file_on_the_disk_is_replaced_before_the_reload() {
        let (fake, mut agent) = lowered(StageResult::Failed);
        fake.world().disk.insert(DiskFile::Conf, LIST.as_bytes()[..12].to_vec());
        step_once(&mut agent);
        assert_eq!(fake.world().disk[&DiskFile::Conf], LIST.as_bytes());
        assert_eq!(fake.world().running.as_deref(), Some(LIST));
        assert_eq!(fake.world().votes.unwrap().expected, 3);
    }

    /// A reload refuses some valid files, for example one with another address on an existing link.
    #[tokio::test(start_paused = true)]
    async fn a_valid_edit_on_the_disk_is_replaced_only_after_a_reload_has_failed() {
        let (fake, mut agent) = lowered(StageResult::Failed);
        fake.world().disk.insert(DiskFile::Conf, TEXT.into());
        fake.world().refuses_reload = true;
        step_once(&mut agent);
        assert_eq!(fake.world().disk[&DiskFile::Conf], TEXT.as_bytes());
        tokio::time::advance(ASK_AGAIN).await;
        step_once(&mut agent);
        assert_eq!(fake.world().disk[&DiskFile::Conf], LIST.as_bytes());
        assert_eq!(fake.world().reloads, 2);
    }
}
