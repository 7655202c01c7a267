//! Decides whether this host runs the stage that the operator has released.

use super::ledger::{Admission, Last, Ledger};
use crate::change::{Parent, Stage, StageResult};
use crate::ids::{ChangeNumber, Digest, HostName};

/// Why this host does not accept a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NotAdmitted {
    /// It comes from a stale operator, or from a control plane that was restored from a backup.
    #[error("change {change} is older than change {highest}, which this host has already accepted")]
    Older {
        change: ChangeNumber,
        /// The newest change that this host has accepted.
        highest: ChangeNumber,
    },
    /// Its plan differs from the one that this host accepted under its number.
    #[error("change {0} was rewritten after it was accepted")]
    Rewritten(ChangeNumber),
}

/// The stage that the operator has released to the hosts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Release {
    pub change: ChangeNumber,
    /// Digest of its plan.
    pub digest: Digest,
    /// The stage's number, counted from 1.
    pub stage: u32,
}

/// A released stage that this host has to run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Selected {
    pub stage: Stage,
    /// The configuration before the stage. `None` if there is no cluster yet.
    pub parent: Option<Parent>,
    /// High availability is disarmed for this stage, or by it.
    pub disarmed: bool,
}

impl Release {
    /// Whether this host has yet to finish the stage. This needs no parsed plan.
    pub fn is_unfinished(self, ledger: &Ledger) -> Result<bool, NotAdmitted> {
        let Self { change, digest, stage: released } = self;
        match ledger.admit(change, digest) {
            Admission::New | Admission::Known => {}
            Admission::Older => return Err(NotAdmitted::Older { change, highest: ledger.highest }),
            Admission::Rewritten => return Err(NotAdmitted::Rewritten(change)),
        }
        Ok(self.last(ledger).is_none_or(|last| last.stage < released))
    }

    /// Returns the stage from the plan that starts at `parent`, if it involves this host and this
    /// host's previous stage succeeded.
    pub fn select(
        self,
        me: &HostName,
        parent: Option<Parent>,
        stages: &[Stage],
        ledger: &Ledger,
    ) -> Option<Selected> {
        let index = usize::try_from(self.stage).ok()?.checked_sub(1)?;
        let stage = stages.get(index).filter(|stage| stage.concerns(me))?;
        let before = stages[..index].iter().rposition(|earlier| earlier.concerns(me));
        let follows = match (before, self.last(ledger)) {
            (None, None) => true,
            (Some(before), Some(last)) => {
                usize::try_from(last.stage).ok() == Some(before + 1)
                    && last.result == StageResult::Confirmed
            }
            // A host that missed an earlier stage sits out the rest of the change. It takes part
            // again in the next one.
            (Some(_), None) | (None, Some(_)) => false,
        };
        let as_parent =
            |stage: &Stage| Parent { version: stage.config.version, digest: stage.config.digest };
        let parent = index.checked_sub(1).map(|before| as_parent(&stages[before])).or(parent);
        let disarmed = Stage::disarmed_by(&stages[..=index]);
        follows.then(|| Selected { stage: stage.clone(), parent, disarmed })
    }

    /// The result of this host's last stage, if that belongs to the same change.
    fn last(self, ledger: &Ledger) -> Option<&Last> {
        ledger.last.as_ref().filter(|last| last.change == self.change)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn release(change: u64, stage: u32) -> Release {
        Release { change: ChangeNumber(change), digest: Digest::of(b"plan"), stage }
    }

    /// A host that accepted change 5 and ended its first stage with this result.
    fn ledger(result: StageResult) -> Ledger {
        let Release { change, digest, stage } = release(5, 1);
        let last = Some(Last { change, digest, stage, result, message: String::new(), code: None });
        Ledger { highest: change, digest: Some(digest), last, ..Ledger::default() }
    }

    #[test]
    fn a_stage_runs_once_and_only_in_an_admitted_change() {
        let ledger = ledger(StageResult::Confirmed);
        assert_eq!(release(5, 1).is_unfinished(&ledger), Ok(false));
        assert_eq!(release(5, 2).is_unfinished(&ledger), Ok(true));
        assert_eq!(release(6, 1).is_unfinished(&ledger), Ok(true));
        let older = NotAdmitted::Older { change: ChangeNumber(4), highest: ChangeNumber(5) };
        assert_eq!(release(4, 1).is_unfinished(&ledger), Err(older));
        let edited = Release { digest: Digest::of(b"edited"), ..release(5, 2) };
        assert_eq!(edited.is_unfinished(&ledger), Err(NotAdmitted::Rewritten(ChangeNumber(5))));
    }

    #[test]
    fn a_stage_follows_only_the_hosts_confirmed_previous_stage() {
        let stages: [Stage; 3] = [2, 3, 4].map(|version| {
            let stage = serde_json::json!({
                "summary": "", "risk": "Live", "course": "Write", "group": {"1": "n1"},
                "confirmTimeoutSecs": 30,
                "config": {"version": version, "digest": Digest::of(b""), "text": ""},
            });
            serde_json::from_value(stage).unwrap()
        });
        let select = |host: &str, stage, result| {
            release(5, stage).select(&host.parse().unwrap(), None, &stages, &ledger(result))
        };
        let second = select("n1", 2, StageResult::Confirmed).unwrap();
        assert_eq!(second.stage, stages[1]);
        assert_eq!(second.parent.unwrap().version, stages[0].config.version);
        assert_eq!(select("n1", 2, StageResult::RolledBack), None);
        assert_eq!(select("n1", 3, StageResult::Confirmed), None, "it missed the second stage");
        assert_eq!(select("n2", 2, StageResult::Confirmed), None, "it is not in the stage");
    }
}
