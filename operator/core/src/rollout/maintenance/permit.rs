//! The next state of a permission.

use std::collections::BTreeSet;

use super::harm;
use super::migrations::Delay;
use super::moves::{GuestWork, Move};
use super::orders::Action;
use super::outlook::Outlook;
use super::permission::MaintenanceState::{
    Checking, Evacuating, Granted, Overdue, Refused, Returning,
};
use super::permission::{Answer, MaintenanceState, Permission};
use super::placement::{Placement, Placer};
use super::request::Maintenance;
use super::standing::{Objection, Standing};
use crate::pve::ha::DisarmObstacle;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::ObservedCluster;

/// After this time, the problems of a node that has not returned are notified.
pub(super) const RETURNS_WITHIN_SECS: i64 = 15 * 60;

pub(super) const UNDECIDED: &str = "the health checks have not settled";

/// Everything that one decision on a permission or a run reads.
pub(in crate::rollout) struct Judge<'a> {
    pub maintenance: &'a Maintenance,
    pub standing: &'a Standing,
    pub observed: &'a ObservedCluster,
    /// The name of the change that has not ended.
    pub open_change: Option<&'a str>,
    /// `None` if the spec is invalid.
    pub desired: Option<&'a DesiredCluster>,
    pub awaits_heartbeats: bool,
    pub now_secs: i64,
}

/// Why a permission does not reach its next state.
pub(super) enum Hold {
    /// A report is outstanding, or work is under way.
    Pending(String),
    /// This may end by itself.
    Objection(String),
    /// Only the administrator can end this.
    Lasting(String),
}

impl From<Delay> for Hold {
    fn from(delay: Delay) -> Self {
        match delay {
            Delay::Pending(why) => Self::Pending(why),
            Delay::Failed(why) => Self::Lasting(why),
        }
    }
}

impl Judge<'_> {
    /// A permission lasts as long as its request, and blocks others until its node is healthy.
    pub fn next(&self) -> Option<Permission> {
        let Maintenance { requested, moves_ha_guests, permission: stored, answer, .. } =
            self.maintenance;
        if let Some(next) = stored.clone().and_then(|held| self.continued(held)) {
            return Some(next);
        }
        let mut request = Permission::new(requested.as_ref()?, *moves_ha_guests, self.now_secs);
        let known = stored.as_ref().filter(|known| {
            known.node == request.node && matches!(known.state, Refused | Checking)
        });
        if let Some(known) = known {
            (request.state, request.since_secs) = (known.state, known.since_secs);
        }
        // The answer to another task says nothing about this request.
        Some(match self.check(&request.node, known.and(answer.as_ref())) {
            Ok(guests) => {
                let has_moves = guests.moves.iter().any(|it| it.target.is_some());
                let has_chores = self.maintenance.options.is_leaving || !guests.kept_off.is_empty();
                let has_work = has_moves || has_chores || *moves_ha_guests;
                let state = if has_work { Evacuating } else { Granted };
                self.enter(Permission { guests, ..request }, state, None)
            }
            Err(delay @ Hold::Pending(_)) => self.enter(request, Checking, Some(delay)),
            Err(delay) => self.enter(request, Refused, Some(delay)),
        })
    }

    fn enter(
        &self,
        before: Permission,
        state: MaintenanceState,
        delay: Option<Hold>,
    ) -> Permission {
        let since_secs = if before.state == state { before.since_secs } else { self.now_secs };
        let is_stuck = matches!(delay, Some(Hold::Lasting(_)));
        let message = match delay {
            Some(Hold::Pending(why) | Hold::Objection(why) | Hold::Lasting(why)) => why,
            None => String::new(),
        };
        Permission { state, message, since_secs, is_stuck, ..before }
    }

    /// The next state of a permission that was given. `None` if it was not, or if its node is back.
    fn continued(&self, mut held: Permission) -> Option<Permission> {
        let is_requested = self.maintenance.requested.as_ref() == Some(&held.node);
        held.guests.orders.clear();
        let (state, delay) = match held.state {
            Refused | Checking => return None,
            Granted if is_requested => (Granted, self.new_objection(&held).map(Hold::Objection)),
            Evacuating if is_requested => {
                match self.evacuate(&mut held).and_then(|()| self.finish_chores(&mut held)) {
                    Ok(()) => (Granted, None),
                    Err(delay) => (Evacuating, Some(delay)),
                }
            }
            Granted | Evacuating => (Returning, None),
            Returning | Overdue => {
                let delay = self.bring_home(&mut held).err()?;
                let is_late =
                    held.state == Overdue || self.now_secs - held.since_secs >= RETURNS_WITHIN_SECS;
                if is_requested && self.may_go_down_again(&held) {
                    held.guests.orders.clear();
                    (if self.is_up() { Evacuating } else { Granted }, None)
                } else {
                    (if is_late { Overdue } else { Returning }, Some(delay))
                }
            }
        };
        Some(self.enter(held, state, delay))
    }

    /// Whether the returning node can take guests.
    fn is_up(&self) -> bool {
        matches!(self.maintenance.answer, Some(Answer::Done | Answer::AwaitsHa(_)))
    }

    /// A node that has not returned may go down again, for its repair. Ceph is not asked for that. So a
    /// node that is up must wait for Ceph's daemons: its OSDs may have the last copies of some data.
    fn may_go_down_again(&self, held: &Permission) -> bool {
        let lacks_daemons = self.is_up() && !self.maintenance.comeback.missing_daemons().is_empty();
        !lacks_daemons && self.require_no_objection(&held.node).is_ok()
    }

    /// Why the permission would not be given now. It stays, because the node may be going down. But
    /// the reboot can still be held back.
    fn new_objection(&self, held: &Permission) -> Option<String> {
        self.standing.member(&held.node).filter(|node| node.is_online)?;
        match self.require_no_objection(&held.node).and_then(|()| self.require_idle(held)) {
            Err(Hold::Pending(why) | Hold::Objection(why) | Hold::Lasting(why)) => Some(why),
            Ok(()) => self.maintenance.comeback.ceph.as_ref()?.objection.clone(),
        }
    }

    /// Why the cluster cannot do without a node.
    pub(super) fn objection<'a>(
        &'a self,
        node: &'a str,
        may_lose_quorum: bool,
    ) -> Option<Objection<'a>> {
        // A node with an armed watchdog resets itself without quorum.
        let has_ha =
            self.maintenance.comeback.table.has_ha_resources() || harm::is_ha_active(self.observed);
        match self.standing.objection(node, self.open_change)? {
            Objection::TwoNodes if has_ha => Some(Objection::TwoNodesWithHa),
            Objection::TwoNodes if may_lose_quorum => None,
            objection => Some(objection),
        }
    }

    fn require_no_objection(&self, node: &str) -> Result<(), Hold> {
        let options = self.maintenance.options;
        match self.objection(node, options.allow_quorum_loss) {
            // A leaving node votes until its removal, which has its own checks.
            Some(Objection::TwoNodes | Objection::TwoNodesWithHa | Objection::QuorumLost(_))
                if options.is_leaving => {}
            Some(it @ (Objection::TwoNodes | Objection::TwoNodesWithHa)) => {
                return Err(Hold::Lasting(it.to_string()));
            }
            Some(it) => return Err(Hold::Objection(it.to_string())),
            None => {}
        }
        // An upgrade restarts corosync, and a reboot may follow it.
        let installs =
            |other: &&str| self.maintenance.work_of(other).is_some_and(|it| it.is_installing);
        match self.standing.others(node).into_iter().find(installs) {
            Some(other) => Err(Hold::Objection(format!("{other} is installing packages"))),
            None => Ok(()),
        }
    }

    /// Decides a new request, and places the node's guests.
    fn check(&self, node: &str, answer: Option<&Answer>) -> Result<GuestWork, Hold> {
        self.require_no_objection(node)?;
        self.ha_fault().map_or(Ok(()), |fault| Err(Hold::Objection(fault)))?;
        // The running guests are reported with the answer, so they are current only now.
        require_done(node, answer)?;
        let Maintenance { comeback, options, .. } = self.maintenance;
        let moves = accepted(&self.place(self.maintenance.placer(), node, &BTreeSet::new())?)?;
        self.require_settled(node)?;
        let kept_off = if options.is_leaving { Vec::new() } else { comeback.started_by_boot(node) };
        Ok(GuestWork { moves, kept_off, orders: Vec::new() })
    }

    /// Places the guests that have to leave the node, except the `settled` ones.
    pub(super) fn place<'p>(
        &'p self,
        placer: Placer<'p>,
        node: &'p str,
        settled: &BTreeSet<u32>,
    ) -> Result<Placement<'p>, Hold> {
        let comeback = &self.maintenance.comeback;
        let running = comeback.running_on(node);
        if let Some(kill) = harm::kill(node, running, &comeback.table, self.observed) {
            return Err(Hold::Lasting(kill));
        }
        if running.is_none() && !placer.options.allow_shutdown {
            return Err(Hold::Objection(harm::unknown_guests(node)));
        }
        let guests = running.map(|running| running - settled).unwrap_or_default();
        // Both ends of a migration have a process, and one of them has the configuration.
        if let Some(id) = guests.iter().find(|id| comeback.owner(**id).is_some_and(|it| it != node))
        {
            return Err(Hold::Pending(format!("{node} has a second process of guest {id}")));
        }
        if let Some(id) = comeback.unlisted(node, &guests) {
            return Err(Hold::Pending(format!("{node} has not reported what guest {id} needs")));
        }
        let others = self.standing.others(node);
        let is_silent =
            |it: &&str| self.maintenance.work_of(it).is_none_or(|it| it.capacity.is_none());
        let needs_room = !guests.is_empty() && !placer.options.no_migration;
        if let Some(silent) =
            others.iter().copied().chain([node]).find(is_silent).filter(|_| needs_room)
        {
            return Err(Hold::Pending(format!(
                "the agent of {silent} has not reported its memory"
            )));
        }
        let all = self.maintenance.guests_to_move(node).map(|all| all - settled);
        Ok(placer.place(node, &all.unwrap_or_default(), &others))
    }

    /// Orders the migrations that are due, and ends when the node runs only the guests that may stay.
    fn evacuate(&self, held: &mut Permission) -> Result<(), Hold> {
        let Maintenance { comeback, answer, .. } = self.maintenance;
        let node = held.node.clone();
        self.require_no_objection(&node)?;
        let outlook = Outlook::new(&comeback.table, &node, &self.standing.others(&node));
        let outlook = outlook.filter(|_| held.moves_ha_guests).unwrap_or_default();
        // A guest may have been started since the check.
        let settled = held.guests.moves.iter().map(|it| it.guest).chain(outlook.of_ha).collect();
        let placer = Placer { moves_ha_guests: held.moves_ha_guests, ..self.maintenance.placer() };
        let added = self.place(placer, &node, &settled).and_then(|it| accepted(&it));
        held.guests.moves.extend(added.iter().flatten().cloned());
        self.maintenance.order_chore(held, Action::LeaveRules)?;
        let migrations = self.maintenance.outward_orders(held);
        let delay = self.maintenance.delay(&migrations);
        held.guests.orders.extend(migrations);
        delay.map_or(Ok(()), Err)?;
        added?;
        match (answer, outlook.unmovable.first()) {
            (Some(Answer::NotDone(why)), Some(guests)) => {
                return Err(Hold::Objection(format!("{why}; {}", guests.message)));
            }
            (answer, _) => require_done(&node, answer.as_ref())?,
        }
        if self.maintenance.work_of(&node).is_some_and(|it| it.is_working) {
            return Err(Hold::Pending(format!("{node} is completing a migration")));
        }
        self.require_idle(held)?;
        let kept_off = self.maintenance.work_of(&node).map_or(&[][..], |it| &it.kept_off);
        let mut due = comeback.started_by_boot(&node).into_iter();
        if let Some(id) = due.find(|id| held.guests.kept_off.contains(id) && !kept_off.contains(id))
        {
            return Err(Hold::Pending(format!("a boot of {node} would still start guest {id}")));
        }
        self.require_settled(&node)?;
        comeback.failed_move(held).map_or(Ok(()), |why| Err(Hold::Pending(why)))
    }

    /// Takes a node that has lost its last guest out of the settings. Its guests then stay away.
    fn finish_chores(&self, held: &mut Permission) -> Result<(), Hold> {
        if !self.maintenance.options.is_leaving {
            return Ok(());
        }
        if self.maintenance.guests_to_move(&held.node).is_none_or(|left| !left.is_empty()) {
            return Err(Hold::Pending(format!("{} has not reported that it is empty", held.node)));
        }
        self.maintenance.order_chore(held, Action::LeaveSettings)?;
        held.guests = GuestWork::default();
        Ok(())
    }

    /// Fails while a reboot would abort a task, or stop a guest without consent.
    fn require_idle(&self, held: &Permission) -> Result<(), Hold> {
        let node = &held.node;
        if let Some(busy) = self.maintenance.work_of(node).and_then(|it| it.busy.clone()) {
            return Err(Hold::Pending(busy));
        }
        let running = self.maintenance.comeback.running_on(node);
        let left = running.map(|it| it - &held.guests.staying()).unwrap_or_default();
        if left.is_empty() {
            return Ok(());
        }
        let guests = self.maintenance.comeback.table.named(&left);
        Err(Hold::Pending(format!(
            "{node} runs {guests}, which a reboot would shut down; migrate or stop such guests"
        )))
    }

    fn require_settled(&self, node: &str) -> Result<(), Hold> {
        if self.is_undecided() {
            return Err(Hold::Pending(UNDECIDED.to_owned()));
        }
        if self.maintenance.comeback.awaits_noout() {
            return Err(Hold::Pending(format!("the agent of {node} has not set noout yet")));
        }
        Ok(())
    }

    /// Why HA could not recover a guest now.
    fn ha_fault(&self) -> Option<String> {
        self.observed.current().find_map(|(host, view)| match view.fitness.disarm_obstacle? {
            DisarmObstacle::LrmStopped => None,
            obstacle => Some(obstacle.message(host)),
        })
    }

    /// Orders the guests home, and ends when everything is back. A node that has left the cluster or the
    /// spec, or is declared absent, is not waited for.
    fn bring_home(&self, held: &mut Permission) -> Result<(), Hold> {
        let Maintenance { comeback, answer, nodes, .. } = self.maintenance;
        let member = self.standing.member(&held.node).filter(|node| !node.is_declared_absent);
        let is_listed =
            |spec: &DesiredCluster| spec.nodes.iter().any(|it| it.name.as_str() == held.node);
        let Some(node) = member.filter(|_| self.desired.is_none_or(is_listed)) else {
            return Ok(());
        };
        let pending = |why: Option<String>| why.map_or(Ok(()), |why| Err(Hold::Pending(why)));
        pending(self.standing.fault_of(node))?;
        if self.is_up() {
            pending(node.trouble.clone())?;
            held.guests.orders = self.maintenance.homeward_orders(held);
        }
        self.maintenance.delay(&held.guests.orders).map_or(Ok(()), |it| Err(Hold::from(it)))?;
        require_done(&held.node, answer.as_ref())?;
        pending(comeback.absence(held))?;
        // The next node's guests need this one.
        let is_avoided =
            held.moves_ha_guests && comeback.table.in_ha_maintenance().contains(&held.node);
        pending(is_avoided.then(|| "HA has not ended its maintenance mode yet".to_owned()))?;
        for (name, work) in nodes.iter().filter_map(|(name, it)| Some((name, it.work.as_ref()?))) {
            pending(
                work.is_working.then(|| format!("{name} is completing a migration or a start")),
            )?;
            pending(work.kept_off.first().map(|id| format!("guest {id} lacks its `onboot` yet")))?;
        }
        pending(self.is_undecided().then(|| UNDECIDED.to_owned()))
    }

    pub(super) const fn is_undecided(&self) -> bool {
        self.standing.is_undecided || self.awaits_heartbeats
    }
}

fn accepted(placement: &Placement<'_>) -> Result<Vec<Move>, Hold> {
    match placement.obstacles() {
        obstacles if obstacles.is_empty() => Ok(placement.moves()),
        obstacles => Err(Hold::Lasting(obstacles.join(". "))),
    }
}

fn require_done(node: &str, answer: Option<&Answer>) -> Result<(), Hold> {
    match answer {
        None => Err(Hold::Pending(format!("the agent of {node} has not answered yet"))),
        Some(Answer::NotDone(why) | Answer::AwaitsHa(why)) => Err(Hold::Objection(why.clone())),
        Some(Answer::Done) => Ok(()),
    }
}
