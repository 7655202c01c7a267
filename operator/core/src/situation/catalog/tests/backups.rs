//! A joining host's backup jobs, and its keys of encrypted backups.

use super::reports::without_guests;
use super::*;

const JOBS: &str = "jobs.cfg";
const DAILY: &str = "vzdump: daily\n\tschedule 02:00\n\tall 1\n";
const KEY: (&str, &str) = ("priv/storage/vault.enc", "");
const NAS: (&str, &str) = (STORAGES, "nfs: nas\n\tserver 10.0.0.9\n\tcontent backup\n");

#[test]
fn a_join_with_guests_brings_the_job_and_the_key() {
    let summaries = Join::of(&[(JOBS, DAILY), KEY], &[]).summaries();
    assert_has(&summaries, "n3 brings its backup jobs (daily), which then run only there");
    assert_has(&summaries, "keys (vault.enc) to /etc/pve/priv/pvecm-imported");
    assert!(!summaries.contains("loses"), "{summaries}");
}

#[test]
fn a_join_without_guests_is_refused_until_each_loss_is_accepted() {
    let join = without_guests(&[(JOBS, DAILY), KEY], &[]);
    assert_has(
        &join.refusal(),
        "n3 cannot join: job/daily of n3 comes along only in a join with guests",
    );
    let join = join.accept("job/daily");
    assert_has(&join.refusal(), "storage-key/vault.enc of n3");
    assert_has(
        &join.accept("storage-key/vault.enc").summaries(),
        "n3 loses its backup jobs (daily)",
    );
}

#[test]
fn a_job_that_would_mean_something_else_in_the_cluster_stops_the_join() {
    let pruning = "vzdump: daily\n\tstorage nas\n\tprune-backups keep-last=1\n";
    for (file, text, problem) in [
        (JOBS, "vzdump: daily\n\tpool web\n", "job/daily of n3 selects the guests of a pool"),
        (
            JOBS,
            "vzdump: daily\n\tstorage gone\n",
            "job/daily of n3 writes to a storage that is not",
        ),
        (JOBS, &format!("{pruning}\tall 1\n"), "job/daily of n3 could prune"),
        (JOBS, &format!("{pruning}\tvmid 100,200\n"), "job/daily of n3 could prune"),
        ("vzdump.cron", "0 1 * * * root vzdump 100\n", "job/vzdump.cron:1 of n3 is a line"),
    ] {
        assert_refused(&[NAS, (file, text)], &[NAS], problem);
    }
    Join::of(&[NAS, (JOBS, &format!("{pruning}\tvmid 100,101\n"))], &[NAS]).plan();
}

#[test]
fn a_job_of_another_node_or_one_that_the_cluster_runs_is_neither_added_nor_lost() {
    let own = format!("{DAILY}\nvzdump: theirs\n\tnode n1\n\tpool web\n");
    let summaries = without_guests(&[(JOBS, &own)], &[(JOBS, DAILY)]).summaries();
    assert!(!summaries.contains("backup jobs"), "{summaries}");
}
