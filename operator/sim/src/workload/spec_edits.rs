//! The desired spec and its random edits. To add a kind of edit, write one function and add it to
//! [`KINDS`].

use std::collections::BTreeMap;

use pvecm_core::conf::{Config, token_growth_millis};
use pvecm_core::ids::LinkNumber;
use serde_json::{Value, json};

use crate::model::Host;
use crate::rng::Rng;
use crate::workload::spec_options::SpecOptions;

/// A link in the spec.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LinkSpec {
    /// Its network: 10.0.N.0/24.
    pub network: u8,
    /// Its priority.
    pub priority: Option<u8>,
    /// Its port.
    pub port: Option<u16>,
}

/// The spec of the simulated cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DesiredSpec {
    /// The nodes by host index, with their votes if the spec sets them.
    pub nodes: BTreeMap<usize, Option<u32>>,
    /// Links by number.
    pub links: BTreeMap<u8, LinkSpec>,
    /// The number of available hosts.
    pub hosts: usize,
    /// The number of available networks.
    pub networks: u8,
    /// The token timeout for two nodes, in milliseconds.
    pub token: Option<u32>,
    /// The cipher and hash, as an index into [`CRYPTO`].
    pub crypto: Option<usize>,
    /// The generation of the authkey.
    pub key: u32,
    /// `rollout.confirmTimeoutSeconds`.
    pub confirm_timeout_secs: u32,
    /// Whether `deletionPolicy` is `Dissolve`.
    pub dissolves: bool,
    /// The settings of the optional features.
    pub options: SpecOptions,
}

/// A function that makes one type of spec edit. It returns `false` if the edit does not apply to
/// the spec.
pub type Edit = fn(&mut DesiredSpec, &mut Rng) -> bool;

/// The spec edit that makes a host join.
pub const JOIN: &str = "let a host join";

/// The spec edit that makes a host leave.
const LEAVE: &str = "let a host leave";

/// Every kind, with its weight.
pub const KINDS: [(&str, u64, Edit); 12] = [
    ("add a link", 4, add_link),
    ("remove a link", 3, remove_link),
    ("change a priority", 3, change_priority),
    ("change votes", 2, change_votes),
    (JOIN, 4, join),
    (LEAVE, 4, leave),
    ("change the timeout", 1, change_timeout),
    ("move a link", 4, move_link),
    ("change a port", 1, change_port),
    ("change the token", 2, change_token),
    ("change the encryption", 2, change_crypto),
    ("exchange the authkey", 3, exchange_key),
];

/// Each cipher and hash, as spelled in the spec and then in corosync.conf.
pub const CRYPTO: [[&str; 4]; 3] = [
    ["AES256", "SHA256", "aes256", "sha256"],
    ["AES128", "SHA512", "aes128", "sha512"],
    ["AES192", "SHA384", "aes192", "sha384"],
];

impl DesiredSpec {
    /// Makes one random spec edit and returns which type of edit it was.
    pub fn walk(&mut self, rng: &mut Rng) -> &'static str {
        loop {
            let mut at = rng.below(KINDS.iter().map(|(_, weight, _)| weight).sum());
            for (name, weight, edit) in KINDS {
                if at < weight {
                    if edit(self, rng) {
                        return name;
                    }
                    break;
                }
                at -= weight;
            }
        }
    }

    /// Makes a host leave or join, if possible. Otherwise makes another edit.
    pub fn turn(&mut self, rng: &mut Rng) -> &'static str {
        let leaves = self.nodes.len() == self.hosts || rng.chance(500);
        if leaves && leave(self, rng) || !leaves && join(self, rng) {
            return if leaves { LEAVE } else { JOIN };
        }
        self.walk(rng)
    }

    /// The spec as JSON.
    pub fn spec(&self) -> Value {
        let nodes: Vec<Value> = self
            .nodes
            .iter()
            .map(|(at, votes)| {
                let mut node = json!({"name": format!("n{}", at + 1)});
                if let Some(votes) = votes {
                    node["votes"] = json!(votes);
                }
                node
            })
            .collect();
        let links: Vec<Value> = self
            .links
            .iter()
            .map(|(number, link)| {
                let mut wanted =
                    json!({"number": number, "network": format!("10.0.{}.0/24", link.network)});
                if let Some(priority) = link.priority {
                    wanted["priority"] = json!(priority);
                }
                if let Some(port) = link.port {
                    wanted["port"] = json!(port);
                }
                wanted
            })
            .collect();
        let mut totem = json!({});
        if let Some(token) = self.token {
            totem["tokenMillis"] = json!(token);
        }
        if let Some([cipher, hash, ..]) = self.crypto.map(|at| CRYPTO[at]) {
            totem["crypto"] = json!({"cipher": cipher, "hash": hash});
        }
        if self.key > 0 {
            totem["keyGeneration"] = json!(self.key);
        }
        let policy = if self.dissolves { "Dissolve" } else { "Orphan" };
        let mut spec = json!({"nodes": nodes, "links": links, "totem": totem,
            "deletionPolicy": policy,
               "rollout": {"confirmTimeoutSeconds": self.confirm_timeout_secs,
                           "maxRisk": "NodeRestart"}});
        self.options.apply(&mut spec);
        spec
    }

    /// Checks that a configuration matches the spec. The error names the first difference.
    pub fn check(&self, config: &Config, hosts: &[Host]) -> Result<(), String> {
        let names: Vec<String> = config.nodes.iter().map(|node| node.name.to_string()).collect();
        if names.len() != self.nodes.len() {
            return Err(format!("the nodelist is {names:?}"));
        }
        for (at, votes) in &self.nodes {
            let name = hosts[*at].settings.new_name.as_ref().unwrap_or(&hosts[*at].name);
            let Some(node) = config.nodes.iter().find(|node| node.name.as_str() == name) else {
                return Err(format!("{name} is not in the nodelist {names:?}"));
            };
            // The votes of a single node are never reduced.
            let kept = |votes: u32| self.nodes.len() == 1 && node.votes() > votes;
            if votes.is_some_and(|votes| node.votes() != votes && !kept(votes)) {
                return Err(format!("{name} has {} votes, not {votes:?}", node.votes()));
            }
            for (number, link) in &self.links {
                let address = hosts[*at].addresses.get(&link.network).cloned().unwrap_or_default();
                let found = node.addresses.iter().find(|(known, _)| known.get() == *number);
                if found.is_none_or(|(_, known)| *known != address) {
                    return Err(format!("{name} has no {address} on link {number}"));
                }
            }
        }
        let extra = config.links().into_iter().find(|link| !self.links.contains_key(&link.get()));
        if let Some(link) = extra {
            return Err(format!("link {link} is still there"));
        }
        self.options.check(config)?;
        self.check_options(config)
    }

    fn check_options(&self, config: &Config) -> Result<(), String> {
        for (number, link) in &self.links {
            let interface = config.interfaces.iter().find(|(known, _)| known.get() == *number);
            let options = interface.map(|(_, interface)| interface.options).unwrap_or_default();
            if link.priority.is_some() && options.priority != link.priority {
                return Err(format!(
                    "link {number} has priority {:?}, not {link:?}",
                    options.priority
                ));
            }
            let port = config
                .port(LinkNumber::try_from(u32::from(*number)).map_err(|why| why.to_string())?);
            if link.port.is_some_and(|wanted| wanted != port) {
                return Err(format!("link {number} has port {port}, not {link:?}"));
            }
        }
        self.check_totem(config)
    }

    fn check_totem(&self, config: &Config) -> Result<(), String> {
        // Without link 0, corosync does not add the token coefficient for each node, so the timeout
        // in the file includes it (facts/corosync.md 6.2).
        let coefficient = config.totem.token_coefficient_millis;
        let grown = |base| base + token_growth_millis(coefficient, config.nodes.len());
        let token = config.token_in_force_millis();
        if self.token.is_some_and(|base| grown(base) != token) {
            return Err(format!(
                "the token timeout is {token}, not {:?} plus its growth",
                self.token
            ));
        }
        let found = config.crypto();
        let found = [found.cipher.to_string(), found.hash.to_string()];
        match self.crypto.map(|at| CRYPTO[at]) {
            Some([_, _, cipher, hash]) if found != [cipher, hash] => {
                Err(format!("encryption is {found:?}, not {cipher} {hash}"))
            }
            Some(_) | None => Ok(()),
        }
    }
}

fn add_link(desired: &mut DesiredSpec, rng: &mut Rng) -> bool {
    let used = |network: &u8| desired.links.values().any(|link| link.network == *network);
    let free: Vec<u8> = (0..desired.networks).filter(|network| !used(network)).collect();
    let numbers: Vec<u8> = (0..8).filter(|number| !desired.links.contains_key(number)).collect();
    let (Some(network), Some(number)) = (rng.pick(&free), rng.pick(&numbers)) else {
        return false;
    };
    let priority = rng.chance(400).then(|| 1 + u8::try_from(rng.below(9)).unwrap_or(0));
    desired.links.insert(*number, LinkSpec { network: *network, priority, port: None });
    true
}

fn remove_link(desired: &mut DesiredSpec, rng: &mut Rng) -> bool {
    let numbers: Vec<u8> = desired.links.keys().copied().collect();
    if numbers.len() < 2 {
        return false;
    }
    rng.pick(&numbers).is_some_and(|number| desired.links.remove(number).is_some())
}

fn change_priority(desired: &mut DesiredSpec, rng: &mut Rng) -> bool {
    let numbers: Vec<u8> = desired.links.keys().copied().collect();
    let link = rng.pick(&numbers).and_then(|number| desired.links.get_mut(number));
    let priority = Some(1 + u8::try_from(rng.below(30)).unwrap_or(0));
    link.is_some_and(|link| std::mem::replace(&mut link.priority, priority) != priority)
}

fn change_votes(desired: &mut DesiredSpec, rng: &mut Rng) -> bool {
    let nodes: Vec<usize> = desired.nodes.keys().copied().collect();
    let votes = Some(1 + u32::try_from(rng.below(3)).unwrap_or(0));
    let node = rng.pick(&nodes).and_then(|at| desired.nodes.get_mut(at));
    node.is_some_and(|known| std::mem::replace(known, votes) != votes)
}

fn join(desired: &mut DesiredSpec, _: &mut Rng) -> bool {
    let at = desired.nodes.len();
    at < desired.hosts && desired.nodes.insert(at, None).is_none()
}

/// Removes the node that joined last. If the same host joins again, it gets a new node ID.
fn leave(desired: &mut DesiredSpec, _: &mut Rng) -> bool {
    desired.nodes.len() > 1 && desired.nodes.pop_last().is_some()
}

fn change_timeout(desired: &mut DesiredSpec, rng: &mut Rng) -> bool {
    let secs = 10 + u32::try_from(rng.below(20)).unwrap_or(0);
    std::mem::replace(&mut desired.confirm_timeout_secs, secs) != secs
}

fn move_link(desired: &mut DesiredSpec, rng: &mut Rng) -> bool {
    let used = |network: &u8| desired.links.values().any(|link| link.network == *network);
    let free: Vec<u8> = (0..desired.networks).filter(|network| !used(network)).collect();
    let numbers: Vec<u8> = desired.links.keys().copied().collect();
    let (Some(network), Some(number)) = (rng.pick(&free), rng.pick(&numbers)) else {
        return false;
    };
    desired.links.get_mut(number).is_some_and(|link| {
        link.network = *network;
        true
    })
}

fn change_port(desired: &mut DesiredSpec, rng: &mut Rng) -> bool {
    let numbers: Vec<u8> = desired.links.keys().copied().collect();
    let port = Some(5_500 + u16::try_from(rng.below(100)).unwrap_or(0));
    let link = rng.pick(&numbers).and_then(|number| desired.links.get_mut(number));
    link.is_some_and(|link| std::mem::replace(&mut link.port, port) != port)
}

fn change_token(desired: &mut DesiredSpec, rng: &mut Rng) -> bool {
    let token = Some(1_000 + 100 * u32::try_from(rng.below(40)).unwrap_or(0));
    std::mem::replace(&mut desired.token, token) != token
}

fn change_crypto(desired: &mut DesiredSpec, rng: &mut Rng) -> bool {
    let crypto = Some(rng.index(CRYPTO.len()));
    std::mem::replace(&mut desired.crypto, crypto) != crypto
}

fn exchange_key(desired: &mut DesiredSpec, rng: &mut Rng) -> bool {
    desired.key += 1 + u32::from(rng.chance(200));
    true
}
