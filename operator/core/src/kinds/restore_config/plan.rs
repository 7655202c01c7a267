//! Restores the running configuration after a manual edit of /etc/pve/corosync.conf that no daemon
//! has loaded (ADR 0022).
//!
//! The disks come first, because no node survives a restart of corosync until then. pmxcfs leaves
//! them alone afterwards, since their version is the higher one (pmxcfs.md 4).

use super::unmanaged::has_unmanaged_edits;
use crate::change::{Action, ConfText, Parent, Plan, Proposed, Stage};
use crate::conf::host_drift::HostDrift;
use crate::conf::{Config, Document, edit};
use crate::kinds::common::plan::baseline::{Baseline, StartingState, establish};
use crate::kinds::common::plan::builder::{conf_text, first_free, not_editable};
use crate::kinds::common::plan::repair_stage::local;
use crate::reason::Obstacle;
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::{FileView, HostView, ObservedCluster};

/// A file in /etc/pve that no member has loaded.
#[derive(Debug)]
struct Rejection<'a> {
    /// `None` if the file was deleted.
    rejected: Option<&'a FileView>,
    /// The file that the members run instead.
    running: &'a FileView,
    text: &'a str,
    config: Config,
}

/// Plans the repair, if /etc/pve has a file that no member runs.
pub(crate) fn plan(situation: Situation<'_>) -> Result<Option<Plan<Proposed>>, Obstacle> {
    let Situation { desired, observed, .. } = situation;
    let Some(rejection) = Rejection::find(situation) else { return Ok(None) };
    let assumed = rejection.as_if_restored(situation);
    let assumed = Situation { observed: &assumed, ..situation };
    let leaving = assumed.leaving();
    match establish(assumed, &leaving).map_err(|obstacle| rejection.add_to(obstacle))? {
        StartingState::Cluster(baseline) => rejection.plan(desired, observed, &baseline).map(Some),
        StartingState::Empty(_) => Ok(None),
    }
}

impl<'a> Rejection<'a> {
    /// `None` unless all quorate members run one file, and have the same other file in /etc/pve.
    fn find(situation: Situation<'a>) -> Option<Self> {
        let hosts = situation.observed.hosts.values();
        let quorate: Vec<&HostView> = hosts.filter(|view| view.connected && view.quorate).collect();
        let rejection = Self::of_newest_report(&quorate)?;
        if rejection.config.cluster_name != situation.desired.name {
            return None;
        }
        for view in quorate.iter().filter(|view| rejection.lists(situation.node_name(view))) {
            if !rejection.is_in_etc_pve_of(view) || !rejection.is_run_by(view, &quorate) {
                return None;
            }
        }
        Some(rejection)
    }

    /// A daemon that restarted during an interrupted repair already runs a higher version.
    fn of_newest_report(quorate: &[&'a HostView]) -> Option<Self> {
        let reports = quorate.iter().filter_map(|&view| Some((view, view.running_file.as_ref()?)));
        let (reporter, running) = reports.max_by_key(|(_, file)| file.version)?;
        let text = running.text.as_deref()?;
        let config = Config::parse(text).ok()?;
        Some(Self { rejected: reporter.pmxcfs_file.as_ref(), running, text, config })
    }

    fn lists(&self, name: &str) -> bool {
        self.config.nodes.iter().any(|node| node.name.as_str() == name)
    }

    fn is_in_etc_pve_of(&self, view: &HostView) -> bool {
        view.pmxcfs_file.as_ref().map(|file| file.digest) == self.rejected.map(|file| file.digest)
    }

    /// Whether this member's daemon has loaded the running file.
    fn is_run_by(&self, view: &HostView, quorate: &[&HostView]) -> bool {
        if let Some(file) = &view.running_file {
            let other = file.text.as_deref().unwrap_or_default();
            return edit::same_apart_from_version(self.text.as_bytes(), other.as_bytes());
        }
        // An agent that was down while its daemon loaded the file does not know it.
        let mut reported = quorate.iter().filter_map(|other| other.running_file.as_ref());
        let runs_reported_version = reported.any(|file| file.version == view.running_version);
        let runs_unknown_file =
            view.loaded_file().is_none() || view.drift.iter().any(HostDrift::is_running);
        runs_reported_version && runs_unknown_file
    }

    /// The reports with the running file in every place, so that all other checks of the baseline
    /// apply as usual.
    fn as_if_restored(&self, situation: Situation<'_>) -> ObservedCluster {
        let mut assumed = situation.observed.clone();
        for view in assumed.hosts.values_mut() {
            if self.lists(situation.node_name(view)) && !view.is_empty() {
                view.pmxcfs_file = Some(self.running.clone());
                view.disk_file = Some(self.running.clone());
                view.running_version = view.running_version.and(self.running.version);
                view.drift.clear();
            }
        }
        assumed
    }

    /// Says in an obstacle of the baseline that the repair waits for it.
    fn add_to(&self, obstacle: Obstacle) -> Obstacle {
        let fault = self.fault();
        obstacle
            .and(&format!("/etc/pve/corosync.conf {fault}, and is restored once that is resolved"))
    }

    fn fault(&self) -> &'static str {
        let Some(rejected) = self.rejected else { return "was deleted" };
        let document = Document::parse(rejected.text.as_deref().unwrap_or_default().as_bytes());
        match rejected.text.as_deref() {
            Some(text) if text.trim().is_empty() => "is empty",
            _ if Config::read(&document).is_err() => "is invalid",
            _ if rejected.version < self.running.version => "has a lower config_version",
            _ => "has an edit that corosync refused",
        }
    }

    fn plan(
        &self,
        desired: &DesiredCluster,
        observed: &ObservedCluster,
        baseline: &Baseline<'_>,
    ) -> Result<Plan<Proposed>, Obstacle> {
        let version = first_free(observed)?;
        let document = edit::set_version(&baseline.document, version);
        let config = conf_text(version, &document.map_err(|error| not_editable(&error))?)?;
        let stages = self.stages(desired, &config, baseline);
        let ConfText { version, digest, .. } = baseline.conf;
        let summary = format!(
            "Restore the running configuration (version {version}), because \
             /etc/pve/corosync.conf {}",
            self.fault()
        );
        Ok(Plan::proposed(Some(Parent { version, digest }), desired.generation, summary, stages))
    }

    fn stages(
        &self,
        desired: &DesiredCluster,
        config: &ConfText,
        baseline: &Baseline<'_>,
    ) -> Vec<Stage> {
        let hosts = || baseline.up().map(|(_, member)| &member.node.host);
        let names = baseline.hosts_up();
        let rejected = self.rejected.map(|file| file.digest);
        let unmanaged = has_unmanaged_edits(desired, self.text, self.rejected);

        let summary = format!("Back up the rejected file, and restore the local file on {names}");
        let action = Action::RestoreLocalConfig { rejected, unmanaged };
        let restore_disks = local(desired, summary, config, hosts(), &action);

        let summary = "Restore /etc/pve/corosync.conf".to_owned();
        let action = Action::RestoreClusterConfig { rejected };
        let restore_etc_pve = local(desired, summary, config, hosts().take(1), &action);

        let summary = format!("Reload corosync on {names}");
        let reload = local(desired, summary, config, hosts(), &Action::Reload {});
        vec![restore_disks, restore_etc_pve, reload]
    }
}
