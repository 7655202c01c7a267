//! `uninstall` purges no agent that has the only copy of something.

use serde_json::{Value, json};

use crate::plugin::{Output, Plugin};
use crate::server::Server;
use crate::ui::fixture;

const REFUSAL: &str = "--discard-history";
/// The step after the checks. It fails, because the plugin's `PATH` has no ssh.
const LOGIN: &str = "n2: logging in";

fn uninstall(flags: &str, edit_n2: impl Fn(&mut Value)) -> Output {
    let mut objects = fixture::objects(3, 1);
    objects.remove(1);
    objects[2]["status"]["machineId"] = json!("2".repeat(32));
    edit_n2(&mut objects[2]);
    Plugin::new(&Server::with(objects).url()).run(&format!("uninstall --yes {flags}"))
}

fn finding(code: &str) -> impl Fn(&mut Value) {
    let finding = json!({"code": code, "severity": "Warning", "headline": "Guest 100 is lost",
                         "next": "restore it"});
    move |host| host["status"]["health"] = json!({"findings": [finding]})
}

#[track_caller]
fn assert_refused(output: &Output, cause: &str) {
    assert_eq!(output.code, Some(1), "{output:?}");
    assert!(output.stderr.contains(cause) && output.stderr.contains(REFUSAL), "{output:?}");
    assert!(!output.stderr.contains(LOGIN), "{output:?}");
}

#[test]
fn uninstall_is_refused_while_a_problem_needs_the_history() {
    for code in ["GuestWithoutConfig", "FilesDeleted", "GuestChangesLost", "FileChangesLost"] {
        assert_refused(&uninstall("", finding(code)), "n2: Guest 100 is lost. Next: restore it");
    }
}

#[test]
fn uninstall_is_refused_for_an_unfinished_import_and_an_unknown_history() {
    let importing = uninstall("", |host| host["status"]["pendingImport"] = json!({}));
    assert_refused(&importing, "n2: The guests that it has brought along");
    let disconnected = uninstall("", |host| host["status"]["conditions"] = json!([]));
    assert_refused(&disconnected, "n2: Its agent is disconnected");
}

#[test]
fn uninstall_goes_on_without_such_a_problem_or_if_the_loss_is_accepted() {
    let accepted = uninstall("--discard-history", finding("FilesDeleted"));
    assert!(accepted.stderr.contains("Guest 100 is lost"), "{accepted:?}");
    for output in [accepted, uninstall("", finding("SshStopped"))] {
        assert!(output.stderr.contains(LOGIN) && !output.stderr.contains(REFUSAL), "{output:?}");
    }
}
