//! Builds kubeconfigs for the server.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::{PVE_NAMESPACE, Pki, PkiError};

/// The name of the cluster, the user and the context.
pub const NAME: &str = "pvecm-server";

/// Returns the administrator's kubeconfig for this machine. It names the certificates by path, so
/// it stays valid when they are renewed.
#[must_use]
pub fn local_admin(pki: &Pki, url: &str) -> Value {
    let cluster = json!({"server": url, "certificate-authority": pki.path("ca.crt")});
    let user =
        json!({"client-certificate": pki.path("admin.crt"), "client-key": pki.path("admin.key")});
    assemble(&cluster, &user)
}

/// Returns a self-contained kubeconfig with a new key and full permissions, valid for a year.
pub fn portable_admin(pki: &Pki, url: &str, user: &str, now: Timestamp) -> Result<Value, PkiError> {
    let (certificate, key) = pki.sign_administrator(user, now)?;
    let user = json!({
        "client-certificate-data": BASE64_STANDARD.encode(certificate),
        "client-key-data": BASE64_STANDARD.encode(key),
    });
    Ok(assemble(&portable_cluster(pki, url)?, &user))
}

/// Returns a self-contained kubeconfig that authenticates with a token.
pub fn with_token(pki: &Pki, url: &str, token: &str) -> Result<Value, PkiError> {
    Ok(assemble(&portable_cluster(pki, url)?, &json!({"token": token})))
}

fn portable_cluster(pki: &Pki, url: &str) -> Result<Value, PkiError> {
    let authority = BASE64_STANDARD.encode(pki.read("ca.crt")?);
    Ok(json!({"server": url, "certificate-authority-data": authority}))
}

fn assemble(cluster: &Value, user: &Value) -> Value {
    let context = json!({"cluster": NAME, "user": NAME, "namespace": PVE_NAMESPACE});
    json!({
        "apiVersion": "v1", "kind": "Config", "current-context": NAME,
        "clusters": [{"name": NAME, "cluster": cluster}],
        "users": [{"name": NAME, "user": user}],
        "contexts": [{"name": NAME, "context": context}],
    })
}
