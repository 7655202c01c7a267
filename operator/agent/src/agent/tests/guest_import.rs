//! Importing staged guests between stages.

use futures::FutureExt as _;
use pvecm_core::pve::guest_import::files::ImportFile;

use super::*;

/// Starts an attempt if one is due, and collects its result.
fn settle(agent: &mut Agent) {
    step(agent);
    if agent.repairs.job_ended().now_or_never().is_some() {
        step(agent);
    }
}

#[tokio::test(start_paused = true)]
async fn a_paused_host_retries_its_import_and_keeps_the_error_until_then() {
    let fake = FakeHost::member(SINGLE);
    fake.world().staged.insert(ImportFile::Vm(100), b"vm".to_vec());
    fake.world().other_guests.insert(100, "n2".to_owned());
    let mut agent = agent_on(&fake, "n1", empty_ledger());
    let spec = PveHostSpec { paused: true, ..PveHostSpec::default() };
    agent.on_api(ApiUpdate::Host(Box::new(PveHost::new("n1", spec))));
    settle(&mut agent);
    assert_eq!(agent.repairs.import_error(), Some("guest ID 100 is in use in /etc/pve/nodes/n2"));
    fake.world().other_guests.clear();
    tokio::time::advance(Duration::from_secs(1)).await;
    settle(&mut agent);
    assert_eq!(agent.repairs.import_error(), None);
    assert_eq!(fake.world().guest_files[&ImportFile::Vm(100)], b"vm");
}

#[tokio::test(start_paused = true)]
async fn the_catalog_follows_files_that_pmxcfs_does_not_count() {
    let fake = FakeHost::fresh();
    let mut agent = agent_on(&fake, "n1", empty_ledger());
    let reported = |agent: &Agent| agent.monitors.catalog(&agent.env.state);
    step(&mut agent);
    assert!(!reported(&agent).complete);
    step(&mut agent);
    assert!(reported(&agent).complete && reported(&agent).uses.is_empty());

    let rules = b"[RULES]\nIN DROP -source web\n".to_vec();
    fake.world().other_files.insert("nodes/n1/host.fw".to_owned(), rules);
    tokio::time::advance(Duration::from_secs(5)).await;
    step(&mut agent);
    step(&mut agent);
    assert_eq!(reported(&agent).uses[0].name, "alias/web");

    fake.world().guests.insert(100);
    step(&mut agent);
    assert!(!reported(&agent).complete, "the last catalog lacks the new guest");
}
