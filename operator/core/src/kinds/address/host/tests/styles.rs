//! Moves in the styles that people write their files in.

use super::*;

const SOURCE: &str = "source /etc/network/interfaces.d/*\n";
const SOURCED: &str = "/etc/network/interfaces.d/vmbr0";
const BRIDGE: &str = "auto vmbr0\niface vmbr0 inet static\n\taddress 10.50.0.3/24\n\t\
    gateway 10.50.0.1\n\tbridge-ports eno1\n";

impl Host {
    fn and(mut self, path: &'static str, text: &str) -> Self {
        self.files.insert(path, text.to_owned());
        self
    }

    /// Checks that a whole move changes the addresses in the files, and no other byte.
    fn assert_moves(mut self) {
        let mut expected = self.files.clone();
        for text in expected.values_mut() {
            *text = text.replace("10.50.", "10.60.");
        }
        self.add("10.60.0.3/24").unwrap();
        self.switch("10.50.0.3", "10.60.0.3", Some("10.60.0.1")).unwrap();
        self.remove("10.50.0.3").unwrap();
        assert_eq!(self.files, expected);
    }
}

#[test]
fn a_move_needs_no_source_line_after_the_stanza() {
    for text in [
        BRIDGE.to_owned(),
        format!("{SOURCE}{BRIDGE}"),
        format!("{SOURCE}{BRIDGE}{SOURCE}"),
        format!("{BRIDGE}source interfaces.d/*\n"),
        format!("{BRIDGE}source /etc/network/interfaces.d/*.cfg\n"),
        format!("{BRIDGE}\nsource-directory /etc/network/interfaces.d\n"),
    ] {
        let mut host = Host::with(&text);
        host.add("10.60.0.3/24").unwrap();
        assert_eq!(host.files[INTERFACES], format!("{text}source /etc/network/interfaces.pvecm\n"));
        assert!(!host.files.contains_key(OWN_INTERFACES), "{text}");
        Host::with(&text).assert_moves();
    }
}

#[test]
fn a_stanza_in_a_sourced_file_is_edited_there() {
    for line in [
        SOURCE,
        "source interfaces.d/vmbr[0-9]\n",
        "source ../network/./*.d/vmbr?\n",
        "source-directory interfaces.d/\n",
        "source /etc/network/interfaces\nsource /etc/network/interfaces.d/vmbr0\n",
    ] {
        Host::with(line).and(SOURCED, BRIDGE).assert_moves();
    }
}

#[test]
fn a_move_keeps_the_style_of_the_file() {
    let with_address = |lines: &str| BRIDGE.replace("\taddress 10.50.0.3/24\n", lines);
    for text in [
        BRIDGE.replace('\n', "\r\n"),
        BRIDGE.replace('\n', "\r"),
        BRIDGE.replace('\t', ""),
        BRIDGE.replace(" inet static", ""),
        BRIDGE.replace("vmbr0 inet", "vmbr0:0 inet"),
        BRIDGE.trim_end().to_owned(),
        BRIDGE.replace("\n\tbridge-ports eno1\n", ""),
        with_address("\taddress 10.50.0.3/24 # main\n"),
        with_address("\taddress \\\n\t\t10.50.0.3/24\n"),
        with_address("\taddress 10.9.0.1/24\n\taddress fd00::3/64\n\taddress 10.50.0.3/24\n"),
        with_address("\taddress 10.50.0.3\n\tnetmask 255.255.255.0\n\tbroadcast 10.50.0.255\n"),
        format!("{BRIDGE}\tgateway fe80::1\n\niface eno2\n\tvrf red\n\tgateway 10.9.0.1\n"),
        format!("iface vmbr0 inet manual\n\n{BRIDGE}"),
        format!("{BRIDGE}\tpost-up echo \\\n\tiface vmbr0 inet dhcp\n"),
    ] {
        Host::with(&text).assert_moves();
    }
}

#[test]
fn a_port_gets_no_address() {
    let refusal = |host: Host| host.edit_refusal("eno2");
    let port_of = |master: &str| Some(EditRefusal::IsPort("eno2".into(), master.into()));
    let sourced = Host::with(INSTALLED).and(SOURCED, "iface vmbr1\n\tbridge_ports eno3 eno2\n");
    assert_eq!(refusal(sourced), port_of("vmbr1"));
    for (text, master) in [
        ("iface eno2 inet manual\n\tbond-master bond0\n", "bond0"),
        ("iface bond0\n\tbond-slaves eno3 \\\n\t\teno2\n", "bond0"),
        ("iface eno2 inet manual\n\tovs_type OVSPort\n\tovs_bridge vmbr1\n", "vmbr1"),
        ("iface bond0\n\tovs_type OVSBond\n\tovs_bonds eno2 eno3\n", "bond0"),
    ] {
        assert_eq!(refusal(Host::with(text)), port_of(master), "{text}");
    }
    let internal = "iface vmbr1\n\tovs_ports eno2\niface eno2\n\tovs_type OVSIntPort\n";
    assert_eq!(refusal(Host::with(&format!("{internal}{SOURCE}"))), None);
}

impl Host {
    fn edit_refusal(mut self, interface: &str) -> Option<EditRefusal> {
        self.edit(|it| it.add(nic(interface), net("10.52.0.3/24"), None, None)).err()
    }
}

#[test]
fn a_gateway_outside_the_old_network_stays() {
    for (old, new, gateway) in
        [("10.50.0.3/24", "10.60.0.3/24", "192.0.2.1"), ("fd50::3/64", "fd60::3/64", "fe80::1")]
    {
        let text = INSTALLED.replace("10.50.0.3/24", old).replace("10.50.0.1", gateway);
        let from = net(old).addr().to_string();
        let to = net(new).addr().to_string();
        for goes_back in [false, true] {
            let mut host = Host::with(&text).and(HOSTS, &format!("{from} n3\n"));
            host.addresses = vec![net(old)];
            host.edit(|it| it.add(nic("vmbr0"), net(new), None, Some(ip(&from)))).unwrap();
            host.switch(&from, &to, None).unwrap();
            if goes_back {
                host.switch(&to, &from, None).unwrap();
            }
            host.remove(if goes_back { &to } else { &from }).unwrap();
            let kept = if goes_back { old } else { new };
            assert_eq!(host.files[INTERFACES], text.replace(old, kept));
        }
    }
}

#[test]
fn open_vswitch_has_its_own_option_for_the_mtu() {
    let text = "auto ring\niface ring inet manual\n\tovs_type OVSIntPort\n\tovs_bridge vmbr0\n";
    let mut host = Host::with(text);
    host.edit(|it| it.add(nic("ring"), net("10.52.0.3/24"), Some(9000), None)).unwrap();
    let added = "static\n\taddress 10.52.0.3/24\n\tovs_mtu 9000\n";
    assert_eq!(host.files[INTERFACES], text.replace("manual\n", added));
    assert_eq!(Settings::of(&host.files, "n3").mtus, [("ring".to_owned(), 9000)].into());
}

#[test]
fn a_move_is_refused_before_its_first_step_for_a_gateway() {
    let refusal = |text: &str, gateway: Option<&str>| {
        let Host { files, addresses } = &Host::with(text);
        let machine = Machine { name: "n3", files, addresses };
        machine.try_move(nic("vmbr0"), ip("10.50.0.3"), net("10.60.0.3/24"), gateway.map(ip)).err()
    };
    let lost = EditRefusal::GatewayOutside(ip("10.50.0.1"), net("10.60.0.3/24"));
    assert_eq!(refusal(BRIDGE, None), Some(lost));
    assert_eq!(refusal(BRIDGE, Some("10.60.0.1")), None);
    let without = BRIDGE.replace("gateway", "#gateway");
    assert_eq!(refusal(&without, Some("10.60.0.1")), Some(EditRefusal::NoGateway(ip("10.60.0.1"))));
}

#[test]
fn the_options_of_the_old_address_do_not_outlast_it() {
    let head = "iface vmbr0 inet static\n";
    for (before, after) in [
        ("address 10.50.0.3/32\npointopoint 192.0.2.1\n", "address 10.60.0.3/16\n"),
        ("address 10.50.0.3\nnetmask 24\n", "address 10.60.0.3\nnetmask 16\n"),
        ("address 10.50.0.3\nnetmask 255.0.0.0\n", "address 10.60.0.3\nnetmask 255.255.0.0\n"),
        ("address 10.50.0.3/24\naddress 10.60.0.3\nnetmask 16\n", "address 10.60.0.3/16\n"),
        ("address 10.50.0.3/24 \\\n", "address 10.60.0.3/16 \\\n"),
    ] {
        let Host { files, addresses } = &Host::with(&format!("{head}{before}"));
        let machine = Machine { name: "n3", files, addresses };
        let moved = machine.try_move(nic("vmbr0"), ip("10.50.0.3"), net("10.60.0.3/16"), None);
        assert_eq!(moved.unwrap()[INTERFACES], format!("{head}{after}"));
    }
}

#[test]
fn a_move_that_a_released_agent_began_is_finished() {
    let own = "# Written by pvecm-agent. Proxmox VE's web interface does not show these addresses.\n\
        # management addresses: 10.60.0.3 10.50.0.3\n\n\
        auto vmbr0\niface vmbr0 inet static\n\taddress 10.60.0.3/24\n\tgateway 10.60.0.1\n";
    let main = INSTALLED.replace("        gateway 10.50.0.1\n", "");
    let mut host = Host::with(&main).and(OWN_INTERFACES, own).and(HOSTS, "10.60.0.3 n3\n");
    host.addresses.push(net("10.60.0.3/24"));
    host.remove("10.50.0.3").unwrap();
    assert_eq!(host.files[INTERFACES], INSTALLED.replace("10.50.", "10.60."));
    assert!(!host.files.contains_key(OWN_INTERFACES));
}
