use std::time::Duration;

use pvecm_core::rollout::maintenance::orders::{Action, Order, OrderState};

use super::orders::{self, Readiness};
use super::{guest, obstacles, onboot, recovery};
use crate::ports::DiskFile;
use crate::testing::FakeHost;

const READY: Readiness = Readiness { is_paused: false, is_quorate: true, age: Duration::ZERO };

fn with_guests(ids: impl IntoIterator<Item = u32>, config: &str) -> FakeHost {
    let fake = FakeHost::fresh();
    for id in ids {
        fake.world().guests.insert(id);
        fake.world().other_files.insert(format!("nodes/n1/qemu-server/{id}.conf"), config.into());
    }
    fake
}

fn migration(id: u32) -> Order {
    Order::new("1", "n1", Action::Migrate).for_guest(id, Some("n2"))
}

fn answer(fake: &FakeHost, order: &Order, readiness: Readiness) -> String {
    let (results, _) =
        orders::carry_out(&fake.host(), std::slice::from_ref(order), readiness).unwrap();
    format!("{:?} {}", results[0].state, results[0].message).trim().to_owned()
}

#[test]
fn four_guests_migrate_at_once_and_none_is_started_twice() {
    let fake = with_guests(100..106, "cores: 1\n");
    let all: Vec<Order> = (100..106).map(migration).collect();
    for _restart in 0..2 {
        orders::carry_out(&fake.host(), &all, READY).unwrap();
        assert_eq!(fake.world().processes.orders.len(), 4);
    }
    fake.world().processes.orders[1].1.state = OrderState::Done;
    let repeated = Order { id: "2".to_owned(), ..migration(100) };
    assert_eq!(answer(&fake, &repeated, READY), "Waiting");
    assert!(orders::unfinished(&fake.host()).unwrap().contains("guest 100 from n1 to n2"));
}

#[test]
fn a_migration_waits_for_a_backup_and_is_done_if_its_guest_has_left() {
    let fake = with_guests([100], "cores: 1\n");
    fake.world().processes.tasks = vec!["vzdump".to_owned()];
    assert_eq!(answer(&fake, &migration(100), READY), "Waiting n1 runs a backup");
    assert_eq!(answer(&fake, &migration(101), READY), "Done");
    assert!(
        answer(&fake, &migration(100), Readiness { is_paused: true, ..READY }).ends_with("paused")
    );
}

#[test]
fn a_reboot_waits_for_any_task_for_dpkg_and_for_a_guest_and_ends_only_its_own_boot() {
    let fake = FakeHost::fresh();
    let boot_id = Some(fake.host().clock.now().boot_id);
    let reboot = Order { boot_id, guests: vec![100], ..Order::new("1", "n1", Action::Reboot) };
    fake.world().processes.tasks = vec!["qmcreate".to_owned()];
    assert!(
        answer(&fake, &reboot, READY).starts_with("Waiting n1 runs a task of the type qmcreate")
    );
    fake.world().processes.tasks.clear();
    fake.world().processes.is_installing = true;
    assert_eq!(answer(&fake, &reboot, READY), "Waiting n1 is installing packages");
    fake.world().processes.is_installing = false;
    fake.world().processes.here = [100, 101].into();
    assert!(answer(&fake, &reboot, READY).contains("must not stop"));
    fake.world().processes.here.remove(&101);
    assert!(
        answer(&fake, &reboot, Readiness { age: Duration::from_mins(1), ..READY })
            .ends_with("outdated")
    );
    assert_eq!(answer(&fake, &Order { boot_id: None, ..reboot.clone() }, READY), "Done");
    assert!(fake.world().processes.orders.is_empty());
    assert_eq!(answer(&fake, &reboot, READY), "Running");
}

#[test]
fn a_pending_network_file_is_named() {
    let fake = FakeHost::fresh();
    fake.world().processes.has_pending_network = true;
    assert!(obstacles::pending_network(&fake.host()).unwrap().contains("interfaces.new"));
}

#[test]
fn a_guest_is_recorded_before_it_loses_onboot_and_until_it_has_that_back() {
    let fake = with_guests([100], "onboot: 1\n");
    fake.world().processes.refuses_changes = true;
    assert!(onboot::apply(&fake.host(), &[100].into()).is_err());
    assert_eq!(fake.world().disk[&DiskFile::KeptOff], b"[100]");
    fake.world().other_files.insert("nodes/n1/qemu-server/100.conf".into(), "onboot: 0\n".into());
    fake.world().health.is_shutting_down = true;
    assert_eq!(onboot::apply(&fake.host(), &[].into()).unwrap(), [100].into());
    fake.world().health.is_shutting_down = false;
    assert!(onboot::apply(&fake.host(), &[].into()).is_err(), "qm set is due now");
    assert_eq!(onboot::recorded(&fake.host()).unwrap(), [100].into());
}

#[test]
fn a_guest_whose_use_cannot_be_measured_counts_with_all_its_memory() {
    for (config, mebibytes) in [("memory: 8192", 8192), ("memory: current=2048", 2048), ("", 512)] {
        let capacity = guest::capacity(&with_guests([100], config).host(), &[100].into()).unwrap();
        assert_eq!(capacity.guests[0].mebibytes, mebibytes);
    }
}

#[test]
fn no_process_of_a_killed_migration_is_stopped_without_quorum() {
    let fake = with_guests([100], "lock: migrate\n");
    fake.world().pmxcfs_conf = Some(Vec::new());
    fake.world().corosync_runs = false;
    let refusal = recovery::after_migration(&fake.host(), 100, "n2").unwrap_err();
    assert_eq!(refusal.to_string(), "n1 has no quorum");
}
