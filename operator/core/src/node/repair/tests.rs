use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::*;
use crate::ids::{ChangeNumber, NodeId};
use crate::node::boot_check::Idle;
use crate::node::ledger::{BootTime, Ledger};
use crate::node::state::{CorosyncView, HostState};

/// A host that owes the lock, and whose changes all have this state.
struct Known(ChangeState);

impl Lookup for Known {
    fn now(&self) -> BootTime {
        BootTime { boot_id: "boot".to_owned(), millis: 0 }
    }
    fn owes_lock(&self) -> bool {
        true
    }
    fn change_state(&self, _: ChangeNumber, _: Option<&str>) -> ChangeState {
        self.0
    }
}

/// The repairs that are due on a host whose corosync was outrun and that has a staged authkey.
fn due(pause: Pause, changes: ChangeState) -> Vec<Repair> {
    let idle = Some(Idle::Outrun { theirs: 9, mine: 1 });
    let situation = Situation {
        me: &"n1".parse().unwrap(),
        state: &HostState { idle, writable: true, ..HostState::default() },
        ledger: &Ledger { laid: Some(ChangeNumber(7)), ..Ledger::default() },
        pause,
        cluster_uid: None,
        agents: &BTreeSet::new(),
        rearm_after: REARM_AFTER,
    };
    let is_due = |repair: &Repair| {
        matches!(verdict(*repair, &situation, &Known(changes)), Verdict::Due { .. })
    };
    Repair::ALL.into_iter().filter(is_due).collect()
}

#[test]
fn a_pause_stops_all_repairs_unless_quorum_may_be_needed_to_reach_the_api_server() {
    let unknown =
        |was_paused, seconds| Pause::Unknown { was_paused, waited: Duration::from_secs(seconds) };
    let all = [Repair::OutdatedConfig, Repair::LeakedLock, Repair::StagedAuthkey];
    for (pause, expected) in [
        (Pause::Active, &all[..]),
        (unknown(false, 0), &all[..]),
        (Pause::Paused, &all[..0]),
        (unknown(true, 29), &all[..0]),
        (unknown(true, 30), &all[..1]),
        (Pause::Unreadable, &all[..1]),
    ] {
        assert_eq!(due(pause, ChangeState::Ended), expected, "{pause:?}");
    }
}

#[test]
fn a_staged_authkey_stays_while_its_change_may_be_open() {
    let is_removed = |changes| due(Pause::Active, changes).contains(&Repair::StagedAuthkey);
    assert!(!is_removed(ChangeState::Open) && !is_removed(ChangeState::Unknown));
    assert!(is_removed(ChangeState::Ended) && is_removed(ChangeState::Missing));
}

/// Without the reload, no recovery could be planned, because no survivor runs the file in /etc/pve.
#[test]
fn survivors_without_quorum_load_a_file_that_none_of_them_runs() {
    let file = Some(b"totem {\n config_version: 8\n}\n".to_vec().into());
    let keys = ["totem.config_version", "runtime.members.2.config_version"];
    let members = [1, 2].map(|id| NodeId::try_from(id).unwrap());
    let corosync = Some(CorosyncView {
        values: Arc::new(keys.map(|key| (key.to_owned(), "7".to_owned())).into()),
        local: Some(members[0]),
        members: members.into(),
        ..CorosyncView::default()
    });
    let pmxcfs_conf = file.clone();
    let disk_conf = file;
    let situation = Situation {
        me: &"n1".parse().unwrap(),
        state: &HostState { corosync, pmxcfs_conf, disk_conf, ..HostState::default() },
        ledger: &Ledger::default(),
        pause: Pause::Active,
        cluster_uid: None,
        agents: &BTreeSet::new(),
        rearm_after: REARM_AFTER,
    };
    let found = verdict(Repair::MissedReload, &situation, &Known(ChangeState::Ended));
    assert_eq!(found, Verdict::Due { after: Duration::from_secs(20) });
}
