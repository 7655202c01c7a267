//! Chooses the corosync.conf for a cluster without quorum, and corrects its addresses.

use std::collections::BTreeMap;
use std::net::IpAddr;

use crate::change::{ConfText, Plan, Probe, Proposed, RepairAction, Risk, Stage};
use crate::conf::host_drift::HostDrift;
use crate::conf::quorum::{expected, needed_by};
use crate::conf::{Config, Document, edit, with_braces_restored};
use crate::health::Code;
use crate::ids::{ConfigVersion, LinkNumber};
use crate::kinds::common::plan::addresses;
use crate::kinds::common::plan::baseline::{Member, away_nodes, host_list};
use crate::kinds::common::plan::builder::{
    conf_text, first_free, formation_secs, limits, not_editable,
};
use crate::kinds::common::plan::repair_stage::{KnownFile, available};
use crate::reason::{Cause, Field, Means, Obstacle, STEP};
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::{FileView, ObservedCluster};
use crate::situation::symptoms::Symptoms;

/// A file from a host's disk, with the addresses that the hosts have now.
struct Candidate<'a> {
    file: KnownFile,
    owners: Vec<Member<'a>>,
    corrected: Document,
    /// The new addresses, for the summary.
    moves: Vec<String>,
}

/// Plans the restart, if no node has quorum and the files or the addresses are why.
pub(crate) fn plan(
    situation: Situation<'_>,
    symptoms: &Symptoms,
) -> Result<Option<Plan<Proposed>>, Obstacle> {
    let Situation { desired, observed, .. } = situation;
    if symptoms.problems.is_empty() || observed.hosts.values().any(|it| it.connected && it.quorate)
    {
        return Ok(None);
    }
    let mut members = available(&desired.nodes, situation);
    // A host without an authkey of the others could not talk to them.
    let key = |member: &Member<'_>| member.view.authkey.map(|key| key.fingerprint);
    members.retain(|member| !member.view.is_empty());
    let absent = desired.nodes.iter().filter(|node| away_nodes::is_absent(node, observed)).count();
    let cannot_start = |member: &Member<'_>| member.view.health.cannot_start_corosync();
    if members.len() + absent < desired.nodes.len()
        || members.iter().any(cannot_start)
        || members.windows(2).any(|it| key(&it[0]) != key(&it[1]))
    {
        return Ok(None);
    }
    let candidates = candidates(desired, observed, symptoms, &members)?;
    let Some(chosen) = choose(candidates, symptoms)? else { return Ok(None) };
    let lags = |member: &Member<'_>| {
        let file =
            member.view.disk_file.as_ref().and_then(|it| KnownFile::read(desired, observed, it));
        // An outdated file that differs in nothing else is the agent's own business.
        file.is_none_or(|it| {
            !edit::same_apart_from_version(it.conf.text.as_bytes(), chosen.corrected.as_bytes())
        }) || member.view.drift.iter().any(HostDrift::is_of_old_address)
    };
    if !members.iter().any(lags) {
        return Ok(None);
    }
    chosen.plan(desired, observed, &members)
}

/// The distinct valid files on the members' disks.
fn candidates<'a>(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    symptoms: &Symptoms,
    members: &[Member<'a>],
) -> Result<Vec<Candidate<'a>>, Obstacle> {
    let mut found: Vec<Candidate<'a>> = Vec::new();
    for member in members {
        let own = member.view.disk_file.as_ref();
        let Some((file, text)) = own.and_then(|it| usable(desired, observed, it)) else { continue };
        if let Some(known) = found.iter_mut().find(|it| it.file.conf == file.conf) {
            known.owners.push(*member);
            continue;
        }
        let corrected = Document::parse(text.as_bytes());
        let mut candidate = Candidate { file, owners: vec![*member], corrected, moves: Vec::new() };
        for link in candidate.file.config.links() {
            candidate.correct(desired, symptoms, members, link)?;
        }
        found.push(candidate);
    }
    Ok(found)
}

/// A file with the text that corosync accepts, which may have a brace restored.
fn usable(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    file: &FileView,
) -> Option<(KnownFile, String)> {
    if let Some(known) = KnownFile::read(desired, observed, file) {
        let text = known.conf.text.clone();
        return Some((known, text));
    }
    let text = KnownFile::text_of(observed, file)?;
    let restored = with_braces_restored(text)?;
    let config = Config::parse(&restored).ok().filter(|it| it.cluster_name == desired.name)?;
    Some((KnownFile { conf: ConfText::new(config.version, text.clone()), config }, restored))
}

/// A file is clearly right if the others differ from it only in their version, or are older and list
/// the same votes. Otherwise the administrator chooses.
fn choose<'a>(
    mut all: Vec<Candidate<'a>>,
    symptoms: &Symptoms,
) -> Result<Option<Candidate<'a>>, Obstacle> {
    let chosen = symptoms.chosen_config.as_deref();
    let is_chosen = |it: &Candidate<'_>| {
        chosen.is_some_and(|start| it.file.conf.digest.to_string().starts_with(start))
    };
    all.sort_by_key(|it| (is_chosen(it), it.file.conf.version));
    let Some(best) = all.pop() else { return Ok(None) };
    let yields = |other: &Candidate<'_>| {
        edit::same_apart_from_version(other.corrected.as_bytes(), best.corrected.as_bytes())
            || other.file.conf.version < best.file.conf.version
                && other.file.config.node_votes() == best.file.config.node_votes()
    };
    if is_chosen(&best) || all.iter().all(yields) {
        return Ok(Some(best));
    }
    let each: Vec<_> = all.iter().chain([&best]).take(6).map(Candidate::to_string).collect();
    let ask = Means::command("repair");
    let cure = Field::of_cluster("repairs.chosenConfig").choose();
    let message = format!(
        "the nodes have different corosync.conf files, and none is clearly right: {}; to choose \
         one, {STEP}, or {STEP}",
        each.join(", ")
    );
    Err(Obstacle::new(Cause::ConfigChoiceNeeded, message).cured_by([ask, cure.into()]))
}

impl std::fmt::Display for Candidate<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let conf = &self.file.conf;
        let owner = self.owners.iter().take(3).map(|it| it.node);
        write!(
            f,
            "version {} on {} ({:.12})",
            conf.version,
            host_list(owner),
            conf.digest.to_string()
        )
    }
}

impl Candidate<'_> {
    /// Replaces the addresses of a link that their hosts lack with those of the spec.
    fn correct(
        &mut self,
        desired: &DesiredCluster,
        symptoms: &Symptoms,
        members: &[Member<'_>],
        link: LinkNumber,
    ) -> Result<(), Obstacle> {
        let mut all = BTreeMap::new();
        let known = self.moves.len();
        for node in &self.file.config.nodes {
            let Some(listed) = node.addresses.get(&link) else { continue };
            let lacks = |member: &&Member<'_>| match listed.parse::<IpAddr>() {
                Ok(_) => addresses::is_on_host(**member, link, listed).is_err(),
                // Only the host knows what a name resolves to.
                Err(_) => symptoms.problems.iter().any(|it| {
                    it.code == Code::AddressMissing
                        && it.subject.link == Some(link)
                        && it.subject.concerns(node.name.as_str())
                }),
            };
            let member = members.iter().find(|member| member.node.name == node.name).filter(lacks);
            let new = member.map(|member| addresses::wanted(desired, *member, link)).transpose()?;
            self.moves
                .extend(new.iter().map(|new| format!("{new} for {} on link {link}", node.name)));
            all.insert(node.id, new.unwrap_or_else(|| listed.clone()));
        }
        if self.moves.len() > known {
            self.corrected = edit::set_addresses(&self.corrected, link, &all)
                .map_err(|error| not_editable(&error))?;
        }
        Ok(())
    }

    /// `None` if the members would lack quorum with this file too.
    fn plan(
        &self,
        desired: &DesiredCluster,
        observed: &ObservedCluster,
        members: &[Member<'_>],
    ) -> Result<Option<Plan<Proposed>>, Obstacle> {
        let version: ConfigVersion = first_free(observed)?;
        let document =
            edit::set_version(&self.corrected, version).map_err(|error| not_editable(&error))?;
        let config = Config::read(&document).map_err(|error| not_editable(&error.into()))?;
        let listed = config.nodes.iter();
        let listed = listed
            .filter_map(|node| Some((node, members.iter().find(|it| it.node.name == node.name)?)));
        let (nodes, members): (Vec<_>, Vec<&Member<'_>>) = listed.unzip();
        let votes =
            nodes.iter().map(|node| u64::from(node.votes())).sum::<u64>() + config.qdevice_votes();
        let all = expected(&config.node_votes()) + config.qdevice_votes();
        if votes < needed_by(config.nodes.len(), all, config.quorum.two_node) {
            return Ok(None);
        }
        let probes = vec![Probe::Membership { nodes: nodes.iter().map(|node| node.id).collect() }];
        let limits = limits(desired, &config);
        let new = KnownFile { conf: conf_text(version, &document)?, config };
        let stage = |summary: &str, risk, action| {
            let stage = new.stage(
                desired,
                summary.to_owned(),
                risk,
                members.iter().map(|it| &it.node.host),
                action,
            );
            let confirm_timeout_secs =
                stage.confirm_timeout_secs.max(formation_secs(members.len()));
            Stage { probes: probes.clone(), limits: limits.clone(), confirm_timeout_secs, ..stage }
        };
        let stages = vec![
            stage(
                "Check the file and the network paths on every node",
                Risk::Live,
                RepairAction::CheckReunion {},
            ),
            stage(
                "Back up each node's file and database, restart corosync, then write /etc/pve",
                Risk::Recovery,
                RepairAction::Reunite {},
            ),
        ];
        let summary = match self.moves.as_slice() {
            [] => format!("Restart corosync on all nodes with the corosync.conf of {self}"),
            moves => {
                let more = if moves.len() > 8 { ", and more" } else { "" };
                let moves = moves[..moves.len().min(8)].join(", ");
                format!("Restart corosync on all nodes with {moves}{more}, starting from {self}")
            }
        };
        let has_new_braces = with_braces_restored(&self.file.conf.text).is_some();
        let braces =
            if has_new_braces { ", with its braces restored from its indentation" } else { "" };
        Ok(Some(self.file.plan(desired, summary + braces, stages)))
    }
}
