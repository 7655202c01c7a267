//! The problems and `whatif` say what a failure means for the guests.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_core::health::Code;
use pvecm_crds::problem::Problem;
use pvecm_e2e::network::Network::{Net0, Net1};
use pvecm_e2e::{Lab, ha, wait_until};

use super::Step::{Boot, Call, Crash, Cut, Heal};
use super::{Fault, SLOW, USUAL, advice, check_all, crash, problems, say, three_nodes};
use crate::support::{CLUSTER, HOSTS, assert_no_alarm, get, judge, wait_for};

/// Long enough for the real HA manager too, whose lock expires after 120 s.
const RECOVERY: Duration = Duration::from_mins(4);

const FAILURES: &[Fault] = &[
    Fault {
        inject: &[Crash("n3")],
        causes: &["NodeOffline n3"],
        says: "It has guest 300. HA does not start guest 300",
        repair: &[Boot("n3")],
        ..USUAL
    },
    Fault {
        inject: &[Call(arm_ha), Cut("n1", Net0), Cut("n2", Net0), Cut("n1", Net1), Cut("n2", Net1)],
        causes: &["NoCarrier n1", "NoCarrier n1", "NoCarrier n2", "NoCarrier n2"],
        says: "about 60 s after the loss of quorum, which stops guest",
        repair: &[Heal("n1", Net0), Heal("n2", Net0), Heal("n1", Net1), Heal("n2", Net1)],
        ..USUAL
    },
];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_offline_node_and_a_lost_quorum_name_their_guests() -> Result<()> {
    check_all(|| with_local_guest("health-guests"), FAILURES)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_lock_without_a_task_and_a_job_for_no_member_are_risks() -> Result<()> {
    let lab = with_local_guest("health-stale")?;
    let n3 = lab.host("n3")?;
    ensure!(guest_risks(&lab)?.is_empty(), "a guest on a local disk is listed");

    n3.sh("qm stop 300; echo 'lock: migrate' >> /etc/pve/local/qemu-server/300.conf")?;
    advice::follow(&lab, &wait_for_risk(&lab, "For guest 300, no task holds the lock `migrate`")?)?;
    n3.sh("qm start 300")?;
    wait_for_no_risk(&lab)?;

    n3.sh("printf 'vzdump: nightly\\n\\tnode n4\\n' > /etc/pve/jobs.cfg")?;
    wait_for_risk(&lab, "name n4, which the nodelist lacks. The entries are nightly in jobs.cfg")?;
    n3.sh("pvecm-agent doctor | grep '(StaleEntry)'; rm /etc/pve/jobs.cfg")?;
    wait_for_no_risk(&lab)?;

    n3.sh("echo 'net0: bridge=vmbr7' > /etc/pve/local/qemu-server/301.conf")?;
    wait_for_risk(&lab, "For guest 301, n3 lacks the bridge vmbr7")?;
    n3.sh("ip link add vmbr7 type bridge")?;
    wait_for_no_risk(&lab)?;
    assert_no_alarm(&lab)?;
    judge(&lab, &HOSTS)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn ha_recovers_the_guests_that_whatif_names_and_no_others() -> Result<()> {
    let lab = with_local_guest("health-whatif")?;
    ha::install(&lab)?;
    ha::add_guest(&lab.host("n3")?, 310)?;
    wait_for(&lab, "n3", "qm status 310 | grep running")?;
    wait_for_answer(&lab, "HA recovers guest 310 on one of n1 and n2")?;
    crash(&lab, "n3")?;
    let [n1, n2] = [lab.host("n1")?, lab.host("n2")?];
    wait_until(RECOVERY, "guest 310 to run on one node", || {
        let running = [&n1, &n2].map(|host| host.sh("qm status 310 | grep running").is_ok());
        if running[0] == running[1] { Err(format!("{running:?}")) } else { Ok(()) }
    })?;
    n1.sh("test -e /etc/pve/nodes/n3/qemu-server/300.conf")?;
    wait_until(SLOW, "the status to name only the guest that stays down", || {
        let listed = format!("{:?}", problems(&lab));
        if listed.contains("It has guest 300. HA does not start") { Ok(()) } else { Err(listed) }
    })
}

/// Guest 300 runs on a local disk of n3, and `whatif` knows that.
fn with_local_guest(name: &str) -> Result<Lab> {
    let lab = three_nodes(name)?;
    lab.host("n3")?.sh("qm create 300 --onboot 1; qm set 300 --delete net0; qm start 300")?;
    wait_for_answer(&lab, "HA does not start guest 300")?;
    Ok(lab)
}

/// Waits until `whatif` says this about the loss of n3.
fn wait_for_answer(lab: &Lab, words: &str) -> Result<()> {
    wait_until(SLOW, words, || {
        let answer = say(lab, &["whatif", "--lose", "n3"]).map_err(|error| error.to_string())?;
        if answer.contains(words) { Ok(()) } else { Err(answer) }
    })
}

/// The stand-in for the watchdog soon ends the HA guest, so n1 gets another one too.
fn arm_ha(lab: &Lab) -> Result<()> {
    lab.host("n1")?.sh("qm create 101 --onboot 1; qm set 101 --delete net0; qm start 101")?;
    ha::install(lab)?;
    ha::add_guest(&lab.host("n1")?, 100)?;
    wait_for(lab, "n1", "qm status 100 | grep running")
}

/// The listed risks with this code.
pub fn risks(lab: &Lab, codes: &[Code]) -> Result<Vec<Problem>> {
    let listed = get(lab, &["pvecluster", CLUSTER])?["status"]["problems"].clone();
    let mut listed = serde_json::from_value::<Option<Vec<Problem>>>(listed)?.unwrap_or_default();
    listed.retain(|problem| !problem.is_fault() && codes.contains(&Code::named(&problem.code)));
    Ok(listed)
}

fn guest_risks(lab: &Lab) -> Result<Vec<Problem>> {
    risks(lab, &[Code::StaleEntry, Code::GuestCannotStart])
}

fn wait_for_risk(lab: &Lab, words: &str) -> Result<Problem> {
    wait_until(SLOW, words, || match guest_risks(lab).as_deref() {
        Ok([only]) if format!("{}. {}", only.headline, only.evidence).contains(words) => {
            println!("{}. {} Next: {}", only.headline, only.evidence, only.next);
            Ok(only.clone())
        }
        other => Err(format!("{other:?}")),
    })
}

fn wait_for_no_risk(lab: &Lab) -> Result<()> {
    wait_until(SLOW, "the risk to end", || match guest_risks(lab).as_deref() {
        Ok([]) => Ok(()),
        other => Err(format!("{other:?}")),
    })
}
