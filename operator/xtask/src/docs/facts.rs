//! The pages in `facts/` document the behaviour of corosync, pmxcfs and Proxmox VE. This module
//! checks that every section that a source file cites exists.

use std::collections::BTreeSet;

use super::Page;

/// The pages in `facts/`, which are cited by file name: `corosync.md 5.6`.
const CITED: [&str; 3] = ["corosync.md", "pmxcfs.md", "pve.md"];

/// Returns an error for each citation without a matching heading.
pub fn faults(pages: &[Page], sources: &[Page]) -> Vec<String> {
    let mut faults = Vec::new();
    for name in CITED {
        let page = pages.iter().find(|page| page.name.strip_prefix("facts/") == Some(name));
        let there = page.map(sections).unwrap_or_default();
        for source in sources {
            let missing = cited(&source.text, name).into_iter().filter(|no| !there.contains(no));
            let errors = missing.map(|no| format!("{}: there is no `{name} {no}`", source.name));
            faults.extend(errors);
        }
    }
    faults
}

/// The section numbers of a page's headings.
fn sections(page: &Page) -> BTreeSet<&str> {
    let headings = page.prose().filter_map(|(_, line)| line.strip_prefix("## "));
    headings.filter_map(|heading| heading.split(' ').next()).collect()
}

/// Returns the sections of a page that a source cites. A citation may be a list such as
/// `5.2, 5.3 and 6`, and may continue on the next comment line.
fn cited<'a>(source: &'a str, page: &str) -> Vec<&'a str> {
    let mut cited = Vec::new();
    for behind in source.split(page).skip(1) {
        let words = behind.split_whitespace().filter(|word| !word.starts_with("//"));
        for word in words.filter(|word| !["and", "to"].contains(word)) {
            let end = word.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(word.len());
            let number = word[..end].trim_end_matches('.');
            if number.is_empty() {
                break;
            }
            cited.push(number);
            if !["", ","].contains(&&word[number.len()..]) {
                break;
            }
        }
    }
    cited
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(name: &str, text: &str) -> Page {
        Page { name: name.to_owned(), text: text.to_owned() }
    }

    #[test]
    fn reports_a_citation_of_a_missing_section() {
        let pages = [page("facts/pve.md", "# Facts\n\n## 2.1 One\n\n## 7 Two\n")];
        let sources = [
            page("a.rs", "//! Why (facts/pve.md 2.1,\n//! 7), and so on.\n"),
            page(
                "b.rs",
                "live(\"pve.md 2.5\")).since(\"3.0\"),\n/// pve.md 2.1 to 2.3: 9 of pve.md.\n",
            ),
        ];
        let errors = ["b.rs: there is no `pve.md 2.5`", "b.rs: there is no `pve.md 2.3`"];
        assert_eq!(faults(&pages, &sources), errors);
    }
}
