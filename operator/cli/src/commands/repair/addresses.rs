//! Asks for the network to which a link has moved, if the nodes cannot tell it.

use ipnet::IpNet;
use pvecm_core::plan::StaleLink;

use crate::{output, prompt};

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
    let chosen = if is_silent { None } else { prompt::choose(&question, &names)? };
    if chosen.is_none() {
        output::note(format!(
            "if link {link} has moved to {}, name its network with --network; otherwise \
                 restore its addresses",
            names.join(" or ")
        ));
    }
    Ok(chosen.map(|at| candidates[at]))
}
