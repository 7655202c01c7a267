//! Tells the administrator of a boot that ended without a shutdown.

use super::facts::HostFacts;
use crate::health::last_boot::{Ending, LISTED_SECS, LastBoot, Trouble};
use crate::reason::code::Code;
use crate::reason::{Means, Step, TimelineEntry};
use crate::situation::problem::{Problem, Subject};

pub(super) fn check(facts: &HostFacts<'_>) -> Option<Problem> {
    let boot = facts.last_boot?;
    let name = facts.name();
    if facts.inspection.now_secs - boot.at_secs > LISTED_SECS {
        return None;
    }
    let mut timeline = boot.events();
    let went_down = format!("{name} went down without a shutdown, and started at {}", boot.at);
    let (code, headline, remark, next) = match boot.ending {
        Ending::Shutdown | Ending::Unknown => return None,
        Ending::Watchdog => (
            Code::NodeReset,
            format!("{name} was reset by the HA watchdog at {}", boot.at),
            timeline.is_empty().then_some(
                "The agent saw no loss of quorum, of a link or of /etc/pve. The cause is unknown.",
            ),
            after_reset(facts, boot),
        ),
        Ending::MaybeWatchdog => (
            Code::NodeCrashed,
            went_down,
            Some(
                "The HA watchdog resets a node a minute after that. Its journal does not confirm a reset.",
            ),
            after_reset(facts, boot),
        ),
        Ending::Abrupt => (
            Code::NodeCrashed,
            went_down,
            Some("Its journal has no expired watchdog. The node has crashed or lost power."),
            Step::new(
                format!(
                    "check the power supply of {name}, and read `journalctl -b -1 -n 50` on {name}"
                ),
                Means::Manual,
            ),
        ),
    };
    timeline.extend(remark.map(TimelineEntry::remark));
    let lines: Vec<_> = timeline.iter().map(TimelineEntry::to_string).collect();
    let subject = Subject::node(name).part(boot.at_secs);
    let mut problem = Problem::new(code, subject, headline).because(lines.join("\n"));
    problem.timeline = timeline;
    problem.local_time = Some(boot.at.clone());
    problem.set_steps(vec![next]);
    Some(problem)
}

/// The advice fits the cluster as it is now, which may have its second link already.
fn after_reset(facts: &HostFacts<'_>, boot: &LastBoot) -> Step {
    let journal = |units: &str| Means::Shell {
        command: format!("journalctl -b -1 -n 50 {units}"),
        nodes: vec![facts.name().to_string()],
    };
    let read = |units| Step::new("read ", journal(units));
    let config = facts.config();
    let has_one_link = config.is_some_and(|config| config.links().len() == 1);
    let needs_both = config.is_some_and(|it| it.nodes.len() == 2 && it.quorum.device.is_none());
    match &boot.cause {
        Some(Trouble::NoQuorum) if needs_both => {
            Step::new("add a third vote: ", Means::command("qdevice add HOST"))
        }
        Some(Trouble::NoQuorum) if has_one_link => {
            Step::new("add a second link: ", Means::command("link add NETWORK"))
        }
        Some(Trouble::NoQuorum) => Step::new(
            "look for a switch or a network interface that all links share, and read ",
            journal("-u corosync"),
        ),
        Some(Trouble::CorosyncHangs | Trouble::CorosyncStopped) => read("-u corosync"),
        Some(Trouble::PmxcfsHangs | Trouble::PmxcfsStopped) => read("-u pve-cluster"),
        Some(Trouble::LinkLossy(_) | Trouble::LinkDown(_) | Trouble::NodeMissing(_)) | None => {
            read("-u pve-ha-lrm -u pve-ha-crm -u watchdog-mux")
        }
    }
}
