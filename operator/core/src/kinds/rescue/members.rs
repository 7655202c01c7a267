//! The members of a cluster whose links fail, each with its own copies of corosync.conf.
//!
//! An interrupted rescue leaves some members with more links than others. All their files are
//! then contained in the one with the most links, from which the next rescue starts.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use crate::change::StageResult;
use crate::conf::host_drift::HostDrift;
use crate::conf::{Config, Document, Transport, only_adds_links};
use crate::ids::{Digest, LinkNumber, NodeId};
use crate::kinds::common::plan::baseline::present;
use crate::situation::Situation;
use crate::situation::desired::DesiredNode;
use crate::situation::freshness::{Freshness, split_brain};
use crate::situation::observed::{FileView, HostView, ObservedCluster};

/// A valid corosync.conf.
#[derive(Debug)]
pub(crate) struct ParsedFile {
    view: FileView,
    document: Document,
    pub config: Config,
}

/// The valid files that the hosts report, by digest.
#[derive(Debug)]
pub(crate) struct Files(BTreeMap<Digest, ParsedFile>);

impl Files {
    pub fn read(observed: &ObservedCluster) -> Self {
        let mut files = BTreeMap::new();
        let hosts = observed.hosts.values();
        for view in hosts.flat_map(|host| host.pmxcfs_file.iter().chain(&host.disk_file)) {
            let (Entry::Vacant(entry), Some(text)) = (files.entry(view.digest), &view.text) else {
                continue;
            };
            let document = Document::parse(text.as_bytes());
            if let Ok(config) = Config::read(&document) {
                entry.insert(ParsedFile { view: view.clone(), document, config });
            }
        }
        Self(files)
    }

    fn get(&self, file: Option<&FileView>) -> Option<&ParsedFile> {
        self.0.get(&file?.digest)
    }
}

#[derive(Debug)]
struct Member<'a> {
    node: &'a DesiredNode,
    view: &'a HostView,
    in_cluster: &'a ParsedFile,
    on_disk: &'a ParsedFile,
}

impl Member<'_> {
    fn runs_disk_file(&self) -> bool {
        self.view.running_version == Some(self.on_disk.config.version)
    }

    /// The links that its daemon is known to have, or would start with.
    fn links(&self) -> BTreeSet<LinkNumber> {
        let links = self.on_disk.config.links();
        let is_certain = self.runs_disk_file() || self.view.running_version.is_none();
        if is_certain { links } else { &links & &self.in_cluster.config.links() }
    }

    /// A corosync that exited for its outdated file is started again. One that an administrator
    /// stopped is not.
    fn can_take_part(&self) -> bool {
        let is_in_stage = self.view.applied.as_ref().is_some_and(|applied| {
            matches!(applied.result, StageResult::Prepared | StageResult::Acting)
        });
        // Such a daemon refuses every reload, so the rescue would be rolled back again and again.
        let runs_old_address = self.view.drift.iter().any(HostDrift::is_of_old_address);
        !is_in_stage
            && !runs_old_address
            && (self.view.running_version.is_some() || self.view.idle.is_some())
    }
}

/// The connected members, whose files differ at most in their links.
#[derive(Debug)]
pub(crate) struct Members<'a> {
    by_id: BTreeMap<NodeId, Member<'a>>,
    /// The newest file in any member's /etc/pve.
    newest: &'a ParsedFile,
    /// The newest of the files with the most links.
    pub base: &'a ParsedFile,
}

impl<'a> Members<'a> {
    /// Returns `None` if another link could not reunite the members, or must not: the database of
    /// one quorate partition would replace the other's.
    pub fn find(
        nodes: impl Iterator<Item = &'a DesiredNode>,
        situation: Situation<'a>,
        files: &'a Files,
    ) -> Option<Self> {
        let connected: Vec<_> = nodes.filter_map(|node| present(node, situation).ok()).collect();
        let in_cluster = connected.iter().filter_map(|it| files.get(it.view.pmxcfs_file.as_ref()));
        let newest = in_cluster.max_by_key(|file| file.config.version)?;
        let mut by_id = BTreeMap::new();
        for host in connected {
            let node = host.node;
            let view = host.view;
            let mut listed = newest.config.nodes.iter();
            let Some(listed) = listed.find(|listed| listed.name == node.name) else { continue };
            // A rescue reloads corosync there, and may restart it.
            if view.health.cannot_start_corosync() {
                return None;
            }
            let in_cluster = files.get(view.pmxcfs_file.as_ref())?;
            let on_disk = files.get(view.disk_file.as_ref())?;
            by_id.insert(listed.id, Member { node, view, in_cluster, on_disk });
        }
        let all = by_id.values().flat_map(|member| [member.on_disk, member.in_cluster]);
        let all: BTreeMap<_, _> = all.map(|file| (file.view.digest, file)).collect();
        let rank = |file: &&ParsedFile| {
            (file.config.links().len(), file.config.version, file.view.digest == newest.view.digest)
        };
        let base = all.values().copied().max_by_key(rank)?;
        let views = || by_id.values().map(|member| member.view);
        let keys: Vec<_> = views().map(|view| view.authkey.map(|key| key.fingerprint)).collect();
        let can_reunite = base.config.transport() == Transport::Knet
            && all.values().all(|file| only_adds_links(&file.document, &base.document))
            && by_id.values().all(Member::can_take_part)
            && keys.windows(2).all(|pair| pair[0] == pair[1])
            && split_brain(views()).is_none();
        can_reunite.then_some(Self { by_id, newest, base })
    }

    pub fn ids(&self) -> BTreeSet<NodeId> {
        self.by_id.keys().copied().collect()
    }

    pub fn views(&self) -> impl Iterator<Item = &'a HostView> {
        self.by_id.values().map(|member| member.view)
    }

    /// The links that every member has.
    pub fn common_links(&self) -> BTreeSet<LinkNumber> {
        self.by_id.values().fold(self.base.config.links(), |links, it| &links & &it.links())
    }

    /// A link on which a member lacks its listed address, or is listed by a name.
    pub fn renumbered_link(&self) -> Option<LinkNumber> {
        self.by_id.iter().find_map(|(id, Member { view, .. })| {
            let has =
                |text: &String| view.addresses.iter().any(|net| text.parse() == Ok(net.addr()));
            self.base
                .config
                .node(*id)?
                .addresses
                .iter()
                .find(|(_, text)| !has(text))
                .map(|it| *it.0)
        })
    }

    /// Whether each of these links is down or lossy between some two members.
    pub fn fail_on(&self, links: &BTreeSet<LinkNumber>) -> bool {
        // A host that lost power still counts as connected for a while, with an outdated report.
        let runs = |view: &HostView| {
            view.running_version.is_some() && view.freshness(self.views()) == Freshness::Current
        };
        self.by_id.iter().any(|(id, Member { view, .. })| {
            self.by_id.range(..*id).any(|(peer, Member { view: of_peer, .. })| {
                links.iter().all(|link| {
                    let there = (*link, *peer);
                    let back = (*link, *id);
                    let is_down = view.link_faults.contains(&there);
                    let is_down_back = of_peer.link_faults.contains(&back);
                    view.lossy_links.contains(&there)
                        || of_peer.lossy_links.contains(&back)
                        || is_down && (is_down_back || runs(of_peer))
                        || is_down_back && runs(view)
                })
            })
        })
    }

    /// Whether the daemons have left /etc/pve behind and disagree. No other repair applies then,
    /// because neither /etc/pve nor the running configuration is a common reference.
    pub fn is_rescue_unfinished(&self) -> bool {
        let members = || self.by_id.values();
        let version = self.newest.config.version;
        let is_ahead = |it: &Member<'_>| it.runs_disk_file() && it.on_disk.config.version > version;
        let lags =
            |it: &Member<'_>| it.view.idle.is_some() || it.links() != self.base.config.links();
        members().any(is_ahead)
            && members().all(|member| member.view.running_version != Some(version))
            && members().any(lags)
    }

    /// The reports of one quorate cluster that runs the base, so that all other checks of the
    /// baseline apply as usual.
    pub fn as_if_reunited(&self, observed: &ObservedCluster) -> ObservedCluster {
        let mut assumed = observed.clone();
        for Member { node, .. } in self.by_id.values() {
            let Some(view) = assumed.hosts.get_mut(&node.host) else { continue };
            view.pmxcfs_file = Some(self.base.view.clone());
            view.disk_file = Some(self.base.view.clone());
            (view.running_version, view.idle) = (Some(self.base.config.version), None);
            (view.quorate, view.pmxcfs_writable) = (true, true);
            (view.members, view.ring) = (self.ids(), Some("reunited".to_owned()));
            view.drift.clear();
        }
        assumed
    }
}
