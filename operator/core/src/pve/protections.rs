//! What protects a host, and has to outlast the /etc/pve that it loses in a removal.

use std::collections::BTreeMap;

use serde_json::Value;

use super::sections::sections;

const USERS: &str = "user.cfg";
const REALMS: &str = "domains.cfg";
const SECOND_FACTORS: &str = "priv/tfa.cfg";
/// Proxmox VE asks for this flag only at a login to its API. SSH, the console and its commands still work.
const DISABLED_ROOT: &str = "user:root@pam:0:0::::::\n";

/// Texts by their paths below /etc/pve.
pub type Files = BTreeMap<String, String>;

fn firewall_files(node: &str) -> [String; 2] {
    ["firewall/cluster.fw".to_owned(), format!("nodes/{node}/host.fw")]
}

/// The files of the cluster that [`for_empty_host`] needs.
pub fn sources(node: &str) -> impl Iterator<Item = String> {
    firewall_files(node).into_iter().chain([USERS, REALMS, SECOND_FACTORS].map(str::to_owned))
}

/// The files with which an empty host is no more open than it was as a member. They have no secret.
///
/// An empty /etc/pve has only the user `root@pam`. A second factor is valid in the cluster too, so it
/// cannot stay on the host, and that login is disabled instead.
pub fn for_empty_host(cluster: &Files, node: &str) -> Files {
    let mut kept = cluster.clone();
    kept.retain(|path, _| firewall_files(node).contains(path));
    if !is_password_enough(cluster) {
        kept.insert(USERS.to_owned(), DISABLED_ROOT.to_owned());
    }
    kept
}

fn is_password_enough(cluster: &Files) -> bool {
    let text = |path| cluster.get(path).map_or("", String::as_str);
    let realm_asks =
        sections(text(REALMS)).any(|realm| realm.name == "pam" && realm.value("tfa").is_some());
    let mut entries = text(USERS).lines().filter_map(|it| it.trim().strip_prefix("user:root@pam:"));
    !realm_asks && entries.all(is_unrestricted) && !has_second_factor(text(SECOND_FACTORS))
}

/// The fields are `enable`, `expire`, four of text, and the `keys` of an old second factor. Proxmox VE
/// writes `x` there for one in tfa.cfg.
fn is_unrestricted(entry: &str) -> bool {
    let field = |index| entry.split(':').nth(index).unwrap_or_default();
    field(0) == "1" && matches!(field(1), "" | "0") && matches!(field(6), "" | "x")
}

/// The file is JSON. An older one has a line for each user.
fn has_second_factor(text: &str) -> bool {
    let Ok(file) = serde_json::from_str::<Value>(text) else { return text.contains("root@pam") };
    let mut factors = file["users"]["root@pam"].as_object().into_iter().flatten();
    factors.any(|(_, value)| value.as_array().is_none_or(|list| !list.is_empty()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn root_is_disabled_unless_its_password_alone_has_opened_the_cluster() {
        for (path, text, is_disabled) in [
            (USERS, "user:root@pam:1:0:::a@b.example:::\nuser:ann@pve:0:0:::::x:\n", false),
            (USERS, "user:root@pam:0:0::::::\n", true),
            (USERS, "user:root@pam:1:1700000000::::::\n", true),
            (USERS, "user:root@pam:1:0:::::SEED:\n", true),
            (REALMS, "pam: pam\n\ttfa type=oath\n", true),
            (REALMS, "pam: pam\n\npve: pve\n\ttfa type=oath\n", false),
            (SECOND_FACTORS, r#"{"users": {"root@pam": {"totp": [{"entry": "SEED"}]}}}"#, true),
            (SECOND_FACTORS, r#"{"users": {"root@pam": {}, "ann@pve": {"totp": [{}]}}}"#, false),
            (SECOND_FACTORS, "root@pam:oath:SEED\n", true),
        ] {
            let kept = for_empty_host(&[(path.to_owned(), text.to_owned())].into(), "n1");
            let expected = is_disabled.then(|| (USERS.to_owned(), DISABLED_ROOT.to_owned()));
            assert_eq!(kept, Files::from_iter(expected), "{text}");
        }
    }
}
