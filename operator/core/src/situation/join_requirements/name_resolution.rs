//! Finds node names that resolve to the wrong machine. A cluster works without these names
//! (duties.md G02), so a name that does not resolve is fine. A wrong address is not, because SSH
//! and other clients would connect to another machine.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// A node name that two machines resolve to different addresses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StrayName {
    pub name: String,
    /// The addresses that the reporting machine resolves it to.
    pub here: BTreeSet<IpAddr>,
    /// The address that the node itself resolves it to.
    pub own: IpAddr,
}

/// Compares the locally resolved addresses with the address that each node has for its own name.
pub fn stray_names(
    resolved: &BTreeMap<String, BTreeSet<IpAddr>>,
    nodes: &BTreeMap<String, IpAddr>,
) -> impl Iterator<Item = StrayName> {
    nodes.iter().filter_map(|(name, own)| {
        let here = resolved.get(name).filter(|here| !here.is_empty() && !here.contains(own))?;
        Some(StrayName { name: name.clone(), here: here.clone(), own: *own })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_a_wrong_address_but_not_an_unresolved_name() {
        let address = |text: &str| text.parse::<IpAddr>().unwrap();
        let own = address("10.0.0.2");
        let nodes = BTreeMap::from([("n2".to_owned(), own)]);
        for (here, is_stray) in [
            (Some(&["10.0.0.9"][..]), true),
            (Some(&["127.0.1.1", "::1"]), true),
            (Some(&["fd00::2", "10.0.0.2"]), false),
            (Some(&[]), false),
            (None, false),
        ] {
            let addresses = here.map(|here| here.iter().copied().map(address).collect());
            let resolved =
                addresses.map(|addresses| ("n2".to_owned(), addresses)).into_iter().collect();
            let found: Vec<_> = stray_names(&resolved, &nodes).collect();
            assert_eq!(found.len(), usize::from(is_stray), "{here:?}");
            assert!(found.iter().all(|stray| stray.name == "n2" && stray.own == own));
        }
    }
}
