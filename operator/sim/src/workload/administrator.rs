//! The simulated administrator's actions in runs with HA, a QDevice, guests or other optional
//! features: events during the run, and the manual steps that are needed afterwards for the cluster
//! to match the spec.

use std::collections::BTreeSet;

use pvecm_agent::ports::DiskFile;
use pvecm_core::conf::{Document, edit};
use pvecm_core::node::ledger::Ledger;

use crate::model::api::Kind;
use crate::model::{HaCommand, Host, Mode, World};
use crate::workload::absence::Scenario;
use crate::workload::features::Feature;
use crate::workload::spec_edits::DesiredSpec;
use crate::workload::spec_options::{DeviceMode, DeviceSpec};

impl World {
    /// Starts HA and creates the first guests.
    pub fn set_up_features(&mut self, desired: &mut DesiredSpec) {
        if self.features.has(Feature::Ha) {
            desired.options.disarm = self.feature_rng.chance(600);
            self.start_ha();
        }
        for at in 0..desired.hosts {
            if self.features.has(Feature::Guests) && self.feature_rng.chance(500) {
                self.create_guest(at);
            }
        }
        if self.features.has(Feature::Ha) {
            self.warm_up_ha();
            self.apply_spec(desired);
        }
    }

    /// Adds the QDevice to the spec, or changes it.
    pub fn edit_device(&mut self, desired: &mut DesiredSpec) {
        let Some(witness) = self.witness() else { return };
        // With `lms`, some dead nodes cannot be removed at all (ADR 0015).
        let may_use_lms = !matches!(self.scenario, Scenario::Dead | Scenario::Recovery);
        let rng = &mut self.feature_rng;
        let mode = match rng.below(10) {
            0 if desired.options.device.is_some() => DeviceMode::Off,
            1..5 if may_use_lms => DeviceMode::Lms,
            _ => DeviceMode::Auto,
        };
        let generation = desired.options.device.map_or(0, |device| device.generation);
        let generation = generation + u32::from(rng.chance(300));
        desired.options.device = Some(DeviceSpec { witness, mode, generation });
        self.note("the user edits the QDevice", 0, || format!("{:?}", desired.options));
        self.apply_spec(desired);
    }

    /// Triggers random events of the enabled features, once per step of the run.
    pub fn feature_step(&mut self, desired: &mut DesiredSpec) {
        let features = self.features;
        let at = self.feature_rng.index(desired.hosts);
        let mut happens = |feature: Feature, chance: u64| {
            features.has(feature) && self.feature_rng.chance(chance)
        };
        let guest = happens(Feature::Guests, 200);
        let evacuation = happens(Feature::Guests, 400);
        let lrm_restart = happens(Feature::Ha, 350);
        let pmxcfs_restart = happens(Feature::Restarts, 400);
        let witness_fault = happens(Feature::Qdevice, 250);
        let device_edit = happens(Feature::Qdevice, 150);
        let typo = happens(Feature::Typos, 350);
        let delnode = happens(Feature::Delnode, 600);
        if guest && self.is_idle() {
            self.create_guest(at);
        }
        if evacuation {
            self.evacuate_guests(desired);
        }
        if lrm_restart {
            self.soon(move |world| world.restart_lrm(at));
        }
        if pmxcfs_restart {
            self.soon(move |world| world.restart_pve_cluster(at));
        }
        if witness_fault {
            self.soon(move |world| world.witness_fault(at));
        }
        if device_edit && !self.ends {
            self.edit_device(desired);
        }
        if typo {
            self.toggle_typo(desired, at);
        }
        if delnode {
            self.delnode(desired);
        }
    }

    /// Sometimes cuts a host off from all networks for so long that its watchdog expires. Returns
    /// the duration of the outage.
    pub fn long_outage(&mut self) -> u64 {
        let has_faults = self.features.has(Feature::Ha) && self.rates.hosts > 0;
        if !has_faults || !self.feature_rng.chance(120) {
            return 0;
        }
        let at = self.feature_rng.index(self.hosts.len());
        for network in self.hosts[at].addresses.keys() {
            for other in (0..self.hosts.len()).filter(|other| *other != at) {
                self.network.set(*network, at, other, false);
            }
        }
        self.disturb("host cut off", at);
        self.settle();
        self.feature_rng.between(50_000, 150_000)
    }

    /// Schedules a fault within the next seconds, unless the faults have stopped by then.
    fn soon(&mut self, fault: impl FnOnce(&mut Self) + Send + 'static) {
        let wait = self.feature_rng.below(6_000);
        self.later(wait, move |world| {
            if !world.healed {
                fault(world);
            }
        });
    }

    /// Whether no change is open and no agent has a stage in progress.
    fn is_idle(&self) -> bool {
        let has_stage = |host: &Host| {
            let ledger =
                host.ledger.as_ref().and_then(|l| serde_json::from_slice::<Ledger>(l).ok());
            ledger.is_some_and(|ledger| ledger.pending.is_some())
        };
        !self.has_open_change() && !self.hosts.iter().any(has_stage)
    }

    fn toggle_typo(&mut self, desired: &mut DesiredSpec, at: usize) {
        if desired.options.typo.take().is_none() {
            if !desired.nodes.contains_key(&at) || !self.hosts[at].quorate() {
                return;
            }
            desired.options.typo = Some(at);
            self.record("node name mistyped", at);
        }
        self.apply_spec(desired);
    }

    /// `pvecm delnode` for the last node of a healthy cluster, which then leaves the spec too.
    fn delnode(&mut self, desired: &mut DesiredSpec) {
        let Some(&at) = desired.nodes.keys().next_back() else { return };
        let members: BTreeSet<usize> = desired.nodes.keys().copied().collect();
        let is_healthy = |at: &usize| {
            self.can_commit(*at)
                && self.hosts[*at].daemon.as_ref().is_some_and(|d| d.members == members)
        };
        if self.deleted_node.is_some() || members.len() < 3 || !members.iter().all(is_healthy) {
            return;
        }
        if !self.is_idle() || self.is_locked(0) || self.hosts.iter().any(|host| host.edited) {
            return;
        }
        let Some(conf) = self.conf_without(at) else { return };
        self.create_guest(at);
        self.disturb("pvecm delnode", at);
        self.record("node removed manually", at);
        self.deleted_node = Some(at);
        // A node that still runs receives the new file before its corosync is killed.
        if self.feature_rng.chance(500) {
            self.kill_corosync(at);
        }
        self.land(0, Some(&conf));
        self.kill_corosync(at);
        self.later(1_000, |world| _ = world.reload(0));
        desired.nodes.remove(&at);
        // The deleted node would have to be reinstalled before it could join again.
        desired.hosts = at;
        self.apply_spec(desired);
        if self.feature_rng.chance(500) {
            return self.soon(move |world| world.restart_pve_cluster(at));
        }
        // Proxmox VE's guide for a manual separation stops pve-cluster on the node, and deletes its
        // directory in the cluster. Its guests are then in its own database only.
        self.end_pmxcfs(at);
        self.later(2_000, move |world| {
            _ = world.edit_db(0, |db| db.guests.retain(|_, directory| *directory != at));
        });
        self.later(120_000, move |world| world.start_pmxcfs(at));
    }

    /// The next corosync.conf without a node, if the other nodes keep quorum without it.
    fn conf_without(&mut self, at: usize) -> Option<Vec<u8>> {
        let (total, _, needed) = self.votes(at)?;
        let daemon = self.hosts[at].daemon.as_ref()?;
        let own = daemon.config()?.node(daemon.id)?.votes();
        let document = Document::parse(self.hosts[0].db.conf.as_ref()?);
        let shorter = edit::bump(&edit::shorten_list(&document, [daemon.id]).ok()?).ok()?;
        (total - own >= needed).then(|| shorter.to_bytes())
    }

    /// Takes the manual steps that the documentation asks for. `round` counts the calls.
    pub fn unblock(&mut self, desired: &mut DesiredSpec, round: u32) {
        // The first round waits, so that a harmful action of the operator has time to show.
        if round == 0 {
            if let Some(at) = self.deleted_node {
                self.restart_pve_cluster(at);
            }
            if self.waits_for_idle_ha(desired) {
                (0..self.hosts.len()).for_each(|at| self.restart_lrm(at));
            }
            return;
        }
        if desired.options.typo.take().is_some() {
            self.apply_spec(desired);
        }
        self.evacuate_guests(desired);
        self.evacuate_for_rename(desired);
        self.copy_authkey();
        let would_run_twice = self.stalled().as_deref() == Some("GuestWouldRunTwice");
        if let Some(at) = self.detached.filter(|_| would_run_twice) {
            self.remove_outdated_copies(at);
        }
        let member =
            (0..self.hosts.len()).find(|at| self.hosts[*at].quorate() && self.can_commit(*at));
        if let Some(at) = member.filter(|_| self.waits_for_idle_ha(desired)) {
            self.checks.disarmed_manually = self.queue_ha_command(at, HaCommand::Disarm).is_ok();
        }
        // While HA is disarmed, the CRM does not finish fencing a node that has returned.
        let _retried_next_round = self.arm_ha_again();
        let summary = self.ready_summary();
        let named = summary.split("pve-cluster` on ").nth(1);
        let named = named.and_then(|rest| rest.split(|c: char| !c.is_alphanumeric()).next());
        let is_named = |host: &Host| named == Some(host.name.as_str());
        if let Some(at) = self.hosts.iter().position(is_named).filter(|_| self.is_idle()) {
            self.start_pmxcfs(at);
        }
        if let Some(at) = self.deleted_node {
            if self.is_idle() {
                self.start_pmxcfs(at);
            }
            self.clean_unclaimed(at);
        }
    }

    /// Arms HA if the administrator has disarmed it for a change that is done. Returns whether the
    /// command was queued.
    pub fn arm_ha_again(&mut self) -> bool {
        let is_done = self.checks.disarmed_manually && self.is_ready();
        let member =
            (0..self.hosts.len()).find(|at| self.hosts[*at].quorate() && self.can_commit(*at));
        let member = member.filter(|at| is_done && self.is_ha_disarmed(*at));
        member.is_some_and(|at| self.queue_ha_command(at, HaCommand::Arm).is_ok())
    }

    /// Follows the step of `AuthkeyDiffers`, if hosts that were declared dead during a rotation have
    /// returned and no node has quorum. In any other case the product must cope without that.
    fn copy_authkey(&mut self) {
        if !self.stages.has_undecidable() || self.hosts.iter().any(Host::quorate) {
            return;
        }
        let problems = self.listed_faults();
        let is_named = |at: &usize| {
            let name = &self.hosts[*at].name;
            problems.iter().any(|it| it["code"] == "AuthkeyDiffers" && it["node"] == *name)
        };
        let running = (0..self.hosts.len()).filter(|at| self.hosts[*at].daemon.is_some());
        let (wrong, right): (Vec<usize>, Vec<usize>) = running.partition(is_named);
        let key = right.first().and_then(|at| self.hosts[*at].disk.get(&DiskFile::Authkey));
        let Some(key) = key.cloned() else { return };
        for at in wrong {
            self.disturb("authkey copied", at);
            self.hosts[at].disk.insert(DiskFile::Authkey, key.clone());
            self.kill_corosync(at);
            self.end_pmxcfs(at);
            self.hosts[at].db = crate::model::Db::default();
            self.checks.lost_database.insert(at);
            self.start_pmxcfs(at);
            let _refused = self.start_corosync(at);
        }
    }

    fn waits_for_idle_ha(&self, desired: &DesiredSpec) -> bool {
        let summary = self.ready_summary();
        !desired.options.disarm && summary.contains("set `spec.rollout.highAvailability: Disarm`")
    }

    /// Approves a change that waits only because of its risk level, or a rescue link. Quorum
    /// recoveries and cluster dissolutions are approved by the scenarios that cause them.
    pub fn approve_waiting_change(&mut self) {
        if self.ready_summary().contains("WaitingForApproval") {
            for risk in ["Live", "NodeRestart", "Outage"] {
                self.approve(risk);
            }
            self.approve_rescue();
            if self.detached.is_some() {
                self.approve("Dissolution");
            }
        }
    }

    /// The operator removes old cluster files only from hosts that it has assigned to the cluster
    /// (claimed). The administrator reinstalls the others.
    fn clean_unclaimed(&mut self, at: usize) {
        let object = self.api.get(Kind::Host, &self.hosts[at].name);
        let is_claimed = object.is_some_and(|host| !host.value["status"]["cluster"].is_null());
        let host = &self.hosts[at];
        if is_claimed || host.db.conf.is_none() || host.db.guests.values().any(|of| *of == at) {
            return;
        }
        self.disturb("host reinstalled", at);
        self.kill_corosync(at);
        let host = &mut self.hosts[at];
        host.disk.clear();
        host.db = Host::new(at, 0).db;
        if host.mode == Mode::Cluster {
            host.mode = Mode::Local;
        }
    }
}
