//! `kubectl pvecm accept`: hides a warning or a risk that the administrator wants to live with.

use anyhow::ensure;
use pvecm_core::health::{Code, Severity};
use pvecm_crds::PveCluster;
use pvecm_crds::problem::AcceptedProblem;
use serde_json::{Value, json};

use super::nodes::host_of;
use crate::connection::Connection;
use crate::dialogue::editor::{Editor, edit_typed};
use crate::exit::Verdict;
use crate::{completion, object_name, output};

/// The arguments of `accept`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The code of the problem, such as `SingleLink`. `status` shows it in brackets.
    #[arg(value_parser = code)]
    code: Code,
    /// Accept it only for this node [default: for all].
    #[arg(long)]
    node: Option<String>,
    /// List the problem again.
    #[arg(long)]
    withdraw: bool,
    /// The PveCluster [default: the only one in the namespace].
    #[arg(long = "in", value_name = "CLUSTER")]
    #[arg(add = completion::clusters(), value_parser = object_name::parse::<PveCluster>)]
    cluster_name: Option<String>,
}

pub fn code(text: &str) -> Result<Code, &'static str> {
    match Code::ALL.iter().find(|code| code.name().eq_ignore_ascii_case(text)) {
        None => {
            Err("no problem has this code; `kubectl pvecm status` shows the code of each warning")
        }
        Some(code) if code.severity() == Severity::Critical => {
            Err("a critical problem cannot be accepted; `kubectl pvecm status` shows its next step")
        }
        Some(code) => Ok(*code),
    }
}

/// No host changes, so there is no plan to show or to follow. A change that waits stays unapproved.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    store(&Editor::open(connection, args.cluster_name.as_deref()).await?, args).await
}

/// Like [`run`], for a cluster that is known.
pub async fn store(editor: &Editor, args: &Args) -> anyhow::Result<Verdict> {
    Box::pin(editor.store(&editor.snapshot().await?, |spec| args.edit(spec))).await?;
    let (code, scope) = (args.code.name(), args.scope());
    output::say(if args.withdraw {
        format!("{code} is no longer accepted {scope}")
    } else {
        format!(
            "{code} is accepted {scope}. It is still listed if it costs the cluster its quorum."
        )
    })?;
    Ok(Verdict::Fine)
}

impl Args {
    pub const fn new(code: Code, node: Option<String>) -> Self {
        Self { code, node, withdraw: false, cluster_name: None }
    }

    fn scope(&self) -> String {
        self.node.as_ref().map_or("for all nodes".to_owned(), |node| format!("for {node}"))
    }

    pub(super) fn edit(&self, spec: &mut Value) -> anyhow::Result<()> {
        let code = self.code.name();
        let entry: AcceptedProblem =
            serde_json::from_value(json!({"code": code, "node": self.node}))?;
        edit_typed(spec, |spec| {
            if self.withdraw {
                let before = spec.accepted_problems.len() + spec.accepted_risks.len();
                let is_meant =
                    |it: &AcceptedProblem| *it == entry || self.node.is_none() && it.code == code;
                spec.accepted_problems.retain(|it| !is_meant(it));
                // This list names only risks, and no node.
                spec.accepted_risks.retain(|it| self.node.is_some() || it != code);
                ensure!(
                    spec.accepted_problems.len() + spec.accepted_risks.len() < before,
                    "{code} is not accepted {}; `kubectl pvecm export` shows what is",
                    self.scope()
                );
            } else if !spec.accepted_problems.contains(&entry) {
                if let Some(node) = &self.node {
                    host_of(spec, node)?;
                }
                spec.accepted_problems.push(entry);
            }
            Ok(())
        })
    }
}
