//! `kubectl pvecm qdevice add|remove`.

use std::net::IpAddr;

use ipnet::IpNet;
use kube::ResourceExt as _;
use pvecm_crds::PveCluster;
use pvecm_crds::cluster::{Device, DeviceAlgorithm, DeviceType};
use pvecm_crds::host::Role;
use pvecm_crds::reference::HostRef;
use pvecm_crds::spec::name_address;

use super::hosts::{EnrolFlags, Enrolment, Hindrance, refusal};
use crate::commands::external_qnetd;
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::{ApplyFlags, EditFlags};
use crate::dialogue::user;
use crate::exit::Verdict;
use crate::output;
use crate::provision::ssh::{Destination, Facts, Session};
use crate::provision::{Failures, Inventory};
use crate::source::live::{self, own_addresses};

/// The `qdevice` commands.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Make a machine outside the cluster its witness. Installs corosync-qnetd and the agent there.
    ///
    /// The witness votes while the cluster has an even number of nodes. A machine that is not amd64, such
    /// as a Raspberry Pi, gets no agent.
    Add(Box<Add>),
    /// Remove the QDevice from the cluster.
    Remove(EditFlags),
}

/// The arguments of `qdevice add`.
#[derive(Debug, clap::Args)]
pub struct Add {
    #[command(flatten)]
    witness: Witness,
    #[command(flatten)]
    enrol: EnrolFlags,
    #[command(flatten)]
    flags: EditFlags,
}

/// The machine that is to run corosync-qnetd.
#[derive(Debug, clap::Args)]
pub struct Witness {
    /// The machine, as `ssh` takes it, or the name of an enrolled witness. `localhost` is this one.
    pub host: Destination,
    /// The address at which the nodes reach it, if it has several.
    #[arg(long, value_name = "IP")]
    pub address: Option<IpAddr>,
    /// Set up only corosync-qnetd there, for example because the machine is too old for the agent.
    #[arg(long)]
    pub without_agent: bool,
}

impl Command {
    pub async fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        let (flags, device) = match &self {
            Self::Add(add) => {
                let Add { witness, enrol, flags } = &**add;
                let enrolment = enrol.read(connection)?;
                let editor = Editor::open(connection, flags.cluster_name.as_deref()).await?;
                warn_of_odd_nodes(&editor.cluster().await?, flags)?;
                let session = witness.log_in(connection).await?;
                (
                    flags,
                    Box::pin(witness.set_up(session, enrolment, &editor, &flags.apply, connection))
                        .await?,
                )
            }
            Self::Remove(flags) => (flags, Device::of_type(DeviceType::None)),
        };
        Editor::edit(connection, flags, |spec, _| {
            spec.set_device(device.clone());
            Ok(())
        })
        .await
    }
}

impl Witness {
    /// Returns the spec's entry for the QDevice. `session` comes from [`Self::log_in`].
    pub async fn set_up(
        &self,
        mut session: Option<Session>,
        enrolment: Enrolment,
        editor: &Editor,
        flags: &ApplyFlags,
        connection: &Connection,
    ) -> anyhow::Result<Device> {
        let Self { host, address, .. } = self;
        let snapshot = editor.snapshot().await?;
        let networks: Vec<IpNet> =
            snapshot.observed().hosts.values().filter_map(name_address).collect();
        if let Some(session) = &mut session {
            let address = address.map_or_else(|| address_for_nodes(&session.facts, &networks), Ok);
            let address = address.map_err(|hindrance| refusal(&[hindrance]))?;
            if self.without_agent || !can_run_agent(&session.facts) {
                return external_qnetd::set_up(editor, &snapshot, session, address, flags).await;
            }
        }
        let given = std::slice::from_ref(host);
        let hosts = enrolment.logged_in(session).hosts(given, Role::Witness, flags, connection);
        let witness = hosts.await?.remove(0);
        let own: Vec<IpAddr> = own_addresses(&witness).filter_map(|it| it.parse().ok()).collect();
        let address = address.or_else(|| beside_nodes(&own, &networks).filter(|_| own.len() > 1));
        Ok(Device {
            host_ref: Some(HostRef { name: witness.name_any() }),
            address: address.map(|address| address.to_string()),
            ..Device::of_type(DeviceType::Managed)
        })
    }

    /// A host that is connected needs no login.
    pub async fn log_in(&self, connection: &Connection) -> anyhow::Result<Option<Session>> {
        let inventory = Inventory::read(connection).await?;
        let enrolled =
            self.host.bare_name().and_then(|name| live::named_host(&inventory.hosts, name));
        if !self.without_agent && enrolled.is_some_and(live::is_connected) {
            return Ok(None);
        }
        let mut failures = Failures::default();
        let session = failures.log_in(std::slice::from_ref(&self.host)).await.pop();
        failures.require_none("nothing was changed").map(|()| session)
    }
}

/// The agent is built only for amd64.
fn can_run_agent(facts: &Facts) -> bool {
    facts.agent_version.is_some() || facts.architecture.as_deref() == Some("amd64")
}

fn address_for_nodes(facts: &Facts, networks: &[IpNet]) -> Result<IpAddr, Hindrance> {
    let all: Vec<_> = facts.addresses.iter().map(IpNet::addr).collect();
    if let [only] = all[..] {
        return Ok(only);
    }
    beside_nodes(&all, networks).ok_or_else(|| {
        let list: Vec<_> = all.iter().map(IpAddr::to_string).collect();
        let why = format!(
            "{} has the addresses {}; name the one for the nodes",
            facts.hostname,
            list.join(", ")
        );
        (why, Some("--address IP"))
    })
}

/// The only one of a witness's addresses that is in the nodes' management network.
fn beside_nodes(addresses: &[IpAddr], networks: &[IpNet]) -> Option<IpAddr> {
    let mut inside =
        addresses.iter().filter(|ip| networks.iter().any(|network| network.contains(*ip)));
    inside.next().copied().filter(|_| inside.next().is_none())
}

/// Ends the command if the user does not want a witness that cannot vote yet.
fn warn_of_odd_nodes(cluster: &PveCluster, flags: &EditFlags) -> anyhow::Result<()> {
    let count = cluster.spec.nodes.len();
    let algorithm = cluster.spec.device().and_then(|device| device.algorithm);
    if count.is_multiple_of(2) || algorithm.is_some_and(|it| it != DeviceAlgorithm::Auto) {
        return Ok(());
    }
    output::note(format!(
        "{count} nodes need no witness. It votes only while the cluster has an even number of nodes."
    ));
    user::require_consent(flags.apply.is_agreed() || flags.apply.dry_run, "Set it up for later?")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_gets_the_agent_only_if_there_is_one_for_it() {
        let runs = |architecture: Option<&str>| {
            can_run_agent(&Facts {
                architecture: architecture.map(str::to_owned),
                ..Facts::default()
            })
        };
        assert_eq!([Some("amd64"), Some("arm64"), None].map(runs), [true, false, false]);
    }

    #[test]
    fn the_address_is_the_only_one_or_the_one_beside_the_nodes() {
        let chosen = |addresses: &str| {
            let addresses = addresses.split(' ').map(|text| text.parse().unwrap()).collect();
            let address = address_for_nodes(
                &Facts { addresses, ..Facts::default() },
                &["10.0.0.1/24".parse().unwrap()],
            );
            address.map(|ip| ip.to_string()).map_err(|(_, flag)| flag)
        };
        assert_eq!(chosen("10.9.0.9/24").unwrap(), "10.9.0.9");
        assert_eq!(chosen("10.9.0.9/24 10.0.0.9/24").unwrap(), "10.0.0.9");
        assert_eq!(chosen("10.9.0.9/24 10.8.0.9/24"), Err(Some("--address IP")));
    }
}
