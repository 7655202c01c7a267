//! The flags of each component.

use std::path::Path;

use crate::{Component, Config, METRICS_PORT, OPERATOR_NAMESPACE, etcd};

/// Without pods, Kubernetes only has to delete dependent objects and namespaces, create default
/// accounts, publish its CA for the agents, and extend the built-in roles.
const CONTROLLERS: [&str; 5] = [
    "garbage-collector-controller",
    "namespace-controller",
    "serviceaccount-controller",
    "root-ca-certificate-publisher-controller",
    "clusterrole-aggregation-controller",
];

/// Returns a component's flags. `credentials` is the directory of a [`crate::Pki`], or one
/// with copies of the files that the component needs.
pub fn arguments(
    component: Component,
    config: &Config,
    credentials: &Path,
    etcd_data: &Path,
) -> Vec<String> {
    let file = |flag: &str, name: &str| format!("--{flag}={}", credentials.join(name).display());
    let mut arguments = match component {
        Component::Etcd => etcd_arguments(etcd_data, file),
        Component::ApiServer => api_server_arguments(config, file),
        Component::ControllerManager => vec![
            file("kubeconfig", "controller-manager.kubeconfig"),
            file("root-ca-file", "ca.crt"),
            format!("--controllers={}", CONTROLLERS.join(",")),
            "--leader-elect=false".to_owned(),
            "--secure-port=0".to_owned(),
        ],
        Component::Operator => vec![
            format!("--listen=127.0.0.1:{METRICS_PORT}"),
            format!("--lease-namespace={OPERATOR_NAMESPACE}"),
        ],
    };
    arguments.extend(page_argument(component, config));
    arguments.extend(config.extra_arguments.get(&component).into_iter().flatten().cloned());
    arguments
}

fn etcd_arguments(data: &Path, file: impl Fn(&str, &str) -> String) -> Vec<String> {
    let mut arguments = vec![
        format!("--data-dir={}", data.display()),
        format!("--listen-client-urls={}", etcd::URL),
        format!("--advertise-client-urls={}", etcd::URL),
        format!("--listen-peer-urls={}", etcd::PEER_URL),
        format!("--initial-advertise-peer-urls={}", etcd::PEER_URL),
        format!("--initial-cluster=default={}", etcd::PEER_URL),
        // etcd keeps this many writes in memory, and heartbeats never stop.
        "--snapshot-count=5000".to_owned(),
        "--logger=zap".to_owned(),
        "--log-level=warn".to_owned(),
    ];
    // The peer port cannot be closed, and it also serves data.
    for prefix in ["", "peer-"] {
        arguments.extend([
            format!("--{prefix}client-cert-auth"),
            file(&format!("{prefix}trusted-ca-file"), "etcd-ca.crt"),
            file(&format!("{prefix}cert-file"), "etcd.crt"),
            file(&format!("{prefix}key-file"), "etcd.key"),
        ]);
    }
    arguments
}

fn api_server_arguments(config: &Config, file: impl Fn(&str, &str) -> String) -> Vec<String> {
    let mut arguments = vec![
        format!("--secure-port={}", config.port),
        format!("--etcd-servers={}", etcd::URL),
        file("etcd-cafile", "etcd-ca.crt"),
        file("etcd-certfile", "etcd-client.crt"),
        file("etcd-keyfile", "etcd-client.key"),
        file("tls-cert-file", "apiserver.crt"),
        file("tls-private-key-file", "apiserver.key"),
        file("client-ca-file", "ca.crt"),
        file("service-account-signing-key-file", "service-accounts.key"),
        file("service-account-key-file", "service-accounts.pub"),
    ];
    let fixed = [
        "--anonymous-auth=false",
        "--authorization-mode=RBAC",
        "--profiling=false",
        // Every token names its issuer, so this must not depend on the address.
        "--service-account-issuer=https://kubernetes.default.svc",
        // No pod needs the Service `kubernetes`. Without an address to advertise, the API server
        // would not start on a machine that has no default route.
        "--endpoint-reconciler-type=none",
        "--advertise-address=127.0.0.1",
        "--service-cluster-ip-range=10.96.0.0/16",
        // Otherwise the agents' watches delay every shutdown by a minute.
        "--shutdown-watch-termination-grace-period=2s",
    ];
    arguments.extend(fixed.map(str::to_owned));
    if config.listen_address.is_some() {
        // pvecm-server-forward.service listens on that address.
        arguments.push("--bind-address=127.0.0.1".to_owned());
    }
    arguments
}

/// The links that log a browser in to the web page are bootstrap tokens.
fn page_argument(component: Component, config: &Config) -> Option<String> {
    let url = config.page_url()?;
    match component {
        Component::ApiServer => Some("--enable-bootstrap-token-auth".to_owned()),
        Component::Operator => Some(format!("--page-url={url}")),
        Component::Etcd | Component::ControllerManager => None,
    }
}
