//! Finds the server in the agent's own files. They are readable while /etc/pve is down.

use std::io::ErrorKind;
use std::net::{IpAddr, TcpStream, ToSocketAddrs as _};
use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use anyhow::{Context as _, Result, bail};
use pvecm_core::ids::text::decode;
use pvecm_core::node::ledger::Ledger;
use pvecm_crds::bootstrap::{
    BOOTSTRAP_PATH, Bootstrap, SERVER_ADDRESSES_PATH, SERVER_RETIRED_PATH,
};
use pvecm_crds::maintenance::EXCUSED_NODE_PATH;

const SERVER_PROGRAM: &str = "/usr/bin/pvecm-server";
const LEDGER: &str = "/var/lib/pvecm-agent/ledger.json";
const SSH_PORT: u16 = 22;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Where the server is.
#[derive(Debug, PartialEq, Eq)]
pub enum Location {
    Here,
    Remote(Server),
    /// This host is not enrolled.
    Nowhere,
}

/// The server that this host's agent uses.
#[derive(Debug, PartialEq, Eq)]
pub struct Server {
    /// Its hosts and ports, the most likely first.
    pub endpoints: Vec<(String, u16)>,
    /// The name and address of its node, if that is another member of this host's cluster.
    pub node: Option<(String, IpAddr)>,
    /// Whether another node can replace it (ADR 32).
    pub is_replaceable: bool,
    /// Whether its node has the permission to be down.
    pub is_in_maintenance: bool,
}

impl Location {
    /// `root` is the root of the file system.
    pub fn find(root: &Path) -> Result<Self> {
        let path = |absolute: &str| root.join(absolute.trim_start_matches('/'));
        // A new server goes before the agent's, because `adopt` has yet to move the agent to it.
        if path(SERVER_PROGRAM).exists() && !path(SERVER_RETIRED_PATH).exists() {
            return Ok(Self::Here);
        }
        let bytes = match fs::read(path(BOOTSTRAP_PATH)) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Self::Nowhere),
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                bail!("run this command as root")
            }
            read => read.with_context(|| format!("cannot read {BOOTSTRAP_PATH}"))?,
        };
        // The parser's error could quote the token.
        let Ok(bootstrap) = serde_yaml::from_str::<Bootstrap>(&decode(&bytes)) else {
            bail!("{BOOTSTRAP_PATH} is damaged; run `pvecmctl doctor`");
        };
        let read = |file: &str| fs::read(path(file)).unwrap_or_default();
        let moves: Vec<IpAddr> =
            serde_json::from_slice(&read(SERVER_ADDRESSES_PATH)).unwrap_or_default();
        let ledger: Ledger = serde_json::from_slice(&read(LEDGER)).unwrap_or_default();
        let endpoints = bootstrap.endpoints(&moves);
        let node = endpoints.iter().find_map(|(host, _)| node_at(&ledger, host));
        let is_in_maintenance =
            node.as_ref().is_some_and(|(name, _)| name.as_bytes() == read(EXCUSED_NODE_PATH));
        let is_replaceable = bootstrap.has_server_on_node();
        Ok(Self::Remote(Server { endpoints, node, is_replaceable, is_in_maintenance }))
    }
}

fn node_at(ledger: &Ledger, host: &str) -> Option<(String, IpAddr)> {
    let mut nodes = ledger.node_addresses.clone().into_iter();
    nodes.find(|(name, address)| name == host || host.parse() == Ok(*address))
}

impl Server {
    /// Whether the server or its node's sshd accepts a connection. sshd is tried last, because it
    /// counts a connection without a login against its client.
    pub fn answers(&self) -> bool {
        let ssh = self.node.iter().map(|(_, address)| (address.to_string(), SSH_PORT));
        self.endpoints.iter().cloned().chain(ssh).any(|endpoint| connect(&endpoint).is_ok())
    }
}

fn connect(endpoint: &(String, u16)) -> io::Result<TcpStream> {
    let address = endpoint.to_socket_addrs()?.next().ok_or(ErrorKind::NotFound)?;
    TcpStream::connect_timeout(&address, CONNECT_TIMEOUT)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(root: &Path, path: &str, text: &str) {
        let path = root.join(&path[1..]);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn write_ledger(root: &Path, last_byte_of_n1: u8) {
        let nodes = [("n1", last_byte_of_n1), ("n3", 3)];
        let nodes = nodes.map(|(name, last)| (name.to_owned(), IpAddr::from([10, 0, 0, last])));
        let ledger = Ledger { node_addresses: nodes.into(), ..Ledger::default() };
        write(root, LEDGER, &serde_json::to_string(&ledger).unwrap());
    }

    fn node(root: &Path) -> Option<String> {
        let Location::Remote(server) = Location::find(root).unwrap() else { panic!("not remote") };
        server.node.map(|(name, address)| format!("{name} {address}"))
    }

    #[test]
    fn the_server_is_followed_through_its_enrolment_move_and_replacement() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path();
        assert_eq!(Location::find(root).unwrap(), Location::Nowhere);

        let bootstrap = "{server: 'https://10.0.0.1:6443', tlsServerName: pvecm-server, host: n2, \
            certificateAuthority: a, namespace: pve, token: t, heartbeatSeconds: 1, expirationSeconds: 1}";
        write(root, BOOTSTRAP_PATH, bootstrap);
        assert_eq!(node(root), None, "a witness knows no node");
        write_ledger(root, 1);
        assert_eq!(node(root).unwrap(), "n1 10.0.0.1");

        write_ledger(root, 11);
        assert_eq!(node(root), None, "no other machine gets the command");
        write(root, SERVER_ADDRESSES_PATH, r#"["10.0.0.11", "10.0.0.1"]"#);
        assert_eq!(node(root).unwrap(), "n1 10.0.0.11");

        write(root, SERVER_PROGRAM, "");
        assert_eq!(Location::find(root).unwrap(), Location::Here);
        write(root, SERVER_RETIRED_PATH, "");
        assert_eq!(node(root).unwrap(), "n1 10.0.0.11");
    }

    #[test]
    fn a_damaged_bootstrap_file_is_not_quoted() {
        let root = tempfile::tempdir().unwrap();
        write(root.path(), BOOTSTRAP_PATH, "heartbeatSeconds: secret");
        let error = format!("{:#}", Location::find(root.path()).unwrap_err());
        assert!(error.contains("is damaged") && !error.contains("secret"), "{error}");
    }

    #[test]
    fn a_server_that_refuses_the_connection_does_not_answer() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let at = |host: &str| Server {
            is_in_maintenance: false,
            endpoints: vec![(host.to_owned(), port)],
            node: None,
            is_replaceable: true,
        };
        assert!(at("127.0.0.1").answers());
        assert!(!at("127.0.0.2").answers());
    }
}
