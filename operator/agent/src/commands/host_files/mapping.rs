//! Decides which card of this host takes the place of each saved one.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail, ensure};

use super::user::User;
use crate::host::saved_files::cards;
use crate::host::saved_files::document::Document;
use crate::ports::Host;

/// In place of a new name: the card has no successor.
const NONE: &str = "none";
const MOST_QUESTIONS: usize = 3;

/// The value of `--card`.
pub(super) fn parse_pair(text: &str) -> anyhow::Result<(String, String)> {
    let (old, new) = text.split_once('=').context("expected two names, as in eno1=enp3s0")?;
    Ok((old.to_owned(), new.to_owned()))
}

#[derive(Clone)]
pub(super) struct Mapping<'a> {
    saved: &'a Document,
    /// The MAC address of each card of this host.
    present: BTreeMap<String, String>,
    /// The new name for each old one.
    decided: BTreeMap<String, String>,
}

impl<'a> Mapping<'a> {
    /// Takes the given pairs, and matches the other cards by their MAC address.
    pub fn new(
        host: &Host,
        saved: &'a Document,
        given: &[(String, String)],
    ) -> anyhow::Result<Self> {
        let mut mapping = Self { saved, present: cards::present(host), decided: BTreeMap::new() };
        for (old, new) in given {
            let open = mapping.undecided();
            let free = mapping.options();
            ensure!(
                open.contains(old),
                "--card {old}={new}: {old} is not among the saved interfaces that are left: {}",
                open.join(", ")
            );
            ensure!(
                free.contains(new),
                "--card {old}={new}: {new} is not among this host's free interfaces: {}",
                free.join(", ")
            );
            mapping.decided.insert(old.clone(), new.clone());
        }
        for old in mapping.undecided() {
            let mut same = mapping.options();
            same.retain(|new| mapping.present.get(new) == saved.cards.get(&old));
            if let [new] = &same[..] {
                mapping.decided.insert(old, new.clone());
            }
        }
        Ok(mapping)
    }

    fn undecided(&self) -> Vec<String> {
        self.saved.cards.keys().filter(|old| !self.decided.contains_key(*old)).cloned().collect()
    }

    fn is_taken(&self, new: &str) -> bool {
        self.decided.values().any(|taken| taken == new)
    }

    fn options(&self) -> Vec<String> {
        let free = self.present.keys().filter(|new| !self.is_taken(new));
        free.cloned().chain([NONE.to_owned()]).collect()
    }

    /// The cards that the files use and that have no match, each with a line that uses it.
    pub fn unmatched(&self) -> Vec<(String, String)> {
        let network = self.saved.network_text();
        let with_use =
            |old: String| cards::first_use(&network, &old).map(|it| (old, it.to_owned()));
        self.undecided().into_iter().filter_map(with_use).collect()
    }

    /// Asks about the unmatched cards, and returns the names to replace.
    pub fn complete(
        mut self,
        host: &Host,
        user: &dyn User,
    ) -> anyhow::Result<BTreeMap<String, String>> {
        if !self.unmatched().is_empty() {
            user.say(&self.free_cards(host))?;
        }
        for (old, line) in self.unmatched() {
            let new = self.ask(user, &old, &line)?;
            self.decided.insert(old, new);
        }
        let mut names = BTreeMap::new();
        for (number, old) in self.saved.cards.keys().enumerate() {
            let new = match self.decided.get(old).map(String::as_str) {
                // The card that now has this name must not get the old one's settings.
                Some(NONE) if self.present.contains_key(old) => format!("absent{number}"),
                None if self.is_taken(old) => format!("absent{number}"),
                Some(new) if new != NONE && new != old => new.to_owned(),
                Some(_) | None => continue,
            };
            user.say(&format!("The interface {old} becomes {new}."))?;
            names.insert(old.clone(), new);
        }
        Ok(names)
    }

    fn free_cards(&self, host: &Host) -> String {
        let mut text = "These interfaces of this host are free:\n".to_owned();
        for (name, mac) in self.present.iter().filter(|(name, _)| !self.is_taken(name)) {
            let state = match cards::attribute(host, name, "carrier").as_deref() {
                Some("1") => "connected",
                Some(_) => "no carrier",
                None => "not in use",
            };
            text += &format!("  {name:16}{mac}  {state}\n");
        }
        text
    }

    fn ask(&self, user: &dyn User, old: &str, line: &str) -> anyhow::Result<String> {
        // The numbers stay the same from one question to the next.
        let all: Vec<String> = self.present.keys().cloned().chain([NONE.to_owned()]).collect();
        let options = self.options();
        let default = options.iter().find(|new| *new == old);
        let hint = default.map(|new| format!(" An empty answer means {new}.")).unwrap_or_default();
        let question = format!("Which interface replaces {old} ({line})?{hint}");
        for _ in 0..MOST_QUESTIONS {
            let Some(reply) = user.ask(&question, &all)? else { break };
            let mut numbered = (1_usize..).zip(&all);
            let named =
                numbered.find(|(number, new)| reply == **new || reply == number.to_string());
            match named.map(|(_, new)| new).or(default.filter(|_| reply.is_empty())) {
                Some(new) if options.contains(new) => return Ok(new.clone()),
                Some(taken) => user.say(&format!("{taken} already replaces another interface."))?,
                None => {}
            }
        }
        bail!(
            "nothing was changed: no interface has the MAC address of {old}; choose one at a terminal, \
             or restore on the host with --card {old}=NEW, where NEW is one of: {}",
            options.join(", ")
        )
    }
}
