//! The replies of `remote.sh`, parsed.

use std::collections::BTreeMap;
use std::net::IpAddr;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ipnet::IpNet;
use pvecm_core::ids::HostName;
use pvecm_crds::bootstrap::NODE_SERVER_NAME;
use serde::Deserialize;
use serde_json::Value;

/// The keys and values of one reply.
#[derive(Debug, Default)]
pub(super) struct Reply(pub BTreeMap<String, String>);

impl Reply {
    /// The script sends an empty value for a fact that does not exist.
    pub fn get(&self, key: &str) -> Option<String> {
        self.0.get(key).filter(|value| !value.is_empty()).cloned()
    }

    pub fn file(&self, key: &str) -> Option<String> {
        let bytes = BASE64_STANDARD.decode(self.get(key)?).ok()?;
        Some(String::from_utf8_lossy(&bytes).into_owned())
    }
}

/// The state of a host at login.
#[derive(Debug, Clone, Default)]
pub struct Facts {
    /// The host name up to the first dot.
    pub hostname: String,
    /// /etc/machine-id.
    pub machine_id: Option<String>,
    /// Debian's name of the architecture; `None` on a host without dpkg.
    pub architecture: Option<String>,
    /// The version of the agent's package, if it is completely installed.
    pub agent_version: Option<String>,
    /// Whether the agent's unit is active.
    pub agent_runs: bool,
    /// The version of the server's package that the host keeps for a replacement of the server.
    pub spare_version: Option<String>,
    /// Whether corosync-qnetd is installed.
    pub has_qnetd: bool,
    /// Whether corosync is installed without corosync-qdevice.
    pub lacks_qdevice: bool,
    /// /etc/pve/corosync.conf, or the copy in /etc/corosync if pmxcfs does not work.
    pub conf: Option<String>,
    /// /etc/pve/.members, which pmxcfs generates.
    pub members: Value,
    /// The IDs of the guests in its /etc/pve.
    pub guests: Vec<String>,
    /// The IDs of the guests whose process runs on it.
    pub running_guests: Vec<String>,
    /// Its addresses, apart from loopback and link-local ones.
    pub addresses: Vec<IpNet>,
    /// Its network interfaces that are no port of a bridge or bond. Empty if they are unknown.
    pub interfaces: Vec<String>,
    /// Where the host is enrolled.
    pub enrolment: Option<Enrolled>,
    /// The file with the last spec that was met, as the agent of a server on a node keeps it. It is
    /// empty if it cannot be read.
    pub last_spec: Option<String>,
}

/// The keys of a bootstrap file that name its `PveHost`.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Enrolled {
    pub server: String,
    tls_server_name: Option<String>,
    pub namespace: String,
    pub host: HostName,
}

impl Enrolled {
    /// Whether its server runs on a node, so that another server may replace it.
    pub fn has_server_on_node(&self) -> bool {
        self.tls_server_name.as_deref() == Some(NODE_SERVER_NAME)
    }
}

/// The result of a host's attempt to connect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    Connected,
    /// `source` is the host's address on the route, if it has a route.
    Failed {
        source: Option<IpAddr>,
    },
}

/// Output or a question of a command on the host.
#[derive(Debug, Deserialize)]
pub struct Prompt {
    pub text: String,
    /// `None` for output. A question without options takes yes or no.
    pub options: Option<Vec<String>>,
}

/// The two files that the nodes need for an external QNetd, in Base64.
pub struct QnetdCertificates {
    pub authority: String,
    pub bundle: String,
}

impl Facts {
    pub(super) fn of(reply: &Reply) -> Self {
        let hostname = reply.get("hostname").unwrap_or_default();
        let json = |key| reply.file(key).and_then(|text| serde_json::from_str(&text).ok());
        let guests: Value = json("guests").unwrap_or_default();
        let running = reply.get("running").unwrap_or_default();
        let addresses = reply.get("addresses").unwrap_or_default();
        let interfaces = reply.get("interfaces").unwrap_or_default();
        Self {
            interfaces: interfaces.split_whitespace().map(str::to_owned).collect(),
            guests: guests["ids"]
                .as_object()
                .into_iter()
                .flatten()
                .map(|(id, _)| id.clone())
                .collect(),
            running_guests: running.split_whitespace().map(str::to_owned).collect(),
            addresses: addresses.split(' ').filter_map(|text| text.parse().ok()).collect(),
            hostname: hostname.split('.').next().unwrap_or_default().to_owned(),
            machine_id: reply.get("machine-id"),
            architecture: reply.get("architecture"),
            agent_version: reply.get("agent"),
            agent_runs: reply.get("agent-state").as_deref() == Some("active"),
            spare_version: reply.get("spare"),
            has_qnetd: reply.get("qnetd").is_some(),
            lacks_qdevice: reply.get("corosync").is_some() && reply.get("qdevice").is_none(),
            conf: reply.file("conf").or_else(|| reply.file("own-conf")),
            last_spec: reply
                .get("has-last-spec")
                .map(|_| reply.file("last-spec").unwrap_or_default()),
            members: json("members").unwrap_or_default(),
            enrolment: reply.file("enrolment").and_then(|text| pvecm_crds::yaml::read(&text).ok()),
        }
    }

    /// Whether pmxcfs has a node in its membership.
    pub fn sees(&self, node: &str) -> bool {
        self.members["nodelist"][node]["online"] == 1
    }

    /// The address that a node's name resolves to on that node, which is its management address.
    pub fn address_of(&self, node: &str) -> Option<IpAddr> {
        self.members["nodelist"][node]["ip"].as_str()?.parse().ok()
    }
}

/// An uploaded package, as the host's dpkg reads it.
#[derive(Debug, Clone)]
pub struct Upload {
    pub name: String,
    pub version: String,
    pub architecture: String,
    pub installed: Installed,
}

/// The installed agent, compared with a package.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Installed {
    Missing,
    /// An older version, or another build of the same version.
    Outdated,
    Same,
    Newer,
}

impl Upload {
    pub(super) fn of(reply: &Reply) -> Self {
        Self {
            name: reply.get("name").unwrap_or_default(),
            version: reply.get("version").unwrap_or_default(),
            architecture: reply.get("architecture").unwrap_or_default(),
            installed: match reply.get("installed").as_deref() {
                Some("outdated") => Installed::Outdated,
                Some("same") => Installed::Same,
                Some("newer") => Installed::Newer,
                _ => Installed::Missing,
            },
        }
    }
}
