//! Takes a leaving node out of HA's rules and groups, and puts it back if it stays after all.
//!
//! The rules would bring its guests back, so they are edited before the migrations, which may still fail.

use std::collections::BTreeMap;

use pvecm_core::pve::chores::{self, HA_PLACEMENT};
use pvecm_core::pve::latin1;

use super::remove::{LOCK_WITHIN_MS, do_chores, edit_references};
use crate::host::small_file;
use crate::ports::{DiskFile, Host};

/// The earlier texts by the names of their files.
type Saved = BTreeMap<String, String>;

fn saved(host: &Host) -> std::io::Result<Option<Saved>> {
    small_file::read_json(host, DiskFile::HaRules).or_fail()
}

/// Whether [`restore`] has work to do.
pub fn are_saved(host: &Host) -> bool {
    !matches!(saved(host), Ok(None))
}

/// A repeated attempt keeps the texts from before the first one.
pub async fn leave(host: &Host, node: &str) -> anyhow::Result<()> {
    if saved(host)?.is_none() {
        let mut texts = Saved::new();
        for kind in HA_PLACEMENT {
            let bytes = host.node_files.read_references(kind)?.unwrap_or_default();
            texts.insert(kind.file().to_owned(), latin1::decode(&bytes));
        }
        host.disk.replace(DiskFile::HaRules, &serde_json::to_vec(&texts)?)?;
    }
    do_chores(host, node, &HA_PLACEMENT).await
}

/// Does nothing unless [`leave`] has run since the last [`forget`].
pub async fn restore(host: &Host) -> anyhow::Result<()> {
    let Some(texts) = saved(host)? else { return Ok(()) };
    let node = host.machine.hostname();
    for kind in HA_PLACEMENT {
        let Some(before) = texts.get(kind.file()) else { continue };
        let undo = |text: &str| Ok(chores::undo(kind, text, &node, before));
        edit_references(host, kind, LOCK_WITHIN_MS, undo).await?;
    }
    Ok(forget(host)?)
}

pub fn forget(host: &Host) -> std::io::Result<()> {
    host.disk.remove(DiskFile::HaRules)
}
