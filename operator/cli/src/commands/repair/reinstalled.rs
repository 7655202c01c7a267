//! Prepares a reinstalled node over SSH: the agent, its saved files, and the enrolment. The operator
//! then plans its return.

use anyhow::{Context as _, ensure};
use pvecm_core::ids::NodeName;
use pvecm_crds::PveHost;

use crate::commands::host::upgrade::log_in;
use crate::connection::Connection;
use crate::dialogue::user;
use crate::exit::refuse;
use crate::output::{self, interruption};
use crate::provision::enrolment::{Settings, SettingsArgs};
use crate::provision::ssh::{Destination, Session};
use crate::provision::{
    Enroller, Failures, HostError, Inventory, Package, PackageArg, host_files, missing_rules,
    progress, remark,
};
use crate::source::live::{ClusterSnapshot, is_connected, management_address, node_name};

/// The flags for a reinstalled node.
#[derive(Debug, clap::Args)]
pub struct Flags {
    /// This node was reinstalled: restore its network and other files over SSH, and enrol it.
    #[arg(long, value_name = "NODE", conflicts_with = "standalone")]
    reinstalled: Option<String>,
    #[command(flatten)]
    package: PackageArg,
    #[command(flatten)]
    settings: SettingsArgs,
}

impl Flags {
    /// Reads the files for a node that the flag names, so that a wrong one is refused before any request.
    /// Other repairs need neither of them.
    pub fn read_if_named(
        &self,
        connection: &Connection,
    ) -> anyhow::Result<Option<(Package, Settings)>> {
        self.reinstalled.as_ref().map(|_| self.read(connection)).transpose()
    }

    fn read(&self, connection: &Connection) -> anyhow::Result<(Package, Settings)> {
        Ok((self.package.read()?, self.settings.resolve(connection)?))
    }
}

/// Prepares the nodes that the user calls reinstalled.
pub async fn prepare(
    flags: &Flags,
    files: Option<(Package, Settings)>,
    is_agreed: bool,
    snapshot: &ClusterSnapshot,
    connection: &Connection,
) -> anyhow::Result<()> {
    let hosts = select(flags.reinstalled.as_deref(), is_agreed, snapshot)?;
    if hosts.is_empty() {
        return Ok(());
    }
    let (package, settings) = &files.map_or_else(|| flags.read(connection), Ok)?;
    let inventory = &Inventory::read(connection).await?;
    let enroller =
        Enroller { inventory, settings, package, witness: false, renew: false, replaces: true };
    enroller.check_settings().await?;
    interruption::leaves("a network that is not confirmed rolls back; run the command again");
    for host in hosts {
        let node = node_name(host);
        let mut session = open(host).await.with_context(|| format!("cannot set up {node}"))?;
        // The files come first, because the host may need their network to reach the server.
        if let Some(saved) = Box::pin(saved_files(snapshot, &node)).await {
            host_files::offer(&mut session, package, &saved, is_agreed).await?;
        } else {
            remark(&node, "no other node has provided its saved files");
            user::require_consent(is_agreed, &format!("Enrol {node} with its present network?"))?;
        }
        Box::pin(enrol(&enroller, session, is_agreed)).await?;
    }
    Ok(())
}

/// The hosts of the nodes in the nodelist that are online, or of those that are not.
fn hosts(snapshot: &ClusterSnapshot, online: bool) -> Vec<&PveHost> {
    let nodes = snapshot.cluster.status.iter().flat_map(|status| &status.nodes);
    let nodes = nodes.filter(|node| node.node_id.is_some() && node.online == online);
    nodes.filter_map(|node| snapshot.hosts.values().find(|it| node_name(it) == node.name)).collect()
}

/// An offline node is usually just off, so `--yes` alone logs in nowhere.
fn select<'a>(
    named: Option<&str>,
    is_agreed: bool,
    snapshot: &'a ClusterSnapshot,
) -> anyhow::Result<Vec<&'a PveHost>> {
    let mut offline = hosts(snapshot, false);
    if let Some(node) = named {
        offline.retain(|host| node_name(host) == node);
        if offline.is_empty() {
            refuse!("{node} is not an offline node of this cluster; check --reinstalled");
        }
        return Ok(offline);
    }
    let mut selected = Vec::new();
    if is_agreed || hosts(snapshot, true).is_empty() {
        return Ok(selected);
    }
    for host in offline.into_iter().filter(|host| host.spec.absence.is_none()) {
        let files = host.status.as_ref().and_then(|status| status.files.as_ref());
        let has_cluster = files.is_some_and(|it| it.disk.is_some() || it.pmxcfs.is_some());
        if is_connected(host) && has_cluster {
            continue;
        }
        let node = node_name(host);
        let question =
            format!("{node} is offline. Was it reinstalled, and should it be set up over SSH?");
        if user::confirm(&question)? == Some(true) {
            selected.push(host);
        }
    }
    Ok(selected)
}

async fn open(host: &PveHost) -> anyhow::Result<Session> {
    let node = node_name(host);
    progress(&node, "logging in");
    let address = management_address(host).and_then(|it| Destination::root_at(it).ok());
    let session = Session::open_reinstalled(&Destination::root_at(&node)?, address).await?;
    let found = &session.facts.hostname;
    ensure!(
        *found == node,
        "the login reached {found}; install the node with its old name and address"
    );
    ensure!(
        session.facts.conf.is_none(),
        "it has a corosync.conf, so it was not reinstalled; run `pvecm-agent doctor` there"
    );
    Ok(session)
}

/// Fetches a node's document from the first member that has it.
async fn saved_files(snapshot: &ClusterSnapshot, node: &str) -> Option<Vec<u8>> {
    let node: NodeName = node.parse().ok()?;
    for member in hosts(snapshot, true) {
        progress(node_name(member), format!("reading the saved files of {node}"));
        let read =
            async { Ok::<_, HostError>(log_in(member).await?.saved_host_files(&node).await?) };
        match read.await {
            Ok(None) => {}
            Ok(saved) => return saved,
            Err(error) => remark(node_name(member), error),
        }
    }
    None
}

async fn enrol(enroller: &Enroller<'_>, session: Session, is_agreed: bool) -> anyhow::Result<()> {
    let mut failures = Failures::default();
    let checked = enroller.check(vec![session], &mut failures).await;
    failures.require_none("fix the cause and run the command again")?;
    for rule in missing_rules(&checked) {
        output::note(format!("firewall: {}", rule.step()));
        user::require_consent(is_agreed, "Add this rule?")?;
    }
    enroller.run(checked).await
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;
    use crate::dialogue::user::tests::replying;
    use crate::fake;

    /// n1 is online. n2 is only cut off, n3 does not report, and n4 reports no corosync.conf.
    fn snapshot() -> ClusterSnapshot {
        let mut cluster = fake::cluster();
        let mut nodes = Vec::new();
        let mut hosts = Vec::new();
        for id in 1..=4 {
            let name = format!("n{id}");
            nodes.push(json!({"name": name, "nodeId": id, "online": id == 1}));
            let mut host: PveHost = from_value(json!({"metadata": {"name": name}, "spec": {},
                "status": {"files": {}, "conditions": [{
                    "type": "Connected", "status": if id == 3 { "False" } else { "True" },
                    "reason": "Lease", "message": "", "lastTransitionTime": "1970-01-01T00:00:00Z",
                }]},
            }))
            .unwrap();
            let files = host.status.as_mut().unwrap().files.as_mut().unwrap();
            files.disk = (id < 4).then(Default::default);
            hosts.push((name.parse().unwrap(), host));
        }
        cluster["status"] = json!({"nodes": nodes});
        let cluster = from_value(cluster).unwrap();
        let hosts = hosts.into_iter().collect();
        ClusterSnapshot { cluster, hosts, witness: None, changes: Vec::new() }
    }

    #[tokio::test]
    async fn only_an_offline_node_that_the_user_names_or_confirms_is_set_up() {
        let snapshot = snapshot();
        let selected = async |named, is_agreed, replies| {
            let (hosts, _) = replying(replies, async { select(named, is_agreed, &snapshot) }).await;
            hosts.map(|hosts| hosts.into_iter().map(node_name).collect::<Vec<_>>().join(" "))
        };
        assert_eq!(selected(None, false, &["y"; 4][..]).await.unwrap(), "n3 n4");
        assert_eq!(selected(None, false, &["n"]).await.unwrap(), "");
        assert_eq!(selected(None, true, &["y"]).await.unwrap(), "");
        assert_eq!(selected(Some("n3"), true, &[]).await.unwrap(), "n3");
        assert!(selected(Some("n1"), true, &[]).await.is_err());
    }
}
