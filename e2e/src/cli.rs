//! The lab's command line.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::time::Instant;
use std::{fs, io, thread};

use anyhow::{Context, Result};
use clap::{Parser, Subcommand, ValueEnum};
use pvecm_e2e::hosts::own_kernel::control;
use pvecm_e2e::hosts::{Layout, interfaces};
use pvecm_e2e::network::{self, Network};
use pvecm_e2e::previous_release::Previous;
use pvecm_e2e::state::StateDir;
use pvecm_e2e::supervisor::{self, Life};
use pvecm_e2e::{Lab, Level, Lifetime, Options, acceptance, binaries, chart, relay};

use crate::demo;

/// Runs a Kubernetes control plane and hosts with a real systemd on this machine.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask lab", bin_name = "cargo xtask lab")]
pub struct Arguments {
    /// Name of the lab, so that several can run at once. Defaults to `lab`, or `demo` for the demo.
    #[arg(long, global = true, env = "PVECM_LAB")]
    name: Option<String>,
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Start a lab.
    Up {
        /// Number of hosts, named n1, n2, ...
        #[arg(long, default_value_t = 3)]
        hosts: u8,
        /// Number of additional hosts that run corosync-qnetd, named w1, w2, ...
        #[arg(long, default_value_t = 0)]
        witnesses: u8,
        /// Give a node its own kernel, as in `n3=bond`. The layouts are bond, vlans and
        /// open-vswitch, and `lab interfaces` applies them. Can be repeated.
        #[arg(long, value_name = "NODE=LAYOUT", value_parser = node_and_layout)]
        own_kernel: Vec<(String, Layout)>,
        /// Start only the control plane and the hosts, without the operator and the agents.
        #[arg(long)]
        bare: bool,
        /// Use the cluster in KUBECONFIG instead of starting a control plane. The lab creates
        /// namespaces, CRDs and roles there, and deletes them when it is taken down.
        #[arg(long)]
        use_cluster: bool,
        /// Keep running until standard input closes. The lab stops when this command exits or is
        /// killed.
        #[arg(long)]
        bound: bool,
    },
    /// Start a lab with three hosts, and create a cluster from them with one `kubectl apply`.
    Demo,
    /// Show hosts, networks and control plane.
    Status,
    /// Run a command on a host.
    Exec {
        /// Host name.
        host: String,
        /// Command and its arguments.
        #[arg(last = true, required = true)]
        command: Vec<String>,
    },
    /// Run kubectl as admin, `kubectl pvecm` included; the default namespace is `pve`.
    Kubectl {
        /// Arguments of kubectl.
        #[arg(last = true, required = true)]
        arguments: Vec<String>,
    },
    /// Run `kubectl pvecm ui` as admin, for a browser on this machine.
    Ui {
        /// The port on 127.0.0.1. By default, a free one.
        #[arg(long)]
        port: Option<u16>,
    },
    /// Run helm as admin; the default namespace is `pvecm-system`.
    Helm {
        /// Arguments of helm.
        #[arg(last = true, required = true)]
        arguments: Vec<String>,
    },
    /// Start or restart the installed operator. The lab has no kubelet to do this.
    Kubelet,
    /// Let ifupdown2 manage the nodes' interfaces. Only the management addresses remain.
    Interfaces,
    /// Cut a host's power, which kills all its processes at once.
    Crash {
        /// Host name.
        host: String,
    },
    /// Exchange the disk of a host that is off with its spare one, which is a new installation at first.
    SwapDisk {
        /// Host name.
        host: String,
    },
    /// Shut a host down cleanly.
    Off {
        /// Host name.
        host: String,
    },
    /// Power a host on, with its existing disk.
    Boot {
        /// Host name.
        host: String,
    },
    /// Disconnect a host from a network.
    Cut {
        /// Host name.
        host: String,
        /// mgmt, net0, net1 or net2.
        network: Network,
    },
    /// Reconnect a host to a network.
    Heal {
        /// Host name.
        host: String,
        /// mgmt, net0, net1 or net2.
        network: Network,
    },
    /// Stop the lab and delete all its state.
    Down,
    /// Test pvecm-operator on three or four fresh Proxmox VE hosts, and write a report.
    #[command(
        hide = true,
        override_usage = "cargo xtask acceptance [OPTIONS] <NODE> <NODE> <NODE> [NODE]"
    )]
    Acceptance(acceptance::Arguments),
    /// Generate the files in manifests/ from the chart.
    #[command(hide = true)]
    Render,
    /// Build the previous release, unless it is cached.
    #[command(hide = true)]
    Previous,
    /// Run the supervisor, which is PID 1 of the lab. For internal use.
    #[command(hide = true)]
    Supervise {
        /// Exit when standard input closes.
        #[arg(long)]
        bound: bool,
        /// Keep the machine's network namespace open for the relay.
        #[arg(long)]
        way_out: bool,
    },
    /// Accept commands inside a host with its own kernel. For internal use.
    #[command(hide = true)]
    ServeCommands,
    /// Send a command to a host with its own kernel. For internal use.
    #[command(hide = true)]
    SendCommand {
        /// Command and its arguments.
        #[arg(last = true, required = true)]
        command: Vec<String>,
    },
    /// Forward connections to an external API server. For internal use.
    #[command(hide = true)]
    Relay {
        /// Address inside the lab.
        #[arg(long)]
        listen: SocketAddr,
        /// Address in the machine's own network.
        #[arg(long)]
        to: SocketAddr,
    },
}

impl Arguments {
    /// Runs the subcommand. One that runs another command exits with that command's code.
    pub fn run(self) -> Result<ExitCode> {
        let default_name = if matches!(self.action, Action::Demo) { demo::NAME } else { "lab" };
        let name = self.name.as_deref().unwrap_or(default_name);
        match self.action {
            Action::Demo => demo::run(name)?,
            Action::Up { hosts, witnesses, own_kernel, bare, use_cluster, bound } => {
                let level = if bare { Level::Bare } else { Level::Full };
                let lifetime = if bound { Lifetime::Bound } else { Lifetime::Detached };
                let use_cluster = use_cluster.then(kubeconfig).transpose()?;
                let name = name.to_owned();
                up(Options {
                    name,
                    hosts,
                    witnesses,
                    own_kernel,
                    packages: Vec::new(),
                    debian: None,
                    level,
                    lifetime,
                    use_cluster,
                })?;
            }
            Action::Down => Lab::down(name)?,
            Action::Acceptance(arguments) => return arguments.run(),
            Action::Render => render()?,
            Action::Previous => Previous::find().map(drop)?,
            Action::Supervise { bound, way_out } => {
                supervisor::serve(&StateDir::of(name)?, Life { bound, way_out })?;
            }
            Action::Relay { listen, to } => relay::serve(listen, to)?,
            Action::ServeCommands => control::serve()?,
            Action::SendCommand { command } => return control::send(command).map(ExitCode::from),
            Action::Interfaces => install_interfaces(&Lab::open(name)?)?,
            Action::Status => status(&Lab::open(name)?)?,
            Action::Exec { host, command } => {
                let argv: Vec<&str> = command.iter().map(String::as_str).collect();
                return exit_as(Lab::open(name)?.host(&host)?.command(&argv)?);
            }
            Action::Kubectl { arguments } => {
                let argv: Vec<&str> = arguments.iter().map(String::as_str).collect();
                let mut kubectl = Lab::open(name)?.control_plane()?.kubectl_command(&argv)?;
                kubectl.env("PATH", binaries::path_with_own()?);
                return exit_as(kubectl);
            }
            Action::Ui { port } => return ui(Lab::open(name)?, port.unwrap_or(0)),
            Action::Helm { arguments } => {
                let argv: Vec<&str> = arguments.iter().map(String::as_str).collect();
                return exit_as(Lab::open(name)?.control_plane()?.helm_command(&argv)?);
            }
            Action::Kubelet => Lab::open(name)?.operator()?.start_installed()?,
            Action::Crash { host } => Lab::open(name)?.host(&host)?.crash()?,
            Action::SwapDisk { host } => Lab::open(name)?.swap_disk(&host)?,
            Action::Off { host } => Lab::open(name)?.host(&host)?.power_off()?,
            Action::Boot { host } => Lab::open(name)?.host(&host)?.boot()?,
            Action::Cut { host, network } => Lab::open(name)?.host(&host)?.cut(network)?,
            Action::Heal { host, network } => Lab::open(name)?.host(&host)?.heal(network)?,
        }
        Ok(ExitCode::SUCCESS)
    }
}

fn node_and_layout(text: &str) -> Result<(String, Layout), String> {
    let usage = "use NODE=bond, NODE=vlans or NODE=open-vswitch";
    let (node, layout) = text.split_once('=').ok_or(usage)?;
    Ok((node.to_owned(), Layout::from_str(layout, false).map_err(|_| usage)?))
}

fn install_interfaces(lab: &Lab) -> Result<()> {
    lab.hosts().iter().filter(|host| !host.is_witness()).try_for_each(interfaces::install)
}

/// Returns the file that KUBECONFIG names. A list of files is not supported.
fn kubeconfig() -> Result<PathBuf> {
    let path = std::env::var_os("KUBECONFIG").map(PathBuf::from).filter(|path| path.is_file());
    let path = path.and_then(|path| path.canonicalize().ok());
    path.context("--use-cluster requires KUBECONFIG to name exactly one existing kubeconfig file")
}

fn up(options: Options) -> Result<()> {
    let began = Instant::now();
    let name = options.name.clone();
    let lifetime = options.lifetime;
    let lab = Lab::up(options, &mut |step| {
        eprintln!("[{:5.1} s] {step}", began.elapsed().as_secs_f64());
    })?;
    eprintln!("[{:5.1} s] lab `{name}` is up", began.elapsed().as_secs_f64());
    status(&lab)?;
    if lifetime == Lifetime::Bound {
        io::copy(&mut io::stdin(), &mut io::sink()).context("cannot read standard input")?;
    }
    Ok(())
}

/// The plugin must run in the lab's network to reach the API server. The same port is forwarded
/// from the machine's loopback interface, so the address that the plugin prints is valid there.
fn ui(lab: Lab, port: u16) -> Result<ExitCode> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))
        .with_context(|| format!("cannot listen on 127.0.0.1:{port}"))?;
    let address = listener.local_addr()?;
    let mut plugin = Command::new("nsenter");
    plugin.args(["-t", &lab.supervisor().pid().to_string(), "-n", "--"]);
    // The plugin must not outlive this process, which forwards its port.
    plugin.args(["setpriv", "--pdeathsig", "TERM"]).arg(binaries::find("kubectl-pvecm")?);
    plugin.args(["ui", "--port", &address.port().to_string()]);
    plugin.env("KUBECONFIG", lab.control_plane()?.kubeconfig());
    thread::spawn(move || {
        let forward = || relay::forward_all(listener, address);
        if let Err(error) = lab.supervisor().within_network(forward) {
            eprintln!("cannot forward {address} into the lab: {error:#}");
        }
    });
    let status = plugin.status().context("could not start the plugin")?;
    Ok(if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn render() -> Result<()> {
    for (path, text) in chart::made()? {
        write(&path, &text)?;
    }
    // install.yaml is generated from the files written above.
    let (path, text) = chart::install()?;
    write(&path, &text)
}

fn write(path: &Path, text: &str) -> Result<()> {
    fs::write(path, text).with_context(|| format!("could not write {}", path.display()))
}

fn status(lab: &Lab) -> Result<()> {
    for host in lab.hosts() {
        let power = if host.is_on()? { "on" } else { "off" };
        let mut cables = Vec::new();
        for network in Network::ALL {
            let cable = network::has_cable(lab.supervisor(), host.name(), network)?;
            let suffix = if cable { "" } else { " (cut)" };
            cables.push(format!("  {network} {}{suffix}", host.address(network)));
        }
        println!("{:<4} {power:<3}{}", host.name(), cables.concat());
    }
    for (process, state) in lab.supervisor().processes()? {
        if lab.host(&process).is_err() {
            let text = state.ended.map_or("running".to_owned(), |how| format!("ended: {how}"));
            println!("{process:<25} {text}");
        }
    }
    println!("logs: {}", lab.state().join("logs").display());
    Ok(())
}

fn exit_as(mut command: Command) -> Result<ExitCode> {
    use std::os::unix::process::CommandExt;
    Err(command.exec()).context("could not start the command")
}
