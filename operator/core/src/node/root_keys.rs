//! Finds the lines of `/etc/pve/priv/authorized_keys` that contain a node's root key.
//!
//! The comment of a key is the host name at installation time. After a rename or a clone it names
//! another node, so it is only used if the node's key is unknown.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::change::Tombstone;
use crate::ids::Digest;

/// Root's public SSH key on one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RootKey {
    /// The node's name.
    pub node: String,
    /// /etc/machine-id of the machine that reported the key.
    pub machine_id: Option<String>,
    /// See [`key_digest`].
    pub digest: Digest,
}

/// The base64 data of the key in a line of `authorized_keys` or of a `.pub` file.
pub fn key_data(line: &str) -> Option<&str> {
    line.split_whitespace().find(|word| word.starts_with("AAAA"))
}

/// Identifies the key in a line, regardless of its options and its comment.
pub fn key_digest(line: &str) -> Option<Digest> {
    key_data(line).map(|data| Digest::of(data.as_bytes()))
}

/// Selects the lines to revoke for one node.
#[derive(Debug)]
pub struct Revocation {
    comment: String,
    key: Option<Digest>,
    /// Keys of the nodes that keep their access.
    protected: BTreeSet<Digest>,
}

impl Revocation {
    /// For a node that has left the cluster. A newer machine with the same name counts as another
    /// node.
    pub fn of_removed(gone: &Tombstone, keys: &[RootKey]) -> Self {
        let is_gone =
            |key: &&RootKey| key.node == gone.name.as_str() && key.machine_id == gone.machine_id;
        Self {
            comment: format!("root@{}", gone.name),
            key: keys.iter().find(is_gone).map(|key| key.digest),
            protected: keys.iter().filter(|key| !is_gone(key)).map(|key| key.digest).collect(),
        }
    }

    /// For the old machine of a node that was reinstalled. Its key is no longer reported.
    pub fn of_replaced(node: &str, keys: &[RootKey]) -> Self {
        let protected = keys.iter().map(|key| key.digest).collect();
        Self { comment: format!("root@{node}"), key: None, protected }
    }

    /// For a former peer of the host `own`, which has left the cluster.
    pub fn of_peer(peer: &str, own: &str, keys: &[RootKey]) -> Self {
        let of = |node: &str| keys.iter().find(|key| key.node == node).map(|key| key.digest);
        Self {
            comment: format!("root@{peer}"),
            key: of(peer),
            protected: of(own).into_iter().collect(),
        }
    }

    /// Whether the line is to be revoked.
    pub fn matches(&self, line: &str) -> bool {
        let digest = key_digest(line);
        if line.starts_with('#') || digest.is_some_and(|digest| self.protected.contains(&digest)) {
            return false;
        }
        if let Some((digest, key)) = digest.zip(self.key) {
            return digest == key;
        }
        // ssh-keygen writes the fully qualified name if that is the host name.
        let comment = line.split_whitespace().next_back().unwrap_or_default();
        comment.split('.').next() == Some(self.comment.as_str())
    }

    /// Whether the node keeps its access because a remaining node has the same key, as a clone
    /// does.
    pub fn is_key_shared(&self) -> bool {
        self.key.is_some_and(|key| self.protected.contains(&key))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINES: [&str; 3] =
        ["ssh-rsa AAAAone root@pve", "ssh-rsa AAAAtwo root@pve", "ssh-rsa AAAAold root@pve.lan"];

    fn key(node: &str, data: &str) -> RootKey {
        let digest = key_digest(data).unwrap();
        RootKey { node: node.to_owned(), machine_id: Some(node.to_owned()), digest }
    }

    fn removed(name: &str, keys: &[RootKey]) -> Revocation {
        let machine_id = Some(name.to_owned());
        let node_id = 4.try_into().unwrap();
        let name = name.parse().unwrap();
        let gone = Tombstone { name, node_id, machine_id, keeps_key: None, lives_alone: false };
        Revocation::of_removed(&gone, keys)
    }

    fn revoked(revocation: &Revocation) -> [bool; 3] {
        LINES.map(|line| revocation.matches(line))
    }

    #[test]
    fn a_node_loses_its_own_key_whatever_the_comments_say() {
        let keys = [key("pve", "AAAAone"), key("n2", "AAAAtwo")];
        assert_eq!(revoked(&removed("n2", &keys)), [false, true, false]);
        assert_eq!(revoked(&removed("pve", &keys)), [true, false, false]);
    }

    #[test]
    fn the_comment_is_used_for_an_unknown_key_but_never_against_another_node() {
        assert_eq!(revoked(&removed("pve", &[key("n2", "AAAAtwo")])), [true, false, true]);
        let successor = RootKey { machine_id: Some("new".to_owned()), ..key("pve", "AAAAone") };
        assert_eq!(revoked(&removed("pve", &[successor])), [false, true, true]);
    }

    #[test]
    fn a_key_that_a_remaining_node_also_uses_stays() {
        let keys = [key("n1", "AAAAone"), key("n2", "AAAAone"), key("n3", "AAAAtwo")];
        assert_eq!(revoked(&removed("n2", &keys)), [false; 3]);
        assert!(removed("n2", &keys).is_key_shared() && !removed("n3", &keys).is_key_shared());
        assert_eq!(revoked(&Revocation::of_peer("n2", "n3", &keys)), [true, false, false]);
    }
}
