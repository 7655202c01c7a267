//! Restores the running configuration after a manual edit of /etc/pve/corosync.conf that no daemon
//! has loaded (ADR 0022).
//!
//! The disks come first, because no node survives a restart of corosync until then. pmxcfs leaves
//! them alone afterwards, since their version is the higher one (pmxcfs.md 4).

use super::unmanaged::has_unmanaged_edits;
use crate::change::{Action, ConfText, Parent, Plan, Proposed};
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
#[derive(Debug, Clone, Copy)]
struct Rejection<'a> {
    /// `None` if the file was deleted.
    rejected: Option<&'a FileView>,
    /// The file that the members run instead.
    running: &'a FileView,
    text: &'a str,
}

/// Plans the repair, if /etc/pve has a file that no member runs.
pub(crate) fn plan(situation: Situation<'_>) -> Result<Option<Plan<Proposed>>, Obstacle> {
    let Situation { desired, observed, .. } = situation;
    let Some(rejection) = Rejection::find(situation) else { return Ok(None) };
    let assumed = rejection.as_if_restored(situation);
    let assumed = Situation { observed: &assumed, ..situation };
    let leaving = assumed.leaving();
    let explained = |obstacle: Obstacle| {
        let fault = rejection.fault();
        obstacle
            .and(&format!("/etc/pve/corosync.conf {fault}, and is restored once that is resolved"))
    };
    match establish(assumed, &leaving).map_err(explained)? {
        StartingState::Cluster(baseline) => rejection.plan(desired, observed, &baseline).map(Some),
        StartingState::Empty(_) => Ok(None),
    }
}

impl<'a> Rejection<'a> {
    fn find(situation: Situation<'a>) -> Option<Self> {
        let Situation { desired, observed, .. } = situation;
        let members = || observed.hosts.values().filter(|view| view.connected && view.quorate);
        let reports = || members().filter_map(|view| Some((view, view.running_file.as_ref()?)));
        // A daemon that restarted during an interrupted repair already runs a higher version.
        let (reporter, running) = reports().max_by_key(|(_, file)| file.version)?;
        let (text, rejected) = (running.text.as_deref()?, reporter.pmxcfs_file.as_ref());
        let config = Config::parse(text).ok()?;
        let is_same = |file: &FileView| {
            let other = file.text.as_deref().unwrap_or_default();
            edit::same_apart_from_version(text.as_bytes(), other.as_bytes())
        };
        // An agent that was down while its daemon loaded the file does not know it.
        let runs_it = |view: &HostView| match &view.running_file {
            Some(file) => is_same(file),
            None => {
                reports().any(|(_, file)| file.version == view.running_version)
                    && (view.loaded_file().is_none()
                        || view.drift.iter().any(HostDrift::is_running))
            }
        };
        let digest = |file: Option<&FileView>| file.map(|file| file.digest);
        let agrees = |view: &HostView| {
            digest(view.pmxcfs_file.as_ref()) == digest(rejected) && runs_it(view)
        };
        let mut listed = members().filter(|view| is_listed(&config, situation.node_name(view)));
        (config.cluster_name == desired.name && listed.all(agrees)).then_some(Self {
            rejected,
            running,
            text,
        })
    }

    /// The reports with the running file in every place, so that all other checks of the baseline
    /// apply as usual.
    fn as_if_restored(self, situation: Situation<'_>) -> ObservedCluster {
        let mut assumed = situation.observed.clone();
        let Ok(config) = Config::parse(&self.text) else {
            return assumed;
        };
        let is_member = |view: &&mut HostView| {
            is_listed(&config, situation.node_name(view)) && !view.is_empty()
        };
        for view in assumed.hosts.values_mut().filter(is_member) {
            view.pmxcfs_file = Some(self.running.clone());
            view.disk_file = Some(self.running.clone());
            view.running_version = view.running_version.and(self.running.version);
            view.drift.clear();
        }
        assumed
    }

    fn fault(self) -> &'static str {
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
        self,
        desired: &DesiredCluster,
        observed: &ObservedCluster,
        baseline: &Baseline<'_>,
    ) -> Result<Plan<Proposed>, Obstacle> {
        let version = first_free(observed)?;
        let document = edit::set_version(&baseline.document, version);
        let config = conf_text(version, &document.map_err(|error| not_editable(&error))?)?;
        let hosts = || baseline.up().map(|(_, member)| &member.node.host);
        let names = baseline.hosts_up();
        let rejected = self.rejected.map(|file| file.digest);
        let unmanaged = has_unmanaged_edits(desired, self.text, self.rejected);
        let disks = format!("Back up the rejected file, and restore the local file on {names}");
        let on_disk = Action::RestoreLocalConfig { rejected, unmanaged };
        let cluster = "Restore /etc/pve/corosync.conf".to_owned();
        let in_cluster = Action::RestoreClusterConfig { rejected };
        let reload = format!("Reload corosync on {names}");
        let stages = vec![
            local(desired, disks, &config, hosts(), &on_disk),
            local(desired, cluster, &config, hosts().take(1), &in_cluster),
            local(desired, reload, &config, hosts(), &Action::Reload {}),
        ];
        let ConfText { version, digest, .. } = baseline.conf;
        let summary = format!(
            "Restore the running configuration (version {version}), because \
             /etc/pve/corosync.conf {}",
            self.fault()
        );
        Ok(Plan::proposed(Some(Parent { version, digest }), desired.generation, summary, stages))
    }
}

fn is_listed(config: &Config, name: &str) -> bool {
    config.nodes.iter().any(|node| node.name.as_str() == name)
}
