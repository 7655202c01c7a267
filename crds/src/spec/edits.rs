//! The edits of a spec that several commands share.

use std::collections::BTreeSet;

use ipnet::IpNet;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use crate::cluster::{
    Approval, DeletionPolicy, Device, DeviceType, HostNetwork, Link, Node, PveClusterSpec, Quorum,
    Repairs, Rollout, Transfer, TransferType, UnencryptedTraffic,
};
use crate::problem::AcceptedProblem;

impl PveClusterSpec {
    /// A spec that sets nothing but its nodes and links.
    pub fn of_nodes(nodes: Vec<Node>, links: Vec<Link>) -> Self {
        Self {
            cluster_name: None,
            nodes,
            links,
            networks: Vec::new(),
            management: None,
            totem: None,
            logging: None,
            quorum: None,
            migration: None,
            replication: None,
            rollout: Rollout::default(),
            deletion_policy: DeletionPolicy::default(),
            notifications: None,
            repairs: None,
            accepted_risks: Vec::new(),
            accepted_problems: Vec::new(),
            accepted_uses: Vec::new(),
            maintenance_run: None,
            file_history: None,
            outside_copy: None,
        }
    }

    /// Makes every change wait for approval. That is the only default in which a command differs from a
    /// spec that is written by hand.
    pub const fn require_approval(&mut self) {
        self.rollout.approval = Approval::Manual;
    }

    /// Lets the operator plan repairs, and returns their choices.
    pub fn enable_repairs(&mut self) -> &mut Repairs {
        let repairs = self.repairs.get_or_insert_default();
        repairs.enabled = true;
        repairs
    }

    /// The QDevice, if the spec manages it.
    pub fn device(&self) -> Option<&Device> {
        self.quorum.as_ref()?.device.as_ref()
    }

    /// Replaces the QDevice. A new witness keeps the settings of the old one.
    pub fn set_device(&mut self, mut device: Device) {
        if let Some(old) = self.device().filter(|_| device.kind != DeviceType::None) {
            device.algorithm = old.algorithm.or(device.algorithm);
            device.certificate_generation = old.certificate_generation;
        }
        self.quorum = Some(Quorum { device: Some(device) });
    }

    /// The numbers of the links that the spec lists or that its nodes have addresses on.
    pub fn link_numbers(&self) -> BTreeSet<i32> {
        let addresses = self.nodes.iter().flat_map(|node| &node.addresses);
        let listed = self.links.iter().map(|link| link.number);
        listed.chain(addresses.map(|address| address.link)).collect()
    }

    /// A link of the list.
    pub fn link(&self, number: i32) -> Option<&Link> {
        self.links.iter().find(|link| link.number == number)
    }

    /// Lists all links. An empty list stands for those of the nodes' addresses, and any other must be
    /// complete.
    pub fn list_links(&mut self) {
        let link =
            |number| self.link(number).cloned().unwrap_or(Link { number, ..Link::default() });
        self.links = self.link_numbers().into_iter().map(link).collect();
    }

    /// A link, which is added if it is missing.
    pub fn link_mut(&mut self, number: i32) -> &mut Link {
        self.list_links();
        let at = self.links.partition_point(|link| link.number < number);
        if self.link(number).is_none() {
            self.links.insert(at, Link { number, ..Link::default() });
        }
        &mut self.links[at]
    }

    /// Makes every node use its address in this network.
    pub fn set_link_network(&mut self, number: i32, network: IpNet) {
        self.link_mut(number).network = Some(network.to_string());
        self.drop_addresses(number);
    }

    /// Gives a link the network and the addresses that it has in another spec.
    pub(super) fn copy_addresses(&mut self, other: &Self, number: i32) {
        self.link_mut(number).network = other.link(number).and_then(|link| link.network.clone());
        self.drop_addresses(number);
        for node in &mut self.nodes {
            let same = other.nodes.iter().filter(|it| it.name == node.name);
            let addresses = same.flat_map(|it| &it.addresses).filter(|it| it.link == number);
            node.addresses.extend(addresses.cloned());
        }
    }

    /// Removes a link and its addresses.
    pub fn remove_link(&mut self, number: i32) {
        self.list_links();
        self.links.retain(|link| link.number != number);
        self.drop_addresses(number);
    }

    fn drop_addresses(&mut self, number: i32) {
        for node in &mut self.nodes {
            node.addresses.retain(|address| address.link != number);
        }
    }
}

impl Node {
    /// A node that has nothing but its name.
    pub const fn named(name: String) -> Self {
        Self {
            name,
            host_ref: None,
            node_id: None,
            votes: None,
            addresses: Vec::new(),
            management_address: None,
            interfaces: Vec::new(),
            previous_name: None,
        }
    }
}

impl Device {
    /// A QDevice that has nothing but its type.
    pub const fn of_type(kind: DeviceType) -> Self {
        Self {
            kind,
            host_ref: None,
            address: None,
            certificates_secret_ref: None,
            algorithm: None,
            certificate_generation: None,
        }
    }
}

impl Transfer {
    /// A valid line of this type. `Insecure` counts as accepted, and `Default` has no network.
    pub fn of_type(kind: TransferType, network: Option<String>) -> Self {
        let is_insecure = kind == TransferType::Insecure;
        Self {
            kind,
            network: network.filter(|_| kind != TransferType::Default),
            unencrypted_traffic: is_insecure.then_some(UnencryptedTraffic::Accepted),
        }
    }
}

impl HostNetwork {
    /// A network on this interface of every node.
    pub const fn new(network: String, interface: String, mtu_bytes: Option<i32>) -> Self {
        Self { network, interface, mtu_bytes }
    }
}

impl AcceptedProblem {
    /// The entry for a code, on one node or on all.
    pub const fn new(code: String, node: Option<String>, at: Option<Time>) -> Self {
        Self { code, node, at }
    }
}
