//! Removes guests from user.cfg. Its ACLs and pools refer to a guest only by ID, so the next guest
//! with that ID would inherit them.

use std::collections::BTreeSet;

use super::latin1;

/// user.cfg without some guests.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Edited {
    /// The new file. Unrelated lines keep their bytes.
    pub contents: Vec<u8>,
    /// The lines that were removed or changed, as they were before.
    pub replaced: Vec<u8>,
}

/// Removes the ACLs of these guests and their pool memberships.
pub fn without_guests(user_cfg: &[u8], guests: &BTreeSet<u32>) -> Edited {
    let mut edited = Edited::default();
    for line in user_cfg.split_inclusive(|byte| *byte == b'\n') {
        match replacement(&latin1::decode(line), guests) {
            Some(new) => {
                edited.replaced.extend_from_slice(line);
                edited.contents.extend(latin1::encode(&new));
            }
            None => edited.contents.extend_from_slice(line),
        }
    }
    edited
}

/// The formats are `acl:PROPAGATE:PATH:USERS:ROLES:` and `pool:NAME:COMMENT:GUESTS:STORAGES:`.
fn replacement(line: &str, guests: &BTreeSet<u32>) -> Option<String> {
    let is_gone = |id: &str| id.trim().parse().is_ok_and(|id| guests.contains(&id));
    let fields: Vec<&str> = line.split(':').collect();
    match fields.as_slice() {
        ["acl", _, path, ..] => {
            is_gone(path.strip_prefix("/vms/")?.trim_end_matches('/')).then(String::new)
        }
        ["pool", name, comment, members, rest @ ..] if members.split(',').any(is_gone) => {
            let kept: Vec<&str> = members.trim().split(',').filter(|id| !is_gone(id)).collect();
            let rest = if rest.is_empty() { "\n".to_owned() } else { rest.join(":") };
            Some(format!("pool:{name}:{comment}:{}:{rest}", kept.join(",")))
        }
        _unrelated => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_acls_and_pool_memberships_of_the_guests_are_removed() {
        let acl = "acl:1:/vms/100:eve@pve:PVEVMAdmin:\n";
        let pool = "pool:web:100:100,1000,101:local:\n";
        let others = "user:eve@pve:1:0:::::\nacl:1:/vms/1000:eve@pve:PVEVMUser:\nacl:1:/vms:@ops:\
                      PVEAuditor:\npool:db::102::\n";
        let guests = [100, 101].into();
        let edited = without_guests(format!("{pool}{others}{acl}").as_bytes(), &guests);
        assert_eq!(edited.contents, format!("pool:web:100:1000:local:\n{others}").into_bytes());
        assert_eq!(edited.replaced, format!("{pool}{acl}").into_bytes());
        assert!(without_guests(&edited.contents, &guests).replaced.is_empty());
    }

    #[test]
    fn unknown_lines_and_fields_and_bytes_that_are_not_utf8_stay() {
        let edited = without_guests(b"future:100:\npool:web:caf\xe9:100,101::x:\n", &[100].into());
        assert_eq!(edited.contents, b"future:100:\npool:web:caf\xe9:101::x:\n");
    }
}
