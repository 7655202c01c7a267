//! What the plan of a join says, and what it does without a catalog.

use super::*;
use crate::net::host_files::Settings;
use crate::plan::tests::advice::case::open_change;
use crate::plan::{later_changes, later_remarks};
use crate::rollout::{Effect, ManagedCluster};
use crate::situation::host_setup::{HostSetup, Rename};

const USERS: (&str, &str) = ("user.cfg", "user:root@pam:1:0::::::\nuser:ann@pve:1:0::::::\n");
const NAS: (&str, &str) = (STORAGES, "nfs: nas\n\tserver 10.0.0.9\n");

pub(super) fn without_guests(own: Database<'_>, cluster: Database<'_>) -> Join {
    let mut join = Join::of(&[], cluster);
    join.install(3, own, &[]);
    join.world.host(3).import.is_requested = false;
    join
}

#[test]
fn a_join_without_guests_lists_what_this_host_loses() {
    let own = [USERS, NAS, ("nodes/n3/host.fw", "")];
    assert_has(
        &without_guests(&own, &[]).summaries(),
        "Start corosync and pmxcfs on n3; n3 loses its storages (nas); its node files (host.fw); \
         its users (ann@pve)",
    );
    let new = [
        ("user.cfg", "user:root@pam:1:0::::::\n"),
        ("datacenter.cfg", "keyboard: de\n"),
        ("cluster-id", "abcdefghijklmnopqrst\n"),
        NAS,
    ];
    assert!(!without_guests(&new, &[NAS]).summaries().contains("loses"));
}

#[test]
fn an_administrators_ssh_key_is_a_loss_unless_the_cluster_has_it() {
    let keys = |text| [("priv/authorized_keys", text)];
    let own = keys("ssh-rsa AAAAn3 root@n3\nfrom=\"10.0.0.9\" ssh-rsa AAAAann ann@laptop\n");
    for cluster in ["ssh-rsa AAAAn1 root@n1\n", "ssh-rsa AAAAother ann@laptop\n"] {
        let summaries = without_guests(&own, &keys(cluster)).summaries();
        assert_has(&summaries, "n3 loses its SSH keys for root (ann@laptop)");
    }
    let same = keys("ssh-rsa AAAAann ann@laptop\n");
    assert!(!without_guests(&own, &same).summaries().contains("loses"));
}

#[test]
fn an_import_lists_only_what_stays_behind() {
    let own = [
        (STORAGES, "zfspool: tank\n\tpool tank\n\nnfs: old\n\tdisable\n"),
        (CLUSTER_FW, "[ALIASES]\nsame 10.0.0.1\nours 10.0.0.2\n"),
        ("nodes/n3/host.fw", ""),
        ("notes.txt", "text"),
    ];
    let plan = Join::of(&own, &[(CLUSTER_FW, "[ALIASES]\nsame 10.0.0.1\n")]).plan();
    assert_eq!(
        plan.stages[0].summary,
        "Check on n3 and n1 that the guests can be imported; n3 loses its storages (old); its \
         firewall aliases (ours); its other files (notes.txt)"
    );
}

#[test]
fn a_new_cluster_and_its_later_joins_list_their_losses() {
    let mut join = Join { world: World::new(3) };
    for (number, database) in [(1, &[NAS][..]), (2, &[NAS]), (3, &[NAS, USERS])] {
        join.install(number, database, &[]);
    }
    assert_has(&join.summaries(), "with the database of n1; n3 loses its users (ann@pve)");
    // An import makes the nodes join one by one.
    join.world.host(2).import.is_requested = true;
    let later = later_changes(join.situation(), &join.plan().stages);
    let mut stages = later.changes[1].stages.iter();
    assert!(stages.any(|stage| stage.summary.ends_with("n3 loses its users (ann@pve)")));
}

#[test]
fn the_plan_names_a_key_and_no_catalog_has_a_secret() {
    let storages = "pbs: vault\n\tdisable\n\ncifs: smb\n\toptions password=hunter2\n\tdisable\n\n\
        plugin: san\n\tapi_key hunter2\n\tdisable\n";
    let own = [
        (STORAGES, storages),
        ("priv/storage/vault.enc", "hunter2"),
        ("priv/storage/vault.pw", "hunter2"),
        ("priv/tfa.cfg", "hunter2"),
        ("datacenter.cfg", "http_proxy: http://a:hunter2@proxy\n"),
        ("status.cfg", "influxdb: graphs\n\ttoken hunter2\n"),
        ("user.cfg", "user:ann@pve:1:0:::::hunter2:\n"),
        (VM, "cipassword: hunter2\nargs: -spice password=hunter2\n"),
    ];
    let join = Join::of(&own, &[]);
    let kept = "n3 brings its backup encryption keys (vault.enc)";
    assert_has(&join.summaries(), kept);
    assert!(!format!("{:?}", join.world.observed).contains("hunter2"));
    assert!(own.iter().all(|(path, _)| !path.starts_with("priv") || !is_parsed(path, |_| true)));
}

#[test]
fn the_plan_names_the_clusters_local_storages_that_the_host_lacks() {
    let lvm = "lvmthin: local-lvm\n\tvgname pve\n";
    let own = [(STORAGES, "zfspool: local-zfs\n\tpool rpool/data\n")];
    let note = "the cluster's local storages (local-lvm) become enabled on n3";
    assert_has(&Join::of(&own, &[(STORAGES, lvm)]).summaries(), note);
    assert_has(&without_guests(&own, &[(STORAGES, lvm)]).summaries(), note);
    let restricted = format!("{lvm}\tnodes n1,n2\n\n{}", NAS.1);
    assert!(!Join::of(&own, &[(STORAGES, &restricted)]).summaries().contains("become enabled"));
}

/// With other remarks than its forecast, the join would need a second approval.
#[test]
fn the_remarks_on_a_join_after_a_rename_are_those_for_the_new_name() {
    let storages = "dir: old\n\tpath /old\n\tnodes n3\n\ndir: new\n\tpath /new\n\tnodes b1\n";
    let mut join = Join::of(&[], &[(STORAGES, storages)]);
    let [from, to] = ["n3", "b1"].map(|name| name.parse().unwrap());
    let mut setup = HostSetup::default();
    setup.renames.insert(host(3), Rename::new(from, to));
    join.world.host(3).settings = Some(Settings::default());
    join.world.desired.nodes[2].name = "b1".parse().unwrap();
    let situation = Situation { setup: &setup, ..join.world.situation() };

    let Proposal { report, plan, .. } = propose(situation);
    let rename = plan.unwrap_or_else(|| panic!("{}", report.sentence));
    assert_eq!(rename.summary, "Rename n3 to b1");
    let later = later_changes(situation, &rename.stages);
    assert_eq!(later.blocked, None);
    let remarks = later_remarks(situation, &rename.stages, &later.changes).concat();
    assert_eq!(remarks.len(), 1, "{remarks:?}");
    assert_has(&remarks[0].text, "local storages (new) become enabled on b1,");
}

#[test]
fn an_unknown_catalog_stops_an_import_and_is_admitted_by_another_join() {
    let cases = [
        (CatalogReport::Pending, Cause::ImportPending),
        (CatalogReport::Unreadable("torn".to_owned()), Cause::GuestsUnknown),
    ];
    for ((report, cause), number) in cases.into_iter().zip([1, 3]) {
        let [mut importing, mut empty] = [Join::of(&[], &[]), without_guests(&[], &[])];
        for join in [&mut importing, &mut empty] {
            join.world.host(number).catalog.as_mut().unwrap().report = report.clone();
        }
        assert_eq!(importing.planned().report.state, State::Blocked(cause));
        assert_has(&empty.summaries(), "the settings that n3 loses are not known");
    }
}

#[test]
fn many_conflicts_leave_room_for_the_next_step() {
    let aliases = (0..200).flat_map(|at| ["\na".to_owned(), at.to_string(), " ::1".to_owned()]);
    let rules = (0..200).flat_map(|at| ["\nIN DROP -source a".to_owned(), at.to_string()]);
    let aliases = format!("[ALIASES]{}", aliases.collect::<String>());
    let rules = format!("[RULES]{}", rules.collect::<String>());
    let message = Join::of(&[(VM, ""), (RULES, &rules), (CLUSTER_FW, &aliases)], &[]).refusal();
    assert!(message.len() <= 1024, "{message}");
    assert_has(
        &message,
        "more (see `kubectl pvecm merge-check HOST CLUSTER`); next step: create it",
    );
}

#[test]
fn an_approval_does_not_cover_a_loss_that_appears_later() {
    let plan = Join::of(&[], &[]).plan();
    let effect = |join: Join| {
        let mut state = ManagedCluster::for_preview(join.world.situation());
        state.open = Some(open_change(&plan));
        state.decide().effect
    };
    assert_eq!(effect(Join::of(&[], &[])), Some(Effect::Release(1)));
    assert!(matches!(effect(Join::of(&[USERS], &[])), Some(Effect::Finish(_))));
}

/// What the catalog of n3 says about these empty files, beside its guest 100.
fn unimported(paths: impl IntoIterator<Item = impl Into<String>>) -> Vec<String> {
    let files = paths.into_iter().map(|path| (path.into(), String::new())).collect();
    let owners = [(100, "n3".to_owned())].into();
    Catalog::of(&files, "n3", &owners, &BTreeSet::new(), |_| Ok::<_, ()>(String::new()))
        .unwrap()
        .unimported
}

#[test]
fn a_file_that_stays_behind_is_named_in_any_directory() {
    for path in [
        ".notes",
        "firewall/100.fw.old",
        "firewall/300.fw",
        "ha/fence.cfg",
        "mapping/pci.cfg.bak",
        "nodes/former",
        "nodes/n3/lxc/old",
        "nodes/n3/notes.txt",
        "nodes/n3/qemu-server/0100.conf",
        "nodes/n3/qemu-server/100.conf.bak",
        "priv/ceph/pool.keyring",
        "priv/realm",
        "priv/storage/nas.pw",
        "sdn/subnets.cfg",
        "virtual-guest/profiles.cfg",
    ] {
        assert_eq!(unimported([path, VM, RULES]), [format!("other files ({path})")]);
        let (directory, _) = path.rsplit_once('/').unwrap_or_default();
        assert!(crate::situation::catalog::directories("n3").contains(&directory.to_owned()));
    }
}

#[test]
fn many_files_are_all_named_as_far_as_the_status_has_room() {
    let copies = |count| (0..count).map(|id| format!("nodes/n3/qemu-server/{id}.conf.bak"));
    let listed = unimported(copies(40)).concat();
    copies(40).for_each(|path| assert_has(&listed, &path));
    let cut = unimported(copies(1000));
    assert_eq!(cut.len(), 32);
    assert_has(&cut[31], "and 840 more");
}

#[test]
fn the_files_of_every_installation_are_no_loss() {
    let paths = ".members .vmlist authkey.pub ha/manager_status nodes nodes/n3 nodes/n3/lrm_status \
        nodes/n3/lrm_status.tmp.812 nodes/n3/openvz nodes/n3/priv nodes/n3/pve-ssl.key priv/acme \
        priv/authkey.key priv/authorized_keys priv/lock priv/pve-root-ca.srl sdn/firewall";
    assert_eq!(unimported(paths.split(' ')), [""; 0]);
    assert_eq!(unimported(["corosync.conf", "nodes/n4"]), [""; 0], "n4 moves by itself");
}

#[test]
fn a_file_that_is_being_replaced_is_no_loss() {
    let paths = "nodes/n3/.fuse_hidden0000000200000001 nodes/n3/pvecm-flush corosync.conf.new \
        storage.cfg.pvecm-n3 storage.cfg.tmp.7";
    assert_eq!(unimported(paths.split(' ')), [""; 0]);
    assert_eq!(unimported(["notes.tmp.txt"]), ["other files (notes.tmp.txt)"]);
}

#[test]
fn an_older_agent_never_loses_nothing() {
    let mut join = Join::of(&[], &[]);
    assert!(!join.summaries().contains("loses"));
    join.world.host(3).catalog.as_mut().unwrap().report = CatalogReport::Read(Catalog::default());
    assert_has(&join.summaries(), "n3 loses its unlisted files, if any");
}
