//! One login to a host, and the requests that `remote.sh` serves.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal as _};
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use pvecm_core::ids::{ClusterName, NodeName};
use pvecmctl::host_key;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader, Take};
use tokio::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::facts::Reply;
use super::{Destination, Facts, Prompt, QnetdCertificates, Reach, SshError, Upload};
use crate::output;

const SCRIPT: &str = include_str!("remote.sh");
/// The first two bound the wait for a dead host. The others undo settings that are meant for
/// interactive logins.
const OPTIONS: [&str; 5] = [
    "ConnectTimeout=10",
    "ServerAliveInterval=10",
    "RequestTTY=no",
    "RemoteCommand=none",
    "ClearAllForwardings=yes",
];
/// Outlasts the rollback of a restored network.
const PATIENT: &str = "ServerAliveCountMax=30";
/// Makes `ssh` show the fingerprint and ask, as for an unknown host. It changes no list of known hosts.
const NEW_HOST_KEY: [&str; 4] = [
    PATIENT,
    "UserKnownHostsFile=/dev/null",
    "GlobalKnownHostsFile=/dev/null",
    "StrictHostKeyChecking=ask",
];
const RESTORE_FILES: &str = "restore its files";
/// Includes the five minutes for which apt waits for its lock.
const REQUEST_MINUTES: u64 = 15;
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);
/// The limit for each output stream. The largest reply has a corosync.conf of up to 1 MiB.
const MAX_OUTPUT: u64 = 8 << 20;

/// A root shell on a host. When the session is dropped or the plugin dies, the host finishes the
/// current request, deletes the uploaded package and logs out.
#[derive(Debug)]
pub struct Session {
    /// The host.
    pub destination: Destination,
    /// Its state at login.
    pub facts: Facts,
    child: Child,
    stdin: ChildStdin,
    stdout: BufReader<Take<ChildStdout>>,
    stderr: JoinHandle<String>,
    is_logging_in: Arc<AtomicBool>,
}

impl Session {
    /// Logs in. `ssh` may ask for a password or about a host key on the terminal, so there is no
    /// timeout, and callers open one session at a time.
    pub async fn open(destination: &Destination) -> Result<Self, SshError> {
        Self::open_as(destination, destination, &[]).await
    }

    /// Logs in at `destination`, which has the host key of `name`.
    async fn open_as(
        destination: &Destination,
        name: &Destination,
        options: &[&str],
    ) -> Result<Self, SshError> {
        let mut trust = name.host().map(cluster_trust).unwrap_or_default();
        let result = Self::open_trusting(destination, options, &trust).await;
        let has_ignored_user = trust.pop_if(|last| *last == host_key::WITHOUT_USERS_KEYS).is_some();
        // The cluster has the old key of a reinstalled node, and the user may have verified the new one.
        if has_ignored_user && matches!(result, Err(SshError::HostKeyChanged(_))) {
            return Self::open_trusting(destination, options, &trust).await;
        }
        result
    }

    async fn open_trusting(
        destination: &Destination,
        options: &[&str],
        trust: &[String],
    ) -> Result<Self, SshError> {
        let mut session = Self::spawn(destination, options, trust).map_err(SshError::Spawn)?;
        let reply = session.exchange("inspect the host", &[SCRIPT.as_bytes()]).await?;
        session.is_logging_in.store(false, Ordering::Relaxed);
        output::end_silence();
        if reply.get("uid").as_deref() != Some("0") {
            return Err(SshError::NotRoot(destination.clone()));
        }
        session.facts = Facts::of(&reply);
        Ok(session)
    }

    /// Logs in by name, so that the user's SSH configuration applies. Uses the address if the name
    /// does not resolve.
    pub async fn open_named(
        name: &Destination,
        address: Option<Destination>,
    ) -> Result<Self, SshError> {
        Self::open_either(name, address.as_ref(), &[]).await
    }

    /// Like [`Self::open_named`], for a host that has a new host key and may restart its network.
    pub async fn open_reinstalled(
        name: &Destination,
        address: Option<Destination>,
    ) -> Result<Self, SshError> {
        match Self::open_either(name, address.as_ref(), &[PATIENT]).await {
            Err(SshError::HostKeyChanged(_)) if io::stdin().is_terminal() => {
                output::note(format!(
                    "{name}: a reinstallation changes the host key. Compare the new one with \
                     `ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key` at the host's console."
                ));
                Self::open_either(name, address.as_ref(), &NEW_HOST_KEY).await
            }
            result => result,
        }
    }

    async fn open_either(
        name: &Destination,
        address: Option<&Destination>,
        options: &[&str],
    ) -> Result<Self, SshError> {
        match (Self::open_as(name, name, options).await, address) {
            (Err(SshError::UnknownName(_)), Some(address)) => {
                Self::open_as(address, name, options).await
            }
            (result, _) => result,
        }
    }

    /// Whether the host can open a TCP connection to this address.
    pub async fn reaches(&mut self, host: &str, port: u16) -> Result<Reach, SshError> {
        let reply = self.request("test the network", &format!("reach {host} {port}"), &[]).await?;
        let source = reply.get("source").and_then(|text| text.parse().ok());
        Ok(if reply.get("reached").is_some() { Reach::Connected } else { Reach::Failed { source } })
    }

    /// The files that the restore of an outside copy has left for a rebuild, by their names.
    pub async fn restored_files(&mut self) -> Result<BTreeMap<String, String>, SshError> {
        let reply = self.request("read the restored files", "restored-files", &[]).await?;
        // A file that cannot be read is empty, so that it does not count as missing.
        Ok(reply
            .0
            .keys()
            .map(|name| (name.clone(), reply.file(name).unwrap_or_default()))
            .collect())
    }

    /// The names of the clusters for which this host's QNetd has signed a certificate.
    pub async fn qnetd_signed(&mut self) -> Result<Vec<String>, SshError> {
        let reply = self.request("list the certificates of QNetd", "qnetd-signed", &[]).await?;
        let names = reply.get("clusters").unwrap_or_default();
        Ok(names.split_whitespace().map(str::to_owned).collect())
    }

    /// Sets the CA of this host's QNetd aside, which makes all of its certificates worthless.
    pub async fn retire_qnetd_authority(&mut self) -> Result<(), SshError> {
        self.request("set the CA of QNetd aside", "qnetd-retire", &[]).await.map(drop)
    }

    /// Copies a package to a temporary directory.
    pub async fn upload(&mut self, package: &[u8]) -> Result<Upload, SshError> {
        let request = format!("upload {}", package.len());
        Ok(Upload::of(&self.request("read the package", &request, package).await?))
    }

    /// Installs the uploaded package, which restarts an enrolled agent.
    pub async fn install_agent(&mut self) -> Result<(), SshError> {
        self.request("install pvecm-agent", "install-agent", &[]).await.map(drop)
    }

    /// Leaves the server's package on the host. Returns why the host has refused it.
    pub async fn store_spare(&mut self, package: &[u8]) -> Result<Option<String>, SshError> {
        let request = format!("store-spare {}", package.len());
        Ok(self.request("write the file", &request, package).await?.get("failed"))
    }

    /// Installs corosync-qnetd from the host's repositories.
    pub async fn install_qnetd(&mut self) -> Result<(), SshError> {
        self.request("install corosync-qnetd", "install-qnetd", &[]).await.map(drop)
    }

    /// Whether a cluster of this name is connected to the host's corosync-qnetd.
    pub async fn qnetd_serves(&mut self, cluster: &ClusterName) -> Result<bool, SshError> {
        let reply =
            self.request("ask corosync-qnetd", &format!("qnetd-clients {cluster}"), &[]).await?;
        Ok(reply.get("clients").is_some())
    }

    /// Starts corosync-qnetd, and has it certify a new key for this cluster.
    pub async fn qnetd_certificates(
        &mut self,
        cluster: &ClusterName,
    ) -> Result<QnetdCertificates, SshError> {
        let action = "create the QDevice's certificate";
        self.certificates(action, &format!("qnetd-certificates {cluster}")).await
    }

    /// Exports the key and the certificates with which this node logs in to QNetd.
    pub async fn qdevice_certificates(&mut self) -> Result<QnetdCertificates, SshError> {
        self.certificates("export the QDevice's certificate", "qdevice-certificates").await
    }

    async fn certificates(
        &mut self,
        action: &'static str,
        request: &str,
    ) -> Result<QnetdCertificates, SshError> {
        let reply = self.request(action, request, &[]).await?;
        let file = |key| {
            reply
                .get(key)
                .ok_or_else(|| SshError::Command { action, cause: format!("the {key} is empty") })
        };
        Ok(QnetdCertificates { authority: file("authority")?, bundle: file("bundle")? })
    }

    /// Tries to install corosync-qdevice from the host's repositories. Returns why that failed.
    pub async fn try_install_qdevice(&mut self) -> Result<Option<String>, SshError> {
        Ok(self.request("install corosync-qdevice", "install-qdevice", &[]).await?.get("failed"))
    }

    /// Passes a bootstrap file to `pvecm-agent enrol`, which restarts the agent.
    pub async fn enrol(&mut self, bootstrap: &str, replaces_server: bool) -> Result<(), SshError> {
        let request =
            format!("enrol {} {}", bootstrap.len(), if replaces_server { "replace" } else { "" });
        self.request("enrol the agent", &request, bootstrap.as_bytes()).await.map(drop)
    }

    /// Whether the server that the host is enrolled at accepts it. `None` if its agent cannot tell.
    pub async fn is_accepted(&mut self) -> Result<Option<bool>, SshError> {
        let reply = self.request("test the enrolment", "check-enrolment", &[]).await?;
        Ok(match reply.get("status").as_deref() {
            Some("0") => Some(true),
            Some("1") => Some(false),
            _unknown => None,
        })
    }

    /// Removes the agent with its state.
    pub async fn purge_agent(&mut self) -> Result<(), SshError> {
        self.request("remove pvecm-agent", "purge-agent", &[]).await.map(drop)
    }

    /// Runs `pvecm-agent take-over` with these words, and returns what it has printed.
    pub async fn take_over(
        &mut self,
        node: &NodeName,
        words: &[String],
    ) -> Result<String, SshError> {
        let request = format!("take-over {node} {}", words.join(" "));
        Ok(self
            .request("take over the guests", &request, &[])
            .await?
            .file("said")
            .unwrap_or_default())
    }

    /// Starts these guests in their order. Their IDs are separated by commas.
    pub async fn start_guests(&mut self, ids: &str) -> Result<(), SshError> {
        self.request("start the guests", &format!("start-guests {ids}"), &[]).await.map(drop)
    }

    /// Stops the agent, until the next enrolment starts it.
    pub async fn stop_agent(&mut self) -> Result<(), SshError> {
        self.facts.agent_runs = false;
        self.request("stop the agent", "stop-agent", &[]).await.map(drop)
    }

    /// Lets changes edit the host's addresses and name.
    pub async fn allow_host_edits(&mut self) -> Result<(), SshError> {
        self.request("allow host edits", "allow-host-edits", &[]).await.map(drop)
    }

    /// The document in which this host keeps a node's own files.
    pub async fn saved_host_files(&mut self, node: &NodeName) -> Result<Option<Vec<u8>>, SshError> {
        let reply =
            self.request("read the saved files", &format!("saved-files {node}"), &[]).await?;
        Ok(reply.file("saved").map(String::into_bytes))
    }

    /// Starts the agent's restore of these files, and returns its first prompt.
    pub async fn offer_host_files(
        &mut self,
        saved: &[u8],
        is_agreed: bool,
    ) -> Result<Option<Prompt>, SshError> {
        let request = format!("offer-files {} {}", saved.len(), if is_agreed { "yes" } else { "" });
        prompt_of(&self.request(RESTORE_FILES, &request, saved).await?)
    }

    /// Answers the last prompt if it was a question. `None` once the restore has ended.
    pub async fn next_prompt(
        &mut self,
        answer: Option<String>,
    ) -> Result<Option<Prompt>, SshError> {
        let line = answer.map(|answer| answer + "\n").unwrap_or_default();
        prompt_of(&self.exchange_in_time(RESTORE_FILES, &[line.as_bytes()]).await?)
    }

    fn spawn(destination: &Destination, options: &[&str], trust: &[String]) -> io::Result<Self> {
        let mut command = Command::new(if destination.is_local() { "sh" } else { "ssh" });
        if destination.is_local() {
            // Ctrl-C must not interrupt dpkg.
            command.process_group(0);
        } else {
            command.args(OPTIONS.iter().chain(options).flat_map(|&option| ["-o", option]));
            command.args(trust);
            command.args(["--", &destination.to_string(), "sh"]);
        }
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn()?;
        let (Some(stdin), Some(stdout), Some(stderr)) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            return Err(io::ErrorKind::BrokenPipe.into());
        };
        let is_logging_in = Arc::new(AtomicBool::new(true));
        Ok(Self {
            destination: destination.clone(),
            facts: Facts::default(),
            child,
            stdin,
            stdout: BufReader::new(stdout.take(MAX_OUTPUT)),
            stderr: tokio::spawn(collect(stderr, destination.clone(), is_logging_in.clone())),
            is_logging_in,
        })
    }

    async fn request(
        &mut self,
        action: &'static str,
        line: &str,
        payload: &[u8],
    ) -> Result<Reply, SshError> {
        self.exchange_in_time(action, &[line.as_bytes(), b"\n", payload]).await
    }

    async fn exchange_in_time(
        &mut self,
        action: &'static str,
        parts: &[&[u8]],
    ) -> Result<Reply, SshError> {
        let limit = Duration::from_secs(REQUEST_MINUTES * 60);
        let awaited = format!("{}, to {action}", self.destination);
        let reply =
            output::waiting_for(awaited, timeout(limit, self.exchange(action, parts))).await;
        reply.unwrap_or(Err(SshError::Timeout { action, minutes: REQUEST_MINUTES }))
    }

    async fn exchange(&mut self, action: &'static str, parts: &[&[u8]]) -> Result<Reply, SshError> {
        if let Ok(reply) = self.send_and_receive(parts).await {
            return Ok(reply);
        }
        // A broken pipe only shows that the session has ended. The reason is on standard error.
        let status = timeout(EXIT_TIMEOUT, self.child.wait()).await.ok().and_then(Result::ok);
        let stderr = timeout(EXIT_TIMEOUT, &mut self.stderr).await.ok().and_then(Result::ok);
        let code = status.and_then(|status| status.code());
        Err(SshError::of_exit(self.destination.clone(), action, code, &stderr.unwrap_or_default()))
    }

    async fn send_and_receive(&mut self, parts: &[&[u8]]) -> io::Result<Reply> {
        for part in parts {
            self.stdin.write_all(part).await?;
        }
        let mut reply = Reply::default();
        let mut line = Vec::new();
        while self.stdout.read_until(b'\n', &mut line).await? > 0 {
            // Other lines come from the start-up files of root's shell.
            match String::from_utf8_lossy(&line).trim_end().strip_prefix("pvecm: ") {
                Some("done") => return Ok(reply),
                Some(entry) => {
                    let (key, value) = entry.split_once(' ').unwrap_or((entry, ""));
                    reply.0.insert(key.to_owned(), value.to_owned());
                }
                None => {}
            }
            line.clear();
        }
        Err(io::ErrorKind::UnexpectedEof.into())
    }
}

fn prompt_of(reply: &Reply) -> Result<Option<Prompt>, SshError> {
    let prompt = reply.get("prompt").map(|text| serde_json::from_str(&text)).transpose();
    prompt.map_err(|error| SshError::Command { action: RESTORE_FILES, cause: error.to_string() })
}

/// On a node, makes `ssh` accept the host key that Proxmox VE has on record for another node.
pub fn cluster_trust(node: &str) -> Vec<String> {
    let directory = format!("/etc/pve/nodes/{node}");
    if node.parse::<NodeName>().is_err() || !Path::new(&directory).exists() {
        return Vec::new();
    }
    let file = host_key::file_of(node);
    host_key::options(node, file.is_file().then_some(&file))
}

/// Returns the error output. During the login it is also shown, because ssh may wait for the touch of a key.
async fn collect(
    stderr: ChildStderr,
    destination: Destination,
    is_logging_in: Arc<AtomicBool>,
) -> String {
    let mut reader = BufReader::new(stderr.take(MAX_OUTPUT));
    let mut bytes = Vec::new();
    let mut shown = 0;
    let mut is_key_warning = false;
    // After a read error, the output so far is still the best explanation.
    while reader.read_until(b'\n', &mut bytes).await.is_ok_and(|count| count > 0) {
        let line = String::from_utf8_lossy(&bytes[std::mem::replace(&mut shown, bytes.len())..]);
        // ssh's warning about a changed key would advise deleting the cluster's file.
        is_key_warning |= line.starts_with("@@@@");
        // The caller reports these itself, or tries an address next.
        if is_logging_in.load(Ordering::Relaxed)
            && !is_key_warning
            && !line.trim().is_empty()
            && !line.starts_with("ssh: ")
        {
            output::note(format!("{destination}: ssh: {}", line.trim()));
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
