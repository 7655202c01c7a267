//! Tests of the boot check on a network that starts to work late.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use pvecm_core::node::boot_check::Weight;
use tokio::time::{Instant, sleep};

use super::*;
use crate::testing::{FakeHost, Fault};

/// A corosync.conf of the nodes with these numbers.
fn conf(version: u32, nodes: &[u32]) -> String {
    let node =
        |n: &u32| format!("node {{\n name: n{n}\n nodeid: {n}\n ring0_addr: 10.0.0.{n}\n}}\n");
    format!(
        "totem {{\n version: 2\n cluster_name: prod\n config_version: {version}\n}}\nquorum {{\n \
         provider: corosync_votequorum\n}}\nnodelist {{\n{}}}\n",
        nodes.iter().map(node).collect::<String>()
    )
}

/// The simulated network and peers of n1, which was removed from the cluster while it was off.
#[derive(Clone)]
struct Surroundings {
    /// Nothing is reachable before this time.
    works_at: Instant,
    /// The addresses at which the nodes are reachable.
    prefix: &'static str,
    accepts_key: bool,
    has_api_server: bool,
    logins: Arc<AtomicU32>,
}

impl Surroundings {
    fn after(seconds: u64) -> Self {
        Self {
            works_at: Instant::now() + Duration::from_secs(seconds),
            prefix: "10.0.0.",
            accepts_key: true,
            has_api_server: false,
            logins: Arc::default(),
        }
    }
}

impl Sources for Surroundings {
    async fn peer(&self, peer: &Peer, address: &str) -> Result<Said, NoAnswer> {
        if Instant::now() < self.works_at || !address.starts_with(self.prefix) {
            // Linux gives up on ARP after three seconds.
            sleep(Duration::from_secs(3)).await;
            return Err(NoAnswer::Unreachable("No route to host".to_owned()));
        }
        self.logins.fetch_add(1, Ordering::Relaxed);
        let said =
            Said { by: peer.name.to_string(), text: conf(9, &[2, 3]), weight: Weight::Quorate };
        self.accepts_key.then_some(said).ok_or(NoAnswer::Refused("Permission denied".to_owned()))
    }

    async fn api_server(&self) -> Option<Vec<Said>> {
        sleep(Duration::from_millis(10)).await;
        let said = Said { by: "prod".to_owned(), text: conf(9, &[2, 3]), weight: Weight::Change };
        (self.has_api_server && Instant::now() >= self.works_at).then(|| vec![said])
    }
}

/// Boots n1, whose interface has carrier after so many seconds. Returns whether corosync's start is
/// blocked, and the whole seconds that the check took.
async fn boot(surroundings: Surroundings, carrier_after: u64) -> (bool, u64) {
    let fake = FakeHost::fresh();
    let directory = tempfile::tempdir().unwrap();
    let disk = conf(5, &[1, 2, 3]).into_bytes();
    fake.world().disk.insert(DiskFile::Conf, disk.clone());
    if carrier_after > 0 {
        fake.world().inject(Fault::NoCarrier);
    }
    let interface = fake.clone();
    tokio::spawn(async move {
        sleep(Duration::from_secs(carrier_after)).await;
        interface.world().clear(Fault::NoCarrier);
    });
    let stored = [("n2".to_owned(), "192.0.2.2".parse().unwrap())].into();
    let hold = StartBlock::at(directory.path());
    let start = Instant::now();
    let ask = |peers| answers(surroundings, with_management_addresses(peers, &stored));
    pass(&fake.host(), &hold, ask).await.unwrap();
    (hold.reason(&disk).is_some(), start.elapsed().as_secs())
}

#[tokio::test(start_paused = true)]
async fn an_unreachable_node_is_asked_again_until_the_deadline() {
    assert_eq!(boot(Surroundings::after(5), 0).await, (true, 7));
    assert_eq!(boot(Surroundings::after(600), 0).await, (false, 9));
}

#[tokio::test(start_paused = true)]
async fn the_deadline_starts_when_a_ring_interface_has_carrier() {
    assert_eq!(boot(Surroundings::after(24), 20).await, (true, 24));
    assert_eq!(boot(Surroundings::after(600), 600).await, (false, 39), "the wait is bounded");
}

#[tokio::test(start_paused = true)]
async fn a_node_is_asked_at_its_management_address_while_the_ring_is_down() {
    let surroundings = Surroundings { prefix: "192.0.2.", ..Surroundings::after(0) };
    assert_eq!(boot(surroundings, 600).await, (true, 0));
}

#[tokio::test(start_paused = true)]
async fn the_api_server_is_asked_again_and_a_refused_login_is_not_repeated() {
    let refusing = Surroundings { prefix: "", accepts_key: false, ..Surroundings::after(2) };
    let logins = refusing.logins.clone();
    assert_eq!(boot(Surroundings { has_api_server: true, ..refusing }, 0).await, (true, 4));
    assert_eq!(logins.load(Ordering::Relaxed), 3, "one for each address");
    let refusing = Surroundings { prefix: "", accepts_key: false, ..Surroundings::after(0) };
    assert_eq!(boot(refusing, 0).await, (false, 0), "a missing API server delays no cold start");
}
