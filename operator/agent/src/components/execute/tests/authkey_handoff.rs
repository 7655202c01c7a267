//! Which hosts may receive the authkey.

use pvecm_core::ids::HostName;

use super::*;

#[test]
fn authkey_is_not_sent_when_the_configuration_differs_from_the_plan() {
    let seal_on = |fake: FakeHost| {
        fake.world().disk.insert(DiskFile::Authkey, b"secret".to_vec());
        with_task(&fake, &pending(&fake, stage(Course::Local), Some(parent())), |task| {
            let recipient = task.key.public();
            let to = "n2".parse().unwrap();
            block_on(run_actions(&fake.host(), task, &[Action::SealAuthkey { to, recipient }]))
        })
    };
    assert!(seal_on(FakeHost::member(&text(1))).is_ok());
    assert!(matches!(seal_on(FakeHost::member(&text(7))), Err(ActionError::NotStarted(_))));
}

/// An unlisted host is new or was removed, so a different machine may have its name by now.
#[test]
fn authkey_is_not_sent_to_a_listed_host_whose_key_changed() {
    let ConfText { version, digest, text } = leaving::listing(1, &[1, 2]);
    let seal_for = |to: &str, others: &[u32]| {
        let fake = FakeHost::member(&text);
        fake.world().others = others.iter().map(|id| leaving::node(*id)).collect();
        fake.world().disk.insert(DiskFile::Authkey, b"secret".to_vec());
        let to: HostName = to.parse().unwrap();
        let pinned = BTreeMap::from([(to.clone(), "age1old".to_owned())]);
        let stage = Stage { config: leaving::listing(1, &[1, 2]), ..stage(Course::Local) };
        with_task(&fake, &pending(&fake, stage, Some(Parent { version, digest })), |task| {
            let task = Task { pinned: &pinned, ..*task };
            let seal = [Action::SealAuthkey { to, recipient: task.key.public() }];
            block_on(run_actions(&fake.host(), &task, &seal))
        })
    };
    assert!(matches!(seal_for("n2", &[2]), Err(ActionError::NotStarted(_))));
    assert!(seal_for("n9", &[2]).is_ok());
    assert!(
        matches!(seal_for("n9", &[]), Err(ActionError::NotStarted(_))),
        "node n2 may be PveHost n9"
    );
}
