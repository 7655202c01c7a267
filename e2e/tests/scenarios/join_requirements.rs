//! A join is refused where `pvecm add` would not work, and is complete only with the node's
//! certificate.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::Host;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;

use crate::removal::of;
use crate::support::{ForeignLock, apply, changes, kubectl, lab, wait_ready, wait_stalled_with};

const LONG: Duration = Duration::from_secs(60);
const HARDENED: &str = "/etc/ssh/sshd_config.d/hardened.conf";
const CA: &str = "/etc/pve/pve-root-ca.pem";
/// Replaces Proxmox VE's Perl module, and appends each entry of the cluster log to a file.
const LOG_MODULE: &str = "sub PVE::SafeSyslog::initlog {}\nsub PVE::Cluster::log_msg { open(my \
                          $log, '>>', '/var/log/cluster'); print $log \"@_\\n\" }\n1;\n";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_join_needs_root_login_a_local_name_and_a_certificate() -> Result<()> {
    let lab = lab("joinreq")?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    apply(&lab, &of(&["n1", "n2"]))?;
    wait_ready(&lab, LONG)?;
    n1.sh(&format!(
        "cp {CA} /root/ca.pem; openssl req -x509 -new -key /etc/pve/priv/pve-root-ca.key -days 10 \
         -subj /CN=expiring -out {CA}"
    ))?;

    n3.sh(&format!("echo 'PermitRootLogin no' >{HARDENED}; systemctl reload ssh"))?;
    doctor_reports(&n3, "`PermitRootLogin no`")?;
    let reported = "--for=condition=RootLoginAllowed=False";
    kubectl(&lab, &["wait", "pvehost/n3", reported, "--timeout=30s"])?;
    apply(&lab, &of(&["n1", "n2", "n3"]))?;
    stalls(&lab, "RootLoginRefused", "on n3, sshd refuses root's key")?;

    n3.sh("cp /etc/hosts /root/hosts; sed -i 's/^.* n3$/10.50.0.77 n3/' /etc/hosts")?;
    doctor_reports(&n3, "n3 resolves its own name to 10.50.0.77")?;
    stalls(&lab, "NameNotResolved", "the name n3 resolves to 10.50.0.77")?;
    let for_the_cluster = "Match Address 10.50.0.0/24\nPermitRootLogin prohibit-password";
    n3.sh(&format!("echo '{for_the_cluster}' >>/etc/ssh/sshd_config; systemctl reload ssh"))?;
    // `pvecm updatecerts` renews such a CA, unless it cannot get this lock.
    let lock = ForeignLock::take(&lab, "/etc/pve/priv/lock/domain-pve-root-ca")?;
    n3.sh("cp /root/hosts /etc/hosts")?;

    let error = "CA expires in less than 2 weeks";
    stalls(&lab, "KeySharingFailed", error)?;
    doctor_reports(&n3, error)?;
    ensure!(reloads(&n3)? == 0, "pveproxy was reloaded without a certificate");
    n1.sh(&format!("cat /root/ca.pem >{CA}"))?;
    lock.give_back(&lab)?;
    n3.run(&["pvecm", "updatecerts", "--force"])?;
    wait_ready(&lab, LONG)?;
    wait_until(LONG, "a reload of pveproxy", || match reloads(&n3) {
        Ok(1..) => Ok(()),
        other => Err(format!("{other:?}")),
    })
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn each_finished_change_is_one_line_in_the_cluster_log() -> Result<()> {
    let lab = lab("clusterlog")?;
    for host in lab.hosts() {
        host.write_file("/usr/share/perl5/PVE/Cluster.pm", LOG_MODULE.as_bytes(), 0o644)?;
    }
    apply(&lab, &of(&["n1", "n2"]))?;
    wait_ready(&lab, LONG)?;
    apply(&lab, &of(&["n1", "n2", "n3"]))?;
    wait_ready(&lab, LONG)?;
    let finished = changes(&lab)?.len();
    wait_until(LONG, "one line for each change", || {
        let logs = lab.hosts().into_iter().map(|host| host.sh("cat /var/log/cluster || true"));
        let log = logs.collect::<Result<String>>().map_err(|error| format!("{error:#}"))?;
        let is_complete = log.lines().count() == finished
            && log.lines().all(|line| line.starts_with("notice root@pam change "))
            && log.contains("succeeded: Join n3 to the cluster");
        if is_complete { Ok(()) } else { Err(log) }
    })
}

fn stalls(lab: &Lab, reason: &str, expected: &str) -> Result<()> {
    wait_stalled_with(lab, reason, &[expected]).map(drop)
}

fn doctor_reports(host: &Host<'_>, expected: &str) -> Result<()> {
    let report = host.exec(&["pvecm-agent", "doctor"])?.stdout;
    let is_it = |line: &str| line.starts_with("WRONG") && line.contains(expected);
    ensure!(report.lines().any(is_it), "doctor does not report {expected}:\n{report}");
    Ok(())
}

fn reloads(host: &Host<'_>) -> Result<usize> {
    let journal = host.run(&["journalctl", "-u", "pveproxy", "-o", "cat"])?;
    Ok(journal.lines().filter(|line| line.starts_with("Reloading")).count())
}
