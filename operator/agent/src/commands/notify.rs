//! `pvecm-agent notify test`, for a host without a server.

use anyhow::{Context as _, ensure};

use crate::ports::{Host, Notification, Source};

/// The subcommands of `notify`.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Send a test notification from this host.
    #[command(after_help = "Example: pvecmctl notify test")]
    Test,
}

impl Command {
    pub fn run(self) -> anyhow::Result<()> {
        let Self::Test = self;
        ensure!(nix::unistd::geteuid().is_root(), "run this command as root");
        let host = Host::real()?;
        let node = host.machine.hostname();
        let can_read_targets =
            host.ask(Source::Pmxcfs, |host| host.pmxcfs.mounted()).unwrap_or(false);
        let sent = host.notifier.notify(&Notification::test(&node, &node, can_read_targets));
        let channel = sent.with_context(|| format!("{node} cannot send"))?;
        ensure!(channel.has_recipient(), "the test notification has ended in {channel}");
        println!("{node} has handed a test notification to {channel}");
        Ok(())
    }
}
