//! Checks the documentation in `operator/docs`, and builds it with mdBook.

mod facts;
mod links;
mod tables;

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};

use crate::cargo;
use crate::step::step;

/// The arguments for installing mdBook. Building needs none of its default features except search.
const MDBOOK: [&str; 4] = ["mdbook", "--no-default-features", "--features", "search"];

/// A Markdown page, or a source file whose citations are checked.
#[derive(Debug)]
struct Page {
    /// Its path with slashes, relative to the documentation (pages) or to the workspace (sources).
    name: String,
    text: String,
}

/// Checks the pages, builds them in cargo's target directory and prints the path of the index.
pub fn build() -> Result<()> {
    step("checking the documentation's links, tables and citations", check)?;
    cargo::ensure_installed("mdbook", &MDBOOK)?;
    let out = cargo::target().join("book");
    step("building the documentation", || {
        let mut mdbook = Command::new("mdbook");
        mdbook.arg("build").arg(directory()).arg("--dest-dir").arg(&out);
        let done = mdbook.status().context("cannot start mdbook")?;
        ensure!(done.success(), "mdbook could not build {}", directory());
        Ok(())
    })?;
    println!("{}", out.join("index.html").display());
    Ok(())
}

/// The pages and images, relative to the documentation's directory.
pub fn shipped_files() -> Result<Vec<String>> {
    let mut names: Vec<String> = pages()?.into_iter().map(|page| page.name).collect();
    for image in fs::read_dir(Path::new(&directory()).join("images"))? {
        names.push(format!("images/{}", image?.file_name().display()));
    }
    Ok(names)
}

fn check() -> Result<()> {
    let faults = faults(&pages()?, &sources()?);
    ensure!(faults.is_empty(), "{}", faults.join("\n"));
    Ok(())
}

/// Returns all broken references: links between pages, tests that pages name, and sections that
/// sources cite.
fn faults(pages: &[Page], sources: &[Page]) -> Vec<String> {
    [links::faults(pages), tables::faults(pages), facts::faults(pages, sources)].concat()
}

/// The documentation's directory.
fn directory() -> String {
    cargo::root().join("operator/docs").to_string_lossy().into_owned()
}

/// Reads all pages, including the table of contents.
fn pages() -> Result<Vec<Page>> {
    let mut pages = Vec::new();
    collect(Path::new(&directory()), "", ".md", &mut pages)
        .context("cannot read the documentation")?;
    pages.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(pages)
}

/// Every source file of the workspace.
fn sources() -> Result<Vec<Page>> {
    let mut sources = Vec::new();
    for directory in ["crds", "e2e", "operator"] {
        let prefix = format!("{directory}/");
        collect(&cargo::root().join(directory), &prefix, ".rs", &mut sources)
            .context("cannot read the sources")?;
    }
    sources.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(sources)
}

fn collect(directory: &Path, prefix: &str, ending: &str, pages: &mut Vec<Page>) -> Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if path.is_dir() {
            collect(&path, &format!("{prefix}{name}/"), ending, pages)?;
        } else if name.ends_with(ending) {
            pages.push(Page { name: format!("{prefix}{name}"), text: fs::read_to_string(&path)? });
        }
    }
    Ok(())
}

impl Page {
    /// The lines outside of fenced blocks, with their numbers.
    fn prose(&self) -> impl Iterator<Item = (usize, &str)> {
        let mut fenced = false;
        (1..).zip(self.text.lines()).filter(move |(_, line)| {
            let is_fence = line.starts_with("```");
            fenced ^= is_fence;
            !fenced && !is_fence
        })
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::Args;

    #[test]
    fn all_links_tests_and_citations_exist() {
        let faults = faults(&pages().unwrap(), &sources().unwrap());
        assert!(faults.is_empty(), "{}", faults.join("\n"));
    }

    #[test]
    fn every_documented_xtask_command_parses() {
        let mut seen = 0;
        for page in pages().unwrap() {
            for line in page.text.lines() {
                let Some(command) = line.strip_prefix("$ cargo xtask ") else { continue };
                let words = command.split(" #").next().unwrap_or_default().split_whitespace();
                let parsed = Args::try_parse_from(["cargo xtask"].into_iter().chain(words));
                assert!(parsed.is_ok(), "{}: `{line}`: {}", page.name, parsed.unwrap_err());
                seen += 1;
            }
        }
        assert!(seen > 0, "the documentation contains no xtask command");
    }

    #[test]
    fn fenced_blocks_are_not_prose() {
        let text = "a\n```sh\n[x](nowhere)\n```\nb\n".to_owned();
        let page = Page { name: "x.md".to_owned(), text };
        assert_eq!(page.prose().collect::<Vec<_>>(), [(1, "a"), (5, "b")]);
    }
}
