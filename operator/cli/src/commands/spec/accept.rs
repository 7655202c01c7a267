//! `kubectl pvecm accept`: hides a warning or a risk that the administrator wants to live with.

use anyhow::ensure;
use pvecm_core::health::{Code, Severity};
use pvecm_crds::PveCluster;
use serde_json::{Value, json};

use crate::commands::editor::Editor;
use crate::connection::Connection;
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

fn code(text: &str) -> Result<Code, &'static str> {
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
    let editor = Editor::open(connection, args.cluster_name.as_deref()).await?;
    let snapshot = editor.snapshot().await?;
    let mut edited = serde_json::to_value(&snapshot.cluster.spec)?;
    args.edit(&mut edited)?;
    let store = |spec: &mut Value| {
        for key in [PROBLEMS, RISKS] {
            set_list(spec, key, list(&edited, key));
        }
    };
    if let Some(refusal) = Box::pin(editor.store(&snapshot, store)).await? {
        return Ok(refusal);
    }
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

const PROBLEMS: &str = "acceptedProblems";
/// This list names only risks, and no node. `--withdraw` also takes a code out of it.
const RISKS: &str = "acceptedRisks";

fn list(spec: &Value, key: &str) -> Vec<Value> {
    spec[key].as_array().cloned().unwrap_or_default()
}

fn set_list(spec: &mut Value, key: &str, entries: Vec<Value>) {
    let Some(spec) = spec.as_object_mut() else { return };
    if entries.is_empty() {
        spec.remove(key);
    } else {
        spec.insert(key.to_owned(), entries.into());
    }
}

impl Args {
    fn scope(&self) -> String {
        self.node.as_ref().map_or("for all nodes".to_owned(), |node| format!("for {node}"))
    }

    pub(super) fn edit(&self, spec: &mut Value) -> anyhow::Result<()> {
        let code = self.code.name();
        let (mut problems, mut risks) = (list(spec, PROBLEMS), list(spec, RISKS));
        let mut entry = json!({"code": code});
        if let Some(node) = &self.node {
            entry["node"] = node.as_str().into();
        }
        if self.withdraw {
            let before = problems.len() + risks.len();
            problems
                .retain(|it| if self.node.is_some() { *it != entry } else { it["code"] != code });
            risks.retain(|it| self.node.is_some() || it != code);
            ensure!(
                problems.len() + risks.len() < before,
                "{code} is not accepted {}; `kubectl pvecm export` shows what is",
                self.scope()
            );
        } else if !problems.contains(&entry) {
            self.check_node(spec)?;
            problems.push(entry);
        }
        set_list(spec, PROBLEMS, problems);
        set_list(spec, RISKS, risks);
        Ok(())
    }

    fn check_node(&self, spec: &Value) -> anyhow::Result<()> {
        let Some(node) = &self.node else { return Ok(()) };
        let nodes = list(spec, "nodes");
        let names: Vec<&str> = nodes.iter().filter_map(|it| it["name"].as_str()).collect();
        ensure!(
            names.contains(&node.as_str()),
            "the cluster has no node {node}; its nodes are {}",
            names.join(", ")
        );
        Ok(())
    }
}
