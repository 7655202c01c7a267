//! `kubectl pvecm recover`: lost quorum, on a person's word for every machine that is given up.
//!
//! Asks, states the absences, waits for the operator's plan, shows it, and approves that one. Everything that it does
//! can be done with `host dead`, `plan` and `approve`; whether it is safe is decided by the operator and the hosts.

use std::collections::BTreeSet;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kube::{Client, ResourceExt as _};
use pvecm_core::conf::{Config, Document, Quorum};
use pvecm_core::desired::DesiredCluster;
use pvecm_core::quorum::is_quorate;
use pvecm_crds::condition::kind;
use pvecm_crds::host::AbsenceKind;
use pvecm_crds::{PveChange, PveHost, change::Risk, convert};
use tokio::time::{Instant, sleep};

use super::plan_text::render;
use super::prompt::{self, Ask};
use super::read::{self, ClusterSnapshot};
use super::{approve, plan};
use crate::connection::Connection;
use crate::exit::Verdict;
use crate::host::absence::{self, POWER_OFF, Statement};
use crate::{completion, duration, output};

const LOOK: Duration = Duration::from_secs(1);

/// What `recover` is told.
#[derive(Debug, Clone, clap::Args)]
pub struct Args {
    /// The `PveCluster`.
    #[arg(add = completion::clusters())]
    cluster: String,
    /// The nodes that are left: all of them.
    #[arg(long, value_name = "NODES", value_delimiter = ',', required = true)]
    survivors: Vec<String>,
    /// The nodes whose machines are powered off and never come back as what they were: all others. With a QDevice whose
    /// witness is off as well, that one too.
    #[arg(long, value_name = "NODES", value_delimiter = ',', required = true)]
    dead: Vec<String>,
    /// How you know, in words: "room 2 burnt down".
    #[arg(long, value_name = "TEXT")]
    because: String,
    /// How long the statements may be acted upon.
    #[arg(long = "for", default_value = "1h", value_name = "DURATION", value_parser = duration::parse)]
    holds: SignedDuration,
    /// For scripts: name the dead nodes here once more, and the command does not ask.
    #[arg(long, value_name = "NODES", value_delimiter = ',')]
    yes_they_are_off: Option<Vec<String>>,
    /// How long to wait for the plan.
    #[arg(long, default_value = "2m", value_name = "DURATION", value_parser = duration::parse)]
    timeout: SignedDuration,
}

/// Recovers quorum.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let (client, namespace) = connection.connect().await?;
    recover(&client, &namespace, args, &mut prompt::ask).await
}

async fn recover(
    client: &Client,
    namespace: &str,
    args: &Args,
    ask: Ask<'_>,
) -> anyhow::Result<Verdict> {
    let snapshot = read::snapshot(client, namespace, &args.cluster).await?;
    let desired = convert::desired(&snapshot.cluster)?;
    if let Err(why) = refuse(args, &snapshot, &desired) {
        return Ok(Verdict::refused(&why));
    }
    output::say(who_wins(args, &snapshot, &quorum(&snapshot)))?;
    if let Err(why) = are_off(args, ask)? {
        return Ok(Verdict::refused(&why));
    }
    for name in &args.dead {
        let because = args.because.clone();
        // A witness may come back as what it was.
        let (host, kind) = match host_of(&desired, name) {
            Some(host) => (host, AbsenceKind::Dead),
            None => (name.clone(), AbsenceKind::Away),
        };
        let stated = (host.as_str(), Some(Statement { kind, because, holds: Some(args.holds) }));
        if absence::set(client, namespace, stated, Timestamp::now()).await? != Verdict::Fine {
            return Ok(Verdict::Findings);
        }
    }
    let snapshot = proposed(client, namespace, args).await?;
    let Some(change) = offered(&snapshot) else {
        let report = snapshot.cluster.status.as_ref().and_then(|status| status.plan.as_ref());
        let why = report.map_or("the operator has not answered", |plan| plan.sentence.as_str());
        return Ok(Verdict::refused(&format!("there is no plan of a recovery: {why}")));
    };
    output::show(&render(&plan::of_cluster(&snapshot)?, true))?;
    let is_agreed = args.yes_they_are_off.is_some()
        || ask(&format!("Type {} to approve it", args.cluster))?.as_ref() == Some(&args.cluster);
    if !is_agreed {
        return Ok(Verdict::refused(&format!(
            "not approved; take the statements back with `kubectl pvecm host back`, or approve it with \
             `{}`",
            approve::command(change)
        )));
    }
    approve::approve(client, namespace, &change.name_any()).await
}

/// What can be seen from here. The rest is the operator's.
fn refuse(args: &Args, snapshot: &ClusterSnapshot, desired: &DesiredCluster) -> Result<(), String> {
    let device = quorum(snapshot).device;
    let witness = snapshot.witness.as_ref().filter(|_| device.is_some()).map(|(host, _)| host);
    refuse_nodes(args, snapshot, (desired, witness))
        .and_then(|()| lacks_nothing(args, snapshot))
        .and_then(|()| refuse_witness(args, witness))
}

/// The vote of a witness, or `two_node`, may have left them quorum.
fn lacks_nothing(args: &Args, snapshot: &ClusterSnapshot) -> Result<(), String> {
    let status = snapshot.cluster.status.as_ref();
    let mut conditions = status.into_iter().flat_map(|status| &status.conditions);
    if conditions.any(|condition| condition.type_ == kind::QUORATE && condition.status == "True") {
        return Err(format!(
            "{} has quorum: nothing has to be recovered. A dead node is taken off the list once it is declared dead: \
             `kubectl pvecm host dead {} --because ...`. If it has quorum by `pvecm expected` alone, type `corosync-cfgtool -R` on a \
             survivor first, with high availability idle",
            args.cluster,
            args.dead.first().map_or("NODE", String::as_str)
        ));
    }
    Ok(())
}

/// One that is not heard may vote for the others, and whether it is off only a person knows.
fn refuse_witness(args: &Args, witness: Option<&PveHost>) -> Result<(), String> {
    let Some(host) = witness else { return Ok(()) };
    let name = host.name_any();
    match (args.dead.contains(&name), read::heard(host)) {
        (true, true) => Err(format!("{name} is not dead, its agent is heard: {POWER_OFF}")),
        (false, false) => Err(format!(
            "{name}, the witness, is not heard and may vote for {}: have it back, or name it in `--dead` as well if it \
             is powered off",
            args.dead.join(", ")
        )),
        (true, false) | (false, true) => Ok(()),
    }
}

fn refuse_nodes(
    args: &Args,
    snapshot: &ClusterSnapshot,
    (desired, witness): (&DesiredCluster, Option<&PveHost>),
) -> Result<(), String> {
    let witness = witness.map(PveHost::name_any);
    let [survivors, dead] = [&args.survivors, &args.dead].map(|names| {
        names.iter().filter(|name| Some(*name) != witness.as_ref()).collect::<BTreeSet<_>>()
    });
    let status = snapshot.cluster.status.as_ref();
    let nodes = status.into_iter().flat_map(|status| &status.nodes);
    let listed: BTreeSet<_> =
        nodes.filter(|node| node.node_id.is_some()).map(|node| &node.name).collect();
    if listed.is_empty() {
        return Err(super::nobody_says(&args.cluster));
    }
    if let Some(name) = survivors.intersection(&dead).next() {
        return Err(format!("{name} is named as a survivor and as dead"));
    }
    let named: BTreeSet<_> = survivors.union(&dead).copied().collect();
    if let Some(name) = named.symmetric_difference(&listed).next() {
        let is_forgotten = listed.contains(name);
        return Err(if is_forgotten {
            format!("{name} is a node of {} and in neither list", args.cluster)
        } else {
            format!("{name} is no node of {}", args.cluster)
        });
    }
    for name in &named {
        let host = host_of(desired, name).and_then(|host| snapshot.hosts.get(&host.parse().ok()?));
        let Some(host) = host else {
            return Err(format!("{name} is not in `spec.nodes`, or has no PveHost"));
        };
        match (dead.contains(name), read::heard(host)) {
            (true, true) => {
                return Err(format!("{name} is not dead, its agent is heard: {POWER_OFF}"));
            }
            (false, false) => return Err(format!("{name} is no survivor: its agent is not heard")),
            _ => {}
        }
    }
    Ok(())
}

fn host_of(desired: &DesiredCluster, name: &str) -> Option<String> {
    let node = desired.nodes.iter().find(|node| node.name.as_str() == name);
    node.map(|node| node.host.to_string())
}

/// What the file in force says of quorum, as far as any host has told.
fn quorum(snapshot: &ClusterSnapshot) -> Quorum {
    let observed = snapshot.observed();
    let hosts = observed.current().map(|(_, view)| view).chain(observed.hosts.values());
    let mut texts = hosts.filter_map(|view| view.pmxcfs_file.as_ref()?.text.as_ref());
    let config = texts.find_map(|text| Config::read(&Document::parse(text.as_bytes())).ok());
    config.map(|config| config.quorum).unwrap_or_default()
}

/// To whom the dead would be a cluster, this is the moment to look at their plugs.
fn who_wins(args: &Args, snapshot: &ClusterSnapshot, quorum: &Quorum) -> String {
    let status = snapshot.cluster.status.as_ref();
    let nodes: Vec<_> = status.into_iter().flat_map(|status| &status.nodes).collect();
    let held = |dead: bool| -> u64 {
        let of = nodes.iter().filter(|node| !dead || args.dead.contains(&node.name));
        of.map(|node| u64::try_from(node.votes.unwrap_or(1)).unwrap_or(0)).sum()
    };
    let of_device = quorum.device.as_ref().map_or(0, |device| device.votes_of(held(false)));
    let (theirs, all) = (held(true), held(false) + of_device);
    let dead = nodes.iter().map(|node| &node.name).filter(|name| args.dead.contains(name));
    let dead = dead.map(String::as_str).collect::<Vec<_>>().join(", ");
    let then = "they are a second quorate cluster, and both start the guests of the other.";
    if is_quorate(theirs, all) {
        format!(
            "{dead} hold {theirs} of {all} votes: if they run, or are switched on together, {then}"
        )
    } else if is_quorate(theirs + of_device, all) {
        format!(
            "{dead} hold {theirs} of {all} votes, and the QDevice has {of_device}: if they run, or are switched on, and \
             it votes for them, {then}"
        )
    } else if quorum.two_node {
        format!(
            "{dead} has quorum alone, by `two_node`: if it runs, it is a second cluster, and both start the guests of the \
             other."
        )
    } else {
        format!("{dead} hold {theirs} of {all} votes: alone they are not quorate.")
    }
}

/// A machine is off because somebody looked at it, so each is asked for.
fn are_off(args: &Args, ask: Ask<'_>) -> anyhow::Result<Result<(), String>> {
    let dead: BTreeSet<_> = args.dead.iter().collect();
    if let Some(off) = &args.yes_they_are_off {
        let fits = off.iter().collect::<BTreeSet<_>>() == dead;
        let why = "`--yes-they-are-off` has to name the same nodes as `--dead`";
        return Ok(if fits { Ok(()) } else { Err(why.to_owned()) });
    }
    for name in dead {
        match ask(&format!("Is {name} powered off for good? Type {name}"))? {
            Some(said) if said == *name => {}
            Some(_) => return Ok(Err("nothing was done".to_owned())),
            None => {
                let dead = args.dead.join(",");
                return Ok(Err(format!(
                    "nobody can be asked here: say `--yes-they-are-off {dead}`"
                )));
            }
        }
    }
    Ok(Ok(()))
}

/// The cluster with the plan, or as it is when the patience ends.
async fn proposed(
    client: &Client,
    namespace: &str,
    args: &Args,
) -> anyhow::Result<ClusterSnapshot> {
    let until = Instant::now() + args.timeout.unsigned_abs();
    loop {
        let snapshot = read::snapshot(client, namespace, &args.cluster).await?;
        if offered(&snapshot).is_some() || Instant::now() >= until {
            return Ok(snapshot);
        }
        sleep(LOOK).await;
    }
}

fn offered(snapshot: &ClusterSnapshot) -> Option<&PveChange> {
    snapshot.open().filter(|change| change.spec.plan.risk == Risk::Recovery)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::cluster::fake::{change, client, cluster, server};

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

    /// The verdict, what was asked, and what was written.
    async fn said(
        objects: &[Value],
        args: &Args,
        answers: &[&str],
    ) -> (Verdict, Vec<String>, Vec<Value>) {
        let server = server(objects);
        let (mut asked, mut answers) = (Vec::new(), answers.iter());
        let mut ask = |question: &str| {
            asked.push(question.to_owned());
            Ok(answers.next().map(|word| (*word).to_owned()))
        };
        let verdict = recover(&client(&server), "pve", args, &mut ask).await.unwrap();
        let writes = server.lock().unwrap().writes.clone();
        (verdict, asked, writes.into_iter().map(|(_, body)| body["spec"].clone()).collect())
    }

    #[tokio::test]
    async fn each_of_the_dead_is_asked_for_and_stated_with_an_end_before_the_plan_is_approved() {
        let (verdict, asked, written) = said(&lost(), &args(&WORDS), &["n2", "n3", "prod"]).await;
        assert_eq!((verdict, asked.len(), written.len()), (Verdict::Fine, 3, 3));
        for stated in &written[..2] {
            assert_eq!(stated["absence"]["kind"], "Dead");
            assert!(stated["absence"]["until"].is_string(), "{stated}");
        }
        assert_eq!(written[2], json!({"approved": true}));
    }

    #[tokio::test]
    async fn another_word_ends_it_and_a_pipe_has_to_name_them() {
        for answers in [&["n2", "n2"][..], &["yes"], &[]] {
            let (verdict, _, written) = said(&lost(), &args(&WORDS), answers).await;
            assert_eq!((verdict, written.len()), (Verdict::Findings, 0), "{answers:?}");
        }
        let (verdict, _, written) = said(&lost(), &args(&WORDS), &["n2", "n3", "no"]).await;
        assert_eq!((verdict, written.len()), (Verdict::Findings, 2), "stated, and not approved");
        let named = |names| args(&[&WORDS[..], &["--yes-they-are-off", names]].concat());
        let (verdict, asked, written) = said(&lost(), &named("n3,n2"), &[]).await;
        assert_eq!((verdict, asked.len(), written.len()), (Verdict::Fine, 0, 3));
        let (verdict, _, written) = said(&lost(), &named("n2"), &[]).await;
        assert_eq!((verdict, written.len()), (Verdict::Findings, 0));
    }

    /// A forgotten node may run somewhere, and one that is heard does.
    #[tokio::test]
    async fn every_node_is_named_once_and_heard_as_it_is_said() {
        let everybody = ["n2", "n3", "prod"];
        for words in [["n1", "n2"], ["n1,n2", "n2,n3"], ["n1", "n2,n3,n4"], ["n1,n2", "n3"]] {
            let words = args(&["--survivors", words[0], "--dead", words[1]]);
            let (verdict, _, written) = said(&lost(), &words, &everybody).await;
            assert_eq!((verdict, written.len()), (Verdict::Findings, 0), "{words:?}");
        }
        let mut alive = lost();
        alive[2] = host("n2", true);
        let (verdict, _, written) = said(&alive, &args(&WORDS), &everybody).await;
        assert_eq!((verdict, written.len()), (Verdict::Findings, 0));
    }

    /// n1 is left of two with a device at w1, which is not heard.
    fn bereft() -> Vec<Value> {
        let text = "totem {\n  version: 2\n  cluster_name: prod\n  config_version: 7\n}\nquorum {\n  \
            provider: corosync_votequorum\n  device {\n    model: net\n    votes: 1\n  }\n}\nnodelist {\n  node {\n    \
            name: n1\n    nodeid: 1\n    ring0_addr: 10.0.0.1\n  }\n}\n";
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
    async fn a_witness_that_is_not_heard_is_named_among_the_dead_and_one_that_is_is_not() {
        let words = |dead| args(&["--survivors", "n1", "--dead", dead]);
        let (verdict, _, written) = said(&bereft(), &words("n2"), &["n2", "prod"]).await;
        assert_eq!((verdict, written.len()), (Verdict::Findings, 0));
        let answers = ["n2", "w1", "prod"];
        let (verdict, asked, written) = said(&bereft(), &words("n2,w1"), &answers).await;
        assert_eq!((verdict, asked.len()), (Verdict::Fine, 3));
        let kinds: Vec<_> = written[..2].iter().map(|spec| &spec["absence"]["kind"]).collect();
        assert_eq!(kinds, ["Dead", "Away"]);
        let mut heard = bereft();
        heard[3]["status"] = host("w1", true)["status"].clone();
        let (verdict, _, written) = said(&heard, &words("n2,w1"), &answers).await;
        assert_eq!((verdict, written.len()), (Verdict::Findings, 0));
        let (verdict, _, _) = said(&heard, &words("n2"), &["n2", "prod"]).await;
        assert_eq!(verdict, Verdict::Fine);
    }

    #[tokio::test]
    async fn of_a_cluster_that_has_quorum_nobody_is_called_dead() {
        let mut quorate = lost();
        quorate[0]["status"]["conditions"] = json!([{"type": "Quorate", "status": "True",
            "reason": "AsWanted", "message": "", "lastTransitionTime": "1970-01-01T00:00:00Z"}]);
        let (verdict, asked, written) = said(&quorate, &args(&WORDS), &["n2", "n3", "prod"]).await;
        assert_eq!((verdict, asked.len(), written.len()), (Verdict::Findings, 0, 0));
    }

    #[tokio::test]
    async fn only_the_plan_of_a_recovery_is_approved() {
        let mut other = lost();
        other[4] = change(7, "NodeRestart");
        let (verdict, _, written) = said(&other, &args(&WORDS), &["n2", "n3", "prod"]).await;
        assert_eq!((verdict, written.len()), (Verdict::Findings, 2), "the statements alone");
    }

    #[tokio::test]
    async fn the_first_line_says_who_would_win() {
        let server = server(&lost());
        let snapshot = read::snapshot(&client(&server), "pve", "prod").await.unwrap();
        let said = who_wins(&args(&WORDS), &snapshot, &Quorum::default());
        assert!(said.starts_with("n2, n3 hold 2 of 3 votes: if they run"), "{said}");
        let one = args(&["--survivors", "n1,n2", "--dead", "n3"]);
        let said = who_wins(&one, &snapshot, &Quorum::default());
        assert!(said.ends_with("not quorate."), "{said}");
        let said = who_wins(&one, &snapshot, &Quorum { two_node: true, ..Quorum::default() });
        assert!(said.starts_with("n3 has quorum alone"), "{said}");
        let server = super::super::fake::server(&bereft());
        let snapshot = read::snapshot(&client(&server), "pve", "prod").await.unwrap();
        let two = args(&["--survivors", "n1", "--dead", "n2,w1"]);
        let said = who_wins(&two, &snapshot, &quorum(&snapshot));
        assert!(said.starts_with("n2 hold 1 of 3 votes, and the QDevice has 1: if"), "{said}");
    }
}
