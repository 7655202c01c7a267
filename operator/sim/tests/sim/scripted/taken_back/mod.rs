//! Sets every field of the specs and takes it back, as the revert of a commit does.

mod cases;
mod repository;

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use kube::CustomResourceExt as _;
use pvecm_crds::{PveCluster, PveHost};
use pvecm_sim::run::pause;
use serde_json::{Value, json};

use self::cases::{Case, Then};
use self::repository::{Hosts, Repository, edited, first_commit, reverting, with_default_policy};
use super::script::Script;

/// Plays steps on a cluster that matches the first commit.
fn play(features: &str, steps: impl AsyncFnOnce(&Repository)) {
    Script::play(features, 3, async |script| {
        script.shared.with(|world| {
            world.disturb("edits of every field", 0);
            world.allow_host_edits(&[0, 1, 2]);
        });
        let repository = Repository(script.shared.clone());
        repository.sync(&first_commit()).await;
        repository.assert_ready();
        steps(&repository).await;
    });
}

fn assert_named(repository: &Repository, fields: &[&str]) {
    let expected: Vec<_> = fields.iter().map(|field| format!("spec.{field}")).collect();
    assert_eq!(repository.leftovers(), expected, "{}", repository.summary());
    repository.assert_ready();
    assert!(
        expected.iter().all(|it| repository.summary().contains(it)),
        "{}",
        repository.summary()
    );
}

/// A commit, and the state of the hosts after its first sync.
struct Synced {
    commit: Value,
    hosts: Hosts,
}

async fn sync(repository: &Repository, commit: Value) -> Synced {
    repository.sync(&commit).await;
    Synced { commit, hosts: repository.hosts() }
}

async fn take_back(repository: &Repository, Case { given, edit, then }: &Case) {
    let earlier = sync(repository, edited(&first_commit(), given)).await;
    let later = sync(repository, edited(&earlier.commit, edit)).await;
    match then {
        Then::NoTrace => repository.assert_hosts(&earlier.hosts, "after the edit"),
        Then::Done => repository.assert_ready(),
        Then::Returns | Then::Reverts(_) | Then::Stays(_) | Then::Stalls(_) => {
            repository.assert_ready();
            assert!(later.hosts != earlier.hosts, "the edit has changed nothing");
        }
    }
    take_back_with_keep(repository, then, &earlier, &later).await;
    if !matches!(then, Then::Stalls(_)) {
        take_back_with_revert(repository, then, &earlier, &later).await;
    }
}

async fn take_back_with_keep(
    repository: &Repository,
    then: &Then,
    earlier: &Synced,
    later: &Synced,
) {
    let changes = repository.0.with(|world| world.outcomes());
    repository.sync(&earlier.commit).await;
    if !matches!(then, Then::Returns) {
        repository.assert_hosts(&later.hosts, "with Keep");
        assert_eq!(repository.0.with(|world| world.outcomes()), changes);
    }
    match then {
        Then::NoTrace | Then::Returns | Then::Done => assert_named(repository, &[]),
        Then::Reverts(fields) | Then::Stays(fields) => assert_named(repository, fields),
        Then::Stalls(text) => {
            let summary = repository.summary();
            assert!(summary.contains("Ready=False") && summary.contains(text), "{summary}");
        }
    }
}

async fn take_back_with_revert(
    repository: &Repository,
    then: &Then,
    earlier: &Synced,
    later: &Synced,
) {
    repository.sync(&reverting(&earlier.commit)).await;
    let (hosts, named) = match then {
        Then::Stays(fields) => (&later.hosts, *fields),
        Then::Done => (&later.hosts, [].as_slice()),
        Then::NoTrace | Then::Returns | Then::Reverts(_) | Then::Stalls(_) => {
            (&earlier.hosts, [].as_slice())
        }
    };
    repository.assert_hosts(hosts, "after the switch to Revert");
    assert_named(repository, named);
    if let Then::Reverts(fields) = then {
        repository.sync(&with_default_policy(&later.commit)).await;
        repository.assert_hosts(&later.hosts, "after the second edit");
        repository.sync(&with_default_policy(&earlier.commit)).await;
        // Only an explicit policy removes a QDevice, because it protects quorum.
        let is_kept = *fields == ["quorum.device"];
        let (hosts, named) =
            if is_kept { (&later.hosts, *fields) } else { (&earlier.hosts, [].as_slice()) };
        repository.assert_hosts(hosts, "by default");
        assert_named(repository, named);
    }
}

fn take_all_back(features: &str, cases: &[Case]) {
    let mut failed = Vec::new();
    for case in cases {
        let run = || play(features, async |repository| take_back(repository, case).await);
        if catch_unwind(AssertUnwindSafe(run)).is_err() {
            failed.push(case.edit.to_string());
        }
    }
    assert!(failed.is_empty(), "these edits have failed:\n{}", failed.join("\n"));
}

#[test]
fn totem_and_logging_are_taken_back() {
    take_all_back("none", &cases::totem_and_logging());
}

#[test]
fn links_votes_and_transfers_are_taken_back() {
    take_all_back("none", &cases::links_and_transfers());
}

#[test]
fn the_qdevice_is_taken_back() {
    take_all_back("qdevice", &cases::qdevice());
}

#[test]
fn addresses_and_names_stay_and_are_named() {
    take_all_back("none", &cases::host_edits());
}

#[test]
fn policies_and_requests_leave_no_trace() {
    take_all_back("none", &cases::policies());
}

fn fields_of_schema(path: &str, schema: &Value, fields: &mut BTreeSet<String>) {
    let schema = schema.get("items").unwrap_or(schema);
    // The plugin writes a rehearsal as a whole.
    match schema["properties"].as_object().filter(|_| path != "host.rehearsal") {
        Some(all) => all
            .iter()
            .for_each(|(name, it)| fields_of_schema(&format!("{path}.{name}"), it, fields)),
        None => drop(fields.insert(path.to_owned())),
    }
}

fn fields_of_value(path: &str, value: &Value, fields: &mut BTreeSet<String>) {
    fields.insert(path.to_owned());
    for (name, inner) in value.as_object().into_iter().flatten() {
        fields_of_value(&format!("{path}.{name}"), inner, fields);
    }
    for item in value.as_array().into_iter().flatten() {
        fields_of_value(path, item, fields);
    }
}

#[test]
fn every_field_of_the_specs_has_a_case() {
    let mut missing = BTreeSet::new();
    for (name, crd) in [("cluster", json!(PveCluster::crd())), ("host", json!(PveHost::crd()))] {
        let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"];
        fields_of_schema(name, schema, &mut missing);
    }
    assert!(missing.contains("cluster.links.limits.lossPercent"), "{missing:?}");
    let tables = [
        cases::totem_and_logging(),
        cases::links_and_transfers(),
        cases::qdevice(),
        cases::host_edits(),
        cases::policies(),
    ];
    let mut set = BTreeSet::new();
    for case in tables.iter().flatten() {
        for (path, value) in case.edit.as_object().into_iter().flatten() {
            let names: Vec<_> = path.split('/').filter(|it| it.parse::<u8>().is_err()).collect();
            fields_of_value(&names.join("."), value, &mut set);
        }
    }
    missing.retain(|field| !set.contains(field));
    assert!(missing.is_empty(), "add a case for {missing:?} beside {}", file!());
}

fn three_settings() -> Value {
    json!({"cluster/migration": {"type": "Insecure", "unencryptedTraffic": "Accepted"},
        "cluster/links/0/priority": 20, "cluster/totem/tokenMillis": 5000})
}

#[test]
fn unencrypted_migration_that_has_left_the_spec_is_not_healthy_and_causes_no_writes() {
    play("none", async |repository| {
        repository.sync(&edited(&first_commit(), &three_settings())).await;
        repository.sync(&first_commit()).await;
        assert_named(repository, &["links[0].priority", "migration.type", "totem.tokenMillis"]);
        let cluster = repository.cluster();
        let mut conditions = cluster["status"]["conditions"].as_array().into_iter().flatten();
        assert!(conditions.any(|it| it["type"] == "Healthy" && it["status"] == "False"));
        // Longer than the period in which an idle cluster is reconciled.
        let writes = repository.0.with(|world| world.api.writes);
        pause(&repository.0, 720_000).await;
        assert_eq!(repository.0.with(|world| world.api.writes), writes);
    });
}

#[test]
fn an_operator_that_keeps_crashing_reverts_to_the_same_values() {
    play("none", async |repository| {
        let earlier = reverting(&first_commit());
        let before = repository.hosts();
        repository.0.with(|world| world.rates.operator_crash = 30);
        for _ in 0..4 {
            repository.sync(&edited(&earlier, &three_settings())).await;
            assert!(repository.hosts() != before, "{}", repository.summary());
            repository.sync(&earlier).await;
            repository.assert_hosts(&before, "after the revert");
        }
        repository.0.with(|world| world.rates.operator_crash = 0);
        pause(&repository.0, 60_000).await;
        let cluster = repository.cluster();
        let remembered = cluster["status"]["changedSettings"].to_string();
        assert!(!remembered.contains("token") && !remembered.contains("migration"), "{remembered}");
    });
}

#[test]
fn a_risky_revert_waits_for_approval_and_says_what_it_restores() {
    play("none", async |repository| {
        let earlier = reverting(&first_commit());
        repository.sync(&edited(&earlier, &json!({"cluster/totem/linkMode": "Active"}))).await;
        let active = repository.hosts();
        repository.push(&earlier);
        pause(&repository.0, 60_000).await;
        let summary = repository.summary();
        assert!(summary.contains("WaitingForApproval"), "{summary}");
        repository.assert_hosts(&active, "before the approval");
        let remarks = repository.cluster()["status"]["plan"]["waiting"].to_string();
        assert!(remarks.contains("`spec.totem.linkMode` was removed, and returns to Passive"));
    });
}

#[test]
fn a_rotation_that_waits_for_approval_is_withdrawn() {
    play("none", async |repository| {
        let before = repository.hosts();
        repository.push(&edited(&first_commit(), &json!({"cluster/totem/keyGeneration": 1})));
        pause(&repository.0, 30_000).await;
        assert!(repository.summary().contains("WaitingForApproval"), "{}", repository.summary());
        repository.push(&first_commit());
        pause(&repository.0, 30_000).await;
        repository.assert_ready();
        repository.assert_hosts(&before, "after the withdrawal");
        assert_eq!(repository.0.with(|world| world.outcomes()).get("Superseded"), Some(&1));
    });
}

#[test]
fn a_recreated_cluster_reverts_what_its_predecessor_has_changed() {
    play("none", async |repository| {
        let earlier = reverting(&first_commit());
        let before = repository.hosts();
        let later = edited(&earlier, &three_settings());
        repository.sync(&later).await;
        repository.recreate(&later).await;
        repository.assert_ready();
        repository.push(&earlier);
        pause(&repository.0, 120_000).await;
        repository.assert_ready();
        repository.assert_hosts(&before, "after the revert");
    });
}

#[test]
fn a_change_that_a_pause_has_held_waits_for_approval_after_each_recreation() {
    play("none", async |repository| {
        let before = repository.hosts();
        let held = edited(&first_commit(), &json!({"cluster/links/0/priority": 20}));
        repository.push(&edited(&held, &json!({"cluster/rollout/paused": true})));
        pause(&repository.0, 10_000).await;
        for _ in 0..2 {
            repository.recreate(&held).await;
            let summary = repository.summary();
            assert!(summary.contains("the cluster was paused"), "{summary}");
            repository.assert_hosts(&before, "before the approval");
        }
        repository.sync(&held).await;
        let approved = repository.hosts();
        assert!(approved != before, "{}", repository.summary());
        let second = edited(&held, &json!({"cluster/links/0/priority": 30}));
        repository.push(&second);
        pause(&repository.0, 60_000).await;
        repository.assert_hosts(&approved, "after one approval");
        // A pause of the new spec replaces the inherited one.
        repository.push(&edited(&second, &json!({"cluster/rollout/paused": true})));
        pause(&repository.0, 10_000).await;
        repository.push(&second);
        pause(&repository.0, 60_000).await;
        repository.assert_ready();
        assert!(repository.hosts() != approved, "the change has waited after the pause");
    });
}
