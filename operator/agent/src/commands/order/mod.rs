//! `pvecm-agent order ID`: carries out one order of a maintenance, outside the agent's sandbox.

mod apt;
pub(super) mod programs;

use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::{Context as _, anyhow, bail, ensure};
use jiff::Zoned;
use jiff::civil::Time;
use jiff::tz::TimeZone;
use pvecm_core::ids::NodeName;
use pvecm_core::pve::node_settings::SettingKind;
use pvecm_core::pve::references::ReferenceKind;
use pvecm_core::rollout::maintenance::orders::{Action, Findings, Order, OrderResult, OrderState};
use serde_json::Value;

use self::apt::REBOOT_REQUIRED;
use self::programs::Programs;
use crate::adapters::{KILLED, OrderFiles, replace_file};
use crate::host::ceph::query;
use crate::host::maintenance::{guest, obstacles, recovery};
use crate::kinds::ha_rules;
use crate::kinds::remove::{do_chores, stranded_jobs};
use crate::ports::Host;

/// A node's turn waits for a backup job that is due within this time.
const DUE_WITHIN_SECS: i64 = 30 * 60;
const HA_BEGINS_WITHIN: Duration = Duration::from_secs(90);
const LONGEST_TASK: Duration = Duration::from_hours(24);

pub async fn run(id: &str) -> anyhow::Result<()> {
    let files = OrderFiles::new(id)?;
    let order: Order = serde_json::from_slice(&fs::read(&files.order)?)?;
    let was_killed = files.log.exists();
    if was_killed {
        fs::write(&files.cleanup, "")?;
    }
    let host = Host::real()?;
    let programs = Programs::logging_to(files.log)?;
    let mut findings = Findings::default();
    let outcome = if was_killed {
        Err(anyhow!(KILLED))
    } else {
        perform(&host, &order, &programs, &mut findings).await
    };
    let mut result = match outcome.or_else(|error| after_failure(&host, &order, error)) {
        Ok(()) => OrderResult::new(&order, OrderState::Done, ""),
        Err(error) => order.failure(format_args!("{error:#}")),
    };
    result.findings = Some(findings).filter(|it| *it != Findings::default());
    tracing::info!(id, state = ?result.state, result.message, "the order has ended");
    Ok(replace_file(&files.result, &serde_json::to_vec(&result)?, 0o600)?)
}

async fn perform(
    host: &Host,
    order: &Order,
    programs: &Programs,
    findings: &mut Findings,
) -> anyhow::Result<()> {
    match order.action {
        Action::Check => check(host, programs, findings).await?,
        Action::CheckPackages => {
            check(host, programs, findings).await?;
            apt::update(programs)?;
            findings.packages = apt::check(programs)?;
        }
        Action::Download => apt::download(programs)?,
        Action::Install => apt::install(programs, findings)?,
        Action::LeaveRules => return begin_leaving(host, &order.node).await,
        Action::LeaveSettings => {
            do_chores(host, &order.node, &ReferenceKind::ALL).await?;
            return Ok(ha_rules::forget(host)?);
        }
        Action::Reboot => return programs.run("systemctl", &["reboot"]).map(drop),
        Action::Migrate | Action::MigrateWithDisks | Action::Start => {
            return handle_guest(host, order, programs);
        }
    }
    findings.needs_reboot =
        host.inspector.kernels().is_some() || Path::new(REBOOT_REQUIRED).exists();
    Ok(())
}

/// This is the first step of a removal, so a refusal changes nothing.
async fn begin_leaving(host: &Host, node: &str) -> anyhow::Result<()> {
    let stranded = stranded_jobs(host, node)?;
    if !stranded.is_empty() {
        bail!(stranded.join("; "));
    }
    ha_rules::leave(host, node).await
}

async fn check(host: &Host, programs: &Programs, findings: &mut Findings) -> anyhow::Result<()> {
    if let Some(why) = obstacles::pending_network(host) {
        bail!(why);
    }
    if !query::own_daemons(host).is_empty() {
        findings.ceph_objection = query::check_stop(host).await.err().map(|it| it.to_string());
    }
    let files = [
        host.node_files.read_references(ReferenceKind::BackupJob)?.unwrap_or_default(),
        host.node_files.read_settings(SettingKind::CronBackupJob)?,
    ];
    let is_job = |line: &str| !line.starts_with('#') && line.contains("vzdump");
    if files.iter().any(|file| String::from_utf8_lossy(file).lines().any(is_job)) {
        let jobs =
            programs.output("pvesh", &["get", "/cluster/backup", "--output-format", "json"])?;
        let now = host.clock.time().to_zoned(TimeZone::system());
        let jobs: Vec<Value> = serde_json::from_str(&jobs)?;
        let next = next_backup(&jobs, &host.machine.hostname(), &now);
        let is_due = |next: &i64| next - now.timestamp().as_second() <= DUE_WITHIN_SECS;
        findings.backup_due_seconds = next.filter(is_due);
    }
    Ok(())
}

/// When the next of these jobs starts on a node.
fn next_backup(jobs: &[Value], node: &str, now: &Zoned) -> Option<i64> {
    let is_off =
        |job: &&Value| matches!(job["enabled"].to_string().trim_matches('"'), "0" | "false");
    let own =
        jobs.iter().filter(|job| !is_off(job) && job["node"].as_str().is_none_or(|it| it == node));
    own.filter_map(|job| job["next-run"].as_i64().or_else(|| next_cron_start(job, now))).min()
}

/// Proxmox VE computes no next run for a job in vzdump.cron, which has a time and days of the week.
fn next_cron_start(job: &Value, now: &Zoned) -> Option<i64> {
    let time = Time::strptime("%H:%M", job["starttime"].as_str()?).ok()?;
    let mut start = now.with().time(time).build().ok()?;
    if start < *now {
        start = start.tomorrow().ok()?;
    }
    let day = start.strftime("%a").to_string().to_lowercase();
    let runs_that_day = job["dow"].as_str().is_none_or(|days| days.contains(&day));
    runs_that_day.then(|| start.timestamp().as_second())
}

fn handle_guest(host: &Host, order: &Order, programs: &Programs) -> anyhow::Result<()> {
    let id = *order.guests.first().context("it has no guest")?;
    let guest = guest::find(host, id)?.context("the guest no longer exists")?;
    let program = if guest.is_container { "pct" } else { "qm" };
    // A lock from before this order may have any cause.
    if let Some(lock) = guest.config.lock().filter(|lock| *lock != "suspended") {
        bail!(Locked(format!(
            "the guest has the lock `{lock}`; if no task needs it, run `{program} unlock {id}` on {}",
            guest.node
        )));
    }
    let target = order.target.as_deref().map(str::parse::<NodeName>).transpose()?;
    let id_text = id.to_string();
    let mut words = match &target {
        None => vec!["start", &id_text],
        Some(node) if guest.is_container => {
            vec!["migrate", &id_text, node.as_str(), "--restart", "1"]
        }
        Some(node) => vec!["migrate", &id_text, node.as_str(), "--online", "1"],
    };
    if order.action == Action::MigrateWithDisks && !guest.is_container {
        words.extend(["--with-local-disks", "1"]);
    }
    programs.run(program, &words)?;
    if target.is_some() { await_departure(host, id, &guest.node) } else { Ok(()) }
}

/// For a guest under HA, `qm migrate` only asks HA, which reports no failure to it.
fn await_departure(host: &Host, id: u32, node: &str) -> anyhow::Result<()> {
    let began = Instant::now();
    let mut worked_at = began;
    while host.node_files.guests()?.get(&id).is_some_and(|owner| owner == node) {
        if host.guests.runs_task_for(id) {
            worked_at = Instant::now();
        }
        ensure!(
            worked_at.elapsed() < HA_BEGINS_WITHIN && began.elapsed() < LONGEST_TASK,
            "HA has not moved the guest; run `ha-manager status`"
        );
        thread::sleep(Duration::from_millis(200));
    }
    Ok(())
}

/// A guest that was locked before its order began.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Locked(String);

/// Leaves the guest of a migration running on one node. Its task may have outlasted `qm`, and succeed.
fn after_failure(host: &Host, order: &Order, error: anyhow::Error) -> anyhow::Result<()> {
    let migration = order.guests.first().zip(order.target.as_deref());
    let Some((&id, target)) = migration.filter(|_| !error.is::<Locked>()) else {
        return Err(error);
    };
    let began = Instant::now();
    while host.guests.runs_task_for(id) {
        ensure!(began.elapsed() < LONGEST_TASK, "{error:#}; its task is still running");
        thread::sleep(Duration::from_millis(200));
    }
    match recovery::after_migration(host, id, target) {
        Ok(Some(state)) => bail!("{error:#}; the guest was unlocked, and {state}"),
        Ok(None) if guest::find(host, id)?.is_some_and(|it| it.node == target) => Ok(()),
        Ok(None) => Err(error),
        Err(failure) => bail!(
            "{error:#}; the guest may be frozen ({failure}), so run `qm unlock {id}` and `qm resume \
             {id}` on the node that has its configuration"
        ),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_an_enabled_job_of_this_node_or_of_all_nodes_is_due() {
        let jobs = [
            json!({"enabled": 0, "next-run": 1}),
            json!({"enabled": 1, "node": "n2", "next-run": 2}),
            json!({"node": "n1", "next-run": 4}),
            json!({"enabled": 1, "next-run": 3}),
        ];
        let next = ["n1", "n2"].map(|node| next_backup(&jobs, node, &a_thursday()));
        assert_eq!(next, [Some(3), Some(2)]);
    }

    #[test]
    fn a_job_in_vzdump_cron_is_due_at_its_time_on_its_days() {
        let next = |job: Value| next_backup(&[job], "n1", &a_thursday());
        assert_eq!(next(json!({"starttime": "00:10", "dow": "mon,thu"})), Some(600));
        assert_eq!(next(json!({"starttime": "00:10", "dow": "fri"})), None);
    }

    fn a_thursday() -> Zoned {
        jiff::Timestamp::UNIX_EPOCH.to_zoned(TimeZone::UTC)
    }
}
