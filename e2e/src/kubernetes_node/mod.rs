//! A stock Kubernetes cluster of one node, with a real kubelet, containerd and kube-proxy.
//!
//! The lab's own control plane runs no pods. This cluster does, and a lab uses it like any other
//! external cluster. It has a supervisor and a state directory of its own, as a lab has.

use std::collections::BTreeMap;
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use pvecm_lab_tools::{conda, debian};

use crate::binaries::ARCHITECTURE;
use crate::command;
use crate::controlplane::tools::{self, Tool};
use crate::lab::{Lab, Options, start_supervisor};
use crate::state::StateDir;
use crate::supervisor::{Life, Process, Supervisor};
use crate::wait::wait_until;

/// These packages are only unpacked. Installing them would start a service, or remove Docker.
const RUNTIME: [&str; 4] = ["containerd", "runc", "containernetworking-plugins", "busybox-static"];

const FILES: [(&str, &str); 4] = [
    ("isolate.sh", include_str!("isolate.sh")),
    ("boot.sh", include_str!("boot.sh")),
    ("containerd.toml", include_str!("containerd.toml")),
    ("kubelet.yaml", include_str!("kubelet.yaml")),
];

const PROCESS: &str = "node";
const READY_WITHIN: Duration = Duration::from_secs(180);

/// The only address family of the node, its pods and its services.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Family {
    /// IPv4.
    V4,
    /// IPv6.
    V6,
}

impl Family {
    /// Returns the variables with which `boot.sh` configures the network.
    fn variables(self) -> [(&'static str, String); 4] {
        let (address, pods, services): (IpAddr, _, _) = match self {
            Self::V4 => (Ipv4Addr::new(10, 60, 0, 1).into(), "10.61.0.0/24", "10.96.0.0/24"),
            Self::V6 => {
                (Ipv6Addr::new(0xfd60, 0, 0, 0, 0, 0, 0, 1).into(), "fd61::/64", "fd96::/112")
            }
        };
        [
            ("ADDRESS", address.to_string()),
            ("SERVER", format!("https://{}", SocketAddr::new(address, 6443))),
            ("PODS", pods.to_owned()),
            ("SERVICES", services.to_owned()),
        ]
    }
}

/// A running node. Dropping it stops the node and deletes its state.
#[derive(Debug)]
pub struct KubernetesNode {
    state: StateDir,
    supervisor: Supervisor,
}

impl KubernetesNode {
    /// Starts a node that has this image archive, and waits until it is ready. Needs `micromamba`.
    pub fn start(name: &str, family: Family, image: &Path) -> Result<Self> {
        let kubernetes = conda::kubernetes_node()?;
        let runtime = debian::unpacked(&RUNTIME)?;
        let state = StateDir::of(name)?;
        let supervisor = start_supervisor(&state, Life { bound: true, way_out: false })?;
        let node = Self { state, supervisor };
        for (file, text) in FILES {
            fs::write(node.state.join(file), text)?;
        }
        fs::copy(image, node.state.join("image.tar"))
            .with_context(|| format!("could not copy {}", image.display()))?;
        let cgroups = std::env::join_paths(node.state.reserve_resource_cgroups()?)?;
        let variables = [
            ("ARCHITECTURE", ARCHITECTURE.to_owned()),
            ("CGROUPS", cgroups.display().to_string()),
            ("KUBERNETES", kubernetes.display().to_string()),
            ("RUNTIME", runtime.display().to_string()),
        ];
        let variables = variables.into_iter().chain(family.variables());
        node.boot(variables.map(|(name, value)| (name.to_owned(), value)).collect())
            .with_context(|| format!("the Kubernetes node failed to start{}", node.logs()))?;
        Ok(node)
    }

    /// Starts a lab that uses this cluster. The lab must be dropped before the node.
    pub fn lab(&self, options: Options) -> Result<Lab> {
        // Nothing can be downloaded inside the node's network.
        pvecm_lab_tools::prepare()?;
        let options = Options { use_cluster: Some(self.kubeconfig()), ..options };
        self.supervisor.within_network(|| Lab::up(options, &mut |_| ()))
    }

    /// Returns the end of each component's log, for an error message.
    pub fn logs(&self) -> String {
        let files = fs::read_dir(self.state.join("logs")).into_iter().flatten().flatten();
        let mut tail = Command::new("tail");
        tail.args(["--lines=12", "--verbose", "--"]).args(files.map(|file| file.path()));
        format!("\n{}", command::run(&mut tail).unwrap_or_else(|error| format!("{error:#}")))
    }

    fn boot(&self, env: BTreeMap<String, String>) -> Result<()> {
        let directory = format!("--chdir={}", self.state.path().display());
        let argv = ["env", &directory, "bash", "isolate.sh"].map(str::to_owned).into();
        let name = PROCESS.to_owned();
        let log = self.state.log(PROCESS);
        self.supervisor.start(&Process { name, argv, env, log, outside: false })?;
        let kubectl = tools::path(Tool::Kubectl)?;
        wait_until(READY_WITHIN, "the node to be ready", || {
            if !self.supervisor.is_running(PROCESS).map_err(|error| format!("{error:#}"))? {
                return Ok(Err(anyhow!("one of its components has exited")));
            }
            if !self.kubeconfig().is_file() {
                return Err("the API server has not started".to_owned());
            }
            let mut wait = self.supervisor.enter("env");
            wait.arg(&kubectl).arg("--kubeconfig").arg(self.kubeconfig());
            wait.args(["wait", "node/node", "--for=condition=Ready", "--timeout=10s"]);
            command::run(&mut wait).map(|_| Ok(())).map_err(|error| format!("{error:#}"))
        })?
    }

    fn kubeconfig(&self) -> PathBuf {
        self.state.join("kubeconfig")
    }
}

impl Drop for KubernetesNode {
    fn drop(&mut self) {
        if let Err(error) = Lab::down(self.state.name()) {
            eprintln!("lab: {error:#}");
        }
    }
}
