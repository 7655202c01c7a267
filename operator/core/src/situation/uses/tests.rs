use super::*;
use crate::situation::host_setup::Rename;

fn moving(from: &str, to: &str) -> Intent {
    let node = "n3".parse().unwrap();
    let from = from.parse().unwrap();
    let to = to.parse().unwrap();
    Intent { moves: vec![AddressMove { node, from, to }], ..Intent::default() }
}

fn to_other_subnet() -> Intent {
    moving("10.50.0.3/24", "10.60.0.3/24")
}

fn renaming(name: &str) -> Intent {
    let rename = Rename::new(name.parse().unwrap(), "b1".parse().unwrap());
    Intent { renames: vec![rename], ..Intent::default() }
}

fn places(found: BTreeSet<Use>) -> Vec<String> {
    found.into_iter().map(|it| it.place).collect()
}

fn is_used(intent: &Intent, path: &str, text: &str) -> bool {
    !in_file(intent, path, text).is_empty()
}

#[test]
fn an_address_is_found_in_any_syntax_and_only_as_a_whole() {
    let in_subnet = moving("10.50.0.3/24", "10.50.0.33/24");
    for line in [
        "mon_host = [v2:10.50.0.3:3300/0]",
        "peers 10.50.0.2,10.50.0.3",
        "url: \"https://10.50.0.3/api\"",
        "rsync -a /srv root@10.50.0.3:/srv",
        "allow 10.50.0.1-10.50.0.9",
        "/srv 10.50.0.0/255.255.255.240(rw)",
        "bind=10.50.0.3/24",
        "It is 10.50.0.3.",
    ] {
        let found = in_file(&in_subnet, "/etc/unheard-of.conf", &format!("\n{line}\n"));
        assert_eq!(places(found), ["/etc/unheard-of.conf:2"], "{line}");
    }
    for line in [
        "10.50.0.30",
        "110.50.0.3",
        "1.10.50.0.3",
        "a # 10.50.0.3",
        "10.50.0.0/24",
        "ip=10.50.0.9/24",
    ] {
        assert!(!is_used(&in_subnet, "/etc/unheard-of.conf", line), "{line}");
    }
    let ipv6 = moving("fd50::3/64", "fd60::3/64");
    for line in ["listen [fd50::3]:80", "from FD50:0::3", "IP:fd50::3", "allow fd50::/64"] {
        assert!(is_used(&ipv6, "/etc/unheard-of.conf", line), "{line}");
    }
    assert!(!is_used(&ipv6, "/etc/unheard-of.conf", "fd00::/8 ::/0 0.0.0.0/0"));
    let in_subnet = moving("fd50::3/64", "fd50::4/64");
    let is_neighbour_used = [&in_subnet, &ipv6].map(|it| is_used(it, "/etc/a.conf", "fd50::33"));
    assert_eq!(is_neighbour_used, [false, true]);
}

#[test]
fn a_rule_for_both_networks_does_not_hide_an_alias_for_the_old_one() {
    let file = "[ALIASES]\nlocal_network 10.50.0.0/24\n[IPSET nodes]\n10.50.0.0/24 # old\n10.60.0.0/24\n\
        [IPSET other]\n10.50.0.3\n[RULES]\nIN ACCEPT -source 10.0.0.0/8\n\
        IN ACCEPT -source 10.50.0.0/24 -dport 22\nIN ACCEPT -source 10.60.0.0/24 -dport 22\n\
        IN ACCEPT -source 10.50.0.0/24 -dport 111\nIN ACCEPT -source 10.50.0.3,10.60.0.3\n";
    let expected = [12, 2, 7].map(|line| format!("{CLUSTER_FIREWALL}:{line}"));
    assert_eq!(places(in_file(&to_other_subnet(), CLUSTER_FIREWALL, file)), expected);
}

#[test]
fn commands_of_interfaces_and_servers_in_the_former_network_are_uses_and_the_edited_lines_are_not()
{
    let in_subnet = moving("10.50.0.3/24", "10.50.0.33/24");
    let stanza = "iface vmbr0\n\taddress 10.50.0.3/24\n\tgateway 10.50.0.254\n";
    let interfaces = "/etc/network/interfaces";
    let storages = "/etc/pve/storage.cfg";
    for (path, text, in_other_subnet, in_same_subnet) in [
        (interfaces, stanza, false, false),
        (interfaces, "\tpost-up ip route add 10.9.0.0/16 via 10.50.0.7", true, false),
        (interfaces, "\tpost-up ip route add 10.9.0.0/16 dev vmbr0 src 10.50.0.3", true, true),
        (
            "/etc/network/interfaces.d/sdn",
            "\tpost-up iptables -j SNAT --to-source 10.50.0.3",
            true,
            true,
        ),
        ("/etc/pve/nodes/n1/host.fw", "IN ACCEPT -source 10.50.0.3", true, true),
        (storages, "nfs: nas\n\tserver 10.50.0.200", true, false),
        ("/etc/resolv.conf", "nameserver 10.50.0.200", true, false),
        ("/etc/resolv.conf", "nameserver 10.7.0.200", false, false),
        ("/etc/chrony/sources.d/site.sources", "server 10.50.0.200 iburst", true, false),
        ("/etc/fstab", "10.50.0.200:/backup /mnt nfs", true, false),
        ("/etc/pve/datacenter.cfg", "http_proxy: http://10.50.0.200:3128", true, false),
        ("/etc/pve/status.cfg", "influxdb: metrics\n\tserver 10.50.0.200", true, false),
        ("/etc/hosts", "10.50.0.2 n2", false, false),
        ("/etc/pvecm-agent/bootstrap.yaml", "server: https://10.50.0.200:6443", false, false),
        (CLUSTER_FIREWALL, "IN ACCEPT -source 10.50.0.200", false, false),
        ("/etc/pve/nodes/n1/lxc/100.conf", "nameserver: 10.50.0.200", false, false),
        ("/etc/hosts", "10.50.0.3 n3.example.com n3", false, false),
        ("/etc/hosts", "10.50.0.3 backup", true, true),
        ("/etc/pve/nodes/n1/lxc/100.conf", "net0: ip=10.50.0.9/24,gw=10.50.0.3", true, true),
        ("/etc/pve/firewall/100.fw", "IN ACCEPT -source 10.50.0.0/24", false, false),
        ("/etc/pve/datacenter.cfg", "migration: secure,network=10.50.0.0/24", false, false),
        ("/etc/corosync/corosync.conf", "ring0_addr: 10.50.0.3", false, false),
        ("/etc/exports.bak", "/srv 10.50.0.3", false, false),
    ] {
        let found = [&to_other_subnet(), &in_subnet].map(|intent| is_used(intent, path, text));
        assert_eq!(found, [in_other_subnet, in_same_subnet], "{path}: {text}");
    }
}

#[test]
fn routes_rules_nat_and_sockets_are_searched() {
    for (table, text, expected) in [
        (
            Table::Routes,
            "default via 10.50.0.254 dev vmbr0 onlink\n10.50.0.0/24 dev vmbr0 proto kernel src 10.50.0.3\n\
             10.9.0.0/16 via 10.50.0.7 dev vmbr0\n10.8.0.0/16 via 10.7.0.1 dev wg0",
            "route:10.9.0.0/16",
        ),
        (Table::Rules, "0:\tfrom all lookup local\n100:\tfrom 10.50.0.3 lookup 7", "rule:100"),
        (
            Table::PacketFilter,
            "-A IN -s 10.50.0.0/24 -j RETURN\n-A POSTROUTING -j SNAT --to-source 10.50.0.3",
            "nat:SNAT",
        ),
        (
            Table::Sockets,
            "udp UNCONN 0 0 10.50.0.3:5405 0.0.0.0:* users:((\"corosync\",pid=7,fd=9))\n\
             tcp LISTEN 0 512 10.50.0.3:6800 0.0.0.0:* users:((\"ceph-osd\",pid=8,fd=9))",
            "socket:ceph-osd",
        ),
    ] {
        assert_eq!(places(in_kernel(&to_other_subnet(), table, text)), [expected]);
    }
}

#[test]
fn a_name_is_found_as_a_host_and_not_as_a_path_or_a_realm() {
    let intent = renaming("pve");
    for line in [
        "ssh root@pve uptime",
        "host = PVE.example.com",
        "url https://pve:8006/",
        "pvesh get /nodes/pve/status",
    ] {
        assert!(is_used(&intent, "/etc/cron.d/report", line), "{line}");
    }
    for (path, line) in [
        ("/etc/fstab", "/dev/pve/root / ext4"),
        (
            "/etc/cron.d/report",
            "cat /etc/pve/.vmlist; systemctl start pve-cluster; ping a.pve.example pve2",
        ),
        ("/etc/pve/priv/token.cfg", "anna@pve!backup 1234"),
        ("/etc/pve/storage.cfg", "\tvgname pve"),
        ("/etc/pve/nodes/pve/lxc/100.conf", "hostname: pve"),
        ("/etc/postfix/main.cf", "myhostname=pve.example.com"),
        ("/etc/ssh/ssh_host_rsa_key.pub", "ssh-rsa AAAA root@pve"),
    ] {
        assert!(!is_used(&intent, path, line), "{path}: {line}");
    }
}

#[test]
fn a_place_is_accepted_by_its_file_or_by_its_line() {
    let found = |accepted: &str| {
        let intent = Intent { accepted: vec![accepted.to_owned()], ..renaming("n3") };
        in_file(&intent, "/etc/report", &"ping n3\n".repeat(11)).len()
    };
    assert_eq!(["/etc/report", "/etc/report:1", "/etc/rep"].map(found), [0, 10, 11]);
}

#[test]
fn the_default_firewall_shuts_out_the_former_network() {
    let on = "[OPTIONS]\nenable: 1\n";
    let of = |rest: &str| shuts_out(&format!("{on}{rest}"), &to_other_subnet().moves[0]);
    assert!(
        of("") && of("[IPSET management]\n10.50.0.101\n[RULES]\nIN ACCEPT -source 10.0.0.0/8\n")
    );
    assert!(
        !of("[IPSET management]\n10.50.0.0/24\n") && !of("[ALIASES]\nlocal_network 10.0.0.0/8\n")
    );
    assert!(!shuts_out("", &to_other_subnet().moves[0]));
    assert!(!shuts_out(on, &moving("10.50.0.3/24", "10.50.0.33/24").moves[0]));
}

#[test]
fn hidden_files_and_the_lines_around_a_key_are_searched() {
    let text =
        "-----BEGIN CERTIFICATE-----\nab+n3+cd\n-----END CERTIFICATE-----\nat n3 10.50.0.3\n";
    for intent in [to_other_subnet(), renaming("n3")] {
        assert_eq!(places(in_file(&intent, "/etc/vpn.conf", text)), ["/etc/vpn.conf:4"]);
        assert!(is_used(&intent, "/etc/exporter/.env", "HOST=n3\nLISTEN=10.50.0.3\n"));
        assert!(!is_used(&intent, "/etc/ssl/node.crt", text));
    }
}

#[test]
fn the_address_of_the_server_is_a_use_unless_the_agent_follows_it() {
    let path = "/etc/pvecm-agent/bootstrap.yaml";
    let fixed = "server: https://10.50.0.3:6443\n";
    assert!(is_used(&to_other_subnet(), path, fixed));
    assert!(!is_used(&to_other_subnet(), path, &format!("{fixed}tlsServerName: pvecm-server\n")));
}
