//! The checks that imports and renames had before the rule for guests.

use crate::ids::NodeName;
use crate::kinds::rename::host::check_name_unused;
use crate::net::host_files::{EditRefusal, Files};
use crate::pve::guest_config::GuestConfig;
use crate::pve::guest_import::files::{GuestConflict, GuestContents, Placement};

/// Compares a guest's files with those in the cluster. `owner` is the node that has its ID there.
#[deprecated(note = "use `Arrival::placement`, which also considers processes and locks")]
pub fn placement(
    id: u32,
    staged: &GuestContents,
    found: &GuestContents,
    owner: Option<&str>,
) -> Result<Placement, GuestConflict> {
    if found.config.is_some() && found == staged {
        return Ok(Placement::Imported);
    }
    if let Some(owner) = owner {
        return Err(GuestConflict::IdTaken(id, owner.to_owned()));
    }
    if found.firewall.is_some() && found.firewall != staged.firewall {
        return Err(GuestConflict::LeftoverFirewall(id));
    }
    Ok(Placement::Free)
}

/// Whether a task, such as a backup, has locked the guest and will write its configuration again.
#[deprecated(note = "use `permit` with `Operation::Carry`")]
#[must_use]
pub fn has_running_task(config: &[u8]) -> bool {
    let config = GuestConfig::new(config);
    config.lock().is_some() && !config.is_hibernated()
}

/// Whether a guest is in a backup, a migration or a snapshot.
#[deprecated(note = "use `GuestConfig::lock`")]
#[must_use]
pub fn is_locked(config: &str) -> bool {
    GuestConfig::new(config.as_bytes()).lock().is_some()
}

/// Refuses a rename that a permission, a notification matcher, a task or one of `users` would not follow.
#[deprecated(note = "use `check_name_unused`, which accepts a matcher that selects the new name")]
pub fn check_dependents(
    files: &Files,
    from: &NodeName,
    users: Vec<String>,
) -> Result<(), EditRefusal> {
    check_name_unused(files, from, "", users)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_released_checks_keep_their_answers() {
        assert!(has_running_task(b"lock: backup\n") && !has_running_task(b"lock: suspended\n"));
        assert!(is_locked("lock: suspended\n") && !is_locked("name: a\n[snap]\nlock: snapshot\n"));
        let matcher = "matcher: m\n\tmatch-field exact:hostname=n3".to_owned();
        let files = [("/etc/pve/notifications.cfg", matcher)].into();
        check_dependents(&files, &"n3".parse().unwrap(), Vec::new()).unwrap_err();
        let none = GuestContents::default();
        let guest = GuestContents { config: Some(Vec::new()), firewall: None };
        let rules = GuestContents { config: None, firewall: Some(Vec::new()) };
        assert_eq!(placement(7, &guest, &none, None), Ok(Placement::Free));
        assert_eq!(placement(7, &guest, &guest, Some("n1")), Ok(Placement::Imported));
        let taken = GuestConflict::IdTaken(7, "n1".to_owned());
        assert_eq!(placement(7, &guest, &none, Some("n1")), Err(taken));
        assert_eq!(placement(7, &guest, &rules, None), Err(GuestConflict::LeftoverFirewall(7)));
    }
}
