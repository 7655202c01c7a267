//! Checks that combined faults and edits trigger none of the guards that count as planner bugs.

use super::PLANNER_BUGS;
use super::case::{Event, converge};
use super::removals::set_ha_policy;
use super::settings::{choose_other_network, cut, replace_key};
use crate::conf::{IpVersion, LinkMode};
use crate::plan::tests::drift::edit_disk;
use crate::plan::tests::world::{World, moved};
use crate::pve::ha::HaState;
use crate::rollout::Status;
use crate::situation::desired::HighAvailability;
use crate::situation::qdevice::{AlgorithmWish, DeviceWish};

/// In an order in which any selection can be applied to four nodes with two links.
const EVENTS: &[(&str, Event)] = &[
    ("ffsplit", |w| w.update(|w| w.voting(AlgorithmWish::Auto))),
    ("wait_for_all", |w| w.update(|w| w.with_options("wait_for_all: 1"))),
    ("n2 is reinstalled", |w| w.update(|w| w.unstarted(2))),
    ("n4 is dead", |w| w.update(|w| w.without(&[4]))),
    ("n3 and n4 are dead", |w| w.update(|w| w.without(&[3, 4]))),
    ("n3 is away", |w| w.update(|w| w.away(3))),
    ("n4 has stopped to leave", |w| {
        w.update(|w| w.away(4));
        (w.host(4).absence, w.host(4).connected) = (None, true);
        w.host(4).stop();
        w.unlist(4);
    }),
    ("pvecm expected", World::force_quorum),
    ("an edited disk", |w| edit_disk(w, 1)),
    ("a cut link", |w| cut(w, 1)),
    ("active HA", |w| {
        set_ha_policy(w, HighAvailability::Disarm);
        for view in w.observed.hosts.values_mut() {
            (view.ha, view.can_disarm) = (HaState::Active, true);
        }
    }),
    ("another authkey", replace_key),
    ("two votes", |w| w.node(1).votes = Some(2)),
    ("no vote", |w| w.node(1).votes = Some(0)),
    ("n1 leaves", |w| w.unlist(1)),
    ("n5 joins", |w| {
        w.enrol(5);
        w.list(5);
    }),
    ("a moved link", |w| moved(&mut w.desired.links[0])),
    ("no link 0", |w| _ = w.desired.links.remove(0)),
    ("a shorter token", |w| w.desired.totem.token_millis = Some(1000)),
    ("a rolling restart", |w| w.desired.totem.link_mode = Some(LinkMode::Active)),
    ("a full restart", |w| w.desired.totem.ip_version = Some(IpVersion::Ipv4)),
    ("a new authkey", |w| w.desired.key_generation = 1),
    ("lms", |w| w.update(|w| w.witnessed(AlgorithmWish::Lms))),
    ("no QDevice", |w| w.desired.device = Some(DeviceWish::Absent)),
    ("a migration network", choose_other_network),
    ("a dissolution", |w| w.desired.dissolves = true),
];

fn fault(events: &[&(&str, Event)]) -> Option<String> {
    let mut world = World::running(4, &[0, 1]);
    for (_, event) in events {
        event(&mut world);
    }
    let status = converge(&mut world).err()?;
    let names: Vec<_> = events.iter().map(|(name, _)| name).collect();
    // A later change is refused under another reason, whose message names the guard.
    let message = format!("{}: {status}", status.reason());
    let is_bug = PLANNER_BUGS.iter().any(|guard| message.contains(guard));
    let never_ends = matches!(*status, Status::Progressing(_));
    (is_bug || never_ends).then(|| format!("{names:?}: {message}"))
}

#[test]
fn no_two_events_trigger_a_guard_for_planner_bugs() {
    let pairs = (0..EVENTS.len()).flat_map(|one| (0..one).map(move |other| [other, one]));
    let faults: Vec<_> = pairs.filter_map(|pair| fault(&pair.map(|at| &EVENTS[at]))).collect();
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}
