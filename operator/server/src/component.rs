//! The server's processes.

use clap::ValueEnum;
use serde::Deserialize;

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
    pub const fn binary(self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::ApiServer => "kube-apiserver",
            Self::ControllerManager => "kube-controller-manager",
            Self::Operator => "pvecm-operator",
        }
    }
}
