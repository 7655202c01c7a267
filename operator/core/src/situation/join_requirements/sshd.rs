//! Whether sshd lets root log in with a key, as the nodes of a cluster do for migrations,
//! replication and consoles.

/// A setting of sshd that keeps root out.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{cause}: {fix}")]
pub struct RootLoginRefusal {
    /// The setting and its effect.
    pub cause: String,
    /// How to correct the setting.
    pub fix: String,
}

/// Checks the output of `sshd -T`.
pub fn root_login_refusal(effective_config: &str) -> Option<RootLoginRefusal> {
    let values = |key: &str| {
        let settings = effective_config.lines().filter_map(|line| line.split_once(' '));
        let matching = settings.filter(|(name, _)| *name == key);
        matching.flat_map(|(_, values)| values.split_whitespace()).collect::<Vec<_>>()
    };
    let excludes = |key: &str, accepts: fn(&str) -> bool| {
        let listed = values(key);
        !listed.is_empty() && !listed.into_iter().any(accepts)
    };
    let checks = [
        (
            excludes("permitrootlogin", |value| !["no", "forced-commands-only"].contains(&value)),
            "PermitRootLogin",
            "set it to `yes` or `prohibit-password`",
        ),
        (values("pubkeyauthentication") == ["no"], "PubkeyAuthentication", "set it to `yes`"),
        (
            excludes("authenticationmethods", |list| ["any", "publickey"].contains(&list)),
            "AuthenticationMethods",
            "add `publickey` as a method of its own",
        ),
        (values("denyusers").contains(&"root"), "DenyUsers", "remove root from it"),
        (values("denygroups").contains(&"root"), "DenyGroups", "remove root from it"),
        (excludes("allowusers", may_match_root), "AllowUsers", "add root to it"),
    ];
    let (_, key, fix) = checks.into_iter().find(|(refuses, ..)| *refuses)?;
    let value = values(&key.to_lowercase()).join(" ");
    Some(RootLoginRefusal {
        cause: format!(
            "sshd refuses root's key because of `{key} {value}`, so migrations from other nodes \
             cannot log in"
        ),
        fix: format!(
            "{fix} in /etc/ssh/sshd_config or /etc/ssh/sshd_config.d, then run `systemctl reload ssh`"
        ),
    })
}

/// Wildcards and host parts are assumed to match, so that a working host is never refused.
fn may_match_root(pattern: &str) -> bool {
    let user = pattern.split_once('@').map_or(pattern, |(user, _)| user);
    user == "root" || user.contains(['*', '?'])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The relevant lines of `sshd -T` on Debian 12.
    const DEBIAN: &str = "port 22\npermitrootlogin without-password\npubkeyauthentication \
                          yes\npasswordauthentication yes\nauthenticationmethods any\n";

    #[test]
    fn each_setting_that_keeps_root_out_is_named() {
        for (config, named) in [
            (DEBIAN.replace("without-password", "no"), "`PermitRootLogin no`"),
            (DEBIAN.replace("without-password", "forced-commands-only"), "`PermitRootLogin forced"),
            (DEBIAN.replace("keyauthentication yes", "keyauthentication no"), "`PubkeyAuth"),
            (DEBIAN.replace("any", "publickey,password"), "Methods publickey,password`"),
            (format!("{DEBIAN}denyusers guest\ndenyusers root\n"), "`DenyUsers guest root`"),
            (format!("{DEBIAN}denygroups root\n"), "`DenyGroups root`"),
            (format!("{DEBIAN}allowusers admin\nallowusers ops@*\n"), "`AllowUsers admin ops@*`"),
        ] {
            let message = root_login_refusal(&config).unwrap().to_string();
            assert!(message.contains(named), "{named}: {message}");
        }
    }

    #[test]
    fn a_configuration_that_may_accept_roots_key_is_not_refused() {
        for config in [
            DEBIAN.to_owned(),
            DEBIAN.replace("without-password", "yes"),
            DEBIAN.replace("any", "password,keyboard-interactive publickey"),
            format!("{DEBIAN}allowusers admin\nallowusers root@10.0.0.*\n"),
            format!("{DEBIAN}allowusers *@10.0.0.0/24\ndenyusers root@192.0.2.*\n"),
        ] {
            assert_eq!(root_login_refusal(&config), None, "{config}");
        }
    }
}
