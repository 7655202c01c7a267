//! The first precondition that fails is the cause, and a failure brings its evidence.

use std::collections::BTreeSet;

use pvecm_core::health::evidence::quote;
use pvecm_core::health::host::{Program, ProgramFault, failed_trial};
use pvecm_core::health::trials::{Failure, Function, Trial};
use pvecm_core::health::{Code, PathTest, Problem, Severity};
use pvecm_core::ids::ConfigVersion;
use pvecm_core::node::boot_check::Idle;
use pvecm_core::reason::Means;

use super::cluster::{Cluster, file, host_name};
use super::host::{Host, failed_unit};
use super::{corosync_conf, id, link};

#[track_caller]
fn only(problems: Vec<Problem>) -> Problem {
    let faults: Vec<_> = problems.into_iter().filter(|it| it.severity != Severity::Risk).collect();
    <[_; 1]>::try_from(faults).map(|[problem]| problem).unwrap()
}

/// The shell commands in their order, each after its nodes.
fn commands(problem: &Problem) -> Vec<String> {
    let command = |means: &Means| match means {
        Means::Shell { command, nodes } => Some(format!("{}: {command}", nodes.join(","))),
        _other => None,
    };
    problem.steps.iter().filter_map(|step| command(&step.means)).collect()
}

fn lose_names(host: &mut Host) {
    host.install(&corosync_conf(3).replace("10.0.1.", "ring"));
    for name in ["ring1", "ring2", "ring3"] {
        host.inspection.resolved.insert(name.to_owned(), BTreeSet::new());
    }
}

fn stop_corosync(cluster: &mut Cluster, number: u32) {
    let view = cluster.host(number);
    (view.running_version, view.quorate, view.ring) = (None, false, None);
    view.members.clear();
}

#[test]
fn unknown_names_stay_the_cause_after_a_restart_of_corosync() {
    let mut host = Host::healthy();
    lose_names(&mut host);
    let while_running = only(host.problems());
    assert_eq!(while_running.headline, "n1 cannot resolve ring1, ring2 and ring3");

    let mut cluster = Cluster::running(3);
    cluster.form_partition(&[2, 3]);
    stop_corosync(&mut cluster, 1);
    cluster.report(1, |host| {
        lose_names(host);
        host.stop_corosync();
        host.inspection.config_refusal = Some("failed to parse node address".to_owned());
    });
    assert_eq!(only(cluster.problems()).to_string(), while_running.to_string());
}

#[test]
fn a_precondition_that_costs_the_quorum_is_critical() {
    let mut cluster = Cluster::running(3);
    for number in 1..=3 {
        stop_corosync(&mut cluster, number);
        cluster.report(number, |host| {
            lose_names(host);
            host.stop_corosync();
        });
    }
    let found: Vec<_> = cluster.problems().iter().map(|it| (it.code, it.severity)).collect();
    assert_eq!(found, [(Code::RingNameMoved, Severity::Critical); 3]);
}

type Fault = fn(&mut Host);

/// Adds the faults from the last to the first. Each must replace the one before it.
fn assert_order(faults: &[(Code, Fault)]) {
    let mut host = Host::healthy();
    for (code, fault) in faults.iter().rev() {
        fault(&mut host);
        assert_eq!(only(host.problems()).code, *code);
    }
}

#[test]
fn the_first_precondition_of_corosync_that_fails_is_the_cause() {
    assert_order(&[
        (Code::PackageBroken, |host| {
            let fault = ProgramFault::LacksLibrary("libknet.so.1".to_owned());
            host.inspection.program_faults.insert(Program::Corosync, fault);
        }),
        (Code::RingNameMoved, lose_names),
        (Code::AuthkeyMissing, |host| host.state.authkey = None),
        (Code::CorosyncStopped, |host| host.inspection.config_refusal = Some("no".to_owned())),
        (Code::CorosyncOutdated, |host| {
            host.state.idle = Some(Idle::Outrun { theirs: 9, mine: 7 });
        }),
        (Code::CorosyncStopped, |host| _ = host.stop_corosync()),
    ]);
}

#[test]
fn the_first_precondition_of_pmxcfs_that_fails_is_the_cause() {
    assert_order(&[
        (Code::PackageBroken, |host| {
            host.inspection.program_faults.insert(Program::Pmxcfs, ProgramFault::Missing);
        }),
        (Code::DiskReadOnly, |host| host.inspection.is_disk_read_only = true),
        (Code::DiskFull, |host| host.set_free_mib(1)),
        (Code::HostNameUnresolved, |host| host.resolve("n1", "127.0.1.1")),
        (Code::DatabaseDamaged, |host| {
            *host.stop_pmxcfs() = failed_unit("unable to open database");
        }),
        (Code::MountPointNotEmpty, |host| host.inspection.has_files_below_mount = true),
        (Code::PmxcfsStopped, |host| _ = host.stop_pmxcfs()),
    ]);
}

#[test]
fn unknown_mounts_are_no_alarm_but_a_stopped_pmxcfs_names_that_doubt() {
    let mut host = Host::healthy();
    host.inspection.is_mount_unknown = true;
    assert!(host.problems().is_empty());
    host.stop_pmxcfs();
    let problem = only(host.problems());
    assert!(problem.evidence.contains("cannot tell whether"), "{}", problem.evidence);
}

#[test]
fn a_full_disk_explains_a_stopped_corosync_only_if_that_uses_it() {
    let mut host = Host::healthy();
    host.stop_corosync();
    host.set_free_mib(1);
    assert_eq!(host.problems().len(), 2);
    host.inspection.is_disk_shared = true;
    assert_eq!(only(host.problems()).code, Code::DiskFull);
}

#[test]
fn a_failed_unit_brings_its_error_and_those_of_the_units_that_it_needs() {
    let fault = |host: &mut Host| {
        let lrm = host.fail_daemon("pve-ha-lrm", "unable to open watchdog socket");
        lrm.failed_needs
            .insert("watchdog-mux".to_owned(), failed_unit("watchdog open: No such file"));
    };
    let mut cluster = Cluster::running(3);
    (1..=3).for_each(|number| cluster.report(number, fault));
    let found = cluster.problems();
    assert_eq!(found.len(), 3, "HA was not stopped on purpose: {found:?}");
    let expected = "It exited with status 1 and logged: unable to open watchdog socket. It needs \
                    watchdog-mux, which exited with status 1 and logged: watchdog open: No such file.";
    assert!(found[0].evidence.starts_with(expected), "{}", found[0].evidence);
    assert!(found[0].next.starts_with("remove the cause"), "{}", found[0].next);
}

fn login() -> Trial {
    Trial { node: "n2".to_owned(), function: Function::Login, address: [10, 0, 0, 2].into() }
}

#[test]
fn a_failed_login_has_all_that_ssh_printed_and_is_tested_where_it_failed() {
    let printed = "Load key \"/root/.ssh/id_rsa\": error in libcrypto\r\n\
                   root@10.0.0.2: Permission denied (publickey).\r\n";
    let problem = failed_trial("n1", &login(), &Failure::of_ssh(printed), "");
    let expected = "Root's SSH login from n1 to 10.0.0.2 fails: Load key \"/root/.ssh/id_rsa\": error \
                    in libcrypto. root@10.0.0.2: Permission denied (publickey).";
    assert_eq!(problem.evidence, expected);
    assert_eq!(commands(&problem)[0], "n1: pvecm-agent try n2 10.0.0.2 --login");
}

#[test]
fn the_evidence_of_both_ends_is_stored_whole_as_one_line_without_a_command_or_a_secret() {
    let flood: Vec<_> = (0..500).map(|n| format!("{n} `reboot`\u{1b}[2J token=hunter2")).collect();
    let flood = flood.join("\n");
    let problem = failed_trial("n1", &login(), &Failure::of_ssh(&flood), &quote(&flood));
    assert_eq!(pvecm_crds::problem::Problem::from(&problem).evidence, problem.evidence);
    let in_mail = problem.description();
    assert!(!in_mail.contains(['`', '\n', '\u{1b}']) && !in_mail.contains("hunter2"), "{in_mail}");
}

#[test]
fn a_firewall_is_named_only_if_the_tests_of_both_ends_are_answered() {
    let with = |back: Option<PathTest>| {
        let mut cluster = Cluster::running(3);
        cluster.break_path(1, [1, 3], PathTest::Answers);
        cluster.health(3).tests = back.map(|test| ((link(1), id(1)), test)).into_iter().collect();
        let evidence = "no packet arrives on vmbr1".to_owned();
        cluster.health(3).link_evidence.insert((link(1), id(1)), evidence);
        only(cluster.problems())
    };
    assert!(with(Some(PathTest::Answers)).next.starts_with("allow them in the firewall"));
    assert!(with(None).next.starts_with("run `pvecm-agent doctor` on n3. If n3 gets answers too"));
    let one_way = with(Some(PathTest::Silent));
    let expected = "Only one direction works: n1 gets answers from n3, but n3 gets none from n1. On \
                    n3, no packet arrives on vmbr1.";
    assert_eq!((one_way.code, one_way.evidence.as_str()), (Code::LinkDown, expected));
    assert!(!one_way.next.contains("firewall"), "{}", one_way.next);
}

#[test]
fn one_end_alone_does_not_call_a_link_blocked_that_may_work_in_one_direction() {
    let mut cluster = Cluster::running(3);
    cluster.break_path(1, [1, 3], PathTest::Answers);
    cluster.observed.hosts.remove(&host_name(3));
    cluster.scope.has_all_reports = false;
    assert_eq!(only(cluster.problems()).code, Code::LinkBlocked, "a ping needs both directions");
    cluster.scope.answering_only_arp.insert((link(1), id(3)));
    let problem = only(cluster.problems());
    assert_eq!(problem.code, Code::LinkDown);
    assert!(!problem.description().contains("blocked"), "{problem}");
    assert_eq!(commands(&problem), ["n3: pvecm-agent doctor"]);
}

#[test]
fn a_peer_that_answers_at_its_management_address_is_not_offline() {
    let mut cluster = Cluster::running(2);
    cluster.remove_link_1();
    cluster.break_path(0, [1, 2], PathTest::Silent);
    cluster.form_partition(&[1]);
    cluster.observed.hosts.remove(&host_name(2));
    cluster.scope.has_all_reports = false;
    assert_eq!(only(cluster.problems()).code, Code::NodeOffline);
    cluster.scope.answering.insert("n2".to_owned());
    let problem = only(cluster.problems());
    assert_eq!(problem.code, Code::LinkDown);
    assert!(!problem.next.contains("pvecm expected"), "{}", problem.next);
}

#[test]
fn a_member_with_a_raised_version_is_the_cause_of_the_exit_of_another() {
    let mut cluster = Cluster::running(3);
    cluster.form_partition(&[2, 3]);
    stop_corosync(&mut cluster, 1);
    cluster.report(1, |host| {
        host.stop_corosync();
        host.state.idle = Some(Idle::Outrun { theirs: 9, mine: 7 });
    });
    assert_eq!(only(cluster.problems()).code, Code::CorosyncOutdated);

    let mut raised = file(cluster.text.replace("config_version: 7", "config_version: 9"));
    raised.version = Some(ConfigVersion(9));
    (cluster.host(3).running_version, cluster.host(3).disk_file) = (raised.version, Some(raised));
    let problem = only(cluster.problems());
    assert_eq!(problem.headline, "n3 has its own corosync.conf");
    let expected = [
        "n3: cp /etc/pve/corosync.conf /etc/corosync/ && corosync-cfgtool -R",
        "n1: systemctl reset-failed corosync; systemctl start corosync",
    ];
    assert_eq!(commands(&problem), expected);
}

#[test]
fn the_first_precondition_of_corosync_qdevice_that_fails_is_the_cause() {
    let with = |has_certificate: bool, fault: Fault| {
        let mut cluster = Cluster::with_qdevice();
        let device = &mut cluster.host(1).device;
        (device.alive, device.casts) = (false, false);
        if !has_certificate {
            device.certificate = None;
        }
        let text = cluster.text.clone();
        cluster.report(1, |host| {
            host.install(&text);
            fault(host);
        });
        only(cluster.problems())
    };
    let fail: Fault = |host| {
        let unit = failed_unit("Can't init nss");
        host.inspection.ended_daemons.insert("corosync-qdevice".to_owned(), unit);
    };
    let failed = with(true, fail);
    assert_eq!((failed.code, failed.is_tentative), (Code::QdeviceStopped, true));
    assert!(failed.evidence.ends_with("and logged: Can't init nss."), "{}", failed.evidence);
    let masked = with(true, |host| {
        let unit = host.inspection.ended_daemons.entry("corosync-qdevice".to_owned());
        unit.or_default().is_masked = true;
    });
    assert!(commands(&masked)[0].starts_with("n1: systemctl unmask corosync-qdevice"));
    assert_eq!(with(false, fail).code, Code::QdeviceNoCertificate);
    let missing = with(false, |host| {
        host.inspection.program_faults.insert(Program::Qdevice, ProgramFault::Missing);
    });
    assert!(commands(&missing)[0].starts_with("n1: apt install --reinstall corosync-qdevice"));
}

#[test]
fn the_directory_that_a_removal_leaves_for_ha_is_no_leftover() {
    let mut cluster = Cluster::running(3);
    let removed = serde_json::json!({"name": "n9", "nodeId": 9});
    for view in cluster.observed.hosts.values_mut() {
        view.node_directories.leftover.insert("n9".parse().unwrap(), 0);
    }
    assert_eq!(cluster.problems()[0].code, Code::LeftoverDirectory);
    cluster.host(1).tombstones.insert(serde_json::from_value(removed).unwrap());
    assert_eq!(cluster.problems(), []);
}
