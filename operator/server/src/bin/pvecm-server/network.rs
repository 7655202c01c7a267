//! Finds this machine's addresses.

use std::net::IpAddr;
use std::process::Command;

use anyhow::{Context as _, Result};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::installation::output;

/// An address of one of this machine's interfaces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LocalAddress {
    pub ip: IpAddr,
    /// Whether DHCP or a router advertisement has assigned it.
    pub dynamic: bool,
}

#[derive(Debug, Deserialize)]
struct Interface {
    #[serde(default)]
    ifname: String,
    #[serde(default)]
    addr_info: Vec<Assignment>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Assignment {
    local: Option<IpAddr>,
    scope: String,
    dynamic: bool,
    temporary: bool,
}

#[derive(Debug, Deserialize)]
struct Route {
    dev: Option<String>,
}

/// Returns the global addresses, beginning with the one that hosts are most likely to reach.
pub fn addresses() -> Result<Vec<LocalAddress>> {
    let mut routes: Vec<Route> = ip(&["-4", "route", "show", "default"])?;
    // This fails on a kernel without IPv6.
    routes.extend(ip(&["-6", "route", "show", "default"]).unwrap_or_default());
    Ok(rank(&ip(&["address", "show", "up"])?, &routes))
}

fn ip<T: DeserializeOwned>(arguments: &[&str]) -> Result<Vec<T>> {
    let failed = || format!("`ip {}` failed", arguments.join(" "));
    let text = output(Command::new("ip").arg("-json").args(arguments), "").with_context(failed)?;
    serde_json::from_str(&text).with_context(failed)
}

/// Prefers an interface with a default route, then IPv4, then a static address.
fn rank(interfaces: &[Interface], default_routes: &[Route]) -> Vec<LocalAddress> {
    let mut ranked = Vec::new();
    for interface in interfaces {
        let is_routed = default_routes.iter().any(|it| it.dev.as_ref() == Some(&interface.ifname));
        for address in interface.addr_info.iter().filter(|it| it.scope == "global" && !it.temporary)
        {
            let local = address.local.map(|ip| LocalAddress { ip, dynamic: address.dynamic });
            ranked.extend(local.map(|local| (!is_routed, local)));
        }
    }
    ranked.sort_by_key(|(unrouted, local)| (*unrouted, local.ip.is_ipv6(), local.dynamic));
    ranked.into_iter().map(|(_, local)| local).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERFACES: &str = r#"[
        {"ifname": "lo", "addr_info": [{"local": "127.0.0.1", "scope": "host"}]},
        {},
        {"ifname": "docker0", "addr_info": [{"local": "172.17.0.1", "scope": "global"}]},
        {"ifname": "eth0", "addr_info": [
            {"local": "2001:db8::99", "scope": "global", "temporary": true, "dynamic": true},
            {"local": "2001:db8::1", "scope": "global"},
            {"local": "fe80::1", "scope": "link"},
            {"local": "192.0.2.1", "scope": "global", "dynamic": true}]}]"#;

    fn ranked(routes: &str) -> Vec<String> {
        let interfaces: Vec<_> = serde_json::from_str(INTERFACES).unwrap();
        let routes: Vec<_> = serde_json::from_str(routes).unwrap();
        rank(&interfaces, &routes).iter().map(|address| address.ip.to_string()).collect()
    }

    #[test]
    fn the_interface_of_the_default_route_comes_first() {
        assert_eq!(ranked(r#"[{"dev": "eth0"}]"#), ["192.0.2.1", "2001:db8::1", "172.17.0.1"]);
        assert_eq!(ranked("[]"), ["172.17.0.1", "192.0.2.1", "2001:db8::1"]);
    }
}
