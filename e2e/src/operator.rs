//! Runs the operator in a lab without a kubelet. The rendered chart is applied, and the binary runs
//! with the ServiceAccount, arguments and environment of the rendered Deployment.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use nix::sys::signal::Signal;
use serde_json::Value;

use crate::chart::{self, RELEASE};
use crate::controlplane::{ControlPlane, OPERATOR_NAMESPACE as NAMESPACE};
use crate::image::Image;
use crate::state::StateDir;
use crate::supervisor::{Process, Supervisor};
use crate::{binaries, command};

const STOP_WITHIN: Duration = Duration::from_secs(10);
const READ_TIMEOUT: Duration = Duration::from_secs(30);

/// A handle on the operator of a lab.
#[derive(Clone, Copy, Debug)]
pub struct Operator<'lab> {
    lab: &'lab StateDir,
    supervisor: &'lab Supervisor,
    control_plane: ControlPlane<'lab>,
}

impl<'lab> Operator<'lab> {
    /// Creates a handle without starting anything.
    pub fn new(
        lab: &'lab StateDir,
        supervisor: &'lab Supervisor,
        control_plane: ControlPlane<'lab>,
    ) -> Self {
        Self { lab, supervisor, control_plane }
    }

    /// Applies the rendered chart and writes a kubeconfig for the operator's ServiceAccount.
    pub fn install(&self) -> Result<()> {
        self.control_plane.make_namespace(NAMESPACE)?;
        self.control_plane.apply_text(&chart::rendered()?)?;
        self.kubectl(&["wait", "--for=condition=Established", "crd", "--all", "--timeout=30s"])?;
        self.give_account()
    }

    /// Writes a kubeconfig for the installed ServiceAccount.
    pub fn give_account(&self) -> Result<()> {
        self.control_plane.write_kubeconfig("operator", &self.token()?).map(|_| ())
    }

    /// Starts the operator, as the kubelet would start or restart its container.
    pub fn start(&self) -> Result<()> {
        self.start_pod(0, &chart::read(&chart::rendered()?)?)
    }

    /// Starts the Deployment that is installed in the cluster, and first stops any running
    /// operator.
    pub fn start_installed(&self) -> Result<()> {
        self.kubectl(&["wait", "--for=condition=Established", "crd", "--all", "--timeout=30s"])?;
        let get = ["get", "deployment", RELEASE, "--namespace", NAMESPACE, "--output=json"];
        let deployment = serde_json::from_str(&self.kubectl(&get)?)?;
        self.give_account()?;
        self.supervisor.end(&process(0), Signal::SIGTERM)?;
        self.start_pod(0, &[deployment])
    }

    /// Starts one pod of the Deployment in `objects`. Pods share the lab's network, so each listens
    /// on a different port.
    pub fn start_pod(&self, pod: u16, objects: &[Value]) -> Result<()> {
        self.start_program(&binaries::operator()?, pod, objects)
    }

    /// Like [`Self::start_pod`], with another operator binary.
    pub fn start_program(&self, program: &Path, pod: u16, objects: &[Value]) -> Result<()> {
        let container = container(objects)?;
        let kubeconfig = self.lab.join("kube/operator.kubeconfig").display().to_string();
        let mut env = environment(container, pod);
        env.insert("KUBECONFIG".to_owned(), kubeconfig);
        let program = program.display().to_string();
        self.launch(pod, std::iter::once(program).chain(arguments(container, pod)).collect(), env)
    }

    /// Starts the operator from its image, with the files that a pod would have mounted.
    pub fn start_image(&self, image: &Image) -> Result<()> {
        let objects = chart::read(&chart::rendered()?)?;
        let container = container(&objects)?;
        let authority = ["get", "configmap", "kube-root-ca.crt", "--namespace", NAMESPACE];
        let authority = [&authority[..], &[r"-o=jsonpath={.data.ca\.crt}"]].concat();
        image.give_account(&self.token()?, &self.kubectl(&authority)?)?;
        let mut env = environment(container, 0);
        env.extend(Image::service());
        self.launch(0, image.command(&arguments(container, 0)), env)
    }

    /// Returns a pod's listen address in the lab's control network.
    pub fn address(pod: u16) -> String {
        format!("127.0.0.1:{}", port(pod))
    }

    /// Sends an HTTP GET request to a pod and returns the body. It starts no process, because
    /// benchmarks call it very often.
    pub fn ask(&self, pod: u16, path: &str) -> Result<String> {
        let response = self.supervisor.within_network(|| {
            let mut stream =
                TcpStream::connect(Self::address(pod)).context("cannot connect to the operator")?;
            stream.set_read_timeout(Some(READ_TIMEOUT))?;
            stream.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes())?;
            io::read_to_string(stream).context("no response from the operator")
        })?;
        let (head, body) =
            response.split_once("\r\n\r\n").context("the operator's response is not HTTP")?;
        ensure!(head.split(' ').nth(1) == Some("200"), "GET {path} failed: {response}");
        Ok(body.to_owned())
    }

    /// Suspends the operator with SIGSTOP, or resumes it.
    pub fn hold(&self, suspended: bool) -> Result<()> {
        let signal = if suspended { Signal::SIGSTOP } else { Signal::SIGCONT };
        self.supervisor.signal(&process(0), signal)
    }

    /// Kills the operator with SIGKILL, and waits until it has exited.
    pub fn kill(&self) -> Result<()> {
        self.supervisor.signal(&process(0), Signal::SIGKILL)?;
        self.supervisor.wait_for_end(&process(0), STOP_WITHIN)
    }

    fn launch(&self, pod: u16, argv: Vec<String>, env: BTreeMap<String, String>) -> Result<()> {
        let name = process(pod);
        let log = self.lab.log(&process(pod));
        self.supervisor.start(&Process { name, argv, env, log, outside: false })
    }

    fn token(&self) -> Result<String> {
        let token = ["create", "token", RELEASE, "--namespace", NAMESPACE, "--duration=24h"];
        Ok(self.kubectl(&token)?.trim().to_owned())
    }

    fn kubectl(&self, arguments: &[&str]) -> Result<String> {
        command::run(&mut self.control_plane.kubectl_command(arguments)?)
    }
}

/// The root of this repository.
pub fn repository() -> PathBuf {
    let mut root = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
    root.pop();
    root
}

/// Returns the name under which the lab's supervisor runs a pod. Every lab with an operator has
/// pod 0.
fn process(pod: u16) -> String {
    if pod == 0 { "operator".to_owned() } else { format!("operator-{pod}") }
}

fn port(pod: u16) -> u16 {
    8080 + pod
}

fn container(objects: &[Value]) -> Result<&Value> {
    let deployment = objects.iter().find(|object| object["kind"] == "Deployment");
    let deployment = deployment.context("the chart renders no Deployment")?;
    Ok(&deployment["spec"]["template"]["spec"]["containers"][0])
}

fn arguments(container: &Value, pod: u16) -> Vec<String> {
    let arguments = container["args"].as_array().into_iter().flatten().filter_map(Value::as_str);
    arguments.map(|argument| argument.replace(":8080", &format!(":{}", port(pod)))).collect()
}

/// The container's environment, with what the kubelet would fill in.
fn environment(container: &Value, pod: u16) -> BTreeMap<String, String> {
    let entries = container["env"].as_array().cloned().unwrap_or_default();
    let read = |entry: &Value| {
        let name = entry["name"].as_str()?.to_owned();
        let value = match entry["valueFrom"]["fieldRef"]["fieldPath"].as_str() {
            Some("metadata.name") => format!("pvecm-operator-{pod}"),
            Some("metadata.namespace") => NAMESPACE.to_owned(),
            _ => entry["value"].as_str()?.to_owned(),
        };
        Some((name, value))
    };
    entries.iter().filter_map(read).collect()
}
