//! `files restore --entry`: one entry of a file goes back, and the others keep their later edits.

use anyhow::{bail, ensure};
use pvecm_core::ids::text::shell;
use pvecm_core::pve::history::entries::{self, RESTORABLE, is_named, is_secret_of_storage};
use pvecm_core::pve::history::paths::Item;

use super::moment::Point;
use super::past::{Cut, Doubt};
use super::selection::Selection;
use super::target::Target;
use crate::history::restoration::Edit;
use crate::history::store::{Kind, Store, Version};
use crate::ports::Content;

/// Proxmox VE deletes a storage's secrets, or disables a user, at most this long before it removes the entry.
const ONE_REMOVAL_SECS: i64 = 10;

/// What the restore of an entry does.
pub(super) struct EntryEdits {
    /// The file of the entry.
    pub item: Item,
    pub edits: Vec<Edit>,
    pub doubt: Option<Doubt>,
    /// What does not return, and why.
    pub left: Vec<String>,
    pub undo_flags: String,
}

/// `deletes` allows the removal of an entry that did not exist then.
pub(super) fn edits(
    selection: &Selection<'_>,
    point: Point,
    typed: &str,
    deletes: bool,
) -> anyhow::Result<EntryEdits> {
    let Selection { target, versions, .. } = selection;
    let store = selection.index.store;
    let path = match target {
        Target::Path(path) if RESTORABLE.contains(&path.as_str()) => path,
        _ => bail!("--entry needs one of the files {}, and not {target}", RESTORABLE.join(", ")),
    };
    let cut = match selection.cut(point)?.filter(|_| point != Point::Default) {
        Some(cut) => cut,
        None => Cut::Before(last_change(selection, path, typed)?),
    };
    let then = cut.version(versions);
    let mut found = EntryEdits {
        item: Item::File(path.clone()),
        edits: Vec::new(),
        doubt: selection.doubt(cut, versions, then.map(|version| version.id))?,
        left: Vec::new(),
        undo_flags: String::new(),
    };
    if found.doubt.is_some() {
        return Ok(found);
    }
    let earlier = store.content(then)?.into_bytes();
    let present = store.content(versions.last())?.into_bytes();
    let entry = match entries::named(path, &[&earlier, &present], typed).as_slice() {
        [entry] => entry.clone(),
        [] => bail!(
            "{target} has no entry {typed}, and had none then; see `{}`",
            target.command("log")
        ),
        several => bail!("{typed} names several entries; give one of {}", several.join(", ")),
    };
    let [has_existed, exists] =
        [&earlier, &present].map(|file| !entries::named(path, &[file], typed).is_empty());
    if !has_existed && !deletes {
        found.left.push(format!("{entry} did not exist then; --delete removes it"));
        return Ok(found);
    }
    if let Some(then) = then.filter(|_| path == "storage.cfg" && !exists) {
        found.edits = secrets(store, &entry, then)?;
    }
    let restored = entries::restore(path, &present, &earlier, &entry);
    found.edits.extend(store.edit(path, Content::File(restored.bytes))?);
    found.left = restored.left;
    let name = shell::word(typed);
    found.undo_flags = format!(" --entry {name}{}", if exists { "" } else { " --delete" });
    Ok(found)
}

/// The version that has last changed an entry.
fn last_change(selection: &Selection<'_>, path: &str, typed: &str) -> anyhow::Result<i64> {
    let Selection { target, versions, .. } = selection;
    let store = selection.index.store;
    for pair in versions.windows(2).rev() {
        let [old, new] = [store.content(pair.first())?, store.content(pair.last())?];
        let [old, new] = [old, new].map(Content::into_bytes);
        if entries::changed(path, &old, &new).iter().any(|entry| is_named(entry, typed)) {
            let is_one_removal = pair[1].writing.time_secs - pair[0].writing.time_secs
                <= ONE_REMOVAL_SECS
                && entries::is_disabled_user(&old, typed)
                && entries::named(path, &[&new], typed).is_empty();
            if is_one_removal && has_disabled(store, versions, &pair[0], typed)? {
                return Ok(pair[0].id);
            }
            ensure!(
                pair[1].batch > store.state()?.joined_batch,
                "{typed} has not changed since this node joined its cluster; another node may have \
                 earlier versions"
            );
            return Ok(pair[1].id);
        }
    }
    bail!(
        "this node's history has no change of {typed} in {target}; `{}` names the entries that have changed",
        target.command("log")
    )
}

/// Whether a version in which this user is disabled follows one in which the user is enabled.
fn has_disabled(
    store: &Store,
    versions: &[Version],
    version: &Version,
    typed: &str,
) -> anyhow::Result<bool> {
    let before = store.content(versions.iter().rfind(|it| it.id < version.id))?.into_bytes();
    let has_existed = !entries::named(&version.path, &[&before], typed).is_empty();
    Ok(has_existed && !entries::is_disabled_user(&before, typed))
}

/// Brings back the password and the keys that a storage had at a version of storage.cfg. Without its
/// key, no backup on Proxmox Backup Server can be read.
fn secrets(store: &Store, entry: &str, then: &Version) -> rusqlite::Result<Vec<Edit>> {
    let until = then.replaced_secs.unwrap_or(i64::MAX);
    let mut versions = store.below("priv")?;
    versions.retain(|it| {
        it.kind == Kind::File
            && is_secret_of_storage(&it.path, entry)
            && it.writing.time_secs <= until
            && it.replaced_secs.is_some_and(|secs| secs + ONE_REMOVAL_SECS >= until)
    });
    let mut edits: Vec<Edit> = Vec::new();
    for version in versions.iter().rev() {
        if edits.iter().all(|edit| edit.path != version.path) {
            let edit = store.edit(&version.path, store.content(Some(version))?)?;
            edits.extend(edit.filter(|edit| edit.current == Content::Absent));
        }
    }
    Ok(edits)
}
