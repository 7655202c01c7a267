//! A corosync that runs, or has exited with, an outdated configuration.

use pvecm_core::node::boot_check::Idle;
use pvecm_core::node::state::HostState;

use super::*;

/// For example, an administrator changed a link's address, which corosync rejects on reload.
#[tokio::test(start_paused = true)]
async fn backs_off_when_corosync_rejects_the_reload() {
    let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
    let newer = b"totem {\n  config_version: 2\n}\n".to_vec();
    fake.world().inject(Fault::ReloadIgnored);
    fake.world().disk.insert(DiskFile::Conf, newer.clone());
    fake.world().pmxcfs_conf = Some(newer);
    let mut agent = agent_on(&fake, "n1", empty_ledger());
    agent.on_api(ApiUpdate::Host(Box::new(PveHost::new("n1", PveHostSpec::default()))));
    agent.observe().unwrap();
    assert!(agent.env.state.missed_a_reload());
    for (seconds, reloads) in [(0, 0), (3, 1), (9, 1), (1, 2), (60, 3), (600, 4)] {
        tokio::time::advance(Duration::from_secs(seconds)).await;
        agent.step().unwrap();
        assert_eq!(fake.world().reloads, reloads, "{seconds} s later");
    }
}

#[test]
fn repeats_a_missed_reload_unless_it_affects_other_inquorate_members() {
    let old = "totem {\n  config_version: 1\n}\n";
    let fake = FakeHost::member("totem {\n  config_version: 2\n}\n");
    fake.world().running = Some(old.to_owned());
    let mut seen = observe(&fake.host());
    assert!(seen.missed_a_reload());
    let lose = |seen: &mut HostState, members: &[u32]| {
        let corosync = seen.corosync.as_mut().unwrap();
        corosync.quorate = false;
        corosync.members = members.iter().map(|id| NodeId::try_from(*id).unwrap()).collect();
    };
    lose(&mut seen, &[1]);
    assert!(seen.missed_a_reload(), "alone, perhaps because of its keys");
    lose(&mut seen, &[1, 2]);
    assert!(!seen.missed_a_reload());
    let other_runs = |seen: &mut HostState, version: &str| {
        let values = Arc::make_mut(&mut seen.corosync.as_mut().unwrap().values);
        values.insert("runtime.members.2.config_version".to_owned(), version.to_owned());
    };
    other_runs(&mut seen, "3");
    assert!(!seen.missed_a_reload() && !seen.all_missed_a_reload());
    other_runs(&mut seen, "1");
    assert!(!seen.missed_a_reload() && seen.all_missed_a_reload());
    other_runs(&mut seen, "2");
    assert!(seen.missed_a_reload(), "quorum may be lost by the old file alone");
    let edited = "totem {\n  config_version: 3\n}\n";
    fake.world().disk.insert(DiskFile::Conf, edited.into());
    assert!(!observe(&fake.host()).missed_a_reload(), "the disk has a different file");
}

const NEWER: &str = "totem {\n  config_version: 9\n}\n";

/// Returns whether corosync runs in the end, and how often the boot check ran.
fn ends(idle: Option<Idle>, paused: Option<bool>, found: Option<&str>) -> (bool, u32) {
    let fake = FakeHost::member(TEXT);
    let mut agent = agent_on(&fake, "n1", empty_ledger());
    if let Some(paused) = paused {
        let spec = PveHostSpec { paused, ..PveHostSpec::default() };
        let mut host = PveHost::new("n1", spec);
        host.status = Some(PveHostStatus::default());
        agent.on_api(ApiUpdate::Host(Box::new(host)));
    }
    {
        let mut world = fake.world();
        (world.corosync_runs, world.idle) = (false, idle);
        world.gate_finds = found.map(|text| text.as_bytes().to_vec());
        if found.is_some() {
            world.inject(Fault::BootCheckTimesOut);
        }
    }
    agent.observe().unwrap();
    agent.step().unwrap();
    let world = fake.world();
    (world.corosync_runs, world.gate_asked)
}

#[test]
fn restarts_an_outdated_corosync_only_with_a_fetched_file() {
    let outrun = || Some(Idle::Outrun { theirs: 9, mine: 1 });
    assert_eq!(ends(outrun(), Some(false), Some(NEWER)), (true, 1));
    assert_eq!(ends(outrun(), None, Some(NEWER)), (true, 1), "the API server is unreachable");
    assert_eq!(ends(outrun(), Some(false), None), (false, 1));
    assert_eq!(ends(outrun(), Some(true), Some(NEWER)), (false, 0));
    assert_eq!(ends(None, Some(false), Some(NEWER)), (false, 0), "stopped by an administrator");
}

#[test]
fn a_superseded_stage_does_not_prevent_catching_up() {
    for (theirs, asked) in [(3, 0), (9, 1)] {
        let (fake, mut agent) = member(TEXT);
        let text = |version| json!({"version": version, "digest": Digest::of(b""), "text": ""});
        let pending = serde_json::from_value(json!({
            "attempt": {"change": 1, "stage": 1, "attempt": 1}, "hadAuthkey": true,
            "recordedAt": agent.env.host.clock.now(),
            "stage": {"summary": "", "risk": "Live", "course": "Write",
                "group": {"1": "n1"}, "joining": {},
                "config": text(2), "back": text(3), "actions": {}, "probes": [],
                "confirmTimeoutSecs": 30},
        }));
        agent.ledger_file.change(|ledger| ledger.pending = pending.unwrap()).unwrap();
        fake.world().corosync_runs = false;
        fake.world().idle = Some(Idle::Outrun { theirs, mine: 2 });
        agent.observe().unwrap();
        agent.step().unwrap();
        assert_eq!(fake.world().gate_asked, asked, "they run version {theirs}");
    }
}
