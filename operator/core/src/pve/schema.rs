//! The types, keys and values that Proxmox VE 8 and 9.3 have in their section files.
//!
//! A later version may add any of them, and change the meaning of the others with it. So a prediction
//! or a decision first asks whether an entry has something unknown.

use std::fmt;

use super::guest_config::is_name_character;
use super::sections::Section;

/// A type, a key or a value that this version does not know.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unknown<'a> {
    Type(&'a str),
    Key(&'a str),
    /// The value of this key.
    Value(&'a str),
}

/// A damaged line may have a secret, so only a word that looks like a name is shown.
impl fmt::Display for Unknown<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (what, name) = match self {
            Self::Type(name) => ("the unknown type", name),
            Self::Key(name) => ("the unknown key", name),
            Self::Value(name) => ("an unknown value of", name),
        };
        if name.len() <= 32 && name.chars().all(is_name_character) {
            write!(f, "{what} `{name}`")
        } else {
            f.write_str("an unknown line")
        }
    }
}

/// What one file may contain. Each list is separated by spaces.
#[derive(Debug)]
pub(crate) struct Schema {
    types: &'static str,
    /// The keys whose values no prediction depends on.
    plain_keys: &'static str,
    /// The keys that are 0, 1 or bare.
    flags: &'static str,
    /// The keys with a fixed set of values.
    choices: &'static [(&'static str, &'static str)],
}

pub(crate) const HA_RESOURCES: Schema = Schema {
    types: "vm ct",
    plain_keys: "auto-rebalance comment failback group max_relocate max_restart",
    flags: "",
    choices: &[("state", "started enabled stopped disabled ignored")],
};

pub(crate) const HA_RULES: Schema = Schema {
    types: "node-affinity resource-affinity",
    plain_keys: "comment nodes resources",
    flags: "strict disable",
    choices: &[("affinity", "positive negative")],
};

pub(crate) const HA_GROUPS: Schema = Schema {
    types: "group",
    plain_keys: "comment nodes nofailback",
    flags: "restricted",
    choices: &[],
};

pub(crate) const REPLICATION: Schema = Schema {
    types: "local",
    plain_keys: "comment rate schedule skip-freeze-fs source target",
    flags: "disable",
    choices: &[("remove_job", "local full")],
};

pub(crate) const JOBS: Schema = Schema {
    types: "vzdump realm-sync",
    plain_keys: "bwlimit comment compress dumpdir enable-new exclude exclude-path fleecing ionice \
        lockwait mailnotification mailto maxfiles mode node notes-template notification-mode \
        notification-policy notification-target pbs-change-detection-mode performance pigz pool \
        protected prune-backups quiet realm remove remove-vanished repeat-missed schedule scope script \
        stdexcludes stop stopwait storage tmpdir vmid zstd",
    flags: "all enabled",
    choices: &[],
};

pub(crate) const STORAGES: Schema = Schema {
    types: "btrfs cephfs cifs dir esxi glusterfs iscsi iscsidirect lvm lvmthin nfs nvmeof pbs rbd zfs \
        zfspool",
    plain_keys: "base blocksize bwlimit comstar_hg comstar_tg content content-dirs create-base-path \
        create-subdirs data-pool datastore domain encryption-key export fast-io-fail-tmo fingerprint \
        format fs-name fuse is_mountpoint iscsiprovider keyring krbd lio_tpg managed-multipath \
        master-pubkey max-protected-backups maxfiles mkdir monhost mountpoint namespace nocow nodes \
        nowritecache on-volume-remove options password path pool port portal portals preallocation \
        prune-backups saferemove saferemove-stepsize saferemove_throughput server server2 share \
        skip-cert-verification smbversion snapshot-as-volume-chain sparse subdir subsysnqn tagged_only \
        target thinpool transport username vgname volume zfs-base-path",
    flags: "disable shared",
    choices: &[],
};

/// The sections of a resource mapping have no type.
pub(crate) const MAPPINGS: Schema = Schema {
    types: "",
    plain_keys: "description live-migration-capable map mdev",
    flags: "",
    choices: &[],
};

/// Whether a list with spaces has a word.
pub(crate) fn is_among(word: &str, list: &str) -> bool {
    list.split(' ').any(|known| known == word)
}

impl Schema {
    /// The first thing in an entry that is unknown.
    pub fn unknown_in<'a>(&self, section: &Section<'a>) -> Option<Unknown<'a>> {
        if !is_among(section.kind, self.types) {
            return Some(Unknown::Type(section.kind));
        }
        section.properties().find_map(|(key, value, _)| self.unknown_property(key, value))
    }

    fn unknown_property<'a>(&self, key: &'a str, value: &str) -> Option<Unknown<'a>> {
        if is_among(key, self.plain_keys) {
            return None;
        }
        let is_known = match self.choices.iter().find(|(name, _)| *name == key) {
            Some((_, values)) => is_among(value, values),
            None if is_among(key, self.flags) => ["", "0", "1"].contains(&value),
            None => return Some(Unknown::Key(key)),
        };
        (!is_known).then_some(Unknown::Value(key))
    }
}
