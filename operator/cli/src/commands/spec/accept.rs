//! `kubectl pvecm accept`: hides a warning or a risk that the administrator wants to live with.

use anyhow::ensure;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use pvecm_core::health::{Code, Severity};
use pvecm_crds::PveClusterSpec;
use pvecm_crds::problem::{AcceptedProblem, Problem};

use crate::commands::cluster_arg::ClusterArg;
use crate::commands::members::host_of;
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::exit::Verdict;
use crate::output;

/// The arguments of `accept`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The code of the problem, such as `SingleLink`. `status` shows it in brackets.
    #[arg(value_parser = code)]
    code: Code,
    /// Accept it only for this node [default: for all].
    #[arg(long)]
    node: Option<String>,
    /// For a reboot: dismiss the one with this `since` in `status.problems` [default: those that
    /// are listed now].
    #[arg(long, value_name = "TIME", conflicts_with = "withdraw")]
    at: Option<Timestamp>,
    /// List the problem again.
    #[arg(long)]
    withdraw: bool,
    #[command(flatten)]
    cluster: ClusterArg,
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
    store(&Editor::open(connection, args.cluster.name()).await?, args).await
}

/// Like [`run`], for a cluster that is known.
pub async fn store(editor: &Editor, args: &Args) -> anyhow::Result<Verdict> {
    let snapshot = editor.snapshot().await?;
    let listed = snapshot.cluster.reported().map_or(&[][..], |status| &status.problems);
    Box::pin(editor.store(&snapshot, |spec| args.edit(spec, listed))).await?;
    let code = args.code.name();
    let scope = args.scope();
    output::say(if args.withdraw {
        format!("{code} is no longer accepted {scope}")
    } else if args.code.is_event() {
        format!("{code} is dismissed {scope}. The next one will be listed again.")
    } else {
        format!("{code} is accepted {scope}. {STILL_LISTED}")
    })?;
    Ok(Verdict::Fine)
}

/// What `accept` does not hide.
pub const STILL_LISTED: &str =
    "It is still listed if it keeps a node from working, or costs the cluster its quorum.";

impl Args {
    pub fn new(code: Code, node: Option<String>, at: Option<Timestamp>, withdraw: bool) -> Self {
        Self { code, node, at, withdraw, cluster: ClusterArg::default() }
    }

    fn scope(&self) -> String {
        self.node.as_ref().map_or("for all nodes".to_owned(), |node| format!("for {node}"))
    }

    /// `listed` has the cluster's present problems.
    pub(super) fn edit(&self, spec: &mut PveClusterSpec, listed: &[Problem]) -> anyhow::Result<()> {
        if self.withdraw { self.remove(spec) } else { self.add(spec, listed) }
    }

    fn is_meant(&self, code: &str, node: Option<&String>) -> bool {
        code == self.code.name() && (self.node.is_none() || self.node.as_ref() == node)
    }

    fn remove(&self, spec: &mut PveClusterSpec) -> anyhow::Result<()> {
        let before = spec.accepted_problems.len() + spec.accepted_risks.len();
        spec.accepted_problems.retain(|it| !self.is_meant(&it.code, it.node.as_ref()));
        spec.accepted_risks.retain(|code| !self.is_meant(code, None));
        ensure!(
            spec.accepted_problems.len() + spec.accepted_risks.len() < before,
            "{} is not accepted {}; `kubectl pvecm status` shows what is",
            self.code.name(),
            self.scope()
        );
        Ok(())
    }

    fn add(&self, spec: &mut PveClusterSpec, listed: &[Problem]) -> anyhow::Result<()> {
        let code = self.code.name();
        ensure!(
            self.code != Code::NodeOffline,
            "{code} cannot be accepted; if the node is off on purpose, run `kubectl pvecm host \
             away HOST --because REASON`, and accept NodeAway"
        );
        ensure!(
            self.code.can_be_accepted(),
            "{code} means that a node does not work, so it cannot be accepted; `kubectl pvecm \
             status` shows its next step"
        );
        ensure!(self.at.is_none() || self.code.is_event(), "{code} is no reboot; leave out --at");
        if let Some(node) = &self.node {
            host_of(spec, node)?;
        }
        let entry =
            |node: &Option<String>, at| AcceptedProblem::new(code.to_owned(), node.clone(), at);
        let mut entries = vec![entry(&self.node, self.at.map(Time))];
        if self.code.is_event() && self.at.is_none() {
            let events = listed.iter().filter(|it| self.is_meant(&it.code, it.node.as_ref()));
            let dated = events.filter_map(|it| Some((&it.node, it.since.as_ref()?)));
            entries = dated.map(|(node, at)| entry(node, Some(at.clone()))).collect();
            ensure!(
                !entries.is_empty(),
                "no {code} is listed {}, so there is none to dismiss",
                self.scope()
            );
        }
        // The list stays short, because a reboot is listed only for some days.
        spec.accepted_problems.retain(|it| !it.has_expired(Timestamp::now()));
        for entry in entries {
            if !spec.accepted_problems.contains(&entry) {
                spec.accepted_problems.push(entry);
            }
        }
        Ok(())
    }
}
