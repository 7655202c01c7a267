//! Decides whether a change needs approval, and describes what it interrupts.
//!
//! The decision compares the plan's risk with `spec.rollout`. Whether a plan is safe is decided by
//! the safety checks in [`crate::guard`], and an approval never overrides them.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::records::OpenChange;
use crate::change::dropped_keys::dropped_keys;
use crate::change::{Action, ConfText, Risk, Stage};
use crate::conf::Config;
use crate::ids::{HostName, LinkNumber};
use crate::kinds::definition::Interrupts;
use crate::kinds::list::definition;
use crate::plan::remarks_on;
use crate::reason::Remark;
use crate::situation::Situation;
use crate::situation::desired::{Approval, MaxRisk, Rollout};
use crate::situation::observed::ObservedCluster;
use crate::situation::watchdog::endangers_return;

pub use crate::kinds::need::Need;

/// How long a host is without quorum while its corosync restarts. Measured: 3.7 s with 3 hosts, up
/// to 5.7 s with 5 (corosync.md 6.1, rolling restart).
const RESTART_SECS: &str = "4 to 6 s";
/// How long three hosts were without quorum when all were stopped and started (corosync.md 6.1).
const OUTAGE_SECS: &str = "7 s";

/// Returns why a plan with this risk needs approval, or `None` if it starts automatically.
pub fn need(risk: Risk, rollout: &Rollout) -> Option<Need> {
    match risk {
        Risk::Recovery | Risk::Dissolution => Some(Need::Always),
        Risk::Live | Risk::NodeRestart | Risk::Outage => match rollout.approval {
            Approval::Manual => Some(Need::Manual),
            Approval::Automatic => {
                let max = rollout.max_risk;
                (risk > Risk::from(max)).then_some(Need::Above(max))
            }
        },
    }
}

/// Whether a plan with these stages has to wait for approval; `None`: it starts automatically.
///
/// Cleaning up a removed host's cluster files has the risk `Live` if the operator removed the host,
/// and `NodeRestart` after a manual removal. The administrator may have other plans for a manually
/// removed host, so its cleanup always needs approval. So does a plan that deletes a key of
/// corosync.conf which no spec can bring back.
pub fn need_of_stages(stages: &[Stage], rollout: &Rollout) -> Option<Need> {
    let mut needs = Vec::new();
    for stage in stages {
        for action in stage.actions.values().flatten() {
            let (kind, _) = action.kind();
            needs.extend(definition(kind).approval.need(stage, action));
        }
    }
    if needs.contains(&Need::RemovedManually) {
        return Some(Need::RemovedManually);
    }
    if !dropped_keys(stages).is_empty() {
        needs.push(Need::Always);
    }
    needs.first().copied().or_else(|| need(Stage::worst(stages), rollout))
}

/// Requires approval if the spec is older than one that the hosts have already applied. The API
/// server never lowers a generation, so such a spec was restored from a backup. The change would
/// unintentionally revert everything that was changed since the backup.
pub fn need_of_past(generation: i64, applied: Option<i64>) -> Option<Need> {
    applied.is_some_and(|applied| generation < applied).then_some(Need::Restored)
}

/// Requires approval if a member that is declared temporarily off (away) will boot with an outdated
/// corosync.conf. The agent's check at boot normally updates that file first, but it cannot always
/// reach a peer.
pub fn need_of_away(stages: &[Stage], observed: &ObservedCluster) -> Option<Need> {
    endangers_return(stages, observed).then_some(Need::AwayMember)
}

/// Requires approval for a loss that no edit of the spec has named.
fn need_of_loss(stages: &[Stage], situation: Situation<'_>) -> Option<Need> {
    if remarks_on(stages, situation).iter().any(Remark::is_loss) {
        return Some(Need::Loss);
    }
    let links =
        |conf: &ConfText| Config::parse(&conf.text).map(|it| it.links()).unwrap_or_default();
    // The first rollback returns to the file that the plan starts from.
    let before = links(stages.iter().find_map(|stage| stage.back.as_ref())?);
    let removed = &before - &links(&stages.last()?.config);
    let ObservedCluster { met_links, left, .. } = situation.observed;
    let is_own = |link: &LinkNumber| {
        met_links.contains(link) || left.iter().any(|it| links(it).contains(link))
    };
    removed.into_iter().find(|link| !is_own(link)).map(Need::ForeignLink)
}

/// Returns why a new plan needs approval, or `None` if it starts automatically.
pub fn need_of_plan(stages: &[Stage], situation: Situation<'_>) -> Option<Need> {
    need_of_away(stages, situation.observed)
        .or_else(|| need_of_stages(stages, &situation.desired.rollout))
        .or_else(|| need_of_loss(stages, situation))
}

/// Returns why a stored change that has not started needs approval, whether or not it has it.
/// `situation` is `None` if the spec is invalid or deleted. Every change then needs approval.
pub fn need_of_change(
    change: &OpenChange,
    situation: Option<Situation<'_>>,
    observed: &ObservedCluster,
) -> Option<Need> {
    if change.released > 0 {
        return None;
    }
    need_of_past(change.generation, observed.obeyed_generation).or_else(|| match situation {
        Some(situation) => need_of_plan(&change.stages, situation),
        None => need_of_away(&change.stages, observed).or(Some(Need::Always)),
    })
}

impl From<MaxRisk> for Risk {
    fn from(max: MaxRisk) -> Self {
        match max {
            MaxRisk::Live => Self::Live,
            MaxRisk::NodeRestart => Self::NodeRestart,
            MaxRisk::Outage => Self::Outage,
        }
    }
}

/// The hosts that some stages interrupt, and for how long at most.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Interruption {
    /// The highest risk of the stages.
    pub risk: Risk,
    /// The affected hosts. Empty if nothing stops.
    pub hosts: BTreeSet<HostName>,
    /// Whether corosync restarts on these hosts. If false, the risk is instead that a daemon
    /// reloads new encryption settings late and drops out of the membership.
    pub restarts: bool,
    /// Whether a member leaves and stops permanently.
    pub removes: bool,
    /// Seconds after which the hosts roll back an unfinished stage. 0 if nothing stops.
    pub most_secs: u32,
    /// The hosts that leave and continue with an empty configuration database.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub reset_hosts: BTreeSet<HostName>,
    /// Whether the stages restart only pmxcfs or a stalled corosync. That applies to a rescue link,
    /// to a repair of pmxcfs or of the nodes' trust, and to an edit of addresses or names.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub rescues: bool,
}

impl Interruption {
    /// Computes the interruption that these stages cause.
    pub fn of(stages: &[Stage]) -> Self {
        let stopping = || stages.iter().filter(|stage| stage.risk > Risk::Live);
        let ends = |action: &Action| {
            action.stops_for_good() || action.leaves_for_good() || matches!(action, Action::Bury(_))
        };
        let actions = stages.iter().flat_map(|stage| &stage.actions);
        let reset = actions.filter(|(_, actions)| actions.contains(&Action::LeaveCluster {}));
        Self {
            reset_hosts: reset.map(|(host, _)| host.clone()).collect(),
            rescues: stages.iter().any(spares_corosync),
            risk: Stage::worst(stages),
            hosts: stopping().flat_map(stopped).cloned().collect(),
            restarts: stopping().any(restarts_corosync),
            removes: stopping().any(|stage| stage.actions.values().flatten().any(ends)),
            most_secs: stopping().map(|stage| stage.confirm_timeout_secs).max().unwrap_or(0),
        }
    }
}

/// What the kind of a stage and the kinds of its actions interrupt.
fn interrupted(stage: &Stage) -> impl Iterator<Item = Interrupts> {
    let of_actions = stage.actions.values().flatten().map(|action| action.kind().0);
    of_actions.chain([stage.change_kind()]).map(|kind| definition(kind).interrupts)
}

/// Whether a stage restarts something, but no corosync that works.
fn spares_corosync(stage: &Stage) -> bool {
    interrupted(stage).any(|what| match what {
        Interrupts::Pmxcfs | Interrupts::StalledDaemons => true,
        Interrupts::Nothing | Interrupts::Membership | Interrupts::Corosync => false,
    })
}

/// A restart of all members is left out, because its risk `Outage` describes it.
fn restarts_corosync(stage: &Stage) -> bool {
    !stage.restarts_all() && interrupted(stage).any(|what| what == Interrupts::Corosync)
}

/// The hosts that stop in a stage: those with an action in a rolling restart, otherwise all.
fn stopped(stage: &Stage) -> impl Iterator<Item = &HostName> {
    let acting = stage.risk == Risk::NodeRestart && !stage.actions.is_empty();
    stage.hosts().filter(move |host| !acting || stage.actions.contains_key(*host))
}

impl fmt::Display for Interruption {
    /// Writes one sentence without a full stop.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.fmt_risk(f)?;
        self.reset_hosts.iter().try_for_each(|host| {
            write!(
                f,
                "; {host} keeps running with an empty /etc/pve and its firewall rules, and erases \
                 the cluster's users, second factors and secrets"
            )
        })
    }
}

impl Interruption {
    fn fmt_risk(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hosts: Vec<_> = self.hosts.iter().map(HostName::as_str).collect();
        let (are, each) = match hosts.len() {
            1 => ("is", "which is"),
            _ => ("are all", "one host at a time, each"),
        };
        let hosts = hosts.join(", ");
        let most = self.most_secs;
        match self.risk {
            Risk::Live => f.write_str("no interruption"),
            Risk::NodeRestart if self.removes => {
                f.write_str("corosync stops on the leaving member; the others keep quorum")
            }
            Risk::NodeRestart if self.rescues => write!(
                f,
                "/etc/pve is gone for a few seconds on a node while its pve-cluster restarts; corosync \
                 and the guests keep running"
            ),
            Risk::NodeRestart if !self.restarts => write!(
                f,
                "corosync only reloads, but if one of {hosts} reloads late, it drops out until the \
                 rollback after {most} s, and the others stall for a few seconds"
            ),
            Risk::NodeRestart => write!(
                f,
                "corosync restarts on {hosts}, {each} without quorum for about {RESTART_SECS}; \
                 the others keep quorum; rollback after {most} s"
            ),
            Risk::Outage => write!(
                f,
                "{hosts} {are} without quorum for about {OUTAGE_SECS}; rollback after {most} s"
            ),
            Risk::Recovery if self.rescues => write!(
                f,
                "{hosts} each load the link without waiting for the others; a corosync whose ring \
                 has stalled is restarted, and so is a stuck pve-cluster; rollback after {most} s \
                 unless the link connects them"
            ),
            Risk::Recovery if self.restarts => write!(
                f,
                "corosync restarts on {hosts}, which have no quorum to lose; the guests keep running"
            ),
            Risk::Recovery => write!(
                f,
                "quorum is restored on {hosts} only; a host that was declared dead but still runs \
                 would form a second cluster"
            ),
            Risk::Dissolution => {
                write!(f, "these hosts leave the cluster, and each becomes standalone: {hosts}")
            }
        }
    }
}

/// A change that waits for approval.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApprovalRequest {
    /// The name of the change.
    pub change: String,
    /// The summary of its plan.
    pub summary: String,
    /// Why it needs approval.
    pub need: Need,
    /// What it interrupts.
    pub interruption: Interruption,
    /// The command that approves it.
    pub command: String,
}

impl ApprovalRequest {
    /// The request for a change with these stages.
    pub fn new(change: &str, summary: &str, stages: &[Stage], need: Need, command: String) -> Self {
        let change = change.to_owned();
        let summary = summary.to_owned();
        Self { change, summary, need, interruption: Interruption::of(stages), command }
    }
}

impl fmt::Display for ApprovalRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { change, summary, need, interruption, command } = self;
        let gloss = if interruption.risk == Risk::NodeRestart { " (no reboot)" } else { "" };
        write!(f, "{change} waits for approval: {summary}; ")?;
        // The interruption says "no interruption", which an administrator understands.
        if interruption.risk != Risk::Live {
            write!(f, "its risk is {:?}{gloss}, and ", interruption.risk)?;
        }
        write!(f, "{need}; {interruption}; approve it with `{command}`")
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::change::Course;
    use crate::ids::{ConfigVersion, NodeId};
    use crate::situation::desired::{Drift, HighAvailability, Removal};

    const RISKS: [Risk; 5] =
        [Risk::Live, Risk::NodeRestart, Risk::Outage, Risk::Recovery, Risk::Dissolution];

    fn rollout(approval: Approval, max_risk: MaxRisk) -> Rollout {
        Rollout {
            approval,
            max_risk,
            high_availability: HighAvailability::RequireIdle,
            confirm_timeout_secs: 30,
            drift: Drift::Correct,
            removal: Removal::default(),
            paused: false,
        }
    }

    fn host(n: u32) -> HostName {
        format!("n{n}").parse().unwrap()
    }

    fn stage(risk: Risk, acting: &[u32]) -> Stage {
        let member = |id: u32| (NodeId::try_from(id).unwrap(), host(id));
        Stage {
            summary: "a stage".to_owned(),
            risk,
            course: if risk == Risk::NodeRestart { Course::Restart } else { Course::Write },
            group: (1..=3).map(member).collect(),
            joining: BTreeMap::new(),
            config: ConfText::new(ConfigVersion(5), String::new()),
            back: None,
            actions: acting.iter().map(|n| (host(*n), vec![Action::Reload {}])).collect(),
            probes: Vec::new(),
            limits: BTreeMap::new(),
            confirm_timeout_secs: 30,
        }
    }

    #[test]
    fn risk_above_max_risk_needs_approval() {
        let begin = |max| {
            let rollout = rollout(Approval::Automatic, max);
            RISKS.into_iter().filter(|risk| need(*risk, &rollout).is_none()).collect::<Vec<_>>()
        };
        assert_eq!(begin(MaxRisk::Live), [Risk::Live]);
        assert_eq!(begin(MaxRisk::NodeRestart), [Risk::Live, Risk::NodeRestart]);
        assert_eq!(begin(MaxRisk::Outage), [Risk::Live, Risk::NodeRestart, Risk::Outage]);
    }

    #[test]
    fn manual_approval_applies_to_every_risk() {
        let rollout = rollout(Approval::Manual, MaxRisk::Outage);
        assert!(RISKS.into_iter().all(|risk| need(risk, &rollout).is_some()));
    }

    #[test]
    fn recovery_and_dissolution_always_need_approval() {
        for approval in [Approval::Automatic, Approval::Manual] {
            for max in [MaxRisk::Live, MaxRisk::NodeRestart, MaxRisk::Outage] {
                for risk in [Risk::Recovery, Risk::Dissolution] {
                    assert_eq!(need(risk, &rollout(approval, max)), Some(Need::Always));
                }
            }
        }
    }

    /// Without the approval, a spec restored from last night's backup would move the cluster back
    /// to the network that it left this morning.
    #[test]
    fn a_restored_spec_needs_approval() {
        assert_eq!(need_of_past(4, Some(5)), Some(Need::Restored));
        assert_eq!([need_of_past(5, Some(5)), need_of_past(6, Some(5))], [None, None]);
        assert_eq!(need_of_past(1, None), None, "the hosts have applied no spec of this cluster");
    }

    #[test]
    fn only_hosts_that_stop_are_interrupted() {
        let stages = [stage(Risk::Live, &[]), stage(Risk::NodeRestart, &[2])];
        let interruption = Interruption::of(&stages);
        assert_eq!(
            (interruption.risk, interruption.hosts.len(), interruption.most_secs),
            (Risk::NodeRestart, 1, 30)
        );
        assert!(interruption.hosts.contains(&host(2)) && interruption.restarts);
        assert_eq!(Interruption::of(&[stage(Risk::Outage, &[2])]).hosts.len(), 3);
        let live = Interruption::of(&stages[..1]);
        assert_eq!((live.hosts.len(), live.to_string()), (0, "no interruption".to_owned()));
    }

    #[test]
    fn a_crypto_change_restarts_nothing_but_may_drop_a_late_host() {
        let interruption =
            Interruption::of(&[Stage { course: Course::Write, ..stage(Risk::NodeRestart, &[]) }]);
        assert_eq!((interruption.hosts.len(), interruption.restarts), (3, false));
        let expected = "corosync only reloads, but if one of n1, n2, n3 reloads late, it drops out until \
                        the rollback after 30 s, and the others stall for a few seconds";
        assert_eq!(interruption.to_string(), expected);
    }

    #[test]
    fn a_single_host_is_described_in_the_singular() {
        let of = |risk, acting: &[u32]| {
            let mut stage = stage(risk, acting);
            stage.group.retain(|_, host| host.as_str() == "n1");
            Interruption::of(&[stage]).to_string()
        };
        let restart = of(Risk::NodeRestart, &[1]);
        assert!(restart.starts_with("corosync restarts on n1, which is without"), "{restart}");
        let outage = of(Risk::Outage, &[]);
        assert!(outage.starts_with("n1 is without quorum"), "{outage}");
        let recovery = of(Risk::Recovery, &[]);
        assert!(recovery.starts_with("quorum is restored on n1 only"), "{recovery}");
    }

    /// The message must not promise a rollback.
    #[test]
    fn a_leaving_member_stops_permanently() {
        let stop = Stage {
            course: Course::Local,
            actions: [(host(3), vec![Action::StopCorosync {}])].into(),
            ..stage(Risk::NodeRestart, &[])
        };
        let expected = "corosync stops on the leaving member; the others keep quorum";
        assert_eq!(Interruption::of(&[stop]).to_string(), expected);
    }

    #[test]
    fn the_message_has_the_change_the_reason_the_interruption_and_the_command() {
        let stages = [stage(Risk::NodeRestart, &[1]), stage(Risk::NodeRestart, &[2])];
        let why = Need::Above(MaxRisk::Live);
        let message = ApprovalRequest::new(
            "prod-7",
            "Change the link mode",
            &stages,
            why,
            "approve prod-7".to_owned(),
        )
        .to_string();
        let expected = "prod-7 waits for approval: Change the link mode; its risk is NodeRestart (no reboot), \
                        and `rollout.maxRisk` is Live; corosync restarts on n1, n2, one host at a \
                        time, each without quorum for about 4 to 6 s; the others keep quorum; \
                        rollback after 30 s; approve it with `approve prod-7`";
        assert_eq!(message, expected);
    }
}
