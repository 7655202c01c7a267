//! The server's processes and their command lines.

use std::path::Path;

use clap::ValueEnum;
use serde::Deserialize;

use crate::{Config, OPERATOR_NAMESPACE, etcd};

/// Without pods, Kubernetes only has to delete dependent objects and namespaces, create default
/// accounts, publish its CA for the agents, and extend the built-in roles.
const CONTROLLERS: [&str; 5] = [
    "garbage-collector-controller",
    "namespace-controller",
    "serviceaccount-controller",
    "root-ca-certificate-publisher-controller",
    "clusterrole-aggregation-controller",
];

/// A long-running process of the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Component {
    /// etcd.
    Etcd,
    /// The Kubernetes API server.
    #[serde(rename = "apiserver")]
    #[value(name = "apiserver")]
    ApiServer,
    /// The Kubernetes controller manager.
    ControllerManager,
    /// The operator.
    Operator,
}

impl Component {
    /// All components, in the order in which they start.
    pub const ALL: [Self; 4] =
        [Self::Etcd, Self::ApiServer, Self::ControllerManager, Self::Operator];

    /// The file name of the binary.
    #[must_use]
    pub const fn binary(self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::ApiServer => "kube-apiserver",
            Self::ControllerManager => "kube-controller-manager",
            Self::Operator => "pvecm-operator",
        }
    }

    /// Returns the flags. `credentials` is the directory of a [`crate::Pki`], or one with copies of
    /// the files that this component needs.
    #[must_use]
    pub fn arguments(self, config: &Config, credentials: &Path, etcd_data: &Path) -> Vec<String> {
        let file =
            |flag: &str, name: &str| format!("--{flag}={}", credentials.join(name).display());
        let mut arguments = match self {
            Self::Etcd => etcd_arguments(etcd_data, file),
            Self::ApiServer => api_server_arguments(config, file),
            Self::ControllerManager => vec![
                file("kubeconfig", "controller-manager.kubeconfig"),
                file("root-ca-file", "ca.crt"),
                format!("--controllers={}", CONTROLLERS.join(",")),
                "--leader-elect=false".to_owned(),
                "--secure-port=0".to_owned(),
            ],
            Self::Operator => vec![
                "--listen=127.0.0.1:12381".to_owned(),
                format!("--lease-namespace={OPERATOR_NAMESPACE}"),
            ],
        };
        arguments.extend(config.extra_arguments.get(&self).into_iter().flatten().cloned());
        arguments
    }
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
    arguments
}
