//! The top-level commands and the `host` commands, with their flags.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::{Args as ClapArgs, Parser, Subcommand};
use jiff::{SignedDuration, Timestamp};
use pvecm_crds::PveHost;
use pvecm_crds::host::AbsenceKind;

use crate::commands::ClusterCommand;
use crate::commands::conf::Conf;
use crate::commands::host::authority::Authority;
use crate::commands::host::enrol::{Enrolment, Form};
use crate::commands::host::{absence, enrol, list, replace};
use crate::commands::version;
use crate::connection::{Connection, online};
use crate::exit::Verdict;
use crate::input::Input;
use crate::output::{WIDTH, note, print_bytes};
use crate::{completion, duration, help, object_name};

/// Manage Proxmox VE clusters that are described by Kubernetes custom resources.
#[derive(Debug, Parser)]
#[command(name = "kubectl-pvecm", bin_name = "kubectl pvecm", version, max_term_width = WIDTH)]
#[command(after_help = help::EXIT_CODES, mut_subcommands = help::with_examples)]
pub struct Args {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    connection: Connection,
}

#[derive(Debug, Subcommand)]
enum Command {
    #[command(flatten)]
    Cluster(ClusterCommand),
    /// List the hosts with their cluster, connection, configuration version and problems.
    Hosts(list::Args),
    /// Enrol or replace a host, or declare that it is powered off.
    #[command(subcommand)]
    Host(Host),
    #[command(subcommand)]
    Conf(Conf),
    /// Print the script that gives `kubectl pvecm` shell completion.
    ///
    /// kubectl 1.26 and later looks for it in the PATH. kubectl's own completion must be set up.
    Completion,
    /// Show the versions of the plugin, the operator and the agents.
    Version(version::Args),
}

#[derive(Debug, Subcommand)]
enum Host {
    /// Create an account for a machine and print the file that its agent starts from.
    ///
    /// Creates the `PveHost` (unless it exists), a `ServiceAccount`, and a `Role` and `RoleBinding`
    /// that allow access to this host's own objects only. The printed file holds a token: give it
    /// to `pvecm-agent enrol FILE` on the host, or paste there what `--one-line` prints. To revoke
    /// the access, delete the `PveHost`.
    #[command(visible_alias = "enroll")]
    Enrol(Enrol),
    /// Declare that a host is permanently powered off, so that it is removed from the cluster.
    ///
    /// The other nodes remove it once none of them can reach it. With the default
    /// `rollout.maxRisk: Live`, the removal waits for `kubectl pvecm approve`. The command is
    /// refused while the host's agent is connected.
    Dead(Absent),
    /// Declare that a host is powered off and will return.
    Away(Absent),
    /// Replace a failed host with a new one of the same name.
    ///
    /// Run this command twice. The first run declares the old host dead and waits until the other
    /// nodes have removed it, which may need `kubectl pvecm approve`. Run it again once the new
    /// host is installed and enrolled. The declaration is then withdrawn, and the new host joins.
    Replace {
        #[command(flatten)]
        host: HostArg,
        /// How you know that the old host is powered off, such as "disk died, unplugged".
        #[arg(long, value_name = "TEXT")]
        because: Option<String>,
        /// How long to wait for its removal from the nodelist.
        #[arg(long, default_value = "5m", value_name = "DURATION", value_parser = duration::parse)]
        timeout: SignedDuration,
    },
    /// Withdraw the declaration of `host dead` or `host away`.
    Back(HostArg),
}

/// The argument that names a host.
#[derive(Debug, ClapArgs)]
struct HostArg {
    /// The PveHost.
    #[arg(add = completion::hosts(), value_parser = object_name::parse::<PveHost>)]
    name: String,
}

/// The arguments of `host dead` and `host away`.
#[derive(Debug, ClapArgs)]
struct Absent {
    #[command(flatten)]
    host: HostArg,
    /// How you know that the host is powered off, such as "PDU port 7 off".
    #[arg(long, value_name = "TEXT")]
    because: String,
    /// How long the declaration is valid, such as 30m, 2h or 2d [default: until `host back`].
    #[arg(long = "for", value_name = "DURATION", value_parser = duration::parse)]
    valid_for: Option<SignedDuration>,
}

/// The arguments of `host enrol`.
#[derive(Debug, ClapArgs)]
struct Enrol {
    /// The host's name: the machine's host name in lower case.
    name: String,
    /// Enrol a witness: a host that provides the `QDevice` vote and never becomes a member.
    #[arg(long)]
    witness: bool,
    /// Print one line to paste on the host as root, instead of the file.
    #[arg(long)]
    one_line: bool,
    /// Replace the account of an enrolled host and print one line to paste there. Use it when the
    /// token has expired or leaked, or when the API server has new certificates. All earlier tokens
    /// end at once.
    #[arg(long)]
    renew: bool,
    /// Seconds between two heartbeats of the agent.
    #[arg(long, default_value_t = 30, value_name = "SECONDS",
          value_parser = clap::value_parser!(u32).range(1..=600))]
    heartbeat: u32,
    /// Seconds after the last stage of a change until the hosts re-arm high availability
    /// themselves, if the change disarmed it and the operator is unreachable.
    #[arg(long, default_value_t = pvecm_crds::bootstrap::arm_after_seconds(), value_name = "SECONDS",
          value_parser = clap::value_parser!(u32).range(5..=3600))]
    arm_after: u32,
    /// The API server's address as seen from the host. Default: the one in the kubeconfig.
    #[arg(long, value_name = "URL")]
    server: Option<String>,
    /// The name in the API server's certificate, if it differs from the address. Default
    /// without --server: the one in the kubeconfig.
    #[arg(long, value_name = "NAME")]
    tls_server_name: Option<String>,
    /// A PEM file with the CA certificates that the host trusts for the API server. Default: those
    /// of the kubeconfig and the cluster's own.
    #[arg(long, value_name = "FILE")]
    certificate_authority: Option<Input>,
    /// Write the file here (mode 0600) instead of to standard output.
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
}

impl Args {
    /// Runs the command.
    pub fn run(self) -> anyhow::Result<Verdict> {
        let connection = &self.connection;
        match self.command {
            Command::Cluster(command) => command.run(connection),
            Command::Hosts(args) => online(list::run(&args, connection)),
            Command::Host(command) => online(command.run(connection)),
            Command::Conf(command) => command.run(),
            Command::Completion => {
                print_bytes(completion::SCRIPT.as_bytes()).map(|()| Verdict::Fine)
            }
            Command::Version(args) => version::run(&args, connection),
        }
    }
}

impl Host {
    async fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        match self {
            Self::Enrol(enrol) => enrol.run(connection).await.map(|()| Verdict::Fine),
            Self::Dead(absent) => absent.declare(AbsenceKind::Dead, connection).await,
            Self::Away(absent) => absent.declare(AbsenceKind::Away, connection).await,
            Self::Replace { host, because, timeout } => {
                replace::run(&host.name, (because, timeout.unsigned_abs()), connection).await
            }
            Self::Back(host) => absence::run(&host.name, None, connection).await,
        }
    }
}

impl Absent {
    async fn declare(self, kind: AbsenceKind, connection: &Connection) -> anyhow::Result<Verdict> {
        let statement = absence::Statement { kind, because: self.because, holds: self.valid_for };
        absence::run(&self.host.name, Some(statement), connection).await
    }
}

impl Enrol {
    async fn run(self, connection: &Connection) -> anyhow::Result<()> {
        let read = |file: &Input| {
            Authority::from_pem(&file.bytes()?)
                .with_context(|| format!("cannot use {file} as --certificate-authority"))
        };
        let given = self.certificate_authority.as_ref().map(read).transpose()?;
        let config = connection.config()?;
        let authority =
            given.unwrap_or_else(|| Authority::Kubeconfig(config.root_cert.unwrap_or_default()));
        let same_server = self.server.is_none();
        let known_as = config.tls_server_name.filter(|_| same_server);
        let server = self.server.unwrap_or_else(|| config.cluster_url.to_string());
        let request = enrol::Request {
            host: self.name.parse().context("no host can be enrolled under this name")?,
            namespace: config.default_namespace,
            witness: self.witness,
            renew: self.renew,
            heartbeat_secs: self.heartbeat,
            arm_after_secs: self.arm_after,
            server: server.trim_end_matches('/').to_owned(),
            tls_server_name: self.tls_server_name.or(known_as),
            authority,
        };
        let (client, _) = connection.connect().await?;
        let Enrolment { bootstrap, expiry } = enrol::enrol(&client, &request).await?;
        let is_line = self.one_line || (self.renew && self.output.is_none());
        let form = if is_line { Form::Line } else { Form::File };
        enrol::hand_over(&bootstrap, form, self.output.as_deref())?;
        enrol::expiry_notes(&request.host, expiry, Timestamp::now()).into_iter().for_each(note);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_plugin_keeps_its_commands_and_flags() {
        let present = pvecm_compat::names::command_line(<Args as clap::CommandFactory>::command());
        pvecm_compat::assert_kept("plugin-command-line", present);
    }
}
