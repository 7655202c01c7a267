//! Explains how to rename a cluster whose name is not valid in a spec, such as `my_lab`.

use crate::conf::{Dialect, Document, Overview};
use crate::ids::ClusterName;

/// The steps that rename the cluster; `None` if its name is valid or missing.
///
/// With knet, nodes of different `cluster_name` join each other, so one restart at a time is safe.
/// With udp the name selects the multicast address. A QDevice certificate is issued for the name.
pub(super) fn how_to_rename(document: &Document) -> Option<String> {
    let overview = Overview::of(document);
    let name = overview.cluster_name.filter(|name| name.parse::<ClusterName>().is_err())?;
    let valid = nearest_valid(&name);
    let qdevice = if overview.quorum.device.is_empty() {
        ""
    } else {
        "remove the QDevice with `pvecm qdevice remove`, because its certificate has the old name; "
    };
    let restart = match overview.dialect {
        Dialect::Knet => "restart corosync on one node at a time",
        Dialect::Corosync2 | Dialect::Udp | Dialect::Udpu => {
            "stop corosync on all nodes and start it again"
        }
    };
    Some(format!(
        "to rename the cluster while HA is idle: {qdevice}on one node run `kubectl-pvecm conf \
         edit /etc/pve/corosync.conf --set totem.cluster_name={valid} --write --allow-reload`; \
         {restart}; then run `kubectl pvecm import {valid}`"
    ))
}

fn nearest_valid(name: &str) -> String {
    let words = name.split(|character: char| !character.is_ascii_alphanumeric());
    let mut valid = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-");
    valid.truncate(ClusterName::LONGEST);
    match valid.trim_end_matches('-') {
        "" => "cluster".to_owned(),
        valid => valid.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_suggested_name_is_valid() {
        let cases = [
            ("my_lab", "my-lab"),
            ("_a..b_", "a-b"),
            ("production.dc1.example", "production-dc1"),
            ("__", "cluster"),
        ];
        for (name, expected) in cases {
            assert_eq!(nearest_valid(name), expected);
            assert!(expected.parse::<ClusterName>().is_ok());
        }
    }
}
