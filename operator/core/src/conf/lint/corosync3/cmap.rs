//! Models cmap, where corosync 3 stores a parsed file as dotted keys with string or number values.
//!
//! The model follows `exec/coroparse.c` of 3.1.7, including its quirks. Interface sections are
//! stored by link, nodes by index, and log subsystems by name.
//! This module reports the errors that stop corosync while parsing. It does not interpret values.

use std::collections::BTreeMap;

use super::dialect::{DEEPEST, Dialect};
use super::{bad_values, double_free};
use crate::conf::document::{Document, SectionView, Value};
use crate::conf::keys::{Kind, Width};
use crate::conf::lint::Code;
use crate::conf::lint::report::{Report, quoted};

const PARSER: &str = "exec/coroparse.c:main_config_parser_cb of 3.1.7; measured with `corosync -t`";

static FOREIGN_KEY: Code = Code {
    name: "foreign-key",
    title: "A key is not allowed in its section",
    explanation: "corosync accepts only `uid` and `gid` in `uidgid`, and only `memberaddr` in \
                  `interface { member }`. Any other key there makes it reject the file.",
    source: PARSER,
};
static LOGGER_WITHOUT_NAME: Code = Code {
    name: "logger-without-name",
    title: "A logger section does not name its subsystem or daemon",
    explanation: "`logger_subsys` needs a `subsys`, and `logging_daemon` needs a `name`. \
                  Otherwise corosync reports `No subsys key in logger_subsys directive` (or `No \
                  name key ...`) and rejects the file.",
    source: PARSER,
};
static LOGGER_NAME: Code = Code {
    name: "logger-name",
    title: "A logger's name cannot be stored",
    explanation: "The name becomes part of a cmap key, which allows letters, digits and `._/:-`. \
                  For any other character, such as in a trailing comment, corosync reports `Can't \
                  store key` and rejects the file.",
    source: PARSER,
};
static NESTED_SECTION: Code = Code {
    name: "nested-section",
    title: "A section is nested inside a node",
    explanation: "corosync 3.1.7 treats the end of the nested section as the end of the node, so \
                  the following keys belong to the next node. 3.1.10 keeps the node open. A node \
                  has no valid subsections. Check for a missing brace above.",
    source: "exec/coroparse.c of 3.1.7 and 3.1.10; measured with `corosync -t` of 3.1.7",
};
pub(in super::super) static CODES: &[&Code] =
    &[&FOREIGN_KEY, &LOGGER_WITHOUT_NAME, &LOGGER_NAME, &NESTED_SECTION];

/// A value in cmap.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) struct Entry<'a> {
    /// The value as written in the file.
    pub(in super::super) text: &'a [u8],
    /// The parsed value, if corosync reads the key as a number.
    pub(in super::super) number: Option<i128>,
    /// The line, counted from 1.
    pub(in super::super) line: usize,
    /// Whether the value already has a finding.
    pub(in super::super) faulty: bool,
}

/// Whether this finding crashes the parser, so that the rest of the file does not matter.
pub(in super::super) fn is_abort(code: &Code) -> bool {
    double_free::is_abort(code) || bad_values::is_abort(code)
}

/// All keys that corosync stores.
#[derive(Debug, Default)]
pub(in super::super) struct Cmap<'a> {
    entries: BTreeMap<String, Entry<'a>>,
    /// The opening line of each node, by index.
    node_lines: BTreeMap<u32, usize>,
}

impl<'a> Cmap<'a> {
    /// Builds the cmap of a document. If the document has syntax errors, only crashes reported
    /// before the first error are meaningful.
    pub(in super::super) fn read(
        document: &'a Document,
        dialect: Dialect,
        report: &mut Report,
    ) -> Self {
        let mut walk = Walk { stored: Self::default(), dialect, report, node: 0, depth: 0 };
        walk.section(&document.root(), "", SectionKind::Plain);
        walk.stored
    }

    pub(in super::super) fn get(&self, name: &str) -> Option<&Entry<'a>> {
        self.entries.get(name)
    }

    /// A value that corosync stored as text.
    pub(in super::super) fn text(&self, name: &str) -> Option<&'a [u8]> {
        self.get(name).filter(|entry| entry.number.is_none()).map(|entry| entry.text)
    }

    /// A value that corosync stored as a number.
    pub(in super::super) fn number(&self, name: &str) -> Option<i128> {
        self.get(name)?.number
    }

    pub(in super::super) fn line(&self, name: &str) -> Option<usize> {
        self.get(name).map(|entry| entry.line)
    }

    /// Returns the entries whose names have this prefix, with the prefix removed.
    pub(in super::super) fn below<'s>(
        &'s self,
        start: &'s str,
    ) -> impl Iterator<Item = (&'s str, &'s Entry<'a>)> {
        let from = self.entries.range(start.to_owned()..);
        from.map_while(move |(name, entry)| Some((name.strip_prefix(start)?, entry)))
    }

    pub(in super::super) fn node_line(&self, index: u32) -> Option<usize> {
        self.node_lines.get(&index).copied()
    }
}

/// The type of the enclosing section. It determines how corosync parses keys, also in subsections.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SectionKind {
    Plain,
    Interface,
    Member,
    Node,
    Logger,
    Uidgid,
    Resources,
    Polled,
}

impl SectionKind {
    /// Returns the type of the subsection at `path`. A path that is not listed here inherits its
    /// parent's type.
    fn inside(self, path: &str) -> Self {
        match path {
            "totem.interface" => Self::Interface,
            "totem.interface.member" => Self::Member,
            "nodelist.node" => Self::Node,
            "logging.logger_subsys" | "logging.logging_daemon" => Self::Logger,
            "uidgid" => Self::Uidgid,
            "resources" => Self::Resources,
            "resources.system"
            | "resources.system.memory_used"
            | "resources.process"
            | "resources.process.memory_used" => Self::Polled,
            "totem" | "system" | "quorum" | "quorum.device" | "nodelist" => Self::Plain,
            _ => self,
        }
    }
}

struct Walk<'a, 'r> {
    stored: Cmap<'a>,
    dialect: Dialect,
    report: &'r mut Report,
    /// The index of the current or next node.
    node: u32,
    /// The current nesting depth.
    depth: usize,
}

impl<'a> Walk<'a, '_> {
    fn section(&mut self, section: &SectionView<'a>, path: &str, place: SectionKind) {
        if self.depth > DEEPEST {
            return;
        }
        self.depth += 1;
        if path == "nodelist" {
            self.node = 0;
        }
        match place {
            SectionKind::Interface => self.interface(section, path),
            SectionKind::Logger => self.logger(section, path),
            SectionKind::Node => self.node(section, path),
            SectionKind::Plain
            | SectionKind::Member
            | SectionKind::Uidgid
            | SectionKind::Resources
            | SectionKind::Polled => {
                self.statements(section, path, place);
            }
        }
        self.depth -= 1;
    }

    /// Visits keys and sections in file order.
    fn statements(&mut self, section: &SectionView<'a>, path: &str, place: SectionKind) {
        let mut inner = section.all_sections().peekable();
        let mut keys = section.keys().peekable();
        loop {
            let section_line = inner.peek().map_or(usize::MAX, SectionView::line);
            let key_line = keys.peek().map_or(usize::MAX, |(_, value)| value.line);
            if key_line < section_line {
                if let Some((name, value)) = keys.next() {
                    self.key(path, &String::from_utf8_lossy(name), value, place);
                }
            } else if let Some(section) = inner.next() {
                let path = joined(path, &String::from_utf8_lossy(section.name()));
                self.section(&section, &path, place.inside(&path));
            } else {
                return;
            }
        }
    }

    fn key(&mut self, path: &str, name: &str, value: Value<'a>, place: SectionKind) {
        match place {
            SectionKind::Node => {
                let stored = format!("nodelist.node.{}.{name}", self.node);
                let entry = self.entry("nodelist.node", name, value);
                self.store(stored, entry);
            }
            SectionKind::Uidgid => self.uidgid(name, value),
            SectionKind::Member if name != "memberaddr" => {
                let message = format!(
                    "{} is not allowed in a `member` section, only `memberaddr` is; corosync does \
                     not start; list the nodes in `nodelist` instead",
                    quoted(name.as_bytes())
                );
                self.report.refuses(&FOREIGN_KEY, Some(value.line), message);
            }
            SectionKind::Member => {}
            SectionKind::Resources => self.typed("resources", path, name, value),
            SectionKind::Polled => self.typed("resources.system.memory_used", path, name, value),
            SectionKind::Plain | SectionKind::Interface | SectionKind::Logger => {
                self.typed(path, path, name, value);
            }
        }
    }

    /// Stores a key under `path`, parsing its value as the key of that name in the section `typed`.
    fn typed(&mut self, typed: &str, path: &str, name: &str, value: Value<'a>) {
        let entry = self.entry(typed, name, value);
        self.store(joined(path, name), entry);
    }

    fn store(&mut self, name: String, entry: Entry<'a>) {
        self.stored.entries.insert(name, entry);
    }

    /// Parses a value according to its key's type, and reports values that corosync rejects.
    fn entry(&mut self, path: &str, name: &str, value: Value<'a>) -> Entry<'a> {
        let entry = Entry { text: value.bytes, number: None, line: value.line, faulty: false };
        if name == "ringnumber" && self.dialect == Dialect::Two {
            return self.number(path, name, Width::U8, entry);
        }
        let Some(key) = self.dialect.key(path, name) else { return entry };
        match key.kind {
            Kind::Number(number) if number.width != Width::Text => {
                self.number(path, name, number.width, entry)
            }
            Kind::OneOf(words) if bad_values::is_word_checked_at_once(path, name) => {
                let words = self.dialect.words(name, words);
                let is_valid = words.iter().any(|word| word.as_bytes() == value.bytes);
                if !is_valid {
                    bad_values::refuse_word(&joined(path, name), words, value, self.report);
                }
                Entry { faulty: !is_valid, ..entry }
            }
            Kind::Number(_)
            | Kind::OneOf(_)
            | Kind::Words { .. }
            | Kind::Address
            | Kind::Text(_) => entry,
        }
    }

    fn number(&mut self, path: &str, name: &str, width: Width, entry: Entry<'a>) -> Entry<'a> {
        let number = width.read(entry.text);
        if number.is_none() {
            let value = Value { bytes: entry.text, line: entry.line };
            bad_values::refuse(&joined(path, name), width, value, self.report);
        }
        Entry { number, faulty: number.is_none(), ..entry }
    }

    fn uidgid(&mut self, name: &str, value: Value<'a>) {
        if matches!(name, "uid" | "gid") {
            return;
        }
        let message = format!(
            "{} is not allowed in a `uidgid` section, only `uid` and `gid` are; corosync does not \
             start; remove the key",
            quoted(name.as_bytes())
        );
        self.report.refuses(&FOREIGN_KEY, Some(value.line), message);
    }

    fn node(&mut self, section: &SectionView<'a>, path: &str) {
        self.stored.node_lines.entry(self.node).or_insert(section.line());
        self.statements(section, path, SectionKind::Node);
        if let Some(inner) = section.all_sections().next() {
            let message = format!(
                "section {} is nested inside a node; corosync 3.1.7 ends the node with it and \
                 assigns the following keys to the next node; remove the section",
                quoted(inner.name())
            );
            self.report.misreads(&NESTED_SECTION, Some(inner.line()), message);
        }
        self.node += 1;
    }

    /// Stores the link options under the last `linknumber` in the section, regardless of its
    /// position.
    fn interface(&mut self, section: &SectionView<'a>, path: &str) {
        let mut link = 0;
        let mut options = BTreeMap::new();
        for (name, value) in section.keys() {
            let name = String::from_utf8_lossy(name).into_owned();
            let entry = self.entry(path, &name, value);
            if path != "totem.interface" {
                self.store(joined(path, &name), entry);
            } else if name == self.dialect.link_key() {
                link = entry.number.unwrap_or(link);
            } else if is_link_option(&name) {
                options.insert(name, entry);
            } else {
                self.store(joined(path, &name), entry);
            }
        }
        for (name, entry) in options {
            let dropped = name.starts_with("knet_p")
                && entry.number.is_some_and(|number| number > i128::from(i32::MAX));
            if dropped {
                bad_values::dropped(&name, entry.line, self.report);
            } else {
                self.store(format!("totem.interface.{link}.{name}"), entry);
            }
        }
        for inner in section.all_sections() {
            let path = joined(path, &String::from_utf8_lossy(inner.name()));
            self.section(&inner, &path, SectionKind::Interface.inside(&path));
            self.members(&inner, link);
        }
        if path == "totem.interface" && self.dialect == Dialect::Three {
            double_free::check_interface(section, self.report);
        }
    }

    /// Stores each `memberaddr` of a `member` section. In corosync 2 an interface has several.
    fn members(&mut self, section: &SectionView<'a>, link: i128) {
        if section.name() != b"member" {
            return;
        }
        for (_, value) in section.keys().filter(|(name, _)| *name == b"memberaddr") {
            let count = self.stored.below(&format!("totem.interface.{link}.member.")).count();
            let entry = Entry { text: value.bytes, number: None, line: value.line, faulty: false };
            self.store(format!("totem.interface.{link}.member.{count}"), entry);
        }
    }

    fn logger(&mut self, section: &SectionView<'a>, path: &str) {
        let key = if path == "logging.logging_daemon" { "name" } else { "subsys" };
        let Some(name) = section.value(key) else {
            let message = format!(
                "a {} section has no `{key}`; corosync does not start; add the key",
                quoted(section.name())
            );
            return self.report.refuses(&LOGGER_WITHOUT_NAME, Some(section.line()), message);
        };
        let mut parts = vec![name];
        parts.extend(section.value("subsys").filter(|_| key == "name"));
        if let Some(bad) = parts.iter().find(|part| !crate::conf::scan::is_storable(part.bytes)) {
            let message = format!(
                "{} is not a valid logger name; corosync does not start; use only letters, digits \
                 and `._/:-`",
                quoted(bad.bytes)
            );
            return self.report.refuses(&LOGGER_NAME, Some(bad.line), message);
        }
        let parts: Vec<_> = parts.iter().map(|part| String::from_utf8_lossy(part.bytes)).collect();
        let base = logger_base(key, &parts);
        for (name, value) in section.keys() {
            let name = String::from_utf8_lossy(name);
            let entry = Entry { text: value.bytes, number: None, line: value.line, faulty: false };
            self.store(joined(&base, &name), entry);
        }
        double_free::check_logger(section, self.report);
    }
}

/// Returns the cmap prefix of a logger's keys. The daemon name `corosync` is left out of it.
fn logger_base(key: &str, parts: &[std::borrow::Cow<'_, str>]) -> String {
    match (key, parts) {
        ("name", [daemon]) if daemon == "corosync" => "logging".to_owned(),
        ("name", [daemon]) => format!("logging.logging_daemon.{daemon}"),
        ("name", [daemon, subsys]) if daemon == "corosync" => {
            format!("logging.logger_subsys.{subsys}")
        }
        ("name", [daemon, subsys]) => format!("logging.logging_daemon.{daemon}.{subsys}"),
        (_, parts) => format!("logging.logger_subsys.{}", parts.join(".")),
    }
}

/// Whether this key of an `interface` section is stored per link.
fn is_link_option(name: &str) -> bool {
    let options =
        ["bindnetaddr", "mcastaddr", "broadcast", "mcastport", "ttl", "knet_link_priority"];
    let knet = ["knet_ping_interval", "knet_ping_timeout", "knet_ping_precision"];
    let more = ["knet_pong_count", "knet_transport"];
    options.contains(&name) || knet.contains(&name) || more.contains(&name)
}

fn joined(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }
}
