//! `pvecm-agent host-files`: shows the saved files of the nodes, and restores those of this one.

mod leftovers;
mod mapping;
mod restore;
mod show;
#[cfg(test)]
mod tests;
mod transaction;
mod user;
mod verify;

use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use pvecm_core::ids::NodeName;

use self::restore::{Options, Restore};
use self::user::{Relay, Terminal, User};
use crate::host::saved_files::document::{Document, MAX_BYTES};
use crate::host::saved_files::store::{self, DIRECTORY, FORMER};
use crate::ports::Host;

/// The subcommands of `host-files`.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Print a node's saved files, network interfaces and packages.
    #[command(after_help = "Example: pvecmctl host-files show pve2")]
    Show {
        /// A node of the cluster [default: this one].
        node: Option<NodeName>,
        /// Print those that this node had before its reinstallation.
        #[arg(long, conflicts_with = "node")]
        former: bool,
    },
    /// Give this reinstalled host its network and other files back, after showing the difference.
    #[command(after_help = "Example: pvecmctl host-files restore --card eno1=nic0")]
    Restore {
        /// A copy of /var/lib/pvecm-agent/host-files/NODE.json from another node [default: this
        /// host's copy].
        #[arg(long, value_name = "FILE")]
        from: Option<PathBuf>,
        /// The answers that are given in advance.
        #[command(flatten)]
        options: Options,
        /// Send the output and the questions to the plugin's SSH session.
        #[arg(long, hide = true)]
        relay: bool,
    },
}

impl Command {
    /// Runs the subcommand.
    pub fn run(self) -> anyhow::Result<()> {
        ensure!(nix::unistd::geteuid().is_root(), "run this command as root");
        let host = &Host::real()?;
        match self {
            Self::Show { node, former } => {
                let path = if former { FORMER.into() } else { stored_path(host, node)? };
                let shown = Terminal.say(&show::everything(&parse(&read(&path)?)?));
                match shown {
                    // A pager or `head` has read enough.
                    Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
                    result => Ok(result?),
                }
            }
            Self::Restore { from, options, relay } => {
                let path = from.map_or_else(|| stored_path(host, None), Ok)?;
                restore(host, &read(&path)?, &options, if relay { &Relay } else { &Terminal })
            }
        }
    }
}

/// Offers its saved files to the first host of a cluster that is being rebuilt.
pub fn offer(saved: &[u8], is_agreed: bool) -> anyhow::Result<()> {
    let options = Options { yes: is_agreed, first: true, ..Options::default() };
    restore(&Host::real()?, saved, &options, &Terminal)
}

fn restore(host: &Host, saved: &[u8], options: &Options, user: &dyn User) -> anyhow::Result<()> {
    let saved = &parse(saved)?;
    let mut files = saved.restored_files();
    // The rollback can write only below /etc, and a link to elsewhere belongs to some daemon.
    files.retain(|path, _| !fs::canonicalize(path).is_ok_and(|it| !it.starts_with("/etc")));
    let login = std::env::var("SSH_CONNECTION").ok().and_then(|text| verify::Login::parse(&text));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build()?;
    runtime.block_on(Restore { host, saved, files, options, login, user }.run())
}

fn stored_path(host: &Host, node: Option<NodeName>) -> anyhow::Result<PathBuf> {
    let node = node.map_or_else(|| host.machine.hostname(), |node| node.to_string());
    let known: Vec<_> = store::nodes(host).iter().map(NodeName::to_string).collect();
    ensure!(
        known.contains(&node),
        "{DIRECTORY} has no files of {node}; it has those of: {}",
        if known.is_empty() { "no node".to_owned() } else { known.join(", ") }
    );
    Ok(store::path(&node).into())
}

fn read(path: &Path) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let read =
        File::open(path).and_then(|it| it.take(MAX_BYTES as u64 + 1).read_to_end(&mut bytes));
    read.with_context(|| format!("cannot read {}", path.display()))?;
    Ok(bytes)
}

fn parse(bytes: &[u8]) -> anyhow::Result<Document> {
    Document::parse(bytes).context("cannot use the saved files")
}
