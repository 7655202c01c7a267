//! Asks for the network to which a link has moved, if the nodes cannot tell it, and makes the spec
//! follow.

use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::ids::LinkNumber;
use pvecm_core::plan::StaleLink;
use pvecm_core::situation::observed::ObservedCluster;
use pvecm_crds::PveClusterSpec;

use crate::dialogue::user;
use crate::output;

/// The candidate that a flag names, the evident one, or the user's answer.
pub(super) fn choose(
    stale: &StaleLink,
    given: &[IpNet],
    is_silent: bool,
) -> anyhow::Result<Option<IpNet>> {
    if let Some(network) = stale.new_network(given) {
        return Ok(Some(network));
    }
    let StaleLink { link, candidates, .. } = stale;
    let names: Vec<String> = candidates.iter().map(IpNet::to_string).collect();
    let question = format!("Which network has replaced that of link {link}?");
    let chosen = if is_silent { None } else { user::choose(&question, &names)? };
    if chosen.is_none() {
        output::note(format!(
            "if link {link} has moved to {}, name its network with --network; otherwise \
                 restore its addresses",
            names.join(" or ")
        ));
    }
    Ok(chosen.map(|at| candidates[at]))
}

/// Moves a link in the spec, and with it every other setting that names its former addresses.
pub(super) fn follow(
    spec: &mut PveClusterSpec,
    observed: &ObservedCluster,
    link: LinkNumber,
    new: IpNet,
) {
    let former = former_addresses(spec, link);
    let own = || observed.hosts.values().filter(|view| view.connected).flat_map(|it| &it.addresses);
    let is_gone = |text: &String| {
        let Some(named) = network(text) else { return false };
        let was_on_link = former.iter().any(|old| old.contains(&named) || named.contains(old));
        was_on_link && !own().any(|net| named.contains(&net.addr()))
    };
    spec.set_link_network(link.get().into(), new);
    for node in &mut spec.nodes {
        node.management_address.take_if(|address| is_gone(address));
    }
    if let Some(management) = &mut spec.management
        && management.network.as_ref().is_some_and(is_gone)
    {
        management.network = Some(new.to_string());
        // The hosts' files have their new gateway already.
        management.gateway = None;
    }
    for line in [&mut spec.migration, &mut spec.replication].into_iter().flatten() {
        if line.network.as_ref().is_some_and(is_gone) {
            line.network = Some(new.to_string());
        }
    }
    // Such an entry would give the hosts their former addresses back.
    spec.networks.retain(|entry| !is_gone(&entry.network));
}

/// A network, or an address as a network of its own.
fn network(text: &str) -> Option<IpNet> {
    text.parse().ok().or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from))
}

fn former_addresses(spec: &PveClusterSpec, link: LinkNumber) -> Vec<IpNet> {
    let number = i32::from(link.get());
    let of_link = spec.link(number).and_then(|link| link.network.as_deref());
    let of_nodes = spec.nodes.iter().flat_map(|node| &node.addresses);
    let stated = of_nodes.filter(|it| it.link == number).map(|it| it.address.as_str());
    of_link.into_iter().chain(stated).filter_map(network).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_settings_on_the_former_network_follow_the_link_and_the_others_stay() {
        let spec_in = |network: &str| {
            json!({
                "nodes": [{"name": "n1"}], "links": [{"number": 0, "network": network}],
                "management": {"network": network}, "migration": {"type": "Secure", "network": network},
                "replication": {"type": "Secure", "network": "10.9.0.0/24"},
            })
        };
        let mut spec = spec_in("10.0.0.0/24");
        spec["management"]["gateway"] = "10.0.0.254".into();
        spec["nodes"][0]["managementAddress"] = "10.0.0.7".into();
        let link = 0.try_into().unwrap();
        let new = "10.6.0.0/24".parse().unwrap();
        let mut spec = serde_json::from_value(spec).unwrap();
        follow(&mut spec, &ObservedCluster::default(), link, new);
        assert_eq!(spec, serde_json::from_value(spec_in("10.6.0.0/24")).unwrap());
    }
}
