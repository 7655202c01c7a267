use super::*;
use crate::cfs::Setup;
use crate::store::{Store, fresh};

const N1: Member = Member { node: 1, pid: 10 };
const N2: Member = Member { node: 2, pid: 20 };

fn member(dir: &tempfile::TempDir) -> Cfs {
    let store = Store::lock(&dir.path().join("config.db"), false).unwrap();
    let corosync_conf = dir.path().join(CONF);
    let address = [10, 0, 0, 1].into();
    let setup = Setup { host: "n1".into(), address, corosync_conf, store, is_forced_local: false };
    Cfs::new(setup, fresh(None), true)
}

fn receive(cfs: &Cfs, from: Member, message: &Message) {
    for bytes in message.pieces(1).unwrap() {
        cfs.handle(Event::Piece { from, bytes });
    }
}

fn mkdir(path: &str) -> Message {
    Message::Op { ticket: 1, time: 5, op: Op::Mkdir { path: path.into() } }
}

#[test]
fn operations_are_not_applied_during_a_merge() {
    let dir = tempfile::tempdir().unwrap();
    let cfs = member(&dir);
    let state =
        Message::State { view: vec![N1, N2], standing: Standing::of(&fresh(None)).unwrap() };
    cfs.handle(Event::View(vec![N1, N2]));
    receive(&cfs, N1, &state);
    receive(&cfs, N2, &mkdir("early"));
    assert!(cfs.attributes("early").is_err());
    receive(&cfs, N2, &state);
    receive(&cfs, N2, &mkdir("late"));
    assert!(cfs.attributes("late").is_ok());
    cfs.handle(Event::View(vec![N1]));
    receive(&cfs, N1, &mkdir("later"));
    assert!(cfs.attributes("later").is_err());
}

/// The other members send no state if corosync was interrupted too briefly for them to be notified.
#[test]
fn a_merge_request_makes_members_of_that_view_resend_their_state() {
    let dir = tempfile::tempdir().unwrap();
    let cfs = member(&dir);
    let view = vec![N1, N2];
    let state =
        Message::State { view: view.clone(), standing: Standing::of(&fresh(None)).unwrap() };
    cfs.handle(Event::View(view.clone()));
    receive(&cfs, N1, &state);
    receive(&cfs, N2, &state);
    assert!(cfs.state().link.as_ref().unwrap().merge.synced());
    let ask = |view| cfs.deliver(&mut cfs.state(), N2, Message::Again { view });
    assert_eq!(ask(vec![N2]), None, "meant for other members");
    assert!(cfs.state().link.as_ref().unwrap().merge.synced());
    assert_eq!(ask(view), Some(state));
    assert!(!cfs.state().link.as_ref().unwrap().merge.synced());
}

#[test]
fn adopts_the_leaders_tree_and_writes_its_corosync_conf() {
    let dir = tempfile::tempdir().unwrap();
    let cfs = member(&dir);
    let config = b"config_version: 3".to_vec();
    let mut newer = fresh(Some(config.clone()));
    newer.version = 9;
    let state =
        |tree: &Tree| Message::State { view: vec![N1, N2], standing: Standing::of(tree).unwrap() };
    cfs.handle(Event::View(vec![N1, N2]));
    receive(&cfs, N1, &state(&fresh(None)));
    receive(&cfs, N2, &state(&newer));
    receive(&cfs, N1, &Message::Tree(fresh(None)));
    assert!(cfs.attributes(CONF).is_err());
    receive(&cfs, N2, &Message::Tree(newer.clone()));
    assert_eq!(cfs.state().tree, newer);
    assert_eq!(std::fs::read(dir.path().join(CONF)).unwrap(), config);
    assert_eq!(cfs.setup.store.load().unwrap(), Some(newer));
}

/// The tests cannot reach corosync, so the query always reports no quorum.
#[test]
fn quorum_is_queried_again_after_a_membership_change() {
    let dir = tempfile::tempdir().unwrap();
    let cfs = member(&dir);
    if let Some(link) = cfs.state().link.as_mut() {
        (link.quorum, link.me) = (true, Some(N1));
    }
    cfs.handle(Event::View(vec![N1]));
    assert!(cfs.state().writable(), "quorum is queried only after the votes were counted");
    let standing = Standing::of(&fresh(None)).unwrap();
    receive(&cfs, N1, &Message::State { view: vec![N1], standing });
    assert!(!cfs.state().writable());
    assert_eq!(cfs.submit(&Op::Mkdir { path: "a".into() }), Err(Errno::EACCES));
}
