//! The argument that most commands share.

use pvecm_crds::PveCluster;

use crate::connection::completion;
use crate::input::object_name;

/// The optional argument that names a cluster. `--in` works too, because a command whose arguments
/// are something else has only that flag.
#[derive(Debug, Default, clap::Args)]
#[group(id = "cluster", multiple = false)]
pub struct ClusterArg {
    /// The cluster [default: the only one].
    #[arg(value_name = "CLUSTER")]
    #[arg(add = completion::clusters(), value_parser = object_name::parse::<PveCluster>)]
    cluster_argument: Option<String>,
    /// The same as the argument CLUSTER.
    #[arg(long = "in", value_name = "CLUSTER")]
    #[arg(add = completion::clusters(), value_parser = object_name::parse::<PveCluster>)]
    cluster_flag: Option<String>,
}

impl ClusterArg {
    /// The name, if one was given.
    pub fn name(&self) -> Option<&str> {
        self.cluster_argument.as_deref().or(self.cluster_flag.as_deref())
    }
}
