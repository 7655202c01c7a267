//! Plans for the QDevice.

use std::collections::{BTreeMap, BTreeSet};

use super::goldens::{blocks, proven, round, settles};
use super::world::{World, host, id};
use crate::change::{Action, Course, Plan, Proposed, Stage};
use crate::conf::{Config, Document, LinkMode, edit};
use crate::ids::Digest;
use crate::plan::{is_managed, propose, wishes};
use crate::reason::Cause;
use crate::situation::join_requirements::Feature;
use crate::situation::qdevice::{
    AlgorithmWish, Authority, CertificateView, DesiredDevice, DeviceView, DeviceWish, SecretView,
    StagedCertificateView, Voter, WitnessView,
};

/// The QDevice's votes in a configuration.
pub(crate) fn device_votes(config: &Config) -> u64 {
    let of_nodes = config.nodes.iter().map(|node| u64::from(node.votes())).sum();
    config.quorum.device.as_ref().map_or(0, |device| device.votes_of(of_nodes))
}

/// As on a real host, this differs from the digest of the PEM text.
fn fingerprint(certificate: &str) -> Digest {
    Digest::of(format!("decoded {certificate}").as_bytes())
}

fn authority(certificate: &str) -> Authority {
    Authority { certificate: certificate.to_owned(), fingerprint: fingerprint(certificate) }
}

impl World {
    /// Adds a witness, and a QDevice to the spec.
    pub fn witnessed(mut self, algorithm: AlgorithmWish) -> Self {
        let voter = Voter::Managed { witness: "w1".parse().unwrap(), address: None };
        self.desired.device =
            Some(DeviceWish::Present(DesiredDevice { voter, algorithm, generation: 0 }));
        self.observed.witness = Some(WitnessView {
            connected: true,
            unreadable: None,
            is_witness: true,
            paused: false,
            absence: None,
            serves: true,
            addresses: vec!["10.9.0.9".parse().unwrap()],
            authority: Some(authority("w1's own")),
            names: BTreeMap::new(),
            voters: BTreeSet::new(),
            certificates: BTreeMap::new(),
            revoked: BTreeSet::new(),
        });
        self
    }

    /// Adds a QDevice and applies the change.
    pub fn voting(self, algorithm: AlgorithmWish) -> Self {
        let mut world = self.witnessed(algorithm);
        round(&mut world);
        settles(&world);
        world
    }

    pub fn witness(&mut self) -> &mut WitnessView {
        self.observed.witness.as_mut().unwrap()
    }

    pub fn wanted(&mut self) -> &mut DesiredDevice {
        match self.desired.device.as_mut() {
            Some(DeviceWish::Present(device)) => device,
            Some(DeviceWish::Absent) | None => panic!("the spec has no QDevice"),
        }
    }

    /// Switches the spec to an external QNetd with a usable Secret.
    pub fn lent(mut self) -> Self {
        let address = "10.9.0.77".parse().unwrap();
        self.wanted().voter = Voter::External { address, secret: "qnetd".to_owned() };
        self.observed.witness = None;
        self.observed.secret = Some(SecretView::Usable(authority("the QNetd's own")));
        self
    }

    /// Applies the QDevice actions of a stage.
    pub(super) fn act_on_device(&mut self, stage: &Stage) {
        for (host, actions) in &stage.actions {
            let device = &mut self.observed.hosts.get_mut(host).unwrap().device;
            for action in actions {
                match action {
                    Action::RequestCertificate { authority, generation, .. } => {
                        let authority = fingerprint(authority);
                        let certificate = CertificateView { authority, generation: *generation };
                        device.laid = Some(StagedCertificateView {
                            certificate,
                            request: Some("asks".to_owned()),
                        });
                    }
                    Action::TakeCertificate {} => device.laid.as_mut().unwrap().request = None,
                    Action::ImportCertificate { authority, generation, .. } => {
                        let authority = fingerprint(authority);
                        let certificate = CertificateView { authority, generation: *generation };
                        device.laid = Some(StagedCertificateView { certificate, request: None });
                    }
                    Action::StartDevice {} => {
                        if let Some(laid) = device.laid.take() {
                            assert_eq!(laid.request, None);
                            device.certificate = Some(laid.certificate);
                            device.issued = None;
                        }
                        assert!(device.certificate.is_some(), "{host} has no certificate");
                        (device.enabled, device.alive, device.casts) = (true, true, true);
                    }
                    Action::StopDevice {} => {
                        (device.enabled, device.alive, device.casts) = (false, false, false);
                    }
                    Action::PutDeviceAway {} => *device = DeviceView::default(),
                    _other => {}
                }
            }
        }
    }

    fn voting_hosts(&self) -> Vec<&str> {
        let casts = self.observed.hosts.values().filter(|view| view.device.casts);
        casts.map(|view| view.hostname.as_str()).collect()
    }
}

fn of_two() -> World {
    World::running(2, &[0])
}

fn summaries(plan: &Plan<Proposed>) -> Vec<&str> {
    plan.stages.iter().map(|stage| stage.summary.as_str()).collect()
}

#[test]
fn adds_a_qdevice_with_certificates_and_removes_it_completely() {
    let mut world = of_two().witnessed(AlgorithmWish::Auto);
    insta::assert_snapshot!("device_on", round(&mut world));
    settles(&world);
    assert_eq!(world.voting_hosts(), ["n1", "n2"]);
    world.desired.device = Some(DeviceWish::Absent);
    insta::assert_snapshot!("device_off", round(&mut world));
    settles(&world);
    assert!(world.observed.hosts.values().all(|view| view.device == DeviceView::default()));
}

#[test]
fn the_qdevice_follows_the_parity_of_the_node_count() {
    let mut world = World::running(2, &[0]).voting(AlgorithmWish::Auto);
    let all = World::new(4);
    for (nodes, votes) in [(3, 0), (4, 1), (3, 0), (2, 1)] {
        for (name, view) in &all.observed.hosts {
            world.observed.hosts.entry(name.clone()).or_insert_with(|| view.clone());
        }
        world.desired.nodes = all.desired.nodes[..nodes].to_vec();
        let shown = round(&mut world);
        assert_eq!(device_votes(&world.text()), votes, "{shown}");
        assert_eq!(world.voting_hosts().len(), if votes == 1 { nodes } else { 0 }, "{shown}");
        let gone = world.observed.hosts.values_mut().filter(|view| view.is_empty());
        gone.for_each(|view| view.device = DeviceView::default());
        settles(&world);
    }
}

#[test]
fn the_qdevice_does_not_vote_during_a_join() {
    let mut world = World::running(2, &[0]).voting(AlgorithmWish::Lms);
    world.desired.nodes = World::new(3).desired.nodes;
    world.observed.hosts.insert(host(3), World::new(3).observed.hosts[&host(3)].clone());
    insta::assert_snapshot!("device_lms_join", round(&mut world));
    settles(&world);
    assert_eq!((device_votes(&world.text()), world.voting_hosts().len()), (2, 3));
}

#[test]
fn the_qdevice_is_removed_during_restarts_and_restored() {
    let mut world = of_two().voting(AlgorithmWish::Auto);
    world.desired.totem.link_mode = Some(LinkMode::Active);
    let planned = proven(&world);
    let stages = summaries(&planned);
    let at = |want: &str| stages.iter().position(|summary| summary.starts_with(want)).unwrap();
    let restart = planned.stages.iter().position(|stage| stage.course == Course::Restart).unwrap();
    assert!(at("Stop corosync-qdevice on n1, n2") < at("Remove the QDevice"));
    assert!(at("Remove the QDevice") < restart && restart < at("Add the QDevice"));
    round(&mut world);
    settles(&world);
    assert_eq!(world.voting_hosts().len(), 2);
}

#[test]
fn another_algorithm_is_written_between_a_stop_and_a_start() {
    let mut world = World::running(4, &[0]).voting(AlgorithmWish::FfSplit);
    world.wanted().algorithm = AlgorithmWish::Lms;
    let planned = proven(&world);
    let wanted = [
        "Stop corosync-qdevice on n1, n2, n3, n4",
        "Add the QDevice at 10.9.0.9: lms",
        "Start corosync-qdevice on n1, n2, n3, n4 and wait for its votes",
    ];
    assert_eq!(summaries(&planned), wanted);
    round(&mut world);
    settles(&world);
    assert_eq!(device_votes(&world.text()), 3);
}

#[test]
fn a_manual_edit_of_the_qdevice_is_shown_and_reverted() {
    let mut world = of_two().voting(AlgorithmWish::Auto);
    let text = world.rewrite(|text| text.replace("algorithm: ffsplit", "algorithm: lms"));
    let key = "quorum.device.net.algorithm";
    let keys = wishes(&world.desired, &world.observed, &text);
    assert_eq!(keys, [(key.to_owned(), Some("ffsplit".to_owned()))].into());
    assert!(is_managed(&world.desired, key));
    round(&mut world);
    settles(&world);
}

#[test]
fn certificates_for_a_new_witness_are_issued_before_the_old_one_is_dropped() {
    let mut world = of_two().voting(AlgorithmWish::Auto);
    world.witness().authority = Some(authority("another's own"));
    world.witness().addresses = vec!["10.9.0.10".parse().unwrap()];
    insta::assert_snapshot!("device_moved", round(&mut world));
    settles(&world);
}

/// Otherwise a typo in the address would leave two nodes expecting a vote that never comes.
#[test]
fn a_new_witness_address_is_tested_before_the_qdevice_stops() {
    let mut world = of_two().voting(AlgorithmWish::Auto);
    world.witness().addresses = vec!["10.9.0.10".parse().unwrap()];
    assert_eq!(
        summaries(&proven(&world))[0],
        "Generate keys on n1, n2 and ask w1 for certificates"
    );
    round(&mut world);
    settles(&world);
}

#[test]
fn certificates_are_renewed_on_request_and_for_a_new_ca() {
    let mut world = of_two().voting(AlgorithmWish::Auto);
    world.wanted().generation = 1;
    let wanted = [
        "Generate keys on n1, n2 and ask w1 for certificates",
        "Install the certificates from w1 on n1, n2",
        "Start corosync-qdevice on n1, n2 and wait for its votes",
    ];
    assert_eq!(summaries(&proven(&world)), wanted);
    round(&mut world);
    settles(&world);
    world.witness().authority = Some(authority("w1's new CA"));
    assert_eq!(summaries(&proven(&world)), wanted);
    // If the witness reports no CA, it is assumed to be unchanged.
    world.witness().authority = None;
    settles(&world);
}

#[test]
fn an_external_qnetd_uses_the_certificate_from_a_secret() {
    let mut world = of_two().witnessed(AlgorithmWish::Auto).lent();
    insta::assert_snapshot!("device_lent", round(&mut world));
    settles(&world);
    assert_eq!(world.voting_hosts(), ["n1", "n2"]);
    // The Secret may be deleted once all nodes have the certificate.
    world.observed.secret = Some(SecretView::Unusable("there is no Secret qnetd".to_owned()));
    settles(&world);
    world.desired.totem.link_mode = Some(LinkMode::Active);
    let output = round(&mut world);
    assert!(output.contains("Stop corosync-qdevice"), "{output}");
    settles(&world);
    assert_eq!(world.voting_hosts(), ["n1", "n2"], "the QDevice is back after the restarts");
    world.wanted().generation = 1;
    assert!(blocks(&world, Cause::SecretUnusable).contains("no Secret qnetd"));
    world.observed.secret = Some(SecretView::Usable(authority("the QNetd's own")));
    let wanted = [
        "Import the certificate for the QNetd at 10.9.0.77 from the Secret qnetd on n1, n2",
        "Start corosync-qdevice on n1, n2 and wait for its votes",
    ];
    assert_eq!(summaries(&proven(&world)), wanted);
    round(&mut world);
    settles(&world);
    // A reinstalled QNetd rejects the old certificate.
    world.observed.secret = Some(SecretView::Usable(authority("the QNetd's new CA")));
    assert_eq!(summaries(&proven(&world)), wanted);
}

/// A rollback has left n1 with two votes. The QDevice must not wait for the administrator to fix
/// that.
#[test]
fn a_leftover_temporary_vote_is_removed_for_the_qdevice() {
    let mut world = of_two().voting(AlgorithmWish::Auto);
    world.install(&[(1, 2), (2, 1)], &[0]);
    blocks(&world, Cause::DeviceUnfit);
    world.observed.lent = [(id(1), 1)].into();
    let output = round(&mut world);
    assert!(output.contains("Remove a vote from n1 (2 -> 1)"), "{output}");
    world.observed.lent.clear();
    settles(&world);
    assert_eq!(world.voting_hosts(), ["n1", "n2"]);
}

#[test]
fn the_qdevice_moves_to_an_external_qnetd_and_back() {
    let mut world = of_two().voting(AlgorithmWish::Auto).lent();
    let wanted = [
        "Import the certificate for the QNetd at 10.9.0.77 from the Secret qnetd on n1, n2",
        "Stop corosync-qdevice on n1, n2",
        "Add the QDevice at 10.9.0.77: ffsplit",
        "Start corosync-qdevice on n1, n2 and wait for its votes",
    ];
    assert_eq!(summaries(&proven(&world)), wanted);
    round(&mut world);
    settles(&world);
    let mut world = world.witnessed(AlgorithmWish::Auto);
    assert_eq!(
        summaries(&proven(&world))[2..],
        [wanted[1], "Add the QDevice at 10.9.0.9: ffsplit", wanted[3]]
    );
    round(&mut world);
    settles(&world);
}

#[test]
fn an_unread_secret_or_a_missing_public_key_blocks() {
    let mut world = of_two().witnessed(AlgorithmWish::Auto).lent();
    world.host(2).sealing_key = None;
    assert!(blocks(&world, Cause::SealingKeyMissing).contains("n2"));
    world.observed.secret = None;
    assert!(blocks(&world, Cause::SecretUnusable).contains("has not been read yet"));
    let lms = World::running(3, &[0]).witnessed(AlgorithmWish::Lms).lent();
    let remarks = lms.propose().report.waiting_for;
    assert!(remarks.iter().any(|remark| remark.contains("with lms the QNetd at 10.9.0.77 has 2")));
}

#[test]
fn a_staged_certificate_is_not_requested_again() {
    let mut world = of_two().witnessed(AlgorithmWish::Auto);
    let certificate =
        CertificateView { authority: authority("w1's own").fingerprint, generation: 0 };
    world.host(1).device.laid = Some(StagedCertificateView { certificate, request: None });
    world.host(2).device.laid =
        Some(StagedCertificateView { certificate, request: Some("asks".to_owned()) });
    let planned = proven(&world);
    assert_eq!(planned.stages[0].actions.keys().collect::<Vec<_>>(), [&host(2)]);
    round(&mut world);
    settles(&world);
}

#[test]
fn a_disabled_daemon_is_started_again() {
    let mut world = of_two().voting(AlgorithmWish::Auto);
    (world.host(2).device.enabled, world.host(2).device.alive) = (false, false);
    let wanted = ["Start corosync-qdevice on n2 and wait for its votes"];
    assert_eq!(summaries(&proven(&world)), wanted);
    // The agent handles a daemon that is enabled but does not answer.
    (world.host(2).device.enabled, world.host(2).device.casts) = (true, false);
    settles(&world);
}

#[test]
fn an_odd_node_count_disables_the_qdevice_and_keeps_its_certificates() {
    let mut world = World::running(3, &[0]).witnessed(AlgorithmWish::Auto);
    settles(&world);
    let remarks = world.propose().report.waiting_for;
    assert!(remarks.iter().any(|remark| remark.starts_with("with an odd number of nodes (3),")));
    world.wanted().algorithm = AlgorithmWish::Lms;
    let remarks = world.propose().report.waiting_for;
    assert!(remarks.iter().any(|remark| remark.contains("with lms w1 has 2 votes of 5")));
    round(&mut world);
    world.wanted().algorithm = AlgorithmWish::Auto;
    round(&mut world);
    settles(&world);
    assert!(world.observed.hosts.values().all(|view| view.device.certificate.is_some()));
}

#[test]
fn a_missing_package_is_named_before_the_first_change() {
    let mut pair = of_two().witnessed(AlgorithmWish::Auto);
    pair.host(2).fitness.features.remove(&Feature::Qdevice);
    assert!(blocks(&pair, Cause::QdeviceNotInstalled).contains("is not installed on n2; run `apt"));

    // The QDevice would only follow the join.
    let mut growing = World::new(4);
    growing.install(&[(1, 1), (2, 1), (3, 1)], &[0]);
    let mut growing = growing.witnessed(AlgorithmWish::Auto);
    growing.host(4).fitness.features.remove(&Feature::Qdevice);
    let message = blocks(&growing, Cause::QdeviceNotInstalled);
    assert!(message.contains("on n4;") && message.contains("no change starts"), "{message}");
}

#[test]
fn unsuitable_node_counts_and_votes_are_refused() {
    let odd = World::running(3, &[0]).witnessed(AlgorithmWish::FfSplit);
    assert!(blocks(&odd, Cause::DeviceUnfit).contains("the spec names 3"));
    let mut votes = of_two().witnessed(AlgorithmWish::Auto);
    votes.install(&[(1, 2), (2, 1)], &[0]);
    assert!(blocks(&votes, Cause::DeviceUnfit).contains("n1 has 2 votes"));
    votes.desired.nodes[0].votes = Some(2);
    assert!(blocks(&votes, Cause::DeviceUnfit).contains("the spec gives n1 2 votes"));
}

#[test]
fn a_witness_that_cannot_vote_is_named() {
    let world = || of_two().witnessed(AlgorithmWish::Auto);
    let refused = |spoil: fn(&mut World), blocker, expected: &str| {
        let mut world = world();
        spoil(&mut world);
        let message = blocks(&world, blocker);
        assert!(message.contains(expected), "{message}");
    };
    refused(|w| w.observed.witness = None, Cause::HostMissing, "no PveHost w1");
    refused(|w| w.witness().is_witness = false, Cause::NotAWitness, "not have the role");
    refused(|w| w.witness().connected = false, Cause::HostNotConnected, "is not connected");
    refused(|w| w.witness().paused = true, Cause::HostPaused, "is paused");
    refused(|w| w.witness().serves = false, Cause::WitnessNotReady, "does not run");
    refused(|w| w.witness().authority = None, Cause::WitnessNotReady, "does not run");
    refused(|w| w.witness().addresses.clear(), Cause::AddressMissing, "no address");
    let second = |w: &mut World| w.witness().addresses.push("10.9.1.9".parse().unwrap());
    refused(second, Cause::AddressAmbiguous, "10.9.0.9, 10.9.1.9");
    let elsewhere = |w: &mut World| {
        let address = Some("10.9.2.9".parse().unwrap());
        w.wanted().voter = Voter::Managed { witness: "w1".parse().unwrap(), address };
    };
    refused(elsewhere, Cause::AddressNotOnHost, "not have the address 10.9.2.9");
    let taken = |w: &mut World| {
        let name = w.desired.name.clone();
        w.witness().names.insert(name, "the PveCluster other".to_owned());
    };
    refused(taken, Cause::DeviceNameTaken, "which is the PveCluster other");
    let in_capitals = |w: &mut World| {
        let name = w.desired.name.as_str().to_uppercase().parse().unwrap();
        w.witness().names.insert(name, "the PveCluster PROD".to_owned());
    };
    refused(in_capitals, Cause::DeviceNameTaken, "which is the PveCluster PROD");
}

#[test]
fn a_node_joins_while_the_witness_is_unreachable() {
    let mut world = World::running(3, &[0]).witnessed(AlgorithmWish::Auto);
    world.desired.nodes = World::new(4).desired.nodes;
    world.observed.hosts.insert(host(4), World::new(4).observed.hosts[&host(4)].clone());
    world.witness().connected = false;
    round(&mut world);
    assert_eq!((world.text().nodes.len(), world.voting_hosts().len()), (4, 0));
    blocks(&world, Cause::HostNotConnected);
    world.witness().connected = true;
    round(&mut world);
    settles(&world);
    assert_eq!(world.voting_hosts().len(), 4);
}

/// A cluster with dead nodes, whose survivors only have quorum with the QDevice's votes.
pub(crate) fn widowed(nodes: u32, dead: &[u32], algorithm: AlgorithmWish) -> World {
    let mut world = World::running(nodes, &[0]).voting(algorithm).without(dead);
    for number in (1..=nodes).filter(|number| !dead.contains(number)) {
        (world.host(number).quorate, world.host(number).pmxcfs_writable) = (true, true);
    }
    world
}

#[test]
fn a_dead_node_of_two_is_removed_together_with_the_qdevice() {
    let mut world = widowed(2, &[2], AlgorithmWish::Auto);
    insta::assert_snapshot!("device_dead", round(&mut world));
    assert_eq!((world.text().nodes.len(), world.host(1).device.casts), (1, false));
}

#[test]
fn a_qdevice_that_quorum_depends_on_is_not_removed_for_other_changes() {
    let mut world = widowed(2, &[2], AlgorithmWish::Auto);
    world.host(2).absence = None;
    world.desired.nodes.truncate(1);
    world.host(2).stop();
    world.host(2).connected = true;
    let message = blocks(&world, Cause::QuorumNeedsQdevice);
    assert_eq!(propose(world.situation()).obstacle.unwrap().cause, Cause::QuorumNeedsQdevice);
    assert!(message.contains("only have quorum with the vote of the QDevice"), "{message}");
}

#[test]
fn an_lms_qdevice_is_not_removed_if_two_partitions_could_be_quorate() {
    let mut world = widowed(4, &[4], AlgorithmWish::Lms);
    let message = blocks(&world, Cause::QuorumNeedsQdevice);
    assert!(message.contains("one node with those votes and the others"), "{message}");
    world.wanted().algorithm = AlgorithmWish::FfSplit;
    blocks(&world, Cause::QuorumNeedsQdevice);
}

#[test]
fn a_dead_node_of_three_is_removed_and_the_lms_qdevice_is_restored() {
    let mut world = widowed(3, &[3], AlgorithmWish::Lms);
    assert!(summaries(&proven(&world))[0].contains("QDevice"));
    round(&mut world);
    assert_eq!(world.text().nodes.len(), 2);
    assert!(world.text().quorum.device.is_some());
    assert!([1, 2].iter().all(|number| world.host(*number).device.casts));
}

/// The QDevice's votes would be expected while the vote of the unstarted node is still missing.
#[test]
fn the_qdevice_is_not_restored_before_a_reinstalled_node_starts() {
    let mut world = widowed(5, &[4], AlgorithmWish::Lms).unstarted(5);
    let output = round(&mut world);
    assert!(output.contains("Remove n4 (node 4) from the nodelist"), "{output}");
    assert_eq!((world.text().nodes.len(), world.text().quorum.device.is_some()), (4, false));
}

/// One of two sites is lost.
#[test]
fn the_qdevice_is_removed_with_the_first_dead_node_and_restored_after_the_last() {
    for algorithm in [AlgorithmWish::FfSplit, AlgorithmWish::Lms] {
        let mut world = widowed(4, &[3, 4], algorithm);
        assert!(summaries(&proven(&world))[0].contains("and remove the QDevice"));
        round(&mut world);
        assert_eq!((world.text().nodes.len(), world.text().quorum.device.is_some()), (3, false));
        round(&mut world);
        assert_eq!((world.text().nodes.len(), world.text().quorum.device.is_some()), (2, true));
    }
}

#[test]
fn all_dead_nodes_are_checked_before_the_qdevice_is_removed() {
    let mut world = widowed(4, &[3, 4], AlgorithmWish::FfSplit);
    world.host(4).guests = [100].into();
    let message = blocks(&world, Cause::StillReferenced);
    assert!(message.contains("n4 cannot leave"), "{message}");
}

#[test]
fn the_qdevice_is_not_restored_while_a_dead_node_is_listed() {
    let mut world = widowed(4, &[3, 4], AlgorithmWish::Lms);
    let fifth = World::new(5);
    world.desired.nodes.push(fifth.desired.nodes[4].clone());
    world.observed.hosts.insert(host(5), fifth.observed.hosts[&host(5)].clone());
    for nodes in [3, 2] {
        round(&mut world);
        assert_eq!(
            (world.text().nodes.len(), world.text().quorum.device.is_some()),
            (nodes, false)
        );
    }
}

#[test]
fn the_last_survivor_of_three_cannot_remove_the_qdevice() {
    let message = blocks(&widowed(3, &[2, 3], AlgorithmWish::Lms), Cause::QuorumNeedsQdevice);
    assert!(message.contains("they would have 1 of 2 votes"), "{message}");
}

#[test]
fn an_unmanaged_qdevice_is_kept_and_blocks_membership_changes() {
    let mut world = of_two().voting(AlgorithmWish::Auto);
    world.desired.device = None;
    settles(&world);
    world.desired.totem.token_millis = Some(4000);
    assert_eq!(proven(&world).stages.len(), 2);
    world.desired.totem.token_millis = None;
    world.desired.nodes.truncate(1);
    let message = blocks(&world, Cause::QuorumOptionsNotSupported);
    let setting = "`spec.quorum.device: {type: External, address: \"10.9.0.9\", algorithm: \
                   Auto, certificatesSecretRef: {name: qnetd-prod}}`";
    assert!(message.contains(setting), "{message}");
}

#[test]
fn a_node_with_a_revoked_certificate_gets_a_new_one() {
    let mut world = of_two().voting(AlgorithmWish::Auto);
    world.host(1).device.issued = Some("certificate of n1".to_owned());
    world.host(2).device.issued = Some("certificate of n2".to_owned());
    settles(&world);
    world.witness().revoked.insert("certificate of n1".to_owned());
    let plan = proven(&world);
    let is_request = |action: &Action| matches!(action, Action::RequestCertificate { .. });
    let actions = plan.stages.iter().flat_map(|stage| &stage.actions);
    let requesting = actions.filter(|(_, actions)| actions.iter().any(is_request));
    assert_eq!(requesting.map(|(host, _)| host.as_str()).collect::<Vec<_>>(), ["n1"]);
    round(&mut world);
    settles(&world);
}

/// Four nodes with a QDevice, after `pvecm delnode n4`.
fn after_delnode() -> World {
    let mut world = World::running(4, &[0]).voting(AlgorithmWish::Auto);
    let before = world.host(4).clone();
    world.rewrite(|text| {
        let shorter = edit::remove_node(&Document::parse(text.as_bytes()), id(4)).unwrap();
        String::from_utf8(shorter.to_bytes()).unwrap()
    });
    for number in 1..=3 {
        world.host(number).members.remove(&id(4));
        world.host(number).ring = Some("1.ff".to_owned());
    }
    *world.host(4) = before;
    world
}

#[test]
fn a_node_that_was_deleted_while_it_was_off_does_not_keep_the_qdevice() {
    for is_connected in [true, false] {
        let mut world = after_delnode();
        world.host(4).connected = is_connected;
        let message = blocks(&world, Cause::HostNotConnected);
        assert!(message.contains("n4 is off and was deleted from the nodelist"), "{message}");
        world.desired.nodes.pop();
        assert!(proven(&world).summary.starts_with("Remove the QDevice"));
    }
}

#[test]
fn a_node_that_was_deleted_while_it_ran_leaves_before_the_qdevice_changes() {
    let mut world = after_delnode();
    (world.host(4).members, world.host(4).quorate) = ([id(4)].into(), false);
    world.desired.nodes.pop();
    assert!(proven(&world).summary.starts_with("Finish the removal of n4"));
}

/// n2 of two nodes with a QDevice is reinstalled.
fn reinstalled_beside_qdevice() -> World {
    let mut world = widowed(2, &[2], AlgorithmWish::Auto);
    let fresh = World::new(2).observed.hosts.remove(&host(2)).unwrap();
    world.observed.hosts.insert(host(2), fresh);
    world
}

#[test]
fn a_reinstalled_node_of_two_returns_while_the_qdevice_keeps_voting() {
    let mut world = reinstalled_beside_qdevice();
    let plan = proven(&world);
    assert!(plan.summary.contains("with its guests' configurations"), "{}", plan.summary);
    for stage in &plan.stages {
        assert!(!stage.has_action(&Action::StopDevice {}), "{}", stage.summary);
        let mut files = stage.back.iter().chain([&stage.config]);
        assert!(files.all(|it| it.text.contains("name: n2") && it.text.contains("device {")));
    }
    round(&mut world);
    assert!(world.text().node(id(2)).is_some() && world.host(2).device.casts);
}

#[test]
fn an_untouched_qdevice_is_no_manual_edit_after_pvecm_delnode() {
    let mut world = widowed(2, &[2], AlgorithmWish::Auto);
    world.host(2).absence = None;
    let without_n2 = |text: &str| {
        let document = Document::parse(text.as_bytes());
        let edited = edit::shorten_list(&document, [id(2)]).unwrap();
        String::from_utf8(edited.as_bytes().to_vec()).unwrap()
    };
    world.rewrite(without_n2);
    let found = crate::plan::drift::differences(&world.desired, &world.observed);
    assert!(found.iter().all(|it| !it.key.starts_with("quorum.")), "{found:?}");
}
