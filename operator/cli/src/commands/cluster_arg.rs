//! The argument that most commands share.

use pvecm_crds::PveCluster;

use crate::{completion, object_name};

/// The optional argument that names a cluster.
#[derive(Debug, clap::Args)]
pub struct ClusterArg {
    /// The PveCluster [default: the only one in the namespace].
    #[arg(add = completion::clusters(), value_parser = object_name::parse::<PveCluster>)]
    cluster: Option<String>,
}

impl ClusterArg {
    /// The name, if one was given.
    pub fn name(&self) -> Option<&str> {
        self.cluster.as_deref()
    }
}
