//! A host under the name that Proxmox VE uses for it, and its view of /etc/pve.

use std::collections::BTreeSet;
use std::net::IpAddr;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::hosts::Shell;

pub(super) struct Node<'lab> {
    pub host: &'lab dyn Shell,
    /// The present host name. After a rename it differs from the lab's name for the host.
    pub name: String,
}

impl<'lab> Node<'lab> {
    pub fn of(host: &'lab dyn Shell) -> Result<Self> {
        let name = host.run(&["hostname", "--short"])?.trim().to_owned();
        Ok(Self { host, name })
    }

    /// Reads a file below /etc/pve. A missing file is empty, as it is for Proxmox VE.
    pub fn read(&self, file: &str) -> Result<String> {
        let script = format!("cd /etc/pve; test -L local; test ! -e {file} || exec cat {file}");
        // A pmxcfs that hangs must fail the trial, and not stop the judge.
        let output = self.host.run(&["timeout", "--signal=KILL", "20", "sh", "-ec", &script]);
        output.with_context(|| format!("cannot read /etc/pve/{file}"))
    }

    pub fn read_json(&self, file: &str) -> Result<Value> {
        serde_json::from_str(&self.read(file)?)
            .with_context(|| format!("/etc/pve/{file} is missing, or is not JSON"))
    }

    /// Checks that pmxcfs runs under the host's name, and lists exactly these nodes as online.
    pub fn sees_online(&self, nodes: &[Node<'_>]) -> Result<()> {
        let members = self.read_json(".members")?;
        ensure!(members["nodename"] == *self.name, "pmxcfs has the name {}", members["nodename"]);
        let online: BTreeSet<&String> = match members["nodelist"].as_object() {
            Some(listed) => listed.keys().filter(|name| listed[*name]["online"] == 1).collect(),
            None => BTreeSet::from([&self.name]),
        };
        let expected: BTreeSet<&String> = nodes.iter().map(|node| &node.name).collect();
        ensure!(online == expected, "{online:?} are online, and not {expected:?}");
        Ok(())
    }

    /// The address at which Proxmox VE on this node contacts a peer.
    pub fn address_of(&self, peer: &Node<'_>) -> Result<IpAddr> {
        let members = self.read_json(".members")?;
        let address = members["nodelist"][&peer.name]["ip"].as_str();
        Ok(address.with_context(|| format!(".members has no address of {}", peer.name))?.parse()?)
    }
}
