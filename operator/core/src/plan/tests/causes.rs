//! A state for each cause that neither a case of advice nor a case of a guard has.

use super::corosync_build::{DEFAULT_BUILD, set_crypto, upgrade};
use super::host_edits::Case;
use super::qdevice::widowed;
use super::rehearsal::proposal;
use super::removal::shrinking;
use super::repairs::symptoms;
use super::rescue::cut;
use super::restore::{cluster, file};
use super::transport::to_udpu;
use super::world::World;
use crate::conf::{Cipher, Hash};
use crate::health::Code;
use crate::plan::propose;
use crate::reason::{Cause, Obstacle};
use crate::rollout::ManagedCluster;
use crate::situation::Situation;
use crate::situation::qdevice::AlgorithmWish;
use crate::situation::rehearsal::Rehearsal;

/// The operator finds these outside the planner, and its own tests trigger them.
pub(crate) const OF_THE_OPERATOR: [Cause; 3] =
    [Cause::StatusFromBackup, Cause::TrialsRunning, Cause::TrialFailed];

/// Those, and the causes that the guards' cases trigger.
pub(crate) const TESTED_ELSEWHERE: [Cause; 10] = [
    Cause::NameInUse,
    Cause::MergeLosesGuests,
    Cause::GuestWouldRunTwice,
    Cause::StatusFromBackup,
    Cause::TrialsRunning,
    Cause::TrialFailed,
    Cause::EditUnwanted,
    Cause::KeyWouldBeLost,
    Cause::DatabaseMayBeNewest,
    Cause::RepairNotNeeded,
];

/// Builds a state, and returns what stops its next change.
type State = fn() -> Option<Obstacle>;

pub(crate) const STATES: &[(Cause, State)] = &[
    (Cause::EditsNotAllowed, || moving(|case| case.world.host(2).settings = None)),
    (Cause::AddressUnusable, || {
        moving(|case| case.setup.management.network = "10.6.0.0/30".parse().ok())
    }),
    // Only the last change of the move meets this obstacle.
    (Cause::AddressInUse, || moving(|case| case.world.desired.links[0].network = None)),
    (Cause::InterfaceInUse, || propose(Case::raising_the_mtu().situation()).obstacle),
    (Cause::InterfaceUnusable, || Case::obstacle_on_interface("eth9")),
    (Cause::MtuTooLarge, || {
        let mut world = World::running(3, &[0]);
        world.desired.totem.mtu_bytes = Some(1501);
        propose(world.situation()).obstacle
    }),
    (Cause::MtuTooLarge, || {
        let mut world = World::new(3);
        world.desired.totem.mtu_bytes = Some(9000);
        propose(world.situation()).obstacle
    }),
    (Cause::SearchRunning, || proposal(&Case::moving(), |_, _| None).0.obstacle),
    (Cause::HostRefusesEdit, || {
        let refusing = |_, answer| Some(Rehearsal { refusals: vec!["no".to_owned()], ..answer });
        proposal(&Case::moving(), refusing).0.obstacle
    }),
    (Cause::RenameNeedsCluster, || {
        let mut case = Case::renaming();
        case.world.observed = World::new(3).observed;
        propose(case.situation()).obstacle
    }),
    (Cause::ConfigChoiceNeeded, || {
        let mut world = cut(cluster());
        let text = world.host(2).disk_file.clone()?.text?;
        world.host(2).disk_file = Some(file(&text.replace("totem {", "totem {\n  token: 9000")));
        let found = symptoms(Code::ConfigsDisagree, &["n2"]);
        propose(Situation { symptoms: Some(&found), ..world.situation() }).obstacle
    }),
    (Cause::QuorumNeedsQdevice, || {
        let mut world = widowed(2, &[2], AlgorithmWish::Auto);
        world.desired.nodes.truncate(1);
        world.host(2).stop();
        (world.host(2).absence, world.host(2).connected) = (None, true);
        propose(world.situation()).obstacle
    }),
    (Cause::EncryptionRequired, || {
        let mut world = World::new(3);
        upgrade(&mut world, &[1, 2, 3], DEFAULT_BUILD);
        set_crypto(&mut world, Cipher::None, Hash::None);
        propose(world.situation()).obstacle
    }),
    (Cause::TransportNotBuiltIn, || {
        let mut world = to_udpu();
        upgrade(&mut world, &[1, 2, 3], DEFAULT_BUILD);
        propose(world.situation()).obstacle
    }),
    (Cause::HostNotEnrolled, || {
        let mut world = World::new(3);
        world.host(2).connected = false;
        world.host(2).hostname.clear();
        propose(world.situation()).obstacle
    }),
    (Cause::NodeInMaintenance, || {
        let mut state = ManagedCluster::for_preview(World::new(3).situation());
        state.maintenance.requested = Some("n2".to_owned());
        state.decide().obstacle
    }),
    (Cause::NodeRunsServer, || {
        let mut world = shrinking(4, 3);
        world.host(4).health.runs_server = true;
        world.propose().obstacle
    }),
];

fn moving(fault: fn(&mut Case)) -> Option<Obstacle> {
    let mut case = Case::moving();
    fault(&mut case);
    propose(case.situation()).obstacle
}

#[test]
fn each_state_has_its_cause() {
    assert_eq!(moving(|_| {}), None);
    for (cause, state) in STATES {
        assert_eq!(state().map(|obstacle| obstacle.cause), Some(*cause));
    }
}
