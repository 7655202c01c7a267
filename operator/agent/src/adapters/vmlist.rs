//! pmxcfs's list of guests, /etc/pve/.vmlist, and the rule by which a file gets on it.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use serde::Deserialize;

/// The subdirectories of a node's directory that contain guest configurations.
const GUEST_DIRECTORIES: [&str; 3] = ["qemu-server", "lxc", "openvz"];

#[derive(Deserialize)]
struct List {
    /// pmxcfs omits the key if there are no guests.
    #[serde(default)]
    ids: BTreeMap<u32, Guest>,
}

#[derive(Deserialize)]
struct Guest {
    node: String,
}

/// Maps each guest ID to its node. A mounted pmxcfs always has the file, so a missing file is an
/// error.
pub(super) fn read(root: &Path) -> io::Result<BTreeMap<u32, String>> {
    let list: List = serde_json::from_slice(&std::fs::read(root.join(".vmlist"))?)?;
    Ok(list.ids.into_iter().map(|(id, guest)| (id, guest.node)).collect())
}

/// The guest ID, if pmxcfs treats this file in a node's directory as a guest configuration. It does
/// not for `100.conf.bak`, or for the temporary file of an interrupted write.
pub(super) fn guest_id(file: &Path) -> Option<u32> {
    let directory = file.parent()?.file_name()?.to_str()?;
    let id = file.file_name()?.to_str()?.strip_suffix(".conf")?;
    let is_guest = GUEST_DIRECTORIES.contains(&directory) && !id.starts_with(['0', '+']);
    id.parse().ok().filter(|_| is_guest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_or_invalid_list_is_an_error_and_an_empty_one_is_not() {
        let root = tempfile::tempdir().unwrap();
        assert!(read(root.path()).is_err(), "an unmounted /etc/pve is an empty directory");
        let parse = |text: &str| {
            std::fs::write(root.path().join(".vmlist"), text).unwrap();
            read(root.path()).ok()
        };
        assert_eq!(parse("{\n\"version\": 1\n\n}\n"), Some(BTreeMap::new()));
        let list =
            r#"{"version": 3, "ids": {"300": {"node": "oldname", "type": "qemu", "version": 2}}}"#;
        assert_eq!(parse(list), Some([(300, "oldname".to_owned())].into()));
        assert_eq!((parse(""), parse(&list[..40])), (None, None));
    }

    #[test]
    fn only_files_that_pmxcfs_lists_are_guests() {
        let id = |path: &str| guest_id(&Path::new("nodes/n3").join(path));
        assert_eq!((id("qemu-server/100.conf"), id("lxc/101.conf")), (Some(100), Some(101)));
        for other in ["lxc/100.conf.bak", "lxc/100.conf.tmp.7", "lxc/0100.conf", "priv/100.conf"] {
            assert_eq!(id(other), None, "{other}");
        }
    }
}
