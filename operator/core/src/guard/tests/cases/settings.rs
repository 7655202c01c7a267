//! The guards on changes of links, timers, the authkey and datacenter.cfg, and those for HA.

use super::{Case, Table, case, replace};
use crate::change::{Action, Course};
use crate::conf::TRANSPORT;
use crate::guard::tests::authkey::rotating;
use crate::guard::tests::reloads::{losing_zero, stopping, timing};
use crate::guard::tests::{adding, datacenter};
use crate::ids::Fingerprint;
use crate::plan::tests::transport::to_knet;
use crate::plan::tests::world::{World, host, id, link};
use crate::pve::datacenter::DatacenterView;
use crate::pve::ha::{DisarmObstacle, HaState};
use crate::situation::desired::HighAvailability;

pub(super) const TABLES: &[Table] = &[reloads, restarts, authkeys, migration_networks, ha];

fn reloads() -> Vec<Case> {
    vec![
        case("check_addresses_unchanged", "AddressMoves", adding(), |_, stages| {
            replace(stages, "10.0.0.3", "10.1.0.3");
        }),
        case("check_ports_unchanged", "PortMoves", adding(), |_, stages| {
            replace(stages, "linknumber: 0", "linknumber: 0\n    mcastport: 5500");
        }),
        case("check_sockets_distinct", "SharedSocket", adding(), |_, stages| {
            replace(stages, "10.0.1.", "10.0.0.");
            replace(stages, "linknumber: 1", "linknumber: 1\n    mcastport: 5405");
        }),
        case("check_ping_intervals", "PingsTooRare", adding(), |_, stages| {
            replace(stages, "linknumber: 1", "linknumber: 1\n    knet_ping_interval: 5000");
        }),
        case("check_pairs_keep_verified_link", "NoVerifiedLink", losing_zero(), |world, _| {
            world.host(2).link_faults.insert((link(1), id(3)));
        }),
        case("check_encryption_kept", "CryptoMoves", adding(), |_, stages| {
            replace(stages, "  secauth: on\n", "");
        }),
        case("check_token_timeout_kept", "TokenShrinks", adding(), |_, stages| {
            replace(stages, "token_coefficient: 125", "token_coefficient: 0");
        }),
        case("check_ping_times_updated", "PingsLate", timing(), |_, stages| {
            stages.truncate(1);
        }),
    ]
}

fn restarts() -> Vec<Case> {
    vec![
        case("check_legacy_transport", "OldTransport", timing(), |world, _| {
            world.host(2).started_with.insert(TRANSPORT.to_owned(), "udpu".to_owned());
        }),
        case("check_transport_matches_spec", "TransportUnwanted", to_knet(3), |world, _| {
            world.desired.totem.transport = None;
        }),
        case("check_full_restarts", "StopMissing", stopping(), |_, stages| {
            stages[0].course = Course::Write;
        }),
        case("check_full_restarts", "OutageNotNeeded", timing(), |_, stages| {
            stages[0].course = Course::Outage;
        }),
    ]
}

fn authkeys() -> Vec<Case> {
    vec![
        case("check_key_recipients", "WrongRecipient", rotating(), |world, _| {
            world.host(2).sealing_key = Some("age1other".to_owned());
        }),
        case("check_authkeys_match", "AuthkeysDiffer", adding(), |world, _| {
            world.host(3).authkey.as_mut().unwrap().fingerprint = Fingerprint::of(b"other");
        }),
        case("check_rotation_complete", "ExchangeUnwanted", rotating(), |world, _| {
            world.desired.key_generation = 0;
        }),
        case("check_rotation_complete", "ExchangeHalf", rotating(), |_, stages| {
            stages[1].actions.remove(&host(3));
        }),
    ]
}

fn migration_networks() -> Vec<Case> {
    vec![
        case("check_same_edit_everywhere", "DatacenterHalf", datacenter::moving(), |_, stages| {
            stages[0].actions.remove(&host(2));
        }),
        case("check_file_unchanged", "DatacenterReplaced", datacenter::moving(), |world, _| {
            world.host(2).datacenter = Some(DatacenterView::of(b"keyboard: de\n"));
        }),
        case("check_lines_match_spec", "DatacenterUnwanted", datacenter::moving(), |world, _| {
            world.desired.datacenter.clear();
        }),
        case(
            "check_one_address_per_member",
            "TransferAddress",
            datacenter::moving(),
            |world, _| {
                world.host(3).addresses.insert("10.1.2.33/24".parse().unwrap());
            },
        ),
    ]
}

/// HA is active on n2, and the spec allows disarming it.
fn armed(mut world: World) -> World {
    world.desired.rollout.high_availability = HighAvailability::Disarm;
    for view in world.observed.hosts.values_mut() {
        view.can_disarm = true;
    }
    world.host(2).ha = HaState::Active;
    world
}

fn ha() -> Vec<Case> {
    vec![
        case("check_no_host_fenced", "HaActive", rotating(), |world, _| {
            world.host(2).ha = HaState::Active;
        }),
        case("check_disarm_needed", "DisarmNotNeeded", armed(rotating()), |world, _| {
            world.host(2).ha = HaState::Disarmed;
        }),
        case("check_rearmed", "StaysDisarmed", armed(rotating()), |_, stages| {
            stages.retain(|stage| !stage.has_action(&Action::ArmHa {}));
        }),
        case("check_rearmed", "DisarmHalf", armed(rotating()), |_, stages| {
            let disarming = stages.iter_mut().find(|stage| stage.has_action(&Action::DisarmHa {}));
            disarming.unwrap().actions.remove(&host(3));
        }),
        case("check_disarm_can_finish", "HaCannotDisarm", armed(rotating()), |world, _| {
            world.host(2).fitness.disarm_obstacle = Some(DisarmObstacle::CrmStopped);
        }),
        case("check_token_fits_watchdog", "TokenOutlastsWatchdog", armed(adding()), |_, stages| {
            replace(stages, "totem {", "totem {\n  token: 60000");
        }),
        case("check_rollback_fits_watchdog", "RollbackOutlasts", armed(adding()), |_, stages| {
            stages[0].confirm_timeout_secs = 41;
        }),
    ]
}
