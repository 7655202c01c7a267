//! Compares the corosync 3 lints with the real `corosync -t`. Both must accept or reject each file,
//! unless `REASONS` explains the difference.
//!
//! A sample runs with the other tests. For a long run (about 20 ms per file) with statistics, use:
//! `PVECM_VERDICTS=10000 cargo test --workspace --test corosync verdicts:: -- --nocapture`.

mod files;
mod messages;

use std::collections::BTreeMap;

use pvecm_core::conf::Document;
use pvecm_core::conf::lint::{Effect, Finding, Reader, lint};

use crate::sandbox::{Sandbox, trims_byte_a0};
use messages::{MESSAGES, Message, VALID};

use files::{Rng, SandboxPaths, bytes, mutate, valid};

/// A known reason why the lints and corosync may disagree.
struct Reason {
    name: &'static str,
    /// Whether this reason explains the results for a file.
    explains: fn(&Results<'_>) -> bool,
}

/// The results of the lints and of corosync for one file.
struct Results<'a> {
    file: &'a [u8],
    findings: &'a [Finding],
    is_accepted: bool,
    messages: &'a str,
}

impl Results<'_> {
    fn found(&self, effect: Effect, codes: &[&str]) -> bool {
        self.findings.iter().any(|found| found.effect == effect && codes.contains(&found.code.name))
    }

    fn is_refused_by_reader(&self) -> bool {
        self.findings.iter().any(|found| found.effect == Effect::Refuses)
    }
}

/// Every known reason for a disagreement between the lints and corosync. The first that explains a
/// file counts.
const REASONS: &[Reason] = &[
    Reason {
        name: "checked only at a real start: provider, quorum options, priority",
        explains: |both| {
            let start = ["provider-unknown", "quorum-conflict", "system-priority"];
            let mut refusals = both.findings.iter().filter(|found| found.effect == Effect::Refuses);
            both.is_accepted && refusals.all(|found| start.contains(&found.code.name))
        },
    },
    Reason {
        name: "version: the byte 0xA0, which an older corosync refuses",
        explains: |both| both.is_accepted && both.file.contains(&0xa0) && trims_byte_a0(),
    },
    Reason {
        name: "host: the key file",
        explains: |both| {
            let messages = ["Could not open", "Could only read", "Could not read"];
            !both.is_accepted && messages.iter().any(|message| both.messages.contains(message))
        },
    },
    Reason {
        name: "host: a name that does not resolve",
        explains: |both| {
            !both.is_accepted
                && (both.messages.contains("failed to parse node address")
                    || both.messages.contains("failed to parse bindnet address")
                    || both.messages.contains("failed to parse mcast address"))
                && (both.found(Effect::Advice, &["address-is-name"])
                    || both.messages.contains("mcast"))
        },
    },
    Reason {
        name: "host: this machine is not in the nodelist",
        explains: |both| {
            !both.is_accepted && both.messages.contains("No valid name found for local host")
        },
    },
    Reason {
        name: "host: this machine's own entry is the incomplete one",
        explains: |both| {
            let own = [
                "explicit nodeid for the local node",
                "No multicast port specified",
                "Can only set ttl",
            ];
            let incomplete = ["node-without-address", "nodeid-missing", "node-unfindable"];
            !both.is_accepted
                && own.iter().any(|message| both.messages.contains(message))
                && both.found(Effect::Breaks, &incomplete)
        },
    },
    Reason {
        name: "host: users and groups",
        explains: |both| !both.is_accepted && both.messages.contains("is not found in /etc/"),
    },
    Reason {
        name: "host: the state directory",
        explains: |both| {
            !both.is_accepted && both.messages.contains("Cannot chdir to state directory")
        },
    },
    Reason {
        name: "host: a log file that cannot be opened",
        explains: |both| !both.is_accepted && both.messages.contains("logfile"),
    },
];

/// Runs `corosync -t`. A double free is undefined behaviour that a run sometimes survives, so a file
/// with that finding gets up to five runs.
fn verdict(sandbox: &Sandbox, file: &[u8], findings: &[Finding]) -> (Option<i32>, String) {
    let frees_twice = findings.iter().any(|it| it.code.name == "nested-section-aborts-corosync");
    let mut first_runs = (0..4).take_while(|_| frees_twice).map(|_| sandbox.verdict(file));
    first_runs.find(|(code, _)| *code != Some(0)).unwrap_or_else(|| sandbox.verdict(file))
}

/// Counts of the results, and the files with unexplained differences.
#[derive(Default)]
struct Stats {
    accepted: usize,
    refused: usize,
    crashed: usize,
    explained: BTreeMap<&'static str, usize>,
    unexplained: Vec<String>,
}

impl Stats {
    fn record(&mut self, sandbox: &Sandbox, name: &str, file: &[u8]) {
        let findings = lint(&Document::parse(file), &[Reader::Corosync3]);
        let (code, messages) = verdict(sandbox, file, &findings);
        let is_accepted = code == Some(0);
        self.crashed += usize::from(code.is_none());
        let mut both = Results { file, findings: &findings, is_accepted, messages: &messages };
        // Every crash must have a finding that predicts it.
        let crash = ["number-aborts-corosync", "nested-section-aborts-corosync"];
        let is_predicted = code.is_some() || both.found(Effect::Breaks, &crash);
        if is_accepted != both.is_refused_by_reader() && is_predicted {
            self.accepted += usize::from(is_accepted);
            self.refused += usize::from(!is_accepted);
            return;
        }
        // The file may have redirected the log, so run again with logging to stderr.
        let verbose = b"\nlogging {\nto_stderr: yes\nlogfile_priority: info\n}\n";
        let (_, verbose) = sandbox.verdict(&[file, verbose].concat());
        let all = format!("{messages}{verbose}");
        both.messages = &all;
        if let Some(reason) = REASONS.iter().find(|reason| (reason.explains)(&both)) {
            *self.explained.entry(reason.name).or_default() += 1;
            return;
        }
        let refusals = findings.iter().filter(|found| found.effect == Effect::Refuses);
        let refusals: Vec<_> = refusals.map(|found| &found.message).collect();
        let text = String::from_utf8_lossy(file);
        self.unexplained.push(format!(
            "{name}: corosync ended with {code:?} (none: a signal): {all}\nreader: \
             {refusals:#?}\n{text}"
        ));
    }
}

#[test]
fn lints_and_corosync_agree_on_generated_and_mutated_files() {
    let Some(sandbox) = Sandbox::new("verdicts") else { return };
    let count = std::env::var("PVECM_VERDICTS").map_or(400, |count| count.parse().unwrap());
    let paths = SandboxPaths { key_file: sandbox.key_file() };
    let mut stats = Stats::default();
    for seed in 0..count {
        let mut rng = Rng::new(seed);
        let mut lines = valid(&mut rng, &paths);
        for _ in 0..rng.below(5) {
            mutate(&mut rng, &mut lines);
        }
        let file = bytes(&mut rng, &lines);
        stats.record(&sandbox, &format!("seed {seed}"), &file);
    }
    let Stats { accepted, refused, crashed, explained, unexplained } = stats;
    println!(
        "{count} files: both accept {accepted}, both refuse {refused} (corosync crashed on \
         {crashed} of all)"
    );
    println!("explained: {explained:#?}, unexplained: {}", unexplained.len());
    assert!(unexplained.is_empty(), "{}", unexplained.join("\n=====\n"));
    assert!(
        accepted * 10 > refused && refused * 10 > accepted,
        "too few of one kind: {accepted}, {refused}"
    );
}

/// Returns regression cases, and files that the generator rarely produces.
fn regression_files(key_file: &str) -> Vec<(&'static str, String)> {
    let valid = VALID.replace("KEY", key_file);
    let with = |old: &str, new: &str| valid.replacen(old, new, 1);
    let node = |at: u32, id: u32| {
        format!("node {{\nname: pvecm-{at}\nnodeid: {id}\nring0_addr: 127.0.0.{}\n}}\n", at + 1)
    };
    let twelve = |last: u32| {
        let nodes: String = (0..11).map(|at| node(at, at + 1)).collect();
        format!("totem {{\nversion: 2\n}}\nnodelist {{\n{nodes}{}}}\n", node(11, last))
    };
    vec![
        (
            "a dropped ping key configures no link",
            with(
                "linknumber: 0",
                "linknumber: 1\nknet_ping_timeout: 3700\nknet_ping_timeout: 4294967295",
            ),
        ),
        ("a nodeid twice, seen among twelve nodes", twelve(1)),
        ("a nodeid twice, overlooked among twelve nodes", twelve(6)),
        (
            "keys of a section inside an interface have no type",
            with("linknumber: 0", "totem.interface {\nmcastport: 99999\n}"),
        ),
        (
            "a mapped address is one of IPv4",
            with("secauth: on", "ip_version: ipv4\nnodelist.node.1 {\nring0_addr: x\n}")
                .replace("127.0.0.2", "::ffff:127.0.0.2"),
        ),
        (
            "a missing brace after knet_transport",
            with("linknumber: 0\n  }", "knet_transport: udp\ninterface {\n}"),
        ),
        (
            "a section inside a logger",
            with("to_syslog: no", "logger_subsys {\nsubsys: A\nx {\n}\n}"),
        ),
        ("a section inside a node", with("nodeid: 2", "x {\n}\nnodeid: 2")),
    ]
}

#[test]
fn lints_and_corosync_agree_on_regression_files() {
    let Some(sandbox) = Sandbox::new("different") else { return };
    let mut stats = Stats::default();
    let files = regression_files(&sandbox.key_file());
    for (name, file) in &files {
        stats.record(&sandbox, name, file.as_bytes());
    }
    assert!(stats.unexplained.is_empty(), "{}", stats.unexplained.join("\n=====\n"));
    assert_eq!(stats.accepted + stats.refused, files.len(), "{:?}", stats.explained);
}

#[test]
fn every_corosync_error_has_a_finding() {
    let Some(sandbox) = Sandbox::new("messages") else { return };
    sandbox.accepts(&Document::parse(VALID.as_bytes()));
    let wrong: Vec<_> = MESSAGES.iter().filter_map(|message| differs(&sandbox, message)).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n=====\n"));
}

/// Describes the mismatch if corosync or the lints disagree with a row of `MESSAGES`.
fn differs(sandbox: &Sandbox, (old, new, message, code): &Message) -> Option<String> {
    assert!(VALID.contains(old), "{old:?}");
    let file = match *old {
        "" => format!("{VALID}{new}"),
        old => VALID.replacen(old, new, 1),
    };
    let file = file.replace("KEY", &sandbox.key_file());
    let (exit, messages) = sandbox.verdict(file.as_bytes());
    let findings = lint(&Document::parse(file.as_bytes()), &[Reader::Corosync3]);
    let is_it = |found: &Finding| found.code.name == *code && found.effect == Effect::Refuses;
    let fits = exit != Some(0) && messages.contains(message) && findings.iter().any(is_it);
    let codes: Vec<_> = findings.iter().map(|found| (found.effect, found.code.name)).collect();
    (!fits).then(|| format!("{new:?} should say {message:?} and {code}: {messages} {codes:?}"))
}
