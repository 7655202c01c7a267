//! Asks what has happened to each missing node, and prepares its return or its removal. The operator
//! then plans the changes.

use std::time::Duration;

use anyhow::Context as _;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};
use pvecm_core::health::Code;
use pvecm_core::situation::removed_nodes::leftover_guests;
use pvecm_crds::condition::kind;
use pvecm_crds::host::AbsenceKind;
use pvecm_crds::{PveChange, PveClusterSpec, PveHost};

use super::reinstalled::{Flags, Setup};
use crate::commands::external_qnetd::keep_certificate;
use crate::commands::host::absence::{self, POWER_OFF, Statement};
use crate::commands::host_spec;
use crate::commands::members::{with, without};
use crate::commands::recover::{self, WITNESS_AWAY_FOR};
use crate::commands::takeover::Takeovers;
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::dialogue::ownership::foreign_managers;
use crate::dialogue::{user, wait};
use crate::exit::refuse;
use crate::output;
use crate::provision::HEARTBEAT_EXPIRES_WITHIN;
use crate::source::live::{self, ClusterSnapshot, is_connected, node_name};

const ANSWERS: [&str; 3] = ["it will return", "it was reinstalled", "it is gone"];
const RECOVERED_WITHIN: Duration = Duration::from_secs(120);
const RETURNS_WITHIN: Duration = Duration::from_mins(15);
const GONE: &str = "gone, as confirmed in `repair`";
const AGAIN: &str = "run `kubectl pvecm repair` again";

/// The missing nodes, by what the administrator has said about them.
#[derive(Debug, Default)]
pub struct Missing {
    pub returning: Vec<PveHost>,
    pub reinstalled: Vec<PveHost>,
    pub gone: Vec<PveHost>,
    /// A further node is missing.
    has_unexplained: bool,
}

impl Missing {
    /// Asks for each node, unless a flag names one. An offline node is usually just off, so `--yes`
    /// alone decides nothing.
    pub async fn ask(
        editor: &Editor,
        snapshot: &ClusterSnapshot,
        named: Option<&str>,
        is_agreed: bool,
    ) -> anyhow::Result<Self> {
        let api = Api::namespaced(editor.client.clone(), &editor.namespace);
        let all = live::list(&api, &ListParams::default()).await?;
        Self::sort(candidates(snapshot, all, named), named, is_agreed)
    }

    fn sort(hosts: Vec<PveHost>, named: Option<&str>, is_agreed: bool) -> anyhow::Result<Self> {
        let mut missing = Self::default();
        for host in hosts {
            let node = node_name(&host);
            let answer = match named {
                Some(named) => (named == node).then_some(1),
                None if is_agreed => None,
                None => {
                    let question = format!("{node} is missing. What has happened to it?");
                    user::choose(&question, &ANSWERS.map(str::to_owned))?
                }
            };
            match answer {
                Some(0) => missing.returning.push(host),
                Some(1) => missing.reinstalled.push(host),
                Some(_) => missing.gone.push(host),
                None => missing.has_unexplained = true,
            }
        }
        if let Some(node) = named.filter(|_| missing.reinstalled.is_empty()) {
            refuse!("{node} is not an offline node of this cluster; check --reinstalled");
        }
        Ok(missing)
    }

    /// Does all that comes before the operator's changes.
    pub async fn prepare(
        &self,
        editor: &Editor,
        flags: &Flags,
        is_agreed: bool,
        connection: &Connection,
    ) -> anyhow::Result<()> {
        let mut setup = Box::pin(self.verify(editor, flags, connection)).await?;
        let has_losses = !self.gone.is_empty() || !self.reinstalled.is_empty();
        if !self.reinstalled.is_empty() {
            Box::pin(keep_certificate(editor)).await?;
        }
        if has_losses && !has_quorum(&editor.snapshot().await?) {
            Box::pin(self.regain_quorum(editor, &mut setup, is_agreed)).await?;
        }
        Box::pin(self.recover_guests(editor)).await?;
        Box::pin(setup.run(&editor.snapshot().await?, is_agreed, connection)).await?;
        Box::pin(self.edit_spec(editor)).await
    }

    /// Makes sure of the answers before anything is changed.
    async fn verify(
        &self,
        editor: &Editor,
        flags: &Flags,
        connection: &Connection,
    ) -> anyhow::Result<Setup> {
        for host in &self.gone {
            Box::pin(confirm_off(editor, host)).await?;
        }
        Box::pin(Setup::log_in(&self.reinstalled, flags, connection)).await
    }

    async fn recover_guests(&self, editor: &Editor) -> anyhow::Result<()> {
        declare_dead(editor, &self.gone, GONE).await?;
        for host in &self.gone {
            let takeovers = Box::pin(Takeovers::read(editor, host)).await?;
            Box::pin(takeovers.for_good(false)).await?;
        }
        for host in &self.returning {
            Box::pin(offer_guests(editor, host)).await?;
        }
        Ok(())
    }

    /// Waits for the nodes that return, or else removes all missing ones. A reinstalled node then joins
    /// under a new node ID.
    async fn regain_quorum(
        &self,
        editor: &Editor,
        setup: &mut Setup,
        is_agreed: bool,
    ) -> anyhow::Result<()> {
        if self.has_unexplained {
            refuse!("{} has no quorum, and a further node is missing; {AGAIN}", editor.name);
        }
        if let Some(node) = self.returning.first().map(node_name) {
            output::say(format!(
                "Switch {node} on, because quorum needs it. Ctrl-C ends the wait."
            ))?;
        } else {
            Box::pin(excuse_witness(editor)).await?;
            setup.stop_agents().await?;
            declare_dead(editor, &self.reinstalled, "reinstalled").await?;
            declare_dead(editor, &self.gone, GONE).await?;
            Box::pin(remove_dead_nodes(editor, is_agreed)).await?;
        }
        let snapshot =
            wait::until("quorum", RETURNS_WITHIN, || editor.snapshot(), has_quorum).await?;
        if !has_quorum(&snapshot) {
            refuse!("{} has no quorum; {AGAIN}", editor.name);
        }
        Ok(())
    }

    /// Makes the spec and the declarations say what the administrator has said.
    async fn edit_spec(&self, editor: &Editor) -> anyhow::Result<()> {
        let staying = || self.returning.iter().chain(&self.reinstalled);
        for host in staying() {
            let now =
                host_spec::read(editor, &host.name_any()).await?.context("the host was removed")?;
            let is_back = self.reinstalled.iter().any(|it| it.name_any() == now.name_any());
            if absence::is_dead(&now) || is_back && now.spec.absence.is_some() {
                absence::withdraw(editor, &now).await?;
            }
        }
        let snapshot = editor.snapshot().await?;
        let mut edited = snapshot.cluster.spec.clone();
        self.gone.iter().for_each(|host| without(&mut edited, &node_name(host)));
        let spec = &snapshot.cluster.spec;
        for host in
            staying().filter(|host| spec.nodes.iter().all(|it| it.host() != host.name_any()))
        {
            with(&mut edited, host, None)?;
        }
        if edited == snapshot.cluster.spec {
            return Ok(());
        }
        if let Some(manager) = foreign_managers(&snapshot.cluster).first() {
            let names: Vec<_> = edited.nodes.iter().map(|node| node.name.as_str()).collect();
            return output::say(format!(
                "{manager} manages the spec, so make its `nodes` list {} there",
                names.join(", ")
            ));
        }
        let edit = |spec: &mut PveClusterSpec| {
            *spec = edited;
            Ok(())
        };
        Box::pin(editor.store_disarming(&snapshot, edit)).await
    }
}

/// The hosts of the nodes that do not run as members, and of dead nodes that have left something behind.
fn candidates(snapshot: &ClusterSnapshot, all: Vec<PveHost>, named: Option<&str>) -> Vec<PveHost> {
    let observed = snapshot.observed();
    let nodes = snapshot.cluster.reported().map_or(&[][..], |status| &status.nodes);
    // The heartbeat of a node that has just failed has not expired yet.
    let runs = |host: &PveHost| {
        let is_absent =
            [Code::NodeOffline, Code::NodeNotConnected].map(|it| has_problem(snapshot, it, host));
        is_connected(host) && host.has_corosync_conf() && is_absent == [false; 2]
    };
    if !snapshot.hosts.values().any(runs) {
        return Vec::new();
    }
    let is_missing = |host: &PveHost| {
        let name = node_name(host);
        let is_ours = snapshot.hosts.values().any(|it| it.name_any() == host.name_any());
        let mut listed = nodes.iter().filter(|node| is_ours && node.node_id.is_some());
        if let Some(node) = listed.find(|node| node.name == name) {
            return !node.online && (!runs(host) || named == Some(&name));
        }
        let is_wanted = snapshot.cluster.spec.nodes.iter().any(|it| it.host() == host.name_any());
        absence::is_dead(host) && (is_wanted || leftover_guests(&observed, &name) > 0)
    };
    all.into_iter().filter(is_missing).collect()
}

fn has_problem(snapshot: &ClusterSnapshot, code: Code, host: &PveHost) -> bool {
    let mut problems = snapshot.cluster.reported().into_iter().flat_map(|status| &status.problems);
    problems.any(|it| it.code == code.name() && it.node == Some(node_name(host)))
}

fn has_quorum(snapshot: &ClusterSnapshot) -> bool {
    let mut conditions = snapshot.cluster.reported().into_iter().flat_map(|it| &it.conditions);
    conditions.any(|it| it.type_ == kind::QUORATE && it.status == "True")
}

/// A machine that is only cut off looks like one that is off, so the administrator has to know.
async fn confirm_off(editor: &Editor, host: &PveHost) -> anyhow::Result<()> {
    let node = node_name(host);
    if has_problem(&editor.snapshot().await?, Code::NodeNotConnected, host) {
        refuse!(
            "{node} answers on the network, so it may run guests; power it off, wait a minute, and {AGAIN}"
        );
    }
    let question = format!(
        "If {node} is only cut off, guests can run twice. Check that its power is off, and type {node}"
    );
    if user::confirm_by_word(&question, &node)? != Some(true) {
        refuse!("not confirmed; nothing was changed");
    }
    await_silence(editor, host).await
}

async fn await_silence(editor: &Editor, host: &PveHost) -> anyhow::Result<()> {
    let name = host.name_any();
    let awaited = format!("the last heartbeat of {name} to expire");
    let is_silent = |host: &Option<PveHost>| !host.as_ref().is_some_and(is_connected);
    let read = || host_spec::read(editor, &name);
    if !is_silent(&wait::until(&awaited, HEARTBEAT_EXPIRES_WITHIN, read, is_silent).await?) {
        refuse!("{name} is not off: its agent is connected; {POWER_OFF}");
    }
    Ok(())
}

async fn declare_dead(editor: &Editor, hosts: &[PveHost], because: &str) -> anyhow::Result<()> {
    for host in hosts {
        await_silence(editor, host).await?;
        if !host_spec::read(editor, &host.name_any()).await?.as_ref().is_some_and(absence::is_dead)
        {
            let dead =
                Statement { kind: AbsenceKind::Dead, because: because.to_owned(), holds: None };
            absence::declare(editor, host, dead).await?;
        }
    }
    Ok(())
}

/// A witness that does not report may be voting for the missing nodes.
async fn excuse_witness(editor: &Editor) -> anyhow::Result<()> {
    let witness = editor.snapshot().await?.witness.map(|(host, _)| host);
    let Some(host) = witness.filter(|it| !is_connected(it) && it.spec.absence.is_none()) else {
        return Ok(());
    };
    Box::pin(confirm_off(editor, &host)).await?;
    let because = "off, as confirmed in `repair`".to_owned();
    let away = Statement { kind: AbsenceKind::Away, because, holds: Some(WITNESS_AWAY_FOR) };
    absence::declare(editor, &host, away).await
}

async fn remove_dead_nodes(editor: &Editor, is_agreed: bool) -> anyhow::Result<()> {
    let confirm = |change: &PveChange| {
        user::require_consent(is_agreed, &format!("Approve {}?", change.name_any()))
    };
    let change = Box::pin(recover::approve_plan(editor, RECOVERED_WITHIN, confirm)).await?;
    Box::pin(recover::await_success(editor, RECOVERED_WITHIN, &change, AGAIN)).await.map(drop)
}

/// Offers to start the guests of a node that will return elsewhere. That needs quorum.
async fn offer_guests(editor: &Editor, host: &PveHost) -> anyhow::Result<()> {
    let snapshot = editor.snapshot().await?;
    if !has_quorum(&snapshot) || has_problem(&snapshot, Code::NodeNotConnected, host) {
        return Ok(());
    }
    let mut takeovers = Box::pin(Takeovers::read(editor, host)).await?;
    if takeovers.choose_for_now()? {
        Box::pin(confirm_off(editor, host)).await?;
        Box::pin(takeovers.carry_out(false)).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;
    use crate::dialogue::user::tests::replying;
    use crate::fake;

    /// n1 is online. n2 is only cut off, n3 does not report, and n4 reports no corosync.conf. n5 was
    /// removed as dead, and is still in the spec.
    fn snapshot() -> ClusterSnapshot {
        let mut cluster = fake::cluster();
        let mut nodes = Vec::new();
        let mut hosts = Vec::new();
        for id in 1..=5 {
            let name = format!("n{id}");
            nodes.push(json!({"name": name, "nodeId": (id < 5).then_some(id), "online": id == 1}));
            let absence = (id == 5).then(|| json!({"kind": "Dead", "because": "off"}));
            let mut host: PveHost = from_value(json!({
                "metadata": {"name": name}, "spec": {"absence": absence},
                "status": {"files": {}, "conditions": [{
                    "type": "Connected", "status": if id == 3 || id == 5 { "False" } else { "True" },
                    "reason": "Lease", "message": "", "lastTransitionTime": "1970-01-01T00:00:00Z",
                }]},
            }))
            .unwrap();
            let files = host.status.as_mut().unwrap().files.as_mut().unwrap();
            files.disk = (id != 4).then(Default::default);
            hosts.push((name.parse().unwrap(), host));
        }
        cluster["spec"]["nodes"] = nodes.iter().map(|node| json!({"name": node["name"]})).collect();
        cluster["status"] = json!({"nodes": nodes});
        let cluster = from_value(cluster).unwrap();
        let hosts = hosts.into_iter().collect();
        ClusterSnapshot { cluster, hosts, witness: None, changes: Vec::new() }
    }

    #[tokio::test]
    async fn each_missing_node_is_asked_about_whatever_was_declared() {
        let snapshot = snapshot();
        let sorted = async |named, is_agreed, replies| {
            let hosts = candidates(&snapshot, snapshot.hosts.values().cloned().collect(), named);
            let (missing, _) =
                replying(replies, async { Missing::sort(hosts, named, is_agreed) }).await;
            let names =
                |hosts: Vec<PveHost>| hosts.iter().map(node_name).collect::<Vec<_>>().join(" ");
            missing.map(|it| [it.returning, it.reinstalled, it.gone].map(names))
        };
        assert_eq!(sorted(None, false, &["1", "3", "2"][..]).await.unwrap(), ["n3", "n5", "n4"]);
        assert_eq!(sorted(None, false, &["y"; 3]).await.unwrap(), [""; 3]);
        assert_eq!(sorted(None, true, &["3"; 3]).await.unwrap(), [""; 3]);
        assert_eq!(sorted(Some("n5"), true, &[]).await.unwrap(), ["", "n5", ""]);
        assert!(sorted(Some("n1"), true, &[]).await.is_err());
    }
}
