//! The storages of a node, from the lines of its storage.cfg.

/// The types whose data only this node can reach, unless the storage is marked as shared.
const LOCAL_TYPES: [&str; 5] = ["dir", "lvm", "lvmthin", "zfspool", "btrfs"];

#[derive(Debug, Default)]
pub struct Storage {
    pub name: String,
    kind: String,
    content: String,
    is_shared: bool,
    is_disabled: bool,
}

impl Storage {
    pub fn may_be_shared(&self) -> bool {
        self.is_shared || !LOCAL_TYPES.contains(&self.kind.as_str())
    }
}

pub fn parse(lines: &[String]) -> Vec<Storage> {
    let mut storages: Vec<Storage> = Vec::new();
    for line in lines {
        let words: Vec<&str> = line.split_whitespace().collect();
        match (&words[..], storages.last_mut()) {
            ([kind, name], _) if kind.ends_with(':') => storages.push(Storage {
                name: (*name).to_owned(),
                kind: kind.trim_end_matches(':').to_owned(),
                ..Storage::default()
            }),
            (["content", content], Some(storage)) => (*content).clone_into(&mut storage.content),
            (["shared"] | ["shared", "1"], Some(storage)) => storage.is_shared = true,
            (["disable"] | ["disable", "1"], Some(storage)) => storage.is_disabled = true,
            _ => {}
        }
    }
    storages
}

/// The storages for the disks of virtual machines and containers. Without any storage, Proxmox VE
/// has `local` for everything.
pub fn for_guests(storages: &[Storage]) -> Vec<String> {
    if storages.is_empty() {
        return vec!["local".to_owned()];
    }
    let takes_guests = |storage: &&Storage| {
        !storage.is_disabled && ["images", "rootdir"].iter().all(|it| storage.content.contains(it))
    };
    storages.iter().filter(takes_guests).map(|storage| storage.name.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn storages_in(text: &str) -> Vec<Storage> {
        parse(&text.lines().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn an_installation_on_btrfs_has_one_storage_for_guests() {
        let storages = storages_in(
            "dir: local\n\tdisable\n\tpath /var/lib/vz\n\tcontent rootdir,images\n\n\
             btrfs: local-btrfs\n\tpath /var/lib/pve/local-btrfs\n\tcontent iso,images,rootdir\n",
        );
        assert_eq!(for_guests(&storages), ["local-btrfs"]);
        assert!(!storages.iter().any(Storage::may_be_shared));
    }

    #[test]
    fn a_storage_of_an_unknown_type_may_be_shared() {
        let storages =
            storages_in("lvm: san\n\tshared 1\n\nvendor: array\n\nlvm: own\n\tshared 0\n");
        let shared: Vec<bool> = storages.iter().map(Storage::may_be_shared).collect();
        assert_eq!(shared, [true, true, false]);
    }
}
