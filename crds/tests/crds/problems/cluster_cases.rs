//! The faults that show in corosync.conf or in a comparison of the hosts' reports.

use pvecm_core::health::trials::Function;
use pvecm_core::health::{Code, Outages, PathTest};
use pvecm_core::ids::{ConfigVersion, Fingerprint};
use pvecm_core::net::link_quality::{Large, LinkClass};
use pvecm_core::plan::drift::HostDrift;
use pvecm_core::pve::ha::{DisarmObstacle, HaState};
use pvecm_core::pve::history::paths::Item;
use pvecm_core::situation::observed::Absence;
use pvecm_core::situation::qdevice::DeviceView;

use super::cluster::{Cluster, file, host_name, standalone};
use super::{Case, id, link};

pub const TABLES: &[&[Case<Cluster>]] =
    &[MEMBERSHIP, QUORUM, AGREEMENT, LINKS, QDEVICE, HA, RISKS, TRIALS, GUESTS, QUOTES];

#[test]
fn a_next_step_begins_with_what_it_needs() {
    let next = |cluster: &Cluster, code| {
        cluster.problems().into_iter().find(|it| it.code == code).unwrap().next
    };
    let mut without_quorum = Cluster::running(3);
    without_quorum.report(1, |host| host.lose(Item::Guest(100)));
    assert!(!next(&without_quorum, Code::GuestChangesLost).starts_with("first"));
    (1..=3).for_each(|number| without_quorum.form_partition(&[number]));
    assert!(next(&without_quorum, Code::GuestChangesLost).starts_with("first bring quorum back"));

    let mut changing = Cluster::running(3);
    changing.scope.is_changing = true;
    changing.host(3).running_version = Some(ConfigVersion(6));
    assert!(next(&changing, Code::ConfigNotLoaded).starts_with("wait while the running change"));

    let mut full = Cluster::running(3);
    full.report(3, |host| host.set_free_mib(16));
    full.host(3).disk_file = Some(file(full.text.replace("secauth: on", "secauth: off")));
    assert!(next(&full, Code::ConfigDiffers).starts_with("first make the disk of n3 writable"));
}

#[test]
fn guests_on_local_disks_and_warnings_alone_are_no_problem() {
    let mut cluster = Cluster::running(3);
    cluster.add_guest("n1", "scsi0: local:100/a.raw\nnet0: bridge=vmbr0", "");
    cluster.log(1, "corosync", "was not scheduled");
    assert_eq!(cluster.problems(), []);
}

#[test]
fn the_linter_explains_a_loss_of_quorum_that_no_check_does() {
    let mut cluster = Cluster::running(3);
    cluster.replace("quorum {", "quorum {\nexpected_votes: 7");
    lose_quorum(&mut cluster);
    cluster.log(2, "corosync", "of another failure");
    let text = cluster.problems()[0].to_string();
    assert!(text.contains("`expected_votes: 7` needs 4 votes"), "{text}");
    assert!(text.contains("Next: run `pvecm expected 3` on n1"), "{text}");
    assert!(!text.contains("of another failure"), "{text}");
    // Another partition may exist.
    (1..=3).for_each(|number| cluster.form_partition(&[number]));
    assert!(!format!("{:?}", cluster.problems()).contains("pvecm expected"));
}

fn lose_quorum(cluster: &mut Cluster) {
    for view in cluster.observed.hosts.values_mut() {
        (view.quorate, view.pmxcfs_writable) = (false, false);
    }
}

const GUESTS: &[Case<Cluster>] = &[
    (
        Code::NodeOffline,
        "It has guest 100. HA cannot recover guest 100, because a disk",
        |cluster| {
            cluster.isolate_n3(PathTest::Silent);
            cluster.host(3).connected = false;
            cluster.add_guest("n3", "scsi0: local:100/a.raw", "vm: 100\n");
        },
    ),
    (
        Code::NoQuorum,
        "resets n1 about 60 s after the loss of quorum, which stops guest 100",
        |it| {
            lose_quorum(it);
            it.host(1).ha = HaState::Active;
            it.add_guest("n1", "", "vm: 100\n");
        },
    ),
    (Code::GuestCannotStart, "For guest 100, n1 lacks the bridge vmbr7", |cluster| {
        cluster.add_guest("n1", "net0: bridge=vmbr7", "");
    }),
    (Code::GuestCannotStart, "HA may be unable to recover guest 100 if n1 fails", |cluster| {
        cluster.add_guest("n1", "scsi0: local:100/a.raw", "vm: 100\n");
    }),
    (Code::StaleEntry, "runs on no other node, and then run `qm unlock 100` on n1", |cluster| {
        cluster.add_guest("n1", "lock: migrate", "");
    }),
];

const QUOTES: &[Case<Cluster>] = &[(
    Code::LinkFlaps,
    "restarted. corosync on n3 logged 5 times: not scheduled. Next: remove the cause",
    |cluster| {
        let outages = Outages { is_recent: true, count: 5 };
        cluster.health(1).outages.insert((link(1), id(3)), outages);
        cluster.log(2, "corosync", "of a node that is not concerned");
        cluster.log(3, "pmxcfs", "of a daemon that is not concerned");
        cluster.log(3, "corosync", "not scheduled");
    },
)];

const MEMBERSHIP: &[Case<Cluster>] = &[
    (Code::NodeOffline, "n3 is offline", |cluster| {
        cluster.isolate_n3(PathTest::Silent);
        cluster.host(3).connected = false;
    }),
    (Code::NodeAway, "reason is: new board", |cluster| {
        cluster.isolate_n3(PathTest::Silent);
        cluster.host(3).connected = false;
        cluster.host(3).absence = Some(Absence { is_dead: false, because: "new board".to_owned() });
    }),
    (Code::NodeNotConnected, "run `pvecm-agent doctor` on n3", |cluster| {
        cluster.isolate_n3(PathTest::Answers);
        cluster.host(3).connected = false;
    }),
    (Code::NodeNeverJoined, "n3 is in the nodelist but has no cluster configuration", |cluster| {
        cluster.isolate_n3(PathTest::Answers);
        *cluster.host(3) = standalone(3);
    }),
    (Code::NodeCutOff, "n3 is cut off", |cluster| {
        cluster.isolate_n3(PathTest::Silent);
    }),
    (Code::AgentSilent, "The agent on n3 does not report", |cluster| {
        cluster.host(3).connected = false;
    }),
    (Code::AgentSilent, "its package is gone, run `kubectl pvecm host enrol --ssh", |cluster| {
        cluster.host(3).connected = false;
    }),
    (Code::NotEnrolled, "host enrol --ssh n3", |cluster| {
        cluster.observed.hosts.remove(&host_name(3));
    }),
];

const QUORUM: &[Case<Cluster>] = &[
    (Code::Partitioned, "They are [n1, n2] and [n3]", |cluster| {
        cluster.form_partition(&[1, 2]);
        cluster.form_partition(&[3]);
    }),
    (Code::SplitBrain, "[n1, n2] and [n3] each have quorum", |cluster| {
        cluster.form_partition(&[1, 2]);
        cluster.form_partition(&[3]);
        cluster.host(3).quorate = true;
    }),
    (Code::NoQuorum, "The cluster has no quorum", |cluster| {
        for view in cluster.observed.hosts.values_mut() {
            (view.quorate, view.pmxcfs_writable) = (false, false);
        }
    }),
];

const AGREEMENT: &[Case<Cluster>] = &[
    (Code::AuthkeyDiffers, "n3 has another authkey than n1", |cluster| {
        cluster.isolate_n3(PathTest::Answers);
        cluster.host(3).authkey.as_mut().unwrap().fingerprint = Fingerprint::of(b"other");
    }),
    (Code::RunsOldAddresses, "It still has 10.0.1.22", |cluster| {
        let key = "nodelist.node[n2].ring1_addr".to_owned();
        let disk = Some("10.0.1.2".to_owned());
        let running = Some("10.0.1.22".to_owned());
        cluster.host(3).drift.push(HostDrift { key, pmxcfs: disk.clone(), disk, running });
        cluster.host(3).running_version = Some(ConfigVersion(6));
        cluster.break_path(1, [2, 3], PathTest::Answers);
    }),
    (Code::ConfigsDisagree, "n1 and n3 have different corosync.conf files", |cluster| {
        cluster.isolate_n3(PathTest::Answers);
        cluster.form_partition(&[1]);
        cluster.form_partition(&[2]);
        cluster.host(3).disk_file = Some(file(cluster.text.replace("secauth: on", "secauth: off")));
    }),
    (Code::ConfigDiffers, "n3 has its own corosync.conf", |cluster| {
        cluster.host(3).disk_file = Some(file(cluster.text.replace("secauth: on", "secauth: off")));
    }),
    (Code::ConfigNotLoaded, "It runs version 6, and the file has version 7", |cluster| {
        cluster.host(3).running_version = Some(ConfigVersion(6));
    }),
    (Code::ClockOffset, "The clock of n3 is 10 min behind", |cluster| {
        cluster.scope.clocks_ahead.insert(host_name(3), -600);
    }),
];

const LINKS: &[Case<Cluster>] = &[
    (Code::LinkDown, "Link 1 between n1 and n3 is down", |cluster| {
        cluster.break_path(1, [1, 3], PathTest::Silent);
    }),
    (Code::LinkBlocked, "UDP port 5406", |cluster| {
        cluster.break_path(1, [1, 3], PathTest::Answers);
    }),
    (Code::PathMtu, "Packets above 1500 bytes are dropped on link 1", |cluster| {
        cluster.break_path(1, [1, 3], PathTest::OnlySmall(Large { mtu: 9000, passes: Some(1500) }));
    }),
    (Code::WrongPrefix, "set 10.0.1.3/24 in /etc/network/interfaces", |cluster| {
        let addresses = ["10.0.0.3/24", "10.0.1.3/31"];
        cluster.host(3).addresses = addresses.map(|address| address.parse().unwrap()).into();
        cluster.break_path(1, [1, 3], PathTest::Silent);
    }),
    (Code::LinkLossy, "From n1 to n3, 5% of the packets are lost", |cluster| {
        let quality = (LinkClass::Lossy, "5% of the packets are lost".to_owned());
        cluster.health(1).degraded.insert((link(1), id(3)), quality);
    }),
    (Code::LinkSlow, "From n1 to n3, round trips take 12 ms", |cluster| {
        let quality = (LinkClass::Slow, "round trips take 12 ms".to_owned());
        cluster.health(1).degraded.insert((link(1), id(3)), quality);
    }),
    (Code::LinkFlaps, "Link 1 between n1 and n3 went down 5 times", |cluster| {
        cluster.health(1).outages.insert((link(1), id(3)), Outages { is_recent: true, count: 5 });
    }),
];

const QDEVICE: &[Case<Cluster>] = &[
    (Code::QnetdUnreachable, "n2 cannot reach the witness 10.0.9.9", |cluster| {
        *cluster = Cluster::with_qdevice();
        (cluster.host(2).device.unreachable, cluster.host(2).device.casts) = (true, false);
    }),
    (Code::QdeviceNoCertificate, "n2 has no certificate", |cluster| {
        *cluster = Cluster::with_qdevice();
        cluster.host(2).device = DeviceView::default();
    }),
    (Code::QdeviceStopped, "stopped or disabled on n2", |cluster| {
        *cluster = Cluster::with_qdevice();
        (cluster.host(2).device.alive, cluster.host(2).device.casts) = (false, false);
    }),
    (Code::QdeviceNoVote, "gives no vote to n2", |cluster| {
        *cluster = Cluster::with_qdevice();
        cluster.host(2).device.casts = false;
    }),
    (Code::QnetdOnMember, "The QNetd host 10.0.9.9 is the member n2", |cluster| {
        *cluster = Cluster::with_qdevice();
        cluster.host(2).addresses.insert("10.0.9.9/24".parse().unwrap());
    }),
    (Code::QdeviceLeftover, "corosync-qdevice is enabled on n2", |cluster| {
        cluster.host(2).device.enabled = true;
    }),
];

const HA: &[Case<Cluster>] = &[
    (Code::HaWithoutMaster, "systemctl restart pve-ha-crm", |cluster| {
        for view in cluster.observed.hosts.values_mut() {
            view.fitness.disarm_obstacle = Some(DisarmObstacle::CrmStopped);
        }
    }),
    (
        Code::HaMaintenanceMode,
        "for node in n1 n2 n3; do ha-manager crm-command node-main",
        |cluster| {
            cluster.add_guest("n1", "", "vm: 100\n");
            let ha = &mut cluster.health(1).guests.as_mut().unwrap().ha;
            ha.in_maintenance = ["n1", "n2", "n3"].map(str::to_owned).into();
        },
    ),
    (Code::NodeInHaMaintenance, "node-maintenance disable n2", |cluster| {
        cluster.add_guest("n1", "", "vm: 100\n");
        cluster.health(1).guests.as_mut().unwrap().ha.in_maintenance = ["n2".to_owned()].into();
    }),
    (Code::HaStopped, "ha-manager crm-command arm-ha", |cluster| {
        cluster.add_guest("n1", "", "vm: 100\n");
        cluster.health(1).guests.as_mut().unwrap().ha.has_resources = true;
        for view in cluster.observed.hosts.values_mut() {
            view.ha = HaState::Disarmed;
        }
    }),
    (Code::HaStopped, "HA is stopped on all nodes", |cluster| {
        for number in 1..=3 {
            cluster.report(number, |host| {
                host.inspection.stopped_daemons.push("pve-ha-lrm".to_owned());
            });
        }
    }),
    (Code::ClusterReset, "All nodes were reset by the HA watchdog at about 03:12:20", |cluster| {
        (1..=3).for_each(|number| cluster.report(number, |host| host.end_last_boot("watchdog")));
    }),
    (Code::TimersTooLong, "stalls the cluster for 44 s", |cluster| {
        cluster.replace("totem {", "totem {\ntoken: 20000\ntoken_coefficient: 0");
        cluster.host(2).ha = HaState::Active;
    }),
];

const RISKS: &[Case<Cluster>] = &[
    (Code::NoMargin, "has 4 votes and no QDevice", |cluster| {
        *cluster = Cluster::running(4);
    }),
    (Code::TwoNodeOption, "`two_node: 1`", |cluster| {
        *cluster = Cluster::running(2);
        cluster.replace("quorum {", "quorum {\ntwo_node: 1");
    }),
    (Code::ExpectedVotesSet, "`expected_votes: 5`", |cluster| {
        cluster.replace("quorum {", "quorum {\nexpected_votes: 5");
    }),
    (Code::SingleLink, "Link 0 is the only link", Cluster::remove_link_1),
    (Code::OldTransport, "uses the transport udpu", |cluster| {
        cluster.remove_link_1();
        cluster.replace("secauth: on", "transport: udpu");
    }),
    (Code::SharedInterface, "Link 1 shares its interface with the storage nas", |cluster| {
        let view = cluster.host(2);
        view.cards.insert("eno2".to_owned(), ["10.0.1.2/24".parse().unwrap()].into());
        view.storage_servers.insert("10.0.1.99".parse().unwrap(), "nas".to_owned());
    }),
    (Code::MixedVersions, "3.1.9 on n1 and n2; 3.2.0 on n3", |cluster| {
        cluster.host(3).fitness.corosync_version = Some("3.2.0-pve1".to_owned());
    }),
    (Code::LeftoverDirectory, "/etc/pve/nodes/n9 is left", |cluster| {
        for view in cluster.observed.hosts.values_mut() {
            view.node_directories.leftover.insert("n9".parse().unwrap(), 0);
        }
    }),
    (Code::LeftoverDirectory, "would start twice", |cluster| {
        for view in cluster.observed.hosts.values_mut() {
            view.node_directories.leftover.insert("n9".parse().unwrap(), 2);
        }
    }),
    (Code::LeftoverDirectory, "only if n9 is off permanently", |cluster| {
        for view in cluster.observed.hosts.values_mut() {
            view.node_directories.leftover.insert("n9".parse().unwrap(), 2);
        }
    }),
    (Code::LeftoverDirectory, "Next: run `kubectl pvecm node remove n9 --standalone", |cluster| {
        for view in cluster.observed.hosts.values_mut() {
            view.node_directories.leftover.insert("n9".parse().unwrap(), 2);
        }
        cluster.observed.hosts.insert(host_name(9), standalone(9));
    }),
];

const TRIALS: &[Case<Cluster>] = &[
    (Code::LoginFails, "Migrations from n1 and n3 to n2 fail", |cluster| {
        for number in [1, 3] {
            cluster.report(number, |host| host.fail(2, Function::Login, "Connection closed"));
        }
    }),
    // A known cause replaces the failed trials.
    (Code::SshStopped, "Nothing listens", |cluster| {
        cluster.report(1, |host| host.fail(2, Function::Login, "Connection closed"));
        cluster.report(2, |host| host.state.lacks_ssh = true);
    }),
];
