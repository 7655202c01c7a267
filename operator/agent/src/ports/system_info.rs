//! The machine's names, addresses and packages.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::SystemTime;

use pvecm_core::node::state::InterfaceAddress;
use pvecm_core::situation::join_requirements::RootLoginRefusal;

/// Information about the machine.
pub trait SystemInfo: Send + Sync {
    /// Addresses, without loopback and link-local ones, sorted.
    fn addresses(&self) -> Vec<InterfaceAddress>;
    /// The host name up to the first dot.
    fn hostname(&self) -> String;
    /// Resolves the host's own name and `others`. A name that is missing from the result is not
    /// resolved yet.
    fn resolved(&self, others: &BTreeSet<String>) -> BTreeMap<String, BTreeSet<IpAddr>>;
    /// Resolves one name, and waits for the answer. `None` if this host has no resolver to ask.
    fn resolve(&self, name: &str) -> Option<BTreeSet<IpAddr>>;
    /// Whether it is known that nothing listens on port 22.
    fn lacks_ssh(&self) -> bool;
    /// Whether the last attempt to connect to QNetd failed. Calls keep the attempts going, and do
    /// not block.
    fn is_qnetd_unreachable(&self, address: SocketAddr) -> bool;
    /// Why sshd refuses root's key. `None`: it accepts the key, or that is unknown.
    fn root_login_refusal(&self) -> Option<RootLoginRefusal>;
    /// Whether an interface has this address, is up and has carrier.
    fn has_carrier(&self, address: IpAddr) -> bool;
    /// /etc/machine-id.
    fn machine_id(&self) -> Option<String>;
    /// The daemons of Ceph that have data here, by their names in Ceph.
    fn ceph_services(&self) -> BTreeSet<String>;
    /// When a Debian package was last installed, upgraded or removed.
    fn packages_changed(&self) -> Option<SystemTime>;
    /// Version of an installed Debian package.
    fn package_version(&self, package: &str) -> Option<String>;
    /// The build options of the installed corosync, or `None` if they are unknown. Runs a program.
    fn corosync_features(&self) -> Option<Vec<String>>;
}
