//! The blockers for members that are unreachable or inconsistent.

use super::case::{Case, blocked, converge};
use crate::ids::ConfigVersion;
use crate::plan::tests::drift::edit_disk;
use crate::plan::tests::forecast::with_corosync;
use crate::plan::tests::rejoin::{apart, with_other_key};
use crate::plan::tests::restore::{ADDRESS, BRACE, cluster, edited};
use crate::plan::tests::world::{World, id, wanted_link};
use crate::reason::Cause;
use crate::situation::desired::Drift;
use crate::situation::observed::{Absence, Claim};
use crate::situation::qdevice::AlgorithmWish;

pub(super) fn cases() -> Vec<Case> {
    [hosts(), files(), quorum(), lost_quorum()].into_iter().flatten().collect()
}

/// Three nodes whose spec adds a link.
pub(super) fn adding_link() -> World {
    let mut world = cluster();
    world.desired.links.push(wanted_link(1, None));
    world
}

/// One of two nodes is dead, and the other has no quorum without the QDevice's vote.
pub(super) fn survivor_of_two() -> World {
    World::running(2, &[0]).voting(AlgorithmWish::Auto).without(&[2])
}

pub(super) fn declare_witness_away(world: &mut World) {
    world.witness().absence = Some(Absence { is_dead: false, because: "unplugged".to_owned() });
}

fn hosts() -> Vec<Case> {
    vec![
        blocked(Cause::HostNotConnected, adding_link(), |w| w.host(3).connected = false)
            .fix("when the heartbeat returns", |w| w.host(3).connected = true)
            .fix("declare it away", |w| w.update(|w| w.away(3)))
            .fix("declare it dead", |w| w.update(|w| w.without(&[3]))),
        blocked(Cause::HostUnreadable, adding_link(), |w| {
            (w.host(2).connected, w.host(2).unreadable) = (false, Some("status".to_owned()));
        })
        .fix("run `systemctl restart pvecm-agent`", |w| w.heal(3)),
        blocked(Cause::HostPaused, adding_link(), |w| w.host(2).paused = true)
            .fix("Set `spec.paused` of the PveHost to false", |w| w.host(2).paused = false),
        blocked(Cause::HostIsWitness, cluster(), |w| w.host(2).witness = true)
            .fix("back to Member", |w| w.host(2).witness = false),
        blocked(Cause::NameMismatch, cluster(), |w| w.host(2).hostname = "x2".to_owned())
            .fix("give it its old name back", |w| w.host(2).hostname = "n2".to_owned()),
        blocked(Cause::ForeignCluster, cluster(), |w| w.desired.name = "test".parse().unwrap())
            .fix("set `spec.clusterName` to its name", |w| {
                w.desired.name = "prod".parse().unwrap();
            }),
        blocked(Cause::NodeIdChangeNotSupported, cluster(), |w| w.node(2).node_id = Some(id(9)))
            .fix("Set `nodeId` to the current ID", |w| w.node(2).node_id = Some(id(2)))
            .fix("omit it", |w| w.node(2).node_id = None),
        blocked(Cause::MemberNotManaged, cluster(), |w| {
            w.unlist(3);
            w.host(3).claim = Claim::Free;
        })
        .fix("Add the node to `spec.nodes`", |w| w.list(3))
        .fix("power it off and remove it with `pvecm delnode`", |w| {
            w.update(|w| w.away(3));
            w.delnode(3);
        }),
        blocked(Cause::VersionsDiffer, adding_link(), |w| {
            with_corosync(w, &["3.1.9", "3.1.7", "3.1.7"]);
        })
        .fix("Finish an upgrade", |w| with_corosync(w, &["3.1.9"; 3])),
        blocked(Cause::AgentTooOld, edited(ADDRESS), |w| w.host(2).fitness.protocol_level = 0).fix(
            "install the agent's package",
            |w| {
                w.host(2).fitness.protocol_level = crate::change::PROTOCOL_LEVEL;
            },
        ),
        blocked(Cause::HostAway, cluster().away(3), |w| w.desired.key_generation = 1)
            .fix("when the machine is back", |w| w.heal(3))
            .fix("declare it dead", |w| w.update(|w| w.without(&[3]))),
    ]
}

/// Makes the agents look like ones that started after a manual edit.
fn forget_running_file(world: &mut World) {
    world.observed.hosts.values_mut().for_each(|view| view.running_file = None);
}

fn write_working_file(world: &mut World) {
    world.write_by_hand(&cluster().document());
}

fn files() -> Vec<Case> {
    vec![
        blocked(Cause::HostsDisagree, cluster(), |w| {
            edit_disk(w, 2);
            w.host(2).drift.clear();
        })
        // The agent reports a difference as drift once it has lasted.
        .fix("an edit on one disk is replaced", |w| edit_disk(w, 2)),
        blocked(Cause::HostsDisagree, edited(ADDRESS), forget_running_file)
            .fix("is replaced by the running configuration", |w| *w = edited(ADDRESS))
            .fix("write the last working file", write_working_file),
        blocked(Cause::HostsDisagree, cluster(), |w| {
            (w.host(2).pmxcfs_file, w.host(2).pmxcfs_writable) = (None, false);
        })
        .fix("start pve-cluster", |w| w.heal(3)),
        blocked(Cause::HostsDisagree, World::running(5, &[0]), |w| {
            w.update(|w| w.unstarted(4).unstarted(5));
        })
        .fix("`kubectl pvecm host replace NAME` for each", |w| {
            w.update(|w| w.without(&[4, 5]));
            converge(w).unwrap();
            w.enrol(4);
            w.enrol(5);
        }),
        blocked(Cause::HostsDisagree, cluster().without(&[2, 3]), |w| edit_disk(w, 1)).fix(
            "copy it to /etc/corosync/corosync.conf",
            |w| {
                let view = w.host(1);
                (view.disk_file, view.drift) = (view.pmxcfs_file.clone(), Vec::new());
            },
        ),
        blocked(Cause::ConfigNotUnderstood, edited(BRACE), forget_running_file)
            .fix("restores the running configuration", |w| *w = edited(BRACE))
            .fix("correct the line", write_working_file),
        blocked(Cause::ConfigUnknown, cluster(), |w| {
            let views = w.observed.hosts.values_mut();
            let files = views.flat_map(|it| it.pmxcfs_file.iter_mut().chain(&mut it.disk_file));
            files.for_each(|file| file.text = None);
        })
        .fix("the agents send it", |w| w.heal(3)),
        blocked(Cause::ReadOnly, cluster(), |w| w.host(2).pmxcfs_writable = false)
            .fix("`systemctl restart pve-cluster`", |w| w.host(2).pmxcfs_writable = true),
        blocked(Cause::VersionExhausted, adding_link(), |w| {
            w.host(2).disk_file.as_mut().unwrap().version = Some(ConfigVersion(u64::MAX));
        })
        .fix("correct its file", |w| w.heal(3)),
        blocked(Cause::VersionExhausted, adding_link(), |w| {
            w.observed.reserved_version = ConfigVersion(u64::MAX);
        })
        .fix("delete that PveChange", |w| w.observed.reserved_version = ConfigVersion(0)),
    ]
}

fn quorum() -> Vec<Case> {
    vec![
        blocked(Cause::NotQuorate, adding_link(), |w| w.update(apart))
            .fix("Bring back the member", |w| w.heal(3))
            .fix("declare it away", |w| w.update(|w| w.away(3)))
            .fix("declare it dead", |w| w.update(|w| w.without(&[3]))),
        blocked(Cause::NotQuorate, with_other_key(), |w| w.desired.rollout.drift = Drift::Report)
            .fix("set `rollout.drift` to Correct", |w| w.desired.rollout.drift = Drift::Correct),
        blocked(Cause::NoVotes, cluster(), |w| {
            w.desired.nodes.iter_mut().for_each(|node| node.votes = Some(0));
        })
        .fix("Give at least one node a vote", |w| w.node(1).votes = Some(1)),
    ]
}

fn lost_quorum() -> Vec<Case> {
    let mut voteless = World::new(2);
    voteless.install(&[(1, 0), (2, 1)], &[0]);
    vec![
        blocked(Cause::NotQuorate, cluster().without(&[2, 3]), |w| {
            for number in [2, 3] {
                let view = w.host(number);
                (view.absence, view.connected) = (None, true);
                (view.quorate, view.running_version, view.ring) = (false, None, None);
            }
        })
        .fix(
            "`kubectl pvecm recover CLUSTER --survivors NODES --dead NODES --because REASON`",
            |w| w.update(|w| w.without(&[2, 3])),
        ),
        blocked(Cause::NotQuorate, survivor_of_two(), |_| ())
            .fix("restore their connection to QNetd", World::force_quorum),
        blocked(Cause::HostNotConnected, survivor_of_two(), |w| w.witness().connected = false)
            .fix("`kubectl pvecm host away NAME --because REASON`", declare_witness_away),
        blocked(Cause::NoVotes, voteless.without(&[2]), |_| ()).fix("start a node that has", |w| {
            (w.host(2).absence, w.host(2).connected) = (None, true);
            w.install(&[(1, 0), (2, 1)], &[0]);
            w.repair_links();
        }),
        blocked(Cause::QuorumOptionsNotSupported, cluster(), |w| {
            w.update(|w| w.with_options("wait_for_all: 1").without(&[2, 3]));
        })
        .fix("`pvecm expected` before each `pvecm delnode`", |w| {
            w.force_quorum();
            w.delnode(2);
            w.delnode(3);
        }),
    ]
}
