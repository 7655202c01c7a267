//! The agent's questions to corosync about the process group of pmxcfs.

use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use pvecm_agent::adapters::{RealCorosync, watch};
use pvecm_agent::ports::Corosync as _;

use crate::lab::{Lab, conf, within};

/// Set when this program runs on a test host.
const ON_HOST: &str = "STANDIN_ON_HOST";

/// corosync's libraries connect within their own namespaces, so the test runs itself again on a host.
#[test]
fn a_question_ends_when_corosync_dies() {
    if std::env::var_os(ON_HOST).is_some() {
        return ask_while_corosync_is_killed();
    }
    let lab = Lab::bare(1);
    let n1 = &lab.hosts[0];
    n1.conf(&conf(1, &[1]));
    n1.mount();
    let program = std::env::current_exe().unwrap();
    let output = n1.ok(&format!("{ON_HOST}=1 {} a_question_ends", program.display()));
    assert!(output.contains("1 passed"), "{output}");
}

fn ask_while_corosync_is_killed() {
    watch(tokio::sync::mpsc::unbounded_channel().0);
    let ask = || RealCorosync::default().pmxcfs_members();
    let only_n1 = BTreeSet::from([1.try_into().unwrap()]);
    // A question consists of several steps, and corosync dies in a different one each time.
    for round in 1..=6 {
        let mut corosync = Command::new("corosync")
            .arg("-f")
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        within(20, "pmxcfs is in its group", || ask().filter(|members| *members == only_n1));
        let (answers, answered) = mpsc::channel();
        std::thread::spawn(move || while answers.send(ask().is_some()).is_ok() {});
        let next = || answered.recv_timeout(Duration::from_secs(20));
        assert_eq!(next(), Ok(true));
        corosync.kill().unwrap();
        corosync.wait().unwrap();
        let last = std::iter::repeat_with(next).find(|answer| *answer != Ok(true));
        assert_eq!(last, Some(Ok(false)), "round {round}");
    }
}
