//! Reads the guests and references of offline members from /etc/pve. A dead machine sends no more
//! reports, so its last one does not change when its guests are moved.

use std::collections::BTreeMap;

use pvecm_crds::host::MissingNode;

use crate::conf_file::ConfFile;
use crate::inventory::Inventory;
use crate::observe::{guest_ids, limited};
use crate::ports::{CorosyncView, Host, Votes};

/// Returns the inventory of each listed node that is not a member. Returns none without quorum, as
/// the files may be stale.
/// A node whose inventory cannot be read is omitted, because an entry without guests means that it
/// has none.
pub fn missing(
    host: &Host,
    corosync: Option<&CorosyncView>,
    file: Option<&ConfFile>,
) -> BTreeMap<String, Inventory> {
    // Skip parsing the file while all votes are present, because this runs several times a second.
    let lacks_votes = |votes: Votes| votes.total < votes.expected;
    let lacks = |c: &&CorosyncView| c.quorate && c.votes.is_none_or(lacks_votes);
    let Some(corosync) = corosync.filter(lacks) else {
        return BTreeMap::new();
    };
    let nodes = file.and_then(ConfFile::config).into_iter().flat_map(|config| &config.nodes);
    let missing = nodes.filter(|node| !corosync.members.contains(&node.id));
    let read = |name: &str| Some((name.to_owned(), Inventory::read(host, name).ok()?));
    missing.filter_map(|node| read(node.name.as_str())).collect()
}

/// Converts the inventories to their API form.
pub fn to_api(missing: &BTreeMap<String, Inventory>) -> Vec<MissingNode> {
    let convert = |(name, left): (&String, &Inventory)| MissingNode {
        name: name.clone(),
        guests: guest_ids(&left.guests),
        shared_storages: left.shared_storages.iter().take(64).map(|name| limited(name)).collect(),
        node_settings: left.node_settings.iter().take(64).map(Into::into).collect(),
        references: left.references.iter().take(64).cloned().map(Into::into).collect(),
    };
    missing.iter().take(64).map(convert).collect()
}

#[cfg(test)]
mod tests {
    use pvecm_core::references::ReferenceKind;

    use super::*;
    use crate::observe::{Identity, Observation, status};
    use crate::testing::FakeHost;

    const TEXT: &str = "totem {\n  version: 2\n  cluster_name: prod\n  config_version: \
                        1\n}\nnodelist {\n  node {\n    name: n1\n    nodeid: 1\n    ring0_addr: \
                        10.0.0.1\n  }\n  node {\n    name: n2\n    nodeid: 2\n    ring0_addr: \
                        10.0.0.2\n  }\n}\nquorum {\n  provider: corosync_votequorum\n}\n";

    #[test]
    fn a_quorate_host_reports_the_inventory_of_an_offline_member() {
        let fake = FakeHost::member(TEXT);
        let votes = |total| Some(Votes { expected: 3, total, needed: 2 });
        fake.world().votes = votes(2);
        fake.world().other_guests.insert(100, "n2".to_owned());
        let job = "vzdump: nightly\n\tnode n2\n".to_owned();
        fake.world().naming.insert(ReferenceKind::BackupJob, Some(job));
        let reported =
            || status(&Observation::take(&fake.host()), &Identity::default(), None).missing;
        let found = reported();
        assert_eq!(found.len(), 1);
        assert_eq!((found[0].name.as_str(), &found[0].guests), ("n2", &vec![100]));
        assert_eq!(found[0].references[0].name, "nightly");
        fake.world().guests_unreadable = true;
        assert!(reported().is_empty(), "unknown guests are not reported as none");
        fake.world().guests_unreadable = false;
        fake.world().votes = votes(1);
        assert!(reported().is_empty(), "its files may be old");
    }
}
