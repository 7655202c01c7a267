//! Asks for the network to which a link has moved, if the nodes cannot tell it, and makes the spec
//! follow.

use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::ids::LinkNumber;
use pvecm_core::plan::StaleLink;
use pvecm_core::situation::observed::ObservedCluster;
use serde_json::{Value, json};

use crate::commands::spec::links::set_network;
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
pub(super) fn follow(spec: &mut Value, observed: &ObservedCluster, link: LinkNumber, new: IpNet) {
    let former = former_addresses(spec, link);
    let own = || observed.hosts.values().filter(|view| view.connected).flat_map(|it| &it.addresses);
    let is_gone = |value: &Value| {
        let Some(named) = network(value) else { return false };
        let was_on_link = former.iter().any(|old| old.contains(&named) || named.contains(old));
        was_on_link && !own().any(|net| named.contains(&net.addr()))
    };
    set_network(spec, link.get(), new);
    for node in spec["nodes"].as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut)
    {
        node.retain(|key, value| key != "managementAddress" || !is_gone(value));
    }
    if is_gone(&spec["management"]["network"]) {
        // The hosts' files have their new gateway already.
        spec["management"] = json!({"network": new.to_string()});
    }
    for key in ["migration", "replication"] {
        if is_gone(&spec[key]["network"]) {
            spec[key]["network"] = new.to_string().into();
        }
    }
    // Such an entry would give the hosts their former addresses back.
    if let Some(networks) = spec.get_mut("networks").and_then(Value::as_array_mut) {
        networks.retain(|entry| !is_gone(&entry["network"]));
    }
}

/// A network, or an address as a network of its own.
fn network(value: &Value) -> Option<IpNet> {
    let text = value.as_str()?;
    text.parse().ok().or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from))
}

fn former_addresses(spec: &Value, link: LinkNumber) -> Vec<IpNet> {
    let items = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let of_link = items(&spec["links"]).into_iter().filter(|it| it["number"] == link.get());
    let of_nodes = items(&spec["nodes"]).into_iter().flat_map(|node| items(&node["addresses"]));
    let stated =
        of_nodes.filter(|it| it["link"] == link.get()).filter_map(|it| network(&it["address"]));
    of_link.filter_map(|it| network(&it["network"])).chain(stated).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_settings_on_the_former_network_follow_the_link_and_the_others_stay() {
        let spec_in = |network: &str| {
            json!({
                "nodes": [{"name": "n1"}], "links": [{"number": 0, "network": network}],
                "management": {"network": network}, "migration": {"network": network},
                "replication": {"network": "10.9.0.0/24"},
            })
        };
        let mut spec = spec_in("10.0.0.0/24");
        spec["management"]["gateway"] = "10.0.0.254".into();
        spec["nodes"][0]["managementAddress"] = "10.0.0.7".into();
        let (link, new) = (0.try_into().unwrap(), "10.6.0.0/24".parse().unwrap());
        follow(&mut spec, &ObservedCluster::default(), link, new);
        assert_eq!(spec, spec_in("10.6.0.0/24"));
    }
}
