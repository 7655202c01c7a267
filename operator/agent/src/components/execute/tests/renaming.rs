//! The guests of a node that is renamed.

use super::leaving::member;
use super::*;
use crate::kinds::rename::{refusals, take_over};

#[test]
fn only_the_lock_of_a_task_prevents_a_rename() {
    let refusals_with = |config: &str| {
        let fake = member();
        fake.world().guests.insert(100);
        fake.world().processes.here.insert(100);
        fake.world().other_files.insert("nodes/n1/lxc/100.conf".to_owned(), config.into());
        let found = refusals(&fake.host(), &"n1".parse().unwrap(), &"r1".parse().unwrap()).unwrap();
        let of_guests = found.into_iter().filter(|it| matches!(it, StageError::Guest(_)));
        of_guests.map(|refusal| refusal.to_string()).collect::<String>()
    };
    assert_eq!(refusals_with("hostname: db\n"), "");
    assert_eq!(refusals_with("lock: suspended\n"), "");
    assert!(refusals_with("lock: backup\n").contains("`pct unlock 100`"));
}

#[test]
fn a_running_guest_follows_its_host_once_its_lock_is_free() {
    let fake = member();
    fake.world().other_files.insert("nodes/old/lxc/100.conf".to_owned(), Vec::new());
    fake.world().processes.here.insert(100);
    fake.world().processes.busy.insert(100);
    let finish = || block_on(take_over(&fake.host(), &"old".parse().unwrap(), 0));
    let why = finish().unwrap_err().to_string();
    assert!(why.contains("guest 100 on old is in use by a task"), "{why}");
    fake.world().processes.busy.clear();
    finish().unwrap();
    assert!(fake.world().other_files.keys().eq(["nodes/n1/lxc/100.conf"]));
}
