//! Tests of the boot check's decisions.

use super::*;

const ALL: [(u32, &str); 4] = [(1, "n1"), (2, "n2"), (3, "n3"), (4, "n4")];

fn text_of(cluster: &str, version: u64, nodes: &[(u32, &str)]) -> String {
    let node = |(id, name): &(u32, &str)| {
        format!(
            "  node {{\n    name: {name}\n    nodeid: {id}\n    ring0_addr: 10.0.0.{id}\n  }}\n"
        )
    };
    format!(
        "totem {{\n  version: 2\n  cluster_name: {cluster}\n  config_version: \
         {version}\n}}\nnodelist {{\n{}}}\nquorum {{\n  provider: corosync_votequorum\n}}\n",
        nodes.iter().map(node).collect::<String>()
    )
}

fn text(version: u64, nodes: &[(u32, &str)]) -> String {
    text_of("prod", version, nodes)
}

fn said(weight: Weight, text: String) -> Said {
    Said { by: "n1".to_owned(), text, weight }
}

/// The configuration of n3: version 5, with all four nodes.
fn own() -> Own {
    Own::read([text(5, &ALL).as_bytes()], "n3").unwrap()
}

fn held(version: u64) -> Held {
    Held { version: ConfigVersion(version), because: "as before".to_owned() }
}

fn is_held(verdict: &Verdict) -> bool {
    matches!(verdict, Verdict::Hold(_))
}

/// A recovery that removed n3 was rolled back on the local disks while no node had quorum. If the
/// older file in /etc/pve kept n3 from starting, the cluster would never regain quorum.
#[test]
fn a_peer_without_quorum_reports_its_newer_file() {
    let files = || (text(6, &ALL[..2]), Some(text(7, &ALL)));
    let by = |weight, files| Said::by_node("n1".to_owned(), weight, files).text;
    assert_eq!(by(Weight::Alone, files()), text(7, &ALL));
    assert_eq!(
        by(Weight::Quorate, files()),
        text(6, &ALL[..2]),
        "with quorum, a newer file on disk is a manual edit"
    );
    let older = (text(6, &ALL), Some(text(5, &ALL[..2])));
    assert_eq!(by(Weight::Alone, older), text(6, &ALL));
    assert_eq!(by(Weight::Alone, (text(6, &ALL), None)), text(6, &ALL));
}

const WEIGHTS: [Weight; 3] = [Weight::Quorate, Weight::Change, Weight::Alone];

/// After a power cut no peer is up yet, and all hosts would wait for each other.
#[test]
fn starts_when_no_peer_answers() {
    assert_eq!(own().decide(&[], None), Verdict::Start);
}

/// Two removed hosts that boot together have two of three votes in their old file, and would form a
/// second cluster.
#[test]
fn blocks_a_host_that_a_newer_version_does_not_list() {
    for weight in WEIGHTS {
        let verdict = own().decide(&[said(weight, text(6, &ALL[..2]))], None);
        let Verdict::Hold(held) = verdict else { panic!("{weight:?}: {verdict:?}") };
        assert_eq!(held.version, ConfigVersion(6));
        assert!(held.because.contains("does not list n3 as node 3"), "{}", held.because);
    }
}

/// With the outdated file, the host's corosync would exit and the cluster would lack its votes.
#[test]
fn a_member_installs_a_newer_version_that_lists_it() {
    for weight in WEIGHTS {
        let new = said(weight, text(9, &ALL[1..3]));
        let verdict = own().decide(std::slice::from_ref(&new), None);
        assert_eq!(verdict, Verdict::Refresh(new));
    }
}

#[test]
fn ignores_versions_that_are_not_newer() {
    for version in [4, 5] {
        for nodes in [&ALL[..], &ALL[..2]] {
            let old = said(Weight::Quorate, text(version, nodes));
            assert_eq!(own().decide(&[old], None), Verdict::Start);
        }
    }
    let newest = Own::read([text(5, &ALL), text(7, &ALL)].iter().map(String::as_bytes), "n3");
    let said = said(Weight::Quorate, text(6, &ALL[..2]));
    assert_eq!(newest.unwrap().decide(&[said], None), Verdict::Start, "the newest copy counts");
}

/// A file from another cluster at a peer's address must not keep a healthy member from starting.
#[test]
fn only_a_file_of_the_same_cluster_counts() {
    let recreated = text(9, &[(7, "n7")]);
    let reinstalled = text(9, &[(1, "other")]);
    for foreign in
        [text_of("lab", 9, &ALL), recreated, reinstalled, "torn {".to_owned(), String::new()]
    {
        let verdict = own().decide(&[said(Weight::Quorate, foreign.clone())], None);
        assert_eq!(verdict, Verdict::Start, "{foreign}");
    }
}

/// A machine that was removed and added again with a new node ID must not start with its old ID.
#[test]
fn the_same_name_with_another_id_is_another_node() {
    let again = text(9, &[(1, "n1"), (2, "n2"), (5, "n3")]);
    assert!(is_held(&own().decide(&[said(Weight::Quorate, again)], None)));
}

/// The file of a node that is no longer a member must not keep the others from starting.
#[test]
fn a_quorate_peer_overrides_a_peer_without_quorum() {
    let alone = said(Weight::Alone, text(9, &ALL[..2]));
    let member = said(Weight::Quorate, text(6, &ALL));
    assert!(is_held(&own().decide(std::slice::from_ref(&alone), None)));
    assert_eq!(own().decide(&[alone, member.clone()], None), Verdict::Refresh(member));
}

#[test]
fn the_newest_answer_counts_unless_two_files_share_its_version() {
    let removed = text(7, &ALL[..2]);
    let listed = text(6, &ALL);
    let answers = [said(Weight::Change, listed.clone()), said(Weight::Quorate, removed.clone())];
    assert!(is_held(&own().decide(&answers, None)));
    let same = [said(Weight::Change, listed.clone()), said(Weight::Quorate, text(6, &ALL[1..]))];
    assert_eq!(own().decide(&same, None), Verdict::Start);
    let either = [said(Weight::Change, text(6, &ALL[..2])), said(Weight::Quorate, listed)];
    assert_eq!(own().decide(&either, None), Verdict::Start, "conflicting answers do not block");
}

/// Removed hosts whose start was blocked must not form a cluster with each other when they reboot
/// while no member is reachable.
#[test]
fn a_block_stays_until_a_quorate_or_newer_answer_lifts_it() {
    let before = held(6);
    let decide = |answers: &[Said]| own().decide(answers, Some(&before));
    assert_eq!(decide(&[]), Verdict::Hold(before.clone()));
    assert!(is_held(&decide(&[said(Weight::Alone, text(5, &ALL))])), "that peer is blocked too");
    assert!(is_held(&decide(&[said(Weight::Change, text(5, &ALL))])));
    assert_eq!(decide(&[said(Weight::Quorate, text(5, &ALL))]), Verdict::Start);
    let back = said(Weight::Quorate, text(7, &ALL));
    assert_eq!(decide(std::slice::from_ref(&back)), Verdict::Refresh(back));
}

#[test]
fn one_answer_from_a_quorate_member_is_enough() {
    let own = own();
    let newer = text(6, &ALL);
    assert!(own.is_settled_by(&said(Weight::Quorate, newer.clone())));
    assert!(!own.is_settled_by(&said(Weight::Alone, newer.clone())));
    assert!(!own.is_settled_by(&said(Weight::Change, newer)));
    assert!(!own.is_settled_by(&said(Weight::Quorate, text_of("lab", 6, &ALL))));
}

#[test]
fn skips_a_file_that_is_invalid_or_does_not_list_this_host() {
    assert_eq!(Own::read([b"torn {".as_slice()], "n3"), None);
    assert_eq!(Own::read([text(5, &ALL).as_bytes()], "n9"), None);
    assert_eq!(Own::read(std::iter::empty(), "n3"), None);
}

#[test]
fn every_other_node_is_a_peer() {
    let names: Vec<String> = own().peers().iter().map(|peer| peer.name.to_string()).collect();
    assert_eq!(names, ["n1", "n2", "n4"]);
    assert_eq!(own().peers()[1].addresses, ["10.0.0.2"]);
}

#[test]
fn only_the_last_run_in_the_journal_gives_the_exit_reason() {
    let begin = "  [MAIN  ] Corosync Cluster Engine  starting up\n";
    let end = "  [CMAP  ] Received config version (8) is different than my config version (6)! \
               Exiting\n\x20 [MAIN  ] Corosync Cluster Engine exiting normally\n";
    let outrun = |text: String| outrun(&text);
    assert_eq!(outrun(format!("{begin}{end}")), Some(Idle::Outrun { theirs: 8, mine: 6 }));
    assert_eq!(
        outrun(format!("{begin}{end}{begin}")),
        None,
        "restarted, and then stopped manually"
    );
    assert_eq!(outrun(begin.to_owned()), None);
    let sentence = Idle::Outrun { theirs: 8, mine: 6 }.sentence();
    assert!(sentence.contains("version 6") && sentence.contains("run version 8"), "{sentence}");
}
