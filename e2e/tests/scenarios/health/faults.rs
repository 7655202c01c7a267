//! The table of faults. The lab's hosts have no ifupdown2, so `ip` stands in for an edit of
//! /etc/network/interfaces.

pub mod corosync;
pub mod evidence;
pub mod host;
pub mod kernel;
pub mod network;
pub mod pair;
pub mod pmxcfs;
pub mod quotes;
pub mod trials;
pub mod trust;
pub mod verdict;
pub mod without_quorum;

use pvecm_e2e::network::Network::Net1;

use super::Step::{Cut, Heal, Next, Sh};
use super::{Fault, USUAL};

pub const BRIEF: &[Fault] = &[
    Fault {
        inject: &[Sh("n2", "systemctl stop pveproxy"), Cut("n3", Net1)],
        causes: &["NoCarrier n3", "DaemonStopped n2"],
        says: "Link 1 of n3 is down",
        repair: &[Heal("n3", Net1), Sh("n2", "systemctl start pveproxy")],
        ..USUAL
    },
    Fault {
        inject: &[Sh("n2", "systemctl kill --signal=SIGSTOP pve-cluster")],
        causes: &["PmxcfsHangs n2"],
        says: "/etc/pve on n2 does not answer",
        repair: &[Next],
        ..USUAL
    },
    trials::SHELL_PRINTS,
];
