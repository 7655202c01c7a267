//! knet's path MTU discovery is paused only for a reload that removes a link.

use super::*;

const LINK_1: &str = "ring1_addr: 10.1.0.1\n";

fn file(version: u64, totem: &str, link: &str) -> ConfText {
    let text = format!(
        "totem {{\nversion: 2\ncluster_name: prod\nconfig_version: {version}\n{totem}}}\n\
         quorum {{\nprovider: corosync_votequorum\n}}\n\
         nodelist {{\nnode {{\nname: n1\nnodeid: 1\nring0_addr: 10.0.0.1\n{link}}}\n}}\n"
    );
    ConfText::new(ConfigVersion(version), text)
}

/// Runs a stage, and returns the version that corosync ran at each pause.
fn pauses(totem: &str, [old, new]: [&str; 2], expected: StageResult) -> Vec<u64> {
    let ConfText { version, digest, text } = file(1, totem, old);
    let fake = FakeHost::member(&text);
    let store = Arc::<MemoryStore>::default();
    let config = file(2, totem, new);
    let back = Some(file(3, totem, old));
    let mut stage = Stage { config, back, ..stage(Course::Write) };
    if expected == StageResult::RolledBack {
        let key = "totem.token".to_owned();
        let value = Some("never".to_owned());
        stage.probes.push(pvecm_core::change::Probe::RunningValue { key, value });
    }
    let pending = pending(&fake, stage, Some(Parent { version, digest }));
    let mut ledger_file = LedgerFile::open(store.clone()).unwrap();
    ledger_file.change(|ledger| ledger.pending = Some(pending)).unwrap();
    let mut single = SingleMemberGroup::start(fake, store);
    assert_eq!(single.result(), expected, "{:?}", single.run);
    let world = single.fake.world();
    assert_eq!(world.fixed_mtu, None, "the pause ends with the stage");
    world.mtu_discovery_pauses.clone()
}

#[test]
fn it_is_paused_before_a_link_is_removed() {
    assert_eq!(pauses("", [LINK_1, ""], StageResult::Confirmed), [1]);
    assert_eq!(pauses("", [LINK_1, ""], StageResult::RolledBack), [1]);
}

#[test]
fn it_is_paused_before_a_new_link_is_rolled_back() {
    assert_eq!(pauses("", ["", LINK_1], StageResult::RolledBack), [2]);
}

#[test]
fn it_is_left_alone_if_no_link_is_removed_or_the_mtu_is_configured() {
    assert!(pauses("", ["", LINK_1], StageResult::Confirmed).is_empty());
    assert!(pauses("knet_mtu: 1400\n", [LINK_1, ""], StageResult::Confirmed).is_empty());
}
