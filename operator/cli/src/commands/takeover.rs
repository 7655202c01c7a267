//! Gives the guests of a node that is off to the other nodes. Their agents do that over SSH.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Context as _;
use pvecm_core::pve::chores::{self, Chore};
use pvecm_core::situation::guest_table::GuestTable;
use pvecm_core::situation::guest_table::takeover::Takeover;
use pvecm_core::situation::removed_nodes::leftover_guests;
use pvecm_crds::PveHost;

use super::host::upgrade::log_in;
use super::maintenance::guests::online_nodes;
use crate::dialogue::editor::Editor;
use crate::dialogue::{user, wait};
use crate::exit::refuse;
use crate::output::{self, Text, interruption};
use crate::provision::{progress, remark};
use crate::source::live::{ClusterSnapshot, is_connected, node_name};

/// The other nodes read the guests of a missing one within this time.
const REPORTED_WITHIN: Duration = Duration::from_secs(20);

/// What can become of the guests and the settings of one node.
pub struct Takeovers {
    node: String,
    table: GuestTable,
    /// The hosts that can take guests, by the names of their nodes.
    others: BTreeMap<String, PveHost>,
    guests: BTreeMap<Takeover, BTreeSet<u32>>,
    /// The guests that ran before the failure, or that start at boot.
    wanted_running: BTreeSet<u32>,
    chores: Vec<(Chore, String)>,
    /// The node's directory has configurations, if only those of templates.
    has_files: bool,
}

impl Takeovers {
    pub async fn read(editor: &Editor, host: &PveHost) -> anyhow::Result<Self> {
        let node = node_name(host);
        let is_known = |snapshot: &ClusterSnapshot| {
            let has_table = snapshot.guest_table().guests_of(&node).is_some();
            !online_nodes(snapshot).is_empty() && (has_table || files(snapshot, &node) == 0)
        };
        let awaited = format!("the list of the guests of {node}");
        let snapshot =
            wait::until(&awaited, REPORTED_WITHIN, || editor.snapshot(), is_known).await?;
        Ok(Self::new(&snapshot, host))
    }

    fn new(snapshot: &ClusterSnapshot, host: &PveHost) -> Self {
        let node = node_name(host);
        let online = online_nodes(snapshot);
        let others = snapshot.hosts.values().filter(|it| is_connected(it));
        let mut others: BTreeMap<_, _> = others.map(|it| (node_name(it), it.clone())).collect();
        others.retain(|name, _| online.contains(&name.as_str()) && *name != node);
        let table = snapshot.guest_table();
        let guests = table.guests_of(&node).unwrap_or_default();
        let last = host.status.iter().flat_map(|it| &it.health).flat_map(|it| &it.running_guests);
        let ran = last.flatten().filter_map(|id| u32::try_from(*id).ok());
        let at_boot = guests.iter().filter(|it| it.is_started_at_boot()).map(|it| it.id);
        let observed = snapshot.observed();
        let view = observed.hosts.values().find(|view| view.hostname == node);
        Self {
            guests: table.takeovers(&node, &others.keys().map(String::as_str).collect::<Vec<_>>()),
            wanted_running: ran.chain(at_boot).collect(),
            chores: view.map(|view| chores::describe(&node, &view.references)).unwrap_or_default(),
            has_files: files(snapshot, &node) > 0,
            others,
            node,
            table,
        }
    }

    /// The steps that give up guests.
    pub fn lost_guests(&self) -> impl Iterator<Item = String> {
        let lost = self.guests.iter().filter(|(takeover, _)| takeover.target().is_none());
        lost.map(|(takeover, ids)| takeover.describe(&self.table, ids))
    }

    /// The steps that delete settings.
    pub fn lost_settings(&self) -> impl Iterator<Item = String> {
        self.chores
            .iter()
            .filter(|(chore, _)| *chore == Chore::Delete)
            .map(|(_, step)| step.clone())
    }

    /// Leaves nothing of a node that is gone, after one question.
    pub async fn for_good(&self, is_agreed: bool) -> anyhow::Result<()> {
        if !self.has_files && self.guests.is_empty() && self.chores.is_empty() {
            return Ok(());
        }
        let mut text = Text::default();
        text.line(format!("The guests and settings of {}:", self.node));
        self.guests
            .iter()
            .for_each(|(takeover, ids)| text.indented(takeover.describe(&self.table, ids)));
        self.chores.iter().for_each(|(_, step)| text.indented(step));
        if self.guests.is_empty() && self.has_files {
            text.indented("move its templates");
        }
        if self.lost_guests().next().is_some() {
            text.line(format!(
                "The configuration of a guest that you give up is kept. If the disks of {} are \
                 intact, reinstall it instead.",
                self.node
            ));
        }
        output::show(&text)?;
        if !is_agreed && user::confirm("Do this?")? != Some(true) {
            refuse!("{} stays declared dead, and keeps its guests", self.node);
        }
        Box::pin(self.carry_out(true)).await
    }

    /// Offers each group of guests that can start elsewhere, for a node that will return. Returns
    /// whether the user wants any.
    pub fn choose_for_now(&mut self) -> anyhow::Result<bool> {
        let mut chosen = BTreeMap::new();
        for (takeover, ids) in std::mem::take(&mut self.guests) {
            if matches!(takeover, Takeover::Whole(_) | Takeover::FromReplica(_)) {
                let question = format!(
                    "Do not wait for {}, and {}?",
                    self.node,
                    takeover.describe(&self.table, &ids)
                );
                if user::confirm(&question)? == Some(true) {
                    chosen.insert(takeover, ids);
                }
            } else {
                output::say(format!("{} stays with {}", self.table.named(&ids), self.node))?;
            }
        }
        self.guests = chosen;
        Ok(!self.guests.is_empty())
    }

    /// Moves and starts the guests. The node's last traces go once no guest is left.
    pub async fn carry_out(&self, is_gone: bool) -> anyhow::Result<()> {
        interruption::leaves("each guest is on one node; run the command again for the rest");
        let mut work: Vec<(&str, Vec<String>)> = Vec::new();
        for target in self.others.keys() {
            let ids = self.ids(|it| it.target() == Some(target));
            let can_start = self.ids(|it| !matches!(it, Takeover::Stopped(..)));
            let started = &(&ids & &can_start) & &self.wanted_running;
            if !ids.is_empty() {
                work.push((target, [flag("guests", &ids), flag("start", &started)].concat()));
            }
        }
        if is_gone {
            let first = self.others.keys().next().context("no other node is online")?;
            let mut words = flag("archive", &self.ids(|it| it.target().is_none()));
            words.push("--is-gone".to_owned());
            match work.last_mut() {
                Some((_, last)) => last.extend(words),
                None => work.push((first, words)),
            }
        }
        for (target, words) in work {
            progress(target, format!("taking over from {}", self.node));
            let mut session = log_in(&self.others[target]).await.with_context(|| {
                format!("cannot log in to {target} to take over guests of {}", self.node)
            })?;
            let said = session.take_over(&self.node.parse()?, &words).await?;
            said.lines().for_each(|line| remark(target, line));
        }
        Ok(())
    }

    fn ids(&self, is_meant: impl Fn(&Takeover) -> bool) -> BTreeSet<u32> {
        self.guests
            .iter()
            .filter(|(it, _)| is_meant(it))
            .flat_map(|(_, ids)| ids)
            .copied()
            .collect()
    }
}

/// The number of configurations in a node's directory. Its own last report counts until another has come.
fn files(snapshot: &ClusterSnapshot, node: &str) -> usize {
    let observed = snapshot.observed();
    let view = observed.hosts.values().find(|view| view.hostname == node);
    leftover_guests(&observed, node).max(view.map_or(0, |view| view.guests.len()))
}

fn flag(name: &str, ids: &BTreeSet<u32>) -> Vec<String> {
    let ids: Vec<String> = ids.iter().map(u32::to_string).collect();
    Vec::from_iter((!ids.is_empty()).then(|| format!("--{name}={}", ids.join(","))))
}
