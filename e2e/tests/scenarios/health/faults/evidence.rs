//! Faults that a daemon's preconditions or its own words explain.

use anyhow::{Result, ensure};
use pvecm_e2e::{Lab, command};

use super::without_quorum::enable_repairs;
use crate::health::Step::{self, Call, Next, Sh};
use crate::health::{Fault, SLOW, USUAL, say};
use crate::support::changes;

/// Adds settings to a unit of a host, and restarts the unit.
macro_rules! with_settings {
    ($host:literal, $unit:literal, $settings:literal) => {
        Sh(
            $host,
            concat!(
                "unit=",
                $unit,
                "; cd /run/systemd/system; mkdir -p $unit.service.d\n",
                "cat > $unit.service.d/fault.conf <<'END'\n",
                $settings,
                "\nEND\n",
                "systemctl daemon-reload; systemctl restart $unit || true"
            ),
        )
    };
}

pub(super) use with_settings;

pub(super) const REMOVE_SETTINGS: Step =
    Sh("n1 n2 n3", "rm -f /run/systemd/system/*.d/fault.conf; systemctl daemon-reload");
const RESTART_SSHD: Step = Sh("n2", "systemctl restart ssh || true");
const RESTORE_SSHD: Step = Sh("n2", "rm /etc/ssh/sshd_config.d/0.conf");
/// A guest's bridge takes the packets that arrive, as it does with a VLAN of the interface.
const ONE_WAY: Step = Sh(
    "n2",
    "ip link add vmbr9 up type bridge; ip link set net1 master vmbr9; ip neighbour flush dev net1",
);
/// Rewrites the addresses of link 1 with the sed script in /root/edit, and waits for the reload.
const EDIT_LINK: Step = Sh(
    "n3",
    r"timeout 60 sh -c 'until touch /etc/pve/vzdump.cron; do sleep 0.2; done'; cd /etc/pve
    awk '/config_version/ { sub(/[0-9]+/, $2 + 1) } 1' corosync.conf | sed -Ef /root/edit > corosync.conf.new
    version=$(awk '/config_version/ { print $2 }' corosync.conf.new); mv corosync.conf.new corosync.conf
    for _ in $(seq 100); do corosync-cmapctl -g totem.config_version | grep -q =.$version$ && exit; sleep 0.2; done; false",
);

/// The product once gave each of these a wrong cause or none.
pub const CAUSES: &[Fault] = &[
    Fault {
        inject: &[
            Sh("n1 n2 n3", "for n in 1 2 3; do echo 10.51.0.$n ring$n; done >> /etc/hosts"),
            Sh("n3", "echo 's/: 10.51.0./: ring/' > edit"),
            EDIT_LINK,
            Sh("n3", "cp /etc/hosts saved; grep -v ring saved > /etc/hosts"),
        ],
        causes: &["RingNameMoved n3"],
        says: "n3 cannot resolve ring1, ring2 and ring3",
        repair: &[
            Sh("n3", "cat saved > /etc/hosts; echo 's/: ring/: 10.51.0./' > edit"),
            Next,
            EDIT_LINK,
        ],
        ..USUAL
    },
    Fault {
        // The real LRM opens the watchdog when it gets its first guest.
        inject: &[
            with_settings!(
                "n2",
                "watchdog-mux",
                "[Service]\nExecStartPre=sh -c 'echo watchdog open: No such file or directory; false'"
            ),
            with_settings!(
                "n2",
                "pve-ha-lrm",
                "[Service]\nExecStartPre=sh -c 'systemctl -q is-active watchdog-mux || ! echo unable to open watchdog socket'"
            ),
        ],
        causes: &["DaemonFailed n2"],
        says: "It needs watchdog-mux, which failed with the result `exit-code` and logged: watchdog open",
        within: SLOW,
        repair: &[REMOVE_SETTINGS, Next],
    },
    Fault {
        inject: &[Sh("n1", "cp -p .ssh/id_rsa saved; sed -i 2,5d .ssh/id_rsa")],
        causes: &["LoginFails n1"],
        says: "Load key",
        within: SLOW,
        repair: &[Sh("n1", "mv saved .ssh/id_rsa")],
    },
    Fault {
        inject: &[ONE_WAY],
        causes: &["LinkDown n2"],
        says: "Only one direction works",
        within: SLOW,
        // The healthy end gets answers to ARP, which prove no firewall.
        repair: &[
            Sh("n1", "pvecm-agent doctor > report || cat report; grep -F '(LinkDown)' report"),
            Sh("n2", "ip link del vmbr9"),
        ],
    },
    Fault {
        inject: RAISE_VERSION,
        causes: &["ConfigDiffers n3"],
        says: "corosync has exited on n1, because n3 runs the higher version",
        ..USUAL
    },
    Fault {
        inject: RAISE_VERSION,
        causes: &["ConfigDiffers n3"],
        says: "n3 has its own corosync.conf",
        repair: &[Call(repair)],
        ..USUAL
    },
    Fault {
        // The agent's sandbox does not see that a single mount has become read-only.
        inject: &[
            Call(enable_repairs),
            Sh(
                "n2",
                "cd /var/lib; mount --bind pve-cluster pve-cluster; mount -o remount,bind,ro pve-cluster",
            ),
        ],
        causes: &["DiskReadOnly n2"],
        says: "The disk of config.db on n2 is read-only",
        repair: &[
            Call(no_restart_is_planned),
            Sh("n2", "mount -o remount,bind,rw /var/lib/pve-cluster"),
            Next,
        ],
        ..USUAL
    },
];

const RAISE_VERSION: &[Step] = &[
    Sh(
        "n3",
        "cd /etc/corosync; awk '/config_version/ { sub(/[0-9]+/, $2 + 5) } 1' /etc/pve/corosync.conf > corosync.conf
        systemctl restart corosync
        timeout 30 sh -c 'until corosync-quorumtool -s | grep -q Quorate:.*Yes; do sleep 0.2; done'",
    ),
    Sh("n1", "systemctl restart corosync || true"),
];

pub fn repair(lab: &Lab) -> Result<()> {
    let printed = say(lab, &["repair", "--yes", "--timeout=2m"])?;
    println!("{printed}");
    ensure!(printed.contains(": Healthy"), "{printed}");
    Ok(())
}

fn no_restart_is_planned(lab: &Lab) -> Result<()> {
    let planned = serde_json::to_string(&changes(lab)?)?;
    ensure!(!planned.contains("restartPmxcfs"), "{planned}");
    Ok(())
}

/// These need two nodes with a witness, whose only link is on net1.
pub const OF_A_PAIR: &[Fault] = &[
    Fault {
        inject: &[Call(|lab| filter_qnetd(lab, "-A"))],
        causes: &["QnetdUnreachable"],
        says: "TCP port 5403 does not answer",
        repair: &[Call(|lab| filter_qnetd(lab, "-D"))],
        ..USUAL
    },
    Fault {
        inject: &[with_settings!(
            "n2",
            "corosync-qdevice",
            "[Service]\nExecStart=\nExecStart=/usr/sbin/corosync-qdevice -f -S lock_file=/proc/qdevice.pid"
        )],
        causes: &["QdeviceStopped n2"],
        says: "Can't acquire lock",
        within: SLOW,
        repair: &[REMOVE_SETTINGS, Next],
    },
    Fault {
        inject: &[ONE_WAY],
        causes: &["LinkDown n1"],
        says: "n1 gets answers from n2, but n2 gets none from n1",
        within: SLOW,
        repair: &[Sh("n2", "ip link del vmbr9")],
    },
];

/// A witness has no iptables of its own.
fn filter_qnetd(lab: &Lab, action: &str) -> Result<()> {
    let arguments = format!("netns exec w1 iptables -w {action} INPUT -p tcp --dport 5403 -j DROP");
    command::run(lab.supervisor().enter("ip").args(arguments.split(' '))).map(drop)
}

/// The product knows none of these causes. It quotes a program or a counter, or finds that a daemon's
/// program cannot start.
pub const OF_UNITS_AND_CARDS: &[Fault] = &[
    Fault {
        inject: &[with_settings!(
            "n1",
            "pvestatd",
            "[Service]\nExecStart=\nExecStart=perl -MPVE::Storage::Missing -e 1"
        )],
        causes: &["DaemonFailed n1"],
        says: "Can't locate PVE/Storage/Missing.pm",
        repair: &[REMOVE_SETTINGS, Next],
        ..USUAL
    },
    Fault {
        inject: &[
            Sh(
                "n2",
                r"printf '[Service]\nType=oneshot\nExecStart=ls /mnt/backup\n' > /run/systemd/system/backup-disk.service
                systemctl stop pvescheduler",
            ),
            with_settings!(
                "n2",
                "pvescheduler",
                "[Unit]\nRequires=backup-disk.service\nAfter=backup-disk.service"
            ),
        ],
        causes: &["DaemonStopped n2"],
        says: "'/mnt/backup': No such file",
        repair: &[Sh("n2", "mkdir /mnt/backup"), Next],
        ..USUAL
    },
    Fault {
        inject: &[Sh("n3", "mkdir knet; mv /usr/lib/*/libknet.so.* knet; ldconfig")],
        causes: &["PackageBroken n3"],
        says: "libknet.so.1",
        repair: &[Sh("n3", "mv knet/* /usr/lib/$(uname -m)-linux-gnu; ldconfig"), Next],
        ..USUAL
    },
    Fault {
        inject: &[Sh("n1", "chmod 644 /usr/bin/pmxcfs")],
        causes: &["PackageBroken n1"],
        says: "/usr/bin/pmxcfs is not executable",
        ..USUAL
    },
    Fault {
        // knet keeps repeating a packet that the interface does not take.
        inject: &[Sh("n2", "tc qdisc add dev net1 root pfifo limit 0")],
        causes: &["CorosyncHangs n2"],
        says: "no packet leaves net1",
        repair: &[Sh("n2", "tc qdisc del dev net1 root")],
        within: SLOW,
    },
];

/// The product knows none of these causes either.
pub const OF_SSHD: &[Fault] = &[
    Fault {
        inject: &[Sh("n2", "mv /usr/sbin/sshd ."), RESTART_SSHD],
        causes: &["SshStopped n2"],
        says: "sshd is not installed",
        within: SLOW,
        // The lab has no mirror with that package.
        repair: &[Sh("n2", "mv sshd /usr/sbin"), RESTART_SSHD],
    },
    Fault {
        inject: &[Sh("n2", "chmod 644 /etc/ssh/ssh_host_*_key"), RESTART_SSHD],
        causes: &["SshStopped n2"],
        says: "Permissions 0644 for '/etc/ssh/ssh_host_",
        within: SLOW,
        repair: &[Sh("n2", "chmod 600 /etc/ssh/ssh_host_*_key"), Next],
    },
    Fault {
        inject: &[
            Sh("n2", "echo PermitRootLogn yes > /etc/ssh/sshd_config.d/0.conf"),
            RESTART_SSHD,
        ],
        causes: &["SshStopped n2"],
        says: "Bad configuration option: PermitRootLogn",
        within: SLOW,
        repair: &[RESTORE_SSHD, Next],
    },
    Fault {
        inject: &[
            Sh("n2", "echo AllowGroups admins > /etc/ssh/sshd_config.d/0.conf"),
            RESTART_SSHD,
        ],
        causes: &["LoginFails n2"],
        says: "listed in AllowGroups",
        within: SLOW,
        repair: &[RESTORE_SSHD, RESTART_SSHD],
    },
    Fault {
        inject: &[
            Sh("n2", "echo ChrootDirectory /srv/jail > /etc/ssh/sshd_config.d/0.conf"),
            RESTART_SSHD,
        ],
        causes: &["LoginFails n2"],
        says: "/srv/jail",
        within: SLOW,
        repair: &[RESTORE_SSHD, RESTART_SSHD],
    },
];
