//! Finds the nodes of a cluster from one of them, and logs in to all.

use pvecm_core::conf::{Config, Node, with_braces_restored};
use pvecm_core::plan::adopt::read_alone;

use crate::provision::ssh::{Destination, Facts, Session, SshError};
use crate::provision::{Failures, HostError, progress, remark};

/// Why a node keeps its cluster from being adopted.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    #[error(transparent)]
    Host(#[from] HostError),
    #[error(
        "it has no corosync.conf, so it is not in a cluster; to create a cluster, \
         start with `kubectl pvecm host enrol --ssh HOST...`"
    )]
    NoCluster,
    #[error("its cluster cannot be adopted: {0}")]
    Refused(String),
    #[error("it is not in the nodelist of the cluster {0}; name only nodes of one cluster")]
    NotListed(String),
    #[error("it is not in the same cluster as {0}; check that the login reaches the right machine")]
    OtherCluster(String),
}

/// A cluster as the first node describes it.
#[derive(Debug)]
pub struct Cluster {
    pub config: Config,
    first: Facts,
}

impl Cluster {
    /// Reads a node's corosync.conf. Refuses one that `import` would refuse later.
    pub fn of(first: &Facts) -> Result<Self, NodeError> {
        let text = first.conf.as_deref().ok_or(NodeError::NoCluster)?;
        // `repair` restores a brace that keeps corosync from starting.
        let restored = with_braces_restored(text);
        let text = restored.as_deref().unwrap_or(text);
        let refusals = read_alone(text).into_iter().filter(|finding| finding.kind.refuses());
        let refusals: Vec<_> = refusals.map(|finding| finding.sentence).collect();
        if !refusals.is_empty() {
            return Err(NodeError::Refused(refusals.join("; ")));
        }
        let config = Config::parse(text).map_err(|error| NodeError::Refused(error.to_string()))?;
        Ok(Self { config, first: first.clone() })
    }

    /// Logs in to the nodes that have no session yet, and returns the sessions in the order of the
    /// nodelist. A node that is off is left out, so that the agents of the others can report why.
    pub async fn log_in(&self, mut given: Vec<Session>, failures: &mut Failures) -> Vec<Session> {
        let mut sessions = Vec::new();
        for node in &self.config.nodes {
            let at = given.iter().position(|session| session.facts.hostname == node.name.as_str());
            let session = match at {
                Some(at) => Ok(given.remove(at)),
                None => self.open(node).await,
            };
            match session {
                Err(HostError::Ssh(error @ SshError::Unreachable { .. }))
                    if !self.first.sees(node.name.as_str()) =>
                {
                    remark(&node.name, format!("left out: {error}"));
                }
                session => {
                    let session = session.map_err(NodeError::from);
                    let checked = session.and_then(|it| self.check(&it.facts).map(|()| it));
                    sessions.extend(failures.record(&node.name, checked));
                }
            }
            given.retain(|session| session.facts.hostname != node.name.as_str());
        }
        for stranger in given {
            let error = NodeError::NotListed(self.config.cluster_name.to_string());
            failures.record(&stranger.facts.hostname, Err::<(), _>(error));
        }
        sessions
    }

    async fn open(&self, node: &Node) -> Result<Session, HostError> {
        progress(&node.name, "logging in");
        let name = Destination::root_at(node.name.as_str()).map_err(anyhow::Error::new)?;
        let session = Session::open_named(&name, self.address(node)).await?;
        if session.facts.hostname != node.name.as_str() {
            return Err(HostError::WrongMachine(session.facts.hostname));
        }
        Ok(session)
    }

    /// The management address. corosync's links are often not routed, so they come second.
    fn address(&self, node: &Node) -> Option<Destination> {
        let management = self.first.address_of(node.name.as_str()).map(|ip| ip.to_string());
        Destination::root_at(management.as_ref().or(node.addresses.values().next())?).ok()
    }

    /// The files may differ, and a reinstalled node has none. The agents then report that.
    fn check(&self, facts: &Facts) -> Result<(), NodeError> {
        let name = |text: &String| Config::parse(text).map(|it| it.cluster_name);
        match facts.conf.as_ref().map(name) {
            Some(Ok(name)) if name != self.config.cluster_name => {
                Err(NodeError::OtherCluster(self.first.hostname.clone()))
            }
            Some(_) | None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const CONF: &str = include_str!("../../../tests/offline/samples/corosync.conf");

    fn node(conf: &str) -> Facts {
        let members = json!({"cluster": {"quorate": 1}, "nodelist": {"n2": {"ip": "192.0.2.2"}}});
        Facts { hostname: "n1".into(), conf: Some(conf.into()), members, ..Facts::default() }
    }

    #[test]
    fn a_standalone_host_and_a_corosync_2_file_are_refused_before_any_other_login() {
        assert!(matches!(Cluster::of(&Facts::default()), Err(NodeError::NoCluster)));
        let old = node(include_str!("../../../tests/offline/samples/ring-pair.conf"));
        let error = Cluster::of(&old).unwrap_err().to_string();
        assert!(error.contains("kubectl pvecm conf convert"), "{error}");
    }

    #[test]
    fn the_management_address_is_preferred_to_a_link() {
        let cluster = Cluster::of(&node(CONF)).unwrap();
        let address = |at: usize| cluster.address(&cluster.config.nodes[at]).unwrap().to_string();
        assert_eq!([address(1), address(2)], ["root@192.0.2.2", "root@10.0.0.3"]);
    }

    #[test]
    fn a_node_needs_the_same_cluster_name_but_neither_quorum_nor_the_same_file() {
        let cluster = Cluster::of(&node(CONF)).unwrap();
        let edited = node(&CONF.replace("10.0.0.", "10.9.0."));
        cluster.check(&Facts { members: json!({"cluster": {"quorate": 0}}), ..edited }).unwrap();
        cluster.check(&Facts::default()).unwrap();
        let other = node(&CONF.replace("cluster_name: ", "cluster_name: x"));
        assert!(matches!(cluster.check(&other), Err(NodeError::OtherCluster(_))));
    }
}
