//! Tests the recorder with a real corosync. The tests create namespaces, so they need root.

mod host;

use pvecm_e2e::record::{Cause, Gap, Record, VersionChange};

use crate::host::{Host, now_ms};

/// The time within which the loss of corosync must be recorded. It normally takes 5 ms; the margin
/// is for busy machines.
const PROMPT_MS: u64 = 2000;

#[test]
fn records_corosync_starting_crashing_and_restarting() {
    let mut host = Host::new();
    host.wait("the recorder's first sample", |record| record.first_writable_after(0));
    assert_eq!(host.record().first_quorate_after(0), None, "corosync does not run yet");

    host.send("start");
    let quorate_ms = host.wait("quorum", |record| record.first_quorate_after(0));
    let before = host.record();
    // A queried time range excludes its end, and the change may be in the current millisecond.
    assert_eq!(before.membership_changes(0, now_ms() + 1)[0].members, [1]);

    let killed_ms = host.send("kill");
    let lost_ms = host.wait("the loss of corosync", |record| loss(record, quorate_ms)).from_ms;
    assert!((killed_ms..killed_ms + PROMPT_MS).contains(&lost_ms), "{killed_ms} {lost_ms}");
    host.record().assert_quorate_throughout("n1", quorate_ms, lost_ms).unwrap();

    let started_ms = host.send("start");
    let again_ms = host.wait("quorum again", |record| record.first_quorate_after(lost_ms));
    assert!(again_ms >= started_ms, "{started_ms} {again_ms}");
    let record = host.record();
    let gap = Gap { from_ms: lost_ms, to_ms: again_ms, cause: Cause::CorosyncDown };
    assert_eq!(record.quorum_gaps(quorate_ms, again_ms + 1), [gap]);
    assert_eq!(
        record.membership_changes(lost_ms, again_ms + 1).len(),
        1,
        "the restart forms a new ring"
    );
    record.assert_writable_throughout("n1", quorate_ms, again_ms).unwrap();
}

#[test]
fn records_a_reload_and_a_read_only_etc_pve() {
    let mut host = Host::new();
    host.send("start");
    let from_ms = host.wait("quorum", |record| record.first_quorate_after(0));
    host.wait("the first version", |record| has_version(record, 7));

    host.send("reload");
    host.wait("the version of the reloaded file", |record| has_version(record, 8));

    let writable_ms = host.wait("/etc/pve writable", |record| record.first_writable_after(0));
    host.send("blink");
    let closed = host.wait("/etc/pve read-only three times", |record| {
        let gaps = record.read_only_gaps(writable_ms, now_ms());
        let is_over = record.first_writable_after(gaps.last()?.to_ms).is_some();
        (gaps.len() == 3 && is_over).then_some(gaps)
    });
    assert!(closed.iter().all(|gap| gap.cause == Cause::ReadOnly), "{closed:?}");

    let record = host.record();
    record.assert_quorate_throughout("n1", from_ms, now_ms()).unwrap();
    // Start after `from_ms` to exclude the connection's first callback, which counts as a change.
    record.assert_no_membership_change("n1", from_ms + 1, now_ms()).unwrap();
}

fn loss(record: &Record, quorate_ms: u64) -> Option<Gap> {
    record.quorum_gaps(quorate_ms, now_ms()).first().copied()
}

/// Checks that `version` was recorded both as the host's own version and in its member entry.
fn has_version(record: &Record, version: u64) -> Option<()> {
    let changes = record.config_versions(0, now_ms());
    let has = |node| {
        let matches_version =
            |change: &VersionChange| change.node == node && change.version == version;
        changes.iter().any(matches_version)
    };
    (has(None) && has(Some(1))).then_some(())
}
