//! `kubectl pvecm migration set`.

use clap::ArgGroup;
use pvecm_crds::cluster::Transfer;
use serde_json::{Value, json};

use super::interfaces::InterfaceFlags;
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
