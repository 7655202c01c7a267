//! Restoring the expected votes.

use pvecm_core::change::StageResult;
use pvecm_core::node::ledger::{BootTime, Lowered};

use super::*;
use crate::ports::Clock as _;

const LIST: &str = "totem {\n  config_version: 7\n}\n";

/// The quorate survivor of three nodes, after the stage that lowered the expected votes ended
/// with `result`.
fn lowered(result: StageResult) -> (FakeHost, Agent) {
    let fake = FakeHost::member(LIST);
    fake.world().votes = Some(Votes { expected: 1, total: 1, needed: 1 });
    fake.world().listed_votes = 3;
    fake.world().cmap =
        (0..3).map(|n| (format!("nodelist.node.{n}.nodeid"), n.to_string())).collect();
    let mut ledger_file = empty_ledger();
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
    (fake.clone(), agent_on(&fake, "n1", ledger_file))
}

/// The dead nodes are still in the nodelist, so two of them could also become quorate.
#[test]
fn restores_the_votes_immediately_after_an_unconfirmed_stage() {
    for result in [StageResult::Refused, StageResult::RolledBack, StageResult::Failed] {
        let (fake, mut agent) = lowered(result);
        step(&mut agent);
        assert_eq!(fake.world().reloads, 1);
        assert_eq!(fake.world().votes.unwrap().expected, 3);
        step(&mut agent);
        assert_eq!(agent.ledger_file.ledger().lowered, None);
    }
}

#[test]
fn waits_a_minute_for_the_next_stage_but_not_across_a_reboot() {
    let (fake, mut agent) = lowered(StageResult::Confirmed);
    fake.world().millis = 59_000;
    step(&mut agent);
    assert_eq!(fake.world().reloads, 0);
    fake.world().millis = 60_000;
    step(&mut agent);
    assert_eq!(fake.world().reloads, 1);
    let (fake, mut agent) = lowered(StageResult::Confirmed);
    let since = BootTime { boot_id: "before".to_owned(), millis: 0 };
    let note = Lowered { change: ChangeNumber(3), since, overdue: false };
    agent.ledger_file.change(|ledger| ledger.lowered = Some(note)).unwrap();
    step(&mut agent);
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
        step(&mut agent);
        assert!(fake.comes(|world| world.started == Some(2)));
        assert_eq!(fake.world().reloads, 0);
        assert_eq!(fake.world().votes.unwrap().needed, 2);
        step(&mut agent);
        assert_eq!(agent.ledger_file.ledger().lowered, None);
    }
}

#[test]
fn restores_nothing_once_the_dead_nodes_are_removed() {
    let (fake, mut agent) = lowered(StageResult::Confirmed);
    fake.world().cmap.retain(|key, _| key.contains("node.0"));
    step(&mut agent);
    assert_eq!((fake.world().reloads, agent.ledger_file.ledger().lowered.clone()), (0, None));
}

/// The agent does not revert an administrator's `pvecm expected`.
#[test]
fn keeps_votes_that_were_lowered_manually() {
    let (fake, mut agent) = lowered(StageResult::Failed);
    agent.ledger_file.change(|ledger| ledger.lowered = None).unwrap();
    step(&mut agent);
    assert_eq!(fake.world().reloads, 0);
}

#[test]
fn a_damaged_file_on_the_disk_is_replaced_before_the_reload() {
    let (fake, mut agent) = lowered(StageResult::Failed);
    fake.world().disk.insert(DiskFile::Conf, LIST.as_bytes()[..12].to_vec());
    step(&mut agent);
    assert_eq!(fake.world().disk[&DiskFile::Conf], LIST.as_bytes());
    assert_eq!(fake.world().running.as_deref(), Some(LIST));
    assert_eq!(fake.world().votes.unwrap().expected, 3);
}

/// A reload refuses some valid files, for example one with another address on an existing link.
#[tokio::test(start_paused = true)]
async fn a_valid_edit_on_the_disk_is_replaced_only_after_a_reload_has_failed() {
    let (fake, mut agent) = lowered(StageResult::Failed);
    fake.world().disk.insert(DiskFile::Conf, TEXT.into());
    fake.world().inject(Fault::ReloadIgnored);
    step(&mut agent);
    assert_eq!(fake.world().disk[&DiskFile::Conf], TEXT.as_bytes());
    tokio::time::advance(Duration::from_secs(5)).await;
    step(&mut agent);
    assert_eq!(fake.world().disk[&DiskFile::Conf], LIST.as_bytes());
    assert_eq!(fake.world().reloads, 2);
}
