//! Faults of a host's disk and units, and a warning that the administrator accepts.

use anyhow::{Result, ensure};
use pvecm_e2e::Lab;

use super::pmxcfs::SMALL_DISK;
use crate::health::Step::{Call, Next, Sh};
use crate::health::{Fault, SLOW, USUAL, say, wait_healthy};

/// The start of pvescheduler waits for the guests, as at a boot. The script ends when it runs.
pub const SLOW_GUESTS: &str = "systemctl stop pvescheduler
    systemd-run --no-block --service-type=oneshot --property=Before=pvescheduler.service sleep 30
    systemctl start pvescheduler";

pub const ALL: &[Fault] = &[
    Fault {
        inject: &[
            SMALL_DISK,
            Sh(
                "n2",
                "systemctl stop pve-cluster; mount -o remount,ro /var/lib/pve-cluster; systemctl start pve-cluster || true",
            ),
        ],
        causes: &["DiskReadOnly n2"],
        says: "The disk of config.db on n2 is read-only",
        repair: &[Sh(
            "n2",
            "mount -o remount,rw /var/lib/pve-cluster; systemctl reset-failed; systemctl restart pve-cluster",
        )],
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n3",
            "systemctl disable --now pve-ha-lrm; cd /etc/pve; echo 'cores: 1' > local/qemu-server/300.conf; \
             echo 'vm: 300' > ha/resources.cfg",
        )],
        causes: &["DaemonStopped n3"],
        says: "pve-ha-lrm is disabled on n3",
        // The status waits a minute, because the administrator may be stopping HA on all nodes.
        within: SLOW,
        repair: &[Next, Sh("n3", "rm /etc/pve/ha/resources.cfg")],
    },
    Fault {
        inject: &[Sh("n2", "systemctl stop ssh")],
        causes: &["SshStopped n2"],
        says: "Nothing listens on its port 22",
        within: SLOW,
        repair: &[Call(accept), Sh("n2", "systemctl start ssh")],
    },
];

fn accept(lab: &Lab) -> Result<()> {
    let printed = say(lab, &["accept", "SshStopped", "--node", "n2"])?;
    ensure!(printed.contains("SshStopped is accepted for n2"), "{printed}");
    wait_healthy(lab)
}
