//! Faults that cost the cluster its quorum, so that no next step can write to /etc/pve.

use anyhow::{Result, ensure};
use pvecm_e2e::Lab;

use crate::health::Step::{Call, Sh};
use crate::health::{Fault, USUAL, advice, problems, say};
use crate::support::{CLUSTER, kubectl};

/// Takes the last brace out of the cluster's file, and waits until pmxcfs has copied that file.
pub const DROP_BRACE: &str = r"cd /etc/pve
    awk '/config_version/ { sub(/[0-9]+/, $2 + 1) } NF' corosync.conf | sed '$d' > corosync.conf.new
    mv corosync.conf.new corosync.conf";
pub const RESTART_WITH_IT: &str = "timeout 20 sh -c 'until cmp -s /etc/pve/corosync.conf /etc/corosync/corosync.conf; do sleep 0.2; done'
    systemctl restart corosync || true";

pub const ALL: &[Fault] = &[
    Fault {
        inject: &[Sh("n2 n3", "systemctl stop corosync")],
        causes: &["CorosyncStopped n2", "CorosyncStopped n3"],
        says: "corosync is stopped on n2",
        repair: &[Call(follow_all)],
        ..USUAL
    },
    Fault {
        inject: &[
            Sh("n2", "systemctl mask --now corosync"),
            Sh("n3", "systemctl stop corosync pve-cluster"),
        ],
        causes: &["CorosyncMasked n2", "CorosyncStopped n3", "PmxcfsStopped n3"],
        says: "masked",
        repair: &[Call(follow_all)],
        ..USUAL
    },
    Fault {
        inject: &[Sh("n1", DROP_BRACE), Sh("n1 n2 n3", RESTART_WITH_IT)],
        causes: &["ConfigRefused n1", "ConfigRefused n2", "ConfigRefused n3"],
        says: "restore the missing brace with `kubectl pvecm repair",
        repair: &[Call(repair)],
        ..USUAL
    },
];

fn follow_all(lab: &Lab) -> Result<()> {
    problems(lab)?.iter().try_for_each(|problem| advice::follow(lab, problem))
}

pub fn enable_repairs(lab: &Lab) -> Result<()> {
    let patch = r#"{"spec":{"repairs":{"enabled":true}}}"#;
    kubectl(lab, &["patch", "pvecluster", CLUSTER, "--type=merge", "-p", patch]).map(drop)
}

fn repair(lab: &Lab) -> Result<()> {
    enable_repairs(lab)?;
    let printed = say(lab, &["repair", "--yes"])?;
    ensure!(printed.contains(": Healthy"), "{printed}");
    Ok(())
}
