//! Chooses the steps that the hosts allow, and replaces the lab's names and addresses in them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use anyhow::{Context as _, Result, ensure};
use regex_lite::{Captures, Regex};
use serde::Deserialize;
use serde_yaml::{Mapping, Value};

use super::site::NoAction;
use super::survey::Survey;
use crate::steps::{self, Step};

const STEPS: &str = "e2e/src/acceptance/steps.yaml";
/// The keys of an action whose values are commands or their output. Other keys list hosts by role.
const TEXT_KEYS: [&str; 7] = ["run", "start", "sh", "until", "kubectl", "says", "approveUntil"];
/// A host, an address or the cluster of the lab, or a placeholder in capitals.
const LAB_WORD: &str = r"(root@)?\b[nw][1-4]\b|\b10\.\d+\.0\.\d+(/24)?|\bthree-nodes\b|\{[A-Z_]+\}";

/// A step in the order of the run.
pub struct Planned {
    pub name: String,
    pub work: Work,
}

pub enum Work {
    Install,
    Run(Step<NoAction>),
    Remove,
    /// The step is skipped, because it needs this.
    Skip(&'static str),
}

/// An entry of steps.yaml. Without further keys, it stands for the production step of that name.
#[derive(Deserialize)]
struct Entry {
    name: String,
    #[serde(default)]
    needs: Vec<Need>,
    #[serde(flatten)]
    definition: Mapping,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Need {
    FourthNode,
    Witness,
    SecondNetwork,
    Power,
    Template,
}

impl Need {
    /// What is missing, if anything.
    fn lack(self, survey: &Survey, has_power: bool) -> Option<&'static str> {
        let (is_met, what) = match self {
            Self::FourthNode => (survey.nodes.len() == 4, "a fourth node"),
            Self::Witness => (survey.witness.is_some(), "--witness"),
            Self::SecondNetwork => (survey.second_network.is_some(), "a second network"),
            Self::Power => (has_power, "--power-off and --power-on"),
            Self::Template => (survey.nodes[1].template.is_some(), "a container template on n2"),
        };
        (!is_met).then_some(what)
    }
}

pub fn choose(survey: &Survey, has_power: bool) -> Result<Vec<Planned>> {
    let production: Vec<Entry> = steps::read(steps::PRODUCTION)?;
    let words = Words::of(survey)?;
    let mut planned = vec![Planned { name: "install".to_owned(), work: Work::Install }];
    for Entry { name, needs, mut definition } in steps::read(STEPS)? {
        if let Some(lack) = needs.iter().find_map(|need| need.lack(survey, has_power)) {
            planned.push(Planned { name, work: Work::Skip(lack) });
            continue;
        }
        if definition.is_empty() {
            let found = production.iter().find(|step| step.name == name);
            let found = found.with_context(|| format!("no production step is called `{name}`"))?;
            definition.clone_from(&found.definition);
        }
        definition.insert("name".into(), name.as_str().into());
        let mut step = Value::Mapping(definition);
        words.replace_below(&mut step, false).with_context(|| format!("in the step `{name}`"))?;
        let step = serde_yaml::from_value(step).with_context(|| format!("in the step `{name}`"))?;
        planned.push(Planned { name, work: Work::Run(step) });
    }
    planned.push(Planned { name: "remove".to_owned(), work: Work::Remove });
    Ok(planned)
}

/// Says what the run will do.
pub fn describe(survey: &Survey, steps: &[Planned]) -> String {
    let first = &survey.nodes[0].name;
    let mut text = format!(
        "The run installs pvecm-operator on these hosts, and makes a cluster of the nodes.\n\
         The other nodes get the users, storages and settings of {first}, and lose their own.\n\
         It creates guests, and switches on HA and the firewall.\n\
         It damages, renames and reboots nodes, and repairs them.\n\
         At the end, the nodes are standalone again, unless a step has failed.\n\n"
    );
    for Planned { name, work } in steps {
        let _ = match work {
            Work::Skip(lack) => writeln!(text, "  {name}: skipped, because it needs {lack}"),
            Work::Install | Work::Run(_) | Work::Remove => writeln!(text, "  {name}"),
        };
    }
    text
}

/// The lab's words, each with its replacement.
struct Words {
    pattern: Regex,
    replacements: BTreeMap<String, String>,
}

impl Words {
    fn of(survey: &Survey) -> Result<Self> {
        let mut words = BTreeMap::new();
        let mut add = |word: &str, replacement: &dyn ToString| {
            words.insert(word.to_owned(), replacement.to_string());
        };
        add("three-nodes", &"acceptance");
        add("10.49.0.0/24", &survey.management);
        add("{BRIDGE}", &survey.bridge);
        add("{STORAGE}", &survey.storage);
        let callers = survey.nodes.iter().map(|node| node.caller.as_str());
        let callers: BTreeSet<&str> = callers.collect();
        add("{CALLERS}", &Vec::from_iter(callers).join("\n"));
        if let Some(template) = &survey.nodes[1].template {
            add("{TEMPLATE}", template);
        }
        if let Some(network) = &survey.second_network {
            add("10.51.0.0/24", network);
        }
        if let Some(witness) = &survey.witness {
            add("w1", &witness.name);
            add("root@w1", &format!("root@{}", witness.address));
            add("10.49.0.101", &witness.address);
        }
        for (node, number) in survey.nodes.iter().zip(1..) {
            add(&format!("n{number}"), &node.name);
            add(&format!("root@n{number}"), &format!("root@{}", node.address));
            add(&format!("10.49.0.{number}"), &node.address);
            if let Some(address) = survey.second_network.and_then(|it| node.address_in(it)) {
                add(&format!("10.51.0.{number}"), &address);
            }
        }
        Ok(Self { pattern: Regex::new(LAB_WORD)?, replacements: words })
    }

    fn replace_below(&self, value: &mut Value, is_text: bool) -> Result<()> {
        match value {
            Value::String(text) if is_text => *text = self.replace(text)?,
            Value::Sequence(items) => {
                items.iter_mut().try_for_each(|item| self.replace_below(item, is_text))?;
            }
            Value::Mapping(entries) => {
                for (key, value) in entries {
                    let is_text = key.as_str().is_some_and(|key| TEXT_KEYS.contains(&key));
                    self.replace_below(value, is_text)?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// A word without a replacement is an error. An address of the lab could be a stranger's here.
    fn replace(&self, text: &str) -> Result<String> {
        let mut unknown = Vec::new();
        let replaced = self.pattern.replace_all(text, |found: &Captures<'_>| {
            self.replacements.get(&found[0]).cloned().unwrap_or_else(|| {
                unknown.push(found[0].to_owned());
                String::new()
            })
        });
        ensure!(unknown.is_empty(), "these hosts have nothing that corresponds to {unknown:?}");
        Ok(replaced.into_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(pairs: &[(&str, &str)]) -> Words {
        let replacements = pairs.iter().map(|(word, by)| ((*word).to_owned(), (*by).to_owned()));
        Words { pattern: Regex::new(LAB_WORD).unwrap(), replacements: replacements.collect() }
    }

    #[test]
    fn a_replacement_is_not_replaced_again() {
        let swapped = words(&[("n1", "n2"), ("n2", "n1"), ("root@n1", "root@10.49.0.2")]);
        let replaced = swapped.replace("n1,n2 root@n1 vmbr0 {address}").unwrap();
        assert_eq!(replaced, "n2,n1 root@10.49.0.2 vmbr0 {address}");
    }

    #[test]
    fn an_address_of_the_lab_never_reaches_a_host() {
        let error = words(&[("10.49.0.4", "192.0.2.4")]).replace("ping 10.49.0.44").unwrap_err();
        assert!(error.to_string().contains("10.49.0.44"));
    }
}
