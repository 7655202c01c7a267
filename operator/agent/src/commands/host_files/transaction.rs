//! Writes files as a host edit, which the unit rolls back unless this command confirms it (ADR 28).
//! Nothing is printed meanwhile, because a terminal behind the changing network may block.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail, ensure};
use ipnet::IpNet;

use super::verify::Trial;
use crate::host::host_edit::{self, REQUEST, State, write};
use crate::host::saved_files::document::Texts;
use crate::ports::{Host, Unit};

/// Covers the start of the network and the trial.
pub(super) const ROLLS_BACK_AFTER_SECS: u64 = 180;
const UNIT_FAILS: &str =
    "the unit for the rollback does not run; see `systemctl status pvecm-agent-host-edit`";

pub(super) enum Outcome {
    Committed { unconfirmed: Vec<IpNet> },
    RolledBack { why: String },
}

/// With a trial, the network restarts.
pub(super) async fn run(
    host: &Host,
    files: &Texts,
    modes: &BTreeMap<String, u32>,
    trial: Option<&Trial<'_>>,
) -> anyhow::Result<Outcome> {
    let request =
        host_edit::open(host, files.keys(), trial.is_some(), ROLLS_BACK_AFTER_SECS * 1000)?;
    let mut request =
        request.context("another edit of this host is open; try again in three minutes")?;
    let result = apply(host, files, modes, trial).await;
    request.verdict = Some(match &result {
        Ok(_) => State::Committed,
        Err(why) => State::Restored(format!("{why:#}")),
    });
    let state = host_edit::submit(host, &request).await?.context(UNIT_FAILS)?;
    write(host, REQUEST, "")?;
    match state {
        State::Committed => Ok(Outcome::Committed { unconfirmed: result? }),
        State::Restored(why) => {
            host.services.wait_for_network();
            Ok(Outcome::RolledBack { why })
        }
        State::Refused(why) | State::Failed(why) => bail!(why),
        State::Open => bail!(UNIT_FAILS),
    }
}

async fn apply(
    host: &Host,
    files: &Texts,
    modes: &BTreeMap<String, u32>,
    trial: Option<&Trial<'_>>,
) -> anyhow::Result<Vec<IpNet>> {
    // This arms the timer.
    host.services.start(Unit::HostEdit).await.context(UNIT_FAILS)?;
    let lock = host.settings.lock_interfaces().context("cannot lock /etc/network/interfaces")?;
    ensure!(host_edit::is_open(host)?, "the host stalled before the edit");
    files.iter().try_for_each(|(path, text)| write(host, path, text))?;
    for (path, mode) in modes.iter().filter(|(path, _)| files.contains_key(*path)) {
        // Whatever the saved mode is, only root may write.
        host.settings
            .set_mode(path, mode & 0o755)
            .with_context(|| format!("cannot set the mode of {path}"))?;
    }
    drop(lock);
    let Some(trial) = trial else { return Ok(Vec::new()) };
    host.services.restart_network()?;
    host.services.wait_for_network();
    trial.finish().await
}
