//! Reads the content of a page from the API server or from a file.

use std::path::Path;
use std::time::Duration;

use http::StatusCode;
use kube::Client;
use kube::core::Status;
use pvecm_crds::PveCluster;

use super::page::{ClusterId, Page, View};
use crate::connection::Connection;
use crate::failure::describe;
use crate::input::Input;
use crate::source::live::{self, ClusterSnapshot};
use crate::source::liveness;

/// With the usual 70 s, the page would take too long to name an API server that hangs.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);

/// Where the pages get their content.
pub enum Source {
    ApiServer {
        client: Client,
        host: String,
        /// The namespace of the overview. `None` stands for all.
        namespace: Option<String>,
    },
    File {
        input: Input,
        /// The content at the start. A pipe cannot be read again.
        text: String,
    },
}

/// The content of a page.
#[derive(Debug)]
pub enum Content {
    /// The clusters of one namespace or of all. Some may be only partly readable.
    Clusters {
        clusters: Vec<PveCluster>,
        namespace: Option<String>,
        operator: Operator,
    },
    Cluster {
        snapshot: Box<ClusterSnapshot>,
        operator: Operator,
    },
    File {
        name: String,
        text: String,
    },
}

/// Whether an operator keeps the statuses current.
#[derive(Debug)]
pub enum Operator {
    Running,
    /// No operator is running, as this warning says.
    Stopped(String),
    /// The check failed with this error, usually for lack of permission.
    Unchecked(String),
}

impl Operator {
    async fn check(client: &Client, cluster: Option<&PveCluster>) -> Self {
        match liveness::outage(client, cluster).await {
            Ok(warning) => warning.map_or(Self::Running, Self::Stopped),
            Err(error) => Self::Unchecked(describe(&error)),
        }
    }

    /// Whether the statuses are known to be outdated.
    pub const fn is_stopped(&self) -> bool {
        matches!(self, Self::Stopped(_))
    }
}

impl Source {
    /// Reads a corosync.conf, and returns the source and its first page.
    pub fn file(input: &Input) -> anyhow::Result<(Self, Page)> {
        Ok((Self::File { input: input.clone(), text: input.cluster_config()? }, Page::HOME))
    }

    /// Connects, and returns the source and its first page. A wrong kubeconfig or name fails here,
    /// in the terminal, as it does for every other command.
    pub async fn api_server(
        connection: &Connection,
        cluster: Option<&str>,
    ) -> anyhow::Result<(Self, Page)> {
        let request_timeout = connection.request_timeout.or(Some(REQUEST_TIMEOUT));
        let (client, own) = Connection { request_timeout, ..connection.clone() }.connect().await?;
        let mut namespace = connection.namespace.clone();
        match live::clusters_in(&client, namespace.as_deref()).await {
            Err(error) if namespace.is_none() && forbidden(&error).is_some() => {
                live::clusters_in(&client, Some(&own)).await?;
                namespace = Some(own.clone());
            }
            listed => drop(listed?),
        }
        let start = match cluster {
            Some(name) => {
                ClusterId::of(&live::cluster(&client, &own, name).await?).page(View::STATUS)
            }
            None => Page::HOME,
        };
        let url = connection.config()?.cluster_url;
        let host = url.host().unwrap_or_default().to_owned();
        Ok((Self::ApiServer { client, host, namespace }, start))
    }

    /// The API server or the file, for the header of every page.
    pub fn label(&self) -> String {
        match self {
            Self::ApiServer { host, .. } => format!("API server {host}"),
            Self::File { .. } => "Local file".to_owned(),
        }
    }

    /// Reads the current content of a page.
    pub async fn read(&self, page: &Page) -> anyhow::Result<Content> {
        Ok(match (self, &page.cluster) {
            (Self::File { input, text }, _) => {
                let is_regular = input.path().is_some_and(Path::is_file);
                let was_deleted = input.path().is_some_and(|path| !path.exists());
                let text =
                    if is_regular || was_deleted { input.cluster_config()? } else { text.clone() };
                Content::File { name: input.to_string(), text }
            }
            (Self::ApiServer { client, namespace, .. }, None) => Content::Clusters {
                clusters: live::clusters_in(client, namespace.as_deref()).await?,
                namespace: namespace.clone(),
                operator: Operator::check(client, None).await,
            },
            (Self::ApiServer { client, .. }, Some(id)) => {
                let snapshot = Box::new(live::snapshot(client, &id.namespace, &id.name).await?);
                let operator = Operator::check(client, Some(&snapshot.cluster)).await;
                Content::Cluster { snapshot, operator }
            }
        })
    }
}

/// The API server's response, if it refused a request for lack of permission.
pub fn forbidden(error: &anyhow::Error) -> Option<&Status> {
    let Some(kube::Error::Api(status)) = error.downcast_ref() else { return None };
    (status.code == StatusCode::FORBIDDEN.as_u16()).then_some(status)
}
