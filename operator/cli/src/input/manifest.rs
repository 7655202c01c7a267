//! Reads Kubernetes objects from a file, and validates the `PveCluster`s and `PveHost`s among them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context as _, Result, bail, ensure};
use kube::{Resource, ResourceExt as _};
use pvecm_crds::{PveChange, PveCluster, PveClusterSpec, PveHost};
use serde::Deserialize as _;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::schema::{Violation, shortened, suggestion};
use super::validate::{Validated, Validator};
use super::{Input, directory, yaml};
use crate::output;

/// The most messages of one kind that are shown about one object or file.
const MAX_MESSAGES: usize = 20;

/// One object of a file.
#[derive(Debug, Clone)]
pub struct Document {
    /// The object as it is written.
    pub json: Value,
    /// The file, and the line at which the object or its list starts.
    pub origin: String,
    file: String,
    /// The lines of its fields, by their path with a leading dot.
    lines: BTreeMap<String, usize>,
}

impl Document {
    /// The object's kind.
    pub fn kind(&self) -> &str {
        self.json["kind"].as_str().unwrap_or_default()
    }

    /// The object's name, or an empty string.
    pub fn name(&self) -> &str {
        self.json["metadata"]["name"].as_str().unwrap_or_default()
    }

    fn describe(&self, violations: &[Violation]) -> Vec<String> {
        let object = format!("{} {}", shortened(self.kind()), shortened(self.name()));
        let object = object.trim_end();
        let shown = violations.iter().take(MAX_MESSAGES);
        let mut lines: Vec<_> =
            shown.map(|it| format!("{}: {object}: {it}", self.place(&it.path))).collect();
        if violations.len() > MAX_MESSAGES {
            lines.push(format!(
                "{}: {object}: {} more",
                self.origin,
                violations.len() - MAX_MESSAGES
            ));
        }
        lines
    }

    /// The file, and the line of a field or of its nearest parent.
    fn place(&self, path: &str) -> String {
        let path = format!(".{path}");
        let ends =
            std::iter::once(path.len()).chain(path.rmatch_indices(['.', '[']).map(|(at, _)| at));
        let line = ends.into_iter().find_map(|end| self.lines.get(&path[..end]));
        line.map_or_else(|| self.origin.clone(), |line| format!("{}:{line}", self.file))
    }

    /// Warns about the entries of a `PveCluster` that are valid but probably mistaken.
    fn print_spec_warnings(&self) {
        // Validation reports a spec that cannot be decoded.
        let Ok(spec) = PveClusterSpec::deserialize(&self.json["spec"]) else { return };
        let warnings = spec.warnings().into_iter();
        let warnings: Vec<_> = warnings.map(|it| Violation::new(it.field, it.sentence)).collect();
        for line in self.describe(&warnings) {
            output::note(format!("warning: {line}"));
        }
    }

    /// Finds a mistake in `apiVersion` or `kind` that would hide one of our objects.
    fn wrong_type(&self) -> Option<Violation> {
        let kinds = [PveCluster::kind(&()), PveHost::kind(&()), PveChange::kind(&())];
        let kinds = kinds.each_ref().map(AsRef::<str>::as_ref);
        let version = self.json["apiVersion"].as_str().unwrap_or_default();
        let served = PveCluster::api_version(&());
        let in_our_group = version.split('/').next() == Some(pvecm_crds::GROUP);
        let (path, message) = match kinds.contains(&self.kind()) {
            true if version != served => ("apiVersion", format!("must be {served}")),
            false if in_our_group => {
                let hint = suggestion(self.kind(), &kinds).unwrap_or_default();
                ("kind", format!("must be one of {}{hint}", kinds.join(", ")))
            }
            false if version.is_empty() => ("apiVersion", "is required".to_owned()),
            true | false => return None,
        };
        Some(Violation::new(path.to_owned(), message))
    }
}

/// Reads all objects of a file. A list is replaced by its items.
pub fn documents(input: &Input) -> Result<Vec<Document>> {
    documents_in(input, &input.unicode()?)
}

/// `input` only names the text.
fn documents_in(input: &Input, text: &str) -> Result<Vec<Document>> {
    let parsed = yaml::parse(&input.to_string(), text)?;
    for (line, key) in parsed.overridden.iter().take(MAX_MESSAGES) {
        let key = shortened(key);
        output::note(format!(
            "warning: {input}:{line}: `{key}` is set twice; the later value is used, as in kubectl"
        ));
    }
    let mut documents = Vec::new();
    let starts: Vec<usize> = parsed.documents.iter().map(|(line, _)| *line).collect();
    for (at, (line, json)) in parsed.documents.into_iter().enumerate() {
        let origin = format!("{input}:{line}");
        let from = |line: usize| parsed.places.partition_point(|(_, of)| *of < line);
        let places = &parsed.places
            [from(line)..starts.get(at + 1).map_or(parsed.places.len(), |next| from(*next))];
        // The items of a list are reported at its first line.
        let places = if json.get("items").is_some() { &[] } else { places };
        for json in items(json) {
            ensure!(
                json["kind"].as_str().is_some_and(|kind| !kind.is_empty()),
                "{origin}: this is not a Kubernetes object, because it has no `kind`"
            );
            documents.push(Document {
                json,
                origin: origin.clone(),
                file: input.to_string(),
                lines: places.iter().cloned().collect(),
            });
        }
    }
    Ok(documents)
}

fn items(mut json: Value) -> Vec<Value> {
    let mut items = match json.get_mut("items") {
        Some(Value::Array(items)) => std::mem::take(items),
        Some(Value::Null) => Vec::new(),
        Some(_) | None => return vec![json],
    };
    // The items of a `PveHostList` may leave their type to the list.
    let kind = json["kind"].as_str().and_then(|kind| kind.strip_suffix("List"));
    for item in items.iter_mut().filter_map(Value::as_object_mut) {
        if !item.contains_key("kind") && !item.contains_key("apiVersion") {
            item.insert("kind".to_owned(), kind.into());
            item.insert("apiVersion".to_owned(), json["apiVersion"].clone());
        }
    }
    items
}

/// A file with objects that the API server would refuse.
#[derive(Debug, Default)]
pub struct Invalid {
    /// One line for each violation, with the file, the object and the field.
    lines: Vec<String>,
    /// Whether an object has a wrong type or lacks a field, so that it cannot even be decoded.
    pub is_malformed: bool,
    /// The kind and name of each invalid object.
    pub objects: Vec<(String, String)>,
}

impl Invalid {
    /// Prints each violation on its own line, and returns the exit code.
    pub fn report(&self) -> ExitCode {
        for line in &self.lines {
            output::note(format!("error: {line}"));
        }
        ExitCode::from(if self.is_malformed { 2 } else { 1 })
    }

    fn add(&mut self, document: &Document, violations: &[Violation]) {
        self.lines.extend(document.describe(violations));
        self.objects.push((document.kind().to_owned(), document.name().to_owned()));
    }
}

impl fmt::Display for Invalid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.lines.join("; "))
    }
}

impl std::error::Error for Invalid {}

/// A valid object.
#[derive(Debug)]
pub struct Object<T> {
    /// The object with its defaults.
    pub value: T,
    /// The object as it is written. Send this one to the API server, so that the field manager does
    /// not come to own the defaults.
    pub json: Value,
}

/// The objects of one file.
#[derive(Debug)]
pub struct Manifests {
    /// The `PveCluster`s.
    pub clusters: Vec<Object<PveCluster>>,
    /// The `PveHost`s.
    pub hosts: Vec<Object<PveHost>>,
    /// Objects of other kinds, which are not validated.
    pub others: Vec<Document>,
    input: Input,
}

/// What the objects of a file are used for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// They are to be applied, so they are validated as the API server would.
    Apply,
    /// They came from an API server, whose CRDs may have a newer status than this program knows.
    Report,
}

impl Manifests {
    /// Reads objects that are meant to be applied. If any is invalid, the error is an [`Invalid`].
    pub fn read(input: &Input) -> Result<Self> {
        Self::load(input, documents(input)?, Purpose::Apply)
    }

    /// Like [`Self::read`], for what Flux or Argo CD would apply from a directory.
    pub fn read_directory(path: &Path) -> Result<Self> {
        Self::load(
            &path.into(),
            directory::files(path)?
                .iter()
                .map(|(input, text)| documents_in(input, text))
                .collect::<Result<Vec<_>>>()?
                .concat(),
            Purpose::Apply,
        )
    }

    /// Reads the output of `kubectl get pvehosts -o yaml`.
    pub fn read_hosts(input: &Input) -> Result<Vec<PveHost>> {
        let file = Self::load(input, documents(input)?, Purpose::Report)?;
        let is_empty = file.clusters.is_empty() && file.others.is_empty();
        ensure!(
            !file.hosts.is_empty() || is_empty,
            "{input} contains no PveHost; create it with `kubectl get pvehosts -o yaml`"
        );
        let mut names = BTreeSet::new();
        if let Some(host) = file.hosts.iter().find(|host| !names.insert(host.value.name_any())) {
            let name = host.value.name_any();
            bail!("{input} contains the PveHost {name} twice; list the hosts of one namespace");
        }
        Ok(file.hosts.into_iter().map(|host| host.value).collect())
    }

    /// The `PveCluster` of this name, or the only one.
    pub fn cluster(&self, name: Option<&str>) -> Result<&Object<PveCluster>> {
        let input = &self.input;
        let names: Vec<_> = self.clusters.iter().map(|cluster| cluster.value.name_any()).collect();
        let all = self.clusters.iter().zip(&names);
        let matching: Vec<_> =
            all.filter(|(_, own)| name.is_none_or(|name| name == *own)).collect();
        let names = names.join(", ");
        match (matching.as_slice(), name) {
            ([(cluster, _)], _) => Ok(cluster),
            ([], Some(name)) if !names.is_empty() => {
                bail!("{input} contains no PveCluster {name}, only {names}")
            }
            ([], _) => bail!("{input} contains no PveCluster{}", self.other_kinds()),
            _ => bail!("{input} contains several PveClusters ({names}); give each its own file"),
        }
    }

    fn other_kinds(&self) -> String {
        let hosts = self.hosts.first().map(|_| "PveHost");
        let kinds: BTreeSet<_> = self.others.iter().map(Document::kind).chain(hosts).collect();
        let kinds: Vec<_> = kinds.into_iter().take(MAX_MESSAGES).map(shortened).collect();
        if kinds.is_empty() {
            ": it is empty".to_owned()
        } else {
            format!(", only {}", kinds.join(", "))
        }
    }

    fn load(input: &Input, documents: Vec<Document>, purpose: Purpose) -> Result<Self> {
        let mut invalid = Invalid::default();
        let mut clusters = Vec::new();
        let mut hosts = Vec::new();
        let mut others = Vec::new();
        for document in documents {
            if let Some(violation) = document.wrong_type() {
                invalid.add(&document, &[violation]);
                invalid.is_malformed = true;
                continue;
            }
            match document.kind() {
                "PveCluster" => {
                    document.print_spec_warnings();
                    clusters.push(document);
                }
                "PveHost" => hosts.push(document),
                _ => others.push(document),
            }
        }
        let clusters = decode(clusters, purpose, &mut invalid)?;
        let hosts = decode(hosts, purpose, &mut invalid)?;
        if !invalid.lines.is_empty() {
            return Err(invalid.into());
        }
        Ok(Self { clusters, hosts, others, input: input.clone() })
    }
}

/// Validates documents of one kind. Returns the valid ones, and adds the others to `invalid`.
fn decode<T: Resource<DynamicType = ()> + DeserializeOwned>(
    documents: Vec<Document>,
    purpose: Purpose,
    invalid: &mut Invalid,
) -> Result<Vec<Object<T>>> {
    let Some(first) = documents.first() else { return Ok(Vec::new()) };
    let mut validator = Validator::new(first.kind())?;
    let mut objects = Vec::new();
    for document in documents {
        let Validated { mut object, mut violations, in_status } =
            validator.validate(&document.json);
        match purpose {
            Purpose::Apply if !in_status.is_empty() => {
                violations
                    .extend(in_status.into_iter().filter(|violation| violation.is_unknown_field));
                object["status"] = Value::Null;
            }
            Purpose::Apply | Purpose::Report => {
                for line in document.describe(&in_status) {
                    output::note(format!("warning: {line}"));
                }
            }
        }
        let decoded = serde_json::from_value(object);
        if violations.is_empty() {
            let context = || format!("{}: cannot read {}", document.origin, document.name());
            objects.push(Object { value: decoded.with_context(context)?, json: document.json });
        } else {
            invalid.add(&document, &violations);
            invalid.is_malformed |= decoded.is_err();
        }
    }
    Ok(objects)
}
