//! Lets the administrator decide about the lost writes that conflict with /etc/pve.
//!
//! The API has no content of any file, so the two sides are shown by their times and nodes.

use pvecm_core::pve::history::loss::{Conflict, LostWrite, Removal, Writing};
use pvecm_core::rollout::ManagedCluster;
use pvecm_crds::PveChange;
use pvecm_crds::PveClusterSpec;
use pvecm_crds::change::{Action, Outcome, RepairAction};

use crate::dialogue::user;
use crate::output::{self, Text};

const LOST: &str = "lost";
const CURRENT: &str = "current";

/// A lost write of a guest that the spec does not decide, and a host that has it.
#[derive(Debug)]
pub(super) struct Undecided {
    host: String,
    write: LostWrite,
    removal: Option<Removal>,
    /// Why the agent has not restored it, although the spec chooses it.
    refusal: Option<String>,
}

/// The decisions for the spec.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Choices {
    keep_lost: Vec<String>,
    keep_current: Vec<String>,
}

/// The message with which this change was rolled back, if it was to restore that lost version.
fn refusal(change: &PveChange, id: &str) -> Option<String> {
    let hosts = change.spec.plan.stages.iter().flat_map(|stage| &stage.actions);
    let has_tried = hosts.flat_map(|host| &host.actions).any(|action| {
        matches!(action, Action::Repair(RepairAction::RestoreFiles { overwrite, .. })
            if overwrite.iter().any(|it| it == id))
    });
    let is_refused = has_tried && change.outcome() == Some(Outcome::RolledBack);
    change.status.as_ref().filter(|_| is_refused)?.message.clone()
}

/// The conflicts, each once although all nodes of a side report it. A choice that the last change could
/// not carry out is open again, because the other version may be the only way out.
pub(super) fn undecided(state: &ManagedCluster, last: Option<&PveChange>) -> Vec<Undecided> {
    let Some(chosen) = &state.symptoms else { return Vec::new() };
    let mut found: Vec<Undecided> = Vec::new();
    for (host, view) in state.observed.current() {
        let health = &view.health;
        for write in &health.lost_writes {
            let refusal = last.and_then(|change| refusal(change, &write.id));
            let keeps_lost = chosen.keep_lost.contains(&write.id) && refusal.is_none();
            let is_decided = keeps_lost || chosen.keep_current.contains(&write.id);
            let is_known = found.iter().any(|known| known.write.id == write.id);
            if write.conflict.is_some() && write.item.guest().is_some() && !is_decided && !is_known
            {
                let removal = health.lost_removals.get(&write.id).cloned();
                found.push(Undecided {
                    host: host.to_string(),
                    write: write.clone(),
                    removal,
                    refusal,
                });
            }
        }
    }
    found
}

fn when(Writing { time_secs, node }: &Writing) -> String {
    let time = jiff::Timestamp::from_second(*time_secs).unwrap_or_default().strftime("%F %T UTC");
    node.as_ref()
        .map_or_else(|| format!("written at {time}"), |node| format!("written on {node} at {time}"))
}

impl Undecided {
    fn describe(&self) -> Text {
        let Self { host, write, removal, refusal } = self;
        let item = &write.item;
        let id = write.item.guest().unwrap_or_default();
        let current = write.current.as_ref().map_or_else(|| "deleted".to_owned(), when);
        let headline = match (write.conflict, removal) {
            (Some(Conflict::IdInUse), _) => {
                format!("Another guest has the ID of the lost {item}, and is never overwritten.")
            }
            (_, Some(removal @ Removal::Moved { to })) => format!(
                "While the nodes were apart, {}. The agent repeats that unless the guest runs on another node than {to}.",
                removal.describe(&write.lost, item)
            ),
            (_, Some(removal)) => format!(
                "While the nodes were apart, {}. The agent refuses to repeat that while the guest runs.",
                removal.describe(&write.lost, item)
            ),
            (_, None) => format!(
                "Both sides have changed {item}, or the lost side had changed its disks or snapshots."
            ),
        };
        let next = format!("`pvecm-agent files diff {id} --lost` on {host}");
        let mut text = Text::default();
        text.blank();
        text.line(headline);
        let mut facts = vec![("Lost", when(&write.lost)), ("Current", current), ("Compare", next)];
        facts.extend(refusal.clone().map(|message| ("Refused", message)));
        text.facts(&facts);
        text
    }
}

/// Shows both sides of each conflict, and asks. A conflict without a valid reply stays.
pub(super) fn choose(conflicts: &[Undecided], is_silent: bool) -> anyhow::Result<Choices> {
    let mut choices = Choices::default();
    for conflict in conflicts {
        output::show(&conflict.describe())?;
        let may_overwrite = conflict.write.conflict == Some(Conflict::BothChanged);
        let mut options = [LOST, CURRENT, "decide later"].map(str::to_owned).to_vec();
        options.retain(|option| may_overwrite || option != LOST);
        let chosen = if is_silent { None } else { user::choose("Which version stays?", &options)? };
        match chosen.map(|at| options[at].as_str()) {
            Some(LOST) => choices.keep_lost.push(conflict.write.id.clone()),
            Some(CURRENT) => choices.keep_current.push(conflict.write.id.clone()),
            Some(_) | None => output::note(format!(
                "{} stays undecided; run this command in a terminal and without --yes to choose",
                conflict.write.item
            )),
        }
    }
    Ok(choices)
}

impl Choices {
    /// Replaces the earlier choices. Their repair has run, because no change is open.
    pub fn write(&self, spec: &mut PveClusterSpec) {
        let repairs = spec.enable_repairs();
        repairs.keep_lost.clone_from(&self.keep_lost);
        repairs.keep_current.clone_from(&self.keep_current);
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::pve::history::paths::Item;
    use serde_json::json;

    use super::*;

    fn conflict(guest: u32, conflict: Conflict) -> Undecided {
        let lost = Writing { time_secs: 86_400, node: Some("n1".to_owned()) };
        let id = format!("id{guest}");
        let item = Item::Guest(guest);
        let write = LostWrite { id, item, conflict: Some(conflict), lost, current: None };
        Undecided { host: "n2".to_owned(), write, removal: None, refusal: None }
    }

    #[test]
    fn a_conflict_shows_both_sides_and_the_command_that_compares_them() {
        let text = conflict(100, Conflict::BothChanged).describe().to_string();
        let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
        let expected = "Both sides have changed guest 100, or the lost side had changed its disks or snapshots. \
                        Lost written on n1 at 1970-01-02 00:00:00 UTC \
                        Current deleted Compare `pvecm-agent files diff 100 --lost` on n2";
        assert_eq!(words, expected);
    }

    #[test]
    fn a_lost_move_is_not_called_a_change_on_both_sides() {
        let removal = Some(Removal::Moved { to: "n3".to_owned() });
        let text =
            Undecided { removal, ..conflict(100, Conflict::BothChanged) }.describe().to_string();
        assert!(text.contains("n1 had moved guest 100 to n3") && !text.contains("Both"), "{text}");
    }

    #[tokio::test]
    async fn only_a_clear_reply_decides_and_an_id_in_use_is_not_overwritten() {
        let kinds =
            [Conflict::BothChanged, Conflict::BothChanged, Conflict::IdInUse, Conflict::IdInUse];
        let conflicts: Vec<_> =
            (100..).zip(kinds).map(|(guest, kind)| conflict(guest, kind)).collect();
        let replies = ["lost", "", "lost", "current"];
        let (choices, _) =
            user::tests::replying(&replies, async { choose(&conflicts, false).unwrap() }).await;
        let mut spec = PveClusterSpec::of_nodes(Vec::new(), Vec::new());
        spec.enable_repairs().keep_lost = vec!["old".to_owned()];
        choices.write(&mut spec);
        assert_eq!(
            json!(spec.repairs),
            json!({"enabled": true, "keepLost": ["id100"], "keepCurrent": ["id103"]})
        );
    }
}
