//! The warnings that a start, a restart or any broken link causes. Every other one is quoted, so a new
//! cause needs no code.

const ROUTINE: [&str; 26] = [
    // corosync at its start. The first four are limits of a container.
    "cgroups tasks file",
    "RLIMIT_MEMLOCK",
    "Could not set SCHED_RR",
    "Could not set priority",
    "Referenced but unset environment variable",
    "Watchdog not enabled",
    "missing a recovery key",
    "Denied connection, is not ready",
    // corosync without a peer, and at its end.
    "has no active links",
    "Cluster Engine exiting with status",
    "Node was shut down by a signal",
    // pmxcfs while corosync restarts or has no quorum. Proxmox VE 8 prints the errors as numbers.
    "can't initialize service",
    "CS_ERR_LIBRARY",
    "CS_ERR_TRY_AGAIN",
    "CS_ERR_BAD_HANDLE",
    "_dispatch failed",
    "_initialize failed: 2",
    "_leave failed",
    "cpg_send_message",
    "leaving CPG group",
    "received write while not quorate",
    "RRD",
    // corosync-qdevice without QNetd, and at its end.
    "Can't connect to qnetd host",
    "Connect timeout",
    "didn't send echo reply",
    "Lost connection with heuristics worker",
];

pub(in crate::health) fn is_routine(line: &str) -> bool {
    ROUTINE.iter().any(|words| line.contains(words))
}
