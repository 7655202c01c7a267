//! Approve applies to exactly the change that was shown.

use serde_json::{Value, json};

use super::client::Ui;
use super::{CHANGE, Setup, assert_has, fixture};
use crate::plugin::Plugin;
use crate::server::{Server, failure, look_up};

const BUTTON: &str = "Approve prod-7";

/// The address to which the Approve button of the fixture's change submits.
fn shown_form(ui: &Ui) -> String {
    let page = ui.get(CHANGE).body;
    assert_has(&page, BUTTON);
    let (_, action) = page.split_once(r#"method="post" action=""#).unwrap();
    action.split('"').next().unwrap().replace("&amp;", "&")
}

#[test]
fn the_button_writes_what_the_approve_command_writes_and_pages_write_nothing() {
    let setup = Setup::new(fixture::objects(3, 2));
    let form = shown_form(&setup.ui);
    assert_eq!(setup.writes(), [Value::Null; 0]);
    assert_eq!(setup.ui.post(&form).status, 303);
    let written = setup.writes();
    assert_eq!(
        written[0]["metadata"],
        json!({"name": "prod-7", "uid": "c-7", "annotations": {"pvecm.io/approved-by": "root"}})
    );
    setup.plugin.run("approve prod-7").success();
    assert_eq!(setup.writes(), written);
    setup.edit("prod-7", |change| change["spec"]["approved"] = json!(true));
    assert!(!setup.ui.get(CHANGE).body.contains(BUTTON));
}

#[test]
fn a_newer_change_is_not_approved_in_place_of_the_superseded_one() {
    let setup = Setup::new(fixture::objects(3, 2));
    let form = shown_form(&setup.ui);
    let mut newer = fixture::objects(3, 2).swap_remove(1);
    newer["metadata"] = json!({"name": "prod-8", "namespace": "pve", "uid": "c-8"});
    newer["spec"]["number"] = json!(8);
    setup.objects.lock().unwrap().push(newer);
    setup.edit("prod-7", |change| change["status"]["outcome"] = json!("Superseded"));
    let response = setup.ui.post(&form);
    assert_eq!((response.status, setup.writes().len()), (409, 0));
    assert_has(&response.body, "prod-7 has already ended (Superseded)");
    assert_has(&response.body, "uid=c-8\">prod-8</a>");
    assert!(!response.body.contains("<form"), "{response:?}");
}

#[test]
fn a_change_that_was_recreated_under_the_same_name_is_neither_shown_nor_approved() {
    let setup = Setup::new(fixture::objects(3, 2));
    let form = shown_form(&setup.ui);
    setup.edit("prod-7", |change| change["metadata"]["uid"] = json!("c-other"));
    let update = setup.ui.updates(CHANGE).next().unwrap()["html"].to_string();
    assert!(update.contains("no longer exists") && !update.contains("<form"), "{update}");
    let response = setup.ui.post(&form);
    assert_eq!((response.status, setup.writes().len()), (409, 0));
    assert_has(&response.body, "The change that you reviewed no longer exists");
}

#[test]
fn a_user_without_the_permission_is_told_whom_to_ask() {
    let objects = fixture::objects(3, 2);
    let server = Server::start(move |request| match request.method.as_str() {
        "GET" => look_up(&request.path, &objects),
        _ => failure(403, "Forbidden", "anna may not approve prod-7"),
    });
    let plugin = Plugin::new(&server.url());
    let ui = Ui::start(plugin.command("ui"));
    let response = ui.post(&shown_form(&ui));
    assert_eq!(response.status, 403);
    assert_has(&response.body, "You may not approve changes of this cluster. Ask an administrator");
    assert_has(&response.body, "anna may not approve prod-7");
}

#[test]
fn a_change_that_interrupts_asks_for_a_confirmation() {
    let setup = Setup::new(fixture::objects(3, 2));
    let confirmation = r#"<input type="checkbox" required>"#;
    assert!(!setup.ui.get(CHANGE).body.contains(confirmation));
    setup.edit("prod-7", |change| {
        change["spec"]["plan"]["risk"] = json!("Outage");
        change["spec"]["plan"]["stages"][0]["risk"] = json!("Outage");
    });
    let page = setup.ui.get(CHANGE);
    assert_has(&page.body, confirmation);
    assert_has(&page.text(), "n1, n2, n3");
}
