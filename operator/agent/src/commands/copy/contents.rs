//! The files in a copy: those of /etc/pve, and those of the agent that a rebuild needs.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;
use std::{io, thread};

use anyhow::{Context as _, Result, bail, ensure};
use pvecm_core::conf::Config;
use pvecm_core::ids::Digest;
use pvecm_core::pve::history::paths::{configured_guest, node_of};
use pvecm_core::pve::outside_copy::restore::is_copied;
use pvecm_crds::outside_copy::OutsideCopy;

use crate::adapters::read_optional;
use crate::ports::{Content, Host};

pub const PVE: &str = "etc/pve/";
pub const AGENT: &str = "agent/";
pub const SETTINGS: &str = "agent/settings.json";
const ADDRESSES: &str = "agent/addresses.json";

/// The files and directories by their path in the archive.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Contents(pub BTreeMap<String, Content>);

impl Contents {
    /// Reads all of /etc/pve at one moment, so that a migrating guest is in exactly one directory.
    pub fn of_database(host: &Host) -> Result<Self> {
        ensure!(
            host.history.activity_without_log().is_none(),
            "config.db lacks its latest writes; run `systemctl restart pve-cluster`"
        );
        for _ in 0..20 {
            if let Some(contents) = Self::of_snapshot(host).context("cannot read config.db")? {
                return Ok(contents);
            }
            thread::sleep(Duration::from_millis(200));
        }
        bail!("cannot read config.db, because it keeps changing")
    }

    /// `None` if pmxcfs has overwritten the database meanwhile.
    fn of_snapshot(host: &Host) -> io::Result<Option<Self>> {
        let Some(snapshot) = host.history.snapshot()? else { return Ok(None) };
        let paths = snapshot.listing().rows.keys().filter(|path| is_copied(path));
        let read: io::Result<_> =
            paths.map(|path| Ok((format!("{PVE}{path}"), snapshot.content(path)?))).collect();
        if snapshot.is_intact() { Ok(Some(Self(read?))) } else { Ok(None) }
    }

    /// Adds the files from the agent's directory `state`, the nodes' addresses and the settings.
    pub fn add_agent_files(&mut self, host: &Host, state: &Path, copy: &OutsideCopy) -> Result<()> {
        let (own, mut addresses) = (host.machine.hostname(), host.node_files.node_addresses());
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

    /// A file of /etc/pve. A missing one is empty.
    pub fn pve_text(&self, path: &str) -> String {
        String::from_utf8_lossy(self.pve_file(path).unwrap_or_default()).into_owned()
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

    /// The management and link addresses, each with its node.
    pub fn addresses(&self) -> Result<BTreeMap<IpAddr, String>> {
        let named: BTreeMap<String, IpAddr> =
            serde_json::from_slice(self.file(ADDRESSES).unwrap_or(b"{}"))?;
        let mut all: BTreeMap<_, _> = named.into_iter().map(|(node, ip)| (ip, node)).collect();
        for node in self.config()?.iter().flat_map(|config| &config.nodes) {
            let of_links = node.addresses.values().filter_map(|text| text.parse().ok());
            all.extend(of_links.map(|ip: IpAddr| (ip, node.name.to_string())));
        }
        Ok(all)
    }

    /// It also covers the signing key, so it does not help to guess a file.
    pub fn digest(&self) -> Digest {
        let mut listing = Vec::new();
        for path in self.0.keys() {
            let bytes = self.file(path);
            listing.extend_from_slice(format!("{path}\0{:?}\0", bytes.map(<[u8]>::len)).as_bytes());
            listing.extend_from_slice(bytes.unwrap_or_default());
        }
        Digest::of(&listing)
    }
}
