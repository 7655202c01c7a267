//! Keys of `quorum` and the QDevice. corosync stores the keys in `device.net` and
//! `device.heuristics` as strings for corosync-qdevice to read.

use super::key::{Key, Section, live, logged, qdevice, silent};
use super::kind::{Kind, Number, Unit, Width};

pub(super) const SECTIONS: &[Section] = &[
    Section { path: "quorum", keys: QUORUM },
    Section { path: "quorum.device", keys: DEVICE },
    Section { path: "quorum.device.net", keys: NET },
    Section { path: "quorum.device.heuristics", keys: HEURISTICS },
];

const VOTES: Number = Number::of(Width::U32).unit(Unit::Votes);
const MILLIS: Number = Number::of(Width::U32).unit(Unit::Millis);
/// Milliseconds that corosync-qdevice reads.
const DAEMON_MILLIS: Number =
    Number::of(Width::Text).unit(Unit::Millis).accepts(1, i32::MAX as i128);
/// The effect of a value that corosync-qdevice does not recognise.
const DAEMON_EXITS: &str = "corosync accepts it, but corosync-qdevice does not start";

const QUORUM: &[Key] = &[
    Key::new(
        "provider",
        // corosync only checks the provider at a real start, not with `-t`.
        Kind::Words {
            known: &["corosync_votequorum"],
            otherwise: "corosync -t accepts it, but corosync does not start",
        },
        "none: there is no quorum service, and Proxmox VE does not work",
        logged("corosync.md 5.6"),
    ),
    Key::new(
        "expected_votes",
        VOTES.sensible(1, u32::MAX as i128),
        "the sum of the node and QDevice votes",
        live("corosync.md 5.7"),
    ),
    Key::new("votes", VOTES.any(), "1, unless set in the nodelist", live("pve.md 2.5")),
    Key::new("two_node", Number::flag(), "0", live("corosync.md 5.7")),
    Key::new("wait_for_all", Number::flag(), "0; 1 with two_node", silent("corosync.md 5.7")),
    Key::new("last_man_standing", Number::flag(), "0", silent("corosync.md 5.7")),
    Key::new("last_man_standing_window", MILLIS.any(), "10000 ms", silent("pve.md 2.5")),
    Key::new("auto_tie_breaker", Number::flag(), "0", silent("corosync.md 5.7")),
    Key::new(
        "auto_tie_breaker_node",
        Kind::Text("lowest, highest, or space-separated node IDs"),
        "lowest",
        silent("pve.md 2.5"),
    ),
    Key::new("allow_downscale", Number::flag(), "0", silent("pve.md 2.5")),
    Key::new("expected_votes_tracking", Number::flag(), "0", silent("pve.md 2.5")),
    // Undocumented, but parsed as a number (measured).
    Key::new("leaving_timeout", MILLIS.any(), "built-in", silent("pve.md 2.5")),
];

const DEVICE: &[Key] = &[
    Key::new(
        "model",
        Kind::Words { known: &["net"], otherwise: DAEMON_EXITS },
        "none: there is no QDevice",
        qdevice("pve.md 2.5"),
    ),
    Key::new(
        "votes",
        VOTES.any(),
        "the sum of the node votes minus 1; ffsplit requires an explicit 1",
        live("pve.md 2.5"),
    ),
    Key::new("timeout", MILLIS.any(), "10000 ms", qdevice("pve.md 2.5")),
    Key::new("sync_timeout", MILLIS.any(), "30000 ms", qdevice("pve.md 2.5")),
    Key::new("master_wins", Number::flag(), "0", live("pve.md 2.5")),
];

const NET: &[Key] = &[
    Key::new("host", Kind::Address, "none (required)", qdevice("pve.md 2.5")),
    Key::new(
        "port",
        Kind::Number(Number::of(Width::Text).accepts(1, 65_535)),
        "5403",
        qdevice("pve.md 2.5"),
    ),
    Key::new(
        "tls",
        Kind::Words { known: &["on", "off", "required"], otherwise: DAEMON_EXITS },
        "on",
        qdevice("pve.md 2.5"),
    ),
    // A change makes the running daemons exit (corosync.md 5.8).
    Key::new(
        "algorithm",
        Kind::Words { known: &["ffsplit", "lms", "2nodelms", "test"], otherwise: DAEMON_EXITS },
        "ffsplit",
        qdevice("corosync.md 5.8"),
    ),
    Key::new(
        "tie_breaker",
        Kind::Text("lowest, highest, or a node ID"),
        "lowest",
        qdevice("pve.md 2.5"),
    ),
    Key::new("connect_timeout", DAEMON_MILLIS.any(), "0.8 * device.timeout", qdevice("pve.md 2.5")),
    Key::new(
        "force_ip_version",
        Kind::Words { known: &["0", "4", "6"], otherwise: DAEMON_EXITS },
        "0: both, IPv6 first",
        qdevice("pve.md 2.5"),
    ),
    Key::new(
        "keep_active_partition_tie_breaker",
        Kind::Words { known: &["on", "off"], otherwise: DAEMON_EXITS },
        "on",
        qdevice("pve.md 2.5"),
    ),
];

const HEURISTICS: &[Key] = &[
    Key::new(
        "mode",
        Kind::Words { known: &["off", "on", "sync"], otherwise: DAEMON_EXITS },
        "off",
        live("pve.md 2.5"),
    ),
    Key::new("timeout", DAEMON_MILLIS.any(), "0.5 * device.timeout", live("pve.md 2.5")),
    Key::new("sync_timeout", DAEMON_MILLIS.any(), "0.5 * device.sync_timeout", live("pve.md 2.5")),
    Key::new("interval", DAEMON_MILLIS.any(), "3 * device.timeout", live("pve.md 2.5")),
    Key::new("exec_*", Kind::Text("a command with its arguments"), "none", live("pve.md 2.5")),
];
