//! A paused host.

use pvecm_core::node::boot_check::Idle;
use pvecm_core::node::ledger::AskedBy;

use super::*;

/// Starts an agent with the state file in `store`. It has not seen its PveHost yet.
fn start(fake: &FakeHost, store: &Arc<MemoryStore>) -> Agent {
    let ledger_file = LedgerFile::open(store.clone()).unwrap();
    agent_on(fake, "n1", ledger_file)
}

fn set_paused(agent: &mut Agent, paused: bool) {
    let spec = PveHostSpec { paused, ..PveHostSpec::default() };
    agent.on_api(ApiUpdate::Host(Box::new(PveHost::new("n1", spec))));
    step(agent);
}

/// An agent that holds a spare authkey for change 7 of the cluster with UID `ours`.
fn with_spare_key(fake: &FakeHost, store: &Arc<MemoryStore>) -> Agent {
    fake.world().disk.insert(DiskFile::NewAuthkey, b"new".to_vec());
    let mut agent = start(fake, store);
    let asked_by = Some(AskedBy { cluster_uid: "ours".to_owned(), generation: 1 });
    let laid = Some(ChangeNumber(7));
    agent.ledger_file.change(|ledger| (ledger.laid, ledger.asked_by) = (laid, asked_by)).unwrap();
    agent
}

fn has_spare_key(fake: &FakeHost) -> bool {
    fake.world().disk.contains_key(&DiskFile::NewAuthkey)
}

#[tokio::test(start_paused = true)]
async fn a_paused_host_keeps_its_files_also_after_an_agent_restart() {
    let fake = FakeHost::member(TEXT);
    let store = Arc::default();
    let mut agent = with_spare_key(&fake, &store);
    agent.on_api(ApiUpdate::Changes(BTreeMap::new()));
    set_paused(&mut agent, true);
    assert!(has_spare_key(&fake));
    let mut agent = start(&fake, &store);
    agent.on_api(ApiUpdate::Changes(BTreeMap::new()));
    tokio::time::advance(Duration::from_secs(3600)).await;
    step(&mut agent);
    assert!(has_spare_key(&fake));
    set_paused(&mut agent, false);
    assert!(!has_spare_key(&fake));
}

#[tokio::test(start_paused = true)]
async fn a_paused_host_restores_corosync_only_if_its_pvehost_stays_unreachable() {
    let fake = FakeHost::member(TEXT);
    let store = Arc::default();
    set_paused(&mut start(&fake, &store), true);
    fake.world().corosync_runs = false;
    fake.world().idle = Some(Idle::Outrun { theirs: 9, mine: 1 });
    fake.world().gate_finds = Some(b"totem {\n  config_version: 9\n}\n".to_vec());
    let mut agent = start(&fake, &store);
    step(&mut agent);
    assert_eq!(fake.world().gate_asked, 0);
    tokio::time::advance(Duration::from_secs(30)).await;
    step(&mut agent);
    assert!(fake.comes(|world| world.corosync_runs));
}

#[tokio::test(start_paused = true)]
async fn an_unpaused_host_repeats_a_missed_reload_without_the_api_server() {
    let fake = FakeHost::member("totem {\n  config_version: 2\n}\n");
    fake.world().running = Some("totem {\n  config_version: 1\n}\n".to_owned());
    let mut agent = start(&fake, &Arc::default());
    step(&mut agent);
    tokio::time::advance(Duration::from_secs(3)).await;
    step(&mut agent);
    assert_eq!(fake.world().reloads, 1);
}

#[test]
fn a_change_of_another_cluster_with_the_same_number_is_not_waited_for() {
    for (uid, is_kept) in [("ours", true), ("other", false)] {
        let fake = FakeHost::member(TEXT);
        let mut agent = with_spare_key(&fake, &Arc::default());
        let change = serde_json::from_value(json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "c-7"},
            "spec": {"clusterRef": {"name": "c", "uid": uid}, "number": 7,
                "plan": {"generation": 1, "summary": "", "risk": "Live", "stages": []}},
        }));
        agent.on_api(ApiUpdate::Changes([("c-7".to_owned(), Arc::new(change.unwrap()))].into()));
        set_paused(&mut agent, false);
        assert_eq!(has_spare_key(&fake), is_kept, "{uid}");
    }
}
