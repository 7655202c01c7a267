use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::Timestamp;
use pvecm_core::change::{StageResult, Tombstone};
use pvecm_core::health::{Code, Problem, Subject};
use pvecm_core::ids::{ChangeNumber, Digest};
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::ledger::{Last, Ledger};
use pvecm_core::node::state::HostState;
use pvecm_crds::PveHost;
use serde_json::json;

use super::cluster::diagnose;
use super::facts::{BootstrapFile, StoredState, Units};
use super::{Facts, Grade, Line, checks};
use crate::api::{ConnectivityError, ConnectivityInfo};
use crate::host::observe::observe_afresh;
use crate::ports::{CorosyncView, InterfaceAddress};
use crate::testing::{FakeHost, Fault};

/// Three nodes, at version 7.
const CONF: &str = include_str!("../../../../core/src/plan/adopt/tests/single.conf");

fn host(extra: &serde_json::Value) -> PveHost {
    let mut host = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
        "metadata": {"name": "n1", "namespace": "pve"}, "spec": {},
        "status": {"cluster": {"name": "prod", "uid": "u-1"}}});
    for (key, value) in extra.as_object().unwrap() {
        host[key] = value.clone();
    }
    serde_json::from_value(host).unwrap()
}

fn conf(version: u64) -> ConfFile {
    ConfFile::from(CONF.replace(": 7", &format!(": {version}")).into_bytes())
}

/// A healthy, quorate member.
fn healthy() -> Facts {
    let bootstrap = json!({"server": "https://192.0.2.1:6443", "certificateAuthority": "",
        "namespace": "pve", "host": "n1", "token": "", "heartbeatSeconds": 30,
        "expirationSeconds": 600});
    let corosync = CorosyncView {
        values: Arc::new([("totem.config_version".to_owned(), "7".to_owned())].into()),
        quorate: true,
        ..CorosyncView::default()
    };
    let packages = [("corosync", "3.1.9"), ("pve-cluster", "9.0.6")];
    Facts {
        now: Timestamp::UNIX_EPOCH,
        edits: Ok(Vec::new()),
        bootstrap: BootstrapFile::Read {
            bootstrap: Box::new(serde_json::from_value(bootstrap).unwrap()),
            mode: 0o600,
        },
        reach: Some(Ok(ConnectivityInfo { host: host(&json!({})), lacks: Vec::new() })),
        token_end: Timestamp::from_second(90 * 24 * 3600).ok(),
        sealing_key: None,
        awaits_host_files: false,
        copy: None,
        clock_held: Some(true),
        packages: packages.map(|(package, version)| (package, version.to_owned())).into(),
        missing: BTreeSet::new(),
        seen: HostState {
            corosync: Some(corosync),
            mounted: true,
            writable: true,
            pmxcfs_conf: Some(conf(7)),
            disk_conf: Some(conf(7)),
            hostname: "n1".to_owned(),
            addresses: vec![InterfaceAddress {
                interface: "vmbr0".to_owned(),
                cidr: "10.0.0.1/24".to_owned(),
            }],
            ..HostState::default()
        },
        units: Some(Units { agent_runs: true, boot_check_enabled: true }),
        serves: false,
        qnetd_unit: None,
        problems: Vec::new(),
        trials: Vec::new(),
        last_boot: None,
        held: StoredState { ledger: Ok(Ledger::default()), writable: Ok(()) },
        machine_id: Some("m-1".to_owned()),
    }
}

/// Applies `change` to the healthy member and returns the lines that are not `ok`.
fn findings(change: impl FnOnce(&mut Facts)) -> Vec<(Grade, String)> {
    let mut facts = healthy();
    change(&mut facts);
    let bad = checks::all(&facts).into_iter().filter(|line| line.grade != Grade::Fine);
    bad.map(|Line { grade, what, sentence }| (grade, format!("{what}: {sentence}"))).collect()
}

/// Asserts that exactly one line is not `ok`, with this grade and prefix.
#[track_caller]
fn one(grade: Grade, begins: &str, change: impl FnOnce(&mut Facts)) {
    let findings = findings(change);
    assert_eq!(findings.len(), 1, "{findings:?}");
    assert_eq!(findings[0].0, grade, "{findings:?}");
    assert!(findings[0].1.starts_with(begins), "{findings:?}");
}

use Grade::{Note, Wrong};

#[test]
fn a_healthy_member_has_only_ok_lines() {
    assert_eq!(findings(|_| ()), []);
    let lines: Vec<_> = checks::all(&healthy()).iter().map(ToString::to_string).collect();
    assert_eq!(lines[0], "ok    health     no problem found; quorate, members: 0");
    assert!(lines.contains(&"ok    bootstrap  PveHost pve/n1".to_owned()));
}

#[test]
fn the_brief_form_has_what_is_wrong_and_one_line_for_the_rest() {
    let facts = Facts { clock_held: Some(false), ..healthy() };
    let lines = super::brief(checks::all(&facts), &facts);
    let subjects: Vec<_> = lines.iter().map(|line| line.what).collect();
    assert_eq!(subjects, ["health", "clock", "others"]);
    let fitted = lines[1].fitted(Some(80));
    assert!(fitted.lines().all(|line| line.len() <= 80), "{fitted}");
    assert!(fitted.split_whitespace().eq(lines[1].to_string().split_whitespace()), "{fitted}");
}

#[test]
fn saved_files_that_were_not_offered_are_mentioned() {
    one(Note, "host files: the saved ones", |facts| facts.awaits_host_files = true);
}

#[test]
fn a_healthy_host_that_was_never_enrolled_fails_no_check() {
    let never_enrolled = |facts: &mut Facts| {
        facts.bootstrap = BootstrapFile::NotEnrolled;
        (facts.reach, facts.token_end) = (None, None);
        facts.missing.insert("corosync-qdevice");
    };
    one(Note, "server: none", never_enrolled);
    let stopped = findings(|facts| {
        never_enrolled(facts);
        facts.units = Some(Units { agent_runs: false, boot_check_enabled: false });
    });
    assert!(matches!(&stopped[..], [(Note, _), (Note, it)] if it.contains("no-server && system")));
}

#[test]
fn the_problems_lead_and_name_the_command_that_a_node_has() {
    let problem = Problem::new(Code::NodeOffline, Subject::default(), "It").because("So.");
    let problems = vec![problem.then("run `kubectl pvecm repair`")];
    let facts = Facts { problems, bootstrap: BootstrapFile::Missing, ..healthy() };
    let first = checks::all(&facts)[0].to_string();
    assert!(first.starts_with("WRONG health") && first.ends_with("`pvecmctl repair`"), "{first}");
}

#[test]
fn a_lint_finding_is_a_note_unless_corosync_refuses_the_file() {
    let grade_of = |code: &str| {
        let found = findings(|facts| {
            let commented = CONF.replace("debug: off", "debug: off # for now");
            facts.seen.pmxcfs_conf = Some(ConfFile::from(commented.into_bytes()));
        });
        found.iter().find(|(_, line)| line.ends_with(code)).map(|(grade, _)| *grade)
    };
    assert_eq!(grade_of("[pve-comment-cut]"), Some(Note));
    assert_eq!(grade_of("[word-refused]"), Some(Wrong));
}

#[test]
fn reports_a_missing_invalid_or_exposed_bootstrap_file() {
    one(Wrong, "bootstrap: this host is not enrolled", |facts| {
        facts.bootstrap = BootstrapFile::Missing;
        (facts.reach, facts.token_end) = (None, None);
    });
    let typed = findings(|facts| facts.bootstrap = BootstrapFile::Missing);
    assert!(typed[0].1.contains("`pvecmctl host enrol --one-line n1`"), "{typed:?}");
    one(Wrong, "bootstrap: it is not understood; enrol this host again", |facts| {
        facts.bootstrap = BootstrapFile::Bad(anyhow::anyhow!("it is not understood"));
    });
    one(
        Wrong,
        "bootstrap: the token in /etc/pvecm-agent/bootstrap.yaml is not restricted",
        |facts| {
            if let BootstrapFile::Read { mode, .. } = &mut facts.bootstrap {
                *mode = 0o644;
            }
        },
    );
}

#[test]
fn reports_api_server_problems() {
    one(Wrong, "server: the server does not know the host pve/n1", |facts| {
        facts.reach = Some(Err(ConnectivityError::NoHost("pve/n1".to_owned())));
    });
    one(Wrong, "RBAC: the host's ServiceAccount may not patch leases", |facts| {
        let lacks = vec!["patch leases".to_owned()];
        facts.reach = Some(Ok(ConnectivityInfo { host: host(&json!({})), lacks }));
    });
    one(Wrong, "CRDs: the PveHost reports agent 0.0.1,", |facts| {
        let status = json!({"cluster": {"name": "prod", "uid": "u-1"}, "agentVersion": "0.0.1"});
        let old = host(&json!({"status": status}));
        facts.reach = Some(Ok(ConnectivityInfo { host: old, lacks: Vec::new() }));
    });
    one(Note, "cluster: no cluster lists this host", |facts| {
        let free = host(&json!({"status": {}}));
        facts.reach = Some(Ok(ConnectivityInfo { host: free, lacks: Vec::new() }));
    });
    one(Note, "paused: `spec.paused`", |facts| {
        let paused = host(&json!({"spec": {"paused": true}}));
        facts.reach = Some(Ok(ConnectivityInfo { host: paused, lacks: Vec::new() }));
    });
}

#[test]
fn reports_an_expired_or_expiring_token() {
    one(Wrong, "token: expired at 1969-12-31T23:59:59Z", |facts| {
        facts.token_end = Timestamp::from_second(-1).ok();
    });
    one(Note, "token: expires at 1970-01-01T01:00:00Z and was not renewed", |facts| {
        facts.token_end = Timestamp::from_second(3600).ok();
    });
}

#[test]
fn a_token_that_the_api_server_limits_to_a_day_is_fine() {
    let token_end = Timestamp::from_second(22 * 3600).ok();
    let lines = checks::all(&Facts { token_end, ..healthy() });
    assert!(format!("{lines:?}").contains("valid until 1970-01-01T22:00:00Z"), "{lines:?}");
}

#[test]
fn checks_the_clock() {
    one(Note, "clock: not synchronized", |facts| facts.clock_held = Some(false));
    one(Note, "clock: systemd does not report", |facts| facts.clock_held = None);
}

#[test]
fn names_the_package_of_a_missing_program() {
    one(Wrong, "packages: corosync is not installed", |facts| {
        facts.packages.remove("corosync");
    });
    one(Note, "programs: ssh is missing; run `apt install openssh-client`", |facts| {
        facts.missing.insert("ssh");
    });
    one(Note, "programs: corosync-qdevice is missing", |facts| {
        facts.missing.insert("corosync-qdevice");
    });
    one(Note, "programs: ssh is missing", |facts| {
        facts.missing.insert("ssh");
    });
}

#[test]
fn a_plain_corosync_host_gets_only_notes() {
    let findings = findings(|facts| {
        facts.packages.remove("pve-cluster");
        (facts.seen.mounted, facts.seen.writable) = (false, false);
        facts.seen.pmxcfs_conf = None;
    });
    assert!(findings.iter().all(|(grade, _)| *grade == Note), "{findings:?}");
    assert!(findings[0].1.contains("a plain corosync host"), "{findings:?}");
}

#[test]
fn a_witness_needs_qnetd_and_no_cluster_of_its_own() {
    let witness = |facts: &mut Facts| {
        let host = host(&json!({"spec": {"role": "Witness"}}));
        facts.reach = Some(Ok(ConnectivityInfo { host, lacks: Vec::new() }));
        facts.seen = HostState { hostname: "w1".to_owned(), ..HostState::default() };
        facts.missing.insert("corosync-qdevice");
    };
    one(Wrong, "qnetd: this host is a witness without corosync-qnetd", witness);
    one(Note, "qnetd: not running", |facts| {
        witness(facts);
        facts.packages.insert("corosync-qnetd", "3.0.3".to_owned());
    });
    one(Wrong, "qnetd: exited with status 1 and logged: NSS error: bad database", |facts| {
        witness(facts);
        facts.packages.insert("corosync-qnetd", "3.0.3".to_owned());
        let unit = facts.qnetd_unit.get_or_insert_default();
        unit.failure = Some("exited with status 1".to_owned());
        unit.log = vec!["NSS error: bad database.".to_owned()];
    });
    let fine = findings(|facts| {
        witness(facts);
        facts.packages.insert("corosync-qnetd", "3.0.3".to_owned());
        facts.serves = true;
    });
    assert_eq!(fine, []);
}

#[test]
fn reports_stopped_or_disabled_units() {
    one(Wrong, "agent: pvecm-agent.service is not running", |facts| {
        facts.units = Some(Units { agent_runs: false, boot_check_enabled: true });
    });
    one(Wrong, "boot check: not enabled", |facts| {
        facts.units = Some(Units { agent_runs: true, boot_check_enabled: false });
    });
    one(Note, "units: systemd is not running", |facts| facts.units = None);
}

#[test]
fn reports_the_state_of_the_ledger() {
    one(Wrong, "state: /var/lib/pvecm-agent is not writable (full)", |facts| {
        facts.held.writable = Err(std::io::Error::other("full"));
    });
    one(Wrong, "changes: it is damaged; ", |facts| {
        facts.held.ledger = Err(anyhow::anyhow!("it is damaged"));
    });
    one(Wrong, "changes: stage 2 of change 7 failed: edited manually", |facts| {
        let last = Last {
            change: ChangeNumber(7),
            digest: Digest::of(b""),
            stage: 2,
            result: StageResult::Failed,
            message: "edited manually".to_owned(),
            code: None,
        };
        facts.held.ledger = Ok(Ledger { last: Some(last), ..Ledger::default() });
    });
    one(Wrong, "removed: this machine was removed from its cluster", |facts| {
        let tombstone = json!({"name": "n1", "nodeId": 1, "machineId": "m-1"});
        let tombstone: Tombstone = serde_json::from_value(tombstone).unwrap();
        facts.held.ledger = Ok(Ledger { tombstones: [tombstone].into(), ..Ledger::default() });
    });
}

#[test]
fn reports_a_file_that_cannot_be_parsed() {
    let found = findings(|facts| {
        let broken = ConfFile::from(CONF.replacen('}', "", 1).into_bytes());
        (facts.seen.pmxcfs_conf, facts.seen.disk_conf) = (Some(broken.clone()), Some(broken));
    });
    let prefix = "conf: corosync.conf is not understood";
    assert!(found.iter().any(|(_, line)| line.starts_with(prefix)), "{found:?}");
}

#[test]
fn a_problem_fails_the_check_and_a_risk_does_not() {
    let problem = |code| Problem::new(code, Subject::default(), "It").because("So.").then("act");
    one(Wrong, "health: It. So. (NodeOffline)\n", |facts| {
        facts.problems = vec![problem(Code::NodeOffline)];
    });
    one(Note, "risk: It. So. (SingleLink)\n", |facts| {
        facts.problems = vec![problem(Code::SingleLink)];
    });
}

#[test]
fn a_machine_that_was_removed_and_has_joined_again_is_fine() {
    let tombstone = json!({"name": "n1", "nodeId": 9, "machineId": "m-1"});
    let tombstones = [serde_json::from_value::<Tombstone>(tombstone).unwrap()].into();
    assert_eq!(
        findings(|facts| facts.held.ledger = Ok(Ledger { tombstones, ..Ledger::default() })),
        []
    );
}

#[test]
fn reports_the_trials_that_fail_at_this_node_and_what_is_accepted() {
    let claimed = |key: &'static str, entry: serde_json::Value| {
        move |facts: &mut Facts| {
            let status =
                json!({"status": {"cluster": {"name": "prod", "uid": "u-1", key: [entry]}}});
            facts.reach = Some(Ok(ConnectivityInfo { host: host(&status), lacks: Vec::new() }));
        }
    };
    let row = json!({"function": "Login", "from": "n2", "passed": 0, "failed": ["n1"]});
    let failure = "trials: SSH for migrations and consoles fails from n2 to n1";
    one(Wrong, failure, claimed("failedTrials", row));
    let accepted = "accepted: SshStopped on n1; to list it again, run `pvecmctl accept \
                    SshStopped --node n1 --withdraw --in prod -n pve`";
    one(Note, accepted, claimed("accepted", json!({"code": "SshStopped", "node": "n1"})));
}

#[tokio::test]
async fn a_write_that_hangs_does_not_hide_an_outdated_pmxcfs() {
    for (has_left_group, expected) in [(true, "PmxcfsOutdated"), (false, "PmxcfsHangs")] {
        let fake = FakeHost::member(CONF);
        fake.world().health.has_left_group = has_left_group;
        fake.world().inject(Fault::DirectoryLocked);
        let host = fake.host();
        let (problems, _) =
            diagnose(&host, &observe_afresh(&host), &Ledger::default(), None, None, Vec::new())
                .await;
        let codes = problems.iter().map(|problem| problem.code.name());
        let of_pmxcfs: Vec<_> = codes.filter(|code| code.starts_with("Pmxcfs")).collect();
        assert_eq!(of_pmxcfs, [expected], "{problems:?}");
    }
}

#[test]
fn a_history_that_cannot_be_read_is_not_taken_for_one_without_edits() {
    one(Note, "history: the recent edits are unknown", |facts| {
        facts.edits = Err(rusqlite::Error::InvalidQuery.into());
    });
}
