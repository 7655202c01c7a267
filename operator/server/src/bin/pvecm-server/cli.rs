//! The command line.

use std::io::Write as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;
use std::{fs, io};

use anyhow::{Result, ensure};
use clap::builder::NonEmptyStringValueParser;
use clap::{Parser, Subcommand};
use jiff::Timestamp;
use pvecm_server::{Component, kubeconfig};

use crate::{
    backup, forward, init, installation, logins, manifests, page, restore, services, status,
};

/// Manage the server on this machine.
///
/// The settings are in /etc/pvecm-server/config.yaml. `systemctl restart pvecm-server` applies
/// them and restarts all services.
#[derive(Debug, Parser)]
#[command(name = "pvecm-server", version)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create the settings, keys and certificates that are missing.
    ///
    /// The package runs this. Running it again is harmless, and checks the settings.
    #[command(after_help = "Example: pvecmctl server init")]
    Init {
        /// Also issue new certificates. Only for the unit, because running services keep the old
        /// ones and would no longer be restarted in time.
        #[arg(long, hide = true)]
        starting: bool,
    },
    /// Check the services, the certificates and the backups.
    ///
    /// The exit code is 0 if all is well, 1 if something is wrong, and 2 if the check cannot run.
    #[command(after_help = "Example: pvecmctl server status")]
    Status {
        /// Wait up to this long for all checks to pass.
        #[arg(long, value_name = "SECONDS", default_value_t = 0)]
        wait: u32,
    },
    /// Print a kubeconfig with full permissions for another machine.
    ///
    /// It is valid for a year, and cannot be revoked without replacing all keys.
    #[command(after_help = "Example: pvecmctl server kubeconfig --user anna")]
    Kubeconfig {
        /// The user name in the certificate.
        #[arg(long, default_value = "admin", value_parser = NonEmptyStringValueParser::new())]
        user: String,
    },
    /// Print a link that logs one browser in to the web page.
    #[command(after_help = "Example: pvecmctl login anna --read-only")]
    Login(logins::Args),
    /// List the logins of the web page, and all other bootstrap tokens.
    #[command(after_help = "Example: pvecmctl logins")]
    Logins,
    /// End logins of the web page at once.
    #[command(after_help = "Example: pvecmctl revoke anna")]
    Revoke {
        /// The ID of one login or bootstrap token, or a name for all of its logins.
        login: String,
    },
    /// Save the data, keys and settings in one file, and print its path.
    #[command(after_help = "Example: pvecmctl server backup")]
    Backup {
        /// A new file. Default: one in /var/backups/pvecm-server, where the oldest are deleted.
        file: Option<PathBuf>,
        /// Only if the newest backup has other clusters or hosts. For the units.
        #[arg(long, hide = true, conflicts_with = "file")]
        if_hosts_differ: bool,
    },
    /// Replace the data, keys and settings with those of a backup.
    #[command(after_help = "Example: pvecmctl server restore backup.tar.gz")]
    Restore {
        /// The backup.
        file: PathBuf,
        /// Do not ask for confirmation.
        #[arg(long)]
        yes: bool,
    },
    /// Renew the certificates and restart the server, if they expire within 90 days.
    ///
    /// A timer runs this daily. Every start of the server also renews them.
    #[command(after_help = "Example: pvecmctl server renew")]
    Renew,
    /// Run a component. For the units.
    #[command(hide = true)]
    Run { component: Component },
    /// Serve the web page. For the units.
    #[command(hide = true)]
    Page,
    /// Pass the connections to `listenAddress` on to the API server. For the units.
    #[command(hide = true)]
    Forward,
    /// Apply the operator's CRDs, roles and policies, and request its token. For the units.
    #[command(hide = true)]
    Apply,
}

impl Cli {
    pub fn run(self) -> Result<ExitCode> {
        // /proc/self belongs to the effective user.
        let is_root = fs::metadata("/proc/self")?.uid() == 0;
        ensure!(
            is_root
                || matches!(self.command, Command::Run { .. } | Command::Page | Command::Forward),
            "run this command as root"
        );
        match self.command {
            Command::Init { starting } => init::run(starting)?,
            Command::Status { wait } => return status::run(Duration::from_secs(wait.into())),
            Command::Kubeconfig { user } => print_kubeconfig(&user)?,
            Command::Login(args) => logins::create(&args)?,
            Command::Logins => logins::list()?,
            Command::Revoke { login } => logins::revoke(&login)?,
            Command::Page => match page::exec()? {},
            Command::Forward => forward::run()?,
            Command::Backup { if_hosts_differ: true, .. } => backup::run_if_hosts_differ()?,
            Command::Backup { file, .. } => println!("{}", backup::run(file)?.display()),
            Command::Restore { file, yes } => return restore::run(&file, yes),
            Command::Renew => renew()?,
            Command::Run { component } => match services::exec(component)? {},
            Command::Apply => manifests::apply()?,
        }
        Ok(ExitCode::SUCCESS)
    }
}

fn print_kubeconfig(user: &str) -> Result<()> {
    let config = installation::config()?;
    let portable =
        installation::pki().portable_kubeconfig(&config.url(), user, Timestamp::now())?;
    Ok(io::stdout().write_all(kubeconfig::to_yaml(portable, &config)?.as_bytes())?)
}

fn renew() -> Result<()> {
    let pki = installation::pki();
    if pki.needs_renewal(Timestamp::now()) {
        ensure!(
            services::state(services::SERVER)? == "active",
            "the server is not running; `systemctl start pvecm-server` renews the certificates"
        );
        // A restart with invalid settings would stop a working server.
        installation::config()?;
        services::systemctl("restart", &[services::SERVER])?;
    }
    println!("The certificates are valid until {}.", pki.expiry()?);
    Ok(())
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;
    use clap_mangen::Man;
    use pvecm_compat::advice::{Target, assert_advice_runs, assert_listed, assert_short_help};
    use pvecm_compat::reference;

    use super::*;

    #[test]
    fn the_server_keeps_its_commands_and_flags() {
        let present = pvecm_compat::names::command_line(Cli::command());
        pvecm_compat::assert_kept("server-command-line", present);
    }

    #[test]
    fn pvecmctl_has_the_servers_commands_and_runs_their_advice() {
        assert_listed(Target::Server, &Cli::command(), &[]);
        assert_short_help(&Cli::command(), &[]);
        assert!(assert_advice_runs(Target::Server, &Cli::command()) > 10);
    }

    /// The pages are committed, so that the package can be built without running its binary.
    #[test]
    fn man_pages_match_the_command_line() {
        let mut all = Cli::command().disable_help_subcommand(true);
        all.build();
        let commands = all.get_subcommands().filter(|command| !command.is_hide_set());
        for command in commands.chain([&all]) {
            let name = command.get_bin_name().unwrap_or("pvecm-server").replace(' ', "-");
            let mut page = Vec::new();
            let man = Man::new(command.clone()).title(&name).section("8").source("pvecm-operator");
            man.render(&mut page).unwrap();
            pvecm_compat::assert_generated(&format!("operator/server/debian/man8/{name}.8"), &page);
        }
    }

    #[test]
    fn the_reference_matches_the_command_line() {
        let opening = "# Commands for the server\n\nType `pvecmctl` before each of these \
                       [commands](plugin.md). They run on the [server](../server.md).";
        reference::assert_page("server-commands.md", opening, Target::Server, Cli::command());
    }
}
