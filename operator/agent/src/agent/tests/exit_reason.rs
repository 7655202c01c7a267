//! Finding out why corosync is not running.

use pvecm_core::node::boot_check::Idle;
use pvecm_core::reason::Reason;

use super::*;
use crate::components::status::conditions::{ConditionUpdate, of_member};

#[test]
fn looks_up_the_reason_once_per_exit_and_reports_it_in_conditions() {
    let fake = FakeHost::member("totem {\n  config_version: 6\n}\n");
    let mut agent = agent_on(&fake, "n1", empty_ledger());
    let outrun = Idle::Outrun { theirs: 8, mine: 6 };
    fake.world().idle = Some(outrun.clone());
    let mut look = |runs: bool| {
        fake.world().corosync_runs = runs;
        agent.observe().unwrap();
        (agent.env.state.idle.clone(), fake.world().asked_why_idle)
    };
    assert_eq!(look(true), (None, 0));
    assert_eq!(look(false), (Some(outrun.clone()), 1));
    assert_eq!(look(false), (Some(outrun.clone()), 1), "no process is started while idle");
    assert_eq!(look(true), (None, 1));
    assert_eq!(look(false), (Some(outrun), 2));
    let conditions = of_member(&agent.env.state, &[], &[]);
    let of = |wanted: &str| conditions.iter().find(|condition| condition.kind == wanted).unwrap();
    for kind in [kind::READY, kind::QUORATE] {
        let ConditionUpdate { is_true, reason, message, .. } = of(kind);
        assert!(!is_true && *reason == Reason::Outrun, "{reason}");
        assert!(message.contains("version 6"), "{message}");
    }
    assert!(of(kind::LINKS_HEALTHY).is_true);
}

/// A corosync that boots with an outdated file exits within a second, faster than the agent
/// polls.
#[tokio::test(start_paused = true)]
async fn retries_the_journal_a_limited_number_of_times() {
    let fake = FakeHost::member("totem {\n  config_version: 6\n}\n");
    let mut agent = agent_on(&fake, "n1", empty_ledger());
    fake.world().corosync_runs = false;
    for second in 0..600 {
        agent.observe().unwrap();
        assert!(
            second > 4 || fake.world().asked_why_idle == 1,
            "the journal is searched on every poll"
        );
        tokio::time::advance(Duration::from_secs(1)).await;
    }
    assert_eq!(fake.world().asked_why_idle, 5);
    fake.world().idle = Some(Idle::Outrun { theirs: 8, mine: 6 });
    let mut look = |runs: bool| {
        fake.world().corosync_runs = runs;
        agent.observe().unwrap();
        agent.env.state.idle.is_some()
    };
    assert!(!look(false) && !look(true) && look(false));
}
