//! Manages the local QNetd and its CA with `corosync-qnetd-certutil`.

use std::fs;
use std::io::{self, Read, Write};
use std::net::IpAddr;
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use nix::unistd::Group;
use pvecm_core::ids::ClusterName;
use x509_cert::Certificate;
use x509_cert::request::CertReq;

use super::command::{run, run_within};
use super::nss::{Folders, certutil};
use crate::base::certificate::{answers, asks_for, opens, to_der, to_pem};
use crate::ports::{FileOperation, HostError, QnetdClients, QnetdServer};

const DATABASE: &str = "/etc/corosync/qnetd/nssdb";
/// This file is in the database's directory while the agent creates the CA.
const UNFINISHED: &str = "pvecm-unfinished";
/// The daemon's PID file.
const PID_FILE: &str = "/run/corosync-qnetd/corosync-qnetd.pid";
const DAEMON: &str = "corosync-qnetd";
const TOOL: &str = "corosync-qnetd-certutil";
/// The group that the daemon runs as.
const GROUP: &str = "coroqnetd";
/// Signing blocks the main loop, so this must stay far below the watchdog timeout.
const SIGN_TIMEOUT: Duration = Duration::from_secs(10);
/// The daemon's control socket.
const SOCKET: &str = "/run/corosync-qnetd/corosync-qnetd.sock";
/// The timeout on the control socket. The daemon answers from memory.
const SOCKET_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum size of a response, enough for a thousand nodes.
const MAX_RESPONSE_BYTES: u64 = 1 << 20;

/// Implements [`QnetdServer`] on a witness, the host that runs corosync-qnetd.
#[derive(Debug, Default)]
pub struct Qnetd(Folders);

impl QnetdServer for Qnetd {
    fn authority(&self) -> Option<String> {
        let database = Path::new(DATABASE);
        self.0.look(database)?.authority.filter(|_| !database.join(UNFINISHED).exists())
    }

    fn serves(&self) -> bool {
        let pid = fs::read_to_string(PID_FILE).unwrap_or_default();
        // A killed daemon leaves its PID file behind.
        let name = fs::read_to_string(format!("/proc/{}/comm", pid.trim()));
        name.is_ok_and(|name| name.trim() == DAEMON)
    }

    fn voters(&self) -> Option<QnetdClients> {
        let response = ask(b"list \n").ok()?;
        Some(listed(response.strip_prefix("OK\n")?))
    }

    fn initialise(&self) -> BoxFuture<'_, Result<(), HostError>> {
        async { create_whole(Path::new(DATABASE), initialise) }.boxed()
    }

    fn sign(&self, cluster: &ClusterName, request: &str) -> Result<String, HostError> {
        asks_for(request, cluster)?;
        let authority = self.authority().ok_or(HostError::NoAuthority)?;
        let certificate = sign(cluster, request)?;
        // The tool uses one output file per cluster, and an administrator may sign at the same
        // time.
        answers(&certificate, request, &authority)?;
        Ok(certificate)
    }

    fn refuse(&self, cluster: &ClusterName, certificate: &str) -> Result<(), HostError> {
        let authority = self.authority().ok_or(HostError::NoAuthority)?;
        if opens(certificate, cluster, &authority)? { refuse(cluster, certificate) } else { Ok(()) }
    }
}

/// Marks a certificate as distrusted. No restart is needed, because the daemon reads its database
/// for each connection.
fn refuse(cluster: &ClusterName, certificate: &str) -> Result<(), HostError> {
    let describe = FileOperation::Write.of("a temporary certificate file for certutil");
    let file = tempfile::NamedTempFile::new().map_err(&describe)?;
    fs::write(file.path(), to_der::<Certificate>(certificate)?).map_err(describe)?;
    let mut command = certutil(Path::new(DATABASE));
    // `p` means prohibited, for every usage. A cluster's certificates share a subject, and so a
    // nickname.
    command.args(["-A", "-t", "p,p,p", "-n", &format!("gone from {cluster}"), "-i"]);
    command.arg(file.path());
    run(command).map_err(|error| error.of("certutil -A"))
}

fn sign(cluster: &ClusterName, request: &str) -> Result<String, HostError> {
    let describe = HostError::SigningFiles;
    let file = tempfile::NamedTempFile::new().map_err(describe)?;
    fs::write(file.path(), to_der::<CertReq>(request)?).map_err(describe)?;
    let mut command = Command::new(TOOL);
    command.arg("-s").arg("-c").arg(file.path()).args(["-n", cluster.as_str()]);
    run_within(command, SIGN_TIMEOUT).map_err(|error| error.of(format!("{TOOL} -s")))?;
    let signed = fs::read(format!("{DATABASE}/cluster-{cluster}.crt")).map_err(describe)?;
    Ok(to_pem::<Certificate>(&signed)?)
}

/// Queries the control socket like `corosync-qnetd-tool`. This runs every few seconds, so it avoids
/// starting a process.
fn ask(command: &[u8]) -> io::Result<String> {
    let mut socket = UnixStream::connect(SOCKET)?;
    socket.set_read_timeout(Some(SOCKET_TIMEOUT))?;
    socket.set_write_timeout(Some(SOCKET_TIMEOUT))?;
    socket.write_all(command)?;
    let mut response = String::new();
    socket.take(MAX_RESPONSE_BYTES).read_to_string(&mut response)?;
    Ok(response)
}

/// Parses the client addresses of each cluster from the response to `list`.
fn listed(response: &str) -> QnetdClients {
    let mut voters = QnetdClients::new();
    let mut cluster = None;
    for line in response.lines().map(str::trim) {
        if let Some(name) = line.strip_prefix("Cluster \"").and_then(|l| l.strip_suffix("\":")) {
            cluster = Some(name.to_owned());
        }
        let from = line.strip_prefix("Client address:").and_then(|from| from.rsplit_once(':'));
        let address = from.and_then(|(address, _port)| {
            address.trim().trim_matches(['[', ']']).parse::<IpAddr>().ok()
        });
        if let (Some(cluster), Some(address)) = (&cluster, address) {
            voters.entry(cluster.clone()).or_default().insert(address.to_canonical());
        }
    }
    voters
}

/// The tool refuses a database that exists. So one that a restart of the agent has left unfinished
/// is deleted first. Any other database stays.
fn create_whole(
    database: &Path,
    create: impl FnOnce() -> Result<(), HostError>,
) -> Result<(), HostError> {
    let describe = FileOperation::Write.of(DATABASE);
    let marker = database.join(UNFINISHED);
    if marker.exists() {
        fs::remove_dir_all(database).map_err(&describe)?;
    }
    if database.exists() {
        return create();
    }
    fs::create_dir(database).map_err(&describe)?;
    fs::write(&marker, "").map_err(&describe)?;
    // The agent's umask would keep the daemon's group out.
    fs::set_permissions(database, fs::Permissions::from_mode(0o750)).map_err(&describe)?;
    create()?;
    fs::remove_file(marker).map_err(describe)
}

/// Creates the CA. The tool makes root the owner, so the daemon's group is then given access, as
/// Debian's package does.
fn initialise() -> Result<(), HostError> {
    let mut command = Command::new(TOOL);
    command.args(["-i", "-G"]);
    run(command).map_err(|error| error.of(format!("{TOOL} -i")))?;
    let group = Group::from_name(GROUP)?;
    let group = group.ok_or(HostError::MissingGroup(GROUP))?;
    for name in ["", "/cert9.db", "/key4.db"] {
        let path = format!("{DATABASE}{name}");
        chown(&path, None, Some(group.gid.as_raw()))
            .map_err(|source| HostError::Chown { path: path.into(), source })?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The output of corosync-qnetd 3.0.3.
    const RESPONSE: &str = "\
Cluster \"lab\":
    Algorithm:\t\tFifty-Fifty split (KAP Tie-breaker)
    Tie-breaker:\tNode with lowest node ID
    Node ID 1:
        Client address:\t\t::ffff:10.50.0.1:40240
        Configuration version:\t2
        Configured node list:\t1, 2
        Vote:\t\t\tNo change (ACK)
    Node ID 2:
        Client address:\t\t::ffff:10.50.0.2:40242
Cluster \"six\":
    Node ID 1:
        Client address:\t\tfd00::9:40244
";

    #[test]
    fn only_a_database_that_the_agent_has_left_unfinished_is_created_again() {
        let directory = tempfile::tempdir().unwrap();
        let database = directory.path().join("nssdb");
        let keys = database.join("key4.db");
        let create = |key: &str| -> Result<(), HostError> {
            Ok(fs::File::create_new(&keys)?.write_all(key.as_bytes())?)
        };
        let interrupted = || create("first").and(Err(HostError::NoAuthority));
        create_whole(&database, interrupted).unwrap_err();
        create_whole(&database, || create("second")).unwrap();
        for _twice in 0..2 {
            create_whole(&database, || create("third")).unwrap_err();
        }
        assert_eq!(fs::read_to_string(&keys).unwrap(), "second");
        assert_eq!(database.metadata().unwrap().permissions().mode() & 0o777, 0o750);
    }

    #[test]
    fn parses_clients_by_cluster_and_address() {
        let voters = listed(RESPONSE);
        let of = |name: &str| voters[name].iter().map(IpAddr::to_string).collect::<Vec<_>>();
        assert_eq!(of("lab"), ["10.50.0.1", "10.50.0.2"]);
        assert_eq!(of("six"), ["fd00::9"]);
        assert!(listed("").is_empty() && voters.len() == 2);
    }
}
