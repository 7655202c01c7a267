//! The layout of the server's kubeconfigs. `Pki` supplies their credentials.

use std::path::Path;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};

use crate::{Config, NODE_SERVER_NAME, PVE_NAMESPACE};

/// The name of the cluster, the user and the context.
pub const NAME: &str = "pvecm-server";

/// The name that a client verifies in place of the server's address, if that address can change.
pub fn tls_server_name(config: &Config) -> Option<&'static str> {
    config.address.is_none().then_some(NODE_SERVER_NAME)
}

/// Prints a kubeconfig for an administrator of the server with these settings.
pub fn to_yaml(mut kubeconfig: Value, config: &Config) -> Result<String, serde_yaml::Error> {
    if let Some(name) = tls_server_name(config) {
        kubeconfig["clusters"][0]["cluster"]["tls-server-name"] = name.into();
    }
    serde_yaml::to_string(&kubeconfig)
}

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
