//! The dialogue of a restore: the cards, the difference, the question and the result.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail, ensure};
use pvecm_core::net::host_files::{EditRefusal, PENDING_INTERFACES};

use super::leftovers;
use super::mapping::{Mapping, parse_pair};
use super::show;
use super::transaction::{self, Outcome, ROLLS_BACK_AFTER_SECS};
use super::user::User;
use super::verify::{Login, Trial};
use crate::host::host_edit::write;
use crate::host::saved_files::cards;
use crate::host::saved_files::document::{Document, Texts, is_network};
use crate::host::saved_files::store::FORMER;
use crate::ports::{DiskFile, Host};

/// The kernel's limit for the name of an interface.
const LONGEST_NAME: usize = 15;
const OPEN_VSWITCH: &str = "openvswitch-switch";

/// The flags of `restore`.
#[derive(Debug, Default, clap::Args)]
pub struct Options {
    /// The interface NEW replaces OLD. NEW may be `none` [default: by MAC address, or ask].
    #[arg(long = "card", value_name = "OLD=NEW", value_parser = parse_pair)]
    pub(super) cards: Vec<(String, String)>,
    /// Do not expect the other nodes on their links, because they were reinstalled too.
    #[arg(long)]
    pub(super) first: bool,
    /// Keep this host's files, and let the cluster save them from now on.
    #[arg(long, conflicts_with_all = ["cards", "first", "yes"])]
    pub(super) decline: bool,
    /// Ask only about interfaces that have no match.
    #[arg(short, long)]
    pub(super) yes: bool,
}

pub(super) struct Restore<'a> {
    pub host: &'a Host,
    pub saved: &'a Document,
    /// The saved files that can be written on this host.
    pub files: Texts,
    pub options: &'a Options,
    pub login: Option<Login>,
    pub user: &'a dyn User,
}

impl Restore<'_> {
    /// Succeeds if the files are restored or declined, or if nothing differs.
    pub async fn run(&self) -> anyhow::Result<()> {
        let Self { host, saved, user, .. } = *self;
        let node = &saved.node;
        let own = host.machine.hostname();
        // pmxcfs does not start with the /etc/hosts of another node.
        ensure!(
            node.as_str() == own,
            "these are the files of {node}, but this host is {own}; use {own}.json, or install the host as {node}"
        );
        user.say(&show::headline(saved))?;
        let is_former = host.machine.machine_id().as_ref() != Some(&saved.machine_id);
        if !is_former {
            user.say("They are from this installation. For earlier ones, pass another node's copy with --from.")?;
        }
        let mut result = self.offer().await?;
        if is_former {
            write(host, FORMER, &saved.text())?;
            result += &self.tasks();
        }
        Ok(user.say(&result)?)
    }

    fn tasks(&self) -> String {
        let Self { host, saved, .. } = *self;
        let read = |path: &str| host.settings.read_text(path).ok().flatten().unwrap_or_default();
        let tasks =
            leftovers::tasks(saved, read, |name| host.machine.package_version(name).is_some());
        let mut text = String::new();
        if !tasks.is_empty() {
            text = format!(
                "\nThis is not restored, and is left to you:\n  - {}",
                tasks.join("\n  - ")
            );
        }
        format!(
            "{text}\n`pvecmctl host-files show --former` on {} prints the saved files and packages. \
             Nothing else of the former system was saved.",
            saved.node
        )
    }

    /// Returns the result for the user.
    async fn offer(&self) -> anyhow::Result<String> {
        let Self { host, saved, user, options, .. } = self;
        let node = &self.saved.node;
        let declined = format!("{node} keeps its present files.");
        let mapping = Mapping::new(host, saved, &options.cards)?;
        let must_choose = !mapping.unmatched().is_empty();
        let question =
            format!("{node} has other network interfaces. Assign them, to restore its files?");
        if options.decline || must_choose && !self.agrees(&question)? {
            return Ok(declined);
        }
        // Just after a rollback the neighbours may be silent, so the first answers stay the measure.
        let mut trial = None;
        loop {
            let changed = self.show_changes(&mapping.clone().complete(host, *user)?)?;
            if changed.is_empty() {
                return Ok("Nothing differs.".to_owned());
            }
            if let Some(warning) = leftovers::commands_warning(&changed) {
                user.say(&warning)?;
            }
            if !self.agrees(&format!("Restore these files on {node}?"))? {
                return Ok(declined);
            }
            let restarts = changed.keys().any(|path| is_network(path));
            if restarts {
                self.prepare_restart(&changed)?;
                trial.get_or_insert_with(|| Trial::begin(host, saved, self.login, options.first));
            }
            let trial = trial.as_ref().filter(|_| restarts);
            let why = match transaction::run(host, &changed, &saved.modes, trial).await? {
                Outcome::RolledBack { why } => why,
                Outcome::Committed { unconfirmed } => {
                    return Ok(show::restored(saved, &unconfirmed));
                }
            };
            user.say(&format!("The restore was rolled back, because {why}."))?;
            let may_retry = must_choose && !options.yes;
            ensure!(
                may_retry && user.confirm("Assign the interfaces again?")? == Some(true),
                "{node} has its files from before; check the interfaces and cables, and run the command again"
            );
        }
    }

    fn agrees(&self, question: &str) -> anyhow::Result<bool> {
        let reply = if self.options.yes { Some(true) } else { self.user.confirm(question)? };
        reply.context("nothing was changed: the question got no reply; pass --yes")
    }

    /// Returns the files that differ, with the new names of the cards.
    fn show_changes(&self, names: &BTreeMap<String, String>) -> anyhow::Result<Texts> {
        let mut changed = Texts::new();
        for (path, text) in &self.files {
            let text = if is_network(path) { cards::renamed(text, names) } else { text.clone() };
            let now = self.host.settings.read_text(path);
            let now = now.with_context(|| format!("cannot read {path}"))?.unwrap_or_default();
            if now != text {
                self.user.say(&show::difference(path, &now, &text))?;
                changed.insert(path.clone(), text);
            }
        }
        Ok(changed)
    }

    fn prepare_restart(&self, changed: &Texts) -> anyhow::Result<()> {
        self.check_host()
            .and_then(|()| self.check_files(changed))
            .context("nothing was changed")?;
        self.user.say(&format!(
            "Restarting the network. If it does not work, the present files return within {ROLLS_BACK_AFTER_SECS} s."
        ))?;
        Ok(())
    }

    /// A restart would fence a member with HA, and takes the guests' ports off their bridges.
    fn check_host(&self) -> anyhow::Result<()> {
        let host = self.host;
        let node = &self.saved.node;
        ensure!(
            host.disk.read(DiskFile::Conf)?.is_none(),
            "{node} is in a cluster, so its network must not restart; make these edits under \
             System > Network, and then run `pvecmctl host-files restore --decline`"
        );
        ensure!(
            host.guests.running_guests().is_some_and(|guests| guests.is_empty()),
            "guests may run on {node}, and would lose their network; stop them first"
        );
        ensure!(host.settings.read_text(PENDING_INTERFACES)?.is_none(), EditRefusal::PendingEdits);
        if let Some(Login { own, .. }) = self.login {
            ensure!(
                self.saved.addresses.iter().any(|address| address.addr() == own),
                "this login uses {own}, which the saved files lack; give {node} its old address, \
                 or restore at its console"
            );
        }
        Ok(())
    }

    fn check_files(&self, changed: &Texts) -> anyhow::Result<()> {
        let node = &self.saved.node;
        let present = cards::present(self.host);
        let texts = changed.iter().filter(|(path, _)| is_network(path));
        let lines =
            texts.flat_map(|(_, text)| text.lines()).filter(|it| !it.trim().starts_with('#'));
        for word in lines.flat_map(str::split_whitespace) {
            if word == "OVSBridge" && self.host.machine.package_version(OPEN_VSWITCH).is_none() {
                bail!("the files need Open vSwitch; run `apt install {OPEN_VSWITCH}` on {node}");
            }
            let is_vlan = word.split_once('.').is_some_and(|(card, _)| present.contains_key(card));
            ensure!(
                !is_vlan || word.len() <= LONGEST_NAME,
                "the name {word} has more than {LONGEST_NAME} characters; give its interface a shorter name on {node}"
            );
        }
        Ok(())
    }
}
