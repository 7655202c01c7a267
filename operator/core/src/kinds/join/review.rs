//! Compares the database of each host that a plan joins with the cluster's. It refuses a join
//! with conflicts, and writes into the plan what each host loses.

use std::collections::BTreeSet;

use crate::change::{Action, Plan, Proposed, Stage};
use crate::ids::HostName;
use crate::kinds::common::plan::preflight::guests_unknown;
use crate::pve::guest_import::listed;
use crate::reason::Cause;
use crate::reason::{Field, Obstacle, Remark, STEP, Step};
use crate::situation::Situation;
use crate::situation::catalog::{
    CatalogReport, Conflict, HostCatalog, Node, backup_conflicts, hidden_content, join_conflicts,
    losses, notes,
};
use crate::situation::observed::{HostView, ObservedCluster};

/// The limit of a message or summary in the API, less room for its ending.
const MOST_CHARS: usize = 950;

/// The present situation, with which every planned join is compared. A host that is a member only in
/// a forecast still has its own catalog.
#[derive(Clone, Copy)]
pub struct JoinReview<'a>(pub Situation<'a>);

impl JoinReview<'_> {
    /// Reviews a plan that starts from `observed`.
    pub fn review(
        self,
        plan: &mut Plan<Proposed>,
        observed: &ObservedCluster,
    ) -> Result<(), Obstacle> {
        let Some(at) = plan.stages.iter().position(starts_joiner) else { return Ok(()) };
        let remarks = self.remarks(&plan.stages, observed).into_iter();
        let texts = remarks.map(|remark| Ok(remark?.text)).collect::<Result<Vec<_>, Obstacle>>()?;
        // The stage that starts an importing host has a long summary already.
        let at = plan.stages.iter().position(Stage::checks_import).unwrap_or(at);
        append(&mut plan.stages[at].summary, &texts, MOST_CHARS);
        Ok(())
    }

    /// What each joining host loses or should know, and the obstacles to an import.
    pub fn remarks(
        self,
        stages: &[Stage],
        observed: &ObservedCluster,
    ) -> Vec<Result<Remark, Obstacle>> {
        let Some(start) = stages.iter().find(|stage| starts_joiner(stage)) else {
            return Vec::new();
        };
        let members = self.members(start);
        let members: Vec<_> = members.filter_map(|host| Self::node(host, observed)).collect();
        let mut remarks = Vec::new();
        for (host, _) in start.actions.iter().filter(|(_, actions)| joins(actions)) {
            // In a forecast, a host may join after it has left. Its database then is another one.
            let leaves_first = self.0.observed.hosts.get(host).is_some_and(|view| !view.is_empty());
            let Some(joiner) = Self::node(host, observed).filter(|_| !leaves_first) else {
                continue;
            };
            if joiner.view.import.is_requested {
                remarks.extend(self.check_import(host, joiner, &members).transpose());
            } else if let Some((own, cluster)) =
                joiner.catalog.zip(members.first().and_then(|member| member.catalog))
            {
                let conflicts = backup_conflicts(own, cluster, &joiner.view.hostname, false);
                remarks.extend(self.judge(host, "join", conflicts).transpose());
            }
            remarks.extend(Self::describe(host, joiner, members.first()).into_iter().map(Ok));
        }
        remarks
    }

    /// The members of a stage. The first one has the database that the cluster keeps.
    fn members(&self, stage: &Stage) -> impl Iterator<Item = &HostName> {
        let hosts = self.0.desired.nodes.iter().map(|node| &node.host);
        let mut hosts: Vec<_> =
            hosts.filter(|host| stage.group.values().any(|member| member == *host)).collect();
        hosts.sort_by_key(|host| self.0.observed.hosts.get(*host).is_none_or(HostView::is_empty));
        hosts.into_iter()
    }

    fn node<'a>(host: &'a HostName, observed: &'a ObservedCluster) -> Option<Node<'a>> {
        let view = observed.hosts.get(host)?;
        Some(Node::new(host.as_str(), view, view.catalog.as_ref().and_then(HostCatalog::catalog)))
    }

    /// Compares everything that the guests need, once all of it is known.
    fn check_import(
        self,
        host: &HostName,
        joiner: Node<'_>,
        members: &[Node<'_>],
    ) -> Result<Option<Remark>, Obstacle> {
        let involved =
            |name: &HostName| name == host || members.iter().any(|it| it.host == name.as_str());
        for (name, view) in self.0.observed.hosts.iter().filter(|(name, _)| involved(name)) {
            let member = members.iter().find(|member| member.host == name.as_str());
            if let Some(member) = member.filter(|member| member.view.inventory().is_none()) {
                return Err(guests_unknown(name, member.view));
            }
            view.catalog.as_ref().map_or(Ok(()), |known| refuse_unknown(host, name, known))?;
        }
        self.judge(host, "join with its guests", join_conflicts(joiner, members))
    }

    /// Refuses the conflicts that are not accepted, and describes the others.
    fn judge(
        self,
        host: &HostName,
        action: &str,
        conflicts: Vec<Conflict>,
    ) -> Result<Option<Remark>, Obstacle> {
        let nothing = BTreeSet::new();
        let known = self.0.observed.hosts.get(host).and_then(|view| view.catalog.as_ref());
        let accepted = known.map_or(&nothing, |known| &known.accepted);
        let (accepted, open): (Vec<_>, Vec<_>) =
            conflicts.into_iter().partition(|it| it.is_accepted(accepted));
        if let Some((first, others)) = open.split_first() {
            return Err(refusal(host, action, first, others));
        }
        let names = listed(accepted.iter().filter_map(|conflict| conflict.name.as_ref()));
        Ok((!names.is_empty()).then(|| Remark::loss(format!("accepted losses: {names}"))))
    }

    fn describe(host: &HostName, joiner: Node<'_>, member: Option<&Node<'_>>) -> Vec<Remark> {
        let Some((own, cluster)) = joiner.catalog.zip(member.and_then(|member| member.catalog))
        else {
            let unknown = Remark::loss(format!("the settings that {host} loses are not known"));
            return joiner.view.catalog.is_some().then_some(unknown).into_iter().collect();
        };
        let node = &joiner.view.hostname;
        let lost = losses(own, cluster, node, joiner.view.import.is_requested);
        let mut remarks: Vec<_> = notes(own, cluster, node, joiner.view.import.is_requested)
            .into_iter()
            .map(Remark::warning)
            .collect();
        if let Some(member) = member.filter(|_| joiner.view.import.is_requested) {
            remarks.extend(hidden_content(joiner, *member).into_iter().map(Remark::warning));
        }
        remarks.extend(lost.iter().enumerate().map(|(at, loss)| match at {
            0 => Remark::lost_setting(format!("{host} loses its {loss}")),
            _ => Remark::lost_setting(format!("its {loss}")),
        }));
        remarks
    }
}

fn joins(actions: &[Action]) -> bool {
    actions.iter().any(|action| matches!(action, Action::Join { .. }))
}

fn starts_joiner(stage: &Stage) -> bool {
    stage.actions.values().any(|actions| joins(actions))
}

fn refuse_unknown(joiner: &HostName, host: &HostName, known: &HostCatalog) -> Result<(), Obstacle> {
    let (cause, why) = match &known.report {
        CatalogReport::Read(_) => return Ok(()),
        CatalogReport::Pending => {
            (Cause::ImportPending, format!("the agent of {host} is still reading /etc/pve"))
        }
        CatalogReport::Unreadable(error) => {
            (Cause::GuestsUnknown, format!("the agent of {host} cannot read /etc/pve: {error}"))
        }
    };
    Obstacle::stop(cause, format!("{joiner} cannot join with its guests yet: {why}"))
}

/// Names the conflicts, and the way out of the first.
fn refusal(host: &HostName, action: &str, first: &Conflict, others: &[Conflict]) -> Obstacle {
    let cure =
        first.name.clone().map(|name| Field::of_host(host, "acceptedLosses").add(vec![name]));
    let accept = cure.as_ref().map(|_| format!(", or accept the loss: {STEP}"));
    let step = format!("; next step: {}{}", first.remedy, accept.unwrap_or_default());
    let mut message = format!("{host} cannot {action}: {}", first.problem);
    let others: Vec<_> = others.iter().map(|conflict| conflict.problem.clone()).collect();
    let ending = Step::sentence(&Step::fill(&step, cure.clone()));
    append(&mut message, &others, MOST_CHARS.saturating_sub(ending.len()));
    Obstacle::new(Cause::ImportConflict, message + &step).cured_by(cure)
}

/// Appends as many parts as fit, and counts the others.
fn append(text: &mut String, parts: &[String], limit: usize) {
    for (at, part) in parts.iter().enumerate() {
        if text.len() + part.len() > limit {
            let left = parts.len() - at;
            text.push_str(&format!(
                "; and {left} more (see `kubectl pvecm merge-check HOST CLUSTER`)"
            ));
            return;
        }
        text.extend(["; ", part]);
    }
}
