//! The cluster's keys that a separated host has in its /etc/pve, and does not need.

use std::io;

use pvecm_core::pve::outside_copy::restore::signed_key_name;

use crate::ports::{Content, Host};

const ARCHIVE: &str = "priv/pvecm-removed";
/// These sign the login tickets. pvestatd creates a new pair within seconds.
const TICKET_KEYS: [&str; 3] = ["priv/authkey.key", "authkey.pub", "authkey.pub.old"];

/// Erases the keys of the tickets and of the outside copy, and the other nodes' TLS keys.
pub(crate) fn erase(host: &Host) -> io::Result<()> {
    let nodes = host.guest_files.list_directory(ARCHIVE)?;
    let archived = nodes.iter().map(|node| format!("{ARCHIVE}/{node}/node/"));
    for directory in archived.chain([String::new(), "priv/".to_owned()]) {
        let names = match host.guest_files.list_directory(directory.trim_end_matches('/')) {
            // The archive also has single files.
            Err(error) if error.kind() == io::ErrorKind::NotADirectory => continue,
            names => names?,
        };
        for name in names {
            let path = format!("{directory}{name}");
            let is_of_node = path.starts_with(ARCHIVE) && path.ends_with("-ssl.key");
            if is_of_node || TICKET_KEYS.contains(&&*path) || signed_key_name(&path).is_some() {
                host.history.write_path(&path, &Content::Absent)?;
            }
        }
    }
    Ok(())
}
