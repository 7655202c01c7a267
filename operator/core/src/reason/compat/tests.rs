//! The sentences are those of the release `071cf263`. Never edit one.

use super::*;

fn commands(steps: &[Step]) -> Vec<Means> {
    steps.iter().map(|step| step.means.clone()).filter(|means| *means != Means::Manual).collect()
}

#[test]
fn the_advice_of_a_released_agent_keeps_its_commands_and_its_precondition() {
    let cases: [(&str, &[&str], Option<Precondition>); 6] = [
        (
            "run `kubectl pvecm maintenance begin n2`, and reboot it",
            &["maintenance begin n2"],
            None,
        ),
        (
            "finish it with `kubectl pvecm retry prod -n pve`, or undo it with `kubectl pvecm node \
             rename b1 n3 --in prod -n pve`",
            &["retry prod -n pve", "node rename b1 n3 --in prod -n pve"],
            None,
        ),
        (
            "first bring quorum back. Then add a second link on another network: `kubectl pvecm \
             link add NETWORK -n pve`",
            &["link add NETWORK -n pve"],
            Some(Precondition::Quorum),
        ),
        (
            "first make the disk of n3 writable again. Then run `systemctl start corosync` on n3",
            &[],
            Some(Precondition::WritableDisk("n3".to_owned())),
        ),
        (
            "wait while the running change makes progress, because it may have caused this. \
             Otherwise run `corosync-cfgtool -R` on n1",
            &[],
            Some(Precondition::NoRunningChange),
        ),
        ("a sentence that was cut in `kubectl pvecm re", &[], None),
    ];
    for (next, expected, precondition) in cases {
        let steps = steps(next);
        assert_eq!(commands(&steps), expected.iter().map(Means::command).collect::<Vec<_>>());
        assert_eq!(steps[0].preconditions, Vec::from_iter(precondition), "{next}");
    }
    let next =
        "switch it on. If it is gone for good: `kubectl pvecm host dead n3 --because \"...\"`";
    assert_eq!(Step::sentence(&steps(next)), next);
    assert_eq!(steps(""), []);
}

#[test]
fn the_facts_in_released_messages_are_recognised() {
    let other = "n2 did not see n3 on link 1";
    assert!(is_ceph_objection("Ceph cannot do without osd 1, 2 of n2: 12 PGs are degraded"));
    assert!(counts_outages("the link keeps going down, 4 times so far"));
    assert!(reports_unfit_path("n1: link 1: the path to n2 is unfit for corosync: it loses 9 %"));
    assert!(reports_late_host("n3 was not prepared in time"));
    assert!(is_refusal("the plan is refused: the plan has no stages"));
    assert!(blames_ip_version("it is in an IP family that `ip_version` or the transport excludes"));
    let all =
        [is_ceph_objection, counts_outages, reports_unfit_path, reports_late_host, is_refusal];
    assert!(!all.iter().any(|recognises| recognises(other)) && !blames_ip_version(other));

    let postponed = "n4 did not join; the rollback waits, because quorum depends on the joining \
                     host. Bring the missing members back, or declare them dead";
    assert_eq!(postponed_cause(postponed), Some("n4 did not join"));
    assert_eq!(time_of_reboot("n1 was reset by the HA watchdog at 14:02"), Some("14:02"));
    let entries =
        [TimelineEntry::event("14:01:02", "it lost quorum"), TimelineEntry::remark("Why.")];
    assert_eq!(timeline("14:01:02  it lost quorum\nWhy.".lines()), entries);
    let refusal = "the gateway 10.0.0.1 is not in the network of 10.6.0.1/24; set \
                   `spec.management.gateway`";
    assert_eq!(around_gateway_edit(refusal).map(|(_, after)| after), Some(""));
}

#[test]
fn only_the_readers_own_namespace_is_left_out() {
    let text = "`kubectl pvecm approve prod-7 -n pve`, or `kubectl pvecm status -n pve-2`";
    let expected = "`kubectl pvecm approve prod-7`, or `kubectl pvecm status -n pve-2`";
    assert_eq!(without_namespace("pve", text), expected);
    assert_eq!(without_namespace("pve", "`kubectl get pods -n pve`"), "`kubectl get pods -n pve`");
}

#[test]
fn a_stored_command_gets_the_readers_program_once() {
    use crate::reason::Program;
    use crate::reason::compat::for_reader;

    let stored = "`kubectl pvecm repair`, `kubectl get pvehosts`, `pvecm-agent files log 100`, \
                  `pvecm-server status`, `pvecm-server logins`, `apt purge pvecm-server` with kubectl";
    let on_node = "`pvecmctl repair`, `pvecmctl kubectl get pvehosts`, `pvecmctl files log 100`, \
                   `pvecmctl server status`, `pvecmctl logins`, `apt purge pvecm-server` with kubectl";
    assert_eq!(for_reader(Program::Plugin, stored), stored);
    assert_eq!(for_reader(Program::Front, stored), on_node);
    assert_eq!(for_reader(Program::Front, on_node), on_node);
}

#[test]
fn a_quote_in_a_sentence_stays() {
    let quote = "sh: kubectl pvecm plan -n pve: not found; pvecm-agent doctor failed";
    let stored = format!("{quote}; run `kubectl pvecm retry -n pve`, since {quote}");
    let shown = for_reader(Program::Front, &without_namespace("pve", &stored));
    assert_eq!(shown, format!("{quote}; run `pvecmctl retry`, since {quote}"));
}
