//! Formats an outcome as a message.

use std::collections::BTreeMap;

use super::outcome::{Member, Outcome, Part};
use crate::ids::NodeId;
use crate::pve::ha::HaState;

/// The HA state of each node for which it is known.
type Ha = BTreeMap<NodeId, HaState>;

impl Outcome {
    /// Describes which nodes keep quorum, which lose it, and which HA resets. `ha` may be empty.
    pub fn verdict(&self, ha: &Ha) -> String {
        let survivors: Vec<Vec<&str>> = self.quorate().map(Part::quorate_names).collect();
        let mut clauses = match &survivors[..] {
            [] => vec!["no node keeps quorum".to_owned()],
            [one] => vec![format!("{} quorum", with_verb(one, "keeps", "keep"))],
            several => vec![format!(
                "SPLIT BRAIN: {} keep quorum while separated, and each starts the guests of the \
                 other",
                several
                    .iter()
                    .map(|part| format!("[{}]", part.join(", ")))
                    .collect::<Vec<_>>()
                    .join(" and ")
            )],
        };
        clauses.extend(self.losers(ha));
        let losers = self.parts.iter().any(|part| part.members.iter().any(|m| !m.quorate));
        if losers && self.waits_for_all {
            clauses.push(
                "a node regains quorum only by joining a quorate partition or when all nodes are \
                 back (wait_for_all)"
                    .to_owned(),
            );
        }
        clauses.join("; ")
    }

    /// Describes the nodes without quorum, grouped by whether HA resets them.
    fn losers(&self, ha: &Ha) -> Vec<String> {
        let members = self.parts.iter().flat_map(|part| &part.members);
        let mut still = Vec::new();
        let mut reset = Vec::new();
        let mut perhaps = Vec::new();
        for Member { id, name, .. } in members.filter(|member| !member.quorate) {
            let into = match ha.get(id) {
                Some(HaState::Active) => &mut reset,
                Some(HaState::Absent | HaState::Idle | HaState::Disarmed) => &mut still,
                Some(HaState::Unknown) | None => &mut perhaps,
            };
            into.push(name.as_str());
        }
        let blocked = |names: &[&str]| {
            format!("{} quorum, with /etc/pve read-only", with_verb(names, "loses", "lose"))
        };
        let clauses = [
            (&still, String::new()),
            (&reset, " (HA reset after about 60 s)".to_owned()),
            (&perhaps, " (reset after about 60 s if HA is active)".to_owned()),
        ];
        let groups = clauses.into_iter().filter(|(names, _)| !names.is_empty());
        groups.map(|(names, more)| blocked(names) + &more).collect()
    }
}

impl Part {
    /// The names of its members that are quorate.
    fn quorate_names(&self) -> Vec<&str> {
        let quorate = self.members.iter().filter(|member| member.quorate);
        quorate.map(|member| member.name.as_str()).collect()
    }
}

/// Lists the names, followed by the singular or the plural verb.
fn with_verb(names: &[&str], singular: &str, plural: &str) -> String {
    format!("{} {}", names.join(", "), if names.len() > 1 { plural } else { singular })
}
