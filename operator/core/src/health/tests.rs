//! What the lab cannot inject, and the rules for symptoms, delays and notifications. The scenarios
//! in `e2e/tests/scenarios/health` inject the other faults.

mod host;
mod notify;

use super::{
    Code, HostHealth, Outages, PathTest, Problem, Scope, Severity, Subject, find_problems,
};
use crate::net::link_quality::LinkClass;
use crate::plan::tests::rejoin::{renumbered, with_disk};
use crate::plan::tests::restore::ADDRESS;
use crate::plan::tests::world::{Reports, World, host, id, link};
use crate::situation::Situation;
use crate::situation::host_health::Warning;

fn problems(world: &World, health: &Reports) -> Vec<Problem> {
    let world = world.reporting(health);
    let namespace = Some("pve".to_owned());
    let cluster = Some("prod".to_owned());
    let scope = Scope { has_all_reports: true, namespace, cluster, ..Scope::default() };
    find_problems(&world.text(), Situation::of_hosts(&world.observed), &scope)
}

fn headlines(world: &World, health: &Reports) -> Vec<String> {
    let faults = problems(world, health).into_iter().filter(|it| it.severity != Severity::Risk);
    faults.map(|it| it.headline).collect()
}

/// These nodes have lost power, and nobody has declared that.
fn crashed(nodes: u32, off: &[u32]) -> World {
    let mut world = World::running(nodes, &[0, 1]).without(off);
    for number in off {
        world.host(*number).absence = None;
    }
    world
}

fn report(number: u32, edit: impl FnOnce(&mut HostHealth)) -> Reports {
    let mut health = HostHealth { checks_itself: true, ..HostHealth::default() };
    edit(&mut health);
    [(host(number), health)].into()
}

#[test]
fn a_healthy_cluster_has_only_its_risks() {
    assert_eq!(problems(&World::running(3, &[0, 1]), &Reports::new()), []);
    let codes = problems(&World::running(2, &[0]), &Reports::new()).into_iter().map(|it| it.code);
    assert_eq!(codes.collect::<Vec<_>>(), [Code::NoMargin, Code::SingleLink]);
}

#[test]
fn a_dead_node_is_one_problem_before_and_after_its_heartbeat_expires() {
    let silent =
        report(1, |it| it.tests = [0, 1].map(|n| ((link(n), id(3)), PathTest::Silent)).into());
    let mut world = crashed(3, &[3]);
    for is_connected in [true, false] {
        world.host(3).connected = is_connected;
        let found = problems(&world, &silent).iter().map(Problem::to_string).collect::<Vec<_>>();
        let expected = "n3 is offline. It answers on no link, and its agent is silent. Next: switch it on, \
                        or run `kubectl pvecm repair prod -n pve`, which asks what has happened to it";
        assert_eq!(found, [expected]);
    }
}

/// knet marks the links to a dead node down long before corosync forms the next membership.
#[test]
fn a_dead_node_that_is_still_a_member_is_no_link_fault() {
    let silent = report(1, |it| it.tests = [((link(0), id(2)), PathTest::Silent)].into());
    let faults = |world: &World| {
        let found = problems(world, &silent).into_iter().filter(|it| it.code == Code::LinkDown);
        found.map(|it| it.is_tentative).collect::<Vec<_>>()
    };
    let mut world = World::running(2, &[0]);
    world.host(1).link_faults.insert((link(0), id(2)));
    assert_eq!(faults(&world), [false; 0], "the last report of n2 shows no fault");

    world.host(2).connected = false;
    assert_eq!(faults(&world), [true], "nothing tells whether n2 runs");

    world.host(2).connected = true;
    world.host(2).link_faults.insert((link(0), id(1)));
    assert_eq!(faults(&world), [false], "n2 runs and sees the same fault");
}

#[test]
fn an_earlier_link_fault_does_not_make_a_dead_node_cut_off() {
    let mut world = World::running(3, &[0, 1]);
    for other in [1, 2] {
        world.host(other).link_faults.extend([(link(0), id(3)), (link(1), id(3))]);
        world.host(3).link_faults.insert((link(1), id(other)));
    }
    assert_eq!(headlines(&world, &Reports::new()), ["Link 1 of n3 is down"]);
}

#[test]
fn a_new_address_that_only_the_nodes_own_file_lists_is_no_firewall_fault() {
    let answers = report(3, |it| it.tests = [((link(0), id(1)), PathTest::Answers)].into());
    let mut world = renumbered(with_disk(ADDRESS));
    world.host(3).link_faults.insert((link(0), id(1)));
    let expected = "n3 is listed as 10.0.0.3 on link 0, but lacks that address";
    assert_eq!(headlines(&world, &answers), [expected]);
}

#[test]
fn a_member_whose_agent_is_silent_is_told_how_to_install_it() {
    let mut world = World::running(3, &[0, 1]);
    world.host(3).connected = false;
    let found = problems(&world, &Reports::new());
    let silent = found.iter().find(|problem| problem.code == Code::AgentSilent).unwrap();
    let next = silent.next_for(crate::reason::Program::Plugin);
    assert!(next.contains("`kubectl pvecm host enrol --ssh n3 -n pve`"), "{next}");
}

#[test]
fn a_missing_node_that_answers_ping_is_not_called_offline() {
    let answers = report(1, |it| it.tests = [((link(0), id(3)), PathTest::Answers)].into());
    assert_eq!(headlines(&crashed(3, &[3]), &answers), ["n3 is not in the cluster"]);
}

#[test]
fn lost_quorum_makes_its_causes_critical_and_is_not_listed() {
    let found = problems(&crashed(3, &[2, 3]), &Reports::new());
    let kinds: Vec<_> = found.iter().map(|it| (it.code, it.severity)).collect();
    assert_eq!(kinds, [(Code::NodeOffline, Severity::Critical); 2]);
    assert!(found[0].next.contains("repair prod -n pve"), "{}", found[0]);
}

#[test]
fn forced_quorum_is_only_advised_if_no_other_partition_can_have_quorum() {
    let tested = |result| {
        let paths = [(0, 2), (0, 3), (1, 2), (1, 3)];
        report(1, |it| {
            it.tests = paths.map(|(number, node)| ((link(number), id(node)), result)).into();
        })
    };
    let advice = |found: Vec<Problem>| found.into_iter().map(|it| it.next).collect::<Vec<_>>();
    let off = advice(problems(&crashed(3, &[2, 3]), &tested(PathTest::Silent)));
    let expected =
        "check that the power of n2 and n3 is off, and run `pvecm expected 1` on n1. Otherwise";
    assert!(off[0].contains(expected) && off[0].contains("repair prod"), "{off:?}");
    assert!(off[1].starts_with("switch it on") && !off[1].contains("pvecm expected"), "{off:?}");

    let answering = problems(&crashed(3, &[2, 3]), &tested(PathTest::Answers));
    assert!(!advice(answering).concat().contains("pvecm expected"));
    // Without the server, the agent of n1 cannot tell that n3 to n5 are off.
    let world = crashed(5, &[3, 4, 5]);
    let silent =
        report(1, |it| it.tests = [3, 4, 5].map(|n| ((link(0), id(n)), PathTest::Silent)).into());
    let alone = find_problems(
        &world.text(),
        Situation::of_hosts(&world.reporting(&silent).observed),
        &Scope::default(),
    );
    assert_eq!(advice(alone)[..3], ["switch it on"; 3]);
}

#[test]
fn the_certificate_of_an_idle_qdevice_is_no_leftover_while_the_server_is_down() {
    let voting =
        World::running(2, &[0, 1]).voting(crate::situation::qdevice::AlgorithmWish::FfSplit);
    let mut world = World::running(3, &[0, 1]);
    world.host(1).device.certificate = voting.observed.hosts[&host(1)].device.certificate;
    let codes = |may_be_managed| {
        let scope = Scope { may_be_managed, ..Scope::default() };
        let found = find_problems(&world.text(), Situation::of_hosts(&world.observed), &scope);
        found.into_iter().map(|problem| problem.code).collect::<Vec<_>>()
    };
    assert_eq!((codes(false), codes(true)), (vec![Code::QdeviceLeftover], vec![]));
}

#[test]
fn faulty_paths_are_reduced_to_a_node_a_pair_or_the_link() {
    let with = |pairs: &[(u32, u32)]| {
        let mut world = World::running(4, &[0, 1]);
        for (from, to) in pairs {
            world.host(*from).link_faults.insert((link(1), id(*to)));
        }
        headlines(&world, &Reports::new())
    };
    assert_eq!(with(&[(1, 3), (2, 3), (3, 4)]), ["Link 1 of n3 is down"]);
    assert_eq!(with(&[(1, 3), (3, 1)]), ["Link 1 between n1 and n3 is down"]);
    assert_eq!(with(&[(1, 3), (1, 4), (2, 3), (2, 4)]), ["Link 1 is down"]);
}

#[test]
fn a_link_that_has_stopped_flapping_is_a_risk() {
    let with = |is_recent| {
        let outages = [1, 2].map(|peer| ((link(1), id(peer)), Outages { is_recent, count: 14 }));
        let found =
            problems(&World::running(3, &[0, 1]), &report(3, |it| it.outages = outages.into()));
        found.into_iter().map(|it| (it.headline, it.severity)).collect::<Vec<_>>()
    };
    let headline = || "Link 1 of n3 went down 14 times this week".to_owned();
    assert_eq!(with(true), [(headline(), Severity::Warning)]);
    assert_eq!(with(false), [(headline(), Severity::Risk)]);
}

#[test]
fn a_cause_hides_symptoms_only_on_its_own_node() {
    let of = |code, node| Problem::new(code, Subject::node(node), format!("{code:?} {node}"));
    let all =
        vec![of(Code::PmxcfsHangs, "n1"), of(Code::PmxcfsHangs, "n2"), of(Code::DiskFull, "n2")];
    let kept = super::without_symptoms(all).into_iter().map(|it| it.headline);
    assert_eq!(kept.collect::<Vec<_>>(), ["DiskFull n2", "PmxcfsHangs n1"]);
}

#[test]
fn no_two_codes_hide_each_other() {
    for code in Code::ALL {
        let hides =
            |cause: &Code, symptom| <[_; 2]>::from(cause.symptoms()).concat().contains(symptom);
        let mutual = Code::ALL.iter().find(|other| hides(code, *other) && hides(other, code));
        assert_eq!(mutual, None, "{code:?}");
        assert_eq!(Code::named(code.name()), *code);
    }
}

#[test]
fn different_releases_are_a_risk_and_different_builds_are_not() {
    let with = |version: &str| {
        let mut world = World::running(3, &[0, 1]);
        for (number, version) in [(1, "3.1.9-pve1"), (2, "3.1.9-pve1"), (3, version)] {
            world.host(number).fitness.corosync_version = Some(version.to_owned());
        }
        problems(&world, &Reports::new()).into_iter().map(|it| it.code).collect::<Vec<_>>()
    };
    assert_eq!(with("3.1.9-pve2"), []);
    assert_eq!(with("3.2.0-pve1"), [Code::MixedVersions]);
}

/// The other agents measure only after they have lost a ping themselves. With 10 % loss, a path
/// loses none in one of three intervals of 8 s.
#[test]
fn loss_on_one_path_is_not_listed_before_the_other_paths_can_have_been_measured() {
    let delay_secs = |nodes, reporters: &[u32]| {
        let lossy = (LinkClass::Lossy, "packet loss is 10%".to_owned());
        let degraded = [((link(0), id(nodes)), lossy)].into();
        let report = HostHealth { degraded, ..HostHealth::default() };
        let health = reporters.iter().map(|number| (host(*number), report.clone())).collect();
        let found = problems(&World::running(nodes, &[0]), &health);
        let loss = found.iter().find(|problem| problem.code == Code::LinkLossy).unwrap();
        loss.delay(false).as_secs()
    };
    assert_eq!(delay_secs(3, &[1]), 60);
    assert_eq!(delay_secs(3, &[1, 2]), 5, "all paths of n3 lose packets");
    assert_eq!(delay_secs(2, &[1]), 5, "there is no other path");
}

#[test]
fn a_lossy_link_quotes_a_corosync_that_was_not_scheduled_first() {
    let warning =
        |text: &str| Warning { daemon: "corosync".to_owned(), text: text.to_owned(), count: 5 };
    let lossy = (LinkClass::Lossy, "packet loss is 10%".to_owned());
    let warnings = ["token lost", "link down", "a processor failed"].map(warning).into();
    let degraded = [((link(0), id(3)), lossy)].into();
    let stalled = vec![warning("Corosync main process was not scheduled for 8012 ms")];
    let health = [
        (host(1), HostHealth { degraded, warnings, ..HostHealth::default() }),
        (host(3), HostHealth { warnings: stalled, ..HostHealth::default() }),
    ];
    let found = problems(&World::running(3, &[0]), &health.into());
    let loss = found.iter().find(|problem| problem.code == Code::LinkLossy).unwrap();
    assert!(loss.evidence.contains("was not scheduled"), "{}", loss.evidence);
}

#[test]
fn the_cause_for_which_a_node_does_not_work_cannot_be_accepted() {
    let is_hidden = |world: &World, code: Code| {
        let finding = Problem::new(code, Subject::node("n3"), "the headline");
        let found = problems(world, &report(3, |it| it.findings = vec![finding]));
        let problem = found.iter().find(|it| it.code == code).unwrap();
        super::Acceptance::new(code.name().to_owned(), None).covers(problem)
    };
    let mut world = World::running(3, &[0, 1]);
    assert!(is_hidden(&world, Code::HostNameUnresolved));
    world.host(3).pmxcfs_writable = false;
    assert!(!is_hidden(&world, Code::HostNameUnresolved), "it hides that pmxcfs is stopped");
    assert!(is_hidden(&world, Code::SshStopped), "it is no cause of that");
}
