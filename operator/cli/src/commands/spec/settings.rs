//! `kubectl pvecm migration set`.

use clap::ArgGroup;
use pvecm_crds::PveClusterSpec;
use pvecm_crds::cluster::{Transfer, TransferType};

use super::interfaces::{Hosts, InterfaceFlags};
use super::links;
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::EditFlags;
use crate::exit::Verdict;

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
        Editor::edit(connection, flags, |spec, now| self.edit(spec, &now.hosts)).await
    }

    pub(super) fn edit(&self, spec: &mut PveClusterSpec, hosts: &Hosts) -> anyhow::Result<()> {
        let Self::Set { network, kind, interface, .. } = self;
        if let Some(network) = network {
            interface.edit(spec, network, hosts)?;
        }
        let old = spec.migration.take();
        let was_insecure = old.as_ref().is_some_and(|old| old.kind == TransferType::Insecure);
        let is_insecure = kind.as_ref().map_or(was_insecure, |kind| kind == "insecure");
        let kind = if is_insecure { TransferType::Insecure } else { TransferType::Secure };
        spec.migration = Some(Transfer::of_type(kind, network.clone().or_else(|| old?.network)));
        Ok(())
    }
}
