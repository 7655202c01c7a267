//! When the repair of a manual edit ends another change, and when it ends itself.

use super::*;

/// A change that waits for approval, and whose only stage has this action on n1.
fn repair(action: Action) -> OpenChange {
    let actions = [(host("n1"), vec![action])].into();
    let stage = Stage { group: BTreeMap::new(), actions, ..stage(5, Course::Local) };
    OpenChange { stages: vec![stage], ..change(0) }
}

fn unapproved(change: &OpenChange, hosts: &Hosts) -> Next {
    advance(change, AdvanceContext { need: Some(Need::Manual), ..usual(hosts) })
}

/// All hosts run version 4, and /etc/pve has this version or no file.
fn rejecting(version: Option<u64>) -> Hosts {
    let mut hosts = hosts(4, None);
    for view in hosts.values_mut() {
        view.running_file = view.pmxcfs_file.take();
        view.pmxcfs_file = version.map(|version| FileView::from(&conf(version)));
    }
    hosts
}

#[test]
fn a_deleted_file_ends_a_waiting_change() {
    assert_eq!(unapproved(&change(0), &rejecting(None)), superseded(SupersededBy::ConfigReplaced));
}

#[test]
fn a_restore_ends_when_the_file_is_edited_again() {
    let rejected = Some(conf(3).digest);
    let change = repair(Action::RestoreLocalConfig { rejected, unmanaged: true });
    assert_eq!(unapproved(&change, &rejecting(Some(3))), Next::Ask(Need::Manual));
    for hosts in [rejecting(Some(2)), rejecting(None), hosts(3, None)] {
        assert_eq!(unapproved(&change, &hosts), superseded(SupersededBy::FaultChanged));
    }
}

#[test]
fn a_rejoin_ends_when_the_member_returns_by_itself() {
    let change = repair(Action::RejoinCluster { generation: None });
    let mut hosts = hosts(4, None);
    assert_eq!(unapproved(&change, &hosts), superseded(SupersededBy::FaultChanged));
    let view = hosts.get_mut(&host("n1")).unwrap();
    (view.quorate, view.pmxcfs_writable) = (false, false);
    assert_eq!(unapproved(&change, &hosts), Next::Ask(Need::Manual));
}
