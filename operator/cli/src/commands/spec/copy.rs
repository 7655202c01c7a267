//! `kubectl pvecm copy enable|disable|sheet`. The agent has the commands that read or write a copy.

use std::path::{Path, PathBuf};
use std::time::Duration;

use age::secrecy::ExposeSecret as _;
use age::x25519::Identity;
use anyhow::{Context as _, bail, ensure};
use pvecm_core::ids::text::decode;
use pvecm_core::pve::outside_copy::sheet::{Sheet, key_name, owner_lines};
use pvecm_crds::PveCluster;
use pvecm_crds::outside_copy::{KnownCopy, OutsideCopy};
use pvecmctl::sheet_file;

use crate::commands::cluster_arg::ClusterArg;
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::Style;
use crate::dialogue::ownership::foreign_managers;
use crate::dialogue::wait;
use crate::exit::{Verdict, refuse};
use crate::input::Input;
use crate::output::{self, command_line, interruption};
use crate::source::copy_reports::CopyReports;
use crate::source::live::ClusterSnapshot;

/// An agent gives a share that hangs 45 s.
const FIRST_COPY_WITHIN: Duration = Duration::from_secs(90);
/// Each agent reads the key every ten seconds.
const REPORTED_WITHIN: Duration = Duration::from_secs(25);

/// The `copy` commands.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Write encrypted copies to a storage from now on, and write the recovery sheet.
    Enable(Enable),
    /// Stop writing copies. The existing ones and the key stay.
    Disable(ClusterArg),
    /// Make a recovery sheet from your own key file of `age`.
    Sheet(OwnKey),
}

/// The arguments of `copy enable`.
#[derive(Debug, clap::Args)]
pub struct Enable {
    /// The ID of a storage that has a directory, such as an NFS share.
    storage: String,
    #[command(flatten)]
    cluster: ClusterArg,
    /// Keep the last copy of this many days [default: 30].
    #[arg(long, value_name = "DAYS")]
    keep_daily: Option<i32>,
    /// Replace a sheet that was lost or has leaked. The earlier copies need the earlier sheet.
    #[arg(long)]
    new_key: bool,
    /// Write a new sheet to this new file, or print it with `-` [default: ~/pvecm-sheet-KEY.txt].
    #[arg(long = "sheet", value_name = "FILE")]
    output: Option<PathBuf>,
}

/// The arguments of `copy sheet`.
#[derive(Debug, clap::Args)]
pub struct OwnKey {
    #[command(flatten)]
    cluster: ClusterArg,
    /// The file from `age-keygen`. Without it, print the two lines that make that file a sheet.
    #[arg(long, value_name = "FILE")]
    key: Option<Input>,
    /// Write the sheet to this new file, or print it with `-` [default: ~/pvecm-sheet-KEY.txt].
    #[arg(long = "sheet", value_name = "FILE", requires = "key")]
    output: Option<PathBuf>,
}

impl Command {
    pub async fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        let open = async |cluster: &ClusterArg| Editor::open(connection, cluster.name()).await;
        match &self {
            Self::Enable(enable) => Box::pin(enable.run(&open(&enable.cluster).await?)).await?,
            Self::Disable(cluster) => Box::pin(disable(&open(cluster).await?)).await?,
            Self::Sheet(own_key) => Box::pin(own_key.run(connection)).await?,
        }
        Ok(Verdict::Fine)
    }
}

impl Enable {
    async fn run(&self, editor: &Editor) -> anyhow::Result<()> {
        let snapshot = editor.snapshot().await?;
        let cluster = &snapshot.cluster;
        let on_nodes = match &cluster.spec.outside_copy {
            None if !self.new_key => kept_by_nodes(editor).await?,
            _ => CopyReports::of(&snapshot).agreed().ok().flatten().cloned(),
        };
        let before = cluster.spec.outside_copy.clone().or_else(|| on_nodes.as_ref().map(in_spec));
        // A sheet is written after the first copy. So a key without a signer has none, unless it is
        // the user's own.
        let is_wanted = cluster.spec.outside_copy.as_ref().is_some_and(|copy| !copy.is_ended());
        let has_sheet = is_wanted || on_nodes.is_some_and(|known| known.signer.is_some());
        let known = before.as_ref().filter(|_| has_sheet).map(OutsideCopy::on_nodes);
        let (copy, key) = self.settings(cluster, known)?;
        if key.is_some() {
            sheet_file::check_new(self.output.as_deref())?;
            let again = command_line::typed().replace(" --new-key", "");
            interruption::leaves(format!(
                "no sheet was written, so new copies cannot be opened; run `{again} --new-key`"
            ));
        }
        store(editor, Style::Command, copy.clone()).await?;
        output::note(format!("waiting for the first copy on {}", copy.storage));
        let written = match wait_for_copy(editor, &copy).await {
            Ok(written) => written,
            Err(error) => {
                // Without settings in the spec, the nodes would go on with those that have failed.
                if cluster.spec.outside_copy.as_ref() != Some(&copy) {
                    let taken_back =
                        store(editor, Style::Undo, before.unwrap_or_else(|| ended(copy)));
                    taken_back.await.context("no sheet was written; run `kubectl pvecm undo`")?;
                }
                refuse!("the settings are unchanged: {error:#}");
            }
        };
        let about_sheet = match key {
            None => sheet_file::keep(&copy.recipient),
            Some(key) => written
                .write_sheet(&key, self.output.as_deref())
                .context("new copies cannot be opened; repeat the command with --new-key")?,
        };
        output::note(format!(
            "The outside copy on {} is enabled. A change reaches it within five minutes, or at once with \
             `pvecmctl copy write` on {}.",
            copy.storage, written.node
        ));
        about_sheet.lines().for_each(output::note);
        Ok(())
    }

    /// The new settings, and their private key if that is new.
    fn settings(
        &self,
        cluster: &PveCluster,
        known: Option<OutsideCopy>,
    ) -> anyhow::Result<(OutsideCopy, Option<Identity>)> {
        let key = (self.new_key || known.is_none()).then(Identity::generate);
        let mut copy = known.unwrap_or_default();
        copy.storage.clone_from(&self.storage);
        copy.keep_daily = self.keep_daily.or(copy.keep_daily);
        if let Some(key) = &key {
            // The usual refusal prints the edit, whose private key would be lost.
            if let Some(manager) = foreign_managers(cluster).first() {
                refuse!(
                    "not applied: {manager} manages the spec; run `age-keygen -o key.txt`, and commit \
                     its public key as `spec.outsideCopy.recipient`"
                );
            }
            copy.recipient = key.to_public().to_string();
        }
        Ok((copy, key))
    }
}

fn ended(mut copy: OutsideCopy) -> OutsideCopy {
    copy.enabled = Some(false);
    copy
}

fn in_spec(known: &KnownCopy) -> OutsideCopy {
    if known.is_enabled { known.settings.clone() } else { ended(known.settings.clone()) }
}

/// The last settings, which the nodes keep while the spec has none.
async fn kept_by_nodes(editor: &Editor) -> anyhow::Result<Option<KnownCopy>> {
    let is_settled = |snapshot: &ClusterSnapshot| CopyReports::of(snapshot).agreed().is_ok();
    let snapshot =
        wait::until("the agents' reports", REPORTED_WITHIN, || editor.snapshot(), is_settled)
            .await?;
    let reports = CopyReports::of(&snapshot);
    let known =
        reports.agreed().context("cannot keep the key; to make a new one, add --new-key")?;
    if let Some((node, _)) = reports.attempts().find(|_| known.is_none()) {
        refuse!(
            "{node} writes copies with a key of its own; run `kubectl pvecm host upgrade` to keep it, or add --new-key"
        );
    }
    Ok(known.cloned())
}

impl OwnKey {
    async fn run(&self, connection: &Connection) -> anyhow::Result<()> {
        let key_file = self.key.as_ref().map(Input::bytes).transpose()?;
        let editor = &Editor::open(connection, self.cluster.name()).await?;
        let copy = editor.cluster().await?.spec.outside_copy;
        let copy = copy.context("the spec has no `outsideCopy`")?.on_nodes();
        let key = key_file.map(|bytes| find_key(&bytes, &copy)).transpose()?;
        sheet_file::check_new(self.output.as_deref())?;
        let written = wait_for_copy(editor, &copy).await?;
        let Some(key) = key else {
            return output::print_bytes(owner_lines(&written.cluster, &written.signer).as_bytes());
        };
        written.write_sheet(&key, self.output.as_deref())?.lines().for_each(output::note);
        Ok(())
    }
}

fn find_key(file: &[u8], copy: &OutsideCopy) -> anyhow::Result<Identity> {
    let text = decode(file);
    let mut keys = text.lines().filter_map(|line| line.trim().parse::<Identity>().ok());
    keys.find(|key| key.to_public().to_string() == copy.recipient).with_context(|| {
        format!(
            "the file of --key has no private key for `spec.outsideCopy.recipient`, {}",
            copy.recipient
        )
    })
}

async fn disable(editor: &Editor) -> anyhow::Result<()> {
    let known = match editor.cluster().await?.spec.outside_copy {
        Some(copy) => Some(copy),
        None => kept_by_nodes(editor).await?.map(|known| known.settings),
    };
    if let Some(copy) = known {
        store(editor, Style::Command, ended(copy)).await?;
    }
    output::say(format!(
        "{} writes no further copy. The existing ones and the key stay.",
        editor.name
    ))
}

/// Prints nothing, because standard output may be the sheet.
async fn store(editor: &Editor, style: Style, copy: OutsideCopy) -> anyhow::Result<()> {
    let snapshot = editor.snapshot().await?;
    let stored = editor.store_as(style, &snapshot, |spec| {
        spec.outside_copy = Some(copy);
        Ok(())
    });
    output::briefly(true, Box::pin(stored)).await
}

/// What a sheet says about a copy that was written.
struct Written {
    node: String,
    cluster: String,
    copy: OutsideCopy,
    signer: String,
    source: String,
}

impl Written {
    fn write_sheet(&self, key: &Identity, file: Option<&Path>) -> anyhow::Result<String> {
        let private_key = key.to_string();
        let sheet = Sheet {
            cluster: &self.cluster,
            recipient: &self.copy.recipient,
            private_key: private_key.expose_secret(),
            signer: &self.signer,
            storage: &self.copy.storage,
            source: &self.source,
        };
        sheet_file::write(&sheet, file)
    }
}

async fn wait_for_copy(editor: &Editor, copy: &OutsideCopy) -> anyhow::Result<Written> {
    let has_tried =
        |snapshot: &ClusterSnapshot| CopyReports::of(snapshot).attempt_for(copy).is_some();
    let snapshot =
        wait::until("the first copy", FIRST_COPY_WITHIN, || editor.snapshot(), has_tried).await?;
    let Some((node, attempt)) = CopyReports::of(&snapshot).attempt_for(copy) else {
        bail!("no node has tried to write a copy; run `kubectl pvecm check`");
    };
    if let Some(failure) = &attempt.failure {
        bail!("{node} cannot write the copy: {failure}");
    }
    let signer = attempt.signer.clone().with_context(|| format!("{node} reports no signer"))?;

    // A stolen token lets its thief report a signer, but only for one node.
    let is_same = |known: &KnownCopy| {
        known.settings.recipient == copy.recipient && known.signer.as_ref() == Some(&signer)
    };
    let is_confirmed = |snapshot: &ClusterSnapshot| {
        // Until the spec has taken over, a node may write with earlier settings.
        let is_final = |known: &KnownCopy| is_same(known) && !known.is_without_spec;
        CopyReports::of(snapshot).agreed().is_ok_and(|known| known.is_none_or(is_final))
    };
    let snapshot =
        wait::until("the agents' reports", REPORTED_WITHIN, || editor.snapshot(), is_confirmed)
            .await?;
    let known = CopyReports::of(&snapshot).agreed()?;
    ensure!(
        known.is_none_or(is_same),
        "the nodes do not confirm the signer that {node} reports for the key {}; run `kubectl pvecm check`",
        key_name(&copy.recipient)
    );
    let source = known.and_then(|known| known.source.clone()).unwrap_or_default();
    Ok(Written {
        node: node.to_owned(),
        cluster: snapshot.cluster.effective_name(),
        copy: copy.clone(),
        signer,
        source,
    })
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, FromArgMatches as _};
    use serde_json::json;

    use super::*;

    fn enable(line: &str, known: Option<&OutsideCopy>) -> (OutsideCopy, Option<Identity>) {
        let object = json!({"metadata": {}, "spec": {"nodes": [{"name": "n1"}]}});
        let cluster: PveCluster = serde_json::from_value(object).unwrap();
        let matches =
            Enable::augment_args(clap::Command::new("enable")).get_matches_from(line.split(' '));
        Enable::from_arg_matches(&matches).unwrap().settings(&cluster, known.cloned()).unwrap()
    }

    #[test]
    fn a_sheet_stays_valid_until_a_new_key_is_requested() {
        let (first, key) = enable("enable nas --keep-daily 7", None);
        assert_eq!(key.unwrap().to_public().to_string(), first.recipient);
        let (moved, key) = enable("enable usb", Some(&first));
        assert!(key.is_none() && moved.recipient == first.recipient && moved.keep_daily == Some(7));
        let (renewed, key) = enable("enable nas --new-key", Some(&first));
        assert!(key.is_some() && renewed.recipient != first.recipient);
    }
}
