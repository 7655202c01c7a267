//! The firewall of an imported guest filters as before, or the join is refused.

use super::*;

const ON: &str = "[OPTIONS]\nenable: 1\n";
const NIC: (&str, &str) = (VM, "net0: virtio=BC:24:11:00:00:01,bridge=vmbr0,firewall=1\n");
const DEFINED: &str = "[ALIASES]\nWeb 10.0.0.8 # ours\n\n[IPSET bad]\n10.9.0.0/16\n!dc/web\n\n\
    [group dmz] # comment\nIN DROP -source +dc/bad\n";

#[test]
fn a_firewall_that_the_join_would_switch_off_is_refused_with_the_way_out() {
    let own = [NIC, (RULES, ON), (CLUSTER_FW, ON)];
    assert_eq!(
        Join::of(&own, &[]).refusal(),
        "n3 cannot join with its guests: firewall/enable is on for n3 and off in the cluster, so \
         guest 100 would be unfiltered; next step: allow your management networks in the \
         cluster's firewall, then run `pvesh set /cluster/firewall/options --enable 1` on a \
         member, or accept the loss: add firewall/enable to `spec.acceptedLosses` of PveHost n3"
    );
    assert_refused(&[(CLUSTER_FW, ON)], &[], "firewall/enable is on for n3");
    Join::of(&own, &[(CLUSTER_FW, ON)]).plan();
}

#[test]
fn rules_that_the_join_would_switch_on_are_refused() {
    let cluster = [(CLUSTER_FW, ON)];
    assert_refused(&[NIC, (RULES, ON)], &cluster, "firewall/enable is off for n3");
    let host_rules = ("nodes/n3/host.fw", "[RULES]\nIN DROP\n");
    assert_refused(&[host_rules], &cluster, "firewall/enable is off for n3");
    Join::of(&[NIC], &cluster).plan();
}

#[test]
fn a_group_that_stands_above_its_alias_in_the_cluster_is_refused() {
    let alias = "[ALIASES]\nweb 10.0.0.8\n";
    let group = "[group dmz]\nIN DROP -source web\n";
    let own = [alias, group].concat();
    let cluster = [group, alias].concat();
    assert_refused(
        &[NIC, (RULES, "[RULES]\nGROUP dmz\n"), (CLUSTER_FW, &own)],
        &[(CLUSTER_FW, &cluster)],
        "group/dmz of guest 100 is defined differently",
    );
}

#[test]
fn a_name_that_the_cluster_lacks_is_refused() {
    let cases = [
        ("[RULES]\nIN DROP -source web\n", "alias/web"),
        ("[RULES]\n|OUT DROP -p tcp --dest dc/WEB # off\n", "alias/web"),
        ("[IPSET ipfilter-net0]\n! web\n", "alias/web"),
        ("[ALIASES]\nweb 10.1.1.1\n[RULES]\nIN DROP -source dc/web\n", "alias/web"),
        ("[RULES]\nIN DROP -source web\n[ALIASES]\nweb 10.1.1.1\n", "alias/web"),
        ("[RULES]\nIN DROP -source +bad\n", "ipset/bad"),
        ("[rules]\nGROUP dmz -i net0\n", "group/dmz"),
    ];
    for (rules, name) in cases {
        let own = [NIC, (RULES, rules), (CLUSTER_FW, DEFINED)];
        let problem = format!("{name} of guest 100 is missing in the cluster");
        assert_has(&Join::of(&own, &[]).refusal(), &problem);
        let respelt = DEFINED.replace(" # ours", "").replace("Web", "web");
        Join::of(&own, &[(CLUSTER_FW, &respelt)]).plan();
    }
}

#[test]
fn a_name_that_the_cluster_defines_differently_is_refused_through_groups_and_sets() {
    let own = [NIC, (RULES, "[RULES]\nGROUP dmz\n"), (CLUSTER_FW, DEFINED)];
    let cases = [
        ("10.0.0.8", "10.0.0.9", "alias/web", "address 10.0.0.8 against 10.0.0.9"),
        ("10.9.0.0", "10.8.0.0", "ipset/bad", "entries"),
        ("DROP", "ACCEPT", "group/dmz", "rules"),
    ];
    for (from, to, name, keys) in cases {
        let problem = format!("{name} of guest 100 is defined differently in the cluster ({keys})");
        assert_refused(&own, &[(CLUSTER_FW, &DEFINED.replace(from, to))], &problem);
    }
    let problem = "group/dmz of guest 100 is not defined on n3";
    assert_refused(&own[..2], &[(CLUSTER_FW, DEFINED)], problem);
}

#[test]
fn addresses_and_the_guests_own_names_need_nothing_from_the_cluster() {
    let rules = "[ALIASES]\nweb 10.1.1.1\n[IPSET bad]\nguest/web\nfe80::/10\n[RULES]\n\
        IN DROP -source web -dest +guest/bad\nIN DROP -source fd00::1 -dest 10.0.0.1-10.0.0.9\n\
        # IN DROP -source dc/web\n";
    Join::of(&[NIC, (RULES, rules), (CLUSTER_FW, DEFINED)], &[]).plan();
}

#[test]
fn settings_that_no_rule_names_are_compared_too() {
    let cluster = [(CLUSTER_FW, ON)];
    let blacklist = format!("{ON}[IPSET blacklist]\n10.6.6.6\n");
    assert_refused(&[NIC, (CLUSTER_FW, &blacklist)], &cluster, "ipset/blacklist of guest 100");
    let own = [NIC, (RULES, ON), (CLUSTER_FW, ON)];
    let without = format!("{ON}ebtables: 0\n");
    assert_refused(&own, &[(CLUSTER_FW, &without)], "firewall/ebtables of guest 100");
    for set in ["sdn/guest-ipam-100", "guest-ipam-100"] {
        let rules = format!("[RULES]\nIN ACCEPT -source +{set}\n");
        assert_refused(&[NIC, (RULES, &rules)], &[], "sdn-ipset/guest-ipam-100 of guest 100");
    }
}

#[test]
fn the_hosts_own_rules_are_resolved() {
    let own = [("nodes/n3/host.fw", "[RULES]\nIN ACCEPT -source web\n"), (CLUSTER_FW, DEFINED)];
    assert_refused(&own, &[], "alias/web of the host is missing in the cluster");
}
