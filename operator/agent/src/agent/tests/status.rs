//! What the status reports, and when it is published.

use pvecm_core::pve::guest_needs::GuestReport;

use super::*;
use crate::components::status::build::status;

const VERIFY_AFTER: Duration = Duration::from_secs(15);

fn agent() -> Agent {
    agent_on(&FakeHost::fresh(), "n1", empty_ledger())
}

/// Delivers a PveHost with this status, as the watch would.
fn deliver(agent: &mut Agent, status: Option<PveHostStatus>) {
    let mut host = PveHost::new("n1", PveHostSpec::default());
    host.status = status;
    agent.on_api(ApiUpdate::Host(Box::new(host)));
}

#[tokio::test(start_paused = true)]
async fn republishes_only_a_status_that_the_api_server_has_lost() {
    let mut agent = agent();
    let (out, mut published) = watch::channel(None);
    deliver(&mut agent, None);
    agent.report(&out, None);
    let status = published.borrow_and_update().clone().unwrap();
    // The operator's fields and a different order do not count as a difference.
    let mut shown = status.clone();
    shown.conditions.reverse();
    shown.clusters.push(pvecm_crds::host::ServedCluster::default());
    shown
        .conditions
        .push(Condition { type_: kind::CONNECTED.to_owned(), ..shown.conditions[0].clone() });
    deliver(&mut agent, Some(shown));
    tokio::time::advance(VERIFY_AFTER).await;
    agent.report(&out, None);
    assert!(!published.has_changed().unwrap());

    let older = PveHostStatus { hostname: Some("before".to_owned()), ..status };
    for lost in [None, Some(older)] {
        deliver(&mut agent, lost.clone());
        agent.report(&out, None);
        assert!(!published.has_changed().unwrap(), "the watch may be late");
        // The operator's writes to the object do not postpone the check.
        tokio::time::advance(VERIFY_AFTER / 2).await;
        deliver(&mut agent, lost);
        tokio::time::advance(VERIFY_AFTER / 2).await;
        agent.report(&out, None);
        assert!(published.has_changed().unwrap());
        published.mark_unchanged();
    }
}

#[test]
fn reports_an_upgrade_without_an_agent_restart() {
    let fake = FakeHost::fresh();
    let mut agent = agent_on(&fake, "n1", empty_ledger());
    let mut reported = || {
        agent.step().unwrap();
        let status = status(&agent.env.state, &agent.env.identity, None);
        (status.corosync_version.unwrap(), status.corosync_features.unwrap())
    };
    assert_eq!(reported(), ("3".to_owned(), vec![]));
    fake.world().upgrades += 1;
    assert_eq!(reported(), ("4".to_owned(), vec!["enforce_encryption".to_owned()]));
}

#[test]
fn the_timer_notices_a_new_interface_address() {
    let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
    let mut agent = settled(&fake);
    let interface = "net0".to_owned();
    let cidr = "10.50.0.202/24".to_owned();
    fake.world().nics.push(InterfaceAddress { interface, cidr });
    assert!(agent.on_timer().unwrap());
}

#[test]
fn notices_and_reports_a_stopped_sshd() {
    let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
    let mut agent = settled(&fake);
    let reported = || status(&observe(&fake.host()), &Identity::default(), None);
    assert!(!reported().lacks_ssh);
    fake.world().inject(Fault::NoSshListener);
    assert!(agent.on_timer().unwrap());
    assert!(reported().lacks_ssh);
}

#[test]
fn a_refused_root_login_is_noticed_by_the_timer_and_reaches_the_planner() {
    let fake = FakeHost::fresh();
    let mut agent = settled(&fake);
    agent.on_api(ApiUpdate::Host(Box::new(PveHost::new("n1", PveHostSpec::default()))));
    let refusal =
        pvecm_core::situation::join_requirements::root_login_refusal("permitrootlogin no\n");
    fake.world().root_login_refusal.clone_from(&refusal);
    assert!(agent.on_timer().unwrap());
    agent.observe().unwrap();
    let (out, published) = watch::channel(None);
    agent.report(&out, None);
    let mut host = PveHost::new("n1", PveHostSpec::default());
    host.status.clone_from(&published.borrow());
    let view = pvecm_crds::convert::host_view(&host, (true, jiff::Timestamp::UNIX_EPOCH), "", None);
    assert_eq!(view.unwrap().fitness.root_login_refusal, refusal.map(|it| it.to_string()));
}

/// A name that two hosts resolve differently is reported. A name that does not resolve is harmless.
#[test]
fn notices_and_reports_a_mismatched_node_name() {
    let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
    let nodes = [("n1", "10.0.0.1"), ("n2", "10.0.0.2"), ("n3", "10.0.0.3")];
    let nodes = nodes.map(|(name, own)| (name.to_owned(), own.parse().unwrap()));
    fake.world().node_addresses = nodes.into();
    let mut agent = settled(&fake);
    let resolved = [("n1", &["10.0.0.9"][..]), ("n2", &["10.0.0.9"]), ("n3", &[])];
    let resolved = resolved.map(|(name, reported)| {
        (name.to_owned(), reported.iter().map(|address| address.parse().unwrap()).collect())
    });
    fake.world().resolved = resolved.into();
    assert!(agent.on_timer().unwrap());
    let reported = status(&observe(&fake.host()), &Identity::default(), None);
    let stray: Vec<_> = reported.stray_names.iter().map(|stray| stray.name.as_str()).collect();
    assert_eq!(stray, ["n2"]);
    assert_eq!(reported.name_addresses, Some(vec!["10.0.0.9".to_owned()]));
}

#[tokio::test(start_paused = true)]
async fn reports_a_manual_separation_until_the_cluster_releases_the_host() {
    let mut agent = agent();
    let peers = [("n2".to_owned(), "10.0.0.2".parse().unwrap())].into();
    agent.ledger_file.change(|ledger| ledger.node_addresses = peers).unwrap();
    let (out, published) = watch::channel(None);
    let mut is_reported = |cluster| {
        deliver(&mut agent, Some(PveHostStatus { cluster, ..PveHostStatus::default() }));
        step(&mut agent);
        agent.report(&out, None);
        let status = published.borrow().clone().unwrap();
        status.features.contains(&"FormerMember".to_owned())
    };
    assert!(is_reported(Some(pvecm_crds::host::HostCluster::default())));
    is_reported(None);
    assert!(agent.ledger_file.ledger().node_addresses.is_empty());
}

#[tokio::test(start_paused = true)]
async fn an_authkey_that_cannot_be_read_is_not_given_up() {
    let fake = FakeHost::fresh();
    fake.world().disk.insert(DiskFile::Authkey, b"key".to_vec());
    let report_of_new_agent = |stored: Option<PveHostStatus>| {
        let mut agent = agent_on(&fake, "n1", empty_ledger());
        let (out, published) = watch::channel(None);
        deliver(&mut agent, stored);
        agent.observe().unwrap();
        agent.report(&out, None);
        published.borrow().clone().unwrap()
    };
    let before = report_of_new_agent(None);
    assert!(before.authkey.is_some());
    fake.world().inject(Fault::Unreadable(DiskFile::Authkey));
    assert_eq!(report_of_new_agent(Some(before.clone())).authkey, before.authkey);
    fake.world().clear(Fault::Unreadable(DiskFile::Authkey));
    fake.world().disk.remove(&DiskFile::Authkey);
    assert_eq!(report_of_new_agent(Some(before)).authkey, None);
}

#[test]
fn a_corosync_conf_that_cannot_be_read_is_not_missing() {
    let fake = FakeHost::fresh();
    fake.world().inject(Fault::Unreadable(DiskFile::Conf));
    let file = observe(&fake.host()).disk_conf;
    assert!(file.is_some_and(|file| file.config().is_none()));
}

#[tokio::test]
async fn the_operator_learns_of_a_long_task_and_of_its_end() {
    let (fake, mut agent) = member(TEXT);
    for (running, reported) in [(["aptupdate", "vzdump"], &["vzdump"][..]), (["qmstart"; 2], &[])] {
        fake.world().processes.tasks = running.map(str::to_owned).into();
        step(&mut agent);
        let tasks = pvecm_crds::convert::host_health(&published(&mut agent)).long_tasks;
        assert_eq!(tasks.iter().map(|task| task.kind).collect::<Vec<_>>(), reported);
    }
}

/// A node also reports the guests of the nodes that it misses.
#[test]
fn the_status_of_one_of_64_nodes_with_20_000_guests_fits_the_api_server() {
    let node = |n| format!("node {{\n name: n{n}\n nodeid: {n}\n ring0_addr: 10.0.0.{n}\n }}\n");
    let nodes: String = (1..=64).map(node).collect();
    let start = TEXT.split_once("nodelist").unwrap().0;
    let fake = FakeHost::member(&format!("{start}nodelist {{\n{nodes}}}\n"));
    let guests = (999_000_000..999_020_000).map(|id| (id, format!("n{}", id % 64 + 1)));
    fake.world().other_guests.extend(guests);
    let mut agent = agent_on(&fake, "n1", empty_ledger());
    agent.observe().unwrap();
    let mut status = status(&agent.env.state, &agent.env.identity, None);
    assert!(status.missing.iter().map(|node| node.guests.len()).sum::<usize>() > 19_000);

    // The table of guests is bounded, and this is the largest one.
    let ids: Vec<i32> = (999_000_000..).take(GuestReport::MOST_GUESTS).collect();
    let need = json!({"kind": "Bridge", "name": "", "guests": ids});
    let needs = vec![need; GuestReport::MOST_MENTIONS / GuestReport::MOST_GUESTS + 1];
    let own = json!({"name": "n1", "guests": ids, "containers": ids, "startedByHa": ids,
                     "inBackup": ids, "needs": needs});
    let table = json!({"nodes": [own], "ha": {"frozen": ids}});
    status.health.get_or_insert_default().guest_table = serde_json::from_value(table).unwrap();
    // etcd stores 1.5 MiB, which has to include the list of the fields' owners.
    let bytes = json!(status).to_string().len();
    assert!(bytes < 1 << 20, "{bytes}");
}
