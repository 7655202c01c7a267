//! Nodes that went down together have a common cause.

use super::view::Cluster;
use crate::health::last_boot::TOGETHER_SECS;
use crate::reason::code::Code;
use crate::situation::problem::{Problem, Subject};

/// Replaces the last boots of all nodes by one problem, if they ended alike and at about one time.
pub(super) fn merge(cluster: &mut Cluster<'_>) -> Option<()> {
    let events = cluster.found.iter().filter_map(|it| Some((it.happened_secs()?, it)));
    let (first_secs, first) = events.clone().min_by_key(|(secs, _)| *secs)?;
    let alike =
        events.filter(|(secs, it)| it.code == first.code && secs - first_secs < TOGETHER_SECS);
    if alike.count() < cluster.members.len().max(2) {
        return None;
    }
    let name = first.subject.node.as_ref()?;
    let subject = Subject::default().part(first_secs);
    let time = first.local_time.as_ref()?;
    let merged = if first.code == Code::NodeReset {
        let headline = format!("All nodes were reset by the HA watchdog at about {time}");
        let mut merged = Problem::new(Code::ClusterReset, subject, headline)
            .because(format!("The first was {name}:\n{}", first.evidence));
        merged.set_steps(first.steps.clone());
        merged
    } else {
        let headline =
            format!("All nodes went down without a shutdown, and started at about {time}");
        Problem::new(Code::ClusterReset, subject, headline)
            .because("No node has logged an expired watchdog. They have crashed or lost power.")
            .then("check the power supply that the nodes share")
    };
    cluster.found.retain(|it| !it.code.is_event());
    cluster.found.push(merged);
    Some(())
}
