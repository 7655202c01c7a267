//! Writing datacenter.cfg and rolling it back.

use pvecm_core::ids::Digest;
use pvecm_core::kinds::datacenter::host::{checks, which};
use pvecm_core::pve::datacenter::{DatacenterWrite, Traffic, Transfer, TransferType};

use super::*;
use crate::kinds::datacenter::{write, write_back};
use crate::ports::InterfaceAddress;

const OLD: &str = "# ours\r\nkeyboard: de\r\nodd line\nmigration: insecure\r\n";
const NEW: &str = "# ours\r\nkeyboard: de\r\nodd line\nmigration: secure,network=10.2.0.0/24\r\n";
const BY_HAND: &str = "keyboard: fr\n";

/// A stage that changes one line of this file.
fn changing(parent: &str) -> Stage {
    let network = Some("10.2.0.0/24".parse().unwrap());
    let line = Some(Transfer { kind: TransferType::Secure, network });
    let parent = Digest::of(parent.as_bytes());
    let write = DatacenterWrite { parent, lines: [(Traffic::Migration, line)].into() };
    let actions = [("n1".parse().unwrap(), vec![Action::WriteDatacenterConfig(write)])];
    Stage { config: conf(1), back: None, actions: actions.into(), ..stage(Course::Datacenter) }
}

/// A member with one address in the network.
fn member() -> FakeHost {
    let fake = FakeHost::member(&text(1));
    fake.world().datacenter = OLD.into();
    fake.world().nics = ["10.50.0.1/24", "10.2.0.1/24"].map(interface_address).into();
    fake
}

fn interface_address(cidr: &str) -> InterfaceAddress {
    InterfaceAddress { interface: "eth1".to_owned(), cidr: cidr.to_owned() }
}

fn file(fake: &FakeHost) -> String {
    String::from_utf8(fake.world().datacenter.clone()).unwrap()
}

fn ready(fake: &FakeHost) -> Pending {
    pending(fake, changing(OLD), Some(parent()))
}

fn checked(fake: &FakeHost, pending: &Pending) -> Result<(), CheckFailure> {
    checks(pending, &observe(&fake.host()))
}

#[test]
fn write_is_confirmed_and_keeps_all_other_bytes() {
    let mut single = SingleMemberGroup::begin(member(), Arc::default(), changing(OLD));
    assert_eq!(single.result(), StageResult::Confirmed);
    assert_eq!(file(&single.fake), NEW);
    assert_eq!(single.fake.world().reloads, 0, "no daemon is touched");
    assert_eq!(single.fake.world().pmxcfs_conf.as_deref(), Some(text(1).as_bytes()));
}

#[test]
fn crash_at_any_point_leaves_the_old_or_the_new_file() {
    let mut ends = BTreeMap::new();
    for turns in 0..40 {
        let store: Arc<MemoryStore> = Arc::default();
        let mut single = SingleMemberGroup::begin(member(), store.clone(), changing(OLD));
        for _ in 0..turns {
            single.turn();
        }
        let fake = single.fake.clone();
        drop(single);
        fake.world().sent.clear();
        let mut again = SingleMemberGroup::begin(fake, store, changing(OLD));
        let result = again.result();
        let expected = if result == StageResult::Confirmed { NEW } else { OLD };
        assert_eq!(file(&again.fake), expected, "{turns}: {result:?}");
        *ends.entry(format!("{result:?}")).or_insert(0) += 1;
    }
    assert!(ends.contains_key("Confirmed"), "{ends:?}");
}

/// The web interface writes this file at any time.
#[test]
fn keeps_a_manual_edit_made_while_waiting_for_the_lock() {
    let fake = member();
    let pending = ready(&fake);
    fake.world().datacenter_meanwhile = Some(BY_HAND.into());
    let failed = block_on(write(&fake.host(), &pending));
    assert_eq!(
        failed.unwrap_err().to_string(),
        "/etc/pve/datacenter.cfg was changed outside pvecm-operator"
    );
    assert_eq!(file(&fake), BY_HAND);
    fake.world().datacenter = NEW.into();
    fake.world().datacenter_meanwhile = Some(BY_HAND.into());
    assert_eq!(block_on(write_back(&fake.host(), &pending)).unwrap(), WhichConfig::Other);
    assert_eq!(file(&fake), BY_HAND);
}

#[test]
fn write_and_rollback_are_idempotent() {
    let fake = member();
    let pending = ready(&fake);
    for _ in 0..2 {
        block_on(write(&fake.host(), &pending)).unwrap();
        assert_eq!(file(&fake), NEW);
    }
    for _ in 0..2 {
        assert_eq!(block_on(write_back(&fake.host(), &pending)).unwrap(), WhichConfig::Back);
        assert_eq!(file(&fake), OLD);
    }
}

#[test]
fn reports_a_held_lock_and_a_failed_write() {
    let held = member();
    let refused = member();
    held.world().inject(Fault::LockHeld);
    refused.world().inject(Fault::DatacenterUnwritable);
    for (fake, expected) in [(held, "cannot lock datacenter.cfg"), (refused, "no quorum")] {
        let pending = ready(&fake);
        let why = block_on(write(&fake.host(), &pending)).unwrap_err().to_string();
        assert!(why.contains(expected), "{why}");
        assert_eq!(file(&fake), OLD);
    }
}

/// The operator's list of addresses may be a minute old.
#[test]
fn requires_exactly_one_address_in_the_network() {
    let fake = member();
    let pending = ready(&fake);
    checked(&fake, &pending).unwrap();
    fake.world().nics.push(interface_address("10.2.0.9/24"));
    let two = checked(&fake, &pending).unwrap_err().to_string();
    assert!(two.contains("10.2.0.1 and 10.2.0.9"), "{two}");
    fake.world().nics.clear();
    assert!(checked(&fake, &pending).unwrap_err().to_string().ends_with("but has none"));
}

#[test]
fn refuses_a_file_that_changed_after_planning() {
    let fake = member();
    let before = ready(&fake);
    fake.world().datacenter = BY_HAND.into();
    assert!(
        checked(&fake, &before).unwrap_err().to_string().contains("changed just before the stage")
    );
    let after = ready(&fake);
    assert!(checked(&fake, &after).unwrap_err().to_string().contains("has changed since the plan"));
    assert_eq!(which(&after, Some(BY_HAND.as_bytes())), Some(WhichConfig::Other));
    let unread = Pending { datacenter: None, ..ready(&fake) };
    assert!(checked(&fake, &unread).unwrap_err().to_string().contains("cannot be read"));
    let mut single = SingleMemberGroup::begin(fake, Arc::default(), changing(OLD));
    assert_eq!(single.result(), StageResult::Refused);
    assert_eq!(file(&single.fake), BY_HAND);
}
