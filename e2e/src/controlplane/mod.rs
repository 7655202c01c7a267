//! The lab's Kubernetes control plane: etcd, the API server and the controller manager on the
//! management network, with the certificates and flags of the standalone server. A relay to an
//! external API server can replace it.

mod external;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use jiff::Timestamp;
use nix::sys::signal::Signal;
pub use pvecm_lab_tools::tools;
use pvecm_server::{Address, Component, Config, Pki};
pub use pvecm_server::{OPERATOR_NAMESPACE, PVE_NAMESPACE};
use serde_json::{Value, json};

use crate::command::{self, Output};
use crate::network::CONTROL_ADDRESS;
use crate::state::StateDir;
use crate::supervisor::{Process, Supervisor};
use crate::wait::wait_until;
use external::{ExternalApiServer, LAB_LABEL};
use tools::Tool;

/// The chart also has a Deployment, and scenarios check the status of its admission policies.
const CHART_CONTROLLERS: &str = "--controllers=deployment-controller,replicaset-controller,\
    validatingadmissionpolicy-status-controller";
/// A lab's data is temporary. Skipping fsync leaves more CPU time for the scenarios.
const NO_FSYNC: &str = "--unsafe-no-fsync";
const MANAGER: &str = Component::ControllerManager.binary();
const READY_WITHIN: Duration = Duration::from_mins(3);

/// Returns the API server's URL, which is valid on the hosts and in the control network.
pub fn api_url() -> String {
    format!("https://{CONTROL_ADDRESS}:6443")
}

fn config() -> Result<Config> {
    let mut config = Config::new(Address::Ip(CONTROL_ADDRESS.parse()?));
    config.extra_arguments = BTreeMap::from([
        (Component::Etcd, vec![NO_FSYNC.to_owned()]),
        (Component::ControllerManager, vec![CHART_CONTROLLERS.to_owned()]),
    ]);
    Ok(config)
}

fn copy(from: &Path, to: &Path) -> Result<()> {
    command::run(Command::new("cp").arg("--archive").arg(from).arg(to)).map(|_| ())
}

/// A handle on the control plane of a lab.
#[derive(Clone, Copy, Debug)]
pub struct ControlPlane<'lab> {
    lab: &'lab StateDir,
    supervisor: &'lab Supervisor,
    /// The kubeconfig of the external cluster, if one is used.
    external_kubeconfig: Option<&'lab Path>,
}

impl<'lab> ControlPlane<'lab> {
    /// Creates a handle without starting anything.
    pub fn new(
        lab: &'lab StateDir,
        supervisor: &'lab Supervisor,
        external_kubeconfig: Option<&'lab Path>,
    ) -> Self {
        Self { lab, supervisor, external_kubeconfig }
    }

    /// Starts the control plane, waits until it is ready, and creates [`PVE_NAMESPACE`].
    pub fn start(&self) -> Result<()> {
        fs::create_dir_all(self.lab.join("kube"))?;
        if self.external_kubeconfig.is_some() {
            self.start_api_server()?;
            self.take_over()?;
        } else {
            self.issue_keys()?;
            self.launch(Component::Etcd, Tool::Etcd)?;
            self.start_api_server()?;
            self.launch_manager()?;
        }
        self.make_namespace(PVE_NAMESPACE)
    }

    /// Creates a namespace with the lab's label.
    pub fn make_namespace(&self, name: &str) -> Result<()> {
        let labels = json!({LAB_LABEL: self.lab.name()});
        self.apply(&json!({
            "apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": labels}
        }))
    }

    /// Kills the API server, or the relay to an external one. etcd and all other processes keep
    /// running.
    pub fn stop_api_server(&self) -> Result<()> {
        // After SIGTERM it would wait up to a minute for its clients' watches.
        self.supervisor.end(self.api_process(), Signal::SIGKILL)
    }

    /// Starts the API server or the relay, and waits until the API server is ready.
    pub fn start_api_server(&self) -> Result<()> {
        let started = match self.external_kubeconfig {
            Some(kubeconfig) => self.launch_relay(&ExternalApiServer::read(kubeconfig)?),
            None => self.launch(Component::ApiServer, Tool::ApiServer),
        };
        started?;
        wait_until(READY_WITHIN, "the API server to be ready", || self.ready())
            .with_context(|| format!("see {}", self.lab.log(self.api_process()).display()))
    }

    /// Backs up etcd for [`Self::restore`].
    pub fn back_up(&self) -> Result<()> {
        self.with_etcd_stopped(copy)
    }

    /// Restores etcd from the backup. Clients of the API server are not notified.
    pub fn restore(&self) -> Result<()> {
        self.with_etcd_stopped(|store, backup| {
            fs::remove_dir_all(store)?;
            copy(backup, store)
        })
    }

    /// Replaces the control plane by an empty one with new keys, at the same address.
    pub fn replace(&self) -> Result<()> {
        self.with_etcd_stopped(|store, _backup| {
            fs::remove_dir_all(store)?;
            fs::remove_dir_all(self.pki().directory())?;
            self.issue_keys()
        })
    }

    fn issue_keys(&self) -> Result<()> {
        self.pki().issue(&config()?, Timestamp::now())?;
        let admin = self.pki().local_kubeconfig(&api_url());
        Ok(fs::write(self.kubeconfig(), admin.to_string())?)
    }

    /// Stops the control plane, calls `work` with etcd's data and backup directories, and starts it
    /// again.
    fn with_etcd_stopped(&self, work: impl Fn(&Path, &Path) -> Result<()>) -> Result<()> {
        ensure!(
            self.external_kubeconfig.is_none(),
            "cannot access the etcd of an external API server"
        );
        self.supervisor.end(MANAGER, Signal::SIGKILL)?;
        self.stop_api_server()?;
        self.supervisor.end("etcd", Signal::SIGTERM)?;
        work(&self.lab.join("etcd"), &self.lab.join("etcd.backup"))?;
        self.launch(Component::Etcd, Tool::Etcd)?;
        self.start_api_server()?;
        self.launch_manager()
    }

    /// Replaces the certificates of the lab's API server with new ones that no client trusts yet.
    pub fn change_certificates(&self) -> Result<()> {
        ensure!(
            self.external_kubeconfig.is_none(),
            "cannot replace the certificates of an external API server"
        );
        self.stop_api_server()?;
        let pki = self.pki();
        for file in ["ca.crt", "ca.key"] {
            fs::remove_file(pki.path(file))?;
        }
        pki.issue(&config()?, Timestamp::now())?;
        self.start_api_server()?;
        // The controller manager publishes the CA that it read at startup.
        self.supervisor.end(MANAGER, Signal::SIGKILL)?;
        self.launch_manager()?;
        let certificate = fs::read_to_string(pki.path("ca.crt"))?;
        wait_until(READY_WITHIN, "the new certificates to be published", || {
            let published =
                ["get", "configmap", "kube-root-ca.crt", "-o", "jsonpath={.data.ca\\.crt}"];
            let output = self.kubectl(&published).map_err(|error| format!("{error:#}"))?;
            if output.stdout.trim() == certificate.trim() { Ok(()) } else { Err(output.stderr) }
        })
    }

    fn launch_manager(&self) -> Result<()> {
        self.launch(Component::ControllerManager, Tool::ControllerManager)
    }

    fn api_process(&self) -> &'static str {
        if self.external_kubeconfig.is_some() { "relay" } else { "kube-apiserver" }
    }

    fn ready(&self) -> Result<(), String> {
        let output =
            self.kubectl(&["get", "--raw=/readyz"]).map_err(|error| format!("{error:#}"))?;
        if output.success() { Ok(()) } else { Err(output.stderr.trim().to_owned()) }
    }

    /// The keys and certificates of the lab's own control plane.
    pub fn pki(&self) -> Pki {
        Pki::at(self.lab.join("kube/pki"))
    }

    /// The admin's kubeconfig, for clients inside the lab's network.
    pub fn kubeconfig(&self) -> PathBuf {
        self.lab.join("kube/admin.kubeconfig")
    }

    /// Builds a kubectl command that runs as admin, with [`PVE_NAMESPACE`] as the default.
    pub fn kubectl_command(&self, arguments: &[&str]) -> Result<Command> {
        self.client(Tool::Kubectl, arguments)
    }

    /// Builds a helm command that runs as admin in the operator's namespace.
    pub fn helm_command(&self, arguments: &[&str]) -> Result<Command> {
        let namespace = ["--namespace", OPERATOR_NAMESPACE];
        let mut helm = self.client(Tool::Helm, &[arguments, &namespace].concat())?;
        if arguments.first() == Some(&"install") {
            helm.arg("--create-namespace");
        }
        Ok(helm)
    }

    fn client(&self, tool: Tool, arguments: &[&str]) -> Result<Command> {
        // Enter only the lab's network namespace, so that `-f FILE` refers to the caller's file.
        let mut client = Command::new("nsenter");
        client.args(["-t", &self.supervisor.pid().to_string(), "-n", "--"]).arg(tools::path(tool)?);
        // Use the environment, because kubectl accepts no flags before a plugin's name.
        client.env("KUBECONFIG", self.kubeconfig()).args(arguments);
        Ok(client)
    }

    /// Runs kubectl. A non-zero exit code is not an error; see [`Output::success`].
    pub fn kubectl(&self, arguments: &[&str]) -> Result<Output> {
        command::output(&mut self.kubectl_command(arguments)?)
    }

    /// Applies one object (or a `List`) with server-side apply, under the lab's field manager.
    pub fn apply(&self, object: &Value) -> Result<()> {
        self.apply_text(&object.to_string())
    }

    /// Applies YAML or JSON text with server-side apply, under the lab's field manager.
    pub fn apply_text(&self, text: &str) -> Result<()> {
        let arguments =
            ["apply", "--server-side", "--force-conflicts", "--field-manager=lab", "-f", "-"];
        command::run_with_input(&mut self.kubectl_command(&arguments)?, text.as_bytes()).map(|_| ())
    }

    /// Writes a kubeconfig that authenticates with a token, and returns its path.
    pub fn write_kubeconfig(&self, name: &str, token: &str) -> Result<PathBuf> {
        let path = self.lab.join(format!("kube/{name}.kubeconfig"));
        let admin = fs::read(self.kubeconfig()).context("cannot read the admin kubeconfig")?;
        let mut config: Value = serde_json::from_slice(&admin)?;
        config["users"] = json!([{"name": name, "user": {"token": token}}]);
        config["contexts"][0]["context"]["user"] = json!(name);
        fs::write(&path, config.to_string()).context("could not write a kubeconfig")?;
        Ok(path)
    }

    fn launch(&self, component: Component, tool: Tool) -> Result<()> {
        let mut argv = vec![tools::path(tool)?.display().to_string()];
        argv.extend(pvecm_server::arguments(
            component,
            &config()?,
            self.pki().directory(),
            &self.lab.join("etcd"),
        ));
        self.start_process(component.binary(), argv, false)
    }

    fn launch_relay(&self, server: &ExternalApiServer) -> Result<()> {
        server.write_kubeconfig(&self.kubeconfig())?;
        self.start_process(self.api_process(), server.relay()?, true)
    }

    fn start_process(&self, name: &str, argv: Vec<String>, outside: bool) -> Result<()> {
        let log = self.lab.log(name);
        let name = name.to_owned();
        // `cargo xtask test` tunes Go's garbage collector.
        let env = std::env::vars().filter(|(name, _)| name == "GOGC").collect();
        self.supervisor.start(&Process { name, argv, env, log, outside })
    }
}
