//! Checks that every link points to an existing file and heading, and that the table of contents
//! lists every page once.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

use super::Page;

/// The table of contents.
const SUMMARY: &str = "SUMMARY.md";

/// Returns an error for each broken link, and for each page that the table of contents omits or
/// repeats.
pub fn faults(pages: &[Page]) -> Vec<String> {
    let mut faults = Vec::new();
    for page in pages {
        for (number, line) in page.prose() {
            let broken = targets(line).into_iter().filter(|target| !exists(page, target, pages));
            let at = format!("{}:{number}", page.name);
            faults.extend(broken.map(|target| format!("{at}: broken link `{target}`")));
        }
    }
    let contents = pages.iter().find(|page| page.name == SUMMARY);
    let lines = contents.into_iter().flat_map(Page::prose);
    let listed: Vec<String> = lines.flat_map(|(_, line)| targets(line)).collect();
    for page in pages.iter().filter(|page| page.name != SUMMARY) {
        let times = listed.iter().filter(|name| **name == page.name).count();
        if times != 1 {
            faults
                .push(format!("{}: listed in {SUMMARY} {times} times instead of once", page.name));
        }
    }
    faults
}

/// Returns the targets of a line's links, ignoring code spans.
fn targets(line: &str) -> Vec<String> {
    let plain: String = line.split('`').step_by(2).collect();
    let links = plain.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    links.map(str::to_owned).collect()
}

/// Whether the target of a link exists. External links are not checked.
fn exists(page: &Page, target: &str, pages: &[Page]) -> bool {
    if target.contains("://") {
        return true;
    }
    let (path, anchor) = target.split_once('#').map_or((target, None), |(p, a)| (p, Some(a)));
    let path = if path.is_empty() { page.name.clone() } else { resolve(&page.name, path) };
    match pages.iter().find(|page| page.name == path) {
        Some(page) => anchor.is_none_or(|anchor| anchors(page).contains(anchor)),
        None => Path::new(&super::directory()).join(&path).exists(),
    }
}

/// Converts a path relative to a page into one relative to the documentation's root.
fn resolve(page: &str, path: &str) -> String {
    let mut from = PathBuf::from(page);
    from.pop();
    let mut to = PathBuf::new();
    for part in from.join(path).components() {
        if part != Component::ParentDir || !to.pop() {
            to.push(part);
        }
    }
    to.to_string_lossy().into_owned()
}

/// The anchors of a page's headings, as mdBook and GitHub generate them.
fn anchors(page: &Page) -> BTreeSet<String> {
    let headings = page.prose().filter_map(|(_, line)| line.strip_prefix('#'));
    headings.map(|heading| anchor(heading.trim_start_matches('#').trim())).collect()
}

fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter_map(|c| match c {
        c if c.is_alphanumeric() || c == '_' || c == '-' => Some(c.to_ascii_lowercase()),
        c if c.is_whitespace() => Some('-'),
        _ => None,
    });
    kept.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(name: &str, text: &str) -> Page {
        Page { name: name.to_owned(), text: text.to_owned() }
    }

    #[test]
    fn reports_a_link_to_a_missing_page_or_heading() {
        let pages = [
            page("SUMMARY.md", "- [A](a.md)\n- [B](b/c.md)\n"),
            page("a.md", "# One `pve` thing\n[b](b/c.md), [x](b/d.md), [y](b/c.md#two)\n"),
            page(
                "b/c.md",
                "[a](../a.md#one-pve-thing) `[no](link)` <https://x.y> [x](https://x.y)\n",
            ),
        ];
        let expected = ["a.md:2: broken link `b/d.md`", "a.md:2: broken link `b/c.md#two`"];
        assert_eq!(faults(&pages), expected);
    }

    #[test]
    fn reports_a_page_that_the_summary_omits_or_repeats() {
        let pages = [
            page("SUMMARY.md", "- [A](a.md)\n- [again](a.md)\n"),
            page("a.md", ""),
            page("b.md", ""),
        ];
        let expected = [
            "a.md: listed in SUMMARY.md 2 times instead of once",
            "b.md: listed in SUMMARY.md 0 times instead of once",
        ];
        assert_eq!(faults(&pages), expected);
    }
}
