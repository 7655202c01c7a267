//! Reads the modules of a crate and finds the dependencies between them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use syn::Item;

use crate::module::{Import, Module, Segments, is_test};

/// Bounds the search through imports, which may refer to each other.
const MAX_DEPTH: u8 = 8;

/// The modules of a library or a binary, by their path below its root.
#[derive(Debug, Default)]
pub struct ModuleTree(pub BTreeMap<Segments, Module>);

/// The use of an item that another module of the same crate defines.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Dependency {
    pub from: Segments,
    pub to: Segments,
    pub item: String,
}

impl std::fmt::Display for Dependency {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} uses {}::{}", name(&self.from), name(&self.to), self.item)
    }
}

/// Formats the path of a module.
pub fn name(module: &[String]) -> String {
    if module.is_empty() { "crate".to_owned() } else { module.join("::") }
}

/// The meaning of a path.
enum Target {
    Module(Segments),
    Item(Segments, String),
}

impl ModuleTree {
    /// Reads the crate whose root is this file.
    pub fn read(root: &Path) -> Result<Self> {
        let mut tree = Self::default();
        tree.add(&Segments::new(), &parse(root)?, root.parent().context("no directory")?)?;
        Ok(tree)
    }

    /// Reads a crate that has only inline modules.
    pub fn of_source(source: &str) -> Result<Self> {
        let mut tree = Self::default();
        tree.add(&Segments::new(), &syn::parse_file(source)?.items, Path::new(""))?;
        Ok(tree)
    }

    fn add(&mut self, path: &Segments, items: &[Item], directory: &Path) -> Result<()> {
        self.0.insert(path.clone(), Module::new(items));
        for item in items {
            let Item::Mod(child) = item else { continue };
            if is_test(&child.attrs) {
                continue;
            }
            let name = child.ident.to_string();
            let path = joined(path, &name);
            let directory = directory.join(&name);
            match &child.content {
                Some((_, items)) => self.add(&path, items, &directory)?,
                None => self.add(&path, &parse(&file_of(&directory))?, &directory)?,
            }
        }
        Ok(())
    }

    /// All uses of items across modules. A re-exported item counts for the module that defines it. A
    /// re-export is a use too, unless a module offers an item of its own children.
    pub fn dependencies(&self) -> BTreeSet<Dependency> {
        let mut all = BTreeSet::new();
        for (from, module) in &self.0 {
            let imported = module.imports.iter().map(|import| (&import.path, import.is_reexport));
            for (path, is_reexport) in imported.chain(module.paths.iter().map(|it| (it, false))) {
                if let Some(Target::Item(to, item)) = self.resolve(from, path, MAX_DEPTH)
                    && to != *from
                    && !(is_reexport && to.starts_with(from))
                {
                    all.insert(Dependency { from: from.clone(), to, item });
                }
            }
        }
        all
    }

    /// Returns `None` for a local variable, and for anything outside the crate.
    fn resolve(&self, from: &Segments, path: &[String], depth: u8) -> Option<Target> {
        let mut at = from.clone();
        for (index, segment) in path.iter().enumerate() {
            match segment.as_str() {
                "crate" => at.clear(),
                "self" => {}
                "super" => drop(at.pop()),
                name => match self.look_up(&at, name, index + 1 == path.len(), depth) {
                    Some(Target::Module(module)) => at = module,
                    // A macro may define an item that `Module` does not see.
                    None if index > 0 => return Some(Target::Item(at, name.to_owned())),
                    found => return found,
                },
            }
        }
        Some(Target::Module(at))
    }

    /// A function may share its name with a module. Only the last segment of a path can mean it.
    fn look_up(&self, at: &Segments, name: &str, is_last: bool, depth: u8) -> Option<Target> {
        let module = self.0.get(at)?;
        let depth = depth.checked_sub(1)?;
        let child = Some(joined(at, name)).filter(|child| self.0.contains_key(child));
        if !is_last && child.is_some() {
            return child.map(Target::Module);
        }
        let own = module.defined.contains(name).then(|| Target::Item(at.clone(), name.to_owned()));
        let imported = module.imports.iter().filter_map(|Import { name: bound, path, .. }| {
            if bound == name {
                return self.resolve(at, path, depth);
            }
            match (bound == "*").then(|| self.resolve(at, path, depth))?? {
                Target::Module(source) => self.look_up(&source, name, is_last, depth),
                Target::Item(..) => None,
            }
        });
        let candidates = own.into_iter().chain(imported).chain(child.map(Target::Module));
        candidates.min_by_key(|target| matches!(target, Target::Module(_)) == is_last)
    }
}

fn joined(path: &[String], name: &str) -> Segments {
    path.iter().cloned().chain([name.to_owned()]).collect()
}

fn file_of(directory: &Path) -> PathBuf {
    let file = directory.with_extension("rs");
    if file.exists() { file } else { directory.join("mod.rs") }
}

fn parse(file: &Path) -> Result<Vec<Item>> {
    let context = || format!("failed to parse {}", file.display());
    let source = std::fs::read_to_string(file).with_context(context)?;
    Ok(syn::parse_file(&source).with_context(context)?.items)
}
