//! The checked form of a button, and its call into the code of the command.

use std::time::Duration;

use anyhow::{Context as _, anyhow};
use pvecm_core::rollout::maintenance::Options;
use pvecm_core::rollout::maintenance::run::RunKind;
use pvecm_crds::host::AbsenceKind;

use super::action::{Action, Kind};
use super::guest_history;
use crate::commands::host::absence::{self, Statement};
use crate::commands::maintenance::{Flags, Gate, rolling};
use crate::commands::members::host_of;
use crate::commands::repair;
use crate::commands::spec::links::{self, NetworkArg};
use crate::commands::spec::{accept, manual_edit, retry, undo};
use crate::commands::status::links::measured;
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::ApplyFlags;
use crate::exit::Verdict;
use crate::output;

const MEASURED_WITHIN: Duration = Duration::from_mins(2);

/// What a button does to its cluster.
#[derive(Debug)]
pub enum Task {
    Repair,
    /// With the ID of a host's offer.
    RestoreGuest(String),
    Measure,
    Retry,
    Accept(accept::Args),
    /// Without a statement, the node is declared back.
    Declare {
        node: String,
        statement: Option<Statement>,
    },
    BeginMaintenance {
        node: String,
        options: Options,
    },
    /// With the guests and Ceph daemons that are not waited for.
    EndMaintenance(Vec<String>),
    StartRun(RunKind, Options),
    ResumeRun,
    AbortRun,
    KeepEdit,
    RevertEdit,
    AddLink(NetworkArg),
    Undo,
}

impl Task {
    pub fn of(action: &Action) -> anyhow::Result<Self> {
        let optional = |name| action.field(name).map(str::to_owned);
        let required = |name| {
            optional(name).with_context(|| format!("The field `{name}` is empty. Fill it in."))
        };
        let invalid = |name, why| anyhow!("The field `{name}` is invalid: {why}.");
        Ok(match action.kind {
            Kind::Repair | Kind::Restore => Self::Repair,
            Kind::RestoreGuest => Self::RestoreGuest(required("offer")?),
            Kind::Measure => Self::Measure,
            Kind::Retry => Self::Retry,
            Kind::Accept | Kind::Dismiss | Kind::Withdraw => {
                let code = accept::code(&required("code")?).map_err(|why| invalid("code", why))?;
                let at = optional("at").map(|time| time.parse::<jiff::Timestamp>()).transpose();
                let at = at.context("The field `at` is not a time.")?;
                let withdraws = action.kind == Kind::Withdraw;
                Self::Accept(accept::Args::new(code, optional("node"), at, withdraws))
            }
            Kind::Away => {
                let away = Statement {
                    kind: AbsenceKind::Away,
                    because: required("because")?,
                    holds: None,
                };
                Self::Declare { node: required("node")?, statement: Some(away) }
            }
            Kind::Back => Self::Declare { node: required("node")?, statement: None },
            Kind::BeginMaintenance => {
                Self::BeginMaintenance { node: required("node")?, options: action.options() }
            }
            Kind::Upgrade => Self::StartRun(RunKind::Upgrade, action.options()),
            Kind::Reboot => Self::StartRun(RunKind::Reboot, action.options()),
            Kind::ResumeRun => Self::ResumeRun,
            Kind::AbortRun => Self::AbortRun,
            Kind::EndMaintenance => {
                let without = action.field("without").unwrap_or_default();
                Self::EndMaintenance(without.split_terminator(',').map(str::to_owned).collect())
            }
            Kind::KeepEdit => Self::KeepEdit,
            Kind::RevertEdit => Self::RevertEdit,
            Kind::AddLink => {
                let cidr =
                    links::network(&required("network")?).map_err(|why| invalid("network", why))?;
                Self::AddLink(NetworkArg::new(cidr, optional("interface")))
            }
            Kind::Undo | Kind::Decline => Self::Undo,
        })
    }

    pub async fn run(self, connection: &Connection, cluster: &str) -> anyhow::Result<Verdict> {
        let editor = Editor::open(connection, Some(cluster)).await?;
        let flags = &defaults::<ApplyFlags>()?;
        let gate = |editor| defaults().map(|flags: Flags| Gate::new(editor, &flags));
        match self {
            Self::Repair => return Box::pin(repair::repair(&editor, &defaults()?)).await,
            Self::Retry => return Box::pin(retry(&editor, flags)).await,
            Self::RestoreGuest(id) => {
                return Box::pin(guest_history::restore(&editor, &id)).await;
            }
            Self::Measure => {
                let snapshot = editor.snapshot().await?;
                let (.., verdict) =
                    Box::pin(measured(&editor.client, &snapshot, MEASURED_WITHIN)).await?;
                return Ok(verdict);
            }
            Self::Accept(args) => {
                return Box::pin(output::briefly(true, accept::store(&editor, &args))).await;
            }
            Self::KeepEdit => {
                return Box::pin(editor.propose(flags, manual_edit::keep(true))).await;
            }
            Self::RevertEdit => return Box::pin(editor.propose(flags, manual_edit::revert)).await,
            Self::AddLink(network) => {
                return Box::pin(
                    editor.propose(flags, |spec, now| network.add_link(spec, &now.hosts)),
                )
                .await;
            }
            Self::Undo => return Box::pin(undo::undo(&editor, None, flags)).await,
            Self::Declare { node, statement } => {
                // Another cluster of the namespace may have a node of this name.
                let host = host_of(&editor.cluster().await?.spec, &node)?;
                let now = jiff::Timestamp::now();
                absence::set(&editor.client, &editor.namespace, &host, statement, now).await?;
            }
            Self::BeginMaintenance { node, options } => {
                Box::pin(gate(editor)?.with(options).begin_at_once(&node)).await?;
            }
            Self::StartRun(kind, options) => {
                Box::pin(rolling::start(&gate(editor)?.with(options), kind, &defaults()?)).await?;
            }
            Self::ResumeRun => Box::pin(rolling::resume(&gate(editor)?, false)).await?,
            Self::AbortRun => Box::pin(rolling::abort(&gate(editor)?)).await?,
            Self::EndMaintenance(without) => Box::pin(gate(editor)?.end_current(&without)).await?,
        }
        Ok(Verdict::Fine)
    }
}

/// The arguments of a command that was given none.
fn defaults<A: clap::Args>() -> anyhow::Result<A> {
    let matches = A::augment_args(clap::Command::new("page")).try_get_matches_from(["page"])?;
    Ok(A::from_arg_matches(&matches)?)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::connection::GivenClient;
    use crate::fake;

    #[tokio::test]
    async fn a_node_is_declared_through_its_host_ref() {
        let host = |name| {
            json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost", "spec": {},
                   "metadata": {"name": name, "resourceVersion": name}, "status": {"hostname": "n1"}})
        };
        let mut cluster = fake::cluster();
        cluster["spec"]["nodes"][0]["hostRef"] = json!({"name": "prod-n1"});
        for kind in [Kind::Away, Kind::Back] {
            let server = fake::server(&[cluster.clone(), host("n1"), host("prod-n1")]);
            let client = Some(GivenClient(fake::client(&server)));
            let task = Task::of(&Action::from(kind).with("node", "n1").with("because", "off"));
            let connection = Connection { client, ..Connection::default() };
            Box::pin(task.unwrap().run(&connection, "prod")).await.unwrap();
            let writes = server.lock().unwrap().writes.clone();
            let [(_, patch)] = &writes[..] else { panic!("{writes:?}") };
            assert_eq!(patch["metadata"]["resourceVersion"], "prod-n1");
        }
    }

    #[test]
    fn a_bad_field_is_named_before_anything_starts() {
        let error = |action: Action| Task::of(&action).unwrap_err().to_string();
        assert!(
            error(Action::from(Kind::AddLink).with("network", "--yes"))
                .contains("`network` is invalid")
        );
        assert!(error(Action::from(Kind::Accept).with("code", "SplitBrain")).contains("critical"));
        assert!(error(Action::from(Kind::Away).with("node", "n1")).contains("`because` is empty"));
    }
}
