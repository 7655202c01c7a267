//! Plans the rename of one node: its checks, the new name in corosync.conf, and then the host.

use super::host::obstacles;
use crate::change::{HostEdit, Plan, Proposed};
use crate::conf::edit;
use crate::host_setup::{HostSetup, Rename};
use crate::planning::baseline::{Member, away_nodes, present};
use crate::planning::builder::PlanBuilder;
use crate::planning::context::PlanContext;
use crate::planning::host_stage::{add_stage, allowing, on_all_members};
use crate::planning::preflight::guests_unknown;
use crate::planning::report::{Blocker, Obstacle};

/// Plans the next rename of a member, or else of a host that has yet to join.
pub(crate) fn plan(
    context: PlanContext<'_>,
    setup: &HostSetup,
    of_member: bool,
) -> Result<Option<Plan<Proposed>>, Obstacle> {
    let PlanContext { desired, observed, baseline } = context;
    let due = desired.nodes.iter().find_map(|node| {
        let is_member = !observed.hosts.get(&node.host)?.is_empty();
        setup
            .renames
            .get(&node.host)
            .filter(|_| is_member == of_member)
            .map(|rename| (node, rename))
    });
    let Some((node, Rename { from, to })) = due else { return Ok(None) };
    let (member, host) = (present(node, observed)?, &node.host);
    allowing(setup, member)?;
    refuse_references(context, member, from.as_str())?;
    let (mut builder, edit) =
        (PlanBuilder::new(context)?, HostEdit::Rename { from: from.clone(), to: to.clone() });
    let mut edits = vec![(host, edit.clone())];
    add_stage(
        &mut builder,
        format!("Check that nothing on {host} depends on the name {from}"),
        edits.clone(),
        true,
    );
    if of_member {
        away_nodes::refuse(baseline, "Rename a node")?;
        if let Some(listed) =
            baseline.config.nodes.iter().find(|listed| listed.name == *from && node.name == *from)
        {
            let (summary, links) =
                (format!("Name node {} {to} in corosync.conf", listed.id), builder.links().clone());
            builder.write(summary, &links, |document| edit::set_name(document, listed.id, to))?;
        }
        edits = on_all_members(&builder, setup, &edit);
    }
    let summary = format!(
        "Set the host name {to} on {host}, restart pve-cluster, move its guests, and renew its certificate"
    );
    add_stage(&mut builder, summary, edits, false);
    Ok(Some(builder.finish(format!("Rename {from} to {to}"))))
}

fn refuse_references(
    context: PlanContext<'_>,
    Member { node, view }: Member<'_>,
    from: &str,
) -> Result<(), Obstacle> {
    let inventory = view.inventory().ok_or_else(|| guests_unknown(&node.host, view))?;
    let mut found = obstacles(inventory.references, inventory.node_settings);
    let own = context
        .baseline
        .config
        .nodes
        .iter()
        .filter(|it| it.name == node.name)
        .flat_map(|it| &it.addresses);
    let by_name = own.filter(|(_, address)| address.split('.').next() == Some(from));
    found.extend(by_name.map(|(link, address)| format!("the address {address} on link {link}")));
    if found.is_empty() {
        return Ok(());
    }
    let message = format!(
        "{from} cannot be renamed while its name is used by {}; change that first",
        found.join("; ")
    );
    Obstacle::stop(Blocker::StillReferenced, message)
}
