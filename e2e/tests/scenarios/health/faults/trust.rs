//! Faults of SSH, certificates and clocks, and of Proxmox VE's daemons.

use anyhow::Result;
use pvecm_e2e::Lab;

use crate::health::Step::{Call, Sh};
use crate::health::{Fault, SLOW, USUAL};

pub const ALL: &[Fault] = &[
    Fault {
        inject: &[Sh("n3", "rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh")],
        causes: &["HostKeyChanged n3"],
        says: "Migrations to n3 fail",
        ..USUAL
    },
    Fault {
        inject: &[Sh("n2", "rm /etc/pve/local/pve-ssl.pem")],
        causes: &["CertificateMissing n2"],
        says: "The web interface of n2 fails",
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n1",
            "cd /etc/pve; openssl req -x509 -new -key local/pve-ssl.key -CA pve-root-ca.pem \
             -CAkey priv/pve-root-ca.key -days 2 -subj /CN=n1 -out local/pve-ssl.pem",
        )],
        causes: &["CertificateExpired n1"],
        says: "The certificate of n1 expires soon",
        ..USUAL
    },
    Fault {
        inject: &[Sh("n2", "systemctl stop ssh")],
        causes: &["SshStopped n2"],
        says: "Nothing listens on its port 22",
        within: SLOW,
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n1",
            "echo PermitRootLogin no > /etc/ssh/sshd_config.d/0.conf; systemctl reload ssh",
        )],
        causes: &["RootLoginRefused n1"],
        says: "PermitRootLogin",
        within: SLOW,
        repair: &[Sh("n1", "rm /etc/ssh/sshd_config.d/0.conf; systemctl reload ssh")],
    },
    Fault {
        inject: &[Sh(
            "n3",
            "rm .ssh/id_rsa*; ssh-keygen -q -t rsa -b 2048 -N '' -C root@n3 -f .ssh/id_rsa",
        )],
        causes: &["RootKeyUnknown n3"],
        says: "Migrations from n3 fail",
        ..USUAL
    },
    Fault {
        inject: &[Sh("n2", "rm .ssh/authorized_keys; touch .ssh/authorized_keys")],
        causes: &["ClusterKeysRefused n2"],
        says: "lacks root's key of n1 and n3",
        ..USUAL
    },
    Fault {
        inject: &[Sh("n1", "systemctl stop pvedaemon")],
        causes: &["DaemonStopped n1"],
        says: "pvedaemon is stopped on n1",
        ..USUAL
    },
    Fault {
        inject: &[Sh("n3", "systemctl kill --signal=SIGSTOP pvestatd")],
        causes: &["StatusDaemonStuck n3"],
        says: "grey question mark",
        within: SLOW,
        ..USUAL
    },
    Fault {
        inject: &[Call(set_clock_back)],
        causes: &["ClockOffset n2"],
        says: "The clock of n2 is 15 min behind",
        ..USUAL
    },
];

/// All hosts share the machine's clock, so libfaketime shifts only the time that the agent reads.
/// A stand-in for chrony ends that when it starts, as chrony would step a real clock.
fn set_clock_back(lab: &Lab) -> Result<()> {
    const AGENT: &str = "[Service]\nEnvironment=LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1 \
                         FAKETIME_CACHE_DURATION=1 FAKETIME_DONT_FAKE_MONOTONIC=1\n";
    const CHRONY: &str = "[Service]\nType=oneshot\nExecStart=sh -c 'echo +0 > /etc/faketimerc'\n";
    let n2 = lab.host("n2")?;
    n2.apt_install(&["libfaketime"])?;
    n2.write_file("/etc/systemd/system/pvecm-agent.service.d/time.conf", AGENT.as_bytes(), 0o644)?;
    n2.write_file("/etc/systemd/system/chrony.service", CHRONY.as_bytes(), 0o644)?;
    n2.sh("echo -15m > /etc/faketimerc; systemctl daemon-reload; systemctl restart pvecm-agent")
        .map(drop)
}
