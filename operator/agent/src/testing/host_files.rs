//! A freshly installed in-memory host, and the files that it had before.

use pvecm_core::net::host_files::{HOSTS, INTERFACES};

use super::FakeHost;
use crate::host::saved_files::capture::option_addresses;
use crate::host::saved_files::document::Document;
use crate::ports::{Host, HostSettings as _, InterfaceAddress};

pub const INSTALLED: &str = "iface vmbr0 inet static\n\taddress 10.0.0.1/24\n\tbridge-ports nic0\n\
    source /etc/network/interfaces.d/*\n";

/// It has a bond of eno1 and eno2 for 10.0.0.1, a VLAN on eno3 for 10.1.0.1, and the unused eno4.
pub fn saved_text() -> String {
    pvecm_compat::stored(pvecm_compat::COPY_RELEASES[0], "host-files/n1.json")
}

pub fn saved() -> Document {
    Document::parse(saved_text().as_bytes()).unwrap()
}

pub struct Installation {
    pub fake: FakeHost,
}

impl Installation {
    /// nic0 and nic1 are the former eno1 and eno2. nic2 and nic3 are new, and nic2 has the cable.
    pub fn fresh() -> Self {
        let machine = Self { fake: FakeHost::fresh() };
        machine.fake.world().machine_id = Some("new".to_owned());
        machine.put(INTERFACES, INSTALLED);
        machine.put(HOSTS, "10.0.0.1 n1\n");
        for (card, byte) in [("nic0", 1), ("nic1", 2), ("nic2", 8), ("nic3", 9)] {
            let mac = format!("52:54:00:00:00:0{byte}");
            for (file, text) in [("device/uevent", "DRIVER=igb"), ("type", "1"), ("address", &mac)]
            {
                machine.put(&format!("/sys/class/net/{card}/{file}"), text);
            }
        }
        start_network(&machine.fake);
        machine
    }

    pub fn host(&self) -> Host {
        self.fake.host()
    }

    pub fn put(&self, path: &str, text: &str) {
        self.fake.write_text(path, text).unwrap();
    }

    pub fn get(&self, path: &str) -> String {
        self.fake.read_text(path).unwrap().unwrap_or_default()
    }
}

/// Sets the file's addresses. n2 answers in a network if the file has the card with its cable.
pub(super) fn start_network(fake: &FakeHost) {
    let mut world = fake.world();
    let text = world.own_files[INTERFACES].clone();
    let nic = |ip| InterfaceAddress { interface: "vmbr0".to_owned(), cidr: format!("{ip}/24") };
    world.nics = option_addresses(&text, "address").into_iter().map(nic).collect();
    let cables = [("nic0", "10.0.0.2"), ("nic2.20", "10.1.0.2")].into_iter();
    let unused = cables.filter(|(card, _)| !text.contains(card));
    world.silent = unused.map(|(_, peer)| peer.parse().unwrap()).collect();
}
