//! `import` and `doctor` on a cluster in trouble. Their repairs make it adoptable.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::{Lab, wait_until};

use super::workstation::{allow_login, lab_with_chart};
use crate::adoption::{
    adopt_nodes, each_survives_a_restart, edit_by_hand, footprint, form, import, plain,
};
use crate::health::{boot, crash};
use crate::qdevice::kept_quorum;
use crate::support::{HOSTS, now_ms, wait_ready};

const SOON: Duration = Duration::from_secs(120);
const OFF: &str = "n3 is offline";
const NEVER_JOINED: &str = "n4 is in the nodelist but has not joined";
const HALF_REMOVED: &str = "corosync-qdevice is enabled on n2";
const LEFTOVER: &str = "/etc/pve/nodes/old is left from a node that is not in the nodelist";
/// n4 has no vote, so that n1 and n2 keep quorum without it and n3.
const N4: &str = "  node {\n    name: n4\n    nodeid: 4\n    quorum_votes: 0\n    ring0_addr: \
                  10.50.0.4\n  }\n";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn each_problem_is_listed_with_a_repair_that_works() -> Result<()> {
    let lab = lab_with_chart("trouble")?;
    build_troubled_cluster(&lab)?;
    lab.install_agents()?;
    let running = ["n1", "n2"];
    let before = footprint(&lab, &running)?;
    let began = now_ms();
    crash(&lab, "n3")?;

    let problems = [OFF, NEVER_JOINED, HALF_REMOVED, LEFTOVER];
    let has_all = |text: &str| problems.iter().all(|problem| text.contains(problem));
    let report = wait_until(SOON, "import to list every problem", || match import(&lab) {
        Ok((false, text)) if has_all(&text) => Ok(text),
        other => Err(format!("{other:?}")),
    })?;
    println!("{report}");
    let findings = report.lines().filter(|line| line.starts_with("# - "));
    ensure!(findings.filter(|line| line.contains("n3")).count() == 1, "n3 is reported twice");
    let doctor = lab.host("n2")?.exec(&["pvecm-agent", "doctor"])?;
    println!("{}", doctor.stdout);
    ensure!(doctor.code == 1 && has_all(&doctor.stdout));
    ensure!(footprint(&lab, &running)? == before, "the diagnosis changed a file");

    repair(&lab, &report)?;
    boot(&lab, "n3")?;
    adopt_nodes(&lab, &HOSTS, "as it was when this file was written")?;
    let (_, report) = import(&lab)?;
    ensure!(!problems.iter().any(|problem| report.contains(problem)), "{report}");
    kept_quorum(&lab, &running, began)?;
    each_survives_a_restart(&lab, &HOSTS, || Ok(()))?;
    wait_ready(&lab, SOON).map(drop)
}

fn build_troubled_cluster(lab: &Lab) -> Result<()> {
    form(lab, &HOSTS, &plain(3, |n| format!("10.50.0.{n}"), ""))?;
    allow_login(lab, &HOSTS)?;
    // `pvecm add` creates the directory and the nodelist entry before the new node starts.
    lab.host("n1")?.sh("cd /etc/pve/nodes && mkdir -p n4/qemu-server old/qemu-server && echo \
                        'memory: 512' > old/qemu-server/100.conf")?;
    edit_by_hand(lab, |text| text.replace("}\n\nquorum {", &format!("{N4}}}\n\nquorum {{")))?;
    lab.host("n2")?.apt_install(&["corosync-qdevice"])?;
    lab.host("n2")?.run(&["systemctl", "enable", "corosync-qdevice"]).map(drop)
}

/// Runs the commands that the report names. The lab has no `pvecm delnode`, so it makes that edit.
fn repair(lab: &Lab, report: &str) -> Result<()> {
    edit_by_hand(lab, |text| text.replace(N4, ""))?;
    let n2 = lab.host("n2")?;
    n2.sh("cd /etc/pve/nodes && mv old/qemu-server/100.conf n1/qemu-server/")?;
    for problem in [HALF_REMOVED, LEFTOVER] {
        let line = report.lines().find(|line| line.contains(problem)).unwrap_or_default();
        let command = line.split('`').nth_back(1).unwrap_or("false");
        n2.sh(command)?;
    }
    Ok(())
}
