//! The pages say what the text commands say, and never show old data as current.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use pvecm_compat::{PREVIOUS, stored};
use pvecm_crds::cases::extreme;
use serde_json::{Value, json};

use super::client::Ui;
use super::{CHANGE, STATUS, Setup, assert_has, fixture};
use crate::plugin::Plugin;
use crate::server::{Server, failure, look_up};

#[test]
fn what_if_gives_the_verdict_of_the_text_command() {
    let Setup { ui, plugin, .. } = Setup::new(fixture::objects(4, 2));
    let offline = Ui::start(plugin.command("ui --conf device.conf"));
    for (query, flags) in [
        ("", ""),
        ("lose=n1", "--lose n1"),
        ("lose=n1&lose=n2&cut=link:0", "--lose n1,n2 --cut link:0"),
    ] {
        let live = (ui.get(&format!("whatif?cluster=pve/prod&{query}")), "prod");
        let file = (offline.get(&format!("whatif?{query}")), "--conf device.conf");
        for (page, source) in [live, file] {
            let printed = plugin.run(&format!("whatif {source} {flags} -o json")).stdout;
            let printed: Value = serde_json::from_str(&printed).unwrap();
            assert_has(&page.text(), printed["verdict"].as_str().unwrap());
        }
    }
    assert_has(&ui.get("whatif?cluster=pve/prod&lose=n9").text(), "there is no node n9");
}

#[test]
fn a_path_has_its_figures_unless_it_is_broken_or_its_host_is_disconnected() {
    let setup = Setup::new(fixture::objects(3, 1));
    assert_has(&setup.ui.get(STATUS).text(), "n1Good 0.22 ms · 0.0%Good 0.23 ms · 0.0%n2");
    setup.edit("n1", |host| host["status"]["linkFaults"] = json!([{"link": 0, "nodeId": 2}]));
    setup.edit("n3", |host| host["status"]["conditions"] = json!([]));
    let text = setup.ui.get(STATUS).text();
    assert_has(&text, "n1BrokenGood 0.23 ms");
    assert_has(&text, "n3UnknownUnknown");
}

#[test]
fn the_diagram_shows_what_runs_and_not_what_the_spec_asks_for() {
    let setup = Setup::new(fixture::objects(3, 1));
    setup.edit("prod", |cluster| {
        cluster["spec"]["links"][0]["network"] = json!("192.0.2.0/24");
        cluster["spec"]["quorum"] =
            json!({"device": {"type": "Managed", "hostRef": {"name": "w1"}}});
        cluster["status"]["quorum"]["device"] = Value::Null;
    });
    let text = setup.ui.get(STATUS).text();
    assert_has(&text, "Witness, not in use");
    assert!(!text.contains("Link 0 192.0.2.0/24"), "{text}");
}

#[test]
fn the_largest_cluster_shows_the_matrix_of_its_worst_link() {
    let setup = Setup::new(fixture::objects(64, 8));
    setup.edit("n1", |host| host["status"]["linkFaults"] = json!([{"link": 5, "nodeId": 2}]));
    let page = setup.ui.get(STATUS).body;
    assert_eq!(page.matches("id=\"matrix-").count(), 1);
    assert!(page.contains("id=\"matrix-5\"") && page.contains("id=\"node/n64\""));
}

#[test]
fn a_past_change_has_its_diff_although_no_host_has_the_old_file() {
    let setup = Setup::new(fixture::objects(3, 2));
    let mut earlier = fixture::objects(3, 2).swap_remove(1);
    earlier["metadata"] = json!({"name": "prod-6", "namespace": "pve", "uid": "c-6"});
    earlier["spec"]["number"] = json!(6);
    earlier["status"] = json!({"releasedStage": 1, "outcome": "Succeeded"});
    let file = fixture::objects(3, 2)[2]["status"]["files"]["pmxcfs"].take();
    earlier["spec"]["plan"]["stages"][0]["config"] = file;
    setup.objects.lock().unwrap().push(earlier);
    for host in ["n1", "n2", "n3"] {
        setup.edit(host, |host| host["status"]["files"] = Value::Null);
    }
    let result = json!({"host": "n2", "stage": 1, "result": "RolledBack", "message": "too late"});
    setup.edit("prod-7", |change| {
        change["status"] = json!({"releasedStage": 1, "outcome": "RolledBack", "hosts": [result]});
    });
    let text = setup.ui.get(CHANGE).text();
    assert_has(&text, "+  token: 5000");
    assert_has(&text, "n1 No result n2 Rolled back too late");
}

#[test]
fn a_failing_api_server_is_reported_and_the_updates_resume() {
    let objects = fixture::objects(3, 2);
    let is_down = Arc::new(AtomicBool::new(false));
    let fails = Arc::clone(&is_down);
    let server = Server::start(move |request| {
        if fails.load(Ordering::SeqCst) {
            return failure(500, "InternalError", "etcd is down");
        }
        look_up(&request.path, &objects)
    });
    let plugin = Plugin::new(&server.url());
    let ui = Ui::start(plugin.command("ui"));
    let mut updates = ui.updates(STATUS);
    assert!(updates.next().unwrap()["html"].is_string());
    is_down.store(true, Ordering::SeqCst);
    let outage = updates.find(|update| update["outage"].is_string()).unwrap();
    assert_has(outage["outage"].as_str().unwrap(), "etcd is down");
    let reloaded = ui.get(STATUS);
    assert_eq!(reloaded.status, 502);
    assert_has(&reloaded.body, "<div id=\"outage\">");
    is_down.store(false, Ordering::SeqCst);
    assert!(updates.any(|update| update["title"] == "prod: Waiting for approval"));
}

#[test]
fn without_an_operator_no_page_shows_the_status_as_current() {
    let objects = fixture::objects(3, 2);
    let server = Server::start(move |request| {
        if request.path.ends_with("/leases") {
            return (200, json!({"metadata": {}, "items": []}).to_string());
        }
        look_up(&request.path, &objects)
    });
    let plugin = Plugin::new(&server.url());
    let ui = Ui::start(plugin.command("ui"));
    for page in ["status", STATUS, CHANGE, "whatif?cluster=pve/prod"] {
        let page = ui.get(page).body;
        assert_has(&page, "no operator is running");
        assert_has(&page, "Unknown (last state: Waiting for approval)");
        assert_has(&page, "class=\"outdated\"");
    }
}

#[test]
fn the_overview_falls_back_to_the_namespace_that_the_user_may_list() {
    let objects = fixture::objects(3, 2);
    let server = Server::start(move |request| match request.path.as_str() {
        "/apis/pvecm.io/v1alpha1/pveclusters" => failure(403, "Forbidden", "not cluster-wide"),
        path => look_up(path, &objects),
    });
    let plugin = Plugin::new(&server.url());
    let text = Ui::start(plugin.command("ui")).get("status").text();
    for expected in ["1 in namespace pve", "Waiting for approval", "1 node may fail"] {
        assert_has(&text, expected);
    }
    plugin.run("ui other").assert_error("there is no PveCluster pve/other");
}

#[test]
fn a_file_is_shown_with_its_findings_and_follows_edits() {
    let plugin = Plugin::new("");
    let ui = Ui::start(plugin.command("ui --conf corosync.conf"));
    let mut updates = ui.updates("status");
    assert_has(&updates.next().unwrap().to_string(), "accepts the file as written");
    plugin.write("corosync.conf", &plugin.read("trap.conf"));
    let findings = plugin.run("conf lint trap.conf -o json").stdout;
    let findings: Value = serde_json::from_str(&findings).unwrap();
    let link = format!("Line {}", findings[0]["line"]);
    assert!(updates.any(|update| update.to_string().contains(&link)));
    let port = ui.host.rsplit(':').next().unwrap();
    plugin.run(&format!("ui --conf trap.conf --port {port}")).assert_error("another --port");
}

#[test]
fn extreme_values_break_no_page() {
    let mut valid = extreme::cluster_objects(&stored(PREVIOUS, "objects.yaml")).unwrap();
    for change in valid.iter_mut().filter(|object| object["kind"] == "PveChange") {
        change["metadata"]["uid"] = change["metadata"]["name"].clone();
    }
    let setup = Setup::new(valid.clone());
    let views =
        ["status?", "changes?", "guests?", "whatif?", "change?uid=prod-6&", "change?uid=prod-7&"];
    for seed in extreme::seeds(20) {
        let mut objects = valid.clone();
        extreme::mutate_one(&mut objects, seed);
        *setup.objects.lock().unwrap() = objects;
        assert_eq!(setup.ui.get("status").status, 200, "seed {seed}");
        for view in views {
            let page = setup.ui.get(&format!("{view}cluster=pve/prod"));
            assert!(matches!(page.status, 200 | 502), "seed {seed}, {view}: {page:?}");
        }
    }
}

#[test]
fn a_planned_reboot_is_no_incident() {
    let setup = Setup::new(fixture::objects(3, 1));
    setup.edit("prod", |cluster| {
        cluster["status"]["nodes"][2]["online"] = json!(false);
        cluster["status"]["problems"] = json!([{"code": "NodeOffline", "severity": "Warning",
            "node": "n3", "headline": "n3 is offline", "next": "switch it on"}]);
    });
    assert_has(&setup.ui.get(STATUS).text(), "Switch it on");
    setup.edit("prod", |cluster| {
        cluster["status"]["maintenance"] =
            json!({"node": "n3", "state": "Returning", "since": "2026-01-01T00:00:00Z"});
    });
    setup.edit("n3", |host| host["status"]["conditions"] = json!([]));
    for name in ["n1", "n2"] {
        setup.edit(name, |host| host["status"]["linkFaults"] = json!([{"link": 0, "nodeId": 3}]));
    }
    let status = setup.plugin.run("status");
    for text in [setup.ui.get(STATUS).text(), status.stdout] {
        assert_has(&text, "n3 is down for its maintenance");
        for word in [
            "n3 is offline",
            "switch it on",
            "Switch it on",
            "Offline",
            "Problems",
            "Broken",
            "Partly down",
        ] {
            assert!(!text.contains(word), "`{word}` in: {text}");
        }
    }
    assert_eq!(setup.plugin.run("status --check").code, Some(1));
}

fn with_guests() -> Setup {
    let mut objects = fixture::objects(3, 1);
    fixture::add_guests(&mut objects, 4);
    Setup::new(objects)
}

#[test]
fn a_node_has_its_facts_and_its_link_only_while_its_report_is_current() {
    let setup = with_guests();
    setup.edit("n1", |host| host["status"]["nameAddresses"] = json!(["10.0.0.1"]));
    let page = setup.ui.get(STATUS);
    assert_has(&page.text(), "9.1.12 running");
    assert_has(&page.body, "href=\"https://10.0.0.1:8006/\"");
    setup.edit("n1", |host| host["status"]["conditions"] = json!([]));
    let page = setup.ui.get(STATUS).body;
    assert!(!page.contains("2 running") && !page.contains(":8006"), "{page}");
}

#[test]
fn the_guests_come_from_a_current_history_without_a_gap_and_their_names_stay_text() {
    let setup = with_guests();
    setup.edit("n1", |host| host["status"]["conditions"] = json!([]));
    for (name, key, value) in [("n2", "followsGap", json!(true)), ("n3", "name", json!("<b>x</b>"))]
    {
        setup.edit(name, |host| host["status"]["health"]["guestChanges"][0][key] = value);
    }
    let guests = setup.ui.get("guests?cluster=pve/prod");
    assert_has(&guests.text(), "Changed cores memory");
    assert_has(&guests.text(), "file history of n3");
    for page in [guests, setup.ui.get(STATUS)] {
        assert_has(&page.body, "100 (&lt;b&gt;x&lt;/b&gt;)");
    }
}

#[test]
fn the_outside_copy_has_its_age_and_no_card_before_it_exists() {
    let setup = with_guests();
    assert!(!setup.ui.get(STATUS).body.contains("Outside copy"));
    let written = jiff::Timestamp::now() - jiff::SignedDuration::from_mins(20);
    for (failure, text) in [(None, "Written to nas 20 min ago"), (Some("full"), "may lack")] {
        let copy = json!({"storage": "nas", "recipient": "age1", "failure": failure,
                          "writtenAt": written.to_string()});
        setup.edit("n2", |host| host["status"]["health"]["outsideCopy"] = copy);
        assert_has(&setup.ui.get(STATUS).text(), text);
    }
}

#[test]
fn only_a_second_cluster_brings_the_breadcrumb() {
    let setup = Setup::new(fixture::objects(3, 1));
    assert!(!setup.ui.get(STATUS).body.contains("Breadcrumb"));
    let mut other = fixture::objects(3, 1).remove(0);
    other["metadata"]["name"] = json!("test");
    setup.objects.lock().unwrap().push(other);
    assert_has(&setup.ui.get(STATUS).body, "Breadcrumb");
}

#[test]
fn a_dead_node_is_in_one_list_and_one_row_and_leaves_the_links_connected() {
    let setup = Setup::new(fixture::objects(4, 2));
    setup.edit("prod", |cluster| {
        cluster["status"]["nodes"][3]["online"] = json!(false);
        cluster["status"]["warnings"] = json!(["a warning"]);
        cluster["status"]["problems"] = json!([
            {"code": "NodeOffline", "severity": "Warning", "node": "n4", "headline": "n4 is offline"},
            {"code": "NoMargin", "severity": "Risk", "headline": "It has 4 votes"}]);
    });
    setup.edit("n4", |host| host["status"]["conditions"] = json!([]));
    let faults = json!([{"link": 0, "nodeId": 4}, {"link": 1, "nodeId": 4}]);
    for name in ["n1", "n2", "n3"] {
        setup.edit(name, |host| host["status"]["linkFaults"] = faults.clone());
    }
    let page = setup.ui.get(STATUS);
    let list = page.body.split("id=\"news\"").nth(1).unwrap().split("</section>").next().unwrap();
    for news in ["n4 is offline", "A warning", "It has 4 votes"] {
        assert_has(list, news);
    }
    assert_eq!(page.body.matches("<tr id=\"node/").count(), 4);
    assert_has(&page.text(), "Link 1 10.1.0.0/24 Connected");
}

#[test]
fn a_guest_is_found_by_its_name_or_its_id() {
    let setup = with_guests();
    let found = |search| {
        let page = setup.ui.get(&format!("guests?cluster=pve/prod&search={search}"));
        page.text().matches("(web-").count()
    };
    assert_eq!(["", "102", "WEB-101", "mail"].map(found), [4, 1, 1, 0]);
}
