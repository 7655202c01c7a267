//! May a change begin by itself, and what does it interrupt: all that a person has to know before
//! agreeing.
//!
//! Owns the rule that weighs a plan's risk against the rollout. Whether a plan
//! is safe is [`crate::guard`]'s business, and no approval overrules a guard.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::change::{Action, Course, Risk, Stage};
use crate::desired::{Approval, MaxRisk, Rollout};
use crate::ha::endangers_return;
use crate::ids::HostName;
use crate::observed::ObservedCluster;

/// How long a host is without quorum while its corosync restarts: 3.7 s of 3 hosts, up to 5.7 s of 5
/// (corosync.md 6.1, rolling restart).
const RESTART_SECS: &str = "4 to 6 s";
/// How long three hosts were without quorum when all were stopped and started (corosync.md 6.1).
const OUTAGE_SECS: &str = "7 s";

/// Why a change waits for a person.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// The rollout lets nothing begin by itself.
    Manual,
    /// It is riskier than the rollout allows by itself.
    Above(MaxRisk),
    /// A change of this kind never begins by itself, whatever the rollout says.
    Always,
    /// The spec that asks for it is older than one that the hosts have obeyed.
    Restored,
    /// It cleans a host that the operator did not remove from the nodelist.
    RemovedManually,
    /// A member is away and misses the change, and its return could get the cluster fenced.
    AwayMember,
}

/// Whether a plan of this risk has to wait for a person; `None`: it begins by itself.
#[must_use]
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
/// The cleanup after the operator's own removal is `Live`. It has the risk `NodeRestart` only after a manual
/// removal. The administrator may have other plans for that host, so no rollout setting permits its cleanup.
#[must_use]
pub fn need_of_stages(stages: &[Stage], rollout: &Rollout) -> Option<Need> {
    let cleans = |stage: &Stage| stage.actions.values().flatten().any(Action::leaves_for_good);
    if stages.iter().any(|stage| stage.risk == Risk::NodeRestart && cleans(stage)) {
        return Some(Need::RemovedManually);
    }
    need(Stage::worst(stages), rollout)
}

/// Whether a change has to wait because its spec is older than one that the hosts have obeyed. An API server
/// never lowers a generation, so such a spec was restored from a backup: the change would undo everything
/// that was changed since, and nobody asked for that.
#[must_use]
pub fn need_of_past(generation: i64, obeyed: Option<i64>) -> Option<Need> {
    obeyed.is_some_and(|obeyed| generation < obeyed).then_some(Need::Restored)
}

/// Whether a change has to wait because a member that is away will boot with an outdated
/// corosync.conf. The boot check normally updates that file first, but it cannot always reach a peer.
#[must_use]
pub fn need_of_away(stages: &[Stage], observed: &ObservedCluster) -> Option<Need> {
    endangers_return(stages, observed).then_some(Need::AwayMember)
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

impl fmt::Display for Need {
    /// One clause.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Manual => f.write_str("`rollout.approval` is Manual"),
            Self::Above(max) => write!(f, "`rollout.maxRisk` is {max:?}"),
            Self::Always => f.write_str("such a change never begins by itself"),
            Self::RemovedManually => f.write_str("the operator did not remove this node"),
            Self::AwayMember => f.write_str(
                "a member is away and will boot with an outdated corosync.conf, which before corosync 3.1.10-pve3 \
                 can hang /etc/pve on all nodes until the HA watchdog resets them",
            ),
            Self::Restored => f.write_str(
                "the API server was restored from a backup: the hosts have obeyed a later spec than this one",
            ),
        }
    }
}

/// Who is interrupted by some stages, and for how long at most.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Interruption {
    /// The worst that happens.
    pub risk: Risk,
    /// The hosts to which it happens; nobody where nothing stops.
    pub hosts: BTreeSet<HostName>,
    /// Whether corosync is started anew on them. Where it is not, a daemon that is late is thrown out.
    pub restarts: bool,
    /// Whether a member leaves, which stops for good.
    pub removes: bool,
    /// Seconds after which the hosts undo a stage that takes longer; 0 where nothing stops.
    pub most_secs: u32,
    /// The hosts that leave and continue with an empty configuration database.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub reset_hosts: BTreeSet<HostName>,
}

impl Interruption {
    /// What these stages do to those who work on the cluster.
    #[must_use]
    pub fn of(stages: &[Stage]) -> Self {
        let stopping = || stages.iter().filter(|stage| stage.risk > Risk::Live);
        let ends = |action: &Action| {
            action.stops_for_good() || action.leaves_for_good() || matches!(action, Action::Bury(_))
        };
        let actions = stages.iter().flat_map(|stage| &stage.actions);
        let reset = actions.filter(|(_, actions)| actions.contains(&Action::LeaveCluster {}));
        Self {
            reset_hosts: reset.map(|(host, _)| host.clone()).collect(),
            risk: Stage::worst(stages),
            hosts: stopping().flat_map(stopped).cloned().collect(),
            restarts: stopping().any(|stage| stage.course == Course::Restart),
            removes: stopping().any(|stage| stage.actions.values().flatten().any(ends)),
            most_secs: stopping().map(|stage| stage.confirm_timeout_secs).max().unwrap_or(0),
        }
    }
}

/// The hosts that stop in a stage: in a restart those that act, else every one.
fn stopped(stage: &Stage) -> impl Iterator<Item = &HostName> {
    let acting = stage.risk == Risk::NodeRestart && !stage.actions.is_empty();
    stage.hosts().filter(move |host| !acting || stage.actions.contains_key(*host))
}

impl fmt::Display for Interruption {
    /// One sentence without a full stop.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.fmt_risk(f)?;
        self.reset_hosts.iter().try_for_each(|host| {
            write!(
                f,
                "; {host} keeps running with an empty /etc/pve, without the cluster's firewall rules, users and \
                 second factors, and its backup in /var/lib/pve-cluster/backup contains the cluster's secrets"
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
        let (hosts, most) = (hosts.join(", "), self.most_secs);
        match self.risk {
            Risk::Live => f.write_str("nobody is interrupted"),
            Risk::NodeRestart if self.removes => {
                f.write_str("the member that leaves stops for good; the others keep quorum")
            }
            Risk::NodeRestart if !self.restarts => write!(
                f,
                "nothing restarts; a host among {hosts} that follows late drops out until the change is undone after \
                 {most} s, and the others stall for some seconds"
            ),
            Risk::NodeRestart => write!(
                f,
                "corosync restarts on {hosts}, {each} without quorum for about \
                 {RESTART_SECS}; what takes longer than {most} s is undone; the others keep quorum"
            ),
            Risk::Outage => write!(
                f,
                "{hosts} {are} without quorum for about {OUTAGE_SECS}; what is not back after {most} s is undone"
            ),
            Risk::Recovery => write!(
                f,
                "quorum comes back on {hosts} alone; a host that was declared dead and runs after all \
                 would be a second cluster"
            ),
            Risk::Dissolution => {
                write!(f, "the cluster ends, and each host goes on alone: {hosts}")
            }
        }
    }
}

/// What waits, why, what it interrupts, and how to let it begin. `approve` is the command.
#[must_use]
pub fn sentence(
    (name, summary): (&str, &str),
    stages: &[Stage],
    need: Need,
    approve: &str,
) -> String {
    let interruption = Interruption::of(stages);
    format!(
        "{name} waits for approval: {summary}; its risk is {:?}, and {need}; {interruption}; approve it \
         with `{approve}`",
        interruption.risk
    )
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::change::{Action, ConfText};
    use crate::desired::{Drift, HighAvailability, Removal};
    use crate::ids::{ConfigVersion, NodeId};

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
    fn what_is_riskier_than_the_rollout_allows_waits() {
        let begin = |max| {
            let rollout = rollout(Approval::Automatic, max);
            RISKS.into_iter().filter(|risk| need(*risk, &rollout).is_none()).collect::<Vec<_>>()
        };
        assert_eq!(begin(MaxRisk::Live), [Risk::Live]);
        assert_eq!(begin(MaxRisk::NodeRestart), [Risk::Live, Risk::NodeRestart]);
        assert_eq!(begin(MaxRisk::Outage), [Risk::Live, Risk::NodeRestart, Risk::Outage]);
    }

    #[test]
    fn under_manual_approval_everything_waits() {
        let rollout = rollout(Approval::Manual, MaxRisk::Outage);
        assert!(RISKS.into_iter().all(|risk| need(risk, &rollout).is_some()));
    }

    #[test]
    fn a_recovery_and_a_dissolution_wait_under_every_rollout() {
        for approval in [Approval::Automatic, Approval::Manual] {
            for max in [MaxRisk::Live, MaxRisk::NodeRestart, MaxRisk::Outage] {
                for risk in [Risk::Recovery, Risk::Dissolution] {
                    assert_eq!(need(risk, &rollout(approval, max)), Some(Need::Always));
                }
            }
        }
    }

    /// The outage: an API server that was restored from last night's backup moves the cluster back to the network
    /// that it left this morning.
    #[test]
    fn what_a_spec_from_before_a_restore_asks_for_waits() {
        assert_eq!(need_of_past(4, Some(5)), Some(Need::Restored));
        assert_eq!([need_of_past(5, Some(5)), need_of_past(6, Some(5))], [None, None]);
        assert_eq!(need_of_past(1, None), None, "the hosts have obeyed nobody, or another cluster");
    }

    #[test]
    fn only_hosts_that_stop_are_interrupted() {
        let stages = [stage(Risk::Live, &[]), stage(Risk::NodeRestart, &[2])];
        let seen = Interruption::of(&stages);
        assert_eq!((seen.risk, seen.hosts.len(), seen.most_secs), (Risk::NodeRestart, 1, 30));
        assert!(seen.hosts.contains(&host(2)) && seen.restarts);
        assert_eq!(Interruption::of(&[stage(Risk::Outage, &[2])]).hosts.len(), 3);
        let live = Interruption::of(&stages[..1]);
        assert_eq!((live.hosts.len(), live.to_string()), (0, "nobody is interrupted".to_owned()));
    }

    #[test]
    fn new_encryption_restarts_nothing_and_may_leave_a_host_behind() {
        let seen =
            Interruption::of(&[Stage { course: Course::Write, ..stage(Risk::NodeRestart, &[]) }]);
        assert_eq!((seen.hosts.len(), seen.restarts), (3, false));
        let wanted = "nothing restarts; a host among n1, n2, n3 that follows late drops out until the change is \
                      undone after 30 s, and the others stall for some seconds";
        assert_eq!(seen.to_string(), wanted);
    }

    #[test]
    fn one_host_is_spoken_of_as_one() {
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
        assert!(recovery.starts_with("quorum comes back on n1 alone"), "{recovery}");
    }

    /// Whoever approves it is not told that the hosts would undo it.
    #[test]
    fn a_member_that_leaves_stops_for_good() {
        let stop = Stage {
            course: Course::Local,
            actions: [(host(3), vec![Action::StopCorosync {}])].into(),
            ..stage(Risk::NodeRestart, &[])
        };
        let wanted = "the member that leaves stops for good; the others keep quorum";
        assert_eq!(Interruption::of(&[stop]).to_string(), wanted);
    }

    #[test]
    fn the_sentence_says_what_waits_why_who_is_interrupted_and_how_to_go_on() {
        let stages = [stage(Risk::NodeRestart, &[1]), stage(Risk::NodeRestart, &[2])];
        let why = Need::Above(MaxRisk::Live);
        let said = sentence(("prod-7", "Change the link mode"), &stages, why, "approve prod-7");
        let wanted = "prod-7 waits for approval: Change the link mode; its risk is NodeRestart, and \
                      `rollout.maxRisk` is Live; corosync restarts on n1, n2, one host at a time, \
                      each without quorum for about 4 to 6 s; what takes longer than 30 s is undone; the \
                      others keep quorum; approve it with `approve prod-7`";
        assert_eq!(said, wanted);
    }
}
