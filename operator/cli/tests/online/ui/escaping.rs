//! HTML in objects, files, errors and addresses is shown as text.

use pvecm_core::ids::Digest;
use serde_json::{Value, json};

use super::client::Ui;
use super::{CHANGE, STATUS, Setup, assert_has, fixture};
use crate::plugin::Plugin;
use crate::server::{Server, failure, look_up};

/// Ends an attribute, opens an element, and reverses the text after it.
fn hostile(field: &str) -> String {
    format!("\"'><marquee>{field}\u{202e}")
}

/// Asserts that a page and its live update show each of these fields, and only as text.
#[track_caller]
fn assert_shown_as_text(ui: &Ui, page: &str, fields: &[&str]) {
    let update = ui.updates(page).next().unwrap();
    for html in [&ui.get(page).body, update["html"].as_str().unwrap()] {
        assert!(!html.contains("<marquee") && !html.contains('\u{202e}'), "{page}: {html}");
        for field in fields {
            assert_has(html, &format!("&quot;'&gt;&lt;marquee&gt;{field}"));
        }
    }
}

fn poison_cluster(cluster: &mut Value) {
    let status = &mut cluster["status"];
    status["conditions"][1]["message"] = json!(hostile("condition"));
    status["nodes"][0]["addresses"][0]["address"] = json!(hostile("address"));
    status["nodes"][1]["message"] = json!(format!("`{}`", hostile("node")));
    status["nodes"][2]["absence"] = json!({"kind": "Away", "because": hostile("because")});
    status["plan"] = json!({"sentence": "", "waiting": [hostile("waiting")]});
    status["drift"] = json!([{"hosts": ["n1"], "key": hostile("key"), "disk": hostile("disk")}]);
    status["links"] = json!([{"number": 0, "from": "n1", "to": "n2", "message": hostile("link")}]);
}

fn poison_change(change: &mut Value) {
    let plan = &mut change["spec"]["plan"];
    plan["summary"] = json!(hostile("summary"));
    plan["stages"][0]["summary"] = json!(hostile("stage"));
    let config = &mut plan["stages"][0]["config"];
    let text = format!("{}# {}\n", config["text"].as_str().unwrap(), hostile("diff"));
    config["digest"] = json!(Digest::of(text.as_bytes()).to_string());
    config["text"] = json!(text);
    let host = json!({"host": "n1", "stage": 1, "result": "Acting", "message": hostile("host")});
    change["status"] = json!({"releasedStage": 1, "hosts": [host], "message": hostile("result")});
}

#[test]
fn html_in_objects_and_addresses_is_shown_as_text() {
    let setup = Setup::new(fixture::objects(3, 2));
    setup.edit("prod", poison_cluster);
    setup.edit("prod-7", poison_change);
    setup.edit("n1", |host| {
        let fault = json!({"link": 0, "nodeId": 2, "message": hostile("tooltip")});
        host["status"]["linkFaults"] = json!([fault]);
    });
    let ui = &setup.ui;
    assert_shown_as_text(ui, "status", &["condition"]);
    let fields = ["condition", "address", "node", "because", "waiting", "key", "disk", "link"];
    assert_shown_as_text(ui, STATUS, &[&fields[..], &["tooltip", "summary"]].concat());
    assert_shown_as_text(ui, "changes?cluster=pve/prod", &["summary"]);
    assert_shown_as_text(ui, CHANGE, &["summary", "stage", "diff", "host", "result"]);
    assert_shown_as_text(ui, "whatif?cluster=pve/prod&lose=%22'%3E%3Cmarquee%3Eurl", &["url"]);
}

#[test]
fn html_in_the_evidence_of_a_problem_is_shown_as_text() {
    let setup = Setup::new(fixture::objects(3, 2));
    setup.edit("prod", |cluster| {
        cluster["status"]["problems"] = json!([{"code": "DaemonFailed", "severity": "Warning",
            "headline": "pvestatd has failed on n1", "evidence": hostile("evidence")}]);
    });
    assert_shown_as_text(&setup.ui, STATUS, &["evidence"]);
}

#[test]
fn html_in_a_file_is_shown_as_text() {
    let plugin = Plugin::new("");
    let text = plugin.read("corosync.conf");
    let text = text.replace("name: n2", "name: \"'><marquee>name");
    let text = text.replace("cluster_name: ", &format!("cluster_name: {}", hostile("cluster")));
    plugin.write("<marquee>.conf", &format!("{text}# {}\n", hostile("comment")));
    let ui = Ui::start(plugin.command("ui --conf <marquee>.conf"));
    assert_shown_as_text(&ui, "status", &["name", "cluster", "comment"]);
    assert_shown_as_text(&ui, "whatif", &["name"]);
}

#[test]
fn html_in_an_error_of_the_api_server_is_shown_as_text() {
    let objects = fixture::objects(3, 2);
    let server = Server::start(move |request| {
        if request.method != "GET" || request.path.ends_with("pvehosts") {
            return failure(403, "Forbidden", &hostile("error"));
        }
        look_up(&request.path, &objects)
    });
    let plugin = Plugin::new(&server.url());
    let page = Ui::start(plugin.command("ui")).post(CHANGE).body;
    assert_eq!(page.matches("&lt;marquee&gt;error").count(), 2, "{page}");
    assert!(!page.contains("<marquee"), "{page}");
}
