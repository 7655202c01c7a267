//! Follows the advice in the help texts of the reasons that only the agent raises.

use super::*;

/// Observes the host again, and returns the reason of a condition.
async fn reason_of(agent: &mut Agent, kind: &str) -> String {
    // Some faults are reported only once they have lasted.
    for _ in 0..3 {
        tokio::time::advance(Duration::from_secs(10)).await;
        step(agent);
    }
    condition(agent, kind).unwrap().reason
}

#[tokio::test(start_paused = true)]
async fn a_member_is_ready_once_pmxcfs_runs_again() {
    let (fake, mut agent) = member(TEXT);
    fake.world().pmxcfs_runs = false;
    assert_eq!(reason_of(&mut agent, kind::READY).await, "NotReady");
    fake.world().pmxcfs_runs = true;
    assert_eq!(reason_of(&mut agent, kind::READY).await, "AsWanted");
}

#[tokio::test(start_paused = true)]
async fn links_are_healthy_once_they_connect_again() {
    let (fake, mut agent) = member(TEXT);
    fake.world().links.insert((node(3), link(1)), false);
    assert_eq!(reason_of(&mut agent, kind::LINKS_HEALTHY).await, "LinkFaults");
    fake.world().links.insert((node(3), link(1)), true);
    assert_eq!(reason_of(&mut agent, kind::LINKS_HEALTHY).await, "AsWanted");
}

/// The hung loop has not seen a change, but must still replace the watchdog's report.
#[test]
fn a_host_is_ready_once_its_loop_runs_again() {
    let (_fake, mut agent) = member(TEXT);
    let (out, published) = watch::channel(None);
    let ready = || {
        let conditions = published.borrow().clone().map(|it: PveHostStatus| it.conditions).unwrap();
        conditions.into_iter().find(|condition| condition.type_ == kind::READY).unwrap().reason
    };
    step(&mut agent);
    agent.report(&out, None);
    out.send_if_modified(|status| status.as_mut().is_some_and(crate::base::watchdog::not_ready));
    assert_eq!(ready(), "DoesNotAnswer");
    step(&mut agent);
    agent.report(&out, None);
    assert_eq!(ready(), "AsWanted");
}
