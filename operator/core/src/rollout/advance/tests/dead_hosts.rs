//! How a change ends when a host is declared dead.

use super::*;

/// This applies with or without approval and at any stage, because the plan's safety checks
/// (guards) run only before the first stage.
#[test]
fn the_removal_of_a_dead_host_ends_if_it_reconnects_or_is_no_longer_declared_dead() {
    let gone = Tombstone {
        name: "n3".parse().unwrap(),
        node_id: NodeId::try_from(3).unwrap(),
        machine_id: None,
        keeps_key: Some(0),
        lives_alone: false,
    };
    let drops = |released: u32| {
        let mut change = change(released);
        change.stages[1].actions = [(host("n1"), vec![Action::Bury(gone.clone())])].into();
        change.stages.iter_mut().for_each(|stage| _ = stage.group.remove(&gone.node_id));
        change
    };
    let dead = |version: u64, stage: Option<u32>| {
        let mut hosts = hosts(version, stage.map(|stage| applied(stage, StageResult::Confirmed)));
        let view = hosts.get_mut(&host("n3")).unwrap();
        view.hostname = "n3".to_owned();
        view.connected = false;
        view.absence = Some(Absence { is_dead: true, because: "off".to_owned() });
        hosts
    };
    for (released, version, stage) in [(0, 4, None), (1, 5, Some(1))] {
        let mut hosts = dead(version, stage);
        let next = at(&drops(released), &hosts);
        assert!(!matches!(next, Next::Finish(..)), "{released}: {next:?}");
        hosts.get_mut(&host("n3")).unwrap().connected = true;
        let reconnected = at(&drops(released), &hosts);
        assert_eq!(reconnected, superseded(SupersededBy::DeadNodeSeen), "{released}");
        let mut hosts = dead(version, stage);
        hosts.get_mut(&host("n3")).unwrap().absence = None;
        let back = at(&drops(released), &hosts);
        assert_eq!(back, superseded(SupersededBy::DeclarationWithdrawn), "{released}");
    }
}

/// An administrator has declared n3 dead or away.
fn without_n3(is_dead: bool, mut hosts: Hosts) -> Hosts {
    let view = hosts.get_mut(&host("n3")).unwrap();
    view.connected = false;
    view.applied = Some(applied(1, StageResult::Acting));
    view.absence = Some(Absence { is_dead, because: "PDU port 7 off".to_owned() });
    hosts
}

/// corosync crashed on n3 after the stage was confirmed, and then n3 lost power.
#[test]
fn a_change_does_not_wait_for_the_state_of_an_absent_host_that_has_confirmed() {
    for is_dead in [true, false] {
        let mut hosts = without_n3(is_dead, hosts(5, applied(1, StageResult::Confirmed)));
        let view = hosts.get_mut(&host("n3")).unwrap();
        (view.applied, view.running_version) = (Some(applied(1, StageResult::Confirmed)), None);
        let message = ends(&at(&change(1), &hosts), Outcome::Superseded);
        assert!(message.contains("PDU port 7 off"), "{message}");
        hosts.get_mut(&host("n3")).unwrap().absence = None;
        waits_for(&at(&change(1), &hosts), "corosync on n3");
    }
}

/// Otherwise a change that waits for approval and needs a dead host would block the recovery of
/// quorum.
#[test]
fn a_change_that_waits_for_approval_ends_when_one_of_its_hosts_is_dead() {
    let asks = |hosts: &Hosts| {
        let need = Some(Need::Always);
        let around = AdvanceContext { need, ..usual(hosts) };
        advance(&change(0), around)
    };
    let mut hosts = hosts(4, None);
    hosts.get_mut(&host("n3")).unwrap().connected = false;
    assert!(matches!(asks(&hosts), Next::Ask(_)));
    hosts.get_mut(&host("n3")).unwrap().absence =
        Some(Absence { is_dead: true, because: "burnt".to_owned() });
    ends(&asks(&hosts), Outcome::Superseded);
}

/// The removal of dead node n3 waits for approval when n2 dies too. No stage of it involves a dead
/// host, so it would block the recovery forever.
#[test]
fn a_change_that_has_not_begun_ends_when_quorum_is_lost_with_dead_machines() {
    let mut all = hosts(4, None);
    for view in all.values_mut() {
        view.quorate = false;
    }
    let mut removes = change(0);
    for stage in &mut removes.stages {
        stage.group.retain(|_, name| *name != host("n3"));
    }
    let asks = |change: &OpenChange, hosts: &Hosts| {
        let need = Some(Need::Always);
        advance(change, AdvanceContext { need, ..usual(hosts) })
    };
    assert!(matches!(asks(&removes, &all), Next::Ask(_)), "no host is dead");
    let n3 = all.get_mut(&host("n3")).unwrap();
    (n3.connected, n3.absence) =
        (false, Some(Absence { is_dead: true, because: "burnt".to_owned() }));
    ends(&asks(&removes, &all), Outcome::Superseded);
    removes.approved = true;
    ends(&asks(&removes, &all), Outcome::Superseded);
    removes.stages[0].risk = Risk::Recovery;
    assert!(!matches!(asks(&removes, &all), Next::Finish(..)), "that is what is needed");
}

/// Otherwise a host that dies during a change would block all later changes, including its own
/// removal.
#[test]
fn a_stage_in_which_a_host_died_ends_when_the_others_are_through() {
    for (is_dead, state) in [(true, "dead"), (false, "away")] {
        let through = without_n3(is_dead, hosts(5, applied(1, StageResult::Confirmed)));
        let why = ends(&at(&change(1), &through), Outcome::Superseded);
        assert_eq!(
            why,
            format!("stage 1 of 2: n3 was declared {state} meanwhile (PDU port 7 off)")
        );
        let working = without_n3(is_dead, hosts(4, applied(1, StageResult::Acting)));
        waits_for(&at(&change(1), &working), "n1 is applying the stage");
        let mut silent = through;
        silent.get_mut(&host("n3")).unwrap().absence = None;
        waits_for(&at(&change(1), &silent), "the agent on n3 is not connected");
    }
}

#[test]
fn a_stage_that_needs_a_host_which_died_before_is_not_begun() {
    let mut hosts = without_n3(true, hosts(4, None));
    hosts.get_mut(&host("n3")).unwrap().applied = None;
    ends(&at(&change(0), &hosts), Outcome::Superseded);
}

/// Two of three hosts die during a stage. The third agent would wait for their agreement on the
/// stage, and the quorum recovery would wait for the third.
#[test]
fn a_stage_whose_majority_died_has_failed() {
    let mut hosts = without_n3(true, hosts(4, applied(1, StageResult::Acting)));
    waits_for(&at(&change(1), &hosts), "n1 is applying the stage");
    let mut without_quorum = hosts.clone();
    for view in without_quorum.values_mut() {
        view.quorate = false;
    }
    ends(&at(&change(1), &without_quorum), Outcome::Failed);
    // n1 has enough corosync votes to keep quorum alone.
    hosts.insert(host("n2"), hosts[&host("n3")].clone());
    let why = ends(&at(&change(1), &hosts), Outcome::Failed);
    assert!(why.ends_with("(PDU port 7 off), and the others are too few to decide"), "{why}");
    let open = change(1);
    let aborted = |ending| given_up(&open, &hosts, ending).cloned().collect::<Vec<_>>();
    assert_eq!(
        aborted(Outcome::Failed),
        ["n1", "n2", "n3"].map(host),
        "only the operator can end their stage"
    );
    assert_eq!(aborted(Outcome::Superseded), ["n2", "n3"].map(host));
    for name in ["n2", "n3"] {
        hosts.get_mut(&host(name)).unwrap().absence.as_mut().unwrap().is_dead = false;
    }
    waits_for(&at(&change(1), &hosts), "n1 is applying the stage");
}
