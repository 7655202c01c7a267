//! Who gets the authkey, and who does not.

use pvecm_core::ids::HostName;

use super::*;

#[test]
fn no_secret_is_sealed_when_another_file_than_the_plans_is_in_force() {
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

/// One that is not listed was never a member, or has left: another machine may have its name by now.
#[test]
fn no_secret_is_sealed_to_another_key_than_before_for_a_host_that_is_listed() {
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
