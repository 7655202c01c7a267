//! The problems and `whatif` say what a failure means for the guests.

use anyhow::{Result, ensure};
use pvecm_core::health::Code;
use pvecm_crds::problem::Problem;
use pvecm_e2e::network::Network::{Net0, Net1};
use pvecm_e2e::{Lab, ha, wait_until};

use super::Step::{Boot, Call, Crash, Cut, Heal};
use super::{Fault, SLOW, USUAL, advice, check_all, say, three_nodes};
use crate::support::{CLUSTER, HOSTS, assert_no_alarm, get, judge, wait_for};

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
    wait_for_risk(&lab, "name n4, which the nodelist lacks. They are nightly in jobs.cfg")?;
    n3.sh("pvecm-agent doctor | grep '(StaleEntry)'; rm /etc/pve/jobs.cfg")?;
    wait_for_no_risk(&lab)?;

    n3.sh("echo 'net0: bridge=vmbr7' > /etc/pve/local/qemu-server/301.conf")?;
    wait_for_risk(&lab, "For guest 301, n3 lacks the bridge vmbr7")?;
    n3.sh("ip link add vmbr7 type bridge")?;
    wait_for_no_risk(&lab)?;
    assert_no_alarm(&lab)?;
    judge(&lab, &HOSTS)
}

/// Guest 300 runs on a local disk of n3, and `whatif` knows that.
fn with_local_guest(name: &str) -> Result<Lab> {
    let lab = three_nodes(name)?;
    lab.host("n3")?.sh("qm create 300 --onboot 1; qm set 300 --delete net0; qm start 300")?;
    wait_until(SLOW, "whatif to name the guest", || {
        let answer = say(&lab, &["whatif", "--lose", "n3"]).map_err(|error| error.to_string())?;
        if answer.contains("HA does not start guest 300") { Ok(()) } else { Err(answer) }
    })?;
    Ok(lab)
}

fn arm_ha(lab: &Lab) -> Result<()> {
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
