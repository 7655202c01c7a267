//! Lints for `quorum` and the QDevice.
//!
//! They cover settings that pass `corosync -t` but stop a real start, and settings that corosync
//! accepts although they cost votes.

use super::facts::Facts;
use super::nodes::Node;
use super::qnetd_host;
use crate::conf::lint::Code;
use crate::conf::lint::report::{Report, quoted};

const VOTEQUORUM: &str =
    "measured on real starts of corosync 3.1.7; exec/votequorum.c:votequorum_readconfig";

static NO_QUORUM_PROVIDER: Code = Code {
    name: "no-quorum-provider",
    title: "There is no quorum provider",
    explanation: "Without `provider: corosync_votequorum`, corosync runs without a quorum service \
                  and Proxmox VE does not work. Reloading such a file removes the service from a \
                  running node. Only a restart of corosync on that node brings it back.",
    source: "measured on corosync 3.1.7",
};
static PROVIDER_UNKNOWN: Code = Code {
    name: "provider-unknown",
    title: "The quorum provider does not exist",
    explanation: "corosync reports `Invalid quorum provider` and does not start, although \
                  `corosync -t` accepts the file. A reload logs that the key cannot be changed \
                  and applies the rest.",
    source: "measured on a real start of corosync 3.1.7",
};
static PRIORITY_INVALID: Code = Code {
    name: "system-priority",
    title: "`system.priority` is invalid",
    explanation: "corosync reports `Priority value V is invalid` and does not start, although \
                  `corosync -t` accepts the file.",
    source: "measured on a real start of corosync 3.1.7; exec/main.c",
};
static QUORUM_CONFLICT: Code = Code {
    name: "quorum-conflict",
    title: "Two quorum options exclude each other",
    explanation: "corosync reports `configuration error: ...` and does not start in these cases. \
                  A QDevice is combined with `two_node`, `last_man_standing`, `auto_tie_breaker` \
                  or `allow_downscale`. A QDevice has no `votes`, while `expected_votes` is set \
                  or a node's votes are not 1. `expected_votes` is less than the QDevice's votes \
                  plus 2. `auto_tie_breaker` is combined with `last_man_standing` and an odd \
                  number of votes. A reload disables the QDevice instead. `corosync -t` checks \
                  none of this.",
    source: VOTEQUORUM,
};
static TWO_NODE_IGNORED: Code = Code {
    name: "two-node-ignored",
    title: "`two_node` has no effect with a tie breaker or a single node",
    explanation: "corosync disables `two_node` if `auto_tie_breaker` is set. With a single node \
                  it has no effect. It still enables `wait_for_all`, so after a cold start no \
                  guest starts until every node has been seen once.",
    source: "measured on corosync 3.1.7; exec/votequorum.c",
};
static TWO_NODE_SPLITS: Code = Code {
    name: "two-node-splits",
    title: "`two_node` with more than 2 nodes",
    explanation: "The quorum looks normal while all nodes are connected. However, a partition of \
                  one or two nodes needs only one vote, whatever the cluster's size. If three \
                  nodes split into one and two, both partitions are quorate and each starts the \
                  guests of the other.",
    source: "measured on corosync 3.1.7 (3 and 4 nodes, packets dropped between partitions); \
             exec/votequorum.c:calculate_quorum",
};
static TIE_BREAKER_OFF: Code = Code {
    name: "tie-breaker-off",
    title: "`auto_tie_breaker` is switched off",
    explanation: "With an odd number of votes and without `wait_for_all`, corosync disables the \
                  tie breaker and logs this. For an even number, Proxmox VE supports a QDevice \
                  instead.",
    source: VOTEQUORUM,
};
static EXPECTED_TOO_HIGH: Code = Code {
    name: "expected-votes-too-high",
    title: "The nodes together cannot reach the quorum",
    explanation: "`expected_votes` overrides the sum of the nodelist's votes. A reload that \
                  raises it above twice the available votes reports success, and every node \
                  immediately loses quorum.",
    source: "measured on corosync 3.1.7",
};
static EXPECTED_TOO_LOW: Code = Code {
    name: "expected-votes-too-low",
    title: "`expected_votes` allows a split brain",
    explanation: "corosync starts with `expected_votes` and raises it only to the votes that it \
                  has seen. If corosync starts while the network is partitioned, each partition \
                  needs only a majority of the low number. Two partitions can then be quorate, \
                  write /etc/pve and start the same guests. Remove the key. Two nodes need a \
                  QDevice to survive a failure.",
    source: "measured on corosync 3.1.7; exec/votequorum.c:recalculate_quorum",
};
static EXPECTED_WRITTEN: Code = Code {
    name: "expected-votes-written",
    title: "`expected_votes` overrides the nodelist",
    explanation: "corosync adds up the nodelist's votes itself. An explicit number becomes \
                  outdated when a node is added or removed. `pvecm expected` does not write this \
                  key, and its value lasts only until the next reload.",
    source: "votequorum(5); pvecm(1) of pve-cluster 9.1.6",
};
static VOTES_ALL_ZERO: Code = Code {
    name: "votes-zero",
    title: "A node has no vote",
    explanation: "corosync accepts `quorum_votes: 0`. The node then does not count towards \
                  quorum. pve8to9 warns about votes other than 1.",
    source: "measured on corosync 3.1.7; pve8to9 of pve-manager",
};
static FFSPLIT_VOTES: Code = Code {
    name: "ffsplit-votes",
    title: "ffsplit without `votes: 1`",
    explanation: "corosync accepts the file and expects the QDevice's default number of votes, \
                  one less than the number of nodes. Every corosync-qdevice exits at start with \
                  `50:50 split algorithm works only if quorum.device.votes configuration key is \
                  set to 1!`. The votes are never cast, so a two-node cluster loses quorum when \
                  one node stops. Neither a reload nor `corosync -t` detects this.",
    source: "measured with corosync 3.1.7 and corosync-qdevice 3.0.3",
};
static FFSPLIT_NODE_VOTES: Code = Code {
    name: "ffsplit-node-votes",
    title: "ffsplit with a node whose votes are not 1",
    explanation: "corosync-qdevice exits on every node with `50:50 split algorithm works only if \
                  ... Node N has M votes!`. The QDevice's vote is expected but never cast.",
    source: "measured with corosync-qdevice 3.0.3; corosync-qdevice(8)",
};
static DEVICE_WITHOUT_MODEL: Code = Code {
    name: "device-without-model",
    title: "A QDevice without a model is ignored",
    explanation: "corosync reads `quorum.device` only if it has a `model`. corosync-qdevice \
                  reports `Can't read quorum.device.model cmap key.` and exits.",
    source: "exec/votequorum.c:votequorum_qdevice_is_configured",
};
static DEVICE_ON_ODD: Code = Code {
    name: "device-on-odd",
    title: "A QDevice with an odd number of nodes",
    explanation: "With an even number of nodes, a QDevice can only help. With an odd number and \
                  `lms`, it has one vote less than the nodes together. Its host is then a single \
                  point of failure: while it is down, no node may stop.",
    source: "corosync-qdevice(8); the chapter on the external vote in Proxmox VE's administration \
             guide",
};

pub(in super::super) static CODES: &[&Code] = &[
    &NO_QUORUM_PROVIDER,
    &PROVIDER_UNKNOWN,
    &PRIORITY_INVALID,
    &QUORUM_CONFLICT,
    &TWO_NODE_IGNORED,
    &TWO_NODE_SPLITS,
    &TIE_BREAKER_OFF,
    &EXPECTED_TOO_HIGH,
    &EXPECTED_TOO_LOW,
    &EXPECTED_WRITTEN,
    &VOTES_ALL_ZERO,
    &FFSPLIT_VOTES,
    &FFSPLIT_NODE_VOTES,
    &DEVICE_WITHOUT_MODEL,
    &DEVICE_ON_ODD,
];

pub(in super::super) fn check(facts: &Facts<'_, '_>, report: &mut Report) {
    check_priority(facts, report);
    let line = facts.stored.line("quorum.provider");
    match facts.stored.text("quorum.provider") {
        Some(b"corosync_votequorum") => check_votes(&Votes::read(facts), facts, report),
        Some(other) => {
            let message = format!(
                "`quorum.provider` is {}, which does not exist; corosync does not start \
                 (`corosync -t` does not check this); use corosync_votequorum",
                quoted(other)
            );
            report.refuses(&PROVIDER_UNKNOWN, line, message);
        }
        None => {
            let message = "`quorum { provider: corosync_votequorum }` is missing; a node that \
                           starts with or reloads this file has no quorum service until corosync \
                           is restarted; add it"
                .to_owned();
            report.breaks(&NO_QUORUM_PROVIDER, line, message);
        }
    }
}

fn check_priority(facts: &Facts<'_, '_>, report: &mut Report) {
    let Some(entry) = facts.stored.get("system.priority") else { return };
    let number = std::str::from_utf8(entry.text).ok().and_then(|text| text.parse::<i32>().ok());
    if number.is_none() && !matches!(entry.text, b"max" | b"min") {
        let message = format!(
            "`system.priority` is {}; corosync does not start (`corosync -t` does not check \
             this); use max, min or a number",
            quoted(entry.text)
        );
        report.refuses(&PRIORITY_INVALID, Some(entry.line), message);
    }
}

/// The numbers that votequorum works with.
struct Votes {
    nodes: usize,
    of_nodes: i128,
    expected: i128,
    has_device: bool,
    /// `None` if the file does not set it.
    of_device: Option<i128>,
    is_ffsplit: bool,
}

impl Votes {
    fn read(facts: &Facts<'_, '_>) -> Self {
        let stored = facts.stored;
        let model = stored.text("quorum.device.model").filter(|model| !model.is_empty());
        let algorithm = stored.text("quorum.device.net.algorithm").unwrap_or(b"ffsplit");
        Self {
            nodes: facts.nodes.all.len(),
            of_nodes: facts.nodes.votes(),
            expected: stored.number("quorum.expected_votes").unwrap_or(0),
            has_device: model.is_some(),
            of_device: stored.number("quorum.device.votes"),
            is_ffsplit: model == Some(b"net") && algorithm == b"ffsplit",
        }
    }
}

fn is_on(facts: &Facts<'_, '_>, name: &str) -> bool {
    facts.stored.number(&format!("quorum.{name}")).is_some_and(|number| number != 0)
}

fn check_votes(votes: &Votes, facts: &Facts<'_, '_>, report: &mut Report) {
    if votes.has_device {
        check_conflicts(votes, facts, report);
        check_device(votes, facts, report);
    } else if let Some(line) = facts.device_line {
        let message = "the `device` section has no `model`; corosync ignores it, and \
                       corosync-qdevice does not start; add `model: net`"
            .to_owned();
        report.misreads(&DEVICE_WITHOUT_MODEL, Some(line), message);
    }
    check_two_nodes(votes, facts, report);
    check_tie_breaker(votes, facts, report);
    check_expected(votes, facts, report);
    for node in facts.nodes.all.iter().filter(|node| node.votes() == 0) {
        let message = format!(
            "{} has no vote and does not count towards quorum; set `quorum_votes: 1`, or remove \
             the key",
            node.label()
        );
        report.advises(&VOTES_ALL_ZERO, node.votes.map(|votes| votes.line), message);
    }
}

fn conflict(what: &str, line: Option<usize>, report: &mut Report) {
    let message = format!(
        "{what}; corosync does not start (`corosync -t` does not check this), and a reload \
         disables the QDevice; keep only one of the two"
    );
    report.refuses(&QUORUM_CONFLICT, line, message);
}

fn check_conflicts(votes: &Votes, facts: &Facts<'_, '_>, report: &mut Report) {
    for other in ["two_node", "last_man_standing", "allow_downscale"] {
        if is_on(facts, other) {
            let line = facts.stored.line(&format!("quorum.{other}"));
            conflict(&format!("`{other}` and a QDevice exclude each other"), line, report);
        }
    }
    if is_on(facts, "auto_tie_breaker") && !is_tie_breaker_off(votes, facts) {
        let line = facts.stored.line("quorum.auto_tie_breaker");
        conflict("`auto_tie_breaker` and a QDevice exclude each other", line, report);
    }
    let line = facts.stored.line("quorum.expected_votes");
    match votes.of_device {
        None if votes.expected > 0 => {
            conflict("`expected_votes` is set, but the QDevice has no `votes`", line, report);
        }
        None if i128::try_from(votes.nodes) != Ok(votes.of_nodes) => {
            conflict(
                "the QDevice has no `votes`, but a node's votes are not 1",
                facts.device_line,
                report,
            );
        }
        Some(device) if device > 0 && votes.expected > 0 && votes.expected - device < 2 => {
            let what = format!(
                "`expected_votes: {}` is less than the QDevice's votes ({device}) plus 2",
                votes.expected
            );
            conflict(&what, line, report);
        }
        Some(_) | None => {}
    }
}

fn check_device(votes: &Votes, facts: &Facts<'_, '_>, report: &mut Report) {
    let line = facts.stored.line("quorum.device.votes").or(facts.device_line);
    if votes.is_ffsplit && votes.of_device != Some(1) {
        let message = "ffsplit needs `votes: 1`; without it every corosync-qdevice exits at \
                       start, and the QDevice's votes are expected but never cast; set `votes: 1` \
                       in `device`"
            .to_owned();
        report.breaks(&FFSPLIT_VOTES, line, message);
    }
    if let Some(node) = facts.nodes.all.iter().find(|node| votes.is_ffsplit && node.votes() != 1) {
        let message = format!(
            "ffsplit needs exactly 1 vote per node, but {} has {}; every corosync-qdevice exits \
             at start; remove `quorum_votes`",
            node.label(),
            node.votes()
        );
        report.breaks(&FFSPLIT_NODE_VOTES, node.votes.map(|votes| votes.line), message);
    }
    qnetd_host::check(facts, report);
    if votes.nodes % 2 == 1 {
        let message = format!(
            "the cluster has a QDevice and an odd number of nodes ({}); with lms the QNetd host \
             is a single point of failure; use a QDevice only with an even number",
            votes.nodes
        );
        report.advises(&DEVICE_ON_ODD, facts.device_line, message);
    }
}

fn check_two_nodes(votes: &Votes, facts: &Facts<'_, '_>, report: &mut Report) {
    if !is_on(facts, "two_node") || votes.has_device {
        return;
    }
    let line = facts.stored.line("quorum.two_node");
    if is_on(facts, "auto_tie_breaker") {
        let message = "corosync disables `two_node` because `auto_tie_breaker` is set; keep only \
                       one of the two"
            .to_owned();
        report.misreads(&TWO_NODE_IGNORED, line, message);
    } else if votes.nodes > 2 {
        let message = format!(
            "`two_node` with {} nodes makes any partition of one or two nodes quorate, so two \
             partitions can be quorate at once (split brain); remove the key",
            votes.nodes
        );
        report.breaks(&TWO_NODE_SPLITS, line, message);
    } else if votes.nodes < 2 {
        let message = "`two_node` with one node only enables `wait_for_all`; remove the key";
        report.misreads(&TWO_NODE_IGNORED, line, message.to_owned());
    }
}

/// Whether corosync disables the tie breaker. `two_node` implies `wait_for_all` even if the tie
/// breaker disables `two_node` (measured).
fn is_tie_breaker_off(votes: &Votes, facts: &Facts<'_, '_>) -> bool {
    let is_written = facts.stored.number("quorum.wait_for_all").is_some();
    let waits = is_on(facts, if is_written { "wait_for_all" } else { "two_node" });
    votes.of_nodes % 2 == 1 && !waits
}

fn check_tie_breaker(votes: &Votes, facts: &Facts<'_, '_>, report: &mut Report) {
    if !is_on(facts, "auto_tie_breaker") || !is_tie_breaker_off(votes, facts) {
        return;
    }
    let line = facts.stored.line("quorum.auto_tie_breaker");
    if is_on(facts, "last_man_standing") {
        conflict(
            "`auto_tie_breaker` and `last_man_standing` conflict with an odd number of votes and \
             no `wait_for_all`",
            line,
            report,
        );
    } else {
        let message = "corosync disables `auto_tie_breaker` with an odd number of votes and no \
                       `wait_for_all`; add `wait_for_all: 1`, or remove the key"
            .to_owned();
        report.misreads(&TIE_BREAKER_OFF, line, message);
    }
}

/// Whether two partitions that start separately can both reach quorum out of `total` votes.
fn allows_split_at_start(expected: i128, total: i128, facts: &Facts<'_, '_>) -> bool {
    let needed = if is_on(facts, "wait_for_all") { expected } else { expected / 2 + 1 };
    let largest = facts.nodes.all.iter().map(Node::votes).max().unwrap_or(0);
    2 * needed <= total && needed <= total - largest
}

fn check_expected(votes: &Votes, facts: &Facts<'_, '_>, report: &mut Report) {
    // corosync 2 can run without a nodelist, and then only `expected_votes` gives the total.
    if votes.expected == 0 || votes.nodes == 0 {
        return;
    }
    let device = if votes.has_device { votes.of_device.unwrap_or(0) } else { 0 };
    let total = votes.of_nodes + device;
    let quorum = votes.expected / 2 + 1;
    let line = facts.stored.line("quorum.expected_votes");
    if quorum > total {
        let message = format!(
            "`expected_votes: {}` needs {quorum} votes for quorum, but the cluster has only \
             {total}; a reload loses quorum immediately; remove the key",
            votes.expected
        );
        report.breaks(&EXPECTED_TOO_HIGH, line, message);
    } else if allows_split_at_start(votes.expected, total, facts) {
        let message = format!(
            "`expected_votes: {}` is lower than the cluster's {total} votes; if corosync starts \
             while the network is partitioned, two partitions can be quorate (split brain); \
             remove the key",
            votes.expected
        );
        report.breaks(&EXPECTED_TOO_LOW, line, message);
    } else {
        let message = format!(
            "`expected_votes: {}` overrides the nodelist's total of {} and becomes outdated when \
             nodes change; remove the key",
            votes.expected, votes.of_nodes
        );
        report.advises(&EXPECTED_WRITTEN, line, message);
    }
}
