//! `repair` has the cluster's certificate authority renewed, and the nodes keep their certificates.
//! It leaves that to `pvecm updatecerts`, and signs the authority itself only after an older one.

use anyhow::{Result, ensure};
use pvecm_core::health::Code;
use pvecm_e2e::{Lab, wait_until};

use super::Step::{Call, Sh};
use super::guests::risks;
use super::verdict::editable_cluster;
use super::{Fault, SLOW, USUAL, check_all, say};
use crate::support::{HOSTS, changes, judge, report_skipped};

const STRICT: &str =
    "openssl verify -x509_strict -CAfile /etc/pve/pve-root-ca.pem /etc/pve/nodes/*/pve-ssl.pem";
const FINGERPRINTS: &str = "sha256sum /etc/pve/nodes/*/pve-ssl.pem /etc/pve/priv/pve-root-ca.key";
/// With this file, the stand-in for `pvecm updatecerts` does not renew the authority.
const NO_RENEWAL: &str = "/etc/pve-standin/no-ca-renewal";
/// The agent leaves this file when it signs the authority itself.
const OWN_BACKUP: &str = "ls /var/lib/pve-cluster/backup/*.rejected-pve-root-ca.pem";
/// Signs the authority again, with the options in its arguments.
const SIGN: &str = "sign() {
    cd /etc/pve; openssl x509 -in pve-root-ca.pem -key priv/pve-root-ca.key -out /root/ca \"$@\"
    cat /root/ca > pve-root-ca.pem
}";

const EXPIRY: &[Fault] = &[Fault {
    inject: &[Call(|lab| lab.host("n1")?.sh(&format!("{SIGN}; sign -days 9")).map(drop))],
    causes: &["AuthorityExpires"],
    says: "certificate authority is valid only until",
    repair: &[
        Call(repair),
        Sh("n2", "openssl x509 -in /etc/pve/pve-root-ca.pem -checkend 300000000"),
        Call(has_left_it_to_proxmox),
    ],
    ..USUAL
}];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_authority_that_expires_is_renewed_by_proxmox() -> Result<()> {
    check_all(|| editable_cluster("health-ca"), EXPIRY)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_authority_without_key_usage_is_reissued_on_request_after_an_older_pvecm() -> Result<()> {
    let lab = editable_cluster("health-strict")?;
    let n1 = lab.host("n1")?;
    if n1.sh(&format!("grep {NO_RENEWAL} /usr/bin/pvecm")).is_err() {
        report_skipped("only the stand-in can behave like an older pvecm");
        return Ok(());
    }
    lab.on_every_host(|host| host.write_file(NO_RENEWAL, b"", 0o644))?;
    let count = changes(&lab)?.len();
    n1.sh(&format!(
        "{SIGN}; echo basicConstraints=critical,CA:TRUE > /root/old; sign -days 900 -clrext -extfile /root/old"
    ))?;
    ensure!(n1.sh(STRICT).is_err(), "a strict client accepts the authority");
    wait_for_risks(&lab, 1)?;
    let declined = say(&lab, &["repair"])?;
    ensure!(declined.contains(": Healthy") && changes(&lab)?.len() == count, "{declined}");
    repair(&lab)?;
    wait_for_risks(&lab, 0)?;
    ensure!(changes(&lab)?.len() == count + 1, "the repair was repeated");
    n1.sh(&format!("{OWN_BACKUP}; test ! -e /etc/pve/priv/lock/domain-pve-root-ca"))?;
    judge(&lab, &HOSTS)
}

fn has_left_it_to_proxmox(lab: &Lab) -> Result<()> {
    for name in HOSTS {
        ensure!(lab.host(name)?.sh(OWN_BACKUP).is_err(), "{name} has signed the authority itself");
    }
    Ok(())
}

fn wait_for_risks(lab: &Lab, count: usize) -> Result<()> {
    wait_until(SLOW, &format!("{count} risks of the authority"), || {
        match risks(lab, &[Code::AuthorityRejected]) {
            Ok(listed) if listed.len() == count => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })
}

fn repair(lab: &Lab) -> Result<()> {
    let n3 = lab.host("n3")?;
    let before = n3.sh(FINGERPRINTS)?;
    let printed = say(lab, &["repair", "--yes"])?;
    println!("{printed}");
    ensure!(printed.contains("Reissue") && printed.contains(": Healthy"), "no reissue");
    ensure!(n3.sh(FINGERPRINTS)? == before, "a certificate or the key has changed");
    println!("{}", n3.sh(STRICT)?);
    Ok(())
}
