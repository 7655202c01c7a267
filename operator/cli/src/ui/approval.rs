//! The Approve button. Kubernetes decides whether the user may approve.

use http::StatusCode;
use kube::{Client, ResourceExt as _};
use pvecm_crds::change::Outcome;

use super::page::ClusterId;
use super::source::forbidden;
use crate::dialogue::approval::{Approval, approve_change};
use crate::exit::failure::describe;
use crate::source::live;

/// The reason why a change was not approved.
#[derive(Debug, thiserror::Error)]
pub enum NotApproved {
    #[error("The change that you reviewed no longer exists. Review the current one under Changes.")]
    Gone,
    #[error("{name} has already ended ({}). Review the current change under Changes.", crate::output::terms::outcome(*.outcome))]
    Ended { name: String, outcome: Outcome },
    #[error(
        "You may not approve changes of this cluster. Ask an administrator to approve it, or to \
         bind the chart's approver role to you. The API server said: {0}"
    )]
    Forbidden(String),
    #[error("{}", describe(.0))]
    Request(anyhow::Error),
}

impl NotApproved {
    /// The status of the response.
    pub const fn status(&self) -> StatusCode {
        match self {
            Self::Gone | Self::Ended { .. } => StatusCode::CONFLICT,
            Self::Forbidden(_) => StatusCode::FORBIDDEN,
            Self::Request(_) => StatusCode::BAD_GATEWAY,
        }
    }
}

impl From<anyhow::Error> for NotApproved {
    fn from(error: anyhow::Error) -> Self {
        match forbidden(&error) {
            Some(status) => Self::Forbidden(status.message.clone()),
            None => Self::Request(error),
        }
    }
}

/// Approves the change with this UID, and no other.
pub async fn approve(
    client: &Client,
    cluster: &ClusterId,
    uid: &str,
    approver: &str,
) -> Result<(), NotApproved> {
    let changes = live::changes(client, &cluster.namespace, &cluster.name).await?;
    let shown = changes.iter().find(|change| change.metadata.uid.as_deref() == Some(uid));
    let change = shown.ok_or(NotApproved::Gone)?;
    match approve_change(client, &cluster.namespace, change, approver).await? {
        Approval::Granted | Approval::AlreadyGranted => Ok(()),
        Approval::Ended(outcome) => Err(NotApproved::Ended { name: change.name_any(), outcome }),
    }
}
