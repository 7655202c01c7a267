//! Tests of the QDevice guards.

use super::{edited, proposed, verdict};
use crate::change::{Action, ConfText, Course, Parent, Plan, Proposed, Stage};
use crate::conf::edit::{remove_device, remove_node, set, set_device, set_version};
use crate::conf::{Document, LinkMode, QuorumDevice, SectionPath};
use crate::guard::Refusal;
use crate::kinds::common::guard::input::GuardInput;
use crate::kinds::common::guard::votes::check_quorum_options;
use crate::kinds::qdevice::guard::{
    check_qdevice_stopped_for_change, check_quorum_without_qdevice,
};
use crate::plan::tests::qdevice::widowed;
use crate::plan::tests::world::{World, host, id, read};
use crate::situation::qdevice::{AlgorithmWish, DeviceWish, SecretView, Voter};
use crate::situation::removed_nodes::in_effect;

/// Two nodes that get a QDevice. Stages: request certificates, install them, write, start.
pub(super) fn coming() -> World {
    World::running(2, &[0]).witnessed(AlgorithmWish::Auto)
}

/// Four nodes whose QDevice changes. Stages: stop, write, start.
pub(super) fn changing() -> World {
    let mut world = World::running(4, &[0]).voting(AlgorithmWish::FfSplit);
    world = world.witnessed(AlgorithmWish::Lms);
    world
}

fn device(stage: &Stage) -> QuorumDevice {
    read(&stage.config).quorum.device.unwrap()
}

/// Changes the QDevice in stage `from` and all later stages.
fn change_qdevice(stages: &mut [Stage], from: usize, change: impl Fn(&mut QuorumDevice)) {
    let mut new = device(&stages[from]);
    change(&mut new);
    for stage in &mut stages[from..] {
        edited(&mut stage.config, |text| set_device(text, &new).unwrap());
    }
}

#[test]
fn accepts_the_planners_qdevice_changes() {
    assert_eq!(verdict(&coming(), |_| ()), Ok(()));
    assert_eq!(verdict(&changing(), |_| ()), Ok(()));
}

#[test]
fn refuses_a_qdevice_change_while_it_votes() {
    let casts = |world: &World, at, spoil: fn(&mut Vec<Stage>)| {
        let verdict = verdict(world, spoil);
        assert_eq!(verdict, Err(Refusal::DeviceCasts { stage: at, host: host(1) }));
    };
    // corosync-qdevice keeps running on all hosts, or on one.
    casts(&changing(), 1, |stages| drop(stages.remove(0)));
    casts(&changing(), 2, |stages| drop(stages[0].actions.remove(&host(1))));
    // It starts before the configuration is written.
    casts(&coming(), 4, |stages| {
        let mut start = stages[3].clone();
        start.config = stages[1].config.clone();
        stages.insert(2, start);
    });
    // It was started manually.
    let mut world = coming();
    let mut plan = world.propose().plan.unwrap();
    world.host(2).device.alive = true;
    let refusal = world.prove(plan.clone()).map(drop);
    assert_eq!(refusal, Err(Refusal::DeviceCasts { stage: 3, host: host(2) }));
    plan.stages.truncate(2);
    assert_eq!(world.prove(plan).map(drop), Ok(()));
}

#[test]
fn refuses_a_restart_while_the_qdevice_runs() {
    let mut world = World::running(2, &[0]).voting(AlgorithmWish::Auto);
    world.desired.totem.link_mode = Some(LinkMode::Active);
    refuses!(world, Refusal::DeviceCasts { .. } | Refusal::ArithmeticUnknown { .. }, |stages| {
        stages.retain(|stage| !stage.has_action(&Action::StopDevice {}));
    });
}

#[test]
fn refuses_to_stop_a_qdevice_that_quorum_depends_on() {
    let alone = |world: &World, plan: &Plan<Proposed>| {
        let desired = in_effect(&world.desired, &world.observed);
        let situation = world.situation().with_spec(&desired);
        let leaving = situation.leaving();
        let case = GuardInput::read(plan, situation, &leaving).unwrap();
        check_quorum_without_qdevice(&case)
    };
    for (algorithm, expected) in [(AlgorithmWish::FfSplit, 5), (AlgorithmWish::Lms, 7)] {
        let mut world = World::running(4, &[0]).voting(algorithm);
        world.desired.device = Some(DeviceWish::Absent);
        let plan = world.propose().plan.unwrap();
        assert_eq!(alone(&world, &plan), Ok(()));
        let world = world.without(&[3, 4]);
        let refusal = Err(Refusal::NotQuorate { stage: 1, present: 2, expected });
        assert_eq!(alone(&world, &plan), refusal);
    }
}

/// Checks a stage that removes a node and the QDevice together.
fn remove_node_and_qdevice(world: &World, number: u32) -> Result<(), Refusal> {
    check_votes_after(world, |text| remove_node(&remove_device(text).unwrap(), id(number)).unwrap())
}

/// Runs the vote-counting guards on a single stage that applies `edit`.
fn check_votes_after(
    world: &World,
    edit: impl FnOnce(&Document) -> Document,
) -> Result<(), Refusal> {
    let parent = world.observed.hosts[&host(1)].pmxcfs_file.clone().unwrap();
    let document = Document::parse(parent.text.unwrap().as_bytes());
    let named = |document: &Document, version| {
        let text = set_version(document, version).unwrap().to_bytes();
        ConfText::new(version, String::from_utf8(text).unwrap())
    };
    let version = parent.version.unwrap().next();
    let next = parent.version.unwrap().next().next();
    let without = edit(&document);
    let running = read(&named(&without, version)).nodes.into_iter();
    let any = proposed(&coming()).stages.remove(2);
    let stage = Stage {
        group: running.map(|node| (node.id, node.name.as_str().parse().unwrap())).collect(),
        config: named(&without, version),
        back: Some(named(&document, next)),
        ..any
    };
    let start = Parent { version: parent.version.unwrap(), digest: parent.digest };
    let plan = Plan::proposed(Some(start), 1, String::new(), vec![stage]);
    let desired = in_effect(&world.desired, &world.observed);
    let situation = world.situation().with_spec(&desired);
    let leaving = situation.leaving();
    let case = GuardInput::read(&plan, situation, &leaving).unwrap();
    check_quorum_options(&case)?;
    check_qdevice_stopped_for_change(&case).and_then(|()| check_quorum_without_qdevice(&case))
}

#[test]
fn removes_the_qdevice_with_a_dead_node_only_if_quorums_overlap() {
    assert_eq!(remove_node_and_qdevice(&widowed(2, &[2], AlgorithmWish::Auto), 2), Ok(()));
    // Four nodes, three QDevice votes: one node with them and two without could both be quorate.
    let unknown = Err(Refusal::ArithmeticUnknown { stage: 1 });
    let lms = World::running(4, &[0]).voting(AlgorithmWish::Lms).without(&[4]);
    assert_eq!(remove_node_and_qdevice(&lms, 4), unknown);
    // Also refused if the node may be alive, the QDevice is not voting, or the QDevice stays.
    let mut lives = widowed(2, &[2], AlgorithmWish::Auto);
    lives.host(2).absence = None;
    assert_eq!(remove_node_and_qdevice(&lives, 2), unknown);
    let mut not_voting = widowed(2, &[2], AlgorithmWish::Auto);
    not_voting.host(1).device.casts = false;
    assert_eq!(remove_node_and_qdevice(&not_voting, 2), unknown);
    let stays = |text: &Document| remove_node(text, id(2)).unwrap();
    assert_eq!(check_votes_after(&widowed(2, &[2], AlgorithmWish::Auto), stays), unknown);
    // A QDevice that is removed on its own must always be stopped first.
    let four = World::running(4, &[0]).voting(AlgorithmWish::FfSplit);
    let alone = check_votes_after(&four, |text| remove_device(text).unwrap());
    assert_eq!(alone, Err(Refusal::DeviceCasts { stage: 1, host: host(1) }));
}

#[test]
fn refuses_settings_with_which_corosync_qdevice_cannot_start() {
    let wrong = |spoil: fn(&mut QuorumDevice)| {
        let refusal = verdict(&coming(), |stages| change_qdevice(stages, 2, spoil));
        assert_eq!(refusal, Err(Refusal::DeviceWrong { stage: 3 }));
    };
    wrong(|device| device.votes = None);
    wrong(|device| device.votes = Some(2));
    wrong(|device| device.algorithm = Some("2nodelms".to_owned()));
    wrong(|device| device.algorithm = Some("lms".to_owned()));
    wrong(|device| device.model = "none".to_owned());
    wrong(|device| device.tls = Some("off".to_owned()));
    // An odd number of nodes.
    let world = World::running(3, &[0]).witnessed(AlgorithmWish::Lms);
    let ffsplit = |device: &mut QuorumDevice| {
        device.algorithm = Some("ffsplit".to_owned());
        device.votes = Some(1);
    };
    let refusal = verdict(&world, |stages| change_qdevice(stages, 2, ffsplit));
    assert_eq!(refusal, Err(Refusal::DeviceWrong { stage: 3 }));
}

#[test]
fn refuses_a_qdevice_that_is_not_in_the_spec() {
    let unwanted = |world: &World, spoil: fn(&mut QuorumDevice)| {
        let refusal = verdict(world, |stages| change_qdevice(stages, 2, spoil));
        assert_eq!(refusal, Err(Refusal::DeviceUnwanted { stage: 3 }));
    };
    unwanted(&coming(), |device| device.host = Some("10.9.0.8".to_owned()));
    unwanted(&coming(), |device| {
        device.algorithm = Some("lms".to_owned());
        device.votes = None;
    });
    // The spec no longer has a QDevice.
    let mut world = coming();
    let plan = world.propose().plan.unwrap();
    world.desired.device = None;
    let refusal = world.prove(plan).map(drop);
    assert_eq!(refusal, Err(Refusal::DeviceUnwanted { stage: 3 }));
}

#[test]
fn requests_certificates_only_for_this_witness_and_cluster() {
    let foreign = |stage, spoil: fn(&mut Vec<Stage>)| {
        let refusal = verdict(&coming(), spoil);
        assert_eq!(refusal, Err(Refusal::CertificateForeign { stage, host: host(1) }));
    };
    macro_rules! asks {
        ($field:ident = $value:expr) => {
            foreign(1, |stages| {
                let own = stages[0].actions.get_mut(&host(1)).unwrap();
                if let Action::RequestCertificate { $field, .. } = &mut own[0] {
                    *$field = $value;
                }
            })
        };
    }
    asks!(cluster = "other".parse().unwrap());
    asks!(authority = "another authority".to_owned());
    asks!(witness = "10.9.0.8".parse().unwrap());
    // A certificate is installed without a request, and the daemon starts without a certificate.
    foreign(2, |stages| drop(stages[0].actions.remove(&host(1))));
    foreign(4, |stages| drop(stages[1].actions.remove(&host(1))));
    // Another cluster has registered the name since planning.
    let mut world = coming();
    let plan = world.propose().plan.unwrap();
    let name = world.desired.name.clone();
    world.witness().names.insert(name, "another".to_owned());
    let refusal = world.prove(plan).map(drop);
    assert_eq!(refusal, Err(Refusal::CertificateForeign { stage: 1, host: host(1) }));
}

/// Otherwise another machine could read the cluster's key, or a host could get another cluster's
/// certificate.
#[test]
fn imports_only_the_secrets_certificate_encrypted_for_each_host() {
    let lent = || coming().lent();
    assert_eq!(verdict(&lent(), |_| ()), Ok(()));
    let spoilt = |spoil: fn(&mut Action)| {
        verdict(&lent(), |stages| spoil(&mut stages[0].actions.get_mut(&host(1)).unwrap()[0]))
    };
    macro_rules! given {
        ($field:ident = $value:expr, $refusal:ident { $who:ident }) => {
            let refusal = spoilt(|action| {
                if let Action::ImportCertificate { $field, .. } = action {
                    *$field = $value;
                }
            });
            assert_eq!(refusal, Err(Refusal::$refusal { stage: 1, $who: host(1) }));
        };
    }
    given!(cluster = "other".parse().unwrap(), CertificateForeign { host });
    given!(authority = "another authority".to_owned(), CertificateForeign { host });
    given!(witness = "10.9.0.8".parse().unwrap(), CertificateForeign { host });
    given!(recipient = "age1n2".to_owned(), WrongRecipient { to });
    // The Secret was deleted or became unusable after planning.
    for secret in [None, Some(SecretView::Unusable("it is gone".to_owned()))] {
        let mut world = lent();
        let plan = world.propose().plan.unwrap();
        world.observed.secret = secret;
        let refusal = world.prove(plan).map(drop);
        assert_eq!(refusal, Err(Refusal::CertificateForeign { stage: 1, host: host(1) }));
    }
    // The spec now has a different address.
    let mut world = lent();
    let plan = world.propose().plan.unwrap();
    let address = "10.9.0.78".parse().unwrap();
    world.wanted().voter = Voter::External { address, secret: "qnetd".to_owned() };
    let refusal = world.prove(plan).map(drop);
    assert_eq!(refusal, Err(Refusal::DeviceUnwanted { stage: 2 }));
}

#[test]
fn refuses_a_qdevice_together_with_two_node() {
    let quorum = SectionPath::top("quorum");
    let two_node = |text: &Document| set(text, &quorum, "two_node", "1").unwrap();
    refuses!(coming(), Refusal::ArithmeticUnknown { stage: 3 }, |stages| {
        for stage in &mut stages[2..] {
            edited(&mut stage.config, two_node);
        }
    });
}

/// corosync reads `wait_for_all`, although the typed configuration does not model it.
#[test]
fn refuses_a_qdevice_together_with_wait_for_all() {
    let waiting =
        |text: &Document| set(text, &SectionPath::top("quorum"), "wait_for_all", "1").unwrap();
    let mut world = coming();
    let mut plan = proposed(&world);
    let conf = world.rewrite(|text| {
        let text = waiting(&Document::parse(text.as_bytes())).to_bytes();
        String::from_utf8(text).unwrap()
    });
    plan.parent = Some(Parent { version: conf.version, digest: conf.digest });
    for stage in &mut plan.stages {
        edited(&mut stage.config, waiting);
        stage.back.iter_mut().for_each(|back| edited(back, waiting));
    }
    let refusal = world.prove(plan).map(drop);
    assert_eq!(refusal, Err(Refusal::ArithmeticUnknown { stage: 3 }));
}

#[test]
fn restart_rollback_must_not_restore_the_qdevice() {
    let mut world = World::running(3, &[0]).voting(AlgorithmWish::Lms);
    world.desired.totem.link_mode = Some(LinkMode::Active);
    let parent = world.text().quorum.device.unwrap();
    assert_eq!(verdict(&world, |_| ()), Ok(()));
    refuses!(world, Refusal::WrongWayBack { .. }, |stages| {
        let restart = stages.iter_mut().find(|stage| stage.course == Course::Restart).unwrap();
        edited(restart.back.as_mut().unwrap(), |text| set_device(text, &parent).unwrap());
    });
}
