//! Revokes the token of the bootstrap file once the agent has its own.
//!
//! That token is bound to an empty Secret, and the API server rejects it when the Secret is gone.
//! A stored file of an earlier release has an unbound token, which stays valid until it expires.

use std::io;
use std::path::Path;

use anyhow::Context as _;
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{DeleteParams, Preconditions};
use kube::{Api, Client};
use pvecm_crds::bootstrap::{Bootstrap, account_name};
use serde_json::Value;

use super::call::in_time;
use crate::adapters::{read_optional, replace_file};
use crate::host::small_file::Stored;

/// The state file with the current token.
pub(crate) const TOKEN: &str = "token";
/// The state file with the UID of the Secret that the agent deleted last.
const REVOKED: &str = "revoked-bootstrap";

/// The JWT claims of a `ServiceAccount` token. The signature is not verified.
pub(super) fn claims(token: &str) -> Option<Value> {
    let claims = BASE64_URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?;
    serde_json::from_slice(&claims).ok()
}

fn secret_uid(token: &str) -> Option<String> {
    claims(token)?["kubernetes.io"]["secret"]["uid"].as_str().map(str::to_owned)
}

/// The token to use with a bootstrap file: the agent's own if it has revoked the file's.
pub fn usable_token(state: &Path, bootstrap: &Bootstrap) -> io::Result<String> {
    let read = |name: &str| {
        let path = state.join(name);
        Stored::parse(path.display(), read_optional(&path), String::from_utf8).or_replace_damaged()
    };
    let uid = secret_uid(&bootstrap.token);
    let own = if uid.is_some() && read(REVOKED)? == uid { read(TOKEN)? } else { None };
    Ok(own.unwrap_or_else(|| bootstrap.token.clone()))
}

/// Revokes the file's token. The agent's own token must already be stored in `state`.
pub(super) async fn revoke(
    client: &Client,
    bootstrap: &Bootstrap,
    state: &Path,
) -> anyhow::Result<()> {
    let Some(uid) = secret_uid(&bootstrap.token) else { return Ok(()) };
    // Recorded first: after a crash the agent must not go back to a revoked token.
    replace_file(&state.join(REVOKED), uid.as_bytes(), 0o600)
        .context("cannot record that the bootstrap token is revoked")?;
    // With another UID the Secret belongs to a newer file, which has not been used yet.
    let same = Preconditions { uid: Some(uid), resource_version: None };
    let params = DeleteParams::default().preconditions(same);
    let api: Api<Secret> = Api::namespaced(client.clone(), &bootstrap.namespace);
    let name = account_name(&bootstrap.host);
    let Err(error) = in_time(api.delete(&name, &params)).await else { return Ok(()) };
    match error.downcast_ref() {
        Some(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => Ok(()),
        // An older chart's admission policy refuses to delete the Secret, and a retry would not
        // help.
        Some(kube::Error::Api(status)) if status.code == 403 => {
            let reason = &status.message;
            tracing::warn!(reason, "the bootstrap token stays valid; delete the Secret {name}");
            Ok(())
        }
        _ => Err(error.context(format!("cannot delete the Secret {name} of the bootstrap token"))),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::json;

    use super::*;

    fn bootstrap(claims: &Value) -> Bootstrap {
        let token = format!("e30.{}.c2ln", BASE64_URL_SAFE_NO_PAD.encode(claims.to_string()));
        let file = json!({"server": "https://api", "certificateAuthority": "", "namespace": "pve",
            "host": "n1", "token": token, "heartbeatSeconds": 2, "expirationSeconds": 600});
        serde_json::from_value(file).unwrap()
    }

    #[test]
    fn only_the_revoked_token_is_replaced_by_the_agents_own() {
        let bound = |uid: &str| bootstrap(&json!({"kubernetes.io": {"secret": {"uid": uid}}}));
        let state = tempfile::tempdir().unwrap();
        fs::write(state.path().join(TOKEN), "own").unwrap();
        let unbound = bootstrap(&json!({}));
        assert_eq!(usable_token(state.path(), &unbound).unwrap(), unbound.token);
        fs::write(state.path().join(REVOKED), "u-1").unwrap();
        assert_eq!(usable_token(state.path(), &bound("u-1")).unwrap(), "own");
        for file in [bound("u-2"), unbound] {
            assert_eq!(usable_token(state.path(), &file).unwrap(), file.token);
        }
        fs::remove_file(state.path().join(REVOKED)).unwrap();
        fs::create_dir(state.path().join(REVOKED)).unwrap();
        assert!(usable_token(state.path(), &bound("u-1")).is_err(), "it may be revoked");
    }
}
