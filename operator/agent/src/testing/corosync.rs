//! The fake host's corosync, including votequorum and reloads.

use std::collections::BTreeMap;

use pvecm_core::conf::{Document, flat};
use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::net::link_quality::Pings;

use super::{FakeHost, Fault, World, failure};
use crate::ports::{Corosync, CorosyncError, CorosyncView, DeviceState, DiskFile, HostError};

impl World {
    pub(super) fn is_quorate(&self) -> bool {
        self.votes.is_none_or(|votes| votes.total >= votes.needed)
    }

    /// With `two_node`, quorum persists whatever the expected votes are.
    fn expect(&mut self, expected: u32) {
        let keeps = self.is_pair() && self.is_quorate();
        if let Some(votes) = &mut self.votes {
            votes.expected = expected;
            votes.needed = if keeps { 1 } else { expected / 2 + 1 };
        }
    }

    /// A starting corosync counts the votes in its nodelist, and with `two_node` waits for the
    /// other node.
    pub(super) fn recount_votes(&mut self) {
        let listed = self.listed_votes;
        if let Some(votes) = self.votes.as_mut().filter(|_| listed > 0) {
            (votes.expected, votes.needed) = (listed, listed / 2 + 1);
        }
    }

    fn is_pair(&self) -> bool {
        self.cmap.get("quorum.two_node").is_some_and(|value| value == "1")
    }
}

fn node() -> NodeId {
    NodeId::try_from(1).unwrap()
}

impl Corosync for FakeHost {
    fn view(&self) -> Option<CorosyncView> {
        let world = self.world();
        let text = world.running.clone().filter(|_| world.corosync_runs)?;
        let version = Document::parse(text.as_bytes()).version()?.to_string();
        let key = |key: &str, value: &str| (key.to_owned(), value.to_owned());
        // Stages read only these two sections.
        let read = |key: &str| ["totem.", "logging."].iter().any(|tree| key.starts_with(tree));
        let all = flat(&Document::parse(text.as_bytes())).into_iter();
        let all = all.filter(|(key, _)| read(key) && !key.contains('['));
        let mut values: BTreeMap<String, String> = all.chain(world.cmap.clone()).collect();
        values.extend([
            key("totem.config_version", &version),
            key("runtime.members.1.config_version", &version),
            key("runtime.members.1.status", "joined"),
        ]);
        Some(CorosyncView {
            values: values.into(),
            quorate: world.is_quorate(),
            votes: world.votes,
            links: world.links.clone(),
            ring: "1.1".to_owned(),
            members: world.others.iter().copied().chain([node()]).collect(),
            local: Some(node()),
            device: world.device_state(),
            started: world.started,
        })
    }
    fn links(&self) -> Option<BTreeMap<(NodeId, LinkNumber), bool>> {
        self.view().map(|view| view.links)
    }
    fn is_connected(&self, node: NodeId, link: LinkNumber) -> bool {
        self.links().is_some_and(|links| links.get(&(node, link)) == Some(&true))
    }
    fn pings(&self) -> BTreeMap<(NodeId, LinkNumber), Pings> {
        self.world().pings.clone()
    }
    fn device(&self) -> Option<DeviceState> {
        let world = self.world();
        world.corosync_runs.then(|| world.device_state())
    }
    fn pmxcfs_members(&self) -> Option<std::collections::BTreeSet<NodeId>> {
        let world = self.world();
        let with_own = world
            .history
            .database
            .as_ref()
            .map(|_| world.others.iter().copied().chain([node()]).collect());
        world.health.has_left_group.then(|| world.others.clone()).or(with_own)
    }
    fn retransmits(&self) -> Option<u64> {
        self.world().health.retransmits
    }
    fn send(&self, bytes: &[u8]) -> Result<(), CorosyncError> {
        self.world().sent.push(bytes.to_vec());
        Ok(())
    }
    fn send_echo(&self) -> Result<(), CorosyncError> {
        let mut world = self.world();
        world.echoes += u64::from(!world.has(Fault::RingStalled));
        Ok(())
    }
    fn delivered(&self) -> u64 {
        self.world().echoes
    }
    fn reload(&self) -> Result<(), CorosyncError> {
        let mut world = self.world();
        world.reloads += 1;
        if world.has(Fault::ReloadIgnored) || world.has(Fault::RingStalled) {
            return Ok(());
        }
        let listed = world.listed_votes;
        world.expect(listed);
        let disk = world.disk.get(&DiskFile::Conf).cloned();
        world.running = disk.and_then(|bytes| String::from_utf8(bytes).ok());
        world.daemon_key = world.disk.get(&DiskFile::Authkey).cloned();
        Ok(())
    }
    fn set_expected_votes(&self, votes: u32) -> Result<(), CorosyncError> {
        let mut world = self.world();
        if world.votes.is_none_or(|now| votes < now.total) {
            return Err(CorosyncError::Refused("CsErrInvalidParam".into()));
        }
        // Without votes, corosync-qdevice would exit and restart in a loop.
        assert!(!world.device.runs, "corosync-qdevice runs");
        world.expect(votes);
        Ok(())
    }
    fn pause_mtu_discovery(&self) -> Result<(), CorosyncError> {
        let mut world = self.world();
        let running = world.running.as_ref().ok_or(CorosyncError::NotRunning)?;
        let version = Document::parse(running.as_bytes()).version();
        world.mtu_discovery_pauses.extend(version.map(|version| version.0));
        world.fixed_mtu = Some(576);
        Ok(())
    }
    fn resume_mtu_discovery(&self, configured: Option<u32>) -> Result<(), CorosyncError> {
        self.world().fixed_mtu = configured;
        Ok(())
    }
    fn check(&self, _: &str) -> Result<(), HostError> {
        if self.world().has(Fault::ConfigRejected) {
            Err(failure("corosync says no"))
        } else {
            Ok(())
        }
    }
}
