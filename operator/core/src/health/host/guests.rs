//! Guests that run where they should not, guests that HA fails to start or stop, and jobs and rules
//! for nodes that are gone. These checks need no list of causes.

use std::collections::BTreeSet;

use super::facts::{HostFacts, Unreadable};
use crate::pve::guest_needs::GuestReport;
use crate::reason::code::Code;
use crate::reason::{Means, STEP};
use crate::situation::problem::{Problem, Subject, listed};

pub(super) fn check(facts: &HostFacts<'_>) -> Vec<Problem> {
    if !facts.has_current_files() {
        return Vec::new();
    }
    let found =
        [runs_twice(facts), without_configuration(facts), unreached(facts), too_many(facts)];
    let unchecked = facts.inspection.unreadable.iter().map(|source| unchecked(facts, *source));
    found.into_iter().flatten().chain(unchecked).chain(stale_references(facts)).collect()
}

/// Every node reads the same files, so the problem is about no single node.
fn stale_references(facts: &HostFacts<'_>) -> Option<Problem> {
    let members = &facts.state.pmxcfs_conf.as_ref()?.config()?.nodes;
    let is_member = |name: &str| members.iter().any(|node| node.name.as_str() == name);
    let stale = facts.named_nodes?.iter().filter(|(node, _)| !is_member(node));
    let entries = stale.clone().flat_map(|(_, entries)| entries);
    let entries: BTreeSet<_> =
        entries.map(|(kind, section)| format!("{section} in {}", kind.file())).collect();
    entries.first()?;
    let nodes = listed(stale.map(|(node, _)| node));
    let headline = format!("Settings in /etc/pve name {nodes}, which the nodelist lacks");
    let evidence = format!("The entries are {}.", listed(&entries));
    let problem = Problem::new(Code::StaleEntry, Subject::default(), headline).because(evidence);
    // A storage or a backup job that names no node applies to all of them.
    Some(problem.then(format!(
        "remove {nodes} from each entry that also lists a member. Give the other entries another \
         node, or delete them"
    )))
}

/// A check without its input finds nothing, which must not look like health.
fn unchecked(facts: &HostFacts<'_>, source: Unreadable) -> Problem {
    let (what, command) = match source {
        Unreadable::Processes => {
            ("the processes of its guests", "ls -l /run/qemu-server/ && wc -l /proc/net/unix")
        }
        Unreadable::GuestList => ("the list of guests", "cat /etc/pve/.vmlist"),
        Unreadable::HaResources => ("HA's resources", "cat /etc/pve/ha/resources.cfg"),
    };
    let (code, unnoticed) = match source {
        Unreadable::Processes | Unreadable::GuestList => {
            (Code::GuestWithoutConfig, "runs there without its configuration, or on two nodes")
        }
        Unreadable::HaResources => (Code::HaStalled, "HA fails to start or stop"),
    };
    let name = facts.name();
    facts
        .problem(code, format!("The agent on {name} cannot read {what}"))
        .because(format!("It would not notice a guest that {unnoticed}."))
        .then(format!("look for the error with `{command}` on {name}"))
}

fn named<'a>(guests: impl IntoIterator<Item = &'a u32>) -> String {
    listed(guests.into_iter().map(|id| format!("guest {id}")))
}

/// At most one of the nodes has the configuration, so the other one finds this.
fn runs_twice(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    let elsewhere = facts.running_elsewhere?;
    let strays = facts.inspection.stray_guests.keys();
    let twice: Vec<&u32> = strays.filter(|id| elsewhere.contains_key(id)).collect();
    let first = *twice.first()?;
    let headline = format!("Two nodes run {}", named(twice));
    let evidence = format!(
        "Guest {first} runs on {name} and on {}. {name} lacks its configuration. Two instances \
         destroy a disk that they share.",
        elsewhere.get(first)?
    );
    let next = format!(
        "shut guest {first} down on {name} at once, from inside the guest. Then check its disks"
    );
    let problem = Problem::new(Code::GuestRunsTwice, Subject::node(name), headline);
    Some(problem.because(evidence).then(next))
}

fn without_configuration(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    let strays = &facts.inspection.stray_guests;
    let (id, owner) = strays.first_key_value()?;
    let headline = format!("{name} runs {} without a configuration", named(strays.keys()));
    let problem = facts.problem(Code::GuestWithoutConfig, headline);
    let Some(owner) = owner else {
        let evidence = format!(
            "No node has the configuration of guest {id}. Proxmox VE does not list the guest, and may \
             give its ID to a new one."
        );
        return Some(
            problem.because(evidence).then_run(&format!("pvecm-agent files restore {id}")),
        );
    };
    // That file may be of another guest with this ID, so moving it here is not safe advice.
    let evidence = format!(
        "The configuration with the ID {id} is in the directory of {owner}. A start there would run \
         the guest twice, which destroys a shared disk."
    );
    let next = format!(
        "shut guest {id} down on {name}, from inside the guest, before it starts on {owner}"
    );
    Some(problem.because(evidence).then(next))
}

/// Every node reads the same files, so the problem is about no single node.
fn unreached(facts: &HostFacts<'_>) -> Option<Problem> {
    let all = &facts.inspection.unreached_resources;
    let first = all.first()?;
    let resource = &first.resource;
    let node = &first.node;
    let requested = &first.requested;
    let names = listed(all.iter().map(|it| &it.resource));
    let headline = format!("HA has not reached the requested state of {names}");
    let evidence =
        format!("{resource} on {node} should be {requested}, but is in `{}`.", first.reached);
    let problem = Problem::new(Code::HaStateNotReached, Subject::default(), headline);
    let problem = problem.because(evidence);
    if !first.has_failed() {
        return Some(problem.then(format!(
            "read `ha-manager status; journalctl -u pve-ha-crm -u pve-ha-lrm -n 50` on {node}"
        )));
    }
    let cause = format!(
        "if the cause that `journalctl -u pve-ha-lrm -n 50` shows on {node} still exists, remove it"
    );
    Some(match first.reset_command.clone() {
        Some(command) => problem.then_use(
            format!("{cause}. Then run {STEP}, which leaves a running guest alone"),
            [Means::Shell { command, nodes: Vec::new() }],
        ),
        None => problem.then(format!(
            "{cause}. Then remove {resource} from HA in the web interface, without purging it. Add it \
             again with the same settings once `ha-manager status` no longer lists it"
        )),
    })
}

/// A standalone host counts the guests of all directories in its database, as after a restore.
fn too_many(facts: &HostFacts<'_>) -> Option<Problem> {
    const MOST: usize = GuestReport::MOST_GUESTS;
    let inventory = facts.state.inventory.as_ref().filter(|_| facts.node().is_some())?;
    (inventory.guests.len() > MOST).then(|| {
        let headline = format!("{} has more than {MOST} guests", facts.name());
        let evidence =
            "Its status has room for no more, so `whatif` and a maintenance do not know them.";
        let problem = facts.problem(Code::TooManyGuests, headline);
        problem
            .because(evidence)
            .then(format!("migrate some guests from {} to other nodes", facts.name()))
    })
}
