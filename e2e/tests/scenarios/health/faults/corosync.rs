//! Faults of corosync, of whole nodes and of their names.

use crate::health::Step::{Boot, Crash, Next, Sh};
use crate::health::{Fault, USUAL};

pub const ALL: &[Fault] = &[
    Fault {
        inject: &[Crash("n3")],
        causes: &["NodeOffline n3"],
        says: "It answers on no link, and its agent is silent",
        repair: &[Boot("n3")],
        ..USUAL
    },
    Fault {
        inject: &[Sh("n3", "systemctl stop corosync")],
        causes: &["CorosyncStopped n3"],
        says: "It was stopped, and did not fail",
        ..USUAL
    },
    Fault {
        inject: &[Sh("n1", "systemctl kill --signal=SIGKILL corosync")],
        causes: &["CorosyncStopped n1"],
        says: "killed by signal 9",
        ..USUAL
    },
    Fault {
        inject: &[Sh("n2", "systemctl mask --now corosync")],
        causes: &["CorosyncMasked n2"],
        says: "corosync is masked on n2",
        ..USUAL
    },
    Fault {
        inject: &[Sh("n3", "systemctl kill --signal=SIGSTOP corosync")],
        causes: &["CorosyncHangs n3"],
        says: "corosync on n3 does not answer",
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n2",
            "echo '}' >> /etc/corosync/corosync.conf; systemctl restart corosync || true",
        )],
        causes: &["ConfigRefused n2"],
        says: "closing brace",
        ..USUAL
    },
    Fault {
        inject: &[Sh("n3", "rm /etc/corosync/authkey; systemctl restart corosync || true")],
        causes: &["AuthkeyMissing n3"],
        says: "n3 has no authkey",
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n2",
            "head -c 256 /dev/urandom > /etc/corosync/authkey; systemctl restart corosync",
        )],
        causes: &["AuthkeyDiffers n2"],
        says: "n2 has another authkey than n1",
        ..USUAL
    },
    Fault {
        inject: &[Sh("n1", "systemctl stop pvecm-agent")],
        causes: &["AgentSilent n1"],
        says: "The agent on n1 does not report",
        ..USUAL
    },
    Fault {
        inject: &[Sh("n3", "hostnamectl set-hostname other")],
        causes: &["NodeRenamed n3"],
        says: "n3 has the host name other",
        ..USUAL
    },
    Fault {
        inject: &[Sh("n2", "sed -i 's/^.* n2$/10.50.0.22 n2/' /etc/hosts")],
        causes: &["HostNameWrong n2"],
        says: "10.50.0.22, which it does not have",
        repair: &[Sh("n2", "sed -i 's/^.* n2$/10.50.0.2 n2/' /etc/hosts"), Next],
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n2",
            "sed -i 's/^.* n2$/127.0.1.1 n2/' /etc/hosts; systemctl restart pve-cluster || true",
        )],
        causes: &["HostNameUnresolved n2"],
        says: "The name resolves to 127.0.1.1",
        repair: &[Sh("n2", "sed -i 's/^.* n2$/10.50.0.2 n2/' /etc/hosts"), Next],
        ..USUAL
    },
    Fault {
        inject: &[Sh("n2", "sed -i 's/^.* n2$/10.51.0.2 n2/' /etc/hosts")],
        causes: &["MembersAddressStale n2"],
        says: "The other nodes know n2 as 10.50.0.2",
        ..USUAL
    },
];
