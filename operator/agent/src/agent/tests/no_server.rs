//! The agent of a host that is not enrolled.

use pvecm_core::health::host::DiskSpace;
use pvecm_core::node::boot_check::Idle;

use super::*;
use crate::ports::Notification;
use crate::testing::Database;

fn without_server(fake: &FakeHost) -> Agent {
    agent_on(fake, "n1", empty_ledger()).without_server()
}

/// Runs the loop for two minutes, and returns all notifications.
async fn notified(fake: &FakeHost, agent: &mut Agent) -> Vec<Notification> {
    for _ in 0..60 {
        step(agent);
        published(agent);
        tokio::time::advance(REST).await;
    }
    fake.world().health.notified.clone()
}

#[tokio::test(start_paused = true)]
async fn neither_reloads_nor_starts_corosync() {
    let (fake, _) = member(TEXT);
    let newer = TEXT.replace("config_version: 1", "config_version: 2").into_bytes();
    fake.world().disk.insert(DiskFile::Conf, newer.clone());
    fake.world().pmxcfs_conf = Some(newer);
    let mut agent = without_server(&fake);
    notified(&fake, &mut agent).await;
    assert!(agent.env.state.missed_a_reload());
    assert_eq!(fake.world().reloads, 0);

    fake.world().corosync_runs = false;
    fake.world().idle = Some(Idle::Outrun { theirs: 9, mine: 2 });
    notified(&fake, &mut agent).await;
    assert_eq!(fake.world().gate_asked, 0);
}

#[tokio::test(start_paused = true)]
async fn announces_a_link_once_and_advises_a_command_that_needs_no_server() {
    let (fake, _) = member(TEXT);
    fake.world().others = [node(2), node(3)].into();
    fake.world().links.insert((node(3), link(1)), false);
    let sent = notified(&fake, &mut without_server(&fake)).await;
    let [Notification { subject, body, .. }] = &sent[..] else { panic!("{sent:?}") };
    assert!(subject.starts_with("prod: ") && body.contains("Link 1 "), "{sent:?}");
    assert!(body.ends_with("run `pvecmctl doctor` there.\n"), "{body}");
}

#[tokio::test(start_paused = true)]
async fn a_host_in_no_cluster_announces_its_own_problem_if_it_has_pmxcfs() {
    let fake = FakeHost::fresh();
    fake.world().health.disk = Some(DiskSpace { size: 1 << 30, free: 0 });
    let mut agent = without_server(&fake);
    assert!(notified(&fake, &mut agent).await.is_empty(), "a witness sends nothing");
    fake.world().history.database = Some(Database::default());
    let sent = notified(&fake, &mut agent).await;
    assert!(matches!(&sent[..], [it] if it.subject.starts_with("n1: ")), "{sent:?}");
}

#[test]
fn the_package_and_the_unit_name_the_marker() {
    let marker = crate::host::no_server::MARKER;
    assert!(include_str!("../../../debian/postinst").contains(&format!("touch {marker}\n")));
    let condition = format!("ConditionPathExists=|{marker}\n");
    assert!(include_str!("../../../debian/pvecm-agent.service").contains(&condition));
}
