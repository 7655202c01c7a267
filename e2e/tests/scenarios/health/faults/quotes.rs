//! Faults whose cause a daemon or the linter names.

use anyhow::Result;
use pvecm_e2e::Lab;

use super::evidence::{REMOVE_SETTINGS, with_settings};
use crate::health::Step::{self, Call, Next, Sh};
use crate::health::{Fault, SLOW, USUAL, problems, say};
use crate::support::wait_for;

const CHECK: Step = Call(|lab| say(lab, &["check"]).map(drop));
const START_QNETD: Step =
    Sh("w1", "systemctl reset-failed corosync-qnetd; systemctl restart corosync-qnetd");

/// The outages of the first row stay listed as a risk.
pub const OF_THREE_NODES: &[Fault] = &[
    Fault {
        inject: &[Call(stall_corosync)],
        causes: &["LinkFlaps n2", "LinkFlaps n2"],
        says: "times: [MAIN ] Corosync main process was not scheduled",
        repair: &[],
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n3",
            "systemctl stop corosync; mv /var/lib/corosync .; systemctl start corosync || true",
        )],
        causes: &["CorosyncStopped n3"],
        says: "Cannot chdir to state directory /var/lib/corosync",
        repair: &[Sh("n3", "mv corosync /var/lib"), Next],
        ..USUAL
    },
    Fault {
        inject: &[Call(|lab| edit_conf(lab, r"s/provider: .*/&\n  expected_votes: 7/"))],
        causes: &["NoQuorum"],
        says: "`expected_votes: 7` needs 4 votes",
        repair: &[Next, Call(|lab| edit_conf(lab, "/expected_votes/d"))],
        within: SLOW,
    },
];

/// The product has no check for any of these, nor for those of the QDevice below.
pub const UNFORESEEN: &[Fault] = &[
    Fault {
        inject: &[Sh(
            "n2",
            r#"systemctl stop corosync
            systemd-run --unit=squatter --service-type=exec perl -MIO::Socket -e \
                'my $socket = IO::Socket::INET->new(Proto => "udp", LocalAddr => "10.50.0.2:5405"); sleep'
            timeout 20 sh -c 'until ss -lun | grep -q :5405; do sleep 0.2; done'
            systemctl start corosync || true"#,
        )],
        causes: &["CorosyncStopped n2"],
        says: "Address already in use",
        repair: &[Sh("n2", "systemctl stop squatter"), Next],
        ..USUAL
    },
    Fault {
        inject: &[with_settings!("n3", "corosync", "[Service]\nLimitNOFILE=24")],
        causes: &["CorosyncStopped n3"],
        says: "Too many open files",
        repair: &[REMOVE_SETTINGS, Next],
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n1",
            "cp -p /etc/corosync/authkey .; truncate -s 16 /etc/corosync/authkey
             systemctl restart corosync || true",
        )],
        causes: &["CorosyncStopped n1", "AuthkeyDiffers n1"],
        says: "Could only read 128 bits",
        repair: &[Sh("n1", "mv authkey /etc/corosync"), Next],
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n2",
            "systemctl stop pve-cluster; rmdir /etc/pve; ln -s pve /etc/pve
             systemctl start pve-cluster || true",
        )],
        causes: &["PmxcfsStopped n2"],
        says: "creating /etc/pve. File exists",
        repair: &[Sh("n2", "rm /etc/pve; mkdir /etc/pve"), Next],
        ..USUAL
    },
    Fault {
        inject: &[Sh("n1", "touch .ssh/config; chmod 666 .ssh/config"), CHECK],
        causes: &["LoginFails n1"],
        says: "Bad owner or permissions on /root/.ssh/config",
        repair: &[Sh("n1", "rm .ssh/config")],
        within: SLOW,
    },
];

pub const OF_THE_QDEVICE: &[Fault] = &[
    Fault {
        inject: &[Sh(
            "w1",
            "chmod g-r /etc/corosync/qnetd/nssdb/*.db; systemctl restart corosync-qnetd || true",
        )],
        causes: &["QnetdUnreachable"],
        says: "NSS error (-8174): security library: bad database",
        repair: &[
            Sh("w1", "if pvecm-agent doctor > report; then false; fi; grep 'bad database' report"),
            Sh("w1", "chmod g+r /etc/corosync/qnetd/nssdb/*.db"),
            Sh(
                "w1",
                "systemctl unmask corosync-qnetd; systemctl reset-failed corosync-qnetd; systemctl start corosync-qnetd",
            ),
        ],
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n2",
            "cd /etc/corosync/qdevice/net/nssdb; echo damaged > cert9.db
             systemctl restart corosync-qdevice || true",
        )],
        causes: &["QdeviceNoCertificate n2"],
        says: "Can't init nss (-8174): security library: bad database",
        repair: &[Next],
        within: SLOW,
    },
    Fault {
        inject: &[Sh(
            "w1",
            "cp /etc/default/corosync-qnetd .
             echo 'COROSYNC_QNETD_OPTIONS=\"-m 1\"' > /etc/default/corosync-qnetd
             systemctl restart corosync-qnetd",
        )],
        causes: &["QdeviceNoVote n2"],
        says: "Maximum clients reached",
        repair: &[Sh("w1", "mv corosync-qnetd /etc/default"), START_QNETD],
        within: SLOW,
    },
    Fault {
        inject: &[Sh(
            "w1",
            "certutil -M -d /etc/corosync/qnetd/nssdb -n 'QNet CA' -t p,p,p
             systemctl restart corosync-qnetd",
        )],
        causes: &["QdeviceNoVote n1", "QdeviceNoVote n2"],
        says: "certificate has been marked as not trusted",
        repair: &[
            Sh("w1", "certutil -M -d /etc/corosync/qnetd/nssdb -n 'QNet CA' -t CT,,"),
            START_QNETD,
        ],
        within: SLOW,
    },
];

/// Keeps corosync on n2 from running for 8 s at a time, until both links of n2 count as flapping. Not
/// every stall takes both down, or is seen by both peers.
fn stall_corosync(lab: &Lab) -> Result<()> {
    for _ in 0..12 {
        let mut flaps = problems(lab)?;
        flaps.retain(|problem| problem.code == "LinkFlaps" && problem.peer.is_none());
        if flaps.len() == 2 {
            break;
        }
        lab.host("n2")?.sh(
            "systemctl kill --signal=SIGSTOP corosync; sleep 8; systemctl kill --signal=SIGCONT corosync",
        )?;
        wait_for(lab, "n1", "corosync-quorumtool -s | grep 'Nodes: *3'")?;
        wait_for(lab, "n2", "sleep 8; touch /etc/pve/vzdump.cron")?;
    }
    Ok(())
}

/// Edits the cluster's corosync.conf with a script of sed, and raises its version.
fn edit_conf(lab: &Lab, script: &str) -> Result<()> {
    wait_for(lab, "n1", "touch /etc/pve/vzdump.cron")?;
    let raise = "awk '/config_version/ { sub(/[0-9]+/, $2 + 1) } 1' corosync.conf";
    let edit = format!(
        "cd /etc/pve; {raise} | sed '{script}' > corosync.conf.new; mv corosync.conf.new corosync.conf"
    );
    lab.host("n1")?.sh(&edit).map(drop)
}
