//! `kubectl pvecm recover`: restores quorum after an administrator confirms that the lost nodes are
//! powered off.
//!
//! The command asks for confirmation, declares the nodes dead, waits for the operator's plan, shows
//! it and approves it. Once it has succeeded, the dead nodes leave the spec. The operator and the
//! agents decide whether the recovery is safe.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Context as _;
use jiff::{SignedDuration, Timestamp};
use kube::{Client, ResourceExt as _};
use pvecm_core::conf::quorum::is_quorate;
use pvecm_core::conf::{Config, Quorum};
use pvecm_core::situation::desired::DesiredCluster;
use pvecm_crds::change::Outcome;
use pvecm_crds::condition::kind;
use pvecm_crds::host::AbsenceKind;
use pvecm_crds::{PveChange, PveHost, convert};

use super::approve;
use super::members::without;
use crate::commands::host::absence::{self, POWER_OFF, Statement};
use crate::connection::{Connection, completion};
use crate::dialogue::approval;
use crate::dialogue::editor::Editor;
use crate::dialogue::ownership::foreign_managers;
use crate::dialogue::user::{self, Detail};
use crate::exit::{Verdict, refuse};
use crate::input::duration;
use crate::output::{self, interruption, terms};
use crate::source::live::{self, ClusterSnapshot};
use crate::source::plan;

/// A witness may return unchanged, and should then get its QDevice back.
pub const WITNESS_AWAY_FOR: SignedDuration = SignedDuration::from_hours(1);
const WITHDRAW: &str = "withdraw the declarations with `kubectl pvecm host back NAME`";

/// The arguments of `recover`.
#[derive(Debug, Clone, clap::Args)]
pub struct Args {
    /// The cluster.
    #[arg(add = completion::clusters())]
    cluster: String,
    /// All surviving nodes.
    #[arg(long, value_name = "NODES", value_delimiter = ',', required = true)]
    survivors: Vec<String>,
    /// All other nodes. They must be powered off and never start again with their old
    /// configuration. Include the witness of a QDevice if it is powered off too.
    #[arg(long, value_name = "NODES", value_delimiter = ',', required = true)]
    dead: Vec<String>,
    /// How you know that they are powered off, such as "fire in room 2".
    #[arg(long, value_name = "TEXT")]
    because: String,
    /// How long the declarations are valid [default: until withdrawn, and 1h for a witness].
    #[arg(long = "for", value_name = "DURATION", value_parser = duration::parse)]
    holds: Option<SignedDuration>,
    /// For scripts: repeat the dead nodes here to skip all prompts.
    #[arg(long, value_name = "NODES", value_delimiter = ',')]
    yes_they_are_off: Option<Vec<String>>,
    /// How long to wait for the plan, and then for the recovery.
    #[arg(long, default_value = "2m", value_name = "DURATION", value_parser = duration::parse)]
    timeout: SignedDuration,
}

/// Recovers quorum.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let (client, namespace) = connection.connect().await?;
    Box::pin(recover(&client, &namespace, args)).await
}

async fn recover(client: &Client, namespace: &str, args: &Args) -> anyhow::Result<Verdict> {
    let snapshot = live::snapshot(client, namespace, &args.cluster).await?;
    let desired = convert::desired(&snapshot.cluster)?;
    check(args, &snapshot, &desired)?;
    output::say(split_brain_risk(args, &snapshot, &quorum(&snapshot)))?;
    confirm_powered_off(args)?;
    let editor =
        Editor { client: client.clone(), namespace: namespace.into(), name: args.cluster.clone() };
    let mut follower = editor.follower(args.timeout.unsigned_abs());
    for name in &args.dead {
        let (host, kind, holds) = match host_of(&desired, name) {
            Some(host) => (host, AbsenceKind::Dead, args.holds),
            None => (name.clone(), AbsenceKind::Away, args.holds.or(Some(WITNESS_AWAY_FOR))),
        };
        let statement = Statement { kind, because: args.because.clone(), holds };
        let declare =
            || absence::set(client, namespace, &host, Some(statement.clone()), Timestamp::now());
        follower.retry(declare).await?;
    }
    let timeout = args.timeout.unsigned_abs();
    let change =
        Box::pin(approve_plan(&editor, timeout, |change| confirm_plan(args, change))).await?;
    Box::pin(remove_from_spec(&editor, args, &change)).await.map(|()| Verdict::Fine)
}

/// Waits for the plan of a recovery, shows it, and approves it unless `confirm` fails. Returns its name.
pub async fn approve_plan(
    editor: &Editor,
    timeout: Duration,
    confirm: impl Fn(&PveChange) -> anyhow::Result<()>,
) -> anyhow::Result<String> {
    let mut follower = editor.follower(timeout);
    follower.wait_for(Some("the plan of the recovery".to_owned()));
    let mut why = "pvecm-operator has not answered".to_owned();
    while let Some(snapshot) = follower.next_snapshot().await? {
        if let Some(change) = snapshot.open().filter(|it| approval::removes_dead_nodes(it)) {
            user::show_plan(&plan::of_cluster(&snapshot)?, Detail::Stages { has_diffs: true })?;
            confirm(change)?;
            let name = change.name_any();
            follower.retry(|| approve::approve(&editor.client, &editor.namespace, &name)).await?;
            return Ok(name);
        }
        if let Some(plan) = snapshot.cluster.status.and_then(|status| status.plan) {
            why = plan.sentence;
        }
    }
    refuse!("no recovery was planned: {why}. To give up, {WITHDRAW}")
}

/// Waits until a recovery has succeeded. `afterwards` is what the user has to do if it takes longer.
pub async fn await_success(
    editor: &Editor,
    timeout: Duration,
    change: &str,
    afterwards: &str,
) -> anyhow::Result<ClusterSnapshot> {
    let Editor { name, namespace, .. } = editor;
    let watch = format!("`kubectl pvecm status {name} -n {namespace} --watch`");
    interruption::leaves(format!("the recovery goes on. Afterwards, {afterwards}"));
    let mut follower = editor.follower(timeout);
    while let Some(snapshot) = follower.next_snapshot().await? {
        let recovery = snapshot.changes.iter().find(|it| it.name_any() == change);
        match recovery.and_then(PveChange::outcome) {
            Some(Outcome::Succeeded) => return Ok(snapshot),
            Some(other) => refuse!("{change} has ended: {}; run {watch}", terms::outcome(other)),
            None => {}
        }
    }
    refuse!("{change} has not ended; follow it with {watch}, and then {afterwards}")
}

/// Takes the dead nodes out of the spec once their recovery has succeeded. Had they left it before
/// a recovery that fails, they would be removed from the cluster when they return.
async fn remove_from_spec(editor: &Editor, args: &Args, change: &str) -> anyhow::Result<()> {
    let Editor { name, namespace, .. } = editor;
    let by_hand = format!("delete the dead nodes with `kubectl pvecm edit {name} -n {namespace}`");
    let watch = format!("`kubectl pvecm status {name} -n {namespace} --watch`");
    let snapshot = await_success(editor, args.timeout.unsigned_abs(), change, &by_hand).await?;
    let nodes = snapshot.cluster.spec.nodes.iter().map(|node| node.name.as_str());
    let dead: Vec<&str> = nodes.filter(|node| args.dead.iter().any(|it| it == node)).collect();
    let names = dead.join(", ");
    if let Some(manager) = foreign_managers(&snapshot.cluster).first() {
        return output::say(format!(
            "{name} has quorum again. {manager} manages its spec, so delete {names} from `nodes` there."
        ));
    }
    let stored = editor.store(&snapshot, |spec| {
        for node in &dead {
            without(spec, node);
        }
        Ok(())
    });
    stored.await.with_context(|| format!("{name} has quorum again, but you must {by_hand}"))?;
    output::say(format!(
        "{name} has quorum again, and no longer lists {names}. For the next steps, run {watch}."
    ))
}

/// Runs the checks that the plugin can make itself. The operator makes the rest.
fn check(args: &Args, snapshot: &ClusterSnapshot, desired: &DesiredCluster) -> anyhow::Result<()> {
    let device = quorum(snapshot).device;
    let witness = snapshot.witness.as_ref().filter(|_| device.is_some()).map(|(host, _)| host);
    refuse_nodes(args, snapshot, desired, witness)?;
    refuse_if_quorate(args, snapshot)?;
    witness.map_or(Ok(()), |witness| refuse_witness(args, witness))
}

/// Refuses if the survivors still have quorum, for example through a QDevice or `two_node`.
fn refuse_if_quorate(args: &Args, snapshot: &ClusterSnapshot) -> anyhow::Result<()> {
    let status = snapshot.cluster.status.as_ref();
    let mut conditions = status.into_iter().flat_map(|status| &status.conditions);
    if conditions.any(|condition| condition.type_ == kind::QUORATE && condition.status == "True") {
        let cluster = &args.cluster;
        refuse!(
            "{cluster} has quorum, so there is nothing to recover. To remove a dead node, run `kubectl \
             pvecm repair {cluster}`. If it has quorum only because of `pvecm \
             expected`, first run `corosync-cfgtool -R` on a survivor while high availability is idle"
        );
    }
    Ok(())
}

/// A disconnected witness (QNetd host) may vote for the other partition, so the administrator must
/// confirm that it is off.
fn refuse_witness(args: &Args, witness: &PveHost) -> anyhow::Result<()> {
    let name = witness.name_any();
    let dead = args.dead.join(", ");
    match (args.dead.contains(&name), live::is_connected(witness)) {
        (true, true) => refuse!("{name} is not dead: its agent is connected; {POWER_OFF}"),
        (false, false) => refuse!(
            "the witness {name} is disconnected and may vote for {dead}; reconnect it, or add it to \
             `--dead` if it is powered off"
        ),
        (true, false) | (false, true) => Ok(()),
    }
}

fn refuse_nodes(
    args: &Args,
    snapshot: &ClusterSnapshot,
    desired: &DesiredCluster,
    witness: Option<&PveHost>,
) -> anyhow::Result<()> {
    let witness = witness.map(PveHost::name_any);
    let [survivors, dead] = [&args.survivors, &args.dead].map(|names| {
        names.iter().filter(|name| Some(*name) != witness.as_ref()).collect::<BTreeSet<_>>()
    });
    let status = snapshot.cluster.status.as_ref();
    let nodes = status.into_iter().flat_map(|status| &status.nodes);
    let listed: BTreeSet<_> =
        nodes.filter(|node| node.node_id.is_some()).map(|node| &node.name).collect();
    if listed.is_empty() {
        refuse!("{}", live::unknown_nodelist(&args.cluster));
    }
    if let Some(name) = survivors.intersection(&dead).next() {
        refuse!("{name} is in both `--survivors` and `--dead`");
    }
    let named: BTreeSet<_> = survivors.union(&dead).copied().collect();
    if let Some(name) = named.symmetric_difference(&listed).next() {
        if listed.contains(name) {
            refuse!("node {name} of {} must be in `--survivors` or `--dead`", args.cluster);
        }
        refuse!("{name} is not a node of {}", args.cluster);
    }
    for name in &named {
        let host = host_of(desired, name).and_then(|host| snapshot.hosts.get(&host.parse().ok()?));
        let Some(host) = host else { refuse!("{name} is not in `spec.nodes`, or has no PveHost") };
        match (dead.contains(name), live::is_connected(host)) {
            (true, true) => refuse!("{name} is not dead: its agent is connected; {POWER_OFF}"),
            (false, false) => refuse!("{name} cannot be a survivor: its agent is disconnected"),
            _ => {}
        }
    }
    Ok(())
}

fn host_of(desired: &DesiredCluster, name: &str) -> Option<String> {
    let node = desired.nodes.iter().find(|node| node.name.as_str() == name);
    node.map(|node| node.host.to_string())
}

/// The quorum settings of the current corosync.conf, or the defaults if no host reports one.
fn quorum(snapshot: &ClusterSnapshot) -> Quorum {
    let observed = snapshot.observed();
    let hosts = observed.current().map(|(_, view)| view).chain(observed.hosts.values());
    let mut texts = hosts.filter_map(|view| view.pmxcfs_file.as_ref()?.text.as_ref());
    let config = texts.find_map(|text| Config::parse(text).ok());
    config.map(|config| config.quorum).unwrap_or_default()
}

/// Describes whether the dead nodes could form a second quorate cluster if they were running.
fn split_brain_risk(args: &Args, snapshot: &ClusterSnapshot, quorum: &Quorum) -> String {
    let status = snapshot.cluster.status.as_ref();
    let nodes: Vec<_> = status.into_iter().flat_map(|status| &status.nodes).collect();
    let votes = |dead: bool| -> u64 {
        let of = nodes.iter().filter(|node| !dead || args.dead.contains(&node.name));
        of.map(|node| u64::try_from(node.votes.unwrap_or(1)).unwrap_or(0)).sum()
    };
    let of_device = quorum.device.as_ref().map_or(0, |device| device.votes_of(votes(false)));
    let theirs = votes(true);
    let all = votes(false) + of_device;
    let dead = nodes.iter().map(|node| &node.name).filter(|name| args.dead.contains(name));
    let dead = dead.map(String::as_str).collect::<Vec<_>>().join(", ");
    let then = "they form a second quorate cluster, and both clusters start the same guests.";
    if is_quorate(theirs, all) {
        format!(
            "{dead} hold {theirs} of {all} votes: if they run, or are switched on together, {then}"
        )
    } else if is_quorate(theirs + of_device, all) {
        format!(
            "{dead} hold {theirs} of {all} votes, and the QDevice has {of_device}: if they run, \
             or are switched on, and it votes for them, {then}"
        )
    } else if quorum.two_node {
        format!(
            "{dead} has quorum alone because of `two_node`: if it runs, it forms a second \
             cluster, and both clusters start the same guests."
        )
    } else {
        format!("{dead} hold {theirs} of {all} votes: alone they are not quorate.")
    }
}

/// Asks the administrator to confirm for each dead node that it is powered off.
fn confirm_powered_off(args: &Args) -> anyhow::Result<()> {
    let dead: BTreeSet<_> = args.dead.iter().collect();
    if let Some(off) = &args.yes_they_are_off {
        if off.iter().collect::<BTreeSet<_>>() != dead {
            refuse!("`--yes-they-are-off` must name the same nodes as `--dead`");
        }
        return Ok(());
    }
    for name in dead {
        match user::confirm_by_word(
            &format!("Is {name} permanently powered off? Type {name}"),
            name,
        )? {
            Some(true) => {}
            Some(false) => refuse!("not confirmed; nothing was changed"),
            None => refuse!(
                "cannot ask for confirmation here; pass `--yes-they-are-off {}`",
                args.dead.join(",")
            ),
        }
    }
    Ok(())
}

fn confirm_plan(args: &Args, change: &PveChange) -> anyhow::Result<()> {
    let question = format!("Type {} to approve it", args.cluster);
    if args.yes_they_are_off.is_none()
        && user::confirm_by_word(&question, &args.cluster)? != Some(true)
    {
        refuse!(
            "not approved; {WITHDRAW}, or approve the plan with `{}`",
            plan::approve_command(change)
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fake::{change, client, cluster, server};

    fn args(words: &[&str]) -> Args {
        use clap::Parser as _;
        #[derive(clap::Parser)]
        struct Line {
            #[command(flatten)]
            args: Args,
        }
        let line = ["recover", "prod", "--because", "burnt", "--timeout", "0s"];
        Line::parse_from([&line, words].concat()).args
    }

    const WORDS: [&str; 4] = ["--survivors", "n1", "--dead", "n2,n3"];

    fn host(name: &str, connected: bool) -> Value {
        let connected = if connected { "True" } else { "False" };
        json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
            "metadata": {"name": name, "namespace": "pve", "resourceVersion": "7"}, "spec": {},
            "status": {"hostname": name, "conditions": [{
                "type": "Connected", "status": connected, "reason": "Lease", "message": "",
                "lastTransitionTime": "1970-01-01T00:00:00Z",
            }]},
        })
    }

    fn lost() -> Vec<Value> {
        let mut cluster = cluster();
        let node =
            |n: u32| json!({"name": format!("n{n}"), "nodeId": n, "votes": 1, "online": false});
        cluster["status"] = json!({
            "nodes": [node(1), node(2), node(3)], "plan": {"sentence": "n1 sees n2"},
        });
        let hosts = [host("n1", true), host("n2", false), host("n3", false)];
        [vec![cluster], hosts.to_vec(), vec![change(7, "Recovery")]].concat()
    }

    /// Runs `recover`, and returns its result, the prompts and the specs written.
    async fn said(
        objects: &[Value],
        args: &Args,
        answers: &[&str],
    ) -> (Verdict, Vec<user::Question>, Vec<Value>) {
        said_if(Outcome::Succeeded, objects, args, answers).await
    }

    /// The same for a recovery that ends with this outcome.
    async fn said_if(
        outcome: Outcome,
        objects: &[Value],
        args: &Args,
        answers: &[&str],
    ) -> (Verdict, Vec<user::Question>, Vec<Value>) {
        let server = server(objects);
        server.lock().unwrap().outcome_of_approval = Some(json!(outcome));
        let (result, asked) =
            Box::pin(user::tests::replying(answers, recover(&client(&server), "pve", args))).await;
        let verdict = crate::exit::settle(result).unwrap();
        let writes = server.lock().unwrap().writes.clone();
        let stored = writes.into_iter().filter(|(query, _)| !query.contains("dryRun"));
        let specs = stored.filter_map(|(_, body)| body.get("spec").cloned());
        (verdict, asked, specs.collect())
    }

    #[tokio::test]
    async fn confirms_and_declares_each_dead_node_before_approving() {
        let (verdict, asked, written) = said(&lost(), &args(&WORDS), &["n2", "n3", "prod"]).await;
        assert_eq!((verdict, asked.len(), written.len()), (Verdict::Fine, 3, 4));
        for stated in &written[..2] {
            assert_eq!(stated["absence"]["kind"], "Dead");
            assert!(stated["absence"]["until"].is_null(), "{stated}");
        }
        assert_eq!(written[2], json!({"approved": true}));
        assert_eq!(written[3]["nodes"], json!([{"name": "n1"}]));
    }

    #[tokio::test]
    async fn the_dead_nodes_stay_in_the_spec_after_a_rollback_or_if_flux_manages_it() {
        let answers = ["n2", "n3", "prod"];
        let (verdict, _, written) =
            said_if(Outcome::RolledBack, &lost(), &args(&WORDS), &answers).await;
        assert_eq!((verdict, written.len()), (Verdict::Findings, 3));
        let mut from_git = lost();
        from_git[0]["metadata"]["managedFields"] =
            json!([{"manager": "flux", "operation": "Apply", "fieldsV1": {"f:spec": {}}}]);
        let (verdict, _, written) = said(&from_git, &args(&WORDS), &answers).await;
        assert_eq!((verdict, written.len()), (Verdict::Fine, 3));
    }

    #[tokio::test]
    async fn a_wrong_answer_aborts_and_scripts_must_repeat_the_nodes() {
        for answers in [&["n2", "n2"][..], &["yes"], &[]] {
            let (verdict, _, written) = said(&lost(), &args(&WORDS), answers).await;
            assert_eq!((verdict, written.len()), (Verdict::Findings, 0), "{answers:?}");
        }
        let (verdict, _, written) = said(&lost(), &args(&WORDS), &["n2", "n3", "no"]).await;
        assert_eq!((verdict, written.len()), (Verdict::Findings, 2), "declared, but not approved");
        let named = |names| args(&[&WORDS[..], &["--yes-they-are-off", names]].concat());
        let (verdict, asked, written) = said(&lost(), &named("n3,n2"), &[]).await;
        assert_eq!((verdict, asked.len(), written.len()), (Verdict::Fine, 0, 4));
        let (verdict, _, written) = said(&lost(), &named("n2"), &[]).await;
        assert_eq!((verdict, written.len()), (Verdict::Findings, 0));
    }

    /// An omitted node may still be running, and a connected one certainly is.
    #[tokio::test]
    async fn every_node_must_be_listed_once_and_match_its_connection_state() {
        let answers = ["n2", "n3", "prod"];
        for words in [["n1", "n2"], ["n1,n2", "n2,n3"], ["n1", "n2,n3,n4"], ["n1,n2", "n3"]] {
            let words = args(&["--survivors", words[0], "--dead", words[1]]);
            let (verdict, _, written) = said(&lost(), &words, &answers).await;
            assert_eq!((verdict, written.len()), (Verdict::Findings, 0), "{words:?}");
        }
        let mut alive = lost();
        alive[2] = host("n2", true);
        let (verdict, _, written) = said(&alive, &args(&WORDS), &answers).await;
        assert_eq!((verdict, written.len()), (Verdict::Findings, 0));
    }

    /// n1 is the survivor of two nodes. The witness w1 is disconnected.
    fn lost_with_witness() -> Vec<Value> {
        let text = "totem {\n  version: 2\n  cluster_name: prod\n  config_version: 7\n}\nquorum \
                    {\n  provider: corosync_votequorum\n  device {\n    model: net\n    votes: \
                    1\n  }\n}\nnodelist {\n  node {\n    name: n1\n    nodeid: 1\n    ring0_addr: \
                    10.0.0.1\n  }\n}\n";
        let digest = pvecm_core::ids::Digest::of(text.as_bytes()).to_string();
        let mut all = lost();
        all[0]["spec"]["nodes"] = json!([{"name": "n1"}, {"name": "n2"}]);
        all[0]["spec"]["quorum"] =
            json!({"device": {"type": "Managed", "hostRef": {"name": "w1"}}});
        all[0]["status"]["nodes"].as_array_mut().unwrap().truncate(2);
        all[1]["status"]["cluster"] = json!({"name": "prod", "uid": "u-1"});
        all[1]["status"]["files"] =
            json!({"pmxcfs": {"version": 7, "digest": digest, "text": text}});
        all[3] = host("w1", false);
        all[3]["spec"]["role"] = json!("Witness");
        all
    }

    #[tokio::test]
    async fn the_witness_must_be_listed_as_dead_exactly_when_disconnected() {
        let words = |dead| args(&["--survivors", "n1", "--dead", dead]);
        let (verdict, _, written) = said(&lost_with_witness(), &words("n2"), &["n2", "prod"]).await;
        assert_eq!((verdict, written.len()), (Verdict::Findings, 0));
        let answers = ["n2", "w1", "prod"];
        let (verdict, asked, written) = said(&lost_with_witness(), &words("n2,w1"), &answers).await;
        assert_eq!((verdict, asked.len()), (Verdict::Fine, 3));
        let kinds: Vec<_> = written[..2].iter().map(|spec| &spec["absence"]["kind"]).collect();
        assert_eq!(kinds, ["Dead", "Away"]);
        assert!(written[1]["absence"]["until"].is_string(), "{written:?}");
        let mut connected = lost_with_witness();
        connected[3]["status"] = host("w1", true)["status"].clone();
        let (verdict, _, written) = said(&connected, &words("n2,w1"), &answers).await;
        assert_eq!((verdict, written.len()), (Verdict::Findings, 0));
        let (verdict, _, _) = said(&connected, &words("n2"), &["n2", "prod"]).await;
        assert_eq!(verdict, Verdict::Fine);
    }

    #[tokio::test]
    async fn refuses_a_cluster_that_has_quorum() {
        let mut quorate = lost();
        quorate[0]["status"]["conditions"] = json!([{"type": "Quorate", "status": "True",
            "reason": "AsWanted", "message": "", "lastTransitionTime": "1970-01-01T00:00:00Z"}]);
        let (verdict, asked, written) = said(&quorate, &args(&WORDS), &["n2", "n3", "prod"]).await;
        assert_eq!((verdict, asked.len(), written.len()), (Verdict::Findings, 0, 0));
    }

    #[tokio::test]
    async fn approves_only_a_recovery_plan() {
        let mut other = lost();
        other[4] = change(7, "NodeRestart");
        let (verdict, _, written) = said(&other, &args(&WORDS), &["n2", "n3", "prod"]).await;
        assert_eq!((verdict, written.len()), (Verdict::Findings, 2), "only the declarations");
    }

    #[tokio::test]
    async fn the_first_line_states_the_split_brain_risk() {
        let server = server(&lost());
        let snapshot = live::snapshot(&client(&server), "pve", "prod").await.unwrap();
        let said = split_brain_risk(&args(&WORDS), &snapshot, &Quorum::default());
        assert!(said.starts_with("n2, n3 hold 2 of 3 votes: if they run"), "{said}");
        let one = args(&["--survivors", "n1,n2", "--dead", "n3"]);
        let said = split_brain_risk(&one, &snapshot, &Quorum::default());
        assert!(said.ends_with("not quorate."), "{said}");
        let said =
            split_brain_risk(&one, &snapshot, &Quorum { two_node: true, ..Quorum::default() });
        assert!(said.starts_with("n3 has quorum alone"), "{said}");
        let server = crate::fake::server(&lost_with_witness());
        let snapshot = live::snapshot(&client(&server), "pve", "prod").await.unwrap();
        let two = args(&["--survivors", "n1", "--dead", "n2,w1"]);
        let said = split_brain_risk(&two, &snapshot, &quorum(&snapshot));
        assert!(said.starts_with("n2 hold 1 of 3 votes, and the QDevice has 1: if"), "{said}");
    }
}
