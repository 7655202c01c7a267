//! Reads the content of a page from the API server or from a file.

use std::path::Path;
use std::time::Duration;

use http::StatusCode;
use kube::api::ListParams;
use kube::core::Status;
use kube::{Api, Client};
use pvecm_crds::PveCluster;

use super::page::{ClusterId, Page, View};
use super::run::Transcript;
use super::visitor::Visitor;
use crate::connection::Connection;
use crate::exit::failure::describe;
use crate::input::Input;
use crate::source::live::{self, ClusterSnapshot};
use crate::source::liveness;

/// With the usual 70 s, the page would take too long to name an API server that hangs.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);

/// Where the pages get their content.
pub enum Source {
    ApiServer {
        client: Client,
        label: String,
        /// Only the service has one.
        visitor: Option<Box<Visitor>>,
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
        user: User,
        operator: Operator,
    },
    File {
        name: String,
        text: String,
    },
}

/// What a page offers its user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Powers {
    Read,
    /// The page of `kubectl pvecm ui`.
    Approve,
    Act,
}

/// The part of a cluster's page that depends on who looks at it.
#[derive(Debug)]
pub struct User {
    pub powers: Powers,
    /// Their last command.
    pub run: Option<Transcript>,
    pub has_other_clusters: bool,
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
        let label = format!(
            "{} {}",
            crate::output::terms::choose("API server", "Server"),
            url.host().unwrap_or_default()
        );
        Ok((Self::ApiServer { client, label, visitor: None, namespace }, start))
    }

    /// The source for one request to the service.
    pub fn of_visitor(client: Client, visitor: Visitor) -> Self {
        let label =
            format!("{}{}", visitor.name(), if visitor.may_act { "" } else { " (read-only)" });
        Self::ApiServer { client, label, visitor: Some(Box::new(visitor)), namespace: None }
    }

    /// The user of the service.
    pub fn visitor(&self) -> Option<&Visitor> {
        match self {
            Self::ApiServer { visitor, .. } => visitor.as_deref(),
            Self::File { .. } => None,
        }
    }

    fn user(&self, cluster: &ClusterId, has_other_clusters: bool) -> User {
        let (powers, run) = match self.visitor() {
            Some(visitor) if visitor.may_act => (Powers::Act, visitor.last_run(cluster)),
            Some(_) => (Powers::Read, None),
            None => (Powers::Approve, None),
        };
        User { powers, run, has_other_clusters }
    }

    /// The API server, the login or the file, for the header of every page.
    pub fn label(&self) -> String {
        match self {
            Self::ApiServer { label, .. } => label.clone(),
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
            (Self::ApiServer { client, namespace, .. }, Some(id)) => {
                let snapshot = Box::new(live::snapshot(client, &id.namespace, &id.name).await?);
                let operator = Operator::check(client, Some(&snapshot.cluster)).await;
                let user = self.user(id, has_several_clusters(client, namespace.as_deref()).await);
                Content::Cluster { snapshot, user, operator }
            }
        })
    }
}

async fn has_several_clusters(client: &Client, namespace: Option<&str>) -> bool {
    let api: Api<PveCluster> = match namespace {
        Some(namespace) => Api::namespaced(client.clone(), namespace),
        None => Api::all(client.clone()),
    };
    api.list_metadata(&ListParams::default().limit(2)).await.is_ok_and(|it| it.items.len() > 1)
}

/// The API server's response, if it refused a request for lack of permission.
pub fn forbidden(error: &anyhow::Error) -> Option<&Status> {
    let Some(kube::Error::Api(status)) = error.downcast_ref() else { return None };
    (status.code == StatusCode::FORBIDDEN.as_u16()).then_some(status)
}
