use super::*;

const GUEST: &str = "nodes/n1/qemu-server/100.conf";

/// One host: its database, and its agent's last observation of it.
#[derive(Clone, Default)]
struct Host {
    node: u32,
    database: Listing,
    seen: Listing,
    lineage: Lineage,
    merges: Vec<Merge>,
    now_ms: u64,
}

impl Host {
    fn write(&mut self, path: &str) {
        let version = self.database.tip.version + 1;
        self.database.tip = Stamp { version, writer: self.node, mtime: 0 };
        self.database.rows.insert(path.to_owned(), self.database.tip);
    }

    fn delete(&mut self, path: &str) {
        self.write(path);
        self.database.rows.remove(path);
    }

    /// Rewrites one file, which leaves no row with a low number.
    fn write_status(&mut self, times: usize) {
        (0..times).for_each(|_| self.write("status"));
    }

    fn poll(&mut self, peers: &[u32], is_writable: bool) {
        self.now_ms += 2_000;
        let group = Group { node: self.node, peers: peers.iter().copied().collect(), is_writable };
        self.merges.extend(self.lineage.observe(&self.seen, &self.database, group, self.now_ms));
        self.seen = self.database.clone();
    }

    fn stay(&mut self, peers: &[u32]) {
        (0..4).for_each(|_| self.poll(peers, true));
    }

    fn reboot(&mut self) {
        self.lineage =
            serde_json::from_str(&serde_json::to_string(&self.lineage).unwrap()).unwrap();
        self.poll(&[], false);
    }

    fn fork(&self, peers: &[&Self]) -> Option<u64> {
        let spans = peers.iter().map(|peer| (peer.node, peer.lineage.spans_apart())).collect();
        self.merges.iter().find_map(|merge| merge.fork(self.node, &spans))
    }
}

/// Three hosts that share a database with ten writes.
fn cluster() -> [Host; 3] {
    let mut first = Host { node: 1, ..Host::default() };
    first.write("storage.cfg");
    first.write_status(9);
    first.seen = first.database.clone();
    [(1, [2, 3]), (2, [1, 3]), (3, [1, 2])].map(|(node, peers)| {
        let mut host = Host { node, ..first.clone() };
        host.stay(&peers);
        host
    })
}

/// pmxcfs keeps the database with the most writes.
fn meet(one: &mut Host, other: &mut Host) {
    let winner = [&*one, &*other].into_iter().max_by_key(|it| it.database.tip.version).unwrap();
    let database = winner.database.clone();
    (one.database, other.database) = (database.clone(), database);
    one.stay(&[other.node]);
    other.stay(&[one.node]);
}

#[test]
fn the_winner_proves_a_loss_that_leaves_no_trace_in_its_database() {
    for reboots in [false, true] {
        let [mut n1, _, mut n3] = cluster();
        n1.write(GUEST);
        n1.stay(&[2]);
        n3.poll(&[], true);
        n3.write_status(20);
        if reboots {
            n1.reboot();
            n3.reboot();
        }
        meet(&mut n1, &mut n3);
        assert_eq!(n1.fork(&[]), None, "the database alone proves nothing");
        assert_eq!(n1.fork(&[&n3]), Some(10), "reboots: {reboots}");
        assert_eq!(n3.fork(&[&n1]), None);
    }
}

#[test]
fn winners_that_lose_power_after_each_wrote_only_its_status_prove_the_loss() {
    let [mut n1, mut n2, mut n3] = cluster();
    n1.stay(&[2]);
    n2.stay(&[1]);
    n3.write(GUEST);
    n3.stay(&[]);
    n1.write_status(5);
    n2.database = n1.database.clone();
    n2.write_status(5);
    n1.database = n2.database.clone();
    [&mut n1, &mut n2, &mut n3].into_iter().for_each(Host::reboot);
    meet(&mut n1, &mut n3);
    assert_eq!(n3.fork(&[&n1]), Some(10));
    assert_eq!(n1.fork(&[&n3]), None);
}

#[test]
fn a_winner_that_is_cut_off_just_after_a_pause_in_its_polls_proves_the_loss() {
    let [mut n1, _, mut n3] = cluster();
    n3.now_ms += SYNCHRONISED_AFTER_MS;
    n3.poll(&[1, 2], true);
    n1.write(GUEST);
    n1.stay(&[2]);
    n3.write_status(20);
    n3.stay(&[]);
    meet(&mut n1, &mut n3);
    assert_eq!(n1.fork(&[&n3]), Some(10));
}

#[test]
fn a_host_that_is_left_alone_with_a_new_copy_does_not_claim_its_writes() {
    let [mut n1, mut n2, mut n3] = cluster();
    n1.write(GUEST);
    n2.database = n1.database.clone();
    n1.stay(&[2]);
    n2.delete(GUEST);
    n3.reboot();
    n3.poll(&[2], false);
    n3.database = n2.database.clone();
    n3.write_status(20);
    n3.stay(&[]);
    meet(&mut n1, &mut n3);
    assert!(!n1.merges.is_empty(), "the guest is a suspect");
    assert_eq!(n1.fork(&[&n3]), None);
}

#[test]
fn a_reverted_file_proves_the_loss_without_any_peer() {
    let [mut n1, _, mut n3] = cluster();
    n1.write("storage.cfg");
    n1.stay(&[2]);
    n3.write_status(20);
    meet(&mut n1, &mut n3);
    assert_eq!(n1.fork(&[]), Some(10));
}

#[test]
fn an_older_copy_in_place_of_a_damaged_database_is_a_loss() {
    let [mut n1, mut n2, _] = cluster();
    n1.write(GUEST);
    n1.stay(&[]);
    n1.database = n2.database.clone();
    // The first writes after the start leave no trace of the older copy.
    n1.database.file = "new".to_owned();
    n1.write_status(5);
    meet(&mut n1, &mut n2);
    assert_eq!(n1.fork(&[]), Some(10));
}

#[test]
fn a_guest_that_the_others_deleted_during_an_absence_is_not_lost() {
    let [mut n1, mut n2, mut n3] = cluster();
    // n3 is off when the guest is created, and n1 when it is deleted.
    n1.write(GUEST);
    n2.database = n1.database.clone();
    n1.stay(&[2]);
    n2.stay(&[1]);
    n3.reboot();
    n2.delete(GUEST);
    n2.poll(&[], false);
    // pmxcfs lists n2 before n3 has got its database.
    n3.poll(&[2], false);
    meet(&mut n2, &mut n3);
    n3.write_status(20);
    n3.stay(&[2]);
    n1.reboot();
    meet(&mut n1, &mut n3);
    assert!(!n1.merges.is_empty(), "the guest is a suspect");
    assert_eq!(n1.fork(&[&n2, &n3]), None);
}

#[test]
fn the_winner_may_delete_its_guest_right_after_the_merge() {
    let [mut n1, _, mut n3] = cluster();
    n3.write_status(5);
    n3.stay(&[]);
    n1.write(GUEST);
    n1.write_status(20);
    n1.stay(&[2]);
    n1.delete(GUEST);
    n1.write_status(1);
    meet(&mut n1, &mut n3);
    assert_eq!(n1.fork(&[&n3]), None);
}

#[test]
fn a_file_that_a_returning_host_writes_and_deletes_between_a_peers_polls_is_not_lost() {
    for polls_before_its_write in 0..=1 {
        let [mut n1, _, mut n3] = cluster();
        n1.stay(&[2]);
        n3.poll(&[], false);
        (0..polls_before_its_write).for_each(|_| n3.poll(&[1, 2], false));
        n3.write(GUEST);
        n3.poll(&[1, 2], true);
        n3.delete(GUEST);
        n1.database = n3.database.clone();
        n1.write_status(1);
        meet(&mut n1, &mut n3);
        assert_eq!(n3.fork(&[&n1]), None);
    }
}

#[test]
fn a_host_without_quorum_finds_its_loss_although_the_copy_comes_a_poll_later() {
    let [mut n1, _, mut n3] = cluster();
    n3.write(GUEST);
    n3.stay(&[]);
    n3.poll(&[], false);
    n1.write_status(20);
    n1.stay(&[2]);
    n3.poll(&[1, 2], false);
    meet(&mut n1, &mut n3);
    assert_eq!(n3.fork(&[&n1]), Some(10));
}

#[test]
fn a_write_right_after_a_merge_with_a_local_pmxcfs_is_no_second_merge() {
    let [mut n1, _, mut n3] = cluster();
    n3.node = LOCAL_MODE;
    n3.write_status(20);
    n3.node = 3;
    n3.stay(&[]);
    n1.write(GUEST);
    n1.stay(&[2]);
    n1.database = n3.database.clone();
    n1.poll(&[2, 3], true);
    n3.poll(&[1, 2], true);
    assert_eq!(n1.fork(&[&n3]), Some(10));
    n1.merges.clear();
    n1.write(GUEST);
    n1.poll(&[2, 3], true);
    assert_eq!(n1.fork(&[&n3]), None);
}

#[test]
fn a_write_is_unshared_until_the_group_has_lasted() {
    let [mut n1, ..] = cluster();
    n1.write(GUEST);
    n1.stay(&[2]);
    let lacking = |host: &Host| {
        let may_lack = |node: &u32| host.lineage.may_lack(*node, host.database.tip);
        (1..=3).filter(may_lack).collect::<Vec<_>>()
    };
    assert_eq!(lacking(&n1), [3]);
    n1.poll(&[2, 3], true);
    assert_eq!(lacking(&n1), [3]);
    n1.stay(&[2, 3]);
    assert_eq!(lacking(&n1), [0; 0]);
}
