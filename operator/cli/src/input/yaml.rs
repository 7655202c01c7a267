//! Turns YAML or JSON into the values that kubectl would send to the API server.
//!
//! `granit-parser`, the parser below kube's `serde-saphyr`, handles the syntax. The values are
//! built here because kubectl departs from the YAML specification in ways that serde libraries do
//! not offer: the last of two equal keys wins, and a merge key overrides the keys before it.

use std::collections::{HashMap, HashSet};

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use granit_parser::{Event, Options, Parser, ScalarStyle, StrInput};
use serde::de::IgnoredAny;
use serde_json::{Map, Value};

use super::scalar;

/// The size of all values in a file. A unit of size takes up to about 64 bytes of memory.
const MAX_SIZE: usize = 1_000_000;
/// The part of that size which anchors and aliases may copy.
const MAX_COPIED: usize = 100_000;
const MAPPING_SIZE: usize = 10;
const BYTES_PER_UNIT: usize = 64;
const MAX_DEPTH: usize = 64;
/// Errors beyond these limits are reported at the line of a parent.
const MAX_PLACES: usize = 20_000;
const MAX_PATH_BYTES: usize = 128;

/// The contents of a file.
#[derive(Debug, Default)]
pub struct Parsed {
    /// Each document that is not empty, with the number of its first line.
    pub documents: Vec<(usize, Value)>,
    /// The path and line of each key and list item, in the order of the file.
    pub places: Vec<(String, usize)>,
    /// Each key whose value was replaced, with the number of the line that replaced it.
    pub overridden: Vec<(usize, String)>,
    size: usize,
    copied: usize,
    /// The line that is being read.
    line: usize,
}

/// Parses all documents of a file. `name` is used in errors.
pub fn parse(name: &str, text: &str) -> Result<Parsed> {
    // `cat` leaves a byte order mark at the start of each file that it joins.
    let text = text.replace("\n\u{feff}", "\n");
    let mut parsed = Parsed::default();
    parsed.read(&text).with_context(|| format!("{name}:{}", parsed.line))?;
    Ok(parsed)
}

impl Parsed {
    fn read(&mut self, text: &str) -> Result<()> {
        for (index, line) in text.lines().enumerate() {
            self.line = index + 1;
            check_line(line)?;
        }
        let mut rest = text;
        let mut lines_before = 0;
        while !rest.is_empty() {
            let (part, after) = rest.split_at(json_object_length(rest).unwrap_or(rest.len()));
            let mut options = Options::default();
            options.emit_comments = false;
            options.disallow_directives = true;
            let events = Parser::new_from_str_with_options(part, options);
            Composer {
                events,
                lines_before,
                anchors: HashMap::new(),
                path: String::new(),
                parsed: self,
            }
            .documents()?;
            lines_before += part.matches('\n').count();
            rest = after;
        }
        Ok(())
    }

    fn grow(&mut self, size: usize) -> Result<()> {
        self.size += size;
        ensure!(self.size <= MAX_SIZE, "the file has too many values; the limit is {MAX_SIZE}");
        Ok(())
    }

    fn copy(&mut self, size: usize) -> Result<()> {
        self.copied += size;
        ensure!(
            self.copied <= MAX_COPIED,
            "anchors and aliases copy too many values; the limit is {MAX_COPIED}"
        );
        Ok(())
    }
}

/// Refuses what kubectl refuses and the parser would accept.
fn check_line(line: &str) -> Result<()> {
    if let Some(c) = line.chars().find(|c| c.is_control() && !"\t\r\u{85}".contains(*c)) {
        bail!("YAML does not allow the control character U+{:04X}; remove it", u32::from(c));
    }
    let after_separator = line.strip_prefix("---").unwrap_or_default().trim();
    ensure!(
        after_separator.is_empty() || after_separator.starts_with('#'),
        "only a comment may follow `---` on the same line"
    );
    Ok(())
}

/// The length of the JSON object at the start. `jq` prints several without a separator.
fn json_object_length(text: &str) -> Option<usize> {
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
    let is_object = text.trim_start().starts_with('{') && values.next()?.is_ok();
    is_object.then(|| values.byte_offset())
}

/// Builds values from the events of the parser.
struct Composer<'a> {
    events: Parser<'a, StrInput<'a>>,
    lines_before: usize,
    /// The value and the size of each complete anchor.
    anchors: HashMap<usize, (Value, usize)>,
    /// The path of the value that is being read.
    path: String,
    parsed: &'a mut Parsed,
}

impl<'a> Composer<'a> {
    fn documents(mut self) -> Result<()> {
        loop {
            let event = self.event()?;
            if event == Event::StreamEnd {
                return Ok(());
            }
            if event.is_node() {
                let line = self.parsed.line;
                let value = self.node(&event, 0)?;
                self.parsed.documents.extend((!value.is_null()).then_some((line, value)));
                self.anchors.clear();
            }
        }
    }

    fn event(&mut self) -> Result<Event<'a>> {
        match self.events.next().context("the file ends unexpectedly")? {
            Ok((event, span)) => {
                self.parsed.line = self.lines_before + span.start.line();
                Ok(event)
            }
            Err(error) => {
                self.parsed.line = self.lines_before + error.marker().line();
                Err(anyhow!("invalid YAML: {}", error.info()))
            }
        }
    }

    fn node(&mut self, start: &Event<'_>, depth: usize) -> Result<Value> {
        ensure!(depth < MAX_DEPTH, "values are nested too deeply; the limit is {MAX_DEPTH} levels");
        let size_before = self.parsed.size;
        let value = match start {
            Event::Alias(anchor) => return self.alias(*anchor),
            Event::Scalar(text, style, _, tag) => {
                self.parsed.grow(1 + text.len() / BYTES_PER_UNIT)?;
                scalar::resolve(text, *style, tag.as_deref())?
            }
            Event::SequenceStart(..) => self.sequence(depth + 1)?,
            Event::MappingStart(..) => self.mapping(depth + 1)?,
            _ => bail!("invalid YAML: a value is missing"),
        };
        if let Some(anchor) = start.anchor_id() {
            let size = self.parsed.size - size_before;
            self.parsed.copy(size)?;
            self.anchors.insert(anchor, (value.clone(), size));
        }
        Ok(value)
    }

    /// Reads a field or an item, and records its place.
    fn child(&mut self, step: &str, line: usize, start: &Event<'_>, depth: usize) -> Result<Value> {
        let length = self.path.len();
        self.path.push_str(step);
        if self.path.len() <= MAX_PATH_BYTES && self.parsed.places.len() < MAX_PLACES {
            self.parsed.places.push((self.path.clone(), line));
        }
        let value = self.node(start, depth);
        self.path.truncate(length);
        value
    }

    fn alias(&mut self, anchor: usize) -> Result<Value> {
        let found = self.anchors.get(&anchor);
        let (value, size) = found.context("an alias must follow the end of its anchor's value")?;
        self.parsed.copy(*size)?;
        self.parsed.grow(*size)?;
        Ok(value.clone())
    }

    fn sequence(&mut self, depth: usize) -> Result<Value> {
        self.parsed.grow(2)?;
        let mut items = Vec::new();
        loop {
            match self.event()? {
                Event::SequenceEnd => return Ok(items.into()),
                event => items.push(self.child(
                    &format!("[{}]", items.len()),
                    self.parsed.line,
                    &event,
                    depth,
                )?),
            }
        }
    }

    fn mapping(&mut self, depth: usize) -> Result<Value> {
        self.parsed.grow(MAPPING_SIZE)?;
        let mut fields = Map::new();
        let mut written = HashSet::new();
        loop {
            let event = self.event()?;
            if event == Event::MappingEnd {
                return Ok(fields.into());
            }
            let line = self.parsed.line;
            let key = key(self.node(&event, depth)?)?;
            let start = self.event()?;
            let value = self.child(&format!(".{key}"), line, &start, depth)?;
            let is_merge = event.scalar() == Some(("<<", ScalarStyle::Plain));
            let entries = if is_merge { merged(value)? } else { Map::from_iter([(key, value)]) };
            // Replacing a merged value is the purpose of a merge. Replacing any other is a mistake.
            for (key, value) in entries {
                if written.contains(&key) {
                    self.parsed.overridden.push((line, key.clone()));
                } else if !is_merge {
                    written.insert(key.clone());
                }
                fields.insert(key, value);
            }
        }
    }
}

fn key(value: Value) -> Result<String> {
    match value {
        Value::String(text) => Ok(text),
        Value::Bool(_) | Value::Number(_) => Ok(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => bail!("a key must be a string"),
    }
}

/// The entries that `<<` adds. In a list of mappings, the first one wins.
fn merged(value: Value) -> Result<Map<String, Value>> {
    let sources = if let Value::Array(sources) = value { sources } else { vec![value] };
    let mut entries = Map::new();
    for source in sources.into_iter().rev() {
        let Value::Object(fields) = source else {
            bail!("the merge key `<<` needs a mapping or a list of mappings");
        };
        entries.extend(fields);
    }
    Ok(entries)
}
