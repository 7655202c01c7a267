//! The guards that a spec or an event on the hosts can trigger.

use super::case::{Case, outdated, refused};
use super::joins::add_address;
use super::members::{adding_link, declare_witness_away, survivor_of_two};
use super::removals::{accept_shared_storages, disarming, set_ha_policy, stop_ha};
use super::settings::{
    adding_qdevice, choose_other_network, copy_key, cut, removing_link, replace_key,
};
use crate::change::Tombstone;
use crate::conf::{IpVersion, TRANSPORT, Transport};
use crate::ids::ConfigVersion;
use crate::plan::tests::datacenter::{on_lan, set_file};
use crate::plan::tests::dead_nodes::dead;
use crate::plan::tests::forecast::ipv6_link;
use crate::plan::tests::quorum_options::growing;
use crate::plan::tests::rejoin::tombstone;
use crate::plan::tests::removal::{referred_to, shrinking};
use crate::plan::tests::restore::{ADDRESS, cluster, edited};
use crate::plan::tests::separation::separating;
use crate::plan::tests::watchdog::setting_token;
use crate::plan::tests::world::{World, id, link};
use crate::pve::ha::{DisarmObstacle, HaState};
use crate::situation::desired::HighAvailability;

pub(super) fn cases() -> Vec<Case> {
    let groups = [of_new_plans(), of_any_change(), of_joins(), of_removals(), of_the_qdevice()];
    groups.into_iter().flatten().collect()
}

/// The planner leaves these checks to the guards.
fn of_new_plans() -> Vec<Case> {
    vec![
        refused("ConfigInvalid", ipv6_link(), |_| ()).fix("a value that allows both", |w| {
            w.desired.totem.ip_version = Some(IpVersion::Ipv4Then6);
        }),
        refused("SharedSocket", adding_link(), |w| {
            w.desired.links[1].options.port = Some(5405);
            for (number, node) in (1..).zip(&mut w.desired.nodes) {
                node.addresses.insert(link(1), format!("10.0.0.{number}"));
            }
        })
        .fix("different ports", |w| w.desired.links[1].options.port = Some(5406)),
        refused("PingsTooRare", cluster(), |w| {
            w.desired.links[0].options.ping_interval_millis = Some(5000);
        })
        .fix("set both", |w| w.desired.links[0].options.ping_timeout_millis = Some(10_000))
        .fix("or neither", |w| w.desired.links[0].options.ping_interval_millis = None),
        refused("HaActive", disarming(), |w| {
            w.list(4);
            w.desired.key_generation = 1;
            set_ha_policy(w, HighAvailability::RequireIdle);
        })
        .fix("highAvailability: Disarm`", |w| set_ha_policy(w, HighAvailability::Disarm))
        .fix("`systemctl stop pve-ha-lrm`", stop_ha),
        refused("TokenOutlastsWatchdog", setting_token(60_000, HaState::Active), |_| ())
            .fix("Lower `totem.tokenMillis`", |w| w.desired.totem.token_millis = Some(20_000)),
        refused("RollbackOutlastsWatchdog", setting_token(5_000, HaState::Active), |w| {
            w.desired.rollout.confirm_timeout_secs = 60;
        })
        .fix("to 40 or less", |w| w.desired.rollout.confirm_timeout_secs = 40),
        refused("AuthkeysDiffer", edited(ADDRESS), replace_key)
            .fix("Copy /etc/corosync/authkey", copy_key),
        refused("NotQuorate", adding_link().away(2).away(3), |_| ())
            .fix("Bring back the member", |w| w.heal(3)),
        refused("NotQuorate", cluster().without(&[2, 3]), World::force_quorum)
            .fix("run `corosync-cfgtool -R`", |w| w.update(|w| w.without(&[2, 3]))),
    ]
}

fn of_any_change() -> Vec<Case> {
    vec![
        outdated("WrongGeneration", adding_link(), |w| w.desired.generation += 1)
            .wait("No action is needed"),
        outdated("ParentUnknown", adding_link(), |w| w.write_by_hand(&cluster().document()))
            .wait("No action is needed"),
        outdated("VersionNotAbove", adding_link(), |w| {
            w.observed.reserved_version = ConfigVersion(20);
        })
        .wait("only outdated"),
        outdated("ViewNotSound", adding_link(), |w| w.host(2).pmxcfs_writable = false)
            .fix("Fix the problem", |w| w.host(2).pmxcfs_writable = true),
        outdated("AddressNotOnHost", adding_link(), |w| {
            w.host(2).addresses.remove(&"10.0.1.2/24".parse().unwrap());
        })
        .fix("Configure the address", |w| add_address(w, 2, "10.0.1.2/24"))
        .fix("correct the spec", |w| w.desired.links.truncate(1)),
        outdated("NoVerifiedLink", removing_link(), |w| cut(w, 0))
            .fix("Repair the remaining link", World::repair_links),
        outdated("OldTransport", adding_link(), |w| {
            w.host(2).started_with.insert(TRANSPORT.to_owned(), "udpu".to_owned());
        })
        .fix("Set `totem.transport: Knet`", |w| w.desired.totem.transport = Some(Transport::Knet)),
        outdated("DatacenterReplaced", on_lan(""), |w| set_file(w, "keyboard: de\n"))
            .wait("No action is needed"),
        outdated("TransferAddress", on_lan(""), |w| add_address(w, 2, "10.1.2.99/24"))
            .fix("exactly one address", |w| w.heal(3))
            .fix("choose another network", choose_other_network),
    ]
}

fn of_joins() -> Vec<Case> {
    let mut with_id = growing();
    with_id.node(3).node_id = Some(id(3));
    let mut rekeying = cluster();
    rekeying.desired.key_generation = 1;
    vec![
        outdated("FormationUnsafe", World::new(3), |w| {
            w.host(1).fitness.clock_ahead_secs = Some(0);
            w.host(3).fitness.clock_ahead_secs = Some(37);
        })
        .fix("make them equal", |w| w.host(3).fitness.clock_ahead_secs = Some(0)),
        outdated("WrongRecipient", growing(), |w| w.host(3).sealing_key = Some("age1x".to_owned()))
            .wait("makes a new plan"),
        outdated("NodeIdBuried", with_id, |w| w.host(1).tombstones.extend([tombstone()]))
            .fix("Omit `nodeId`", |w| w.node(3).node_id = None),
        outdated("TombstonesNotHandedOn", growing(), |w| {
            let name = "n9".parse().unwrap();
            let node_id = id(9);
            w.host(1).tombstones.insert(Tombstone { name, node_id, ..tombstone() });
        })
        .wait("only outdated"),
        outdated("AwayIsNeeded", rekeying, |w| w.update(|w| w.away(3)))
            .fix("until the machine returns", |w| w.heal(3))
            .fix("declare it dead", |w| w.update(|w| w.without(&[3]))),
    ]
}

fn of_removals() -> Vec<Case> {
    vec![
        outdated("DropsMember", dead(), |w| w.heal(4)).wait("wait for the new plan"),
        outdated("SeveralMove", shrinking(5, 3), |w| {
            w.update(|w| w.away(4));
            (w.host(4).absence, w.host(4).connected) = (None, true);
            w.host(4).stop();
        })
        .wait("Wait for the new plan"),
        outdated("LeavesReferenced", shrinking(4, 3), |w| w.host(4).guests = [100].into())
            .fix("Migrate or remove the guests", |w| w.host(4).guests.clear()),
        outdated("DeadIsSeen", dead(), |w| w.host(4).connected = true)
            .fix("Power the machine off", |w| w.host(4).connected = false)
            .fix("withdraw the declaration", |w| w.heal(4)),
        outdated("StorageShared", separating(), |w| {
            w.host(4).shared_storages.insert("new".to_owned());
        })
        .fix("remove the node from `nodes`", |w| w.host(4).shared_storages.clear())
        .fix("list it in `spec.sharedStorages`", accept_shared_storages),
        outdated("NotBuried", shrinking(4, 3), |w| w.host(4).machine_id = Some("new".to_owned()))
            .wait("only outdated"),
        outdated("CleansTooMuch", referred_to(), |w| w.host(4).references.clear())
            .wait("edited after planning"),
        outdated("DisarmNotNeeded", disarming(), stop_ha).wait("No action is needed"),
        outdated("HaCannotDisarm", disarming(), |w| {
            w.host(2).fitness.disarm_obstacle = Some(DisarmObstacle::ResourcesBusy);
        })
        .fix("wait for the resource", |w| w.host(2).fitness.disarm_obstacle = None),
    ]
}

fn of_the_qdevice() -> Vec<Case> {
    let mut recovering = survivor_of_two();
    recovering.witness().connected = false;
    declare_witness_away(&mut recovering);
    vec![
        outdated("DeviceCasts", adding_qdevice(), |w| w.host(1).device.enabled = true)
            .wait("wait for a new plan"),
        outdated("DeviceUnwanted", adding_qdevice(), |w| {
            w.witness().addresses = vec!["10.8.0.9".parse().unwrap()];
        })
        .wait("wait for the new plan"),
        outdated("CertificateForeign", adding_qdevice(), |w| {
            w.witness().authority.as_mut().unwrap().certificate = "new".to_owned();
        })
        .wait("wait for the new plan"),
        outdated("RecoveryNotNeeded", recovering.clone(), World::force_quorum)
            .wait("No action is needed"),
        outdated("WitnessMayVote", recovering, |w| w.witness().absence = None)
            .fix("`kubectl pvecm host away NAME --because REASON`", declare_witness_away)
            .fix("Restore the witness", |w| {
                w.witness().connected = true;
                w.force_quorum();
            }),
    ]
}
