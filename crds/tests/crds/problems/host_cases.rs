//! The faults that a host finds by itself.

use pvecm_core::change::StageResult;
use pvecm_core::health::host::{Bond, Program, ProgramFault};
use pvecm_core::health::trials::{Function, Report};
use pvecm_core::health::{Code, PathTest};
use pvecm_core::ids::{ChangeNumber, ConfigVersion, Digest};
use pvecm_core::node::boot_check::{Held, Idle};
use pvecm_core::node::ledger::{Last, ResultCode};
use pvecm_core::node::state::{InterfaceAddress, Votes};
use pvecm_core::pve::guest_needs::PlacementFiles;
use pvecm_core::pve::ha::HaState;
use pvecm_core::pve::history::Shortened;
use pvecm_core::pve::history::loss::Deletion;
use pvecm_core::pve::history::paths::Item;
use pvecm_core::pve::references::ReferenceKind;
use pvecm_core::situation::join_requirements::RootLoginRefusal;

use super::host::{DAY_SECS, Host};
use super::{Case, corosync_conf, id, link};

pub const TABLES: &[&[Case<Host>]] =
    &[NETWORK, NAMES, COROSYNC, PMXCFS, HISTORY, TRUST, DAEMONS, TRIALS, BOOTS];

#[test]
fn a_route_through_a_card_in_the_links_subnet_is_not_wrong() {
    let mut host = Host::healthy();
    host.route_silent_peer("vmbr1");
    assert_eq!(host.problems(), []);
    // A routed mesh has the same address on each card.
    host.route_silent_peer("eno3");
    let interface = "eno3".to_owned();
    let cidr = "10.0.1.1/24".to_owned();
    host.state.addresses.push(InterfaceAddress { interface, cidr });
    assert_eq!(host.problems(), []);
}

#[test]
fn a_predicted_failure_of_ssh_counts_only_if_the_login_fails_in_that_way() {
    let mut host = Host::healthy();
    (host.state.lacks_ssh, host.trials) = (true, Some(Report::default()));
    host.trust().accepted_keys.clear();
    assert_eq!(host.problems(), []);
    host.fail(1, Function::Login, "ssh: connect to host 10.0.0.1 port 22: Connection refused");
    assert_eq!(host.problems().iter().map(|it| it.code).collect::<Vec<_>>(), [Code::SshStopped]);
}

#[test]
fn pvecm_renews_the_authority_and_a_certificate_from_a_replaced_one() {
    let mut host = Host::healthy();
    let certificate = host.certificates().node.as_mut().unwrap();
    let replaced = "O=PVE Cluster Manager CA,OU=1,CN=Proxmox Virtual Environment";
    (certificate.issuer, certificate.expires_secs) = (replaced.to_owned(), DAY_SECS);
    assert_eq!(host.trust().foreign_issuer(), None);
    host.inspection.now_secs = 360 * DAY_SECS;
    let problems = host.problems();
    let expiry = problems.iter().find(|it| it.code == Code::AuthorityExpires).unwrap();
    let advice = &expiry.next;
    assert!(advice.contains("`pvecm updatecerts`") && !advice.contains("away"), "{advice}");
}

#[test]
fn a_certificate_for_one_day_from_another_authority_is_no_problem_until_its_last_hours() {
    let mut host = Host::healthy();
    let certificate = host.certificates().node.as_mut().unwrap();
    (certificate.issuer, certificate.expires_secs) = ("other".to_owned(), DAY_SECS);
    host.trust().lifetimes.insert("pve-ssl.pem".to_owned(), DAY_SECS);
    assert_eq!(host.problems(), []);
    host.inspection.now_secs = DAY_SECS - 600;
    assert_eq!(host.problems()[0].code, Code::CertificateExpired);
}

#[test]
fn a_clean_shutdown_and_an_old_reset_are_not_listed() {
    let mut host = Host::healthy();
    host.end_last_boot("shutdown");
    assert_eq!(host.problems(), []);
    host.end_last_boot("watchdog");
    host.inspection.now_secs = 4 * DAY_SECS;
    assert_eq!(host.problems(), []);
}

const NETWORK: &[Case<Host>] = &[
    (Code::AddressMissing, "n1 is listed as 10.0.1.1 on link 1", |host| {
        host.state.addresses.pop();
    }),
    (Code::BridgeWithoutPort, "vmbr1 on n1 has no port", |host| {
        (host.vmbr1().lacks_port, host.vmbr1().has_carrier) = (true, false);
    }),
    (Code::InterfaceDown, "`ip link set vmbr1 up` on n1", |host| {
        (host.vmbr1().is_up, host.vmbr1().has_carrier) = (false, false);
        host.tests.insert((link(1), id(2)), PathTest::NoRoute);
    }),
    (Code::NoCarrier, "no carrier on eno1", |host| {
        host.vmbr1().has_carrier = false;
    }),
    (Code::DuplicateAddress, "Another machine uses 10.0.1.1", |host| {
        let mac = "02:00:00:00:00:09".to_owned();
        host.inspection.duplicates.insert("10.0.1.1".parse().unwrap(), mac);
    }),
    (Code::DuplicateAddress, "`ip address del 10.0.1.1/24 dev vmbr1 && ip address add", |host| {
        host.inspection.rejected_addresses.insert("10.0.1.1".parse().unwrap());
    }),
    (Code::WrongRoute, "`ip rule add to 10.0.1.0/24 lookup main priority 1` on n1", |host| {
        host.route_silent_peer("vpn0").table = Some(52);
    }),
    (Code::WrongRoute, "`ip route get fibmatch 10.0.1.2`", |host| {
        host.route_silent_peer("vpn0");
    }),
    (Code::BondDegraded, "bond0 on n1 has no carrier on eno2", |host| {
        let name = "bond0".to_owned();
        let mode = "active-backup".to_owned();
        host.vmbr1().bond = Some(Bond { name, mode, is_lacp_slow: false });
        host.vmbr1().failed_cards.insert("eno2".to_owned());
    }),
    (Code::NoRoute, "n1 has no route to n2 on link 1", |host| {
        host.tests.insert((link(1), id(2)), PathTest::NoRoute);
    }),
    (Code::SharedCard, "If eno0 or its cable fails", |host| {
        host.vmbr1().cards = ["eno0".to_owned()].into();
    }),
    (Code::LinksCrossed, "swap the cables or the addresses of vmbr0 and vmbr1", |host| {
        host.inspection.stray_arrivals =
            [(link(0), "vmbr1".to_owned()), (link(1), "vmbr0".to_owned())].into();
    }),
    (Code::SharedCard, "both are in one Ethernet segment", |host| {
        host.inspection.stray_arrivals.insert(link(1), "vmbr0".to_owned());
    }),
    (Code::BondMode, "set `bond-mode active-backup` for bond0", |host| {
        let name = "bond0".to_owned();
        let mode = "balance-rr".to_owned();
        host.vmbr1().bond = Some(Bond { name, mode, is_lacp_slow: false });
    }),
];

const NAMES: &[Case<Host>] = &[
    (Code::DuplicateIdentity, "under the host names copy and n1", |host| {
        host.twin = Some(("n1", "copy"));
    }),
    (Code::NodeRenamed, "n1 has the host name b1", |host| {
        "b1".clone_into(&mut host.state.hostname);
        host.resolve("b1", "127.0.1.1");
        host.stop_pmxcfs();
    }),
    (Code::HostNameUnresolved, "resolves to 127.0.1.1", |host| {
        host.resolve("n1", "127.0.1.1");
        host.stop_pmxcfs();
    }),
    (Code::HostNameWrong, "n1 resolves its own name to 10.0.0.99", |host| {
        host.resolve("n1", "10.0.0.99");
    }),
    (Code::MembersAddressStale, "know n1 as 10.0.0.1", |host| {
        host.resolve("n1", "10.0.1.1");
    }),
    (Code::RingNameMoved, "put `10.0.1.1 n1-ring1` into /etc/hosts on n1", |host| {
        host.install(&corosync_conf(3).replace("10.0.1.1", "n1-ring1"));
        host.resolve("n1-ring1", "10.0.1.99");
    }),
];

const COROSYNC: &[Case<Host>] = &[
    (Code::CorosyncStopped, "It was killed by signal 9", |host| {
        host.stop_corosync().failure = Some("was killed by signal 9".to_owned());
    }),
    (Code::PackageBroken, "`apt install --reinstall corosync && ", |host| {
        host.inspection.program_faults.insert(Program::Corosync, ProgramFault::Missing);
    }),
    (Code::CorosyncMasked, "systemctl unmask corosync", |host| {
        host.stop_corosync().is_masked = true;
    }),
    (Code::CorosyncHeld, "found that the cluster has removed n1", |host| {
        host.stop_corosync();
        let because = "the cluster has removed n1".to_owned();
        host.state.idle = Some(Idle::Held(Held { version: ConfigVersion(9), because }));
    }),
    (Code::CorosyncOutdated, "has version 7, and the other members run version 9", |host| {
        host.stop_corosync();
        host.state.idle = Some(Idle::Outrun { theirs: 9, mine: 7 });
    }),
    (Code::AuthkeyMissing, "config.db* backup/ && mv /etc/corosync/authkey.fetched", |host| {
        host.stop_corosync();
        host.state.authkey = None;
    }),
    (Code::ConfigRefused, "It says: Missing closing brace", |host| {
        host.stop_corosync();
        host.drop_brace();
    }),
    (Code::CorosyncStopped, "Cannot chdir. Next: remove the cause that corosync names", |host| {
        host.stop_corosync();
        host.inspection.config_refusal = Some("Cannot chdir".to_owned());
    }),
    (Code::CorosyncHangs, "corosync on n1 does not answer", |host| {
        (host.corosync_hangs, host.pmxcfs_hangs) = (true, true);
    }),
    (Code::CorosyncHangs, "no packet leaves eno1. Next: check the network interface", |host| {
        host.corosync_hangs = true;
        host.link_evidence.insert((link(1), id(2)), "no packet leaves eno1".to_owned());
    }),
    (Code::Retransmits, "corosync on n1 keeps retransmitting", |host| {
        host.inspection.retransmits = true;
    }),
];

const PMXCFS: &[Case<Host>] = &[
    (Code::DiskReadOnly, "The disk of config.db on n1 is read-only", |host| {
        host.stop_pmxcfs().log.push("unable to open database".to_owned());
        host.inspection.is_disk_read_only = true;
    }),
    (Code::PmxcfsStopped, "pve-cluster is stopped on n1", |host| {
        host.stop_pmxcfs();
    }),
    (Code::DatabaseDamaged, "on n1, which fetches their copy", |host| {
        host.stop_pmxcfs().log.push("crit: memdb_open failed - unable to open database".to_owned());
    }),
    (Code::MountPointNotEmpty, "pmxcfs on n1 cannot mount /etc/pve", |host| {
        host.stop_pmxcfs();
        host.inspection.has_files_below_mount = true;
    }),
    (Code::PmxcfsHangs, "/etc/pve on n1 does not answer", |host| {
        host.pmxcfs_hangs = true;
    }),
    (Code::PmxcfsOutdated, "/etc/pve on n1 is outdated", |host| {
        host.inspection.has_left_group = true;
    }),
    (Code::PmxcfsOutdated, "after a failed write", |host| {
        (host.inspection.has_left_group, host.pmxcfs_hangs) = (true, true);
    }),
    (Code::DiskFull, "config.db on n1 is full", |host| {
        host.set_free_mib(16);
        host.inspection.has_left_group = true;
    }),
    (Code::DiskNearlyFull, "Less than 1024 MiB are free", |host| {
        host.set_free_mib(500);
    }),
];

const TRUST: &[Case<Host>] = &[
    (Code::SshStopped, "Migrations to n1 fail", |host| {
        host.state.lacks_ssh = true;
    }),
    (Code::RootLoginRefused, "Next: set `PermitRootLogin yes` on n1", |host| {
        let cause = "sshd refuses root".to_owned();
        let fix = "set `PermitRootLogin yes`".to_owned();
        host.state.root_login_refusal = Some(RootLoginRefusal { cause, fix });
    }),
    (Code::HostKeyChanged, "/etc/pve/nodes/n1/ssh_known_hosts", |host| {
        host.trust().host_key = Some("ssh-rsa AAAAnew".to_owned());
    }),
    (Code::RootKeyUnknown, "Migrations from n1 fail", |host| {
        host.trust().root_key = Some("ssh-rsa AAAAnew root@n1".to_owned());
    }),
    (Code::ClusterKeysRefused, "lacks root's key of n2 and n3", |host| {
        host.trust().accepted_keys.clear();
    }),
    (Code::CertificateMissing, "is missing or damaged", |host| {
        host.certificates().node = None;
    }),
    (Code::CertificateExpired, "The certificate of n1 expires soon", |host| {
        host.certificates().node.as_mut().unwrap().expires_secs = DAY_SECS;
    }),
    (Code::CertificateNotLoaded, "`systemctl reload-or-restart pveproxy` on n1", |host| {
        host.fail(1, Function::Proxy, "the server has another certificate");
        let failures = host.trials.iter_mut().flat_map(|it| it.failures.values_mut());
        failures.for_each(|it| it.stop = pvecm_core::health::trials::Stop::OtherCertificate);
    }),
    (Code::AuthorityRejected, "It lacks the extension `keyUsage`", |host| {
        host.trust().lacks_key_usage = true;
    }),
    (
        Code::StaleEntry,
        "name n4, which the nodelist lacks. The entries are 100-0 in replication",
        |host| {
            let job =
                (ReferenceKind::ReplicationJob, "local: 100-0\n\tsource n1\n\ttarget n4\n".into());
            let files = PlacementFiles { references: [job].into(), ..PlacementFiles::default() };
            host.named_nodes = files.named_nodes();
        },
    ),
    (Code::AuthorityExpires, "is valid only until 1971-01-01", |host| {
        host.inspection.now_secs = 360 * DAY_SECS;
    }),
];

const DAEMONS: &[Case<Host>] = &[
    (Code::DaemonStopped, "`systemctl start pveproxy` on n1", |host| {
        host.inspection.stopped_daemons.push("pveproxy".to_owned());
    }),
    (Code::DaemonStopped, "HA manages vm:100 on that node", |host| {
        host.inspection.disabled_daemons.push("pve-ha-lrm".to_owned());
        host.add_ha_guest();
    }),
    (Code::DaemonFailed, "It exited with status 1 and logged: out of luck.", |host| {
        host.fail_daemon("pvestatd", "out of luck");
    }),
    (Code::HaStalled, "its status files in /etc/pve cannot be parsed", |host| {
        (host.inspection.is_ha_stalled, host.state.ha.state) = (true, HaState::Unknown);
        host.add_ha_guest();
    }),
    (Code::GuestsNotStarted, "`onboot` is set for 100", |host| {
        host.inspection.unstarted_guests.push(100);
    }),
    (Code::GuestWithoutConfig, "run `pvecm-agent files restore 100` on n1", |host| {
        host.inspection.stray_guests.insert(100, None);
    }),
    (Code::GuestRunsTwice, "Guest 100 runs on n1 and on n2", |host| {
        host.inspection.stray_guests.insert(100, Some("n2".to_owned()));
        host.running_elsewhere.insert(100, "n2".to_owned());
    }),
    // The advice for a missing authkey would move the only database with its guests away.
    (Code::RemovalUnfinished, "The error is: no space left", |host| {
        (host.state.corosync, host.state.authkey) = (None, None);
        host.ledger.separation_error = Some("no space left".to_owned());
    }),
    (
        Code::HaStateNotReached,
        "`ha-manager remove vm:100 && sleep 25 && ha-manager add vm:100`",
        |host| {
            host.fail_ha_guest();
        },
    ),
    // The way out of `error` would start a second instance.
    (Code::GuestWithoutConfig, "is in the directory of n2", |host| {
        host.fail_ha_guest();
        host.inspection.stray_guests.insert(100, Some("n2".to_owned()));
    }),
    (Code::HostOverloaded, "above 8 on 2 cores", |host| {
        host.inspection.overload = Some((8, 2));
        host.ledger.last = Some(Last {
            change: ChangeNumber(1),
            digest: Digest::of(b"plan"),
            stage: 1,
            result: StageResult::Refused,
            message: String::new(),
            code: Some(ResultCode::GaveUp),
        });
    }),
    (Code::StatusDaemonStuck, "pvestatd is stuck on n1", |host| {
        host.inspection.is_status_stuck = true;
    }),
    (Code::RebootPending, "runs the kernel 6.14.8, and would start 6.14.11", |host| {
        host.inspection.kernels = Some(("6.14.8".to_owned(), "6.14.11".to_owned()));
    }),
];

const HISTORY: &[Case<Host>] = &[
    (Code::GuestChangesLost, "Changes to guest 100 and guest 101 were lost", |host| {
        host.lose(Item::Guest(100));
        host.lose(Item::Guest(101));
    }),
    (Code::FileChangesLost, "Changes to /etc/pve/user.cfg were lost", |host| {
        host.lose(Item::File("user.cfg".to_owned()));
    }),
    // No repair may make a new certificate while the old one can be restored.
    (
        Code::FilesDeleted,
        "`pvecm-agent files restore /etc/pve/nodes/n1 --version 7` on n1",
        |host| {
            host.lose(Item::Guest(100));
            host.certificates().node = None;
            host.inspection.stray_guests.insert(100, None);
            let deletion = host.loss_details.deletion.insert(Deletion::default());
            (deletion.directory, deletion.version) = ("nodes/n1".to_owned(), 7);
            deletion.writes.insert("a".to_owned());
        },
    ),
    (Code::OutsideCopyFailed, "/mnt/pve/nas is not mounted", |host| {
        host.inspection.copy_failure = Some("/mnt/pve/nas is not mounted".to_owned());
    }),
    (Code::CopyRehearsalFailed, "/etc/pve/cluster-id", |host| {
        host.inspection.rehearsal_failure = Some("/etc/pve/cluster-id: not permitted".to_owned());
    }),
    (Code::CopyNotOutside, "shares the pool rpool", |host| {
        host.inspection.copy_weakness =
            Some("/copies shares the pool rpool with the system".to_owned());
    }),
    (Code::SheetOnNode, "shred -u '/root/my sheet.txt'", |host| {
        host.inspection.sheets.insert("/root/my sheet.txt".to_owned());
    }),
    (Code::GuestsHeld, "After the release, HA will start vm:100", |host| {
        host.inspection.are_guests_held = true;
        host.hold.effects = vec!["HA will start vm:100".to_owned(); 100];
    }),
    (Code::OldSystemDisk, "Next: switch the machine at 10.0.0.2 off", |host| {
        host.sightings.old_disks.insert("n2".to_owned(), "10.0.0.2".parse().unwrap());
    }),
    (Code::OldSystemDisk, "This is the old system disk of n1", |host| {
        host.state.authkey = None;
        host.sightings.rebuilt_peers.insert("n2".to_owned());
    }),
    (Code::LeftoverDirectory, "node add root@n4", |host| {
        host.sightings.left_out.insert("n4".to_owned());
    }),
    (Code::HistoryStopped, "the disk is full", |host| {
        host.history.failure = Some("the disk is full".to_owned());
    }),
    (Code::HistoryShortened, "/etc/pve/large has lost", |host| {
        host.history.shortened = Some(Shortened::Full { files: 1, shortest: "large".to_owned() });
    }),
    (Code::TooManyGuests, "more than 4096 guests", |host| {
        host.state.inventory.get_or_insert_default().guests.extend(100..4197);
    }),
    (Code::AgentStateLost, "ledger.json was damaged", |host| host.ledger.is_incomplete = true),
    (Code::DatabaseLogDeleted, "The write-ahead log of config.db on n1 was deleted", |host| {
        host.inspection.is_log_deleted = true;
        host.history.failure = Some("the log was deleted".to_owned());
    }),
    (Code::PmxcfsLocal, "pmxcfs on n1 runs in local mode", |host| {
        (host.inspection.is_in_local_mode, host.inspection.has_left_group) = (true, true);
    }),
    (Code::QuorumForced, "Its partition has 1 of 3 votes", |host| {
        let corosync = host.state.corosync.as_mut().unwrap();
        corosync.votes = Some(Votes { expected: 1, total: 1, needed: 1 });
        let version = ("totem.config_version".to_owned(), "7".to_owned());
        std::sync::Arc::make_mut(&mut corosync.values).extend([version]);
    }),
];

const TRIALS: &[Case<Host>] = &[
    (Code::PortUnreachable, "TCP port 22 of n2 does not answer n1", |host| {
        host.fail(
            2,
            Function::Login,
            "ssh: connect to host 10.0.0.2 port 22: Connection timed out",
        );
    }),
    (Code::LoginFails, "fails: Too many authentication failures.", |host| {
        host.fail(2, Function::Login, "Too many authentication failures");
    }),
    (Code::ProxyFails, "The web interface of n1 cannot reach n2", |host| {
        host.fail(2, Function::Proxy, "it serves another certificate");
    }),
    (Code::PmxcfsOutdated, "a write that n2 has", |host| {
        host.trials.get_or_insert_default().is_behind = Some("n2".to_owned());
    }),
    (Code::TransferAddress, "n1 has 10.0.0.1 and 10.0.1.1 in the migration network", |host| {
        host.state.datacenter = Some(b"migration: secure,network=10.0.0.0/16\n".to_vec());
    }),
];

const BOOTS: &[Case<Host>] = &[
    (Code::NodeReset, "n1 was reset by the HA watchdog at 03:12:20", |host| {
        host.end_last_boot("watchdog");
    }),
    (Code::NodeCrashed, "crashed or lost power", |host| host.end_last_boot("abrupt")),
];
