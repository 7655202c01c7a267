use super::*;
use crate::node::state::CorosyncView;
use crate::plan::tests::world::link;

const EXPIRED: &str = "client (PID 9) watchdog expired - disable watchdog updates";
const WARNING: &str = "client (PID 9) watchdog is about to expire";

/// A boot whose only link lost packets at second 1000, and that lost quorum at second 1018.
fn without_quorum(ha: HaState) -> Record {
    let corosync = Some(CorosyncView { quorate: true, ..CorosyncView::default() });
    let mut before = HostState { corosync, ..HostState::default() };
    before.ha.state = ha;
    let mut record = Record::default();
    record.note(&[Trouble::CorosyncStopped].into(), &before, 970);
    record.note(&BTreeSet::new(), &before, 980);
    record.note(&[Trouble::LinkLossy(link(0))].into(), &before, 1000);
    record.note(&[Trouble::LinkLossy(link(0)), Trouble::NoQuorum].into(), &before, 1018);
    Record { links: 1, ..record }
}

fn journal(has_shutdown: bool, watchdog: &[(i64, &str)]) -> JournalEnd {
    let watchdog = watchdog.iter().map(|(secs, line)| (*secs, (*line).to_owned())).collect();
    JournalEnd { last_secs: Some(1070), has_shutdown, watchdog }
}

fn judged(record: &Record, journal: &JournalEnd) -> LastBoot {
    let local = |secs: i64| [secs.to_string(), "day".to_owned()];
    record.followed_by(String::new(), journal, 1200, local).before.unwrap()
}

#[test]
fn a_reset_has_its_time_and_only_the_troubles_that_led_to_it() {
    let boot = judged(&without_quorum(HaState::Active), &journal(false, &[(1070, EXPIRED)]));
    assert_eq!((boot.ending, boot.at.as_str()), (Ending::Watchdog, "1080 on day"));
    let expected = ["1000  link 0, its only link, began to lose packets", "1018  it lost quorum"];
    assert_eq!(boot.timeline, expected);
    assert_eq!(boot.events[1], TimelineEntry::event("1018", "it lost quorum"));
    let only_lines = LastBoot { events: Vec::new(), ..boot.clone() };
    assert_eq!(only_lines.events(), expected.map(TimelineEntry::remark));
    assert_eq!(boot.cause, Some(Trouble::NoQuorum));
}

#[test]
fn only_the_journal_proves_a_reset() {
    let starving = without_quorum(HaState::Active);
    let idle = without_quorum(HaState::Idle);
    let updated = "client (PID 9) watchdog was updated before expiring";
    for (record, journal, ending) in [
        (&idle, journal(false, &[(1060, WARNING)]), Ending::Watchdog),
        (&idle, journal(true, &[(1060, EXPIRED)]), Ending::Watchdog),
        (&idle, journal(false, &[(1060, WARNING), (1062, updated)]), Ending::Abrupt),
        (&idle, journal(false, &[(100, EXPIRED)]), Ending::Abrupt),
        (&starving, journal(false, &[]), Ending::MaybeWatchdog),
        (&starving, JournalEnd::default(), Ending::MaybeWatchdog),
        (&starving, journal(true, &[]), Ending::Shutdown),
        (&idle, JournalEnd::default(), Ending::Unknown),
    ] {
        assert_eq!(judged(record, &journal).ending, ending, "{journal:?}");
    }
}

#[test]
fn a_flapping_link_neither_grows_the_record_nor_pushes_out_a_lasting_trouble() {
    let mut record = Record::default();
    let state = HostState::default();
    for secs in 0..100 {
        let down = (secs % 2 == 0).then_some(Trouble::LinkDown(link(1)));
        record.note(&down.into_iter().chain([Trouble::PmxcfsHangs]).collect(), &state, secs);
    }
    assert_eq!(
        (record.spells.len(), &record.spells[0].trouble),
        (MOST_SPELLS, &Trouble::PmxcfsHangs)
    );
}

/// A boot that had no link and no quorum at second 1000, and was a member without n2 at second 1010.
fn started() -> Record {
    let mut record = Record::first(String::new());
    let state = HostState::default();
    record.note(&[Trouble::LinkDown(link(0)), Trouble::NoQuorum].into(), &state, 1000);
    record.note(&[Trouble::NodeMissing("n2".to_owned())].into(), &state, 1010);
    record
}

#[test]
fn a_crash_soon_after_the_boot_leaves_out_the_start_and_has_the_last_sign_of_life() {
    let mut record = started();
    let state = HostState::default();
    record.note(&BTreeSet::new(), &state, 1020);
    let boot = judged(&record, &journal(false, &[]));
    assert_eq!((boot.timeline, boot.cause), (vec!["1070  its last sign of life".to_owned()], None));

    record.note(&[Trouble::LinkDown(link(0))].into(), &state, 1030);
    record.note(&BTreeSet::new(), &state, 1080);
    let expected = ["1030  link 0 lost all other nodes, until 1080", "1080  its last sign of life"];
    assert_eq!(judged(&record, &journal(false, &[])).timeline, expected);
}

#[test]
fn what_never_came_up_after_the_boot_is_not_called_lost() {
    let timeline = judged(&started(), &journal(false, &[])).timeline;
    assert_eq!(timeline[0], "1010  n2 was missing from the start");
}

#[test]
fn the_stored_form_stays_readable() {
    let stored = r#"{"bootId":"b","before":{"ending":"watchdog","atSecs":9,"at":"t","timeline":["l"],"cause":"noQuorum"},"links":1,"spells":[{"trouble":{"linkDown":0},"sinceSecs":1,"untilSecs":null,"hadWatchdog":true}]}"#;
    let record: Record = serde_json::from_str(stored).unwrap();
    assert_eq!(serde_json::to_string(&record).unwrap(), stored);
}
