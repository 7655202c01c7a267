//! The leaked lock, the stored node addresses, and the leftovers of a separation.

use super::*;

/// Rolling back a recovery from lost quorum makes /etc/pve read-only again, so the writer
/// cannot release its lock. Every retry would then fail on the leaked lock.
#[tokio::test]
async fn releases_a_leaked_lock_once_quorate() {
    let (fake, mut agent) = member(TEXT);
    fake.world().owes_lock = true;
    agent.observe().unwrap();
    agent.step().unwrap();
    assert!(fake.comes(|world| !world.owes_lock));
}

#[test]
fn the_address_of_a_listed_node_stays_stored_while_that_node_is_off() {
    let (fake, mut agent) = member(TEXT);
    let mut stored_after = |online: &[(&str, &str)]| {
        let parse = |(name, ip): &(&str, &str)| ((*name).to_owned(), ip.parse().unwrap());
        fake.world().node_addresses = online.iter().map(parse).collect();
        agent.observe().unwrap();
        agent.step().unwrap();
        let stored = agent.ledger_file.ledger().node_addresses.iter();
        stored.map(|(name, ip)| format!("{name} {ip}")).collect::<Vec<_>>()
    };
    let all = [("n1", "192.0.2.1"), ("n2", "192.0.2.2"), ("n3", "192.0.2.3"), ("n9", "192.0.2.9")];
    assert_eq!(stored_after(&all), ["n2 192.0.2.2", "n3 192.0.2.3"]);
    assert_eq!(stored_after(&[("n2", "192.0.2.22")]), ["n2 192.0.2.22", "n3 192.0.2.3"]);
}

#[tokio::test(start_paused = true)]
async fn the_leftovers_of_a_separation_are_archived_once_that_is_possible() {
    let fake = FakeHost::fresh();
    let mut agent = agent_on(&fake, "n1", empty_ledger());
    agent.ledger_file.change(|ledger| ledger.separation_error = Some("full".to_owned())).unwrap();
    fake.world().inject(Fault::ArchiveRefused);
    step(&mut agent);
    let error = agent.ledger_file.ledger().separation_error.clone().unwrap();
    assert!(error.contains("permission denied"), "{error}");
    fake.world().clear(Fault::ArchiveRefused);
    tokio::time::advance(Duration::from_secs(10)).await;
    step(&mut agent);
    assert_eq!(agent.ledger_file.ledger().separation_error, None);
    assert!(fake.world().archive.is_some());
}

#[test]
fn the_nodes_of_a_later_cluster_are_no_leftovers_of_a_separation() {
    let (fake, mut agent) = member(TEXT);
    agent.ledger_file.change(|ledger| ledger.separation_error = Some("full".to_owned())).unwrap();
    step(&mut agent);
    assert_eq!(agent.ledger_file.ledger().separation_error, None);
    assert_eq!(fake.world().archive, None);
}

#[test]
fn only_an_emptied_host_erases_the_backups_that_its_last_stage_has_left() {
    for was_emptied in [true, false] {
        let fake = FakeHost::fresh();
        let mut agent = agent_on(&fake, "n1", empty_ledger());
        let unfinished = |ledger: &mut Ledger| {
            (ledger.was_emptied, ledger.separation_error) = (was_emptied, Some("full".to_owned()));
        };
        agent.ledger_file.change(unfinished).unwrap();
        step(&mut agent);
        assert_eq!(agent.ledger_file.ledger().separation_error, None);
        assert_eq!(fake.world().are_backups_erased, was_emptied);
    }
}
