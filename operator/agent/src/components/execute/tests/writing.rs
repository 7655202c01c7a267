//! The write of a stage's corosync.conf to /etc/pve.

use pvecm_core::change::Probe;
use pvecm_core::ids::LinkNumber;

use super::*;
use crate::stage::conf_file::write;

/// The link has failed after the vote, while the writing agent waited for the lock.
#[test]
fn writer_checks_again_that_the_remaining_link_is_connected() {
    let n2 = NodeId::try_from(2).unwrap();
    let link = LinkNumber::try_from(1).unwrap();
    let mut stage = stage(Course::Write);
    stage.group.insert(n2, "n2".parse().unwrap());
    stage.probes.push(Probe::LinkConnected { link });
    let fake = FakeHost::member(&text(1));
    let write_with_link = |is_connected| {
        fake.world().links.insert((n2, link), is_connected);
        block_on(write(&fake.host(), &stage, Some(&text(1)), None))
    };
    let refusal = write_with_link(false).unwrap_err();
    assert_eq!(refusal.to_string(), "link 1 to node 2 is not connected");
    assert_eq!(fake.world().pmxcfs_conf, Some(text(1).into()));

    write_with_link(true).unwrap();
    assert_eq!(fake.world().pmxcfs_conf, Some(text(2).into()));
    // A restarted agent finds its own file, whose new link may not have connected yet.
    write_with_link(false).unwrap();
}
