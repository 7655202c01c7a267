//! The files in a copy: those of /etc/pve, and those of the agent that a rebuild needs.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;

use anyhow::{Context as _, Result};
use pvecm_core::conf::Config;
use pvecm_core::pve::history::paths::{configured_guest, node_of};
use pvecm_core::pve::latin1;
use pvecm_core::pve::outside_copy::old_machines::OldMachine;
use pvecm_core::pve::outside_copy::restore::is_copied;
use pvecm_crds::outside_copy::OutsideCopy;

use super::outside::Members;
use crate::adapters::read_optional;
use crate::host::outside_copy::database::{read_files, with_snapshot};
use crate::host::outside_copy::old_machines::host_keys_of;
use crate::host::saved_files::document::Document;
use crate::ports::{Content, Host, Snapshot};

pub const PVE: &str = "etc/pve/";
pub const AGENT: &str = "agent/";
pub const SETTINGS: &str = "agent/settings.json";
const ADDRESSES: &str = "agent/addresses.json";

/// The files and directories by their path in the archive.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Contents(pub BTreeMap<String, Content>);

impl Contents {
    /// Reads all of /etc/pve at one moment.
    pub fn of_database(host: &Host) -> Result<Self> {
        with_snapshot(host, |snapshot| Self::of_snapshot(snapshot, is_copied))
    }

    pub fn of_snapshot(snapshot: &dyn Snapshot, is_wanted: fn(&str) -> bool) -> Result<Self> {
        let files = read_files(snapshot, is_wanted).context("cannot read config.db")?;
        Ok(Self(
            files.into_iter().map(|(path, content)| (format!("{PVE}{path}"), content)).collect(),
        ))
    }

    /// Adds the files from the agent's directory `state`, the nodes' addresses and the settings.
    pub fn add_agent_files(&mut self, host: &Host, state: &Path, copy: &OutsideCopy) -> Result<()> {
        let own = host.machine.hostname();
        let mut addresses = host.node_files.node_addresses();
        let saved = self.nodes(&own)?.into_iter().map(|node| format!("host-files/{node}.json"));
        for name in saved.chain(["cluster.json".to_owned()]) {
            let path = state.join(&name);
            let read =
                read_optional(&path).with_context(|| format!("cannot read {}", path.display()));
            self.0.extend(read?.map(|bytes| (format!("{AGENT}{name}"), Content::File(bytes))));
        }
        // pmxcfs lists no address on a single host.
        if addresses.is_empty() {
            let resolved = host.machine.resolve(&own).unwrap_or_default();
            addresses.extend(resolved.into_iter().find(|it| !it.is_loopback()).map(|it| (own, it)));
        }
        self.0.insert(ADDRESSES.to_owned(), Content::File(serde_json::to_vec(&addresses)?));
        self.0.insert(SETTINGS.to_owned(), Content::File(serde_json::to_vec(copy)?));
        Ok(())
    }

    /// The entries below a directory, by their path in it.
    pub fn below(&self, prefix: &'static str) -> impl Iterator<Item = (&str, &Content)> {
        self.0.iter().filter_map(move |(path, content)| Some((path.strip_prefix(prefix)?, content)))
    }

    pub fn file(&self, path: &str) -> Option<&[u8]> {
        match self.0.get(path)? {
            Content::File(bytes) => Some(bytes),
            Content::Directory | Content::Absent => None,
        }
    }

    pub fn pve_file(&self, path: &str) -> Option<&[u8]> {
        self.file(&format!("{PVE}{path}"))
    }

    /// A file of /etc/pve. A missing one is empty. Each byte is one character, so that an edit keeps them.
    pub fn pve_text(&self, path: &str) -> String {
        latin1::decode(self.pve_file(path).unwrap_or_default())
    }

    /// The guests' IDs, each with the path of its configuration.
    pub fn guests(&self) -> impl Iterator<Item = (u32, &str)> {
        self.below(PVE).filter_map(|(path, _)| Some((configured_guest(path)?, path)))
    }

    /// `None` for a single host.
    pub fn config(&self) -> Result<Option<Config>> {
        if self.pve_file("corosync.conf").is_none() {
            return Ok(None);
        }
        Ok(Some(
            Config::parse(&self.pve_text("corosync.conf")).context("corosync.conf is invalid")?,
        ))
    }

    /// The members, or else the single host with this name.
    pub fn nodes(&self, single_host: &str) -> Result<BTreeSet<String>> {
        Ok(match self.config()? {
            Some(config) => config.nodes.iter().map(|node| node.name.to_string()).collect(),
            None => [single_host.to_owned()].into(),
        })
    }

    /// The names of all directories in `nodes`, which include those of former members.
    pub fn node_directories(&self) -> BTreeSet<String> {
        self.below(PVE).filter_map(|(path, _)| node_of(path)).map(str::to_owned).collect()
    }

    pub fn management_addresses(&self) -> Result<BTreeMap<String, IpAddr>> {
        Ok(serde_json::from_slice(self.file(ADDRESSES).unwrap_or(b"{}"))?)
    }

    fn saved_files(&self, node: &str) -> Option<Document> {
        Document::parse(self.file(&format!("{AGENT}host-files/{node}.json"))?).ok()
    }

    /// The nodes as they were installed when the copy was written, with their management and link addresses.
    pub fn machines(&self, single_host: &str) -> Result<Vec<OldMachine>> {
        let management = self.management_addresses()?;
        let config = self.config()?;
        let mut machines = Vec::new();
        for node in self.nodes(single_host)? {
            let listed =
                config.iter().flat_map(|it| &it.nodes).filter(|it| it.name.as_str() == node);
            let of_links =
                listed.flat_map(|it| it.addresses.values()).filter_map(|it| it.parse().ok());
            let own_keys = self.pve_text(&format!("nodes/{node}/ssh_known_hosts"));
            machines.push(OldMachine {
                machine_id: self.saved_files(&node).map(|saved| saved.machine_id),
                host_keys: host_keys_of(&node, &own_keys, &self.pve_text("priv/known_hosts")),
                addresses: of_links.chain(management.get(&node).copied()).collect(),
                node,
            });
        }
        Ok(machines)
    }

    /// The nodes with all their known addresses, also those in a network for storage.
    pub fn members(&self, single_host: &str) -> Result<Members> {
        let mut members = Members { names: BTreeSet::new(), addresses: BTreeSet::new() };
        for OldMachine { node, addresses, .. } in self.machines(single_host)? {
            let saved = self.saved_files(&node).into_iter().flat_map(|saved| saved.addresses);
            members.addresses.extend(saved.map(|network| network.addr()).chain(addresses));
            members.names.insert(node);
        }
        Ok(members)
    }
}
