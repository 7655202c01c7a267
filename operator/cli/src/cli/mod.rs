//! The top-level commands and the `host` commands, with their flags.

pub mod embedded;
pub mod help;

use clap::{Args as ClapArgs, Parser, Subcommand};
use jiff::SignedDuration;
use pvecm_crds::PveHost;
use pvecm_crds::host::AbsenceKind;

use crate::commands::conf::Conf;
use crate::commands::host::{absence, enrol, list, remove, replace, revoke, upgrade};
use crate::commands::spec::SpecCommand;
use crate::commands::{ClusterCommand, adopt, check, uninstall, version};
use crate::connection::{Connection, completion, online};
use crate::exit::Verdict;
use crate::input::{duration, object_name};
use crate::output::{WIDTH, print_bytes};
use crate::ui;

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
    /// Start managing an existing cluster: enrol its nodes over SSH, and import it.
    ///
    /// Logs in to every node as root, checks it, shows what it will do, and asks. It writes the
    /// spec to a file and applies it with `approval: Manual`. corosync is not changed. A cluster
    /// with problems is adopted too, without the nodes that are off. Run it again to add those, or
    /// after a failure. The exit code is 1 if the cluster was not adopted or is not Ready.
    Adopt(adopt::Args),
    #[command(flatten)]
    Spec(SpecCommand),
    /// List the hosts with their cluster, connection, configuration version and problems.
    Hosts(list::Args),
    /// Enrol, upgrade or replace a host, or declare that it is powered off.
    #[command(subcommand)]
    Host(Host),
    #[command(subcommand)]
    Conf(Conf),
    /// Serve a web page that shows the clusters, their changes, and what would fail.
    ///
    /// The page listens on 127.0.0.1 and uses your credentials. It writes nothing but approvals.
    /// It lists the clusters of all namespaces, unless you pass --namespace or may not list them.
    Ui(ui::Args),
    /// Print the script that gives `kubectl pvecm` shell completion.
    ///
    /// kubectl 1.26 and later looks for it in the PATH. kubectl's own completion must be set up.
    Completion,
    /// Check the installation, the versions, the hosts, their tokens and health.
    ///
    /// Prints one line for each, and the fix for each problem. The exit code is 1 if a check
    /// fails, and otherwise 2 if one could not run. Warnings do not affect it.
    Check(check::Args),
    /// Show the versions of this program, the server and the agents.
    Version(version::Args),
    /// Stop managing the clusters, and remove the agents over SSH.
    ///
    /// The clusters run on as they are. Each node's history of /etc/pve is deleted with its agent.
    Uninstall(uninstall::Args),
}

#[derive(Debug, Subcommand)]
enum Host {
    /// Enrol machines over SSH, or print the file that the agent of one machine starts from.
    ///
    /// Creates the `PveHost` (unless it exists), a `ServiceAccount`, and a `Role` and `RoleBinding`
    /// that allow access to this host's own objects only. Without --ssh, the printed file holds a
    /// token: give it to `pvecm-agent enrol FILE` on the host, or paste there what `--one-line`
    /// prints. `host revoke` ends the access.
    #[command(visible_alias = "enroll")]
    Enrol(enrol::Args),
    /// Upgrade the agents over SSH, one at a time.
    ///
    /// Checks every host first, shows what it will do, and asks. It stops at the first agent that
    /// does not reconnect. corosync is not restarted.
    Upgrade(upgrade::Args),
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
    /// Forget a host that is in no cluster, and revoke its access. Its machine is not changed.
    Remove(HostArg),
    /// End all tokens of a host at once. Its node stays in the cluster, and changes wait for it.
    Revoke(HostArg),
}

/// The argument that names a host.
#[derive(Debug, ClapArgs)]
struct HostArg {
    /// The node.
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

impl Args {
    /// Runs the command.
    pub fn run(self) -> anyhow::Result<Verdict> {
        let connection = &self.connection;
        match self.command {
            Command::Adopt(args) => online(adopt::run(&args, connection)),
            Command::Check(args) => online(check::run(&args, connection)),
            Command::Cluster(command) => command.run(connection),
            Command::Spec(command) => online(command.run(connection)),
            Command::Hosts(args) => online(list::run(&args, connection)),
            Command::Host(command) => online(command.run(connection)),
            Command::Conf(command) => command.run(),
            Command::Ui(args) => ui::run(&args, connection),
            Command::Completion => {
                print_bytes(completion::SCRIPT.as_bytes()).map(|()| Verdict::Fine)
            }
            Command::Uninstall(args) => online(uninstall::run(&args, connection)),
            Command::Version(args) => version::run(&args, connection),
        }
    }
}

impl Host {
    async fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        match self {
            Self::Enrol(args) => Box::pin(enrol::run(&args, connection)).await,
            Self::Upgrade(args) => Box::pin(upgrade::run(&args, connection)).await,
            Self::Dead(absent) => absent.declare(AbsenceKind::Dead, connection).await,
            Self::Away(absent) => absent.declare(AbsenceKind::Away, connection).await,
            Self::Replace { host, because, timeout } => {
                replace::run(&host.name, because, timeout.unsigned_abs(), connection).await
            }
            Self::Remove(host) => remove::run(&host.name, connection).await,
            Self::Revoke(host) => revoke::run(&host.name, connection).await,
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cluster_is_the_last_argument_or_follows_in() {
        let parses = |line: String| Args::try_parse_from(line.split(' ')).is_ok();
        let commands = "status,check,accept SingleLink,explain,repair,history,hosts,plan,whatif,\
                        apply -f a,export,edit,retry,pause,resume,report,notify test,ui";
        for command in commands.split(',') {
            assert!(parses(format!("pvecm {command} prod")), "{command}");
            assert!(parses(format!("pvecm {command} --in prod")), "{command}");
            assert!(!parses(format!("pvecm {command} prod --in test")), "{command}");
        }
        assert!(!parses("pvecm status --in prod -A".to_owned()));
    }

    #[test]
    fn the_plugin_keeps_its_commands_and_flags() {
        let present = pvecm_compat::names::command_line(<Args as clap::CommandFactory>::command());
        pvecm_compat::assert_kept("plugin-command-line", present);
    }
}
