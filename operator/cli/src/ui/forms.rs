//! Carries out a submitted form: an approval, the start of a command, or a reply to one.

use http::StatusCode;

use super::approval::{NotApproved, approve};
use super::page::{BadAddress, Page, View, parameter};
use super::run::Input;
use super::source::Source;
use crate::dialogue::user;
use crate::exit::failure::describe;

/// Why a form has had no effect.
#[derive(Debug, thiserror::Error)]
pub enum Refusal {
    #[error(transparent)]
    Address(#[from] BadAddress),
    #[error(transparent)]
    Approval(#[from] NotApproved),
    #[error("This login is read-only. For one that can act, run `pvecmctl login` on the server.")]
    ReadOnly,
    #[error("{}", describe(.0))]
    Start(anyhow::Error),
}

impl Refusal {
    pub const fn status(&self) -> StatusCode {
        match self {
            Self::Address(_) => StatusCode::NOT_FOUND,
            Self::Approval(why) => why.status(),
            Self::ReadOnly => StatusCode::FORBIDDEN,
            Self::Start(_) => StatusCode::CONFLICT,
        }
    }

    pub const fn heading(&self) -> &'static str {
        if matches!(self, Self::Approval(_)) { "Not approved" } else { "Not done" }
    }
}

/// Returns the page to show next. Only the service has other forms than the approval.
pub async fn submit(source: &Source, page: &Page, form: &str) -> Result<Page, Refusal> {
    let (Source::ApiServer { client, visitor, .. }, Some(cluster)) = (source, &page.cluster) else {
        return Err(BadAddress::NoPage.into());
    };
    match (&page.view, visitor) {
        (_, Some(visitor)) if !visitor.may_act => return Err(Refusal::ReadOnly),
        (View::Change { uid }, None) => approve(client, cluster, uid, &user::name()).await?,
        (View::Change { uid }, Some(visitor)) => {
            approve(client, cluster, uid, visitor.name()).await?;
        }
        (View::Action(action), Some(visitor)) => {
            let id = visitor.start(cluster, action).map_err(Refusal::Start)?;
            return Ok(page.with(View::Run { id }));
        }
        (View::Run { id }, Some(visitor)) => visitor.tell(*id, input(form)?),
        (View::Action(_) | View::Run { .. }, None)
        | (View::Status { .. } | View::Changes | View::WhatIf(_) | View::Guests { .. }, _) => {
            return Err(BadAddress::NoPage.into());
        }
    }
    Ok(page.clone())
}

fn input(form: &str) -> Result<Input, BadAddress> {
    let Some(text) = parameter(form, "reply") else { return Ok(Input::Stop) };
    let after = parameter(form, "after").and_then(|number| number.parse().ok());
    Ok(Input::Reply { after: after.ok_or(BadAddress::Parameter("after"))?, text })
}
