//! The command line and the start-up of each subcommand.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use clap::{Parser, Subcommand};
use pvecm_core::health::trials::Failure;
use pvecm_core::ids::{HostName, NodeName};
use pvecm_core::reason::Program;
use pvecm_crds::bootstrap::{BOOTSTRAP_PATH, Bootstrap};
use pvecm_crds::host::PveHostStatus;
use pvecm_telemetry::{Format, traces};
use tokio::sync::{mpsc, oneshot, watch};

use crate::adapters::server::{self, InstalledServer};
use crate::adapters::{FileStore, PublicFile, remove_unfinished, watch as watch_corosync};
use crate::agent::{Agent, Inputs};
use crate::api::AgentChannels;
use crate::base::detached::{self, Answer};
use crate::base::watchdog::{LoopHeartbeat, supervise};
use crate::base::{memory, systemd};
use crate::commands::enrol::Enrol;
use crate::commands::{
    boot_check, copy, doctor, files, host_edits, host_files, notify, order, take_over,
};
use crate::components::status::build::status;
use crate::host::encryption::SealingKey;
use crate::host::identity::{Identity, Installed};
use crate::host::ledger_file::LedgerFile;
use crate::host::no_server;
use crate::host::observe::Observation;
use crate::ports::{Host, NoAnswer};
use crate::{STATE_FOLDER, api};

/// The agent of one Proxmox VE host.
#[derive(Debug, Parser)]
#[command(version)]
pub struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
    /// Write the log, and the list of `files log`, as JSON.
    #[arg(long, global = true, env = "PVECM_LOG_JSON", hide = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the agent until it is stopped (the default).
    Run(Run),
    /// Check at boot whether the cluster changed while this host was off. Installs a newer
    /// corosync.conf, or blocks corosync if the host was removed.
    Gate {
        /// The bootstrap file from enrolment.
        #[arg(long, default_value = BOOTSTRAP_PATH)]
        bootstrap: PathBuf,
    },
    /// Use this host's bootstrap file: test it, install it and start the agent with it.
    #[command(after_help = "Example: pvecmctl enrol bootstrap.yaml")]
    Enrol(Enrol),
    /// Allow or refuse edits of this host's addresses, gateway and name.
    #[command(subcommand)]
    HostEdits(host_edits::Command),
    /// Show the nodes' saved network and other files, or restore them after a reinstallation.
    #[command(subcommand)]
    HostFiles(host_files::Command),
    /// Read the history of /etc/pve, and restore files from it.
    #[command(subcommand)]
    Files(files::Command),
    /// Keep an encrypted copy outside the cluster, and restore a new installation from it.
    #[command(subcommand)]
    Copy(copy::Command),
    /// Check this host for problems; exits with 1 if a check fails.
    #[command(after_help = "Example: pvecmctl doctor --verbose")]
    Doctor {
        /// The bootstrap file from enrolment.
        #[arg(long, default_value = BOOTSTRAP_PATH, hide = true)]
        bootstrap: PathBuf,
        /// Also list the checks that have passed.
        #[arg(long)]
        verbose: bool,
    },
    /// Test the notifications.
    #[command(subcommand)]
    Notify(notify::Command),
    /// Try port 8006 and root's login at another node, as the agent's trials do.
    #[command(after_help = "Example: pvecmctl try pve2 192.0.2.2")]
    Try {
        /// The other node.
        node: NodeName,
        /// Its address.
        address: IpAddr,
        /// Try only the login. pveproxy need not listen in the network for migration.
        #[arg(long)]
        login: bool,
    },
    /// Carry out an order of a maintenance. The agent runs this.
    #[command(hide = true)]
    Order {
        /// The order's ID.
        id: String,
    },
    /// Take over guests of a node that is off. `repair` runs this.
    #[command(hide = true)]
    TakeOver(take_over::Args),
    /// Print what the agent sees of this host, as YAML.
    #[command(after_help = "Example: pvecmctl observe --once")]
    Observe {
        /// Observe once and exit.
        #[arg(long, required = true)]
        once: bool,
    },
}

// The arguments of `run`. Its help text is on the `Command` variant.
#[derive(Debug, Parser)]
struct Run {
    /// The bootstrap file from enrolment.
    #[arg(long, default_value = BOOTSTRAP_PATH)]
    bootstrap: PathBuf,
    /// Write quorum, link and stage metrics to FILE, for the textfile collector of
    /// `node_exporter`, which takes names that end in `.prom`.
    #[arg(long, env = "PVECM_METRICS_FILE", value_name = "FILE")]
    metrics_file: Option<PathBuf>,
    /// Send this host's part of the trace of each change to this OpenTelemetry collector, by OTLP
    /// over HTTP.
    #[arg(long, env = "OTEL_EXPORTER_OTLP_ENDPOINT", value_name = "URL")]
    otlp_endpoint: Option<String>,
}

impl Cli {
    /// Runs the subcommand.
    pub fn run(self) -> anyhow::Result<ExitCode> {
        memory::configure_allocator();
        // Without a subcommand, the options of `run` come from the environment only.
        let command = self.command.unwrap_or_else(|| Command::Run(Run::parse_from(["run"])));
        let format = if self.json { Format::Json } else { Format::Text };
        pvecm_telemetry::start(format, command.host(), std::io::stderr);
        match command {
            Command::Observe { once: _ } => return Ok(detached::run(1, || block_on(observe()))),
            Command::Enrol(enrol) => block_on(enrol.run()),
            Command::HostEdits(command) => block_on(command.run()),
            Command::HostFiles(command) => command.run(),
            // The variable is meant for the log of the service, and changes no result.
            Command::Files(command) => command.run(std::env::args_os().any(|it| it == "--json")),
            Command::Copy(command) => command.run(),
            Command::Notify(command) => command.run(),
            Command::Doctor { bootstrap, verbose } => {
                let is_front =
                    std::env::args_os().next().is_some_and(|it| it == Program::Front.name());
                let examine = || block_on(doctor::run(&bootstrap, is_front && !verbose));
                return Ok(detached::run(doctor::COULD_NOT_RUN, examine));
            }
            Command::Try { node, address, login } => {
                block_on(async { try_node(node.as_str(), address, login) })
            }
            Command::Order { id } => block_on(order::run(&id)),
            Command::TakeOver(args) => block_on(args.run()),
            Command::Gate { bootstrap } => block_on(boot_check::run(&bootstrap)),
            Command::Run(run) => block_on(serve(run)),
        }
        .map(|()| ExitCode::SUCCESS)
    }
}

impl Command {
    /// Returns the namespace and name of the PveHost for the log, if the bootstrap file is
    /// readable.
    fn host(&self) -> Option<String> {
        let (Self::Run(Run { bootstrap, .. }) | Self::Gate { bootstrap }) = self else {
            return None;
        };
        let own = api::read_bootstrap(bootstrap).ok()?;
        Some(format!("{}/{}", own.namespace, own.host))
    }
}

fn try_node(node: &str, address: IpAddr, is_only_login: bool) -> anyhow::Result<()> {
    let trials = Host::real()?.trials;
    let failed = |what: &str, it: Failure| {
        anyhow::anyhow!("{what} of {address} fails from there: {}", it.error)
    };
    if !is_only_login {
        trials.shake_hands(node, address).map_err(|it| failed("port 8006", it))?;
    }
    trials.log_in(node, address, &[], true).map(drop).map_err(|it| failed("SSH", it))
}

async fn observe() -> anyhow::Result<Answer> {
    let host = Host::real()?;
    let Observation { state, silent } = doctor::observe_once(&host).await;
    if let Some(source) = silent.first() {
        anyhow::bail!("{}; run `pvecmctl doctor` for the next step", NoAnswer(*source));
    }
    let identity = Identity { boot_id: host.clock.now().boot_id, ..identity(&host, String::new()) };
    Ok(Answer { stdout: serde_yaml::to_string(&status(&state, &identity, None))?, exit_code: 0 })
}

fn identity(host: &Host, sealing_key: String) -> Identity {
    Identity {
        installed: Installed::read(&*host.machine),
        machine_id: host.machine.machine_id(),
        boot_id: host.clock.now().boot_id,
        sealing_key,
        ..Identity::default()
    }
}

/// Runs a future that talks to the API server.
fn block_on<T>(work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    rustls::crypto::ring::default_provider()
        .install_default()
        .map_err(|_| anyhow::anyhow!("the TLS library was set up twice"))?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let done = runtime.block_on(work);
    // Do not wait for a DNS lookup that hangs on a blocking thread.
    runtime.shutdown_background();
    done
}

async fn serve(run: Run) -> anyhow::Result<()> {
    std::fs::create_dir_all(STATE_FOLDER).context("cannot create the state directory")?;
    let bootstrap = if no_server::applies(&run.bootstrap) {
        None
    } else {
        let bootstrap = api::read_bootstrap(&run.bootstrap)?;
        let own = format!("{}/{}", bootstrap.namespace, bootstrap.host);
        traces::start(run.otlp_endpoint.as_deref(), "pvecm-agent", Some(own));
        Some(Arc::new(bootstrap))
    };
    remove_temporary_files(run.metrics_file.as_deref().and_then(Path::parent));
    let mut agent = new_agent(bootstrap.as_deref())?.with_host_files();
    if let Some(file) = run.metrics_file {
        agent = agent.with_metrics(Arc::new(PublicFile(file)));
    }

    let (corosync_in, corosync) = mpsc::unbounded_channel();
    let (wanted_in, wanted) = mpsc::unbounded_channel();
    let (status_in, status) = watch::channel(None);
    watch_corosync(corosync_in);
    let (expiry_in, token_expiry) = watch::channel(None);
    let outlets = AgentChannels { wanted: wanted_in, status, token_expiry: Arc::new(expiry_in) };
    let beat = LoopHeartbeat::default();
    tokio::spawn(supervise(beat.clone(), status_in.clone()));
    let (end_in, end) = oneshot::channel();
    let inputs = Inputs { corosync, wanted, token_expiry, beat };
    std::thread::Builder::new().name("host".to_owned()).spawn(move || {
        // The receiver is gone only during shutdown.
        let _ = end_in.send(run_loop(agent, inputs, &status_in));
    })?;
    systemd::notify("READY=1");
    let loop_ended = async { end.await.context("the agent's loop stopped unexpectedly")? };
    let Some(bootstrap) = bootstrap else { return loop_ended.await };
    tokio::select! {
        ended = loop_ended => ended,
        ended = api::serve(bootstrap, run.bootstrap, outlets) => ended,
    }
}

/// The agent of this machine. `bootstrap` is `None` if the host is not enrolled.
fn new_agent(bootstrap: Option<&Bootstrap>) -> anyhow::Result<Agent> {
    let state = |name: &str| FileStore(Path::new(STATE_FOLDER).join(name));
    let host = Host::real()?;
    let key = SealingKey::open(&state("sealing.key"))?;
    let ledger_file = LedgerFile::open_or_replace(Arc::new(state("ledger.json")))?;
    let mut identity = identity(&host, key.public());
    let Some(bootstrap) = bootstrap else {
        tracing::info!("not enrolled; keeping the history of /etc/pve and sending notifications");
        let hostname = host.machine.hostname().to_lowercase();
        let name = hostname.parse::<HostName>().context("the host name is invalid")?;
        return Ok(Agent::new(host, name, identity, key, ledger_file).without_server());
    };
    identity.has_server_on_node = bootstrap.has_server_on_node();
    // The agent has to run, and has to notice a successor of its server.
    let enrolled = server::enrolled(bootstrap).unwrap_or_else(|error| {
        tracing::warn!(%error, "the servers that the present one has replaced are unknown");
        server::without_predecessor(bootstrap)
    });
    Ok(Agent::new(host, bootstrap.host.clone(), identity, key, ledger_file)
        .with_server(enrolled, Arc::new(InstalledServer))
        .arming_after(Duration::from_secs(bootstrap.arm_after_seconds.into())))
}

/// Removes temporary files that a killed agent left behind. They may contain a key.
fn remove_temporary_files(of_metrics: Option<&Path>) {
    for folder in ["/etc/corosync", STATE_FOLDER].map(Path::new).into_iter().chain(of_metrics) {
        if let Err(error) = remove_unfinished(folder) {
            tracing::warn!(%error, folder = %folder.display(), "cannot remove temporary files");
        }
    }
}

/// Runs the loop on this thread. It waits for the disk and for deadlines, which the API thread must
/// not.
fn run_loop(
    mut agent: Agent,
    inputs: Inputs,
    status: &watch::Sender<Option<PveHostStatus>>,
) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build()?;
    runtime.block_on(agent.work(inputs, status))
}
