//! `maintenance upgrade`, `reboot`, `resume` and `abort`. The run itself lives in the operator. These
//! commands request it, show its plan, and follow it.

use std::time::Duration;

use kube::ResourceExt as _;
use pvecm_core::rollout::maintenance::run::{Run, RunKind, RunRequest, RunState};
use pvecm_crds::PveCluster;
use pvecm_crds::maintenance::{ABORT_ANNOTATION, RESUME_ANNOTATION, RUN_ANNOTATION};
use serde_json::json;

use super::open_run::{next_steps, require_no_run};
use super::options::Options;
use super::permission::{Flags, Gate};
use super::run_state;
use crate::commands::members::host_of;
use crate::dialogue::user;
use crate::exit::refuse;
use crate::output::{self, Text, Tone, interruption};

/// A state that ends sooner is no news.
const SHOWN_AFTER: Duration = Duration::from_millis(1400);

/// The arguments of `maintenance upgrade` and `maintenance reboot`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// These nodes, in this order [default: all, with the server's node last].
    #[arg(long, value_name = "NODE,...", value_delimiter = ',')]
    nodes: Vec<String>,
    #[command(flatten)]
    pub options: Options,
    /// Check the nodes and show the plan, and start nothing.
    #[arg(long)]
    dry_run: bool,
    /// Do not ask.
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    pub flags: Flags,
}

/// Requests a run, and starts it if the user agrees to its plan.
pub async fn start(gate: &Gate, kind: RunKind, args: &Args) -> anyhow::Result<()> {
    let cluster = gate.cluster().await?;
    for node in &args.nodes {
        host_of(&cluster.spec, node)?;
    }
    let seen = cluster.maintenance_run().map_or(0, |run| run.annotation_generation);
    let request = RunRequest {
        generation: jiff::Timestamp::now().as_millisecond().max(seen + 1),
        kind,
        nodes: args.nodes.clone(),
        options: gate.options,
        timeout_seconds: Some(gate.timeout.as_secs().clamp(30, 86_400).try_into()?),
    };
    gate.annotate(|cluster| {
        require_no_run(cluster)?;
        Ok(json!({RUN_ANNOTATION: json!(request).to_string()}))
    })
    .await?;
    let is_seen = |run: &Run| run.annotation_generation >= request.generation;
    let run = follow(gate, |run| is_seen(run) && run.state != RunState::Checking).await?;
    if run.request != request {
        refuse!("another administrator has requested a run meanwhile");
    }
    match run.state {
        RunState::WaitingForApproval if args.dry_run => {
            output::show(&plan(gate, &run))?;
            reply(gate, ABORT_ANNOTATION, &run).await
        }
        RunState::WaitingForApproval => approve(gate, &run, args.yes).await,
        _ => conclude(&cluster, &run),
    }
}

/// Approves a run, goes on with a stopped one, or follows one.
pub async fn resume(gate: &Gate, is_agreed: bool) -> anyhow::Result<()> {
    let cluster = gate.cluster().await?;
    match cluster.maintenance_run().filter(|run| !run.has_ended()) {
        None if run_state::is_open(&cluster) => {
            refuse!("a run of `maintenance each` has not ended; {}", run_state::RESUME)
        }
        None => refuse!("no upgrade or rolling reboot is open; see `kubectl pvecm status`"),
        Some(run) if run.state == RunState::Stopped => {
            output::say(run.summary())?;
            // A user who only wanted to follow the run has not seen that it has stopped.
            if !is_agreed && user::confirm("Go on with it?")? == Some(false) {
                refuse!("nothing was changed");
            }
            go_on(gate, RESUME_ANNOTATION, run).await
        }
        Some(_) => {
            interruption::leaves(goes_on(&cluster));
            match follow(gate, |run| !run.is_active()).await? {
                run if run.state == RunState::WaitingForApproval => {
                    approve(gate, &run, is_agreed).await
                }
                run => conclude(&cluster, &run),
            }
        }
    }
}

/// Ends any run, and waits until the present node's guests are home.
pub async fn abort(gate: &Gate) -> anyhow::Result<()> {
    let cluster = gate.cluster().await?;
    match cluster.maintenance_run().filter(|run| !run.has_ended()) {
        Some(run) if run.is_under_way() || !run_state::is_open(&cluster) => {
            go_on(gate, ABORT_ANNOTATION, run).await
        }
        _ if run_state::is_open(&cluster) => run_state::abort(gate).await,
        _ => refuse!(
            "no run is open; to end the maintenance of a node, run `{}`",
            gate.end_command()
        ),
    }
}

async fn approve(gate: &Gate, run: &Run, is_agreed: bool) -> anyhow::Result<()> {
    output::show(&plan(gate, run))?;
    let question = format!("Start the {}?", run.request.kind.noun());
    if let Err(declined) = user::require_consent(is_agreed, &question) {
        // The request of the spec stays until `abort`.
        if !run.is_announced {
            reply(gate, ABORT_ANNOTATION, run).await?;
        }
        return Err(declined);
    }
    go_on(gate, RESUME_ANNOTATION, run).await
}

/// Replies to exactly this run, and follows it to its end or its next stop.
async fn go_on(gate: &Gate, annotation: &str, run: &Run) -> anyhow::Result<()> {
    reply(gate, annotation, run).await?;
    let cluster = gate.cluster().await?;
    interruption::leaves(goes_on(&cluster));
    if annotation == RESUME_ANNOTATION {
        output::say("It goes on without this command, and a notification gives its result.")?;
    }
    let next = follow(gate, |next| next.token > run.token && !next.is_active()).await?;
    if next.state == RunState::Aborted && annotation == ABORT_ANNOTATION {
        return show_result(&cluster, &next);
    }
    conclude(&cluster, &next)
}

async fn reply(gate: &Gate, annotation: &str, run: &Run) -> anyhow::Result<()> {
    gate.annotate(|cluster| match cluster.maintenance_run() {
        Some(now) if now.request == run.request => Ok(json!({annotation: run.token.to_string()})),
        _ => refuse!("another administrator has requested a run meanwhile"),
    })
    .await
}

fn goes_on(cluster: &PveCluster) -> String {
    format!(
        "the run goes on. To end it, run `kubectl pvecm {}`",
        cluster.maintenance_command("abort")
    )
}

/// The operator stops a run that makes no progress, so only an operator that is silent ends this wait.
async fn follow(gate: &Gate, is_over: impl Fn(&Run) -> bool) -> anyhow::Result<Run> {
    let mut follower = gate.editor.follower(Duration::MAX).on_stderr();
    let mut last: Option<Run> = None;
    let mut changed = tokio::time::Instant::now();
    while let Some(cluster) = follower.next_cluster().await? {
        let run = cluster.maintenance_run();
        if let Some(run) = run.filter(|run| is_over(run)) {
            return Ok(run.clone());
        }
        if run != last.as_ref() {
            (last, changed) = (run.cloned(), tokio::time::Instant::now());
        }
        let has_lasted = changed.elapsed() >= SHOWN_AFTER;
        if let Some(run) = run.filter(|run| run.state == RunState::Running && has_lasted) {
            follower.report(run.message.clone())?;
        } else if let Some(run) = run.filter(|run| run.state == RunState::Checking) {
            follower.report_delay(run.message.clone())?;
        }
        let patience = run
            .filter(|run| run.is_active())
            .map_or(gate.timeout, |run| Duration::from_secs(run.timeout_secs().unsigned_abs() * 2));
        if changed.elapsed() >= patience {
            break;
        }
    }
    refuse!("pvecm-operator has not answered; run `kubectl pvecm check`")
}

fn plan(gate: &Gate, run: &Run) -> Text {
    let mut text = Text::default();
    let order =
        format!("{}, one node at a time: {}", run.request.kind.noun(), run.remaining.join(", "));
    text.verdict(&gate.editor.name, Tone::Progress, order);
    run.report.iter().for_each(|line| text.indented(line));
    text
}

fn show_result(cluster: &PveCluster, run: &Run) -> anyhow::Result<()> {
    let mut text = Text::default();
    let tone = if run.state == RunState::Done { Tone::Good } else { Tone::Warning };
    text.verdict(cluster.name_any(), tone, run.summary());
    run.report.iter().for_each(|line| text.indented(line));
    output::show(&text)
}

fn conclude(cluster: &PveCluster, run: &Run) -> anyhow::Result<()> {
    match run.state {
        RunState::Done => show_result(cluster, run),
        RunState::Refused | RunState::Aborted => {
            show_result(cluster, run)?;
            refuse!("the {} was not completed", run.request.kind.noun())
        }
        _ => refuse!("{}. {}.", run.summary(), next_steps(cluster, run)),
    }
}
