//! `kubectl pvecm host dead|away|back`: declares in `spec.absence` that a host is powered off.

use anyhow::Context as _;
use jiff::{SignedDuration, Timestamp};
use kube::api::Patch;
use kube::{Api, Client, ResourceExt as _};
use pvecm_crds::PveHost;
use pvecm_crds::decode::{self, Decoded};
use pvecm_crds::host::{AbsenceKind, Role};
use serde_json::{Value, json};

use crate::connection::Connection;
use crate::connection::field_owner::{own_patch, owner};
use crate::dialogue::editor::Editor;
use crate::dialogue::wait;
use crate::exit::{Verdict, refuse};
use crate::output::{self, Text, show};
use crate::source::live::{self, is_connected, node_name};

/// The advice for a host that is about to be declared dead, but whose agent is still connected.
pub const POWER_OFF: &str = "power the machine off first, then wait about two minutes for its \
                             last heartbeat to expire";

/// What it means that a member is declared away.
pub const AWAY_EFFECT: &str = "It stays a member. Once no other node can reach it, changes to links, timing, \
             logging and datacenter.cfg proceed without it. All other changes wait for it.";

/// A declaration that a host is powered off.
#[derive(Debug, Clone)]
pub struct Statement {
    /// Whether the host will return.
    pub kind: AbsenceKind,
    /// How the administrator knows.
    pub because: String,
    /// How long it is valid. `None`: until it is withdrawn.
    pub holds: Option<SignedDuration>,
}

/// Declares that a host is powered off or, if no declaration is given, withdraws the current one.
pub async fn run(
    name: &str,
    statement: Option<Statement>,
    connection: &Connection,
) -> anyhow::Result<Verdict> {
    let (client, namespace) = connection.connect().await?;
    let name = live::host_name(&client, &namespace, name).await?;
    set(&client, &namespace, &name, statement, Timestamp::now()).await.map(|()| Verdict::Fine)
}

pub fn is_dead(host: &PveHost) -> bool {
    host.spec.absence.as_ref().is_some_and(|stated| stated.kind == AbsenceKind::Dead)
}

/// Declares a host dead or away, as a step of another command.
pub async fn declare(editor: &Editor, host: &PveHost, statement: Statement) -> anyhow::Result<()> {
    let Editor { client, namespace, .. } = editor;
    let name = host.name_any();
    output::briefly(true, set(client, namespace, &name, Some(statement), Timestamp::now())).await
}

pub async fn withdraw(editor: &Editor, host: &PveHost) -> anyhow::Result<()> {
    set(&editor.client, &editor.namespace, &host.name_any(), None, Timestamp::now()).await
}

/// Like [`run`], with an existing client.
pub async fn set(
    client: &Client,
    namespace: &str,
    name: &str,
    statement: Option<Statement>,
    now: Timestamp,
) -> anyhow::Result<()> {
    let api: Api<Decoded<PveHost>> = Api::namespaced(client.clone(), namespace);
    wait::without_conflict(|| try_once(&api, name, statement.as_ref(), now)).await
}

async fn try_once(
    api: &Api<Decoded<PveHost>>,
    name: &str,
    statement: Option<&Statement>,
    now: Timestamp,
) -> anyhow::Result<()> {
    let host = api.get(name).await.with_context(|| format!("cannot read the host {name}"))?;
    let host = host.or_partial();
    // `host back` does not need the host's state, and it also removes a declaration that cannot be
    // decoded.
    if statement.is_some() {
        decode::check(&host)?;
    }
    if let Some(owner) = owner(&host, &["spec", "absence"]) {
        refuse!(
            "`spec.absence` of {name} is managed by {owner}, which would revert it; change it there"
        );
    }
    let is_dead = statement.is_some_and(|stated| stated.kind == AbsenceKind::Dead);
    if is_dead && is_connected(&host) {
        refuse!("{name} is not dead: its agent is connected; {POWER_OFF}");
    }
    let absence = statement.map_or(Ok(Value::Null), |stated| absence(stated, now))?;
    // The write fails if the object has changed since the checks above.
    let patch = json!({
        "metadata": {"resourceVersion": host.resource_version()}, "spec": {"absence": absence},
    });
    let applied = api.patch(name, &own_patch(), &Patch::Merge(&patch)).await;
    applied.with_context(|| format!("cannot set `spec.absence` of {name}"))?;
    show(&confirmation(&host, statement.map(|stated| stated.kind)))
}

fn absence(stated: &Statement, now: Timestamp) -> anyhow::Result<Value> {
    let Statement { kind, because, holds } = stated;
    let end = |holds| {
        let end = now.checked_add(holds).context("the duration of --for is too long")?;
        end.round(jiff::Unit::Second).context("the duration of --for is too long")
    };
    // A merge patch keeps omitted fields, so `until` is always set, if only to null.
    Ok(json!({"kind": kind, "because": because, "until": holds.map(end).transpose()?}))
}

/// The new declaration, its effect, and the command that withdraws it.
fn confirmation(host: &PveHost, kind: Option<AbsenceKind>) -> Text {
    let name = node_name(host);
    let namespace = host.namespace().unwrap_or_default();
    let mut text = Text::default();
    let (state, effect) = match (kind, host.spec.role) {
        (None, _) => {
            text.line(format!("{name} is no longer declared away or dead"));
            return text;
        }
        (Some(_), Role::Witness) => {
            ("powered off", "Lost quorum can now be recovered without the vote of this witness.")
        }
        (Some(AbsenceKind::Dead), Role::Member) => (
            "dead",
            "Once no other node can reach it, it is removed from the nodelist, and the authkey is \
             rotated. `kubectl pvecm repair` recovers its guests, and asks for both changes. Keep the machine off until it is removed, or it may start guests that \
             have moved to other nodes.",
        ),
        (Some(AbsenceKind::Away), Role::Member) => ("away", AWAY_EFFECT),
    };
    text.line(format!("{name} is declared {state}"));
    let undo = format!("`kubectl pvecm host back {} -n {namespace}`", host.name_any());
    if !output::is_brief() {
        text.facts(&[("Effect", effect.to_owned()), ("Withdraw", undo)]);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{client, server};

    fn host(connected: &str) -> Value {
        json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
            "metadata": {"name": "n3", "namespace": "pve", "resourceVersion": "7"}, "spec": {},
            "status": {"conditions": [{
                "type": "Connected", "status": connected, "reason": "Lease", "message": "",
                "lastTransitionTime": "1970-01-01T00:00:00Z",
            }]},
        })
    }

    fn dead(holds: Option<SignedDuration>) -> Statement {
        Statement { kind: AbsenceKind::Dead, because: "PDU port 7 off".to_owned(), holds }
    }

    /// The command's result, and the values that were written to `spec.absence`.
    async fn written(object: Value, statement: Option<Statement>) -> (Verdict, Vec<Value>) {
        let server = server(&[object]);
        let result = set(&client(&server), "pve", "n3", statement, Timestamp::UNIX_EPOCH).await;
        let verdict = crate::exit::settle(result.map(|()| Verdict::Fine)).unwrap();
        let writes = server.lock().unwrap().writes.clone();
        for (query, body) in &writes {
            assert!(query.contains("fieldManager=pvecm"), "{query}");
            assert_eq!(body["metadata"]["resourceVersion"], "7");
        }
        (verdict, writes.into_iter().map(|(_, body)| body["spec"]["absence"].clone()).collect())
    }

    #[tokio::test]
    async fn a_disconnected_host_is_declared_dead_with_a_reason_and_an_expiry() {
        let stated = json!({"kind": "Dead", "because": "PDU port 7 off", "until": null});
        assert_eq!(
            written(host("False"), Some(dead(None))).await,
            (Verdict::Fine, vec![stated.clone()])
        );
        let mut ends = stated;
        ends["until"] = json!("1970-01-01T01:00:00Z");
        let hour = Some(SignedDuration::from_hours(1));
        assert_eq!(written(host("False"), Some(dead(hour))).await.1, [ends]);
    }

    #[tokio::test]
    async fn a_conflict_is_retried_a_limited_number_of_times() {
        for (conflicts, written) in [(wait::ATTEMPTS - 1, 1), (wait::ATTEMPTS, 0)] {
            let server = server(&[host("False")]);
            server.lock().unwrap().conflicts = conflicts;
            let set =
                set(&client(&server), "pve", "n3", Some(dead(None)), Timestamp::UNIX_EPOCH).await;
            assert_eq!(set.is_ok(), written == 1);
            assert_eq!(server.lock().unwrap().writes.len(), written);
        }
    }

    #[tokio::test]
    async fn a_connected_host_can_be_declared_away_but_not_dead() {
        assert_eq!(written(host("True"), Some(dead(None))).await, (Verdict::Findings, Vec::new()));
        let away = Statement { kind: AbsenceKind::Away, ..dead(None) };
        let (verdict, written) = written(host("True"), Some(away)).await;
        assert_eq!((verdict, &written[0]["kind"]), (Verdict::Fine, &json!("Away")));
    }

    #[tokio::test]
    async fn a_declaration_is_withdrawn_unless_another_tool_manages_it() {
        assert_eq!(written(host("False"), None).await, (Verdict::Fine, vec![Value::Null]));
        let mut kept = host("False");
        kept["metadata"]["managedFields"] = json!([{
            "manager": "kustomize-controller", "operation": "Apply", "apiVersion": "pvecm.io/v1alpha1",
            "fieldsType": "FieldsV1", "fieldsV1": {"f:spec": {"f:absence": {"f:kind": {}}}},
        }]);
        assert_eq!(written(kept, None).await, (Verdict::Findings, Vec::new()));
    }
}
