//! Lints for content that corosync 3 reads differently than it looks: trailing comments, repeated
//! keys and sections, unknown names, and leftovers from corosync 2.
//!
//! These lints inspect the document, because cmap no longer shows most of these problems.

use std::collections::BTreeMap;

use super::dialect::Dialect;
use super::facts::Facts;
use crate::conf::Transport;
use crate::conf::document::{Document, SectionView, Value};
use crate::conf::keys::{self, Kind, Standing};
use crate::conf::lint::Code;
use crate::conf::lint::report::{Report, quoted};
use crate::conf::suspended_qdevice::SUSPENDED;

const PARSER: &str = "measured on corosync 3.1.7";

static COMMENT_IN_VALUE: Code = Code {
    name: "comment-in-value",
    title: "A trailing comment becomes part of the value",
    explanation: "corosync treats only lines that begin with `#` as comments. `secauth: on # x` \
                  has the value `on # x`, which is not `on`. The cluster then runs unencrypted, \
                  while Proxmox VE strips the comment and shows it as encrypted. Put comments on \
                  their own lines.",
    source: "measured on corosync 3.1.7",
};
static KEY_TWICE: Code = Code {
    name: "key-twice",
    title: "A key appears twice in a section",
    explanation: "corosync and Proxmox VE both use the last value. pmxcfs compares the first \
                  `config_version`.",
    source: PARSER,
};
static SECTION_TWICE: Code = Code {
    name: "section-twice",
    title: "A section appears twice",
    explanation: "corosync merges sections with the same name, and later keys win. Proxmox VE \
                  rejects a file that repeats any section other than `node` and `interface`.",
    source: PARSER,
};
static NODELIST_TWICE: Code = Code {
    name: "nodelist-twice",
    title: "A second nodelist overwrites the first",
    explanation: "corosync numbers the nodes of a second `nodelist` from 0 again, so their keys \
                  overwrite those of the first list. Nodes are silently lost or mixed up.",
    source: "measured on corosync 3.1.7",
};
static INTERFACE_TWICE: Code = Code {
    name: "interface-twice",
    title: "Two interface sections configure the same link",
    explanation: "corosync merges their keys, and the last value wins. Every section without a \
                  `linknumber` configures link 0, even if it has a `ringnumber`.",
    source: "measured on corosync 3.1.7",
};
static INTERFACE_WITHOUT_LINK: Code = Code {
    name: "interface-without-link",
    title: "An interface section has no link number",
    explanation: "corosync 3 applies the section to link 0. Proxmox VE stores it under an empty \
                  name.",
    source: "measured on corosync 3.1.7; src/PVE/Corosync.pm (parse_conf)",
};
static RINGNUMBER_IGNORED: Code = Code {
    name: "ringnumber-ignored",
    title: "`ringnumber` is not read as `linknumber`",
    explanation: "corosync 3 ignores `ringnumber` and applies an interface section without \
                  `linknumber` to link 0. That is harmless for ring 0. Settings for ring 1 also \
                  end up on link 0, while Proxmox VE shows them under ring 1.",
    source: "measured on corosync 3.1.7",
};
static LINK_ADDR_IGNORED: Code = Code {
    name: "link-addr-ignored",
    title: "corosync ignores `linkN_addr`",
    explanation: "Proxmox VE treats `linkN_addr` like `ringN_addr`. corosync stores the key but \
                  never uses it.",
    source: "src/PVE/Corosync.pm of pve-cluster 9.1.6; exec/totemconfig.c of 3.1.7",
};
static UNKNOWN_KEY: Code = Code {
    name: "unknown-key",
    title: "A key that corosync does not know",
    explanation: "corosync silently stores any key. If a key is misspelt, the default still \
                  applies: `tokn: 10000` changes nothing.",
    source: "measured on corosync 3.1.7",
};
static UNKNOWN_SECTION: Code = Code {
    name: "unknown-section",
    title: "A section that corosync does not know",
    explanation: "corosync silently stores the section's keys and never uses them. If a section \
                  name is misspelt, the defaults still apply.",
    source: "measured on corosync 3.1.7",
};
static STRAY_KEY: Code = Code {
    name: "stray-key",
    title: "A key is outside any section",
    explanation: "corosync stores the key at the top level and never uses it. Check for a brace \
                  that closes the section too early.",
    source: "measured on corosync 3.1.7",
};
static LEFTOVER: Code = Code {
    name: "leftover",
    title: "A key only applies to corosync 2 or to another transport",
    explanation: "corosync 3 ignores `rrp_mode` and the related keys, `vsftype` and \
                  `totem.nodeid`. With knet it uses the nodelist address instead of \
                  `bindnetaddr`, and ignores `mcastaddr` and `broadcast`. It logs `Please migrate \
                  config file to nodelist.` for some of these keys.",
    source: "measured on corosync 3.1.7",
};
static NOT_IN_COROSYNC_2: Code = Code {
    name: "not-in-corosync-2",
    title: "A key that corosync 2 does not know",
    explanation: "corosync 2 stores the key and never uses it. A section with `linknumber` stays \
                  on ring 0, and the knet keys have no effect.",
    source: "exec/coroparse.c of 2.4.6, read, not measured",
};
static VERSION_UNCHECKED: Code = Code {
    name: "version-unchecked",
    title: "`config_version` is missing or 0",
    explanation: "0 disables the check that keeps a node with an outdated file out of the \
                  cluster. pmxcfs does not distribute a file without a version.",
    source: "measured on corosync 3.1.7; pmxcfs (dcdb.c) of pve-cluster 9.1.6",
};
static CLUSTER_NAMELESS: Code = Code {
    name: "cluster-nameless",
    title: "No `cluster_name`",
    explanation: "corosync 3 with knet accepts this. Proxmox VE, corosync-qdevice and multicast \
                  need the name.",
    source: "measured on corosync 3.1.7",
};

pub(in super::super) static CODES: &[&Code] = &[
    &COMMENT_IN_VALUE,
    &KEY_TWICE,
    &SECTION_TWICE,
    &NODELIST_TWICE,
    &INTERFACE_TWICE,
    &INTERFACE_WITHOUT_LINK,
    &RINGNUMBER_IGNORED,
    &LINK_ADDR_IGNORED,
    &UNKNOWN_KEY,
    &UNKNOWN_SECTION,
    &STRAY_KEY,
    &LEFTOVER,
    &NOT_IN_COROSYNC_2,
    &VERSION_UNCHECKED,
    &CLUSTER_NAMELESS,
];

pub(in super::super) fn check(document: &Document, facts: &Facts<'_, '_>, report: &mut Report) {
    for (_, value) in document.root().keys() {
        let message = "this key is outside any section and has no effect; move it into its \
                       section, or remove it"
            .to_owned();
        report.misreads(&STRAY_KEY, Some(value.line), message);
    }
    let mut walk = Walk { facts, report };
    walk.sections(&document.root(), "");
    check_missing(facts, report);
}

fn check_missing(facts: &Facts<'_, '_>, report: &mut Report) {
    let version = facts.stored.get("totem.config_version");
    if !version.is_some_and(|entry| entry.faulty || entry.number.is_some_and(|number| number != 0))
    {
        let message = "without a `config_version` above 0, corosync does not detect a node that \
                       joins with an outdated file; set it, and increment it with every change"
            .to_owned();
        report.advises(&VERSION_UNCHECKED, version.map(|entry| entry.line), message);
    }
    if facts.stored.text("totem.cluster_name").is_none_or(<[u8]>::is_empty) {
        let message = "`cluster_name` is missing; corosync accepts this, but Proxmox VE and \
                       corosync-qdevice need it; set it"
            .to_owned();
        report.advises(&CLUSTER_NAMELESS, facts.stored.line("totem.cluster_name"), message);
    }
}

/// Whether corosync knows this section. `logging_daemon` is missing from the key table because the
/// manual pages no longer list it.
fn is_known(path: &str, dialect: Dialect) -> bool {
    match dialect {
        Dialect::Two => path == "qb" || (path != "system" && keys::is_section(path)),
        Dialect::Three => path == "logging.logging_daemon" || keys::is_section(path),
    }
}

struct Walk<'f, 'a, 's, 'r> {
    facts: &'f Facts<'a, 's>,
    report: &'r mut Report,
}

impl Walk<'_, '_, '_, '_> {
    /// Checks the subsections of `parent` recursively.
    fn sections(&mut self, parent: &SectionView<'_>, path: &str) {
        self.repeated(parent, path);
        for section in parent.all_sections() {
            let name = String::from_utf8_lossy(section.name());
            let path = if path.is_empty() { name.into_owned() } else { format!("{path}.{name}") };
            if path == SUSPENDED {
                continue;
            }
            if !is_known(&path, self.facts.dialect) {
                let message = format!(
                    "section {} is unknown and has no effect; correct its name, or remove it",
                    quoted(section.name())
                );
                self.report.misreads(&UNKNOWN_SECTION, Some(section.line()), message);
                continue;
            }
            self.keys(&section, &path);
            if path == "totem" {
                self.interfaces(&section);
            }
            self.sections(&section, &path);
        }
    }

    fn repeated(&mut self, parent: &SectionView<'_>, path: &str) {
        const MANY: [&str; 5] = ["node", "interface", "logger_subsys", "logging_daemon", "member"];
        let mut first: BTreeMap<&[u8], usize> = BTreeMap::new();
        for section in parent.all_sections() {
            let name = section.name();
            let several = MANY.iter().any(|many| many.as_bytes() == name) || name == b"uidgid";
            let Some(line) = first.insert(name, section.line()).filter(|_| !several) else {
                continue;
            };
            if path.is_empty() && name == b"nodelist" {
                let message = format!(
                    "`nodelist` already appears on line {line}; corosync overwrites the nodes of \
                     the first list with these; keep one list"
                );
                self.report.breaks(&NODELIST_TWICE, Some(section.line()), message);
            } else {
                let message = format!(
                    "section {} already appears on line {line}; corosync merges the two, and \
                     later keys win; keep one",
                    quoted(name)
                );
                self.report.misreads(&SECTION_TWICE, Some(section.line()), message);
            }
        }
    }

    fn keys(&mut self, section: &SectionView<'_>, path: &str) {
        let mut seen: BTreeMap<&[u8], Value<'_>> = BTreeMap::new();
        for (name, value) in section.keys() {
            self.key(path, &String::from_utf8_lossy(name), value);
            let Some(first) =
                seen.insert(name, value).filter(|_| path != "uidgid" && name != b"memberaddr")
            else {
                continue;
            };
            if first.bytes == value.bytes {
                continue;
            }
            let message = format!(
                "{} already has a different value on line {}; this later value wins; keep one",
                quoted(name),
                first.line
            );
            self.report.misreads(&KEY_TWICE, Some(value.line), message);
        }
    }

    fn key(&mut self, path: &str, name: &str, value: Value<'_>) {
        let Some(key) = keys::find(path, name) else { return self.unknown_key(path, name, value) };
        if self.facts.dialect.key(path, name).is_none() {
            let message = format!(
                "`{path}.{name}` was added in corosync {}, so corosync 2 ignores it; remove it, \
                 or run corosync 3",
                key.since.unwrap_or("3.0")
            );
            return self.report.misreads(&NOT_IN_COROSYNC_2, Some(value.line), message);
        }
        // The function `interfaces` checks this key, because its effect depends on the rest of the
        // section.
        if name == "ringnumber" && self.facts.dialect == Dialect::Three {
            return;
        }
        self.comment(path, name, key, value);
        let is_leftover = match key.standing {
            Standing::InUse | Standing::OldName => false,
            Standing::Deprecated => true,
            Standing::Corosync2Only => self.facts.dialect == Dialect::Three,
            Standing::UdpOnly => self.facts.transport == Transport::Knet,
        };
        if is_leftover {
            let message = format!("`{path}.{name}` has no effect on corosync 3 here; remove it");
            self.report.advises(&LEFTOVER, Some(value.line), message);
        }
    }

    fn comment(&mut self, path: &str, name: &str, key: &keys::Key, value: Value<'_>) {
        // If corosync rejects the value, that finding already mentions the comment.
        let refused = matches!(key.kind, Kind::Number(_) | Kind::OneOf(_) | Kind::Address);
        if refused || !value.bytes.contains(&b'#') {
            return;
        }
        let consequence = if (path, name) == ("totem", "secauth") {
            ", which is not `on`: the cluster runs unencrypted while Proxmox VE shows it encrypted"
        } else {
            ""
        };
        let message = format!(
            "the value of `{name}` includes the comment and is {}{consequence}; put the comment \
             on its own line",
            quoted(value.bytes)
        );
        self.report.misreads(&COMMENT_IN_VALUE, Some(value.line), message);
    }

    fn unknown_key(&mut self, path: &str, name: &str, value: Value<'_>) {
        let is_link = name.strip_prefix("link").and_then(|rest| rest.strip_suffix("_addr"));
        if let Some(link) = is_link.filter(|_| path == "nodelist.node") {
            let message = format!(
                "only Proxmox VE reads `{name}`, corosync ignores it; use `ring{link}_addr`"
            );
            return self.report.misreads(&LINK_ADDR_IGNORED, Some(value.line), message);
        }
        // The lint `foreign-key` reports unknown keys in `uidgid` and `member`. `logging_daemon`
        // and `qb` have valid keys that the key catalogue lacks.
        let elsewhere = ["uidgid", "totem.interface.member", "logging.logging_daemon", "qb"];
        if elsewhere.contains(&path) {
            return;
        }
        let message = format!(
            "{} is not a known key in `{path}` and has no effect; correct its name, or remove it",
            quoted(name.as_bytes())
        );
        self.report.misreads(&UNKNOWN_KEY, Some(value.line), message);
    }

    /// corosync 3 ignores `ringnumber`. That only matters if the section ends up on another link.
    fn ring_number(&mut self, section: &SectionView<'_>) {
        let ring = section.value("ringnumber").filter(|_| self.facts.dialect == Dialect::Three);
        let Some(ring) = ring else { return };
        let line = Some(ring.line);
        if section.value("linknumber").is_some() {
            let message =
                "corosync 3 ignores `ringnumber` and uses `linknumber`; the key can be removed";
            self.report.advises(&RINGNUMBER_IGNORED, line, message.to_owned());
        } else if ring.bytes == b"0" {
            let message = "corosync 3 ignores `ringnumber`, but applies this section to link 0 \
                           anyway; the current key is `linknumber`";
            self.report.advises(&RINGNUMBER_IGNORED, line, message.to_owned());
        } else {
            let message = "corosync 3 ignores `ringnumber` and applies this section to link 0; \
                           write `linknumber`";
            self.report.misreads(&RINGNUMBER_IGNORED, line, message.to_owned());
        }
    }

    fn interfaces(&mut self, totem: &SectionView<'_>) {
        let mut first: BTreeMap<i128, usize> = BTreeMap::new();
        for section in totem.sections("interface") {
            let key = self.facts.dialect.link_key();
            let link = section.value(key);
            if link.is_none() && section.value("ringnumber").is_none() {
                let message = format!(
                    "an `interface` section without `{key}` applies to link 0; add `{key}`"
                );
                self.report.advises(&INTERFACE_WITHOUT_LINK, Some(section.line()), message);
            }
            self.ring_number(&section);
            let number = link.and_then(|link| keys::Width::U8.read(link.bytes)).unwrap_or(0);
            if let Some(line) = first.insert(number, section.line()) {
                let message = format!(
                    "link {number} already has an `interface` section on line {line}; corosync \
                     merges the two, and the last value wins; set `{key}` in each, or keep one"
                );
                self.report.misreads(&INTERFACE_TWICE, Some(section.line()), message);
            }
        }
    }
}
