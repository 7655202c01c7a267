//! `host enrol --ssh`, `host upgrade` and `check`, with the chart.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::{Lab, wait_until};
use serde_json::Value;

use super::token_watch::without_leaks;
use super::workstation::{PACKAGE, allow_login, expect, lab_with_chart, pvecm};
use crate::qdevice::with_qdevice;
use crate::support::{HOSTS, apply, get, kubectl, now_ms, undisturbed, wait_ready};

const SOON: Duration = Duration::from_secs(120);
const ENROL: &str = "host enrol --package pvecm-agent.deb --heartbeat 2";
const NODES: [&str; 2] = ["n1", "n2"];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn agents_are_enrolled_upgraded_and_checked() -> Result<()> {
    let lab = lab_with_chart("sshagents")?;
    allow_login(&lab, &HOSTS)?;
    expect(&lab, "check", 0, &["Hosts warning none in the namespace pve", "fix: "])?;
    without_leaks(&lab, || enrols(&lab))?;
    apply(&lab, &with_qdevice(&lab, &NODES, "w1", "Auto")?)?;
    wait_ready(&lab, SOON)?;
    let began = now_ms();
    upgrades(&lab)?;
    stops_at_a_broken_agent(&lab)?;
    undisturbed(&lab, &NODES, began)?;
    checks(&lab)
}

fn enrols(lab: &Lab) -> Result<()> {
    expect(lab, &format!("{ENROL} --ssh n1 root@n2"), 0, &["n1: installing", "n1: connected"])?;
    expect(lab, &format!("{ENROL} --witness --ssh localhost"), 0, &["w1: connected"])?;
    ensure!(get(lab, &["pvehost", "w1"])?["spec"]["role"] == "Witness");
    let again = expect(lab, &format!("{ENROL} --ssh n1 n2"), 0, &["n2: connected"])?;
    ensure!(!again.contains("enrolling"), "a connected host was enrolled again");
    let allows = || lab.host("n1")?.sh("test -e /etc/pvecm-agent/allow-host-edits");
    ensure!(allows().is_err(), "host edits are allowed by default");
    expect(lab, &format!("{ENROL} --allow-host-edits --ssh n1"), 0, &["n1: connected"])?;
    allows()?;
    // An installed agent needs no package.
    let account = || get(lab, &["serviceaccount", "pvecm-host-n2"]);
    let before = account()?;
    expect(lab, "host enrol --heartbeat 2 --renew --ssh n2", 0, &["enrolling", "connected"])?;
    ensure!(account()?["metadata"]["uid"] != before["metadata"]["uid"], "no token was revoked");

    lab.host("n3")?.run(&["hostname", "n1"])?;
    expect(lab, &format!("{ENROL} --ssh n3"), 1, &["the name n1 belongs to another machine"])?;
    lab.host("n3")?.run(&["hostname", "n3"]).map(drop)
}

fn upgrades(lab: &Lab) -> Result<()> {
    expect(lab, "host upgrade --package pvecm-agent.deb", 0, &["w1 localhost", "up to date"])?;
    repack(lab, "+1", "true")?;
    expect(lab, "host upgrade --package new.deb", 1, &["nothing was changed", "--yes"])?;
    expect(lab, "host upgrade n1 n3 --package new.deb --yes", 1, &["n3: failed: it is not enr"])?;
    ensure!(suffixes(lab)? == ["", "", ""]);
    let one_at_a_time =
        ["n1: installing", "n1: connected", "n2: installing", "n2: connected", "w1: installing"];
    expect(lab, "host upgrade --package new.deb --yes", 0, &one_at_a_time)?;
    expect(lab, "host upgrade --package pvecm-agent.deb --yes", 0, &["none, it is newer"])?;
    ensure!(suffixes(lab)? == ["+1", "+1", "+1"]);
    Ok(())
}

fn stops_at_a_broken_agent(lab: &Lab) -> Result<()> {
    repack(lab, "+2", "cp /bin/false new/usr/bin/pvecm-agent")?;
    let upgrade = "host upgrade --package new.deb --yes";
    expect(lab, upgrade, 1, &["n1: failed: its agent did not report", "were not upgraded"])?;
    expect(lab, upgrade, 1, &["n1: failed: it has this package, but its agent is down"])?;
    ensure!(suffixes(lab)? == ["+2", "+1", "+1"]);
    expect(lab, "check", 1, &["Hosts FAILED 2 of 3 connected; not connected: n1", "doctor"])?;
    // Another build of the same version replaces it.
    repack(lab, "+2", "true")?;
    expect(lab, "host upgrade n1 --package new.deb --yes", 0, &["n1: connected"])?;
    wait_ready(lab, SOON).map(drop)
}

fn checks(lab: &Lab) -> Result<()> {
    let report: Value = serde_json::from_str(&expect(lab, "check -o json", 0, &[])?)?;
    let results = report["checks"].as_array().into_iter().flatten();
    ensure!(results.filter(|check| check["status"] == "Ok").count() == 10, "{report}");
    expect(lab, "check", 0, &["Tokens ok the first expires in 89d"])?;
    expect(lab, "check --as nobody", 2, &["API server ok", "CRDs unknown", "could not run"])?;
    kubectl(lab, &["delete", "validatingadmissionpolicybinding", "pvecm-operator-approval"])?;
    expect(lab, "check", 1, &["Policies FAILED not enforced: approval", "helm upgrade"])?;
    lab.operator()?.kill()?;
    wait_until(SOON, "the operator's Lease to expire", || match pvecm(lab, "check") {
        Ok(output) if output.stdout.contains("no operator is running") => Ok(()),
        other => Err(format!("{other:?}")),
    })?;
    expect(lab, "check", 1, &["Operator FAILED", "fix: ", "Hosts unknown"])?;
    // The stopped operator cannot release the members.
    let no_finalizers = r#"{"metadata": {"finalizers": null}}"#;
    kubectl(lab, &["patch", "pvehost", "n1", "n2", "--type=merge", "--patch", no_finalizers])?;
    kubectl(lab, &["delete", "crd", "pvehosts.pvecm.io"])?;
    expect(lab, "check", 1, &["CRDs FAILED not installed: PveHost"])?;
    lab.control_plane()?.stop_api_server()?;
    expect(lab, "check", 1, &["API server FAILED cannot reach", "Tokens unknown"]).map(drop)
}

/// Writes `new.deb`: the agent's package with a suffix to its version, after `edit` has run.
fn repack(lab: &Lab, suffix: &str, edit: &str) -> Result<()> {
    let script = format!(
        "rm -rf new; dpkg-deb --raw-extract {PACKAGE} new; {edit}; \
         sed -i 's/^Version: .*/&{suffix}/' new/DEBIAN/control; dpkg-deb -Zgzip -z1 -b new new.deb"
    );
    lab.host("w1")?.sh(&script).map(drop)
}

/// The suffixes of the installed versions on n1, n2 and w1.
fn suffixes(lab: &Lab) -> Result<Vec<String>> {
    let suffix = |name: &str| {
        let version = lab.host(name)?.sh("dpkg-query -Wf '${Version}' pvecm-agent")?;
        Ok(version.replace(env!("CARGO_PKG_VERSION"), ""))
    };
    ["n1", "n2", "w1"].into_iter().map(suffix).collect()
}
