//! Authkey rotation on a single host, whose corosync reads the key at every reload.

use pvecm_core::kinds::authkey::host::AuthkeyProof;

use super::*;
use crate::ports::Corosync;

const OLD: &[u8] = b"the old key";

fn exchange_stage() -> Stage {
    let exchange = vec![Action::ExchangeAuthkey { generation: 4 }];
    let actions = [("n1".parse().unwrap(), exchange)].into();
    Stage { actions, risk: Risk::NodeRestart, ..stage(Course::Write) }
}

/// A member with an active and a staged key.
fn ready() -> (FakeHost, Vec<u8>) {
    let fake = FakeHost::member(&text(1));
    fake.world().disk.insert(DiskFile::Authkey, OLD.into());
    fake.reload().unwrap();
    with_task(&fake, &pending(&fake, stage(Course::Local), Some(parent())), |task| {
        let make = Action::MakeAuthkey { receivers: BTreeMap::new() };
        block_on(run_actions(&fake.host(), task, &[make])).unwrap();
    });
    let new = fake.world().disk[&DiskFile::NewAuthkey].clone();
    (fake, new)
}

fn start(fake: FakeHost, store: Arc<MemoryStore>) -> SingleMemberGroup {
    SingleMemberGroup::begin(fake, store, exchange_stage())
}

fn key(fake: &FakeHost) -> Vec<u8> {
    fake.world().disk[&DiskFile::Authkey].clone()
}

fn copies(fake: &FakeHost) -> Vec<DiskFile> {
    let all = [DiskFile::NewAuthkey, DiskFile::OldAuthkey];
    all.into_iter().filter(|file| fake.world().disk.contains_key(file)).collect()
}

#[test]
fn new_key_is_staged_and_encrypted_for_each_receiver() {
    let fake = FakeHost::member(&text(1));
    fake.world().disk.insert(DiskFile::Authkey, OLD.into());
    let others = [(); 2].map(|()| SealingKey::open(&MemoryStore::default()).unwrap());
    let names = ["n2", "n3"].map(|name| name.parse().unwrap());
    let receivers: BTreeMap<_, _> =
        names.into_iter().zip(others.iter().map(SealingKey::public)).collect();
    let make = Action::MakeAuthkey { receivers };
    let pending = pending(&fake, stage(Course::Local), Some(parent()));
    let sealed = with_task(&fake, &pending, |task| {
        block_on(run_actions(&fake.host(), task, &[make])).unwrap()
    });
    let new = fake.world().disk[&DiskFile::NewAuthkey].clone();
    assert_eq!((new.len(), key(&fake).as_slice()), (256, OLD));
    for (own, sealed) in others.iter().zip(sealed.values()) {
        assert_eq!(own.open_sealed(sealed).unwrap(), new);
    }
    assert!(others[1].open_sealed(&sealed[&"n2".parse().unwrap()]).is_err());
}

#[test]
fn no_key_is_generated_when_a_receivers_encryption_key_changed() {
    let fake = FakeHost::member(&text(1));
    let pending = pending(&fake, stage(Course::Local), Some(parent()));
    let receivers = BTreeMap::from([("n2".parse().unwrap(), "age1new".to_owned())]);
    let pinned = BTreeMap::from([("n2".parse().unwrap(), "age1old".to_owned())]);
    with_task(&fake, &pending, |task| {
        let task = Task { pinned: &pinned, ..*task };
        let make = [Action::MakeAuthkey { receivers }];
        let result = block_on(run_actions(&fake.host(), &task, &make));
        assert!(matches!(result, Err(ActionError::NotStarted(_))));
    });
    assert!(copies(&fake).is_empty());
}

#[test]
fn received_key_is_staged_next_to_the_active_one() {
    let fake = FakeHost::member(&text(1));
    fake.world().disk.insert(DiskFile::Authkey, OLD.into());
    let pending = pending(&fake, stage(Course::Local), Some(parent()));
    with_task(&fake, &pending, |task| {
        block_on(run_actions(&fake.host(), task, &[Action::LayAuthkey {}])).unwrap();
    });
    assert_eq!(fake.world().disk[&DiskFile::NewAuthkey], b"secret");
    assert_eq!(key(&fake), OLD);
}

#[test]
fn rotation_activates_the_new_key_and_deletes_the_copies() {
    let (fake, new) = ready();
    let mut single = start(fake, Arc::default());
    assert_eq!(single.result(), StageResult::Confirmed);
    assert_eq!(single.fake.world().daemon_key.as_ref(), Some(&new));
    assert_eq!(key(&single.fake), new);
    assert!(copies(&single.fake).is_empty());
}

#[test]
fn crash_at_any_point_leaves_the_same_key_on_disk_and_in_the_daemon() {
    let mut ends = BTreeMap::new();
    for turns in 0..60 {
        let (fake, new) = ready();
        let store: Arc<MemoryStore> = Arc::default();
        let mut single = start(fake, store.clone());
        for _ in 0..turns {
            single.turn();
        }
        let fake = single.fake.clone();
        drop(single);
        fake.world().sent.clear();
        let mut again = start(fake, store);
        let result = again.result();
        let expected = if result == StageResult::Confirmed { new } else { OLD.to_vec() };
        assert_eq!(again.fake.world().daemon_key.as_ref(), Some(&expected), "{turns}");
        assert_eq!(key(&again.fake), expected, "{turns}");
        assert!(copies(&again.fake).is_empty(), "{turns}");
        *ends.entry(format!("{result:?}")).or_insert(0) += 1;
    }
    assert!(ends.contains_key("Confirmed"), "{ends:?}");
}

#[test]
fn rolls_back_when_the_key_cannot_be_written() {
    let (fake, _) = ready();
    fake.world().inject(Fault::AuthkeyUnwritable);
    let reloads = fake.world().reloads;
    let mut single = start(fake, Arc::default());
    assert_eq!(single.result(), StageResult::RolledBack);
    assert_eq!(key(&single.fake), OLD);
    assert_eq!(single.fake.world().reloads, reloads, "corosync must not reload");
    assert!(copies(&single.fake).is_empty());
}

#[test]
fn rotation_requires_a_staged_key_and_the_lock() {
    let (missing, _) = ready();
    missing.world().disk.remove(&DiskFile::NewAuthkey);
    let (held, _) = ready();
    held.world().inject(Fault::LockHeld);
    for fake in [missing, held] {
        let mut single = start(fake, Arc::default());
        assert_eq!(single.result(), StageResult::Refused);
        assert_eq!(key(&single.fake), OLD);
        assert_eq!(single.fake.world().pmxcfs_conf.as_deref(), Some(text(1).as_bytes()));
        assert!(copies(&single.fake).is_empty());
    }
}

#[test]
fn manually_replaced_key_is_not_overwritten() {
    let (fake, _) = ready();
    let before = pending(&fake, exchange_stage(), Some(parent()));
    fake.world().disk.insert(DiskFile::Authkey, b"by hand".to_vec());
    let lay = |key| authkey::Exchange::default().lay(&fake.host(), before.keys.as_ref(), key);
    assert!(lay(pvecm_core::protocol::Key::New).is_err());
    assert_eq!(key(&fake), b"by hand");
}

#[test]
fn new_key_is_verified_only_after_the_ping_timeout() {
    let (fake, new) = ready();
    let probes = vec![pvecm_core::change::Probe::AuthkeyTaken {}];
    let pending = pending(&fake, Stage { probes, ..exchange_stage() }, Some(parent()));
    let mut observed = observe(&fake.host());
    let timeout = ("runtime.config.totem.interface.0.knet_ping_timeout", "1500");
    let values = Arc::make_mut(&mut observed.corosync.as_mut().unwrap().values);
    values.insert(timeout.0.to_owned(), timeout.1.to_owned());
    let mut proof = AuthkeyProof::default();
    assert!(proof.judge(&pending, &observed, Ok(()), 0).is_err(), "the old key is still installed");
    observed.authkey = Some(pvecm_core::ids::Fingerprint::of(&new));
    assert!(proof.judge(&pending, &observed, Ok(()), 1_000).is_err());
    assert!(proof.judge(&pending, &observed, Ok(()), 2_499).is_err());
    assert!(proof.judge(&pending, &observed, Err(CheckFailure::NotQuorate), 2_450).is_err());
    assert!(proof.judge(&pending, &observed, Ok(()), 2_500).is_err(), "the wait starts again");
    proof.judge(&pending, &observed, Ok(()), 4_000).unwrap();
}

#[test]
fn lock_acquired_after_its_release_is_dropped() {
    let (fake, _) = ready();
    let exchange = authkey::Exchange::default();
    exchange.want_lock();
    assert!(exchange.take_lock().is_none());
    block_on(exchange.lock(&fake.host(), 0)).unwrap();
    assert!(exchange.take_lock().is_none());
    exchange.want_lock();
    block_on(exchange.lock(&fake.host(), 0)).unwrap();
    assert!(exchange.take_lock().is_some());
}

#[test]
fn unknown_key_is_neither_old_nor_new() {
    let (fake, new) = ready();
    let kept = authkey::laid(&fake.host());
    let lies = || authkey::installed(&fake.host(), kept.as_ref()).unwrap().lies;
    assert_eq!(lies(), Some(pvecm_core::protocol::Key::Old));
    fake.world().disk.insert(DiskFile::Authkey, new);
    assert_eq!(lies(), Some(pvecm_core::protocol::Key::New));
    fake.world().disk.insert(DiskFile::Authkey, b"by hand".to_vec());
    assert_eq!(lies(), None);
}
