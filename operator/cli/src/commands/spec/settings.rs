//! `kubectl pvecm qdevice add|remove` and `kubectl pvecm migration set`.

use std::net::IpAddr;

use clap::ArgGroup;
use ipnet::IpNet;
use kube::ResourceExt as _;
use pvecm_crds::PveCluster;
use pvecm_crds::cluster::Transfer;
use pvecm_crds::host::Role;
use serde_json::{Value, json};

use super::hosts::EnrolFlags;
use super::interfaces::InterfaceFlags;
use super::links;
use crate::commands::editor::{EditFlags, Editor};
use crate::connection::Connection;
use crate::exit::Verdict;
use crate::source::live::own_addresses;
use crate::source::present::name_address;
use crate::ssh::Destination;
use crate::{output, prompt};

/// The `qdevice` commands.
#[derive(Debug, clap::Subcommand)]
pub enum Qdevice {
    /// Make a machine outside the cluster its witness. Installs corosync-qnetd and the agent there.
    ///
    /// The witness votes while the cluster has an even number of nodes.
    Add {
        /// The machine, as `ssh` takes it, or the name of an enrolled witness. `localhost` is this one.
        host: Destination,
        /// The address at which the nodes reach it, if it has several.
        #[arg(long, value_name = "IP")]
        address: Option<IpAddr>,
        #[command(flatten)]
        enrol: EnrolFlags,
        #[command(flatten)]
        flags: EditFlags,
    },
    /// Remove the QDevice from the cluster.
    Remove(EditFlags),
}

impl Qdevice {
    pub async fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        let (flags, added) = match &self {
            Self::Add { host, address, enrol, flags } => {
                (flags, Some((host, address, enrol.read(connection)?)))
            }
            Self::Remove(flags) => (flags, None),
        };
        let editor = Editor::open(connection, flags.cluster_name.as_deref()).await?;
        let mut device = json!({"type": "None"});
        if let Some((host, address, enrolment)) = added {
            let snapshot = editor.snapshot().await?;
            if let Some(refusal) = warn_of_odd_nodes(&snapshot.cluster, flags)? {
                return Ok(refusal);
            }
            let observed = snapshot.observed();
            let networks: Vec<IpNet> = observed.hosts.values().filter_map(name_address).collect();
            let (known, is_given) = (networks.clone(), address.is_some());
            let enrolment = enrolment.checked_by(move |facts| {
                let all: Vec<_> = facts.addresses.iter().map(IpNet::addr).collect();
                let is_clear = is_given || all.len() < 2 || beside_nodes(&all, &known).is_some();
                let list: Vec<_> = all.iter().map(IpAddr::to_string).collect();
                let why = format!(
                    "{} has the addresses {}; name the one for the nodes",
                    facts.hostname,
                    list.join(", ")
                );
                Vec::from_iter((!is_clear).then_some((why, Some("--address IP"))))
            });
            let witness = match enrolment
                .hosts(std::slice::from_ref(host), Role::Witness, &flags.apply, connection)
                .await?
            {
                Ok(mut hosts) => hosts.remove(0),
                Err(verdict) => return Ok(verdict),
            };
            device = json!({"type": "Managed", "hostRef": {"name": witness.name_any()}});
            let own: Vec<IpAddr> =
                own_addresses(&witness).filter_map(|it| it.parse().ok()).collect();
            if let Some(address) =
                address.or_else(|| beside_nodes(&own, &networks).filter(|_| own.len() > 1))
            {
                device["address"] = address.to_string().into();
            }
        }
        editor
            .apply(&flags.apply, |spec, _| {
                set_device(spec, &device);
                Ok(())
            })
            .await
    }
}

/// The only one of a witness's addresses that is in the nodes' management network.
fn beside_nodes(addresses: &[IpAddr], networks: &[IpNet]) -> Option<IpAddr> {
    let mut inside =
        addresses.iter().filter(|ip| networks.iter().any(|network| network.contains(*ip)));
    inside.next().copied().filter(|_| inside.next().is_none())
}

/// Returns the command's verdict if the user does not want a witness that cannot vote yet.
fn warn_of_odd_nodes(cluster: &PveCluster, flags: &EditFlags) -> anyhow::Result<Option<Verdict>> {
    let (count, spec) = (cluster.spec.nodes.len(), json!(cluster.spec));
    let algorithm = &spec["quorum"]["device"]["algorithm"];
    if count.is_multiple_of(2) || algorithm.as_str().is_some_and(|it| it != "Auto") {
        return Ok(None);
    }
    output::note(format!(
        "{count} nodes need no witness. It votes only while the cluster has an even number of nodes."
    ));
    if flags.apply.is_agreed() || flags.apply.dry_run {
        Ok(None)
    } else {
        prompt::require_consent("Set it up for later?")
    }
}

/// Replaces the QDevice. A new witness keeps the settings of the old one.
pub(super) fn set_device(spec: &mut Value, device: &Value) {
    let old = std::mem::replace(&mut spec["quorum"]["device"], device.clone());
    for key in
        ["algorithm", "certificateGeneration"].into_iter().filter(|_| device["type"] != "None")
    {
        if let Some(value) = old.get(key) {
            spec["quorum"]["device"][key] = value.clone();
        }
    }
}

/// The `migration` commands.
#[derive(Debug, clap::Subcommand)]
pub enum Migration {
    /// Set the `migration` line of datacenter.cfg. What you do not name stays.
    #[command(group = ArgGroup::new("setting").required(true).multiple(true))]
    Set {
        /// The network, or `none` for the addresses of the host names.
        #[arg(long, value_name = "CIDR", value_parser = network, group = "setting")]
        network: Option<String>,
        /// `insecure` sends the guests' memory unencrypted, including passwords and keys.
        #[arg(long = "type", value_name = "TYPE", value_parser = ["secure", "insecure"], group = "setting")]
        kind: Option<String>,
        #[command(flatten)]
        interface: InterfaceFlags,
        #[command(flatten)]
        flags: EditFlags,
    },
}

fn network(text: &str) -> Result<String, &'static str> {
    if text == "none" {
        Ok(Transfer::NO_NETWORK.to_owned())
    } else {
        links::network(text).map(|it| it.to_string())
    }
}

impl Migration {
    pub async fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        let Self::Set { flags, .. } = &self;
        Editor::edit(connection, flags, |spec, _| {
            self.edit(spec);
            Ok(())
        })
        .await
    }

    pub(super) fn edit(&self, spec: &mut Value) {
        let Self::Set { network, kind, interface, .. } = self;
        if let Some(network) = network {
            interface.edit(spec, network);
        }
        let old = spec["migration"].take();
        let is_insecure =
            kind.as_ref().map_or(old["type"] == "Insecure", |kind| kind == "insecure");
        spec["migration"] = if is_insecure {
            json!({"type": "Insecure", "unencryptedTraffic": "Accepted"})
        } else {
            json!({"type": "Secure"})
        };
        if let Some(network) = network.as_deref().or_else(|| old["network"].as_str()) {
            spec["migration"]["network"] = network.into();
        }
    }
}
