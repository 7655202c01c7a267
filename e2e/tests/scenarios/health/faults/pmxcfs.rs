//! Faults of pmxcfs and its disk.

use anyhow::Result;
use pvecm_e2e::{Lab, wait_until};

use crate::health::Step::{self, Call, Next, Sh};
use crate::health::{Fault, PROMPT, USUAL, problems};

/// With these problems /etc/pve does not work, so the cluster is not Ready.
pub const BREAK_FILES: [&str; 7] = [
    "DiskReadOnly",
    "DiskFull",
    "PmxcfsOutdated",
    "PmxcfsHangs",
    "DatabaseDamaged",
    "PmxcfsStopped",
    "MountPointNotEmpty",
];

/// Moves config.db of n2 to a small file system.
pub const SMALL_DISK: Step = Sh(
    "n2",
    "cd /var/lib; mountpoint -q pve-cluster && exit; systemctl stop pve-cluster; cp -a pve-cluster db; \
     mount -t tmpfs -o size=40m disk pve-cluster; cp -a db/. pve-cluster; systemctl start pve-cluster; \
     timeout 60 sh -c 'until touch /etc/pve/vzdump.cron; do sleep 0.2; done'",
);
const FILL: Step = Sh("n2", "cat /dev/zero > /var/lib/pve-cluster/filler || true");
const WRITE: Step = Sh(
    "n1",
    "for n in 1 2 3 4 5 6 7 8; do head -c 100000 /dev/urandom | base64 > /etc/pve/large$n; done; rm /etc/pve/large?",
);
const FREE: Step = Sh("n2", "rm /var/lib/pve-cluster/filler");
pub const FILL_DISK: &[Step] = &[SMALL_DISK, FILL, WRITE];

pub const ALL: &[Fault] = &[
    Fault {
        inject: FILL_DISK,
        causes: &["DiskFull n2"],
        says: "/etc/pve on n2 becomes outdated",
        repair: &[FREE, Next],
        ..USUAL
    },
    Fault {
        // The administrator frees the disk, and forgets the restart.
        inject: &[
            SMALL_DISK,
            FILL,
            WRITE,
            Call(|lab| wait_disk_full(lab, true)),
            FREE,
            Call(|lab| wait_disk_full(lab, false)),
            // This write hangs and locks the directory, as the LRM's next one would.
            Sh("n2", "systemd-run --collect touch /etc/pve/local/lrm_status.tmp"),
        ],
        causes: &["PmxcfsOutdated n2"],
        says: "/etc/pve on n2 is outdated",
        ..USUAL
    },
    Fault {
        inject: &[
            SMALL_DISK,
            Sh(
                "n2",
                "cd /var/lib/pve-cluster; fallocate -l $(($(df --output=avail . | tail -1) - 3000))KiB filler",
            ),
        ],
        causes: &["DiskNearlyFull n2"],
        says: "nearly full",
        repair: &[FREE],
        ..USUAL
    },
    Fault {
        inject: &[Sh("n1", "systemctl kill --signal=SIGSTOP pve-cluster")],
        causes: &["PmxcfsHangs n1"],
        says: "/etc/pve on n1 does not answer",
        ..USUAL
    },
    Fault {
        inject: &[Sh("n3", "systemctl stop pve-cluster")],
        causes: &["PmxcfsStopped n3"],
        says: "pve-cluster is stopped on n3",
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n3",
            "systemctl stop pve-cluster; head -c 8192 /dev/zero | tr '\\0' '\\377' > \
             /var/lib/pve-cluster/config.db; systemctl start pve-cluster || true",
        )],
        causes: &["DatabaseDamaged n3"],
        says: "The database of /etc/pve on n3 is damaged",
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n1",
            "systemctl stop pve-cluster; touch /etc/pve/stray; systemctl start pve-cluster || true",
        )],
        causes: &["MountPointNotEmpty n1"],
        says: "cannot mount /etc/pve",
        ..USUAL
    },
];

fn wait_disk_full(lab: &Lab, is_expected: bool) -> Result<()> {
    wait_until(PROMPT, "the status to follow the disk", || {
        let listed = problems(lab).map_err(|error| format!("{error:#}"))?;
        let is_full = listed.iter().any(|problem| problem.code == "DiskFull");
        if is_full == is_expected { Ok(()) } else { Err(format!("{listed:?}")) }
    })
}
