//! Ends a scenario: each cluster that the product calls Ready must work, no critical problem may
//! appear that the scenario does not expect, and no agent may have exceeded its memory limit.

mod critical;
mod memory;
mod ready;

use std::cell::RefCell;
use std::time::Instant;
use std::{env, process, thread};

use anyhow::Result;
use serde_json::Value;

use crate::lab::Lab;

/// The kubectl in a host's PATH may belong to other software.
const SERVER_KUBECTL: &str = "/usr/lib/pvecm-server/bin/kubectl";

/// Examines a lab whose scenario has just ended. It expects the critical problems with these codes.
pub(crate) fn check(lab: &Lab, expected: &[&str]) -> Result<()> {
    let ended = Instant::now();
    memory::check(lab)?;
    ready::check(lab)?;
    critical::check(lab, ended, expected)
}

/// Fails the running test from a destructor.
///
/// A panic there would discard the error that the scenario may be returning, and that one is the
/// cause. So a test with a process of its own fails only after it has printed its result.
pub(crate) fn fail_test(error: &anyhow::Error) {
    let has_own_process = env::var_os("NEXTEST").is_some();
    let is_test = thread::current().name() != Some("main");
    assert!(has_own_process && is_test, "Error: {error:#}");
    FAILURES.with_borrow_mut(|failures| failures.0.push(format!("{error:#}")));
}

thread_local! {
    static FAILURES: RefCell<Failures> = const { RefCell::new(Failures(Vec::new())) };
}

/// Ends the process when the test's thread ends.
struct Failures(Vec<String>);

impl Drop for Failures {
    fn drop(&mut self) {
        eprintln!("Error: {}", self.0.join("\n"));
        process::exit(101);
    }
}

/// Lists objects on the lab's API server, and on a standalone server on any host. One that is
/// stopped, or has no CRDs, has none.
fn objects(lab: &Lab, kinds: &str) -> Result<Vec<Value>> {
    let list = ["get", kinds, "--all-namespaces", "--output=json", "--request-timeout=20s"];
    let mut answers = Vec::new();
    if let Ok(control_plane) = lab.control_plane() {
        answers.push(control_plane.kubectl(&list));
    }
    let has_own = lab.control_plane().is_ok();
    for host in lab.hosts().iter().filter(|host| host.is_witness() || !has_own) {
        answers.push(host.exec(&[&[SERVER_KUBECTL][..], &list].concat()));
    }
    let mut found = Vec::new();
    for answer in answers.into_iter().flatten().filter(crate::command::Output::success) {
        let list: Value = serde_json::from_str(&answer.stdout)?;
        found.extend(items(&list["items"]).cloned());
    }
    Ok(found)
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
