//! What a rename changes in a host's files, and what prevents it.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::matchers;
use crate::ids::NodeName;
use crate::net::host_files::{
    Changes, EditRefusal, Files, HOSTNAME, HOSTS, KernelStep, OldName, name_address, renamed_hosts,
};
use crate::pve::node_settings::NodeSetting;
use crate::pve::references::{Reference, ReferenceKind};
use crate::situation::join_requirements::foreign_address;

const POSTFIX: &str = "/etc/postfix/main.cf";
/// The files on the host's own disk that have its name.
pub const PATHS: &[&str] = &[HOSTS, HOSTNAME, "/etc/mailname", POSTFIX];
const USERS: &str = "/etc/pve/user.cfg";
const NOTIFICATIONS: &str = "/etc/pve/notifications.cfg";
const TASKS: &str = "/var/log/pve/tasks/active";
/// The files that may depend on the name, beside those of the inventory.
pub const DEPENDENTS: &[&str] = &[USERS, NOTIFICATIONS, TASKS];
/// The entries that get the new name.
pub const CARRIED_OVER: [ReferenceKind; 4] = [
    ReferenceKind::Storage,
    ReferenceKind::HaRule,
    ReferenceKind::HaGroup,
    ReferenceKind::BackupJob,
];

/// Names the entries of an inventory that keep state under the node's name, or that only a reload of
/// every node's network applies.
pub fn obstacles(
    references: &BTreeSet<Reference>,
    settings: &BTreeSet<NodeSetting>,
) -> Vec<String> {
    let kept = references.iter().filter(|it| !CARRIED_OVER.contains(&it.kind));
    let kept = kept.map(|it| format!("{} in /etc/pve/{}", it.name, it.kind.file()));
    kept.chain(settings.iter().map(ToString::to_string)).take(16).collect()
}

/// Refuses a rename that a permission, a notification matcher, a task or one of `users` would not follow.
pub fn check_name_unused(
    files: &Files,
    from: &NodeName,
    to: &str,
    mut users: Vec<String>,
) -> Result<(), EditRefusal> {
    let lines = |path| files.get(path).into_iter().flat_map(|text| text.lines());
    let path = format!("/nodes/{from}");
    let acls = lines(USERS)
        .filter(|line| line.starts_with("acl:") && line.split([':', ',']).any(|it| it == path));
    users.extend(acls.take(1).map(|_| format!("a permission on {path}")));
    let notifications = files.get(NOTIFICATIONS).map(String::as_str).unwrap_or_default();
    for matcher in matchers::missing_new_name(notifications, from.as_str(), to) {
        users.push(format!("the matcher {matcher} in {NOTIFICATIONS}"));
    }
    // A task that has ended has its end time and its result after the second word.
    let running = lines(TASKS).filter(|line| line.split_whitespace().count() == 2);
    users.extend(
        running
            .filter_map(|line| line.split(' ').next())
            .map(|id| format!("the running task {id}")),
    );
    users.truncate(8);
    if users.is_empty() {
        Ok(())
    } else {
        Err(EditRefusal::InUse { what: format!("the name {from}"), users })
    }
}

/// Refuses a new name with which pmxcfs would not start, or would announce another machine's address.
/// `edited` has the files after the rename. `look_up` is asked if /etc/hosts lacks the name.
pub fn check_resolves(
    edited: &Files,
    to: &NodeName,
    own: &[IpAddr],
    look_up: impl FnOnce() -> BTreeSet<IpAddr>,
) -> Result<(), EditRefusal> {
    let resolved =
        name_address(edited, to.as_str()).map_or_else(look_up, |address| [address].into());
    match foreign_address(&resolved, own) {
        Some(address) => Err(EditRefusal::NameOfAnother(to.clone(), address)),
        None if own.iter().any(|address| resolved.contains(address)) => Ok(()),
        None => Err(EditRefusal::NameUnresolved(to.clone())),
    }
}

/// Replaces a name in a line, short or with a domain.
fn renamed(line: &str, from: &str, to: &str) -> String {
    let (words, comment) = line.split_at(line.find('#').unwrap_or(line.len()));
    let is_separator = |c: char| c.is_whitespace() || c == '=' || c == ',';
    let word = |word: &str| match word.strip_prefix(from) {
        Some(rest) if rest.chars().next().is_none_or(|c| c == '.' || is_separator(c)) => {
            format!("{to}{rest}")
        }
        Some(_) | None => word.to_owned(),
    };
    words.split_inclusive(is_separator).map(word).collect::<String>() + comment
}

/// The changes on a host that has yet to join. It gives up its old name, which a member may have too.
pub fn changes(files: &Files, own: &str, from: &NodeName, to: &NodeName) -> Changes {
    rename(files, own, from, to, OldName::Dropped)
}

/// The changes on the member `own`. The old name stays in /etc/hosts, because a storage may use it.
/// Another node than the renamed one edits only that file.
pub fn member_changes(files: &Files, own: &str, from: &NodeName, to: &NodeName) -> Changes {
    rename(files, own, from, to, OldName::Alias)
}

fn rename(files: &Files, own: &str, from: &NodeName, to: &NodeName, old_name: OldName) -> Changes {
    let from = from.as_str();
    let to = to.as_str();
    let edited = |(path, text): (&&'static str, &String)| {
        let has_name = |line: &str| {
            *path != POSTFIX || line.starts_with("myhostname") || line.starts_with("mydestination")
        };
        let line =
            |line: &str| if has_name(line) { renamed(line, from, to) } else { line.to_owned() };
        (*path, text.split_inclusive('\n').map(line).collect::<String>())
    };
    let concerned =
        files.iter().filter(|(path, _)| **path != HOSTS && own == from && PATHS.contains(path));
    let mut changes = Changes { files: concerned.map(edited).collect(), steps: Vec::new() };
    changes.files.extend(renamed_hosts(files, own, from, to, old_name).map(|text| (HOSTS, text)));
    if own == from {
        let stored = files
            .get(HOSTNAME)
            .map(|text| text.trim())
            .filter(|name| name.split('.').next() == Some(from));
        let old = stored.unwrap_or(from).to_owned();
        let new = renamed(&old, from, to);
        changes.files.insert(HOSTNAME, format!("{new}\n"));
        changes.steps.push([new, old].map(KernelStep::Hostname));
    }
    changes
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(text: &str) -> NodeName {
        text.parse().unwrap()
    }

    #[test]
    fn only_the_name_itself_is_replaced() {
        let hosts = "10.0.0.3 pve.example.com pve # pve\n10.0.0.4 pve2.pve.example.com pve-b\n";
        let postfix = "myhostname=pve.example.com\nrelayhost = pve.example.com\n";
        let files = [(HOSTS, hosts), (HOSTNAME, "pve\n"), (POSTFIX, postfix)]
            .map(|(path, text)| (path, text.to_owned()))
            .into();
        let own = changes(&files, "pve", &name("pve"), &name("b1"));
        assert_eq!(own.files[HOSTS], hosts.replace(" pve.example.com pve ", " b1.example.com b1 "));
        assert_eq!(own.files[POSTFIX], postfix.replacen("pve", "b1", 1));
        assert_eq!(own.steps, [["b1", "pve"].map(|it| KernelStep::Hostname(it.into()))]);
        let other = changes(&files, "pve2", &name("pve"), &name("b1"));
        assert_eq!(
            (other.files.into_keys().collect::<Vec<_>>(), other.steps),
            (vec![HOSTS], Vec::new())
        );
    }

    #[test]
    fn a_member_keeps_its_old_name_as_an_alias_on_its_own_lines() {
        let others = "10.0.0.1 n1.example.com n1\n192.0.2.9 n2.othersite.example\n";
        for (line, expected) in [
            (
                "10.0.0.2\tn2.example.com n2 # n2",
                "10.0.0.2\tb1.example.com b1 n2.example.com n2 # n2",
            ),
            ("10.0.0.2 n2.example.com", "10.0.0.2 b1.example.com n2.example.com"),
            ("10.0.0.2 N2 nas\r", "10.0.0.2 b1 nas N2\r"),
            ("10.0.0.2 n2 b1", "10.0.0.2 b1 n2"),
            ("10.0.0.2 b1 n2", "10.0.0.2 b1 n2"),
            ("10.0.0.2 n2.lan\n10.0.0.2 n2", "10.0.0.2 b1.lan n2.lan\n10.0.0.2 b1 n2"),
            ("10.0.0.2 n2\n192.0.2.8 n2.far n2", "10.0.0.2 b1 n2\n192.0.2.8 n2.far n2"),
            ("# 10.0.0.2 n2", "# 10.0.0.2 n2"),
        ] {
            let files = [(HOSTS, format!("{others}{line}\n"))].into();
            let edited = member_changes(&files, "n1", &name("n2"), &name("b1")).files;
            assert_eq!(edited[HOSTS], format!("{others}{expected}\n"));
        }
    }

    #[test]
    fn the_new_name_must_resolve_to_the_host() {
        let [own, other, loopback]: [IpAddr; 3] =
            ["10.0.0.3", "10.0.0.9", "127.0.1.1"].map(|text| text.parse().unwrap());
        let unresolved = Err(EditRefusal::NameUnresolved(name("b1")));
        let foreign = Err(EditRefusal::NameOfAnother(name("b1"), other));
        for (hosts, in_dns, expected) in [
            ("10.0.0.3 n3.example.com n3", Some(other), &Ok(())),
            ("10.0.0.3 b1", None, &Ok(())),
            ("", Some(own), &Ok(())),
            ("", None, &unresolved),
            ("", Some(loopback), &unresolved),
            ("10.0.0.3 n3.example.com # n3", None, &unresolved),
            ("10.0.0.3 N3", None, &Ok(())),
            ("", Some(other), &foreign),
            ("10.0.0.9 b1\n10.0.0.3 n3", None, &foreign),
        ] {
            let edited =
                changes(&[(HOSTS, hosts.to_owned())].into(), "n3", &name("n3"), &name("b1"));
            let found =
                check_resolves(&edited.files, &name("b1"), &[own], || in_dns.into_iter().collect());
            assert_eq!(found, *expected, "{hosts:?}, {in_dns:?}");
        }
    }

    #[test]
    fn permissions_matchers_and_running_tasks_are_named() {
        let check = |path, text: &str| {
            check_name_unused(&[(path, text.to_owned())].into(), &name("n3"), "b1", Vec::new())
        };
        for (path, text) in [
            (USERS, "acl:1:/nodes/n3:anna@pve:PVEAuditor:"),
            (NOTIFICATIONS, "matcher: m\n\tmatch-field exact:hostname=n1,n3"),
            (NOTIFICATIONS, "matcher: m\n\tmatch-field regex:hostname=^(n1|n3)$"),
            (TASKS, "UPID:n3:1:2:3:vzdump::root@pam: 0"),
        ] {
            check(path, text).unwrap_err();
            check(path, &text.replace("n3", "n30").replace(" 0", " 1 6 OK")).unwrap();
        }
    }
}
