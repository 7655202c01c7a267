//! `pvecm-agent host-edits`: the host's consent to edits of its addresses and name, and the commands
//! of the two units that carry them out.

use anyhow::{Context as _, ensure};

use crate::adapters::{ALLOWS_EDITS, stop_edit_timer};
use crate::host::host_edit::{step, write};
use crate::kinds::rename;
use crate::ports::Host;

/// The guests cannot start without quorum either, and wait for it without a limit.
const A_YEAR_MS: u64 = 365 * 24 * 3_600_000;

/// The subcommands of `host-edits`.
#[derive(Debug, Clone, Copy, clap::Subcommand)]
pub enum Command {
    /// Let approved changes edit this host's addresses, gateway and name.
    #[command(after_help = "Example: pvecmctl host-edits allow")]
    Allow,
    /// Refuse such changes, as a new host does.
    #[command(after_help = "Example: pvecmctl host-edits deny")]
    Deny,
    /// Make, keep or take back the requested edit.
    #[command(hide = true)]
    Step,
    /// Move the guests of an interrupted rename.
    #[command(hide = true)]
    FinishRename,
}

impl Command {
    /// Runs the subcommand.
    pub async fn run(self) -> anyhow::Result<()> {
        ensure!(nix::unistd::geteuid().is_root(), "run this command as root");
        let host = &Host::real()?;
        match self {
            Self::Allow => {
                write(host, ALLOWS_EDITS, "`pvecm-agent host-edits deny` removes this file.\n")?;
                println!("changes may edit this host's addresses, gateway and name");
            }
            Self::Deny => {
                write(host, ALLOWS_EDITS, "")?;
                println!("this host refuses edits of its addresses, gateway and name");
            }
            Self::Step if step(host)? => {}
            Self::Step => stop_edit_timer()?,
            Self::FinishRename => {
                if let Some([from, _]) =
                    rename::pending(host)?.filter(|[_, to]| to.as_str() == host.machine.hostname())
                {
                    rename::take_over(host, &from, A_YEAR_MS)
                        .await
                        .with_context(|| format!("cannot move the guests of {from}"))?;
                }
            }
        }
        Ok(())
    }
}
