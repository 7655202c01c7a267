//! Identifies the corosync.conf that the daemon runs.
//!
//! corosync keeps no copy of its file, and pmxcfs overwrites the one on the disk even with a file
//! that corosync refuses (facts/pmxcfs.md 2). The agent remembers the file, and cmap confirms it.

use std::collections::BTreeMap;

use super::conf_file::ConfFile;
use super::failure::CheckFailure;
use super::state::{CorosyncView, HostState};
use crate::change::ConfText;
use crate::conf::host_drift::{CmapMatch, compare_with_cmap};
use crate::conf::lint::{Effect, Reader, lint};
use crate::conf::{Config, Document, Node, edit, flat_cmap, running_values};
use crate::ids::ConfigVersion;

/// Returns the file that corosync runs. `earlier` has the files that it ran before, newest first.
pub fn identify(state: &HostState, earlier: &[ConfFile]) -> Option<ConfFile> {
    let cmap = &*state.corosync.as_ref()?.values;
    let version = state.running_version()?;
    let has_version = |file: &&ConfFile| file.config().is_some_and(|it| it.version == version);
    let is_equal = |file: &&ConfFile| compare_with_cmap(file, cmap) == CmapMatch::Equal;
    let distributed = state.disk_conf.as_ref().filter(|_| state.disk_conf == state.pmxcfs_conf);
    let distributed = distributed.filter(has_version);
    if distributed.is_some() && distributed == earlier.first() {
        return distributed.cloned();
    }
    let is_possible = |file: &&ConfFile| compare_with_cmap(file, cmap) >= CmapMatch::LacksKeys;
    let remembered = earlier.iter().filter(has_version).find(is_possible);
    // After an edit that repeats the version, cmap cannot show that a key's removal was refused.
    let is_loaded = |file: &&ConfFile| is_equal(file) && (remembered.is_none() || starts(file));
    let mut files = state.pmxcfs_conf.iter().chain(&state.disk_conf).filter(has_version);
    let found = distributed.filter(is_loaded).or(remembered).or_else(|| files.find(is_equal));
    found.cloned().or_else(|| with_running_addresses(state.disk_conf.as_ref()?, cmap, version))
}

fn starts(file: &[u8]) -> bool {
    let findings = lint(&Document::parse(file), &[Reader::Corosync3]);
    findings.iter().all(|finding| finding.effect != Effect::Refuses)
}

/// Reverts addresses that were changed in place before the agent saw the file. corosync refuses
/// such a file as a whole (facts/corosync.md 5.2).
fn with_running_addresses(
    file: &ConfFile,
    cmap: &BTreeMap<String, String>,
    version: ConfigVersion,
) -> Option<ConfFile> {
    let config = file.config()?;
    let running = flat_cmap(cmap);
    let mut document = Document::parse(file);
    for link in config.links() {
        let address = |node: &Node| {
            let key = format!("nodelist.node[{}].ring{link}_addr", node.name);
            Some((node.id, running.get(&key)?.clone()))
        };
        let addresses: BTreeMap<_, _> = config.nodes.iter().map(address).collect::<Option<_>>()?;
        document = edit::set_addresses(&document, link, &addresses).ok()?;
    }
    if document.as_bytes() == &**file {
        return None;
    }
    let bytes = edit::set_version(&document, version).ok()?.to_bytes();
    (compare_with_cmap(&bytes, cmap) == CmapMatch::Equal).then(|| bytes.into())
}

/// Checks that corosync runs the addresses in /etc/pve. An edit that repeats `config_version` looks
/// loaded by its version alone, and a stage that built on it could remove the last working link.
pub fn check_addresses_loaded(state: &HostState) -> Result<(), CheckFailure> {
    let config = state.pmxcfs_conf.as_ref().and_then(ConfFile::config);
    let both = config.zip(state.corosync.as_ref());
    both.map_or(Ok(()), |(config, corosync)| check_addresses(config, corosync))
}

/// Checks that a configuration has the daemon's address wherever both have one.
pub(crate) fn check_addresses(
    config: &Config,
    corosync: &CorosyncView,
) -> Result<(), CheckFailure> {
    let differs = |(key, value): &(String, String)| {
        key.ends_with("_addr") && corosync.values.get(key).is_some_and(|running| running != value)
    };
    let found = running_values(config).into_iter().find(differs);
    found.map_or(Ok(()), |(key, _)| Err(CheckFailure::ValueNotReloaded(key)))
}

/// Checks that loading `config` changes nothing in the daemon but its version, which grows.
/// `running` is the file that it runs, if that is known.
pub fn check_restores(
    config: &ConfText,
    running: Option<&str>,
    state: &HostState,
) -> Result<(), CheckFailure> {
    let corosync = state.corosync.as_ref().ok_or(CheckFailure::CorosyncNotRunning)?;
    if !corosync.quorate {
        return Err(CheckFailure::NotQuorate);
    }
    let text = config.text.as_bytes();
    let is_same = running.is_some_and(|it| edit::same_apart_from_version(it.as_bytes(), text));
    let needed = if is_same { CmapMatch::LacksKeys } else { CmapMatch::Equal };
    let grows = state.running_version().is_some_and(|version| version <= config.version);
    // Without any file, the stage's privileged keys could not be compared.
    let has_reference = running.is_some() || state.disk_conf.is_some();
    if grows && has_reference && compare_with_cmap(text, &corosync.values) >= needed {
        Ok(())
    } else {
        Err(CheckFailure::NotRunningConfig)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    const GOOD: &str = "nodelist {\n  node {\n    name: n1\n    nodeid: 1\n    ring0_addr: \
        10.0.0.1\n  }\n}\nquorum {\n  provider: corosync_votequorum\n}\ntotem {\n  cluster_name: \
        prod\n  config_version: 7\n  token: 4000\n  version: 2\n}\n";

    fn file(text: &str) -> ConfFile {
        text.as_bytes().to_vec().into()
    }

    fn edited(from: &str, to: &str) -> String {
        GOOD.replace("config_version: 7", "config_version: 8").replacen(from, to, 1)
    }

    /// A quorate host whose daemon runs `running` and whose two files have `written`.
    fn host(running: &str, written: &str) -> HostState {
        let mut values: BTreeMap<_, _> =
            running_values(file(running).config().unwrap()).into_iter().collect();
        for (key, value) in crate::conf::flat(&Document::parse(running.as_bytes())) {
            values.extend((!key.contains('[')).then_some((key, value)));
        }
        let corosync =
            CorosyncView { values: Arc::new(values), quorate: true, ..CorosyncView::default() };
        let pmxcfs_conf = Some(file(written));
        let disk_conf = Some(file(written));
        HostState { corosync: Some(corosync), pmxcfs_conf, disk_conf, ..HostState::default() }
    }

    #[test]
    fn a_loaded_edit_replaces_the_remembered_file() {
        for new in [edited("4000", "5000"), GOOD.replace("  token: 4000\n", "")] {
            assert_eq!(identify(&host(&new, &new), &[file(GOOD)]), Some(file(&new)));
        }
    }

    #[test]
    fn a_refused_edit_does_not() {
        let repeated = GOOD.replace("10.0.0.1", "10.0.0.9");
        for new in [edited("10.0.0.1", "10.0.0.9"), edited("}\n", ""), repeated] {
            assert_eq!(identify(&host(GOOD, &new), &[file(GOOD)]), Some(file(GOOD)), "{new}");
        }
    }

    #[test]
    fn no_stage_builds_on_an_address_that_was_refused_under_the_same_version() {
        assert_eq!(check_addresses_loaded(&host(GOOD, GOOD)), Ok(()));
        let refused = host(GOOD, &GOOD.replace("10.0.0.1", "10.0.0.9"));
        assert!(matches!(check_addresses_loaded(&refused), Err(CheckFailure::ValueNotReloaded(_))));
    }

    #[test]
    fn a_remembered_file_that_cmap_contradicts_is_not_used() {
        let running = GOOD.replace("4000", "5000");
        assert_eq!(identify(&host(&running, &edited("}\n", "")), &[file(GOOD)]), None);
    }

    #[test]
    fn a_new_agent_takes_changed_addresses_from_cmap() {
        assert_eq!(identify(&host(GOOD, &edited("10.0.0.1", "10.0.0.9")), &[]), Some(file(GOOD)));
        let more = edited("10.0.0.1", "10.0.0.9").replace("4000", "5000");
        assert_eq!(identify(&host(GOOD, &more), &[]), None);
    }

    #[test]
    fn only_the_running_values_under_a_higher_version_restore() {
        let state = host(GOOD, "");
        let check = |version, text: String| {
            check_restores(&ConfText::new(ConfigVersion(version), text), Some(GOOD), &state)
        };
        assert_eq!(check(8, edited("", "")), Ok(()));
        assert_eq!(check(8, edited("4000", "5000")), Err(CheckFailure::NotRunningConfig));
        let lower = GOOD.replace("config_version: 7", "config_version: 6");
        assert_eq!(check(6, lower), Err(CheckFailure::NotRunningConfig));
    }
}
