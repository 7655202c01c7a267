//! The connection flags, which every command accepts.

use std::fmt;
use std::time::Duration;

use kube::Client;

use crate::input::{Input, duration};

/// The flags that select the API server, the namespace and the user.
#[derive(Debug, Clone, Default, clap::Args)]
#[command(next_help_heading = "Connection options", next_display_order = 100)]
pub struct Connection {
    /// The namespace of the clusters and hosts [default: that of the kubeconfig's context].
    #[arg(short, long, global = true)]
    pub namespace: Option<String>,
    /// The kubeconfig context to use.
    #[arg(long, global = true)]
    pub context: Option<String>,
    /// The kubeconfig to use [default: the files in `KUBECONFIG`, or ~/.kube/config].
    #[arg(long, global = true, value_name = "FILE")]
    pub kubeconfig: Option<Input>,
    /// The user or ServiceAccount to impersonate.
    #[arg(long = "as", global = true, value_name = "USER")]
    pub as_user: Option<String>,
    /// A group to impersonate. Can be repeated.
    #[arg(long, global = true, value_name = "GROUP")]
    pub as_group: Vec<String>,
    /// The UID to impersonate.
    #[arg(long, global = true, value_name = "UID")]
    pub as_uid: Option<String>,
    /// How long to wait for each response, such as 5s or 2m. 0 means no limit [default: 70s].
    #[arg(long, global = true, value_name = "DURATION", value_parser = duration::parse_timeout)]
    pub request_timeout: Option<Duration>,
    /// The token of a user of the web page. It replaces the kubeconfig's credentials.
    #[arg(skip)]
    pub bearer: Option<Token>,
    /// Replaces all of the above.
    #[arg(skip)]
    pub client: Option<GivenClient>,
}

/// A token for the API server. `Debug` does not show it.
#[derive(Clone)]
pub struct Token(pub String);

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Token").finish_non_exhaustive()
    }
}

/// A client that the calling program has connected.
#[derive(Clone)]
pub struct GivenClient(pub Client);

impl fmt::Debug for GivenClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("GivenClient").finish_non_exhaustive()
    }
}
