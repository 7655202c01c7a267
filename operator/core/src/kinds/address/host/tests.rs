mod styles;

use super::*;
use crate::net::host_files::Settings;

const INSTALLED: &str = "auto lo\niface lo inet loopback\n\niface eno1 inet manual\n\niface eno2 inet manual\n#uplink\n\n\
    auto vmbr0\niface vmbr0 inet static\n        address 10.50.0.3/24\n        gateway 10.50.0.1\n        \
    bridge-ports eno1\n        bridge-fd 0\n\nsource /etc/network/interfaces.d/*\n";

fn ip(text: &str) -> IpAddr {
    text.parse().unwrap()
}

fn net(text: &str) -> IpNet {
    text.parse().unwrap()
}

const fn nic(name: &str) -> Interface<'_> {
    Interface { name, is_up: true, mtu: 1500 }
}

struct Host {
    files: Files,
    addresses: Vec<IpNet>,
}

impl Host {
    fn with(interfaces: &str) -> Self {
        let hosts = "127.0.0.1 localhost\n10.50.0.3 n3.example.com n3\n";
        Self {
            files: [(INTERFACES, interfaces.to_owned()), (HOSTS, hosts.to_owned())].into(),
            addresses: vec![net("10.50.0.3/24")],
        }
    }

    fn edit(
        &mut self,
        edit: impl FnOnce(Machine<'_>) -> Result<Changes, EditRefusal>,
    ) -> Result<(), EditRefusal> {
        let Changes { files, steps } =
            edit(Machine { name: "n3", files: &self.files, addresses: &self.addresses })?;
        self.files.extend(files);
        self.files.retain(|_, text| !text.is_empty());
        for [step, _] in steps {
            if let KernelStep::AddAddress { address, .. } = step {
                self.addresses.push(address);
            } else if let KernelStep::RemoveAddress { address, .. } = step {
                self.addresses.retain(|other| *other != address);
            }
        }
        Ok(())
    }

    fn add(&mut self, address: &str) -> Result<(), EditRefusal> {
        self.edit(|it| it.add(nic("vmbr0"), net(address), None, Some(ip("10.50.0.3"))))
    }

    fn switch(&mut self, from: &str, to: &str, gateway: Option<&str>) -> Result<(), EditRefusal> {
        self.edit(|it| it.switch(&"n3".parse().unwrap(), &[ip(from)], ip(to), gateway.map(ip)))
    }

    fn remove(&mut self, address: &str) -> Result<(), EditRefusal> {
        self.edit(|it| it.remove(&[ip(address)]))
    }
}

#[test]
fn an_interface_without_an_address_gets_it_in_its_own_stanza() {
    let mut host = Host::with(INSTALLED);
    for _ in 0..2 {
        host.edit(|it| it.add(nic("eno2"), net("10.52.0.3/24"), Some(9000), None)).unwrap();
        let stanza = "auto eno2\niface eno2 inet static\n\taddress 10.52.0.3/24\n\tmtu 9000\n";
        assert_eq!(host.files[INTERFACES], INSTALLED.replace("iface eno2 inet manual\n", stanza));
    }
    assert_eq!((host.files.len(), host.addresses.len()), (2, 2));
}

#[test]
fn a_move_ends_with_the_installers_file_for_the_new_network() {
    let old_style = INSTALLED.replace("0.3/24\n", "0.3\n        netmask 255.255.255.0\n");
    for text in [INSTALLED, &old_style] {
        let mut host = Host::with(text);
        host.add("10.60.0.3/24").unwrap();
        assert_eq!(host.files[INTERFACES], text);
        assert_eq!(host.remove("10.50.0.3"), Err(EditRefusal::NotMoving(ip("10.50.0.3"))));
        host.switch("10.50.0.3", "10.60.0.3", Some("10.60.0.1")).unwrap();
        let settings = Settings::of(&host.files, "n3");
        assert_eq!(
            (settings.gateways, settings.moving),
            (vec![ip("10.60.0.1")], vec![ip("10.60.0.3"), ip("10.50.0.3")])
        );
        assert_eq!(host.remove("10.60.0.3"), Err(EditRefusal::NotMoving(ip("10.60.0.3"))));
        host.remove("10.50.0.3").unwrap();
        assert_eq!(host.files[INTERFACES], text.replace("10.50.", "10.60."));
        assert_eq!((host.files.len(), host.addresses), (2, vec![net("10.60.0.3/24")]));
    }
}

#[test]
fn a_move_that_is_taken_back_leaves_the_files_as_they_were() {
    let mut host = Host::with(INSTALLED);
    host.add("10.60.0.3/24").unwrap();
    host.switch("10.50.0.3", "10.60.0.3", Some("10.60.0.1")).unwrap();
    host.switch("10.60.0.3", "10.50.0.3", None).unwrap();
    assert!(matches!(host.remove("10.60.0.3"), Err(EditRefusal::GatewayOutside(..))));
    host.switch("10.60.0.3", "10.50.0.3", Some("10.50.0.1")).unwrap();
    host.remove("10.60.0.3").unwrap();
    assert_eq!(host.files, Host::with(INSTALLED).files);
}

#[test]
fn files_that_the_edit_cannot_handle_are_refused() {
    let refusal =
        |from, to| Host::with(&INSTALLED.replace(from, to)).add("10.60.0.3/24").unwrap_err();
    assert_eq!(refusal("interfaces.d/*", "*.pvecm"), EditRefusal::NotSourced);
    assert_eq!(
        refusal("vmbr0 inet static", "vmbr0 inet dhcp"),
        EditRefusal::Dynamic("vmbr0".into())
    );
    assert_eq!(
        refusal("address 10.50.0.3", "# address 10.50.0.3"),
        EditRefusal::NotInFiles(ip("10.50.0.3"))
    );
    let routed = refusal("#uplink", "address 10.50.0.3/32").to_string();
    assert!(routed.contains("that of eno2 in /etc/network/interfaces"), "{routed}");
    let mut host = Host::with(INSTALLED);
    let port = host.edit(|it| it.add(nic("eno1"), net("10.52.0.3/24"), None, None));
    assert_eq!(port, Err(EditRefusal::IsPort("eno1".into(), "vmbr0".into())));
    host.files.insert(PENDING_INTERFACES, INSTALLED.to_owned());
    assert_eq!(host.add("10.60.0.3/24"), Err(EditRefusal::PendingEdits));
}
