//! The guards that belong to no single kind of change.

use super::{BEFORE_GUARDS, Case, Table, case, replace};
use crate::change::{Action, Risk};
use crate::conf::LinkMode;
use crate::guard::tests::reloads::restarting;
use crate::guard::tests::removal::{halving, without_extra_vote};
use crate::guard::tests::{adding, joining, voting};
use crate::ids::{ConfigVersion, Digest};
use crate::plan::tests::qdevice_settings::tuned;
use crate::plan::tests::quorum_options::growing;
use crate::plan::tests::world::{host, id};
use crate::situation::qdevice::AlgorithmWish;

pub(super) const TABLES: &[Table] = &[configs, keys, hosts, votes, actions];

fn configs() -> Vec<Case> {
    vec![
        case("check_digests", "WrongDigest", adding(), |_, stages| {
            stages[0].config.digest = Digest::of(b"other");
        }),
        case("check_digests", "WrongVersion", adding(), |_, stages| {
            stages[0].config.version = ConfigVersion(10);
        }),
        case(BEFORE_GUARDS, "EmptyPlan", adding(), |_, stages| stages.clear()),
        case(BEFORE_GUARDS, "TextNotUnderstood", adding(), |_, stages| {
            replace(stages, "config_version: 8", "config_version: 8a");
        }),
        case("check_cluster_name", "OtherCluster", adding(), |_, stages| {
            replace(stages, "cluster_name: prod", "cluster_name: test");
        }),
        case("check_versions_increase", "VersionNotAbove", adding(), |world, _| {
            world.observed.reserved_version = ConfigVersion(8);
        }),
        // A reload, a join and a restart each have their own check of the rollback.
        case("check_rollback_configs", "NoWayBack { stage: 1 }", adding(), |_, stages| {
            stages[0].back = None;
        }),
        case("check_rollback_configs", "WrongWayBack { stage: 3 }", joining(), |_, stages| {
            stages[2].back = None;
        }),
        case("check_rollback_configs", "NoWayBack { stage: 3 }", restarting(), |_, stages| {
            stages[2].back = None;
        }),
        case("check_no_new_lint_errors", "ConfigInvalid", adding(), |_, stages| {
            replace(stages, "ip_version: ipv4-6", "ip_version: ipv6");
        }),
    ]
}

fn keys() -> Vec<Case> {
    let mut suspending = tuned(2, AlgorithmWish::Auto);
    suspending.desired.totem.link_mode = Some(LinkMode::Active);
    let mut labelled = adding();
    labelled.rewrite(|text| text.replace("name: n3", "name: n3\nrack: 4"));
    let guard = "check_no_key_lost";
    vec![
        case(guard, "KeyWouldBeLost", adding(), |_, stages| replace(stages, "debug: off", "")),
        // The change would wait for approval, but its summary does not name the key.
        case(guard, "nodelist.node[3].rack", labelled, |_, stages| {
            replace(stages, "rack: 4", "");
        }),
        case(guard, "quorum.device.net.tls", suspending.clone(), |_, stages| {
            replace(stages, "tls: required", "tls: on");
        }),
        // The key returns with the QDevice, but not if the change ends before.
        case(guard, "quorum.device.net.port", suspending, |_, stages| {
            replace(&mut stages[1..2], "port: 5404", "");
        }),
    ]
}

fn hosts() -> Vec<Case> {
    vec![
        case("check_host_states", "ViewNotSound", adding(), |world, _| {
            world.host(2).quorate = false;
        }),
        case("check_node_names", "WrongName", adding(), |_, stages| {
            replace(stages, "name: n3", "name: x3");
        }),
        case("check_away_nodes_not_needed", "AwayIsNeeded", voting(), |world, _| {
            *world = voting().away(3);
        }),
        case("check_stage_groups", "WrongGroup", adding(), |_, stages| {
            stages[0].group.remove(&id(3));
        }),
        case("check_stage_groups", "MembersMove", joining(), |_, stages| stages.truncate(2)),
        case("check_addresses_exist", "AddressNotOnHost", adding(), |_, stages| {
            replace(stages, "10.0.1.3", "10.0.1.99");
        }),
        case("check_addresses_unique", "AddressTwice", adding(), |_, stages| {
            replace(stages, "10.0.1.3", "10.0.1.2");
        }),
    ]
}

fn votes() -> Vec<Case> {
    let pair = growing().with_options("two_node: 1");
    vec![
        case("check_quorum_options", "ArithmeticUnknown", voting(), |_, stages| {
            replace(stages, "quorum {", "quorum {\n  expected_votes: 9");
        }),
        case("check_option_removal", "ArithmeticUnknown", pair, |_, stages| {
            stages.truncate(2);
        }),
        case("check_quorum_kept", "NotQuorate", halving(), |world, stages| {
            without_extra_vote(world, stages);
        }),
        // A reload resets expected votes that were lowered by hand.
        case("check_quorum_after_reload", "NotQuorate", adding(), |world, stages| {
            *world = adding().without(&[2, 3]);
            (world.host(1).quorate, world.host(1).pmxcfs_writable) = (true, true);
            stages[0].actions.insert(host(1), vec![Action::Reload {}]);
        }),
        case("check_majorities_overlap", "VotesMoveTooFar", voting(), |_, stages| {
            stages.remove(0);
        }),
    ]
}

fn actions() -> Vec<Case> {
    vec![
        case("check_actions_allowed", "ActionMisplaced", adding(), |_, stages| {
            stages[0].actions.insert(host(2), vec![Action::FormCluster {}]);
        }),
        case("check_changes_probed", "Unproven", adding(), |_, stages| {
            stages[0].probes.clear();
        }),
        case("check_required_restarts", "RestartMissing", restarting(), |_, stages| {
            stages.truncate(4);
        }),
        case("check_declared_risks", "RiskHidden", restarting(), |_, stages| {
            stages[2].risk = Risk::Live;
        }),
    ]
}
