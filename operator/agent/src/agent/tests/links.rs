//! Rating links, and diagnosing those that are down.

use pvecm_core::net::link_quality::{Measured, Pings};
use pvecm_crds::host::LinkClass as ApiLinkClass;

use super::*;
use crate::ports::{Reach, Source};

const SAMPLE_INTERVAL: Duration = Duration::from_secs(10);
const PATIENCE: Duration = Duration::from_secs(10);
const AGAIN: Duration = Duration::from_secs(60);

async fn look(agent: &mut Agent, later: Duration) -> Vec<HostLinkFault> {
    tokio::time::advance(later).await;
    agent.observe().unwrap();
    agent.step().unwrap();
    // The second step collects a diagnosis.
    agent.step().unwrap();
    agent.monitors.link_faults(&agent.env)
}

#[tokio::test(start_paused = true)]
async fn notices_a_link_coming_up_between_polls() {
    let (fake, mut agent) = member(TEXT);
    let at = (node(3), link(1));
    fake.world().links.insert(at, false);
    agent.observe().unwrap();
    agent.env.state.corosync.as_mut().unwrap().members.insert(node(3));
    let is_noticed = async || tokio::time::timeout(BUSY, links_connected(&agent.env)).await.is_ok();
    assert!(!is_noticed().await);
    fake.world().links.insert(at, true);
    assert!(is_noticed().await);
}

/// Adds a hundred pings on link 1 to n3, of which `lost` get no reply.
fn ping(fake: &FakeHost, lost: u64) {
    let mut world = fake.world();
    let pings = world.pings.entry((node(3), link(1))).or_insert(Pings {
        average_us: 100,
        samples: 100,
        ..Pings::default()
    });
    pings.sent += 100;
    pings.answered += 100 - lost;
}

fn fault(class: ApiLinkClass) -> HostLinkFault {
    HostLinkFault { link: 1, node_id: 3, class, flaps: false, message: None }
}

fn lossy() -> HostLinkFault {
    let message = Some("packet loss is 5% (15 of 300), above the limit of 1%".to_owned());
    HostLinkFault { message, ..fault(ApiLinkClass::Lossy) }
}

#[tokio::test(start_paused = true)]
async fn reports_packet_loss_and_clears_it_within_a_minute() {
    let (fake, mut agent) = member(TEXT);
    ping(&fake, 0);
    assert_eq!(look(&mut agent, Duration::ZERO).await, []);
    ping(&fake, 0);
    assert_eq!(look(&mut agent, SAMPLE_INTERVAL).await, []);
    assert!(fake.world().asked.is_empty(), "nothing is sent before a ping is lost");
    for lost in [5, 5] {
        ping(&fake, lost);
        assert_eq!(look(&mut agent, SAMPLE_INTERVAL).await, []);
    }
    ping(&fake, 5);
    assert_eq!(look(&mut agent, SAMPLE_INTERVAL / 2).await, [], "the next sample is not due yet");
    assert_eq!(look(&mut agent, SAMPLE_INTERVAL).await, [lossy()]);
    fake.world().asked.clear();
    for _ in 0..3 {
        ping(&fake, 0);
        assert_eq!(look(&mut agent, SAMPLE_INTERVAL).await, [lossy()]);
    }
    ping(&fake, 0);
    assert_eq!(look(&mut agent, SAMPLE_INTERVAL).await, []);
    assert!(fake.world().asked.is_empty(), "nothing is sent while idle");
}

#[tokio::test(start_paused = true)]
async fn heavy_loss_is_measured_after_one_lost_ping_or_when_corosync_hangs() {
    for hangs in [false, true] {
        let (fake, mut agent) = member(TEXT);
        ping(&fake, 0);
        assert_eq!(look(&mut agent, Duration::ZERO).await, []);
        let measured = Measured { sent: 140, round_trips_us: vec![100; 119], large: None };
        fake.world().measured.insert("10.1.0.3".parse().unwrap(), Reach::Ping(measured));
        if hangs {
            fake.world().inject(Fault::Hangs(Source::Corosync));
        } else {
            ping(&fake, 1);
        }
        let message = Some("packet loss is 15% (21 of 140), above the limit of 1%".to_owned());
        let expected = [HostLinkFault { message, ..lossy() }];
        assert_eq!(look(&mut agent, SAMPLE_INTERVAL).await, expected);
        assert_eq!(look(&mut agent, SAMPLE_INTERVAL).await, expected);
        fake.world().measured.clear();
        assert_eq!(look(&mut agent, SAMPLE_INTERVAL).await, []);
    }
}

#[tokio::test(start_paused = true)]
async fn a_newly_lossy_path_has_the_other_paths_of_its_link_measured() {
    for (addresses, expected) in [
        (&["10.1.0.3", "10.1.0.2", "10.0.0.2"][..], &[(1, 2), (1, 3)][..]),
        (&["10.1.0.3"], &[(1, 3)]),
        (&["10.1.0.2"], &[]),
    ] {
        let (fake, mut agent) = member(TEXT);
        ping(&fake, 0);
        assert_eq!(look(&mut agent, Duration::ZERO).await, []);
        for address in addresses {
            let measured = Measured { sent: 140, round_trips_us: vec![100; 126], large: None };
            fake.world().measured.insert(address.parse().unwrap(), Reach::Ping(measured));
        }
        ping(&fake, 1);
        let faults = look(&mut agent, SAMPLE_INTERVAL).await;
        let paths: Vec<_> = faults.iter().map(|fault| (fault.link, fault.node_id)).collect();
        assert_eq!(paths, expected);
        fake.world().asked.clear();
        look(&mut agent, SAMPLE_INTERVAL).await;
        assert_eq!(fake.world().asked.len(), 2 * expected.len(), "only lossy paths are repeated");
    }
}

#[tokio::test(start_paused = true)]
async fn a_restarted_agent_resumes_published_faults_except_broken() {
    let (fake, mut agent) = member(TEXT);
    let broken = HostLinkFault { link: 0, ..fault(ApiLinkClass::Broken) };
    let slow = HostLinkFault {
        message: Some("answers take long".to_owned()),
        ..fault(ApiLinkClass::Slow)
    };
    published_before(&mut agent, vec![slow.clone(), broken]);
    assert_eq!(look(&mut agent, Duration::ZERO).await, [slow]);
    fake.world().links.insert((node(3), link(1)), false);
    assert_eq!(look(&mut agent, Duration::ZERO).await, [fault(ApiLinkClass::Broken)]);
}

#[tokio::test(start_paused = true)]
async fn suggests_a_firewall_rule_while_a_link_to_a_reachable_peer_is_down() {
    let (fake, mut agent) = member(TEXT);
    fake.world().others = [node(2), node(3)].into();
    fake.world().links.insert((node(3), link(1)), false);
    fake.world().links.insert((node(2), link(0)), false);
    fake.world().silent.insert("10.0.0.2".parse().unwrap());
    assert_eq!(look(&mut agent, Duration::ZERO).await[1].message, None);
    assert!(fake.world().asked.is_empty(), "it may be up in a moment");
    let faults = look(&mut agent, PATIENCE).await;
    assert_eq!(faults[0].message, None, "the peer does not reply");
    let message = faults[1].message.clone().unwrap();
    assert!(message.starts_with("n3 is reachable at 10.1.0.3, but corosync"), "{message}");
    assert!(message.contains("UDP port 5406"), "{message}");
    assert!(!message.contains("not running"), "n3 is a member: {message}");
    assert_eq!(look(&mut agent, Duration::from_secs(1)).await, faults);
    assert_eq!(fake.world().asked.len(), 2, "asked once");
    fake.world().others = [node(2)].into();
    let message = look(&mut agent, AGAIN).await[1].message.clone().unwrap();
    assert!(message.contains("corosync is not running there, or"), "{message}");
    fake.world().links.insert((node(3), link(1)), true);
    assert_eq!(look(&mut agent, Duration::ZERO).await.len(), 1);
}
