//! Checks that the tests named in the documentation's tables exist, and that the table of
//! administrator tasks is complete.

use std::fs;
use std::path::{Path, PathBuf};

use super::Page;
use crate::cargo;

/// The heading of a table's last column, if that column names tests.
const SHOWN_BY: &str = "Shown by";
/// The page with a row for each task that Proxmox VE's guides assign to the administrator.
const DUTIES: &str = "duties.md";
/// The number of tasks, which are named G01 and so on.
const COUNT: usize = 83;
/// The allowed prefixes of a cell that explains why it names no test.
const NONE: [&str; 3] = ["not needed", "not built", "not tested"];
/// The directory of the end-to-end tests, whose paths in the documentation have no crate name.
const SCENARIOS: &str = "e2e/tests/scenarios";
/// The crates whose tests can be named, with their directories.
const CRATES: [(&str, &str); 8] = [
    ("kubectl_pvecm", "operator/cli"),
    ("pvecm_agent", "operator/agent"),
    ("pvecm_core", "operator/core"),
    ("pvecm_crds", "crds"),
    ("pvecm_operator", "operator/controller"),
    ("pvecm_server", "operator/server"),
    ("pvecm_sim", "operator/sim"),
    ("xtask", "operator/xtask"),
];

/// Returns an error for each unknown test and each missing task.
pub fn faults(pages: &[Page]) -> Vec<String> {
    let mut faults: Vec<String> = pages.iter().flat_map(unknown_tests).collect();
    faults.extend(pages.iter().filter(|page| page.name == DUTIES).flat_map(open_duties));
    faults
}

/// The rows of a page's tables whose last column names tests.
fn rows(page: &Page) -> impl Iterator<Item = (usize, Vec<&str>)> {
    let mut counts = false;
    page.prose().filter_map(move |(number, line)| {
        let Some(row) = line.strip_prefix('|').and_then(|row| row.strip_suffix('|')) else {
            counts = false;
            return None;
        };
        let cells: Vec<&str> = row.split(" | ").map(str::trim).collect();
        let is_head = cells.last() == Some(&SHOWN_BY);
        counts |= is_head;
        (counts && !is_head && !row.starts_with("---")).then_some((number, cells))
    })
}

fn unknown_tests(page: &Page) -> Vec<String> {
    let mut faults = Vec::new();
    for (number, cells) in rows(page) {
        let cell = cells.last().copied().unwrap_or_default();
        let at = format!("{}:{number}", page.name);
        let unknown = tests(cell).filter(|test| !test_exists(test));
        faults.extend(unknown.map(|test| format!("{at}: there is no test `{test}`")));
        if tests(cell).next().is_none() && !NONE.iter().any(|word| cell.starts_with(word)) {
            faults.push(format!("{at}: `{cell}` names no test, and begins with none of {NONE:?}"));
        }
    }
    faults
}

fn open_duties(page: &Page) -> Vec<String> {
    let named: Vec<&str> = rows(page).filter_map(|(_, cells)| cells.first().copied()).collect();
    let expected: Vec<String> = (1..=COUNT).map(|number| format!("G{number:02}")).collect();
    let mut faults = Vec::new();
    if named != expected {
        faults.push(format!(
            "{DUTIES}: expected the rows G01 to G{COUNT}, each once, but found {named:?}"
        ));
    }
    let unanswered = rows(page).filter(|(_, cells)| !cells.concat().contains("]("));
    faults.extend(
        unanswered.map(|(number, _)| format!("{DUTIES}:{number}: the row links to no page")),
    );
    faults
}

/// Returns the Rust paths in a cell's code spans.
fn tests(cell: &str) -> impl Iterator<Item = &str> {
    cell.split('`').skip(1).step_by(2).filter(|word| word.contains("::"))
}

/// Whether a test with this path exists, in a crate or among the end-to-end tests.
fn test_exists(test: &str) -> bool {
    let Some((module, name)) = test.rsplit_once("::") else { return false };
    files(module).iter().any(|file| {
        let source = fs::read_to_string(cargo::root().join(file));
        source.is_ok_and(|source| has_test(&source, name))
    })
}

/// The files that may contain a module.
fn files(module: &str) -> Vec<PathBuf> {
    let (first, rest) = module.split_once("::").unwrap_or((module, ""));
    let Some((_, directory)) = CRATES.iter().find(|(name, _)| *name == first) else {
        return vec![Path::new(SCENARIOS).join(module.replace("::", "/") + ".rs")];
    };
    let mut files = Vec::new();
    // A `tests` module may be inline in its parent's file.
    for module in [rest, rest.strip_suffix("::tests").unwrap_or(rest)] {
        for root in ["src", "src/bin/pvecm-server", "tests", "tests/crds", "tests/sim"] {
            let path = Path::new(directory).join(root).join(module.replace("::", "/"));
            files.extend([path.with_extension("rs"), path.join("mod.rs"), path.join("main.rs")]);
        }
    }
    files
}

fn has_test(text: &str, name: &str) -> bool {
    let mut is_test = false;
    text.lines().map(str::trim_start).any(|line| {
        if line.starts_with("#[") {
            is_test |= line.starts_with("#[test]") || line.starts_with("#[tokio::test");
            return false;
        }
        let was_test = std::mem::take(&mut is_test);
        let line = line.strip_prefix("async ").unwrap_or(line);
        let found = line.strip_prefix("fn ").and_then(|line| line.strip_prefix(name));
        was_test && found.is_some_and(|rest| rest.starts_with('('))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEAD: &str = "| what | Shown by |\n|---|---|\n";

    fn page(name: &str, rows: &str) -> Page {
        Page { name: name.to_owned(), text: format!("{HEAD}{rows}\n") }
    }

    #[test]
    fn reports_an_unknown_test_and_a_cell_without_a_test() {
        let here = "xtask::docs::tables::tests::reports_a_missing_task_and_a_row_without_a_link";
        let rows = format!(
            "| a | `{here}` |\n| b | \
             `removal::removed_members_stay_out_after_a_reboot` |\n| c | \
             `removal::missing` |\n| d | not built: x |\n| e | some day |"
        );
        let errors = faults(&[page("x.md", &rows)]);
        assert_eq!(errors.len(), 2, "{errors:?}");
        assert_eq!(errors[0], "x.md:5: there is no test `removal::missing`");
        assert!(errors[1].starts_with("x.md:7: `some day` names no test"), "{errors:?}");
    }

    #[test]
    fn reports_a_missing_task_and_a_row_without_a_link() {
        let row = |number: usize| format!("| G{number:02} [x](x.md) | not needed: x |");
        let all =
            |row: &dyn Fn(usize) -> String| (1..=COUNT).map(row).collect::<Vec<_>>().join("\n");
        let named = |number: usize| row(number).replacen(" [x](x.md)", " | [x](x.md)", 1);
        assert_eq!(faults(&[page(DUTIES, &all(&named))]), Vec::<String>::new());
        let short = all(&named).replacen("| G07 ", "| G08 ", 1);
        let errors = faults(&[page(DUTIES, &short)]);
        assert!(errors[0].contains("expected the rows G01 to G83"), "{errors:?}");
        let unlinked = all(&named).replacen("[x](x.md)", "x", 1);
        assert_eq!(faults(&[page(DUTIES, &unlinked)]), ["duties.md:3: the row links to no page"]);
    }

    #[test]
    fn a_plain_function_or_a_name_prefix_is_not_a_test() {
        let text = "#[test]\n#[ignore = \"slow\"]\nfn a_b() {}\nfn c() {}\n#[tokio::test]\nasync \
                    fn d() {}\n";
        let found = ["a_b", "a", "c", "d"].map(|name| has_test(text, name));
        assert_eq!(found, [true, false, false, true]);
    }
}
