//! Stores the other nodes' management addresses, so that at boot this host can ask them whether
//! corosync.conf has changed. pmxcfs learns the addresses through corosync, so /etc/pve does not
//! have them at boot.

use pvecm_core::node::conf_file::ConfFile;

use crate::agent::Agent;

impl Agent {
    /// A node that is off has no address in /etc/pve, and keeps its stored one while it is in the
    /// nodelist.
    pub(crate) fn store_node_addresses(&mut self) -> anyhow::Result<()> {
        let (current, stored) = (&self.observed.others, &self.ledger_file.ledger().node_addresses);
        if current.iter().all(|(name, address)| stored.get(name) == Some(address)) {
            return Ok(());
        }
        let Some(config) = self.observed.pmxcfs_conf.as_ref().and_then(ConfFile::config) else {
            return Ok(());
        };
        let is_listed = |name: &str| config.nodes.iter().any(|node| node.name.as_str() == name);
        self.ledger_file.change(|ledger| {
            ledger.node_addresses.extend(current.clone());
            ledger.node_addresses.retain(|name, _| is_listed(name));
        })?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use crate::monitor::link_quality::tests::{TEXT, member};

    #[test]
    fn the_address_of_a_listed_node_stays_stored_while_that_node_is_off() {
        let (fake, mut agent) = member(TEXT);
        let mut stored_after = |online: &[(&str, &str)]| {
            let parse = |(name, ip): &(&str, &str)| ((*name).to_owned(), ip.parse().unwrap());
            fake.world().node_addresses = online.iter().map(parse).collect();
            agent.look().unwrap();
            agent.step().unwrap();
            let stored = agent.ledger_file.ledger().node_addresses.iter();
            stored.map(|(name, ip)| format!("{name} {ip}")).collect::<Vec<_>>()
        };
        let all =
            [("n1", "192.0.2.1"), ("n2", "192.0.2.2"), ("n3", "192.0.2.3"), ("n9", "192.0.2.9")];
        assert_eq!(stored_after(&all), ["n2 192.0.2.2", "n3 192.0.2.3"]);
        assert_eq!(stored_after(&[("n2", "192.0.2.22")]), ["n2 192.0.2.22", "n3 192.0.2.3"]);
    }
}
