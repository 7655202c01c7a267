//! Tests with several members and real corosync.

use std::time::{Duration, Instant};

use crate::lab::{Lab, conf, within};

#[test]
fn a_new_corosync_conf_is_active_everywhere_when_the_rename_returns() {
    let lab = Lab::formed(3);
    let [n1, n2, n3] = &lab.hosts[..] else { panic!("three hosts") };
    n2.publish(&conf(2, &[1, 2, 3]));
    for host in [n1, n2, n3] {
        assert_eq!(host.disk_conf(), conf(2, &[1, 2, 3]));
        host.until(1, "corosync-cmapctl -g totem.config_version | grep -q '= 2$'");
        assert_eq!(host.ok("cat /run/pve/corosync.conf") + "\n", conf(2, &[1, 2, 3]));
    }
    assert_eq!(n1.running(), "2");
}

#[test]
fn a_cluster_without_an_id_creates_one_for_all_members() {
    let lab = Lab::formed(2);
    let read = "grep -xE '[a-z2-7]{20}' /run/pve/cluster-id";
    lab.hosts.iter().for_each(|host| host.until(5, read));
    assert_eq!(lab.hosts[0].ok(read), lab.hosts[1].ok(read));
}

#[test]
fn a_cluster_without_link_0_lists_its_members() {
    let lab = Lab::bare(1);
    let n1 = &lab.hosts[0];
    n1.conf(&conf(1, &[1]).replace("ring0", "ring1").replace("linknumber: 0", "linknumber: 1"));
    n1.corosync();
    n1.mount();
    n1.until(10, r#"grep -q '"n1":{"id":1,.*"online":1}' /run/pve/.members"#);
}

#[test]
fn a_host_without_quorum_is_read_only_and_syncs_after_reconnecting() {
    let lab = Lab::formed(3);
    let [n1, n2, n3] = &lab.hosts[..] else { panic!("three hosts") };
    n3.ok("echo before > /run/pve/f");
    lab.cable(3, false);
    n3.until(15, "test $(stat -c %A /run/pve/local) = lr-xr-xr-x");
    for refused in ["touch g", "mkdir g", "mv f g", "echo x > f"] {
        let error = n3.fails(&format!("cd /run/pve; {refused}"));
        assert!(error.contains("Permission denied"), "{refused}: {error}");
    }
    assert_eq!(n3.ok("cat /run/pve/f"), "before");
    assert_eq!(n3.ok("stat -c %A /run/pve/corosync.conf"), "-r--r-----");
    n1.ok("echo after > /run/pve/f");
    n1.publish(&conf(2, &[1, 2, 3]));
    n2.until(2, "grep -q after /run/pve/f");
    lab.cable(3, true);
    n3.until(15, "grep -q after /run/pve/f && touch /run/pve/local/back");
    assert_eq!(n3.disk_conf(), conf(2, &[1, 2, 3]));
    assert_eq!(n3.running(), "1", "a merge must update the file without reloading corosync");
    n2.ok("corosync-cfgtool -R");
    n3.until(3, "corosync-cmapctl -g totem.config_version | grep -q '= 2$'");
}

#[test]
fn a_fresh_host_gets_the_groups_tree_and_announces_the_address_of_its_name() {
    let lab = Lab::bare(2);
    let [n1, n2] = &lab.hosts[..] else { panic!("two hosts") };
    n1.conf(&conf(1, &[1]));
    n1.corosync();
    n1.mount();
    n1.until(10, "echo group > /run/pve/f");
    n2.conf(&conf(2, &[1, 2]));
    n2.corosync();
    n2.mount();
    n1.publish(&conf(2, &[1, 2]));
    n2.until(15, "grep -q group /run/pve/f && mkdir /run/pve/nodes");
    n2.ok("cd /run/pve/nodes; mkdir -p n1/lxc n2/qemu-server; touch n2/qemu-server/100.conf");
    n1.ok("test -e /run/pve/nodes/n2/qemu-server/100.conf");
    assert!(n1.fails("touch /run/pve/local/lxc/100.conf").contains("File exists"));
    for host in [n1, n2] {
        host.until(3, r#"grep -q '"n2":{"id":2,"ip":"10.88.0.2","online":1}' /run/pve/.members"#);
        host.ok(r#"grep -q '"cluster":{"name":"standin","nodes":2,"quorate":1,"version":2}' /run/pve/.members"#);
    }
}

#[test]
fn an_older_or_invalid_corosync_conf_is_not_written_to_disk() {
    let lab = Lab::formed(2);
    let [n1, n2] = &lab.hosts[..] else { panic!("two hosts") };
    n1.publish(&conf(5, &[1, 2]));
    let good = conf(5, &[1, 2]);
    for (config, logged) in [
        (conf(4, &[1, 2]), "local corosync.conf is newer"),
        (String::from("totem {\n}\n"), "unable to parse cluster config_version"),
        (String::new(), ""),
    ] {
        n1.publish(&config);
        assert_eq!(n1.disk_conf(), good);
        assert_eq!(n2.disk_conf(), good);
        for host in [n1, n2] {
            within(2, logged, || host.log().contains(logged).then_some(()));
        }
    }
    n1.publish(&conf(6, &[1, 2]).replace("token: 1000", "token: abc"));
    // Since corosync 3.1.9, a refused reload exits with 0.
    let version = "$(dpkg-query --show --showformat='${Version}' corosync)";
    let is_older =
        n1.ok(&format!("dpkg --compare-versions {version} lt 3.1.9 && echo yes || true"));
    assert_eq!(n1.log().contains("corosync-cfgtool -R failed with exit code"), is_older == "yes");
    assert!(
        n2.disk_conf().contains("token: abc"),
        "the file is distributed although the reload fails"
    );
    assert_eq!(n2.running(), "5");
    n2.publish(&conf(7, &[1, 2]));
    assert_eq!(n1.running(), "7");
}

#[test]
fn a_lock_is_exclusive_refreshed_by_its_holder_and_removable_by_any_node() {
    let lab = Lab::formed(2);
    let [n1, n2] = &lab.hosts[..] else { panic!("two hosts") };
    let lock = "/run/pve/priv/lock/file-corosync_conf";
    let utime = |time: &str| format!("perl -e 'utime(0, {time}, \"{lock}\") or die \"$!\\n\"'");
    n1.ok(&format!("mkdir {lock}"));
    assert!(n2.fails(&format!("mkdir {lock}")).contains("File exists"));
    assert!(n2.fails(&utime("time")).contains("Permission denied"));
    n1.ok(&utime("time"));
    assert!(n2.fails(&utime("0")).contains("Permission denied"));
    n1.ok(&format!("test -d {lock}"));
    n1.ok(&utime("time - 121"));
    assert!(n2.fails(&utime("0")).contains("Permission denied"));
    n2.ok(&format!("mkdir {lock}"));
    n1.ok(&format!("rmdir {lock}"));
    // A read is local, and n2 may get the removal later than n1.
    n2.until(5, &format!("test ! -e {lock}"));
}

#[test]
fn a_stopped_member_gets_the_file_later_and_keeps_running_the_old_one() {
    let lab = Lab::formed(3);
    let [n1, n2, _] = &lab.hosts[..] else { panic!("three hosts") };
    n2.ok("kill -STOP $(cat /run/pve.pid)");
    n1.publish(&conf(2, &[1, 2, 3]));
    assert_eq!((n1.running(), n2.running()), ("2".into(), "1".into()));
    n2.ok("kill -CONT $(cat /run/pve.pid)");
    n2.until(5, "grep -q 'config_version: 2' /etc/corosync/corosync.conf");
    assert_eq!(n2.running(), "1");
}

#[test]
fn a_member_is_read_only_while_corosync_restarts_and_then_recovers() {
    let lab = Lab::formed(3);
    let [n1, n2, _] = &lab.hosts[..] else { panic!("three hosts") };
    n2.ok("kill -9 $(cat /run/corosync.pid); rm /run/corosync.pid");
    n2.until(3, "! touch /run/pve/x");
    n1.until(10, "echo meanwhile > /run/pve/f");
    n2.corosync();
    n2.until(15, "grep -q meanwhile /run/pve/f && touch /run/pve/y");
    n1.ok("test -e /run/pve/y");
    n1.ok("head -c 1048576 /dev/urandom > /run/pve/big");
    assert_eq!(n1.ok("md5sum < /run/pve/big"), n2.ok("md5sum < /run/pve/big"));
}

#[test]
fn concurrent_writers_converge_while_a_member_leaves_and_rejoins() {
    let lab = Lab::formed(3);
    let [n1, n2, n3] = &lab.hosts[..] else { panic!("three hosts") };
    for (id, host) in (1..).zip(&lab.hosts) {
        // Each host writes its own file and a shared one until it is stopped. Some writes are
        // expected to fail.
        host.ok(&format!(
            "(i=0; until test -e /run/stop; do i=$((i+1)); echo $i > /run/pve/own-{id}; echo {id} \
             $i > /run/pve/all; done; echo $i > /run/written) >/dev/null 2>&1 </dev/null &"
        ));
    }
    n3.ok("kill -9 $(cat /run/corosync.pid); rm /run/corosync.pid");
    n3.until(5, "! touch /run/pve/x");
    n3.corosync();
    n3.until(15, "touch /run/pve/x");
    for host in [n1, n2, n3] {
        host.ok("touch /run/stop");
        host.until(10, "test -s /run/written");
    }
    lab.all_writable();
    let sums = "cd /run/pve; for f in own-* all; do echo $f $(cat $f); done";
    within(5, "the same files everywhere", || {
        let [a, b, c] = [n1, n2, n3].map(|host| host.ok(sums));
        (a == b && b == c).then_some(())
    });
    for (id, host) in (1..).zip(&lab.hosts) {
        let written = host.ok("cat /run/written");
        assert_eq!(n1.ok(&format!("cat /run/pve/own-{id}")), written, "the last write of n{id}");
    }
}

#[test]
fn a_standalone_host_creates_a_cluster_by_restarting_before_corosync_runs() {
    let lab = Lab::bare(1);
    let n1 = &lab.hosts[0];
    n1.mount();
    n1.publish(&conf(1, &[1]));
    assert_eq!(n1.disk_conf(), "", "local mode must not write the local corosync.conf");
    n1.ok("kill $(cat /run/pve.pid)");
    n1.until(5, "! test -e /run/pve.pid");
    n1.mount();
    assert_eq!(n1.disk_conf(), conf(1, &[1]));
    n1.fails("touch /run/pve/f");
    n1.corosync();
    n1.until(10, "touch /run/pve/f");
}

#[test]
fn a_slow_rename_blocks_neither_other_calls_nor_other_members() {
    let lab = Lab::formed(2);
    let [n1, n2] = &lab.hosts[..] else { panic!("two hosts") };
    n1.ok("echo 0 > /run/pve/local/f");
    std::thread::scope(|scope| {
        let rename = scope.spawn(|| {
            let start = Instant::now();
            n1.publish(&conf(2, &[1, 2]));
            (start.elapsed(), Instant::now())
        });
        n2.until(5, "grep -q 'config_version: 2' /run/pve/corosync.conf");
        for host in [n1, n2] {
            host.ok("echo 1 > /run/pve/local/f && cat /run/pve/local/f");
        }
        let others = Instant::now();
        let (took, ended) = rename.join().unwrap();
        assert!(took >= Duration::from_secs(1), "{took:?}");
        assert!(others < ended, "the other calls waited for the rename");
    });
}

#[test]
fn an_equal_version_with_different_content_is_distributed_and_reloaded() {
    let lab = Lab::formed(2);
    let [n1, n2] = &lab.hosts[..] else { panic!("two hosts") };
    n1.publish(&conf(1, &[1, 2]).replace("token: 1000", "token: 1234"));
    for host in [n1, n2] {
        host.until(2, "corosync-cmapctl -g totem.token | grep -q '= 1234$'");
    }
}

#[test]
fn acknowledged_writes_survive_the_isolation_of_the_writer() {
    let lab = Lab::formed(3);
    let [n1, _, n3] = &lab.hosts[..] else { panic!("three hosts") };
    // Write until the first failure, and record the last success. Shell builtins keep the write
    // rate high.
    n3.ok("(i=0; while true >/run/pve/priv/cut-$((i+1)); do i=$((i+1)); done; echo $i \
           >/run/last) >/dev/null 2>&1 </dev/null &");
    n1.until(5, "test -e /run/pve/priv/cut-20");
    lab.cable(3, false);
    n3.until(15, "test -s /run/last");
    n1.until(15, "touch /run/pve/local/going-on");
    lab.cable(3, true);
    n3.until(15, "touch /run/pve/local/back");
    let last: u32 = n3.ok("cat /run/last").parse().unwrap();
    // Corosync delivers the write in flight to its sender before the others have it, so that one
    // may be lost.
    n1.ok(&format!("test -f /run/pve/priv/cut-{}", last - 1));
}
