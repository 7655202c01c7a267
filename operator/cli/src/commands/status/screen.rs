//! The text of `status`: the verdict, the problems, a summary, the nodes and the risks.

use kube::ResourceExt as _;
use pvecm_core::health::Code;
use pvecm_core::reason::is_progress;
use pvecm_crds::PveCluster;
use pvecm_crds::cluster::{Drifted, LinkFault, NodeStatus, PveClusterStatus, QuorumStatus};
use pvecm_crds::condition::kind;
use pvecm_crds::host::LinkClass;
use pvecm_crds::maintenance::REMAINING_ANNOTATION;
use pvecm_crds::problem::Problem;

use super::health::{self, Health, condition, offline_members};
use crate::commands::maintenance::open_run;
use crate::output::render::verdict::{add_accepted, trial_facts};
use crate::output::render::{absence, problems};
use crate::output::{Text, Tone};

/// The state of a cluster in a few words, and their colour.
pub fn verdict(cluster: &PveCluster) -> (Tone, String) {
    let Health { level, verdict } = Health::of(cluster);
    (level.tone(), verdict)
}

/// The status of one cluster. `outage` is the warning that no operator is running.
/// `copy` describes the outside copy, which only the hosts report.
pub fn screen(cluster: &PveCluster, outage: Option<&str>, copy: Option<String>) -> Text {
    let mut text = Text::default();
    let (tone, verdict) = verdict(cluster);
    let Some(status) = cluster.reported() else {
        let warning = outage.map(str::to_owned).or_else(|| health::stale(cluster));
        text.verdict(cluster.name_any(), tone, warning.unwrap_or(verdict));
        return text;
    };
    let mut facts = Vec::new();
    if let Some(outage) = outage {
        text.verdict(cluster.name_any(), Tone::Warning, outage);
        facts.push(("Last state", verdict));
    } else {
        text.verdict(cluster.name_any(), tone, verdict);
    }
    let faults = problems::incidents(status);
    if !faults.is_empty() {
        text.blank();
    }
    problems::add(&mut text, faults, &problems::now());
    problems::add_reboots(&mut text, &status.problems);
    facts.extend(progress(cluster, status));
    facts.extend(state(status));
    facts.extend(copy.map(|copy| ("Copy", copy)));
    facts.extend(trial_facts(cluster));
    text.blank();
    text.facts(&facts);
    if !status.nodes.is_empty() {
        // Only a host with a current report can tell that a node is offline.
        let is_known = status.quorum.is_some();
        let rows: Vec<_> = status.nodes.iter().map(|node| node_row(node, is_known)).collect();
        text.blank();
        text.table(["NODE", "ID", "VOTES", "ONLINE", "ADDRESSES"], &rows);
    }
    add_details(&mut text, status);
    problems::add_risks(&mut text, &status.problems);
    add_accepted(&mut text, cluster);
    text
}

/// The problems of the last 30 days.
pub fn history(name: &str, listed: &[&Problem]) -> Text {
    let mut text = Text::default();
    let now = problems::now();
    let rows: Vec<_> = listed.iter().map(|problem| problems::history_row(problem, &now)).collect();
    if rows.is_empty() {
        text.verdict(name, Tone::Good, "no problem in the last 30 days");
    } else {
        let header = problems::HISTORY_HEADER.map(str::to_uppercase);
        text.table(header.each_ref().map(String::as_str), &rows);
        problems::add_reboots(&mut text, listed.iter().copied());
    }
    text
}

/// One row for each cluster.
pub fn overview(clusters: &[PveCluster], lacks_operator: bool) -> Text {
    let row = |cluster: &PveCluster| {
        let status = cluster.reported().filter(|_| !lacks_operator);
        let quorum = status.and_then(|status| status.quorum.as_ref());
        let (_, verdict) = verdict(cluster);
        [
            cluster.namespace().unwrap_or_default(),
            cluster.name_any(),
            status.and_then(|status| status.nodes_ready.clone()).unwrap_or_else(|| "?".into()),
            quorum.map_or("?".into(), |votes| format!("{}/{}", votes.present, votes.expected)),
            if lacks_operator { format!("Unknown (last state: {verdict})") } else { verdict },
        ]
    };
    let rows: Vec<_> = clusters.iter().map(row).collect();
    let mut text = Text::default();
    text.wide_table(["NAMESPACE", "NAME", "NODES", "VOTES", "STATUS"], &rows);
    text
}

/// The operator's current work, or the reason why it waits.
fn progress(cluster: &PveCluster, status: &PveClusterStatus) -> Vec<(&'static str, String)> {
    let mut facts = Vec::new();
    if let Some(change) = &status.change {
        let name = &change.name;
        let stages = change.stages;
        let position = match change.stage {
            0 => format!("{name}, not started"),
            stage => format!("{name}, stage {stage} of {stages}"),
        };
        facts.push(("Change", position));
    }
    let ready = condition(status, kind::READY).filter(|ready| ready.status != "True");
    if let Some(ready) =
        ready.filter(|ready| !health::is_symptom(cluster, kind::READY, &ready.reason))
    {
        let is_running = is_progress(&ready.reason);
        facts.push((if is_running { "Now" } else { "Reason" }, ready.message.clone()));
        if !is_running {
            let namespace = cluster.namespace().unwrap_or_default();
            let name = cluster.name_any();
            facts.push(("Help", format!("`kubectl pvecm explain {name} -n {namespace}`")));
        }
    }
    let later = status
        .plan
        .iter()
        .filter(|_| !health::only_has_faults(cluster))
        .flat_map(|plan| plan.waiting.iter().filter(|entry| !plan.notes.contains(entry)))
        .enumerate();
    facts.extend(later.map(|(index, step)| (if index == 0 { "Later" } else { "" }, step.clone())));
    facts.extend(run_facts(cluster));
    facts.extend(status.maintenance.iter().map(|it| {
        let why = if it.message.is_empty() { String::new() } else { format!(": {}", it.message) };
        ("Maintenance", format!("{}, {:?}{why}", it.node, it.state))
    }));
    let missing = status.maintenance.iter().filter(|it| it.lacks_something());
    facts.extend(missing.map(|it| {
        let end = format!(
            "kubectl pvecm maintenance end --in {} -n {} --without {}",
            cluster.name_any(),
            cluster.namespace().unwrap_or_default(),
            it.missing.join(",")
        );
        ("", format!("start what is missing; to go on without it, run `{end}`"))
    }));
    let paused = condition(status, kind::PAUSED).filter(|paused| paused.status == "True");
    facts.extend(paused.map(|paused| ("Paused", paused.message.clone())));
    facts.extend(status.warnings.iter().map(|warning| ("Warning", warning.clone())));
    facts
}

/// A run that has not ended, or the result of the last one for a day.
fn run_facts(cluster: &PveCluster) -> Vec<(&'static str, String)> {
    let mut facts = Vec::new();
    if let Some(run) = open_run::shown(cluster) {
        facts.push(("Run", run.summary()));
        if run.has_ended() {
            facts.extend(run.report.iter().map(|line| ("", line.clone())));
        } else {
            facts.push(("", open_run::next_steps(cluster, run)));
        }
    }
    if let Some(left) = cluster.annotations().get(REMAINING_ANNOTATION) {
        let abort = cluster.maintenance_command("abort");
        facts.push(("Run", format!("`maintenance each` has not ended (remaining: {left})")));
        facts.push(("", format!("To give it up, run `kubectl pvecm {abort}`")));
    }
    facts
}

fn state(status: &PveClusterStatus) -> Vec<(&'static str, String)> {
    let mut facts = vec![("Quorum", quorum(status).unwrap_or("unknown".to_owned()))];
    facts.extend(status.quorum.as_ref().and_then(qdevice).map(|votes| ("QDevice", votes)));
    let is_formed = status.nodes.iter().any(|node| node.node_id.is_some());
    let version = match status.config_version {
        Some(version) => format!("version {version}"),
        None if is_formed => "the version is unknown or differs between nodes".to_owned(),
        None => return facts,
    };
    facts.extend(link_in_use(status).map(|link| ("Link", link)));
    facts.push(("Config", version));
    facts
}

fn link_in_use(status: &PveClusterStatus) -> Option<String> {
    let link = status.preferred_link?;
    let offline = offline_members(status);
    let is_down = |fault: &LinkFault| {
        fault.number == link && fault.class == LinkClass::Broken && !offline.contains(&&*fault.to)
    };
    let exception = if status.links.iter().any(is_down) { ", except where it is down" } else { "" };
    Some(format!("{link} is in use{exception}"))
}

/// The quorum votes and, if there is quorum, how many nodes may still fail.
pub(super) fn quorum(status: &PveClusterStatus) -> Option<String> {
    let QuorumStatus { present, expected, needed, failures_survived, .. } =
        status.quorum.as_ref()?;
    let votes = format!("{present} of {expected} votes, {needed} needed");
    Some(if status.problems.iter().any(|problem| problem.code == Code::QuorumForced.name()) {
        format!("forced with `pvecm expected`: {votes}")
    } else if present < needed {
        votes
    } else {
        format!("{votes}; {}", margin(*failures_survived))
    })
}

/// How many more nodes may fail, in words.
pub fn margin(failures: i32) -> String {
    match failures {
        0 => "no node may fail".to_owned(),
        1 => "1 node may fail".to_owned(),
        _ => format!("{failures} nodes may fail"),
    }
}

/// The votes of the QDevice, and the margin without them.
pub fn qdevice(quorum: &QuorumStatus) -> Option<String> {
    let mut line = format!("{} of these votes", quorum.device?);
    if !quorum.device_missing_on.is_empty() {
        line.push_str(&format!(", not counted on {}", quorum.device_missing_on.join(", ")));
    }
    if let Some(failures) = quorum.failures_survived_without_device {
        line.push_str(&format!("; without it, {}", margin(failures)));
    }
    Some(line)
}

fn add_details(text: &mut Text, status: &PveClusterStatus) {
    let nodes = status.nodes.iter();
    let nodes = nodes.filter_map(|node| Some(format!("{}: {}", node.name, node.message.as_ref()?)));
    // Every link to an offline node is down. Listing them would bury the cause.
    let offline = offline_members(status);
    let is_news = |fault: &&LinkFault| fault.message.is_some() || !offline.contains(&&*fault.to);
    let links = status.links.iter().filter(is_news).map(|fault| format!("Link {fault}"));
    // These are the symptoms of the listed problems, if there are any.
    let is_unexplained = problems::faults(status).is_empty();
    let symptoms = nodes.chain(links).filter(|_| is_unexplained);
    let details: Vec<_> = symptoms.chain(absence::sentences(status)).collect();
    if !details.is_empty() {
        text.blank();
        text.styled(Tone::Heading, "Details");
    }
    for detail in details {
        text.indented(detail);
    }
    if !status.drift.is_empty() {
        let rows: Vec<_> = status.drift.iter().map(drift_row).collect();
        text.blank();
        text.styled(Tone::Heading, "Manual edits (drift)");
        text.table_of_values(["KEY", "SPEC", "/ETC/PVE", "DISK", "RUNNING", "HOSTS"], &rows);
        text.indented("To keep them: `kubectl pvecm manual-edit keep`");
        text.indented("To revert them: `kubectl pvecm manual-edit revert`");
    }
}

fn node_row(node: &NodeStatus, is_known: bool) -> [String; 5] {
    let number = |value: Option<i64>| value.map_or("-".to_owned(), |value| value.to_string());
    let addresses = node.addresses.iter().map(|one| format!("{}={}", one.link, one.address));
    [
        node.name.clone(),
        number(node.node_id),
        number(node.votes),
        match node.message.as_deref() {
            _ if node.online => "yes",
            Some(NodeStatus::NOT_QUORATE) => "no quorum",
            Some(_) | None if !is_known => "?",
            Some(_) | None => "no",
        }
        .to_owned(),
        addresses.collect::<Vec<_>>().join(" "),
    ]
}

fn drift_row(drift: &Drifted) -> [String; 6] {
    let Drifted { hosts, key, spec, pmxcfs, disk, running } = drift;
    let value = |value: &Option<String>| value.clone().unwrap_or_else(|| "-".to_owned());
    [key.clone(), value(spec), value(pmxcfs), value(disk), value(running), hosts.join(", ")]
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fake;

    fn shown(cluster: Value, outage: Option<&str>) -> String {
        screen(&serde_json::from_value(cluster).unwrap(), outage, None).to_string()
    }

    #[test]
    fn a_healthy_cluster_shows_only_its_quorum_and_nodes() {
        let expected = "\
prod: Ready

Quorum   3 of 3 votes, 2 needed; 1 node may fail
Config   version 7

NODE   ID   VOTES   ONLINE   ADDRESSES
n1     1    1       yes      0=10.0.0.1
n2     2    1       yes      0=10.0.0.2
n3     3    1       yes      0=10.0.0.3
";
        assert_eq!(shown(fake::reported("AsWanted", "Quorate"), None), expected);
    }

    #[test]
    fn a_change_in_progress_is_not_shown_as_a_failure() {
        let mut cluster = fake::reported("WaitingForHost", "Quorate");
        cluster["status"]["change"] =
            json!({"name": "prod-7", "stage": 1, "stages": 2, "sentence": "the message"});
        let (tone, _) = verdict(&serde_json::from_value(cluster.clone()).unwrap());
        assert_eq!(tone, Tone::Progress);
        let start = "prod: Change in progress\n\nChange   prod-7, stage 1 of 2\nNow      the message\nQuorum";
        let screen = shown(cluster, None);
        assert!(screen.starts_with(start), "{screen}");
    }

    #[test]
    fn problems_follow_the_nodes() {
        let mut cluster = fake::reported("NotQuorate", "Quorate");
        let status = &mut cluster["status"];
        status["nodes"][2]["message"] = json!("the agent is disconnected");
        status["plan"] = json!({"sentence": "the message", "waiting": ["n4 joins", "n5 joins"]});
        status["links"] = json!([
            {"number": 0, "from": "n1", "to": "n3"},
            {"number": 0, "from": "n2", "to": "n3", "class": "Broken", "message": "why"},
            {"number": 1, "from": "n1", "to": "n2", "class": "Lossy"}]);
        status["drift"] = json!([
            {"hosts": ["n1", "n2"], "key": "totem.token", "spec": "5000",
             "pmxcfs": "5000", "disk": "4000", "running": "5000"},
            {"hosts": ["n2"], "key": "quorum.expected_votes", "running": "9"}]);
        let expected = "\
prod: Degraded (n3 offline)

Reason   the message
Help     `kubectl pvecm explain prod -n pve`
Later    n4 joins
         n5 joins
Quorum   2 of 3 votes, 2 needed; no node may fail
Config   version 7

NODE   ID   VOTES   ONLINE   ADDRESSES
n1     1    1       yes      0=10.0.0.1
n2     2    1       yes      0=10.0.0.2
n3     3    1       no       0=10.0.0.3

Details
  n3: the agent is disconnected
  Link 0 from n2 to n3 is not connected: why
  Link 1 from n1 to n2 is Lossy

Manual edits (drift)
KEY                     SPEC   /ETC/PVE   DISK   RUNNING   HOSTS
totem.token             5000   5000       4000   5000      n1, n2
quorum.expected_votes   -      -          -      9         n2
  To keep them: `kubectl pvecm manual-edit keep`
  To revert them: `kubectl pvecm manual-edit revert`
";
        assert_eq!(shown(cluster, None), expected);
    }

    #[test]
    fn a_dead_node_is_one_problem_without_its_symptoms() {
        let screen = shown(fake::with_dead_node(), None);
        assert!(
            screen.starts_with("prod: Degraded, n3 is offline\n\nn3 is offline since "),
            "{screen}"
        );
        assert!(screen.contains("  Next: switch it on\n\nQuorum "), "{screen}");
        assert!(
            !screen.contains("Details") && screen.contains("only link (SingleLink)."),
            "{screen}"
        );
        let mut edited = fake::with_dead_node();
        edited["status"]["met"]["generation"] = json!(0);
        assert!(shown(edited, None).contains("\nReason   the message\n"));
    }

    #[test]
    fn a_leftover_is_in_the_verdict_and_has_its_next_step() {
        let mut cluster = fake::reported("AsWanted", "Quorate");
        cluster["status"]["problems"] = json!([{"code": "SettingLeftover", "severity": "Risk",
            "headline": "the headline", "evidence": "The values.", "next": "the edit"}]);
        let screen = shown(cluster, None);
        assert!(
            screen.starts_with("prod: Ready, but removed settings are still active\n"),
            "{screen}"
        );
        assert!(screen.contains("(SettingLeftover). The values.\n  Next: the edit"), "{screen}");
    }

    #[test]
    fn a_failed_trial_and_what_is_accepted_are_shown() {
        let screen = shown(fake::with_accepted_failure(), None);
        let trials = "Trials   1 passed, 1 failed\n         SSH for migrations and consoles fails from n1 to n2\n";
        assert!(screen.contains(trials) && screen.contains("\nSshStopped on n2\n"), "{screen}");
        assert!(screen.contains("accept SshStopped --node n2 --withdraw --in prod"), "{screen}");
        assert!(!screen.contains("NodeCrashed"), "that crash is too old to be listed: {screen}");
    }

    #[test]
    fn the_link_in_use_is_shown() {
        let mut cluster = fake::reported("AsWanted", "Quorate");
        cluster["status"]["preferredLink"] = json!(1);
        assert!(shown(cluster.clone(), None).contains("\nLink     1 is in use\n"));
        cluster["status"]["links"] = json!([{"number": 1, "from": "n1", "to": "n3"}]);
        assert!(shown(cluster, None).contains("1 is in use, except where it is down"));
    }

    #[test]
    fn a_pause_and_differing_versions_are_shown() {
        let mut cluster = fake::reported("Paused", "Quorate");
        cluster["status"]["configVersion"] = Value::Null;
        let screen = shown(cluster, None);
        assert!(screen.contains("\nPaused   the message\n"), "{screen}");
        assert!(screen.contains("\nConfig   the version is unknown or differs"), "{screen}");
    }

    #[test]
    fn the_qdevice_line_names_the_nodes_that_do_not_count_its_vote() {
        let line = |quorum: Value| qdevice(&serde_json::from_value(quorum).unwrap());
        let mut quorum = json!({"present": 4, "expected": 5, "needed": 3, "failuresSurvived": 1});
        assert_eq!(line(quorum.clone()), None);
        quorum["device"] = json!(0);
        quorum["deviceMissingOn"] = json!(["n1", "n2"]);
        quorum["failuresSurvivedWithoutDevice"] = json!(1);
        let expected = "0 of these votes, not counted on n1, n2; without it, 1 node may fail";
        assert_eq!(line(quorum).as_deref(), Some(expected));
    }

    #[test]
    fn a_status_with_only_the_default_of_the_crd_is_no_status() {
        let mut cluster = fake::cluster();
        cluster["status"] = json!({"observedGeneration": 0});
        let screen = shown(cluster, None);
        assert!(screen.starts_with("prod: there is no status yet"), "{screen}");
        assert_eq!(screen.lines().count(), 1, "{screen}");
    }

    #[test]
    fn without_an_operator_the_last_status_is_not_shown_as_current() {
        let screen = shown(fake::reported("AsWanted", "Quorate"), Some("no operator is running"));
        let start = "prod: no operator is running\n\nLast state   Ready\n";
        assert!(screen.starts_with(start), "{screen}");
    }

    #[test]
    fn a_running_node_without_quorum_is_not_called_offline() {
        let node = NodeStatus {
            message: Some(NodeStatus::NOT_QUORATE.to_owned()),
            ..NodeStatus::default()
        };
        assert_eq!(
            [&node_row(&node, true)[3], &node_row(&NodeStatus::default(), true)[3]],
            ["no quorum", "no"]
        );
    }

    #[test]
    fn a_node_that_no_host_has_observed_is_not_called_offline() {
        let mut cluster = fake::reported("HostNotEnrolled", "Unknown");
        cluster["status"]["quorum"].take();
        cluster["status"]["nodes"] = serde_json::json!([{"name": "n1", "online": false}]);
        let screen = shown(cluster, None);
        let row = screen.lines().find(|line| line.starts_with("n1")).unwrap_or_default();
        assert!(row.ends_with('?'), "{screen}");
    }
}
