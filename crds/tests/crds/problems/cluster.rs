//! The reports that the operator has about a cluster.

use jiff::Timestamp;
use pvecm_core::change::ConfText;
use pvecm_core::conf::Config;
use pvecm_core::health::{HostHealth, PathTest, Problem, Scope, Warning, find_problems};
use pvecm_core::ids::{ConfigVersion, Digest, Fingerprint, HostName};
use pvecm_core::pve::guest_config::GuestConfig;
use pvecm_core::pve::guest_needs::{NodeGuests, Placement, PlacementFiles};
use pvecm_core::pve::references::ReferenceKind;
use pvecm_core::situation::Situation;
use pvecm_core::situation::observed::{FileView, HostView, KeyView, ObservedCluster};
use pvecm_core::situation::qdevice::CertificateView;
use pvecm_crds::PveHost;
use pvecm_crds::convert::host_view;
use serde_json::json;

use super::host::Host;
use super::{corosync_conf, id, link};

const QDEVICE: &str =
    "quorum {\ndevice {\nmodel: net\nvotes: 1\nnet {\nalgorithm: ffsplit\nhost: 10.0.9.9\n}\n}";

#[derive(Default)]
pub struct Cluster {
    nodes: u32,
    pub text: String,
    pub observed: ObservedCluster,
    pub scope: Scope,
}

pub fn host_name(number: u32) -> HostName {
    format!("n{number}").parse().unwrap()
}

pub fn file(text: String) -> FileView {
    FileView::from(&ConfText::new(ConfigVersion(7), text))
}

/// The report of a host that is in no cluster.
pub fn standalone(number: u32) -> HostView {
    let object = json!({"metadata": {"name": host_name(number)}, "spec": {}});
    let object: PveHost = serde_json::from_value(object).unwrap();
    let mut view = host_view(&object, (true, Timestamp::UNIX_EPOCH), "uid", None).unwrap();
    (view.connected, view.hostname) = (true, format!("n{number}"));
    view.addresses = [0, 1].map(|link| format!("10.0.{link}.{number}/24").parse().unwrap()).into();
    view
}

impl Cluster {
    /// A quorate cluster with two links.
    pub fn running(nodes: u32) -> Self {
        let mut cluster = Self { nodes, ..Self::default() };
        cluster.scope.has_all_reports = true;
        cluster.scope.cluster = Some("prod".to_owned());
        for number in 1..=nodes {
            let mut view = standalone(number);
            view.running_version = Some(ConfigVersion(7));
            view.authkey = Some(KeyView { fingerprint: Fingerprint::of(b"key"), generation: 0 });
            view.fitness.corosync_version = Some("3.1.9-pve2".to_owned());
            (view.quorate, view.pmxcfs_writable) = (true, true);
            (view.members, view.ring) = ((1..=nodes).map(id).collect(), Some("1.5".to_owned()));
            cluster.observed.hosts.insert(host_name(number), view);
            cluster.health(number).checks_itself = true;
        }
        cluster.install(corosync_conf(nodes));
        cluster
    }

    /// Two nodes that get the vote of a QDevice.
    pub fn with_qdevice() -> Self {
        let mut cluster = Self::running(2);
        cluster.replace("quorum {", QDEVICE);
        for view in cluster.observed.hosts.values_mut() {
            (view.device.enabled, view.device.alive, view.device.casts) = (true, true, true);
            let authority = Digest::of(b"authority");
            view.device.certificate = Some(CertificateView { authority, generation: 0 });
        }
        cluster
    }

    pub fn problems(&self) -> Vec<Problem> {
        let situation = Situation::of_hosts(&self.observed);
        find_problems(&Config::parse(&self.text).unwrap(), situation, &self.scope)
    }

    pub fn host(&mut self, number: u32) -> &mut HostView {
        self.observed.hosts.get_mut(&host_name(number)).unwrap()
    }

    pub fn health(&mut self, number: u32) -> &mut HostHealth {
        &mut self.host(number).health
    }

    fn install(&mut self, text: String) {
        for view in self.observed.hosts.values_mut() {
            view.pmxcfs_file = Some(file(text.clone()));
            view.disk_file = Some(file(text.clone()));
        }
        self.text = text;
    }

    /// Edits corosync.conf on all hosts.
    pub fn replace(&mut self, old: &str, new: &str) {
        self.install(self.text.replace(old, new));
    }

    pub fn remove_link_1(&mut self) {
        for number in 1..=self.nodes {
            self.replace(&format!("ring1_addr: 10.0.1.{number}\n"), "");
        }
    }

    /// The agent of a node reports what it finds on a host with this fault.
    pub fn report(&mut self, number: u32, fault: impl FnOnce(&mut Host)) {
        let mut host = Host::healthy();
        fault(&mut host);
        for mut problem in host.problems() {
            problem.subject.node = Some(format!("n{number}"));
            self.health(number).findings.push(problem);
        }
    }

    /// The agent of n1 reports the running guest 100 of a node, and a host that has only vmbr0.
    pub fn add_guest(&mut self, node: &str, config: &str, ha_resources: &str) {
        let resources = (ReferenceKind::HaResource, ha_resources.to_owned());
        let files = PlacementFiles { references: [resources].into(), ..PlacementFiles::default() };
        let mut guests = NodeGuests::default();
        Placement::new(&files).add(&mut guests, 100, false, &GuestConfig::new(config.as_bytes()));
        let report = self.health(1).guests.get_or_insert_default();
        report.interfaces = Some(["vmbr0".to_owned()].into());
        report.add(node, guests);
        self.health(1).running_guests = Some([100].into());
    }

    /// A daemon has logged this line five times.
    pub fn log(&mut self, number: u32, daemon: &str, text: &str) {
        let warning = Warning { daemon: daemon.to_owned(), text: text.to_owned(), count: 5 };
        self.health(number).warnings.push(warning);
    }

    /// Lets these nodes form a new membership.
    pub fn form_partition(&mut self, members: &[u32]) {
        let is_quorate = 2 * members.len() > self.observed.hosts.len();
        for number in members {
            let view = self.host(*number);
            view.members = members.iter().copied().map(id).collect();
            view.ring = Some(format!("{}.9", members[0]));
            (view.quorate, view.pmxcfs_writable) = (is_quorate, is_quorate);
        }
    }

    /// corosync loses a link between two nodes, and the tests of both agents have this result.
    pub fn break_path(&mut self, number: u32, [one, other]: [u32; 2], result: PathTest) {
        for (from, to) in [(one, other), (other, one)] {
            self.host(from).link_faults.insert((link(number), id(to)));
            self.health(from).tests.insert((link(number), id(to)), result);
        }
    }

    /// n3 of three nodes loses all links, and the tests of its paths have this result.
    pub fn isolate_n3(&mut self, result: PathTest) {
        for number in [0, 1] {
            self.break_path(number, [1, 3], result);
            self.break_path(number, [2, 3], result);
        }
        self.form_partition(&[1, 2]);
        self.form_partition(&[3]);
    }
}
