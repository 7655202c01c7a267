//! Ends the access that would outlast a replacement of the server's keys.
//!
//! Certificates and ServiceAccount tokens end with the keys that signed them. A bootstrap token is only
//! a Secret. It has to go before the API server starts, or its holder could request a newly signed token.

use std::fs;

use anyhow::{Context as _, Result};
use etcd_client::{Client, GetOptions};
use pvecm_server::Pki;

use crate::installation;
use crate::login_objects::is_login_key;

/// Has the public key with which the API server last ran. It is in etcd, so that a backup has it too.
const LAST_KEY: &str = "/pvecm-server/service-accounts.pub";

/// Deletes the outdated objects if the keys have changed. The API server must not be running.
pub fn delete_outdated_objects(credentials: &Pki) -> Result<()> {
    let path = credentials.path("service-accounts.pub");
    let key = fs::read(&path).with_context(|| format!("cannot read {}", path.display()))?;
    let work = async |mut client: Client| -> Result<()> {
        match client.get(LAST_KEY, None).await?.kvs().first() {
            Some(last) if last.value() == key => return Ok(()),
            Some(_) => delete_outdated(&client).await?,
            // The data is new or from version 0.1.0, whose logins survive an upgrade.
            None => {}
        }
        // This comes last, so that an interrupted deletion is repeated.
        client.put(LAST_KEY, key, None).await?;
        Ok(())
    };
    installation::with_etcd_as(credentials, work)
        .context("cannot check in etcd whether the keys were replaced")
}

async fn delete_outdated(client: &Client) -> Result<()> {
    let mut client = client.kv_client().max_decoding_message_size(usize::MAX);
    let names_only = GetOptions::new().with_prefix().with_keys_only();
    let all = client.get("/registry/", Some(names_only)).await?;
    for pair in all.kvs() {
        let key = pair.key_str()?;
        if is_outdated(key) {
            client.delete(key, None).await?;
            eprintln!("Deleted {key}, because the server has new keys.");
        }
    }
    Ok(())
}

/// Whether a key of etcd is a bootstrap token, a part of a login, or a copy of the former CA.
fn is_outdated(key: &str) -> bool {
    match key.split('/').collect::<Vec<_>>()[..] {
        // An enrolment would make its host trust that CA. The controller manager publishes the new one.
        ["", "registry", "configmaps", _, "kube-root-ca.crt"] => true,
        _ => is_login_key(key),
    }
}

#[cfg(test)]
mod tests {
    use pvecm_compat::{HISTORY_RELEASES, stored, stored_path};
    use serde_json::Value;

    use super::*;
    use crate::archive::Archive;
    use crate::login_objects::{ACCOUNT_PREFIX, TOKEN_PREFIX};

    #[test]
    fn new_keys_outdate_every_object_of_a_login_and_any_bootstrap_token() {
        assert!(is_outdated("/registry/secrets/kube-system/bootstrap-token-abcdef"));
        for release in HISTORY_RELEASES {
            let list: Value = serde_json::from_str(&stored(release, "server/logins.json")).unwrap();
            for object in list["items"].as_array().unwrap() {
                let kind = object["kind"].as_str().unwrap().to_lowercase();
                let name = object["metadata"]["name"].as_str().unwrap();
                let key = match object["metadata"]["namespace"].as_str() {
                    Some(namespace) => format!("/registry/{kind}s/{namespace}/{name}"),
                    None => format!("/registry/{kind}s/{name}"),
                };
                assert!(is_outdated(&key), "{key}");
            }
        }
    }

    #[test]
    fn new_keys_outdate_nothing_else_in_a_real_database_but_the_published_ca() {
        for release in HISTORY_RELEASES {
            let bytes = fs::read(stored_path(release, "server/backup.json.gz")).unwrap();
            let entries = Archive::decode(&bytes).unwrap().entries;
            let is_login = |key: &str| key.contains(ACCOUNT_PREFIX) || key.contains(TOKEN_PREFIX);
            assert!(entries.iter().any(|entry| is_login(&entry.key)));
            for key in entries.iter().map(|entry| entry.key.as_str()) {
                let expected = is_login(key) || key.ends_with("/kube-root-ca.crt");
                assert_eq!(is_outdated(key), expected, "{key}");
            }
        }
    }
}
