//! `kubectl pvecm whatif`: predicts which nodes keep quorum after a failure, and which guests run again.
//!
//! This module loads corosync.conf from a cluster or a file and formats the result. `pvecm-core`
//! makes the prediction.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, ensure};
use kube::ResourceExt as _;
use pvecm_core::conf::Document;
use pvecm_core::pve::ha::HaState;
use pvecm_core::situation::guest_table::{GuestTable, named_guests};
use pvecm_core::situation::observed::{Claim, HostView, ObservedCluster};
use pvecm_core::whatif::{
    AffectedGuests, Asked, Event, Faults, GuestResult, NoBaseline, Outcome, Part, SplitBrain,
    VoteModel, pairs, quorate_partition, singles,
};
use serde::Serialize;

use crate::commands::cluster_arg::ClusterArg;
use crate::connection::{Connection, online};
use crate::exit::{Verdict, refuse};
use crate::input::Input;
use crate::output::{Format, Text, print};
use crate::source::liveness;

/// The arguments of `whatif`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    cluster: ClusterArg,
    /// Work offline, from a corosync.conf that all nodes are assumed to run.
    #[arg(long, value_name = "FILE", conflicts_with = "cluster")]
    conf: Option<Input>,
    /// Nodes that fail at the same time; `witness` stands for the QDevice's host.
    #[arg(long, value_name = "NODE,...", value_delimiter = ',')]
    lose: Vec<String>,
    /// Links that fail on all nodes.
    #[arg(long, value_name = "link:N,...", value_delimiter = ',')]
    cut: Vec<String>,
    /// Split the network into partitions, such as `n1/n2,n3`. If one partition includes `witness`,
    /// the others cannot reach the QDevice's host.
    #[arg(long, value_name = "NODE,.../NODE,...")]
    partition: Option<String>,
    /// Check every pair of nodes that could fail together.
    #[arg(long, conflicts_with_all = ["lose", "cut", "partition"])]
    all_pairs: bool,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
}

/// The predicted result of each failure.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct WhatIfOutput {
    pub cluster: String,
    /// A one-line summary.
    pub verdict: String,
    pub failures: Vec<FailureResult>,
    /// The faults that the cluster already has. Each failure comes on top of them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub current_faults: Vec<String>,
    /// A split that leaves two partitions quorate, even if the user did not ask about it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub split_brain_when: Option<String>,
    /// There are too many splits to check them all for a split brain.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub split_brain_unchecked: bool,
    /// Settings that corosync does not apply as written.
    pub notes: Vec<String>,
    /// The assumptions of the prediction.
    pub assumed: Vec<String>,
}

/// One failure.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct FailureResult {
    pub failure: String,
    /// Whether exactly one partition keeps quorum.
    pub survived: bool,
    pub split_brain: bool,
    pub verdict: String,
    #[serde(flatten)]
    pub outcome: Outcome,
    /// The guests of the nodes that fail or are reset. A file says nothing about them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub guests: Vec<AffectedGuests>,
}

impl FailureResult {
    /// The guests by their result, in one line. `None` if no guest is affected.
    pub fn guests_summary(&self) -> Option<String> {
        let mut results: BTreeMap<GuestResult, BTreeSet<u32>> = BTreeMap::new();
        for row in &self.guests {
            results.entry(row.result).or_default().extend(&row.guests);
        }
        let clause = |(result, guests): (GuestResult, BTreeSet<u32>)| match result {
            GuestResult::Unknown if guests.is_empty() => "some guests are unknown".to_owned(),
            GuestResult::Down
            | GuestResult::Uncertain
            | GuestResult::Recovered
            | GuestResult::Unknown => {
                format!("{} {}", named_guests(&guests), result_word(result))
            }
        };
        let clauses: Vec<String> = results.into_iter().map(clause).collect();
        (!clauses.is_empty()).then(|| clauses.join("; "))
    }
}

const fn result_word(result: GuestResult) -> &'static str {
    match result {
        GuestResult::Down => "down",
        GuestResult::Uncertain => "uncertain",
        GuestResult::Recovered => "recovered",
        GuestResult::Unknown => "unknown",
    }
}

/// The input of a prediction.
#[derive(Debug)]
pub struct Cluster {
    name: String,
    text: String,
    /// The HA state of each node, where known.
    ha: BTreeMap<String, HaState>,
    faults: Faults,
    /// `None` for a file.
    guests: Option<GuestTable>,
    assumed: Vec<String>,
}

/// Runs `whatif`. The exit code is 1 if a failure is not survived, or if a split brain cannot be
/// ruled out.
pub fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let cluster = match &args.conf {
        None => {
            let snapshot = online(async {
                let (client, namespace) = connection.connect().await?;
                let name =
                    crate::source::live::cluster_name(&client, &namespace, args.cluster.name())
                        .await?;
                liveness::checked_snapshot(&client, &namespace, &name, args.output).await
            })?;
            let name = snapshot.cluster.name_any();
            match Cluster::of(&name, &snapshot.observed()) {
                Err(error) if error.is::<NoBaseline>() => {
                    refuse!("{name}: {error}; see `kubectl pvecm status {name}`");
                }
                cluster => cluster?.with_guests(snapshot.guest_table()),
            }
        }
        Some(file) => Cluster::of_file(file.to_string(), file.cluster_config()?),
    };
    let answer = answer(&cluster, args)?;
    print(args.output, &answer, || shown(&answer))?;
    let is_safe = answer.split_brain_when.is_none() && !answer.split_brain_unchecked;
    Ok(Verdict::when(is_safe && answer.failures.iter().all(|failure| failure.survived)))
}

impl Cluster {
    /// Builds the input from a corosync.conf alone.
    pub fn of_file(name: String, text: String) -> Self {
        let assumed = vec!["all nodes run this file, are up and quorate".to_owned()];
        Self { name, text, ha: BTreeMap::new(), faults: Faults::default(), guests: None, assumed }
    }

    /// Builds the input from the hosts' reports. Fails if they disagree on corosync.conf.
    pub fn of(name: &str, observed: &ObservedCluster) -> anyhow::Result<Self> {
        let current = observed.current().map(|(_, host)| host);
        let current: Vec<&HostView> = current.filter(|host| host.claim == Claim::Ours).collect();
        let no_file = || {
            format!("no connected host of {name} reports a corosync.conf; is there a cluster yet?")
        };
        ensure!(current.iter().any(|host| !host.is_empty()), no_file());
        let hosts = quorate_partition(&current)?;
        let files = || hosts.iter().filter_map(|host| host.pmxcfs_file.as_ref());
        let digests: BTreeSet<_> = files().map(|file| file.digest).collect();
        ensure!(
            digests.len() < 2,
            "the hosts of {name} do not agree on corosync.conf; wait until they do (see `kubectl \
             pvecm status {name}`)"
        );
        let text = files().find_map(|file| file.text.clone()).with_context(no_file)?;
        let ha = hosts.iter().map(|host| (host.hostname.clone(), host.ha)).collect();
        let faults = Faults::of(&VoteModel::of(&Document::parse(text.as_bytes()))?, &hosts);
        let assumed = if faults == Faults::default() {
            "all nodes are up and quorate, as they are now"
        } else {
            "the current faults are not repaired first"
        };
        let assumed = vec![assumed.to_owned()];
        Ok(Self { name: name.to_owned(), text, ha, faults, guests: None, assumed })
    }

    /// Makes the prediction name the guests.
    pub fn with_guests(self, guests: GuestTable) -> Self {
        Self { guests: Some(guests), ..self }
    }
}

fn answer(cluster: &Cluster, args: &Args) -> anyhow::Result<WhatIfOutput> {
    let Args { lose, cut, partition, all_pairs, .. } = args;
    let asked = Asked { lose: lose.clone(), cut: cut.clone(), partition: partition.clone() };
    predict(cluster, &asked, *all_pairs)
}

/// Predicts the failure in `asked`. If that is empty, predicts each single failure or each pair.
pub fn predict(cluster: &Cluster, asked: &Asked, all_pairs: bool) -> anyhow::Result<WhatIfOutput> {
    let Cluster { name, text, ha, faults, guests, assumed } = cluster;
    let model = VoteModel::of(&Document::parse(text.as_bytes()))?;
    let named = |(at, state): (&String, &HaState)| {
        let node = model.nodes().iter().find(|node| node.name == *at)?;
        Some((node.id, *state))
    };
    let ha = ha.iter().filter_map(named).collect();
    let failure = |event: &Event| {
        let outcome = Outcome::of(&model, &faults.added_to(&model, event))?;
        let table = guests.as_ref().filter(|_| !outcome.is_split_brain());
        anyhow::Ok(FailureResult {
            guests: table.map(|it| outcome.affected_guests(it, &cluster.ha)).unwrap_or_default(),
            failure: event.called(&model).to_string(),
            survived: outcome.is_survived(),
            split_brain: outcome.is_split_brain(),
            verdict: outcome.verdict(&ha),
            outcome,
        })
    };
    let events = events(&model, faults, asked, all_pairs)?;
    let failures = events.iter().map(failure).collect::<Result<Vec<_>, _>>()?;
    let split_brain = SplitBrain::of(&model);
    let split_brain_when = match &split_brain {
        SplitBrain::Possible(event) => Some(event.called(&model).to_string()),
        SplitBrain::Impossible | SplitBrain::Unknown => model
            .splits_at_start()
            .then(|| "corosync restarted during a network partition".to_owned()),
    };
    Ok(WhatIfOutput {
        cluster: name.clone(),
        verdict: verdict(&failures, all_pairs),
        failures,
        current_faults: faults.describe(&model),
        split_brain_unchecked: split_brain == SplitBrain::Unknown && split_brain_when.is_none(),
        split_brain_when,
        notes: model.notes().to_vec(),
        assumed: assumed.clone(),
    })
}

fn events(
    model: &VoteModel,
    faults: &Faults,
    asked: &Asked,
    all_pairs: bool,
) -> anyhow::Result<Vec<Event>> {
    let is_new = |event: &Event| !faults.overlaps(model, event);
    if all_pairs {
        let pairs: Vec<_> = pairs(model).into_iter().filter(is_new).collect();
        ensure!(!pairs.is_empty(), "`--all-pairs` needs at least three nodes that are online");
        return Ok(pairs);
    }
    if *asked == Asked::default() {
        return Ok(singles(model).into_iter().filter(is_new).collect());
    }
    Ok(vec![Event::read(model, asked)?])
}

fn verdict(failures: &[FailureResult], pairs: bool) -> String {
    if let [only] = failures {
        return format!("{}: {}", only.failure, only.verdict);
    }
    let what = if pairs { "pairs of nodes" } else { "single failures" };
    let fatal: Vec<&str> = failures
        .iter()
        .filter(|failure| !failure.survived)
        .map(|failure| failure.failure.as_str())
        .collect();
    let all = failures.len();
    match fatal[..] {
        [] => format!("each of {all} {what} is survived"),
        _ => format!(
            "{} of {all} {what} are survived; not survived: {}",
            all - fatal.len(),
            fatal.join("; ")
        ),
    }
}

fn shown(answer: &WhatIfOutput) -> Text {
    let WhatIfOutput {
        cluster,
        verdict,
        failures,
        current_faults,
        split_brain_when,
        notes,
        assumed,
        ..
    } = answer;
    let mut out = Text::default();
    out.long_line(format!("{cluster}: {verdict}"));
    for fault in current_faults {
        out.long_line(format!("Current fault: {fault}"));
    }
    match &failures[..] {
        [only] => out.wide_table(
            ["PARTITION", "VOTES", "NEEDED", "QDEVICE", "QUORUM"],
            &only.outcome.parts.iter().flat_map(rows).collect::<Vec<_>>(),
        ),
        several => out.wide_table(
            ["FAILURE", "SURVIVED", "RESULT"],
            &several.iter().map(row).collect::<Vec<_>>(),
        ),
    }
    show_guests(&mut out, failures);
    if let Some(when) = split_brain_when {
        out.long_line(format!(
            "SPLIT BRAIN is possible: with {when}, two partitions keep quorum and start the same \
             guests"
        ));
    }
    if answer.split_brain_unchecked {
        out.long_line(
            "NOT CHECKED: whether a split brain is possible. The nodes have too many different \
             vote counts.",
        );
        out.long_line("Check the splits that matter with --partition.");
    }
    for note in notes {
        out.long_line(format!("Note: {note}"));
    }
    for assumption in assumed {
        out.long_line(format!("Assumed: {assumption}"));
    }
    out
}

/// The reasons are shown only for a single failure.
fn show_guests(out: &mut Text, failures: &[FailureResult]) {
    match failures {
        [only] if only.guests.is_empty() => {}
        [only] => {
            let row = |it: &AffectedGuests| {
                [it.node.clone(), result_word(it.result).to_owned(), it.message.clone()]
            };
            let rows: Vec<_> = only.guests.iter().map(row).collect();
            out.wide_table(["NODE", "GUESTS", "WHY"], &rows);
        }
        several => {
            for failure in several {
                if let Some(summary) = failure.guests_summary() {
                    out.long_line(format!("With {}: {summary}", failure.failure));
                }
            }
        }
    }
}

fn row(failure: &FailureResult) -> [String; 3] {
    let survived = match (failure.survived, failure.split_brain) {
        (true, _) => "yes",
        (false, true) => "SPLIT",
        (false, false) => "no",
    };
    [failure.failure.clone(), survived.to_owned(), failure.verdict.clone()]
}

/// The rows of a partition: one for the members with the QDevice's vote, one for the others.
fn rows(part: &Part) -> Vec<[String; 5]> {
    let yes = |is: bool| if is { "yes" } else { "no" }.to_owned();
    let alike = |has_device: bool| {
        let members: Vec<_> =
            part.members.iter().filter(|member| member.has_device == has_device).collect();
        let first = *members.first()?;
        let names: Vec<&str> = members.iter().map(|member| member.name.as_str()).collect();
        let mut needed = part.needed.to_string();
        if let Some(millis) = part.lowered_after_millis {
            needed.push_str(&format!(" after {} s", millis / 1000));
        }
        let votes = format!("{} of {}", first.present, part.expected);
        let device = if has_device { "yes" } else { "-" }.to_owned();
        Some([names.join(", "), votes, needed, device, yes(first.quorate)])
    };
    [true, false].into_iter().filter_map(alike).collect()
}

#[cfg(test)]
mod tests {
    use pvecm_core::pve::guest_config::GuestConfig;
    use pvecm_core::pve::guest_needs::{NodeGuests, Placement, PlacementFiles};
    use pvecm_core::pve::references::ReferenceKind;

    use super::*;
    use crate::source::files;

    fn args(words: &str) -> Args {
        #[derive(clap::Parser)]
        struct Line {
            #[command(flatten)]
            args: Args,
        }
        let words = ["whatif"].into_iter().chain(words.split_whitespace());
        <Line as clap::Parser>::try_parse_from(words).unwrap().args
    }

    /// Nodes n1, n2, ... on two links, with these lines of `quorum`.
    fn cluster(nodes: u32, quorum: &str) -> Cluster {
        let node = |n: u32| {
            format!(
                "  node {{\n    name: n{n}\n    nodeid: {n}\n    ring0_addr: 10.0.0.{n}\n    \
                 ring1_addr: 10.0.1.{n}\n  }}\n"
            )
        };
        let nodes: String = (1..=nodes).map(node).collect();
        let text = format!(
            "totem {{\n  version: 2\n  cluster_name: prod\n  config_version: 1\n  secauth: \
             on\n}}\nnodelist {{\n{nodes}}}\nquorum {{\n  provider: \
             corosync_votequorum\n{quorum}}}\n"
        );
        Cluster {
            name: "prod".to_owned(),
            text,
            ha: BTreeMap::new(),
            faults: Faults::default(),
            guests: None,
            assumed: Vec::new(),
        }
    }

    fn transcript(cluster: &Cluster, words: &str) -> String {
        match answer(cluster, &args(words)) {
            Ok(answer) => format!("$ whatif {words}\n{}\n", shown(&answer)),
            Err(why) => format!("$ whatif {words}\nerror: {why:#}\n\n"),
        }
    }

    #[test]
    fn an_answer_fits_on_one_screen() {
        let lms = "  device {\n    model: net\n    net {\n      host: w1\n      algorithm: lms\n      \
             tie_breaker: 3\n    }\n  }\n";
        let ffsplit =
            "  device {\n    model: net\n    votes: 1\n    net {\n      host: w1\n    }\n  }\n";
        let odd = "  auto_tie_breaker: 1\n";
        let outputs = [
            transcript(&cluster(3, ""), "prod"),
            transcript(&cluster(4, ffsplit), "prod"),
            transcript(&cluster(4, ffsplit), "prod --all-pairs"),
            transcript(&cluster(3, ""), "prod --lose n1"),
            transcript(&cluster(3, ""), "prod --lose n1,n3"),
            transcript(&cluster(3, odd), "prod --cut link:0,link:1"),
            transcript(&cluster(4, lms), "prod --partition n1,n2/n3,n4"),
            transcript(&cluster(4, ffsplit), "prod --lose witness --partition n1,n2/n3,n4"),
            transcript(&cluster(2, "  two_node: 1\n"), "prod"),
            transcript(&cluster(2, "  two_node: 1\n"), "prod --partition n1/n2"),
            transcript(&cluster(4, "  two_node: 1\n"), "prod --lose n1"),
            transcript(&cluster(5, "  last_man_standing: 1\n"), "prod --lose n1,n2"),
        ];
        insta::assert_snapshot!(outputs.concat());
    }

    #[test]
    fn invalid_failures_are_rejected_with_a_reason() {
        let three = cluster(3, "");
        let outputs = [
            "prod --lose n7",
            "prod --lose witness",
            "prod --lose n1,n2,n3",
            "prod --cut link:4",
            "prod --cut 0",
            "prod --partition n1",
            "prod --partition n1/n2",
            "prod --partition n1/n2,n3,n1",
            "prod --lose n1 --partition n1/n2,n3",
        ];
        let outputs = outputs.map(|words| transcript(&three, words)).concat();
        insta::assert_snapshot!(outputs + &transcript(&cluster(2, ""), "prod --all-pairs"));
    }

    /// Three healthy hosts that report this cluster.
    fn observed() -> ObservedCluster {
        let mut hosts = files::members(&cluster(3, "").text, &files::Facts::new()).unwrap();
        for host in hosts.values_mut() {
            host.claim = Claim::Ours;
        }
        ObservedCluster { hosts, ..ObservedCluster::default() }
    }

    #[test]
    fn starts_from_the_state_that_the_hosts_report() {
        let mut observed = observed();
        let of = |observed: &ObservedCluster| Cluster::of("prod", observed).unwrap();
        assert_eq!(of(&observed).assumed, ["all nodes are up and quorate, as they are now"]);
        for (name, host) in &mut observed.hosts {
            host.connected = name.as_str() != "n3";
            host.members.retain(|id| id.get() != 3);
            host.ha = HaState::Active;
        }
        let cluster = of(&observed);
        assert!(transcript(&cluster, "prod").contains("\nCurrent fault: n3 is offline\n"));
        let verdict = answer(&cluster, &args("prod --lose n1,n3")).unwrap().verdict;
        assert!(verdict.ends_with("(HA reset after about 60 s)"), "{verdict}");
    }

    /// n1 has the HA guests 100 and 101, of which 101 has a local disk, and the guests 102 and 103.
    /// All but 103 run. The agent of n3 is too old to report its guests.
    fn with_guests(ha: HaState) -> Cluster {
        let resources = (ReferenceKind::HaResource, "vm: 100\n\nvm: 101\n".to_owned());
        let files = PlacementFiles { references: [resources].into(), ..PlacementFiles::default() };
        let mut guests = NodeGuests::default();
        for (id, config) in [(100, ""), (101, "scsi0: local:101/a.raw"), (102, ""), (103, "")] {
            Placement::new(&files).add(
                &mut guests,
                id,
                false,
                &GuestConfig::new(config.as_bytes()),
            );
        }
        let mut observed = observed();
        for (node, guests) in [("n1", guests), ("n2", NodeGuests::default())] {
            let reported = &mut observed.hosts.get_mut(&node.parse().unwrap()).unwrap().health;
            reported.guests.get_or_insert_default().add(node, guests);
            reported.running_guests = Some([100, 101, 102].into());
        }
        observed.hosts.values_mut().for_each(|host| host.ha = ha);
        Cluster::of("prod", &observed).unwrap().with_guests(GuestTable::new(&observed))
    }

    #[test]
    fn a_live_answer_says_what_becomes_of_the_guests() {
        let outputs = [
            transcript(&with_guests(HaState::Active), "prod"),
            transcript(&with_guests(HaState::Active), "prod --lose n1"),
            transcript(&with_guests(HaState::Active), "prod --lose n2,n3"),
            transcript(&with_guests(HaState::Disarmed), "prod --lose n1"),
            transcript(&with_guests(HaState::Disarmed), "prod --partition n1/n2,n3"),
        ];
        insta::assert_snapshot!(outputs.concat());
    }

    /// The verdict on all single failures of a live cluster with one fault.
    fn live_verdict(nodes: u32, quorum: &str, fault: impl Fn(u32, &mut HostView)) -> String {
        let text = cluster(nodes, quorum).text;
        let mut hosts = files::members(&text, &files::Facts::new()).unwrap();
        for (host, n) in hosts.values_mut().zip(1..) {
            (host.claim, host.ring) = (Claim::Ours, Some("1.f".to_owned()));
            host.device.casts = !quorum.is_empty();
            fault(n, host);
        }
        let observed = ObservedCluster { hosts, ..ObservedCluster::default() };
        answer(&Cluster::of("prod", &observed).unwrap(), &args("prod")).unwrap().verdict
    }

    const WITNESS: &str =
        "  device {\n    model: net\n    votes: 1\n    net {\n      host: w1\n    }\n  }\n";

    #[test]
    fn a_live_answer_starts_from_a_lost_witness() {
        assert_eq!(live_verdict(2, WITNESS, |_, _| ()), "each of 5 single failures is survived");
        assert_eq!(
            live_verdict(2, WITNESS, |_, host| host.device.casts = false),
            "2 of 4 single failures are survived; not survived: n1 lost; n2 lost"
        );
        assert_eq!(
            live_verdict(2, WITNESS, |_, host| host.device.unreachable = true),
            live_verdict(2, WITNESS, |_, host| host.device.casts = false)
        );
        assert_eq!(
            live_verdict(2, WITNESS, |n, host| host.device.casts = n == 1),
            "4 of 5 single failures are survived; not survived: n1 lost"
        );
    }

    #[test]
    fn a_live_answer_starts_from_a_broken_link() {
        let verdict = live_verdict(3, "", |n, host| {
            let others = host.members.iter().filter(|id| id.get() != n);
            host.link_faults = others.map(|id| (1_u32.try_into().unwrap(), *id)).collect();
        });
        assert_eq!(verdict, "4 of 5 single failures are survived; not survived: link 0 cut");
    }

    #[test]
    fn a_link_that_is_down_on_one_node_costs_only_that_node() {
        let mut observed = observed();
        let n1 = observed.hosts.values_mut().next().unwrap();
        let others = n1.members.iter().skip(1);
        n1.link_faults = others.map(|id| (1_u32.try_into().unwrap(), *id)).collect();
        let cluster = Cluster::of("prod", &observed).unwrap();
        let answer = answer(&cluster, &args("prod --cut link:0")).unwrap();
        assert!(answer.verdict.contains("n2, n3 keep quorum; n1 loses"), "{}", answer.verdict);
        assert_eq!(answer.current_faults, ["link 1 is down between n1 and n2, n1 and n3"]);
    }

    #[test]
    fn a_cluster_without_quorum_survives_nothing() {
        let mut observed = observed();
        observed.hosts.values_mut().for_each(|host| host.quorate = false);
        let error = Cluster::of("prod", &observed).map(|cluster| cluster.text).unwrap_err();
        assert_eq!(error.downcast_ref(), Some(&NoBaseline::NoQuorum));
    }

    /// The heartbeat of n3 has not expired yet, and its last report lists all three nodes.
    #[test]
    fn a_live_answer_starts_from_a_powered_off_node() {
        let verdict = live_verdict(3, "", |n, host| {
            if n != 3 {
                host.ring = Some("1.13".to_owned());
                host.members.retain(|id| id.get() != 3);
            }
        });
        assert_eq!(verdict, "2 of 4 single failures are survived; not survived: n1 lost; n2 lost");
    }

    /// A prediction for a file that only some hosts run would be meaningless.
    #[test]
    fn fails_if_the_hosts_disagree_or_report_no_configuration() {
        let mut observed = observed();
        let why = |observed: &ObservedCluster| {
            Cluster::of("prod", observed).map(|cluster| cluster.text).unwrap_err().to_string()
        };
        let file = observed.hosts.values_mut().next().unwrap().pmxcfs_file.as_mut().unwrap();
        file.digest = pvecm_core::ids::Digest::of(b"another");
        assert!(why(&observed).contains("do not agree on corosync.conf"), "{}", why(&observed));
        for host in observed.hosts.values_mut() {
            host.claim = Claim::Other("test".to_owned());
        }
        assert!(why(&observed).contains("is there a cluster yet?"), "{}", why(&observed));
    }

    #[test]
    fn predicts_fencing_for_hosts_with_active_ha() {
        let mut three = cluster(3, "");
        three.ha.insert("n1".to_owned(), HaState::Active);
        let verdict = |cluster: &Cluster| {
            answer(cluster, &args("prod --partition n1/n2,n3")).unwrap().verdict
        };
        assert!(verdict(&three).ends_with("(HA reset after about 60 s)"));
        three.ha.insert("n1".to_owned(), HaState::Idle);
        assert!(verdict(&three).ends_with("n1 loses quorum, with /etc/pve read-only"));
    }
}
