//! `kubectl pvecm host dead|away|back`: `spec.absence`, a person's statement that a machine is powered off.

use anyhow::Context as _;
use jiff::{SignedDuration, Timestamp};
use kube::api::{Patch, PatchParams};
use kube::{Api, Client, ResourceExt as _};
use pvecm_crds::PveHost;
use pvecm_crds::host::{AbsenceKind, Role};
use serde_json::{Value, json};

use super::enrol::FIELD_MANAGER;
use crate::cli::Connection;
use crate::cluster::heard;
use crate::exit::Verdict;
use crate::field_owner::owner;

/// A host's status may change between the look at its object and the write.
const TRIES: u32 = 5;

/// What is said of a machine that is heard and should not be.
pub const POWER_OFF: &str = "power the machine off first; if that was just done, wait until its last heartbeat has run out, two minutes as a rule";

/// What is stated.
#[derive(Debug, Clone)]
pub struct Statement {
    /// Whether the machine comes back.
    pub kind: AbsenceKind,
    /// How the person knows.
    pub because: String,
    /// How long it may be acted upon; without it, until it is taken back.
    pub holds: Option<SignedDuration>,
}

/// States the absence of a host, or takes the statement back.
pub async fn run(
    name: &str,
    statement: Option<Statement>,
    connection: &Connection,
) -> anyhow::Result<Verdict> {
    let (client, namespace) = connection.connect().await?;
    set(&client, &namespace, (name, statement), Timestamp::now()).await
}

/// The same with a client.
pub async fn set(
    client: &Client,
    namespace: &str,
    (name, statement): (&str, Option<Statement>),
    now: Timestamp,
) -> anyhow::Result<Verdict> {
    let api: Api<PveHost> = Api::namespaced(client.clone(), namespace);
    for _ in 0..TRIES {
        if let Some(verdict) = try_once(&api, (name, statement.as_ref()), now).await? {
            return Ok(verdict);
        }
    }
    anyhow::bail!("PveHost {name} is another one whenever it is looked at: try again")
}

/// `None`: the object has changed since it was judged.
async fn try_once(
    api: &Api<PveHost>,
    (name, statement): (&str, Option<&Statement>),
    now: Timestamp,
) -> anyhow::Result<Option<Verdict>> {
    let host = api.get(name).await.with_context(|| format!("cannot read PveHost {name}"))?;
    if let Some(owner) = owner(&host, &["spec", "absence"]) {
        return Ok(Some(Verdict::refused(&format!(
            "`spec.absence` of {name} is kept by {owner}, which would put it back: change it there"
        ))));
    }
    let is_dead = statement.is_some_and(|stated| stated.kind == AbsenceKind::Dead);
    if is_dead && heard(&host) {
        return Ok(Some(Verdict::refused(&format!(
            "{name} is not dead, its agent is heard: {POWER_OFF}"
        ))));
    }
    let absence = statement.map_or(Ok(Value::Null), |stated| absence(stated, now))?;
    // Bound to the object that was judged.
    let patch = json!({
        "metadata": {"resourceVersion": host.resource_version()}, "spec": {"absence": absence},
    });
    let params =
        PatchParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PatchParams::default() };
    let applied = api.patch(name, &params, &Patch::Merge(&patch)).await;
    if matches!(&applied, Err(kube::Error::Api(status)) if status.is_conflict()) {
        return Ok(None);
    }
    applied.with_context(|| format!("cannot set `spec.absence` of {name}"))?;
    let kind = statement.map(|stated| stated.kind);
    let namespace = &host.namespace().unwrap_or_default();
    println!(
        "{}",
        if host.spec.role == Role::Witness {
            of_witness(name, namespace, kind)
        } else {
            said(name, namespace, kind)
        }
    );
    Ok(Some(Verdict::Fine))
}

fn absence(stated: &Statement, now: Timestamp) -> anyhow::Result<Value> {
    let Statement { kind, because, holds } = stated;
    let end = |holds| {
        let end = now.checked_add(holds).context("`--for` is longer than time lasts")?;
        end.round(jiff::Unit::Second).context("no such time")
    };
    // A merge patch leaves what it does not name: the end of an older statement would end this one.
    Ok(json!({"kind": kind, "because": because, "until": holds.map(end).transpose()?}))
}

/// It is in no list, and its clusters go on without its vote.
fn of_witness(name: &str, namespace: &str, kind: Option<AbsenceKind>) -> String {
    kind.map_or_else(
        || format!("{name} is expected to be there"),
        |_off| {
            format!(
                "{name}, a witness, is declared off: lost quorum can be recovered without its vote; take that back with \
                 `kubectl pvecm host back {name} -n {namespace}`"
            )
        },
    )
}

fn said(name: &str, namespace: &str, kind: Option<AbsenceKind>) -> String {
    let back = format!("take that back with `kubectl pvecm host back {name} -n {namespace}`");
    match kind {
        Some(AbsenceKind::Dead) => format!(
            "{name} is declared dead: the others take it off their list once none of them hears it, and take another \
             authkey (each waits for `kubectl pvecm approve` unless `rollout.maxRisk` allows it); {back}"
        ),
        Some(AbsenceKind::Away) => {
            format!(
                "{name} is declared away: it stays a member; once nobody hears it, links, timing, logging and \
                 datacenter.cfg change without it, and all else waits for it; {back}"
            )
        }
        None => format!("{name} is expected to be there"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fake::{client, server};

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

    /// The verdict, and what was written as `spec.absence`.
    async fn written(object: Value, statement: Option<Statement>) -> (Verdict, Vec<Value>) {
        let server = server(&[object]);
        let asked = ("n3", statement);
        let verdict = set(&client(&server), "pve", asked, Timestamp::UNIX_EPOCH).await.unwrap();
        let writes = server.lock().unwrap().writes.clone();
        for (query, body) in &writes {
            assert!(query.contains("fieldManager=pvecm"), "{query}");
            assert_eq!(body["metadata"]["resourceVersion"], "7");
        }
        (verdict, writes.into_iter().map(|(_, body)| body["spec"]["absence"].clone()).collect())
    }

    #[tokio::test]
    async fn a_silent_host_is_declared_dead_with_the_reason_and_an_end() {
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
    async fn a_host_that_reports_meanwhile_is_looked_at_again_and_not_for_ever() {
        for (conflicts, written) in [(TRIES - 1, 1), (TRIES, 0)] {
            let server = server(&[host("False")]);
            server.lock().unwrap().conflicts = conflicts;
            let asked = ("n3", Some(dead(None)));
            let set = set(&client(&server), "pve", asked, Timestamp::UNIX_EPOCH).await;
            assert_eq!(set.is_ok(), written == 1);
            assert_eq!(server.lock().unwrap().writes.len(), written);
        }
    }

    #[tokio::test]
    async fn a_host_that_is_heard_is_not_dead_and_may_be_sent_away() {
        assert_eq!(written(host("True"), Some(dead(None))).await, (Verdict::Findings, Vec::new()));
        let away = Statement { kind: AbsenceKind::Away, ..dead(None) };
        let (verdict, written) = written(host("True"), Some(away)).await;
        assert_eq!((verdict, &written[0]["kind"]), (Verdict::Fine, &json!("Away")));
    }

    #[tokio::test]
    async fn a_statement_is_taken_back_unless_somebody_else_keeps_it() {
        assert_eq!(written(host("False"), None).await, (Verdict::Fine, vec![Value::Null]));
        let mut kept = host("False");
        kept["metadata"]["managedFields"] = json!([{
            "manager": "kustomize-controller", "operation": "Apply", "apiVersion": "pvecm.io/v1alpha1",
            "fieldsType": "FieldsV1", "fieldsV1": {"f:spec": {"f:absence": {"f:kind": {}}}},
        }]);
        assert_eq!(written(kept, None).await, (Verdict::Findings, Vec::new()));
    }
}
