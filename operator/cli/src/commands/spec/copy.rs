//! `kubectl pvecm copy enable|disable|sheet`. The agent has the commands that read or write a copy.

use std::time::Duration;

use age::secrecy::ExposeSecret as _;
use age::x25519::Identity;
use anyhow::{Context as _, bail};
use pvecm_core::pve::outside_copy::sheet::Owner;
use pvecm_crds::PveCluster;
use pvecm_crds::outside_copy::{OutsideCopy, OutsideCopyStatus};

use crate::commands::cluster_arg::ClusterArg;
use crate::connection::Connection;
use crate::dialogue::editor::{Editor, edit_typed};
use crate::dialogue::ownership::foreign_managers;
use crate::dialogue::wait;
use crate::exit::{Verdict, refuse};
use crate::source::live::{ClusterSnapshot, is_connected};
use crate::{command_line, interruption, output};

/// An agent gives a share that hangs 45 s.
const FIRST_COPY_WITHIN: Duration = Duration::from_secs(90);

/// The `copy` commands.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Write encrypted copies to a storage from now on, and print the recovery sheet.
    Enable(Enable),
    /// Stop writing copies. The existing ones stay.
    Disable(ClusterArg),
    /// Print the two lines that turn your own key file of `age` into a recovery sheet.
    Sheet(ClusterArg),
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
}

impl Command {
    pub async fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        let (Self::Enable(Enable { cluster, .. }) | Self::Disable(cluster) | Self::Sheet(cluster)) =
            &self;
        let editor = Editor::open(connection, cluster.name()).await?;
        match &self {
            Self::Enable(enable) => Box::pin(enable.run(&editor)).await?,
            Self::Disable(_) => Box::pin(disable(&editor)).await?,
            Self::Sheet(_) => {
                let copy = editor.cluster().await?.spec.outside_copy;
                let copy = copy.context("the spec has no `outsideCopy`")?;
                output::print_bytes(wait_for_copy(&editor, &copy).await?.lines().as_bytes())?;
            }
        }
        Ok(Verdict::Fine)
    }
}

impl Enable {
    async fn run(&self, editor: &Editor) -> anyhow::Result<()> {
        let cluster = editor.cluster().await?;
        let (copy, key) = self.settings(&cluster)?;
        if key.is_some() {
            let again = command_line::typed().replace(" --new-key", "");
            interruption::leaves(format!(
                "no sheet was shown, so new copies cannot be opened; run `{again} --new-key`"
            ));
        }
        store(editor, Some(&copy)).await?;
        output::note(format!("waiting for the first copy on {}", copy.storage));
        let owner = match wait_for_copy(editor, &copy).await {
            Ok(owner) => owner,
            Err(error) => {
                let taken_back = store(editor, cluster.spec.outside_copy.as_ref()).await;
                taken_back.context("no sheet was shown; run `kubectl pvecm undo`")?;
                refuse!("the settings are unchanged: {error:#}");
            }
        };
        let Some(key) = key else {
            output::note("Your recovery sheet stays valid. If you have lost it, add --new-key.");
            return Ok(());
        };
        output::print_bytes(owner.sheet(key.to_string().expose_secret()).as_bytes())
    }

    /// The new settings, and their private key if that is new.
    fn settings(&self, cluster: &PveCluster) -> anyhow::Result<(OutsideCopy, Option<Identity>)> {
        let known = cluster.spec.outside_copy.clone();
        let key = (self.new_key || known.is_none()).then(Identity::generate);
        let mut copy = known.unwrap_or_default();
        (copy.storage, copy.keep_daily) =
            (self.storage.clone(), self.keep_daily.or(copy.keep_daily));
        if let Some(key) = &key {
            // The usual refusal prints the edit, whose private key would be lost.
            if let Some(manager) = foreign_managers(cluster).first() {
                refuse!(
                    "not applied: {manager} manages the spec; run `age-keygen -o sheet.txt`, and commit \
                     its public key as `spec.outsideCopy.recipient`"
                );
            }
            copy.recipient = key.to_public().to_string();
        }
        Ok((copy, key))
    }
}

async fn disable(editor: &Editor) -> anyhow::Result<()> {
    let snapshot = editor.snapshot().await?;
    if snapshot.cluster.spec.outside_copy.is_none()
        && let Some((node, _)) = attempts(&snapshot).next()
    {
        refuse!(
            "{node} writes copies by its own settings; run `/usr/bin/pvecm-agent copy disable` there"
        );
    }
    store(editor, None).await?;
    output::say(format!("{} writes no further copy. The existing ones stay.", editor.name))
}

/// Prints nothing, because standard output is the sheet.
async fn store(editor: &Editor, copy: Option<&OutsideCopy>) -> anyhow::Result<()> {
    let snapshot = editor.snapshot().await?;
    let stored = editor.store(&snapshot, |spec| {
        edit_typed(spec, |spec| {
            spec.outside_copy = copy.cloned();
            Ok(())
        })
    });
    output::briefly(true, Box::pin(stored)).await
}

fn attempts(snapshot: &ClusterSnapshot) -> impl Iterator<Item = (&str, &OutsideCopyStatus)> {
    let connected = snapshot.hosts.iter().filter(|(_, host)| is_connected(host));
    connected.filter_map(|(name, host)| {
        Some((name.as_str(), host.status.as_ref()?.health.as_ref()?.outside_copy.as_ref()?))
    })
}

async fn wait_for_copy(editor: &Editor, copy: &OutsideCopy) -> anyhow::Result<Owner> {
    let has_tried = |snapshot: &ClusterSnapshot| attempts(snapshot).any(|(_, it)| it.is_for(copy));
    let snapshot = wait::until(FIRST_COPY_WITHIN, || editor.snapshot(), has_tried).await?;
    let Some((node, attempt)) = attempts(&snapshot).find(|(_, it)| it.is_for(copy)) else {
        bail!("no node has tried to write a copy; run `kubectl pvecm check`");
    };
    if let Some(failure) = &attempt.failure {
        bail!("{node} cannot write the copy: {failure}");
    }
    let signer = attempt.signer.as_deref().with_context(|| format!("{node} reports no signer"))?;
    Ok(Owner::new(&snapshot.cluster.effective_name(), signer))
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, FromArgMatches as _};
    use serde_json::json;

    use super::*;

    fn enable(line: &str, cluster: &PveCluster) -> (OutsideCopy, Option<Identity>) {
        let matches =
            Enable::augment_args(clap::Command::new("enable")).get_matches_from(line.split(' '));
        Enable::from_arg_matches(&matches).unwrap().settings(cluster).unwrap()
    }

    #[test]
    fn a_sheet_stays_valid_until_a_new_key_is_requested() {
        let object = json!({"metadata": {}, "spec": {"nodes": [{"name": "n1"}]}});
        let mut cluster: PveCluster = serde_json::from_value(object).unwrap();
        let (first, key) = enable("enable nas --keep-daily 7", &cluster);
        assert_eq!(key.unwrap().to_public().to_string(), first.recipient);
        cluster.spec.outside_copy = Some(first.clone());
        let (moved, key) = enable("enable usb", &cluster);
        assert!(key.is_none() && moved.recipient == first.recipient && moved.keep_daily == Some(7));
        let (renewed, key) = enable("enable nas --new-key", &cluster);
        assert!(key.is_some() && renewed.recipient != first.recipient);
    }
}
