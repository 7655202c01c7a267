//! Tells the administrator of a boot that ended without a shutdown.

use super::facts::HostFacts;
use crate::health::last_boot::{Ending, LastBoot, Trouble};
use crate::reason::code::Code;
use crate::situation::problem::{Problem, Subject};

/// It stays in the status over a weekend, and is in the history afterwards.
const LISTED_SECS: i64 = 3 * 86_400;

pub(super) fn check(facts: &HostFacts<'_>) -> Option<Problem> {
    let (boot, name) = (facts.last_boot?, facts.name());
    if facts.inspection.now_secs - boot.at_secs > LISTED_SECS {
        return None;
    }
    let went_down = format!("{name} went down without a shutdown, and started at {}", boot.at);
    let (code, headline, remark, next) = match boot.ending {
        Ending::Shutdown | Ending::Unknown => return None,
        Ending::Watchdog => (
            Code::NodeReset,
            format!("{name} was reset by the HA watchdog at {}", boot.at),
            boot.timeline.is_empty().then_some(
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
            format!(
                "check the power supply of {name}, and read `journalctl -b -1 -n 50` on {name}"
            ),
        ),
    };
    let lines: Vec<&str> = boot.timeline.iter().map(String::as_str).chain(remark).collect();
    let subject = Subject::node(name).part(boot.at_secs);
    Some(Problem::new(code, subject, headline).because(lines.join("\n")).then(next))
}

/// The advice fits the cluster as it is now, which may have its second link already.
fn after_reset(facts: &HostFacts<'_>, boot: &LastBoot) -> String {
    let read = |units: &str| format!("read `journalctl -b -1 -n 50 {units}` on {}", facts.name());
    let config = facts.config();
    let has_one_link = config.is_some_and(|config| config.links().len() == 1);
    let needs_both = config.is_some_and(|it| it.nodes.len() == 2 && it.quorum.device.is_none());
    match &boot.cause {
        Some(Trouble::NoQuorum) if needs_both => {
            "add a third vote: `kubectl pvecm qdevice add HOST`".to_owned()
        }
        Some(Trouble::NoQuorum) if has_one_link => {
            "add a second link: `kubectl pvecm link add NETWORK`".to_owned()
        }
        Some(Trouble::NoQuorum) => {
            format!("look for a switch or a card that all links share, and {}", read("-u corosync"))
        }
        Some(Trouble::CorosyncHangs | Trouble::CorosyncStopped) => read("-u corosync"),
        Some(Trouble::PmxcfsHangs | Trouble::PmxcfsStopped) => read("-u pve-cluster"),
        Some(Trouble::LinkLossy(_) | Trouble::LinkDown(_) | Trouble::NodeMissing(_)) | None => {
            read("-u pve-ha-lrm -u pve-ha-crm -u watchdog-mux")
        }
    }
}
