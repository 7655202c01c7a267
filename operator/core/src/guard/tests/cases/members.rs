//! The guards on changes of the members and their votes.

use super::{Case, Table, case, replace};
use crate::change::{Action, Tombstone};
use crate::guard::tests::joining;
use crate::guard::tests::qdevice::{changing, coming};
use crate::guard::tests::recovery::lost;
use crate::guard::tests::removal::{cleaning, dead, leaving};
use crate::guard::tests::separation::separating;
use crate::plan::tests::guest_import::importing;
use crate::plan::tests::recovery::bereft;
use crate::plan::tests::world::{World, host, id};
use crate::situation::desired::Removal;
use crate::situation::qdevice::AlgorithmWish;

pub(super) const TABLES: &[Table] = &[joins, removals, recoveries, qdevice];

fn tombstone(node_id: u32) -> Tombstone {
    let name = "old".parse().unwrap();
    let node_id = id(node_id);
    Tombstone { name, node_id, machine_id: None, keeps_key: None, lives_alone: false }
}

fn joins() -> Vec<Case> {
    vec![
        case("check_formation", "FormationUnsafe", World::new(3), |_, stages| {
            stages.remove(0);
        }),
        case("check_guest_import", "ImportUnsafe", importing(), |world, _| {
            world.host(2).guests.insert(100);
        }),
        case("check_node_ids_not_reused", "NodeIdBuried", joining(), |world, _| {
            world.host(1).tombstones.insert(tombstone(2));
        }),
        case("check_joiners_get_tombstones", "TombstonesNotHandedOn", joining(), |world, _| {
            world.host(1).tombstones.insert(tombstone(7));
        }),
    ]
}

fn removals() -> Vec<Case> {
    vec![
        case("check_only_leaving_nodes_removed", "DropsMember", leaving(), |world, _| {
            world.desired.nodes = World::new(4).desired.nodes;
        }),
        case("check_single_removal", "SeveralMove", leaving(), |world, stages| {
            world.desired.nodes.pop();
            stages[0].actions.insert(host(3), vec![Action::StopCorosync {}]);
        }),
        case("check_dead_nodes_offline", "DeadIsSeen", dead(), |world, _| {
            world.host(4).connected = true;
        }),
        case("check_reference_cleanup", "CleansTooMuch", cleaning(), |world, _| {
            world.desired.rollout.removal = Removal::RefuseIfReferenced;
        }),
        case("check_leaving_nodes_unreferenced", "LeavesReferenced", leaving(), |world, _| {
            world.host(4).guests.insert(100);
        }),
        case("check_tombstones_recorded", "NotBuried", leaving(), |_, stages| {
            stages[1].actions.remove(&host(2));
        }),
        case("check_node_file_cleanup", "SweepsMember", leaving(), |_, stages| {
            stages[2].actions.insert(host(1), vec![Action::Sweep(tombstone(7))]);
        }),
        case("check_shared_storages", "StorageShared", separating(), |world, _| {
            world.host(4).shared_storages.insert("new".to_owned());
        }),
    ]
}

fn recoveries() -> Vec<Case> {
    let without_witness = bereft(2, &[2], AlgorithmWish::Auto);
    vec![
        case("check_recovery_needed", "RecoveryNotNeeded", lost(), |world, _| {
            (world.host(1).quorate, world.host(3).quorate) = (true, true);
        }),
        case("check_witness_cannot_vote", "WitnessMayVote", without_witness, |world, _| {
            world.witness().absence = None;
        }),
        case("check_only_dead_nodes_lose_votes", "RecoveryNotWhole", lost(), |_, stages| {
            stages[0].actions.remove(&host(3));
        }),
    ]
}

fn qdevice() -> Vec<Case> {
    vec![
        case("check_qdevice_can_start", "DeviceWrong", coming(), |_, stages| {
            replace(stages, "tls: on", "tls: off");
        }),
        case("check_qdevice_matches_spec", "DeviceUnwanted", coming(), |world, _| {
            world.desired.device = None;
        }),
        case("check_qdevice_stopped_for_change", "DeviceCasts", changing(), |_, stages| {
            stages.remove(0);
        }),
        case("check_quorum_without_qdevice", "NotQuorate", changing(), |world, _| {
            *world = changing().without(&[3, 4]);
        }),
        case("check_certificates", "CertificateForeign", coming(), |_, stages| {
            stages[0].actions.remove(&host(1));
        }),
        case("check_imported_key_recipients", "WrongRecipient", coming().lent(), |world, _| {
            world.host(1).sealing_key = Some("age1other".to_owned());
        }),
    ]
}
