//! `kubectl pvecm export` and `kubectl pvecm edit`: the spec as a file.

use std::io::Write as _;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, ensure};
use pvecm_core::ids::text::shell;
use pvecm_crds::spec::file::states_pause;
use pvecm_crds::yaml;

use crate::commands::cluster_arg::ClusterArg;
use crate::connection::Connection;
use crate::dialogue::editor::{Editor, exported};
use crate::dialogue::flags::{ApplyFlags, Style};
use crate::dialogue::preview::has_foreign_pause;
use crate::exit::{Verdict, settle};
use crate::input::{Input, Manifests};
use crate::output;
use crate::source::live;

/// The arguments of a command that needs nothing but the cluster.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    pub(super) cluster: ClusterArg,
    #[command(flatten)]
    pub(super) apply: ApplyFlags,
}

pub async fn export(name: Option<&str>, connection: &Connection) -> anyhow::Result<Verdict> {
    let Editor { client, namespace, name } = Editor::open(connection, name).await?;
    let cluster = live::cluster(&client, &namespace, &name).await?;
    output::print_bytes(yaml::write(&exported(&cluster))?.as_bytes()).map(|()| Verdict::Fine)
}

/// The file is kept unless it was applied or is unchanged, so that no edit is lost.
pub async fn edit(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let editor = Editor::open(connection, args.cluster.name()).await?;
    let before = editor.snapshot().await?.cluster;
    let text = yaml::write(&exported(&before))?;
    let mut file =
        tempfile::Builder::new().prefix(&format!("{}-", editor.name)).suffix(".yaml").tempfile()?;
    file.write_all(text.as_bytes())?;
    let path = file.into_temp_path();
    run_editor(&path)?;
    // The editor may have replaced the file.
    if std::fs::read(&path)? == text.as_bytes() {
        return output::say("the spec is unchanged").map(|()| Verdict::Fine);
    }
    let result = async {
        let manifests = Manifests::read(&Input::File(path.to_path_buf()))?;
        let edited = manifests.cluster(Some(&editor.name))?;
        let keeps_pause = !states_pause(&edited.json) && !has_foreign_pause(&before);
        editor
            .propose(&args.apply.styled(Style::File), |spec, now| {
                ensure!(
                    now.cluster.spec == before.spec,
                    "the spec has changed while the editor was open"
                );
                spec.clone_from(&edited.value.spec);
                if keeps_pause {
                    spec.rollout.paused = before.spec.rollout.paused;
                }
                Ok(())
            })
            .await
    };
    let result = settle(Box::pin(result).await);
    if args.apply.dry_run || !matches!(result, Ok(Verdict::Fine)) {
        output::note(format!(
            "your edit is kept; apply it with `kubectl pvecm apply -f {}`",
            shell::word(&path.keep()?.to_string_lossy())
        ));
    }
    result
}

/// Like Git, this lets the shell split the variable, which may have arguments.
fn run_editor(path: &Path) -> anyhow::Result<()> {
    let variable = |name| std::env::var(name).ok().filter(|it| !it.is_empty());
    let editor =
        variable("VISUAL").or_else(|| variable("EDITOR")).unwrap_or_else(|| "editor".to_owned());
    let status =
        Command::new("sh").args(["-c", &format!("{editor} \"$1\""), "sh"]).arg(path).status();
    ensure!(
        status.context("cannot start the editor")?.success(),
        "`{editor}` failed, and nothing was changed; set EDITOR to another editor"
    );
    Ok(())
}
