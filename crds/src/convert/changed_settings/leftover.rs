//! Reports the settings that have left the spec and are still active.

use std::net::IpAddr;

use ipnet::IpNet;
use kube::ResourceExt as _;
use pvecm_core::health::{Code, Problem, Subject};
use pvecm_core::reason::{Means, STEP};

use super::memory::ChangedSettings;
use super::revertible::can_revert;
use crate::cluster::{ChangedSetting, PveCluster, PveClusterSpec};
use crate::spec::fields::{self, DEVICE, LINK, NETWORK};

/// Leaves room for other problems in the status.
const MOST_LISTED: usize = 16;
/// The fields of these sections are valid only together.
const SECTIONS: [&str; 4] =
    ["spec.migration", "spec.replication", "spec.totem.compression", "spec.management"];

impl ChangedSettings {
    /// One problem for each leftover that no change is going to revert.
    pub fn problems(&self, cluster: &PveCluster, is_settled: bool) -> Vec<Problem> {
        let stays =
            |it: &&ChangedSetting| self.is_left_over(it) && (is_settled || !self.reverts(it));
        let mut problems: Vec<_> = self
            .entries
            .iter()
            .filter(stays)
            .filter(|entry| !self.is_used_network(entry))
            .map(|entry| self.problem(cluster, entry))
            .collect();
        problems.sort_by_key(|problem| problem.severity);
        problems.truncate(MOST_LISTED);
        problems
    }

    /// The advice to remove the addresses of such a network would cut a link, or stop migrations.
    fn is_used_network(&self, ChangedSetting { field, .. }: &ChangedSetting) -> bool {
        let network = fields::list_keys(field).next().and_then(|key| key.parse::<IpNet>().ok());
        let Some(network) = network.filter(|_| fields::shape(field) == NETWORK) else {
            return false;
        };
        self.stated.values().flatten().any(|value| match value.parse::<IpNet>() {
            Ok(other) => other.contains(&network) || network.contains(&other),
            Err(_) => value.parse().is_ok_and(|address: IpAddr| network.contains(&address)),
        })
    }

    fn problem(&self, cluster: &PveCluster, entry: &ChangedSetting) -> Problem {
        let ChangedSetting { field, before, .. } = entry;
        let now = self.present.get(field).and_then(Option::as_deref);
        let before = before.as_deref();
        let is_insecure = fields::is_unencrypted(field, now);
        let (code, effect) = if is_insecure {
            (Code::InsecureLeftover, "the traffic is still unencrypted")
        } else {
            (Code::SettingLeftover, "its change is still active")
        };
        let reset = self.reset(&cluster.spec, entry);
        let choice = if fields::is_unencrypted(field, before) {
            format!("put it back into the spec, or {reset} to switch encryption off again")
        } else {
            format!("{reset}, or put it back into the spec to keep it")
        };
        let name = cluster.name_any();
        let namespace = cluster.namespace().unwrap_or_default();
        let subject = Subject { component: Some(field.clone()), ..Subject::default() };
        if fields::shape(field) == NETWORK {
            let network = fields::list_keys(field).next().unwrap_or_default();
            let headline = format!("The nodes still have their addresses in {network}");
            return Problem::new(code, subject, headline)
                .because("The cluster's settings no longer list that network.")
                .then(reset);
        }
        let [now, before] = [now, before].map(|value| value.unwrap_or("not set"));
        Problem::new(code, subject, format!("{field} was removed, but {effect}"))
            .because(format!("It is {now} now, and was {before} before the spec changed it."))
            .then_use(
                format!("{choice}. To edit the spec, use Git if it is kept there, or else {STEP}"),
                [Means::command(format!("edit {name} -n {namespace}"))],
            )
    }

    /// The edit that gives a setting its earlier value.
    fn reset(&self, spec: &PveClusterSpec, entry: &ChangedSetting) -> String {
        let ChangedSetting { field, before, .. } = entry;
        let key = fields::list_keys(field).next().unwrap_or_default();
        // A list with one link would remove all others.
        let lacks_links = spec.links.is_empty() && field.starts_with("spec.links[");
        match (fields::shape(field).as_str(), before) {
            (LINK, None) => format!("list all links except link {key} in `spec.links`"),
            (LINK, Some(_)) => format!("list all links in `spec.links`, and add link {key}"),
            (NETWORK, _) => {
                format!("remove the nodes' addresses in {key} by hand once nothing uses them")
            }
            (DEVICE, _) if !can_revert(entry) => {
                format!("describe the earlier QDevice in `{DEVICE}`")
            }
            (_, None) => "set `spec.rollout.removedSettings: Revert`".to_owned(),
            (_, Some(before)) if lacks_links => {
                format!("list all links in `spec.links`, and set `{field}: {before}`")
            }
            (_, Some(before)) => match SECTIONS.into_iter().find(|it| field.starts_with(it)) {
                Some(section) => self.reset_section(spec, section),
                None => format!("set `{field}: {before}`"),
            },
        }
    }

    fn reset_section(&self, spec: &PveClusterSpec, section: &str) -> String {
        let is_part = |it: &&ChangedSetting| it.field.starts_with(section) && self.is_left_over(it);
        let restored =
            self.spec_with(spec, &self.entries.iter().filter(is_part).collect::<Vec<_>>());
        let value = section.split('.').skip(1).fold(&restored, |value, name| &value[name]);
        format!("set `{section}: {value}`")
    }
}
