//! The buttons of the service. The tests of `kubectl pvecm ui` cover the rest of the pages.

use std::collections::BTreeMap;

use pvecm_core::ids::Digest;
use serde_json::{Value, json};

use super::*;
use crate::dialogue::user::{Question, Replies};
use crate::fake;
use crate::ui::action::{Action, Kind};
use crate::ui::run::{Entry, Phase};

const HOSTILE: &str = "\"><img src=x>";

fn render(cluster: &Value, view: View, user: &User) -> String {
    let snapshot = ClusterSnapshot {
        cluster: serde_json::from_value(cluster.clone()).unwrap(),
        hosts: BTreeMap::new(),
        witness: None,
        changes: vec![serde_json::from_value(fake::change(7, "Live")).unwrap()],
    };
    let page = ClusterId::of(&snapshot.cluster).page(view);
    of_cluster(&page, &snapshot, &Operator::Running, user).html.into_string()
}

fn status(cluster: &Value, powers: Powers) -> String {
    render(cluster, View::STATUS, &User { powers, run: None, has_other_clusters: false })
}

fn with_problem(code: &str, next: &str) -> Value {
    let mut cluster = fake::with_dead_node();
    cluster["status"]["problems"] = json!([
        {"code": code, "severity": "Warning", "node": "n3", "headline": "Broken", "next": next}
    ]);
    cluster
}

#[test]
fn a_button_replaces_its_command_only_for_a_user_who_may_act() {
    for (code, command, button) in [
        ("DatabaseDamaged", "kubectl pvecm approve prod-7 -n pve", "do=Repair"),
        ("GuestChangesLost", "pvecm-agent files restore 100", "do=Restore"),
        ("SingleLink", "kubectl pvecm link add NETWORK -n pve", "do=AddLink"),
        ("SshStopped", "kubectl pvecm retry prod", "do=Retry"),
    ] {
        let mut cluster = with_problem(code, &format!("run `{command}`"));
        if let Some(words) = command.strip_prefix("kubectl pvecm ") {
            let words: Vec<_> = words.split(' ').collect();
            cluster["status"]["problems"][0]["steps"] = json!([{"text": "run ", "command": words}]);
        }
        let html = status(&cluster, Powers::Act);
        assert!(html.contains(button) && !html.contains(command), "{html}");
        for powers in [Powers::Read, Powers::Approve] {
            let html = status(&cluster, powers);
            assert!(html.contains(command) && !html.contains("do="), "{html}");
        }
    }
}

#[test]
fn a_button_comes_from_the_steps_whatever_the_sentence_says() {
    let mut cluster = with_problem("SingleLink", "other words");
    cluster["status"]["problems"][0]["steps"] = json!([{"command": ["link", "add", "NETWORK"]}]);
    assert!(status(&cluster, Powers::Act).contains("do=AddLink"));
}

#[test]
fn the_button_that_restores_guests_keeps_the_precondition() {
    let mut present = with_problem("GuestChangesLost", "other words");
    present["status"]["problems"][0]["steps"] =
        json!([{"preconditions": ["Quorum"], "command": ["repair", "prod"]}]);
    let html = status(&present, Powers::Act);
    let precondition = html.find(&pvecm_core::reason::Precondition::Quorum.to_string()[1..]);
    let button = html.find("do=Restore").unwrap();
    assert!(precondition.is_some_and(|at| at < button), "{html}");
}

#[test]
fn decline_is_offered_only_for_a_change_that_comes_from_the_last_edit() {
    let mut cluster = fake::reported("WaitingForApproval", "Quorate");
    let typed: pvecm_crds::PveCluster = serde_json::from_value(cluster.clone()).unwrap();
    let mut spec = json!(typed.spec);
    spec["rollout"].as_object_mut().map(|rollout| rollout.remove("paused"));
    let digest = Digest::of(spec.to_string().as_bytes()).to_string();
    let steps =
        [3, 5].map(|at| json!({"command": "", "generation": at, "before": {}, "wayBack": {}}));
    cluster["metadata"]["annotations"][crate::dialogue::earlier::EARLIER] =
        json!({"digest": digest, "steps": steps}).to_string().into();
    for (met, is_offered) in [(2, false), (3, true), (4, true), (5, false)] {
        cluster["status"]["met"] = json!({"generation": met, "configDigest": digest});
        let html = status(&cluster, Powers::Act);
        assert!(html.contains(">Approve<") && !html.contains("pvecm approve"), "{html}");
        assert_eq!(html.contains("do=Decline"), is_offered, "{met}");
    }
}

#[test]
fn a_reboot_has_its_timeline_also_in_the_history() {
    for list in ["problems", "problemHistory"] {
        let mut cluster = fake::with_dead_node();
        cluster["status"][list] = json!([{"code": "NodeReset", "severity": "Risk",
            "headline": "n1 was reset",
            "timeline": [{"time": "14:01:02", "text": "it lost quorum"}, {"text": "A remark."}]}]);
        let html = status(&cluster, Powers::Read);
        let expected = "<li><b>14:01:02</b> It lost quorum</li></ol><p>A remark.";
        assert!(html.contains(expected), "{html}");
    }
}

#[test]
fn text_from_hosts_and_addresses_stays_text() {
    let mut cluster =
        with_problem(HOSTILE, &format!("`kubectl pvecm host back {HOSTILE}` {HOSTILE}"));
    cluster["status"]["problems"][0]["node"] = HOSTILE.into();
    let mut text = crate::output::Text::default();
    text.line(HOSTILE);
    text.facts(&[(HOSTILE, format!("`{HOSTILE}`"))]);
    let replies = Replies::OneOf(vec![HOSTILE.to_owned()]);
    let entries = vec![Entry::Text(text)];
    let phase = Phase::Asking(Question { text: HOSTILE.to_owned(), replies });
    let run = crate::ui::run::Transcript {
        id: 1,
        cluster: String::new(),
        action: Kind::Repair.into(),
        started: jiff::Timestamp::now(),
        entries,
        phase,
    };
    let user = User { powers: Powers::Act, run: Some(run), has_other_clusters: false };
    let accept = Action::from(Kind::Accept).with("code", HOSTILE).with("node", HOSTILE);
    for view in [View::STATUS, View::Run { id: 1 }, View::Action(accept)] {
        let html = render(&cluster, view, &user);
        assert!(html.contains("&lt;img") && !html.contains("<img"), "{html}");
    }
}

#[test]
fn a_crash_is_dismissed_with_its_time_and_a_broken_node_is_not_offered() {
    let mut cluster = with_problem("NodeCrashed", "");
    cluster["status"]["problems"][0]["since"] = json!("2026-01-01T03:12:20Z");
    let html = status(&cluster, Powers::Act);
    assert!(html.contains("at=2026-01-01T03") && html.contains("do=Dismiss"), "{html}");
    assert!(!html.contains("do=Accept"), "{html}");
    assert!(!status(&with_problem("DatabaseDamaged", ""), Powers::Act).contains("do=Accept"));
    assert!(status(&with_problem("SshStopped", ""), Powers::Act).contains("do=Accept"));
}

#[test]
fn failed_trials_and_what_is_accepted_are_on_the_page() {
    let cluster = fake::with_accepted_failure();
    let html = status(&cluster, Powers::Act);
    assert!(html.contains("fails from n1 to n2") && html.contains("do=Withdraw"), "{html}");
    assert!(status(&cluster, Powers::Read).contains("accept SshStopped --node n2 --withdraw"));
}

#[test]
fn a_sentence_gets_its_capital_but_a_name_does_not() {
    let capitalised = |text| widgets::capitalised(text, ["alpha"].into_iter());
    assert_eq!(capitalised("link 1 is down"), "Link 1 is down");
    for text in ["alpha's disk", "alpha, n2", "n1 is", "corosync is", "config.db is", "é", ""] {
        assert_eq!(capitalised(text), text);
    }
}

#[test]
fn a_run_is_shown_with_the_buttons_that_fit_its_state() {
    let html = |state: &str| {
        let mut cluster = fake::reported("AsWanted", "Quorate");
        cluster["status"]["maintenanceRun"] = json!({"request": {"generation": 1, "kind": "Upgrade"},
            "state": state, "step": "Install", "message": "n2: installing the packages", "token": 1,
            "sinceSeconds": 1, "remaining": ["n2"], "isAnnounced": true});
        status(&cluster, Powers::Act)
    };
    let running = html("Running");
    assert!(running.contains("The upgrade is running: n2") && running.contains("do=AbortRun"));
    assert!(!running.contains("do=ResumeRun") && !running.contains("do=Upgrade"));
    assert!(html("WaitingForApproval").contains("do=ResumeRun"));
    assert!(!html("Done").contains("The upgrade is done"), "that was long ago");
}

#[test]
fn a_maintenance_shows_its_effects_before_and_what_is_missing_after() {
    let connected = json!({"type": "Connected", "status": "True", "reason": "HeartbeatFresh",
                           "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"});
    let n3 = json!({"metadata": {"name": "n3"}, "spec": {}, "status": {
        "hostname": "n3", "conditions": [connected], "cluster": {"name": "prod", "uid": "u-1"},
        "references": [{"kind": "CephService", "name": "osd.2"}],
        "health": {"runningGuests": [100],
                   "guestTable": {"nodes": [{"name": "n3", "guests": [100]}]}},
    }});
    let mut cluster = fake::reported("AsWanted", "Quorate");
    cluster["status"]["maintenance"] = json!({"node": "n3", "state": "Returning",
        "since": "2026-01-01T00:00:00Z", "message": "osd.2 is not up", "missing": ["osd.2"]});
    assert!(status(&cluster, Powers::Act).contains("The maintenance of n3 has not ended"));
    let hosts = [("n3".parse().unwrap(), serde_json::from_value(n3).unwrap())].into();
    let cluster = serde_json::from_value(cluster).unwrap();
    let snapshot = ClusterSnapshot { cluster, hosts, witness: None, changes: vec![] };
    let id = ClusterId::of(&snapshot.cluster);
    let buttons = Buttons { id: &id, cluster: &snapshot.cluster, powers: Powers::Act };
    let form = |action: Action| actions::form(buttons, &snapshot, &action).into_string();
    let begin = |node| form(Action::from(Kind::BeginMaintenance).with("node", node));
    let html = begin("n3");
    assert!(html.contains("migrate guest 100 live") && html.contains("flag noout"), "{html}");
    assert!(!begin("n2").contains("flag noout"));
    assert!(form(Kind::EndMaintenance.into()).contains("Go on without osd.2"));
}

#[test]
fn a_form_keeps_its_input_and_a_chosen_network_replaces_the_typed_one() {
    let user = User { powers: Powers::Act, run: None, has_other_clusters: false };
    let form = |shared: &str| {
        let query = format!("do=AddLink&network=10.52&interface=eno2&shared={shared}");
        Page::parse("action", &query).unwrap().view
    };
    let html = render(&fake::cluster(), form(""), &user);
    assert!(html.contains("value=\"10.52\"") && html.contains("value=\"eno2\""), "{html}");
    let chosen = Action::from(Kind::AddLink).with("network", "10.1.0.0/24");
    assert_eq!(form("10.1.0.0/24"), View::Action(chosen));
}

#[test]
fn a_reboot_without_a_timeline_shows_its_evidence() {
    let mut cluster = with_problem("NodeReset", "");
    cluster["status"]["problems"][0]["severity"] = json!("Risk");
    cluster["status"]["problems"][0]["evidence"] = json!("03:12:20 it lost quorum\nA remark.");
    let html = status(&cluster, Powers::Read);
    assert!(html.contains("03:12:20 it lost quorum") && html.contains("A remark."), "{html}");
}

#[test]
fn the_form_for_a_link_offers_the_interfaces_that_all_nodes_can_use() {
    let host = |name: &str, interfaces: Value| {
        let host = json!({"metadata": {"name": name}, "spec": {},
                          "status": {"health": {"interfaces": interfaces}}});
        (name.parse().unwrap(), serde_json::from_value(host).unwrap())
    };
    let hosts = [
        host("n1", json!([{"name": "eno1"}, {"name": "eno2"}, {"name": "eno3"}])),
        host("n2", json!([{"name": "eno1", "portOf": "vmbr0"}, {"name": "eno2"}])),
    ];
    let cluster = serde_json::from_value(fake::cluster()).unwrap();
    let snapshot = ClusterSnapshot { cluster, hosts: hosts.into(), witness: None, changes: vec![] };
    let id = ClusterId::of(&snapshot.cluster);
    let buttons = Buttons { id: &id, cluster: &snapshot.cluster, powers: Powers::Act };
    let html = actions::form(buttons, &snapshot, &Kind::AddLink.into()).into_string();
    assert_eq!(["eno1", "eno2", "eno3"].map(|name| html.contains(name)), [false, true, false]);
}
