//! The layout of the server's kubeconfigs. `Pki` supplies their credentials.

use std::path::Path;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};

use crate::PVE_NAMESPACE;

/// The name of the cluster, the user and the context.
pub const NAME: &str = "pvecm-server";

pub(crate) fn with_paths(url: &str, authority: &Path, certificate: &Path, key: &Path) -> Value {
    let cluster = json!({"server": url, "certificate-authority": authority});
    assemble(&cluster, &json!({"client-certificate": certificate, "client-key": key}))
}

pub(crate) fn with_certificate(url: &str, authority: &str, certificate: &str, key: &str) -> Value {
    let user = json!({
        "client-certificate-data": BASE64_STANDARD.encode(certificate),
        "client-key-data": BASE64_STANDARD.encode(key),
    });
    assemble(&embedded_cluster(url, authority), &user)
}

pub(crate) fn with_token(url: &str, authority: &str, token: &str) -> Value {
    assemble(&embedded_cluster(url, authority), &json!({"token": token}))
}

fn embedded_cluster(url: &str, authority: &str) -> Value {
    json!({"server": url, "certificate-authority-data": BASE64_STANDARD.encode(authority)})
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
