//! The next state of a permission.

use super::harm::Reboot;
use super::outlook::{Outlook, Unmovable};
use super::request::MaintenanceState::{
    Checking, Evacuating, Granted, Overdue, Refused, Returning,
};
use super::request::{Answer, Maintenance, MaintenanceState, Permission};
use super::standing::Standing;
use crate::pve::ha::DisarmObstacle;
use crate::situation::observed::ObservedCluster;

/// After this time, the problems of a node that has not returned are notified.
pub(super) const RETURNS_WITHIN_SECS: i64 = 15 * 60;

const UNDECIDED: &str = "the health checks have not settled";

/// Everything that one decision on a permission reads.
pub(in crate::rollout) struct Judge<'a> {
    pub maintenance: &'a Maintenance,
    pub standing: &'a Standing,
    pub observed: &'a ObservedCluster,
    /// The name of the change that has not ended.
    pub open_change: Option<&'a str>,
    pub awaits_heartbeats: bool,
    pub now_secs: i64,
}

impl Judge<'_> {
    /// A permission lasts as long as its request, and blocks others until its node is healthy.
    pub fn next(&self) -> Option<Permission> {
        let Maintenance { requested, moves_ha_guests, permission: stored, answer, .. } =
            self.maintenance;
        if let Some(held) = stored
            && let Some((state, message)) = self.continued(held)
        {
            return Some(self.enter(held.clone(), state, message));
        }
        let mut request = Permission {
            node: requested.clone()?,
            state: Checking,
            message: String::new(),
            moves_ha_guests: *moves_ha_guests,
            since_secs: self.now_secs,
        };
        let known = stored.as_ref().filter(|known| {
            known.node == request.node && matches!(known.state, Refused | Checking)
        });
        if let Some(known) = known {
            (request.state, request.since_secs) = (known.state, known.since_secs);
        }
        // The answer to another task says nothing about this request.
        let (state, message) = self.judge(&request, known.and(answer.as_ref()));
        Some(self.enter(request, state, message))
    }

    fn enter(&self, before: Permission, state: MaintenanceState, message: String) -> Permission {
        let since_secs = if before.state == state { before.since_secs } else { self.now_secs };
        Permission { state, message, since_secs, ..before }
    }

    /// The next state of a permission that was given. `None` if it was not, or if its node is back.
    fn continued(&self, held: &Permission) -> Option<(MaintenanceState, String)> {
        let is_requested = self.maintenance.requested.as_ref() == Some(&held.node);
        match held.state {
            Refused | Checking => None,
            Granted if is_requested => {
                Some((Granted, self.new_objection(held).unwrap_or_default()))
            }
            Evacuating if is_requested => Some(self.judge(held, self.maintenance.answer.as_ref())),
            Granted | Evacuating => Some((Returning, String::new())),
            Returning | Overdue => {
                let why = self.absence(held)?;
                if is_requested && self.may_go_down_again(held) {
                    return Some((Granted, String::new()));
                }
                let is_late =
                    held.state == Overdue || self.now_secs - held.since_secs >= RETURNS_WITHIN_SECS;
                Some((if is_late { Overdue } else { Returning }, why))
            }
        }
    }

    /// A node that has not returned may go down again, for its repair. Ceph is not asked for that. So a
    /// node that is up must wait for Ceph's daemons: its OSDs may have the last copies of some data.
    fn may_go_down_again(&self, held: &Permission) -> bool {
        let Maintenance { answer, comeback, .. } = self.maintenance;
        let lacks_daemons = *answer == Some(Answer::Done) && !comeback.missing_daemons().is_empty();
        !lacks_daemons && self.standing.objection(&held.node, self.open_change).is_none()
    }

    /// Why the permission would not be given now. It stays, because the node may be going down. But
    /// after a long drain, the administrator can still hold back the reboot.
    fn new_objection(&self, held: &Permission) -> Option<String> {
        self.standing.member(&held.node).filter(|node| node.is_online)?;
        let objection = self.standing.objection(&held.node, self.open_change);
        let of_ceph = || self.maintenance.comeback.ceph.as_ref()?.objection.clone();
        objection.map(|it| it.to_string()).or_else(of_ceph)
    }

    fn judge(&self, request: &Permission, answer: Option<&Answer>) -> (MaintenanceState, String) {
        let is_evacuating = request.state == Evacuating;
        let (stays, waits) =
            if is_evacuating { (Evacuating, Evacuating) } else { (Refused, Checking) };
        if let Some(objection) = self.standing.objection(&request.node, self.open_change) {
            return (stays, objection.to_string());
        }
        // The guests that HA moves for this request keep it busy.
        if let Some(fault) = self.ha_fault().filter(|_| !is_evacuating) {
            return (stays, fault);
        }
        let unmovable = self.unmovable(request);
        if let Some(guests) = unmovable.iter().find(|it| it.is_certain) {
            return (stays, guests.message.clone());
        }
        let comeback = &self.maintenance.comeback;
        match answer {
            None => (waits, unanswered(request)),
            Some(Answer::NotDone(why)) => match unmovable.first().filter(|_| is_evacuating) {
                Some(guests) => (stays, format!("{why}; {}", guests.message)),
                None => (stays, why.clone()),
            },
            // The running guests are reported with the answer, so they are current only now.
            Some(Answer::Done) if !is_evacuating && let Some(harm) = self.harm(request) => {
                (stays, harm)
            }
            Some(Answer::Done) if self.is_undecided() => (waits, UNDECIDED.to_owned()),
            Some(Answer::Done) if comeback.awaits_noout() => {
                (waits, format!("the agent of {} has not set noout yet", request.node))
            }
            Some(Answer::Done) if request.moves_ha_guests && !is_evacuating => {
                (Evacuating, String::new())
            }
            Some(Answer::Done) => match comeback.failed_move(&request.node) {
                Some(why) => (waits, why),
                None => (Granted, String::new()),
            },
        }
    }

    fn harm(&self, request: &Permission) -> Option<String> {
        let Maintenance { allows_shutdown, comeback, .. } = self.maintenance;
        let reboot = Reboot {
            running: comeback.nodes.get(&request.node).and_then(|it| it.running.as_ref()),
            moves_ha_guests: request.moves_ha_guests,
            allows_shutdown: *allows_shutdown,
        };
        reboot.harm(&request.node, &comeback.table, self.observed).map(|harm| harm.to_string())
    }

    /// The guests that HA is asked to move, and that the other nodes may be unable to start.
    fn unmovable(&self, request: &Permission) -> Vec<Unmovable> {
        let online = self.standing.members.iter().filter(|it| it.is_online);
        let others: Vec<&str> =
            online.map(|it| it.name.as_str()).filter(|name| *name != request.node).collect();
        let outlook = Outlook::new(&self.maintenance.comeback.table, &request.node, &others);
        outlook.filter(|_| request.moves_ha_guests).map(|it| it.unmovable).unwrap_or_default()
    }

    /// Why HA could not recover a guest now.
    fn ha_fault(&self) -> Option<String> {
        self.observed.current().find_map(|(host, view)| match view.fitness.disarm_obstacle? {
            DisarmObstacle::LrmStopped => None,
            obstacle => Some(obstacle.message(host)),
        })
    }

    /// Why a node does not count as back. One that has left, or is declared absent, is not waited for.
    fn absence(&self, held: &Permission) -> Option<String> {
        let node = self.standing.member(&held.node).filter(|node| !node.is_declared_absent)?;
        if let Some(fault) = self.standing.fault_of(node) {
            return Some(fault);
        }
        match &self.maintenance.answer {
            None => Some(unanswered(held)),
            Some(Answer::NotDone(why)) => Some(why.clone()),
            Some(Answer::Done) if node.trouble.is_some() => node.trouble.clone(),
            Some(Answer::Done) => {
                let missing = self.maintenance.comeback.absence(&held.node);
                missing.or_else(|| self.is_undecided().then(|| UNDECIDED.to_owned()))
            }
        }
    }

    const fn is_undecided(&self) -> bool {
        self.standing.is_undecided || self.awaits_heartbeats
    }
}

fn unanswered(permission: &Permission) -> String {
    format!("the agent of {} has not answered yet", permission.node)
}
