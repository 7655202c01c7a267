//! The chart's generated files: its copy of the CRDs, and its README from the comments in
//! `values.yaml`.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};

use crate::cargo;

/// The directory of the CRDs in the chart.
const CRDS: &str = "files/crds";

const INTRODUCTION: &str = "\
# pvecm-operator

The Helm chart of pvecm-operator, which manages Proxmox VE clusters through custom resources.
It needs Kubernetes 1.33 or later. `cargo xtask crds` generates this page from `values.yaml`.

```console
$ helm install pvecm-operator charts/pvecm-operator --namespace pvecm-system --create-namespace
$ helm upgrade pvecm-operator charts/pvecm-operator --namespace pvecm-system
$ helm uninstall pvecm-operator --namespace pvecm-system
```

The chart installs and upgrades the CRDs. Uninstalling keeps the CRDs and every PveCluster
(`crds.keep`). The Proxmox VE clusters keep running unchanged, and the next installation manages
them again. The names of cluster-scoped objects start with the release name, or with
`fullnameOverride`.

`--wait` waits only for the operator's Deployment. To wait for a cluster, run
`kubectl wait pvecluster/NAME --for=condition=Ready`.

| Value | Default | Description |
|---|---|---|
";

/// Writes the README.
pub fn write_readme() -> Result<()> {
    let path = directory().join("README.md");
    let text = readme(&values()?)?;
    fs::write(&path, text).with_context(|| format!("could not write {}", path.display()))
}

/// Copies the CRDs into the chart. Flux would drop a symbolic link from a Git source.
pub fn copy_crds() -> Result<()> {
    let copy = directory().join(CRDS);
    if copy.exists() {
        fs::remove_dir_all(&copy)?;
    }
    fs::create_dir(&copy)?;
    for (name, text) in generated_crds()? {
        fs::write(copy.join(name), text)?;
    }
    Ok(())
}

/// The text of each CRD, by the name of its file.
pub fn generated_crds() -> Result<BTreeMap<OsString, String>> {
    let mut files = files_in(&cargo::root().join("crds/yaml"))?;
    files.remove(OsStr::new("kustomization.yaml"));
    Ok(files)
}

fn files_in(directory: &Path) -> Result<BTreeMap<OsString, String>> {
    let mut files = BTreeMap::new();
    for file in fs::read_dir(directory)? {
        let file = file?;
        files.insert(file.file_name(), fs::read_to_string(file.path())?);
    }
    Ok(files)
}

/// The chart's directory.
pub fn directory() -> PathBuf {
    cargo::root().join("charts/pvecm-operator")
}

fn values() -> Result<String> {
    let path = directory().join("values.yaml");
    fs::read_to_string(&path).with_context(|| format!("could not read {}", path.display()))
}

/// Returns the README of a chart with this `values.yaml`.
pub fn readme(values: &str) -> Result<String> {
    Ok(INTRODUCTION.to_owned() + &rows(values)?)
}

/// A commented value, which becomes one table row.
struct Row<'a> {
    path: String,
    default: String,
    what: Vec<&'a str>,
}

/// Renders one row per commented value. Values nested below it form its default.
fn rows(values: &str) -> Result<String> {
    let mut rows: Vec<Row<'_>> = Vec::new();
    // The keys that enclose the current line, with their indentation.
    let mut around: Vec<(usize, &str)> = Vec::new();
    let mut comment = Vec::new();
    for line in values.lines() {
        let text = line.trim_start();
        let indent = line.len() - text.len();
        if let Some(words) = text.strip_prefix('#') {
            comment.push(words.trim());
            continue;
        }
        let Some((name, default)) = text.split_once(':') else {
            ensure!(text.is_empty(), "values.yaml: expected `key: value`, found `{line}`");
            continue;
        };
        around.retain(|(outer, _)| *outer < indent);
        around.push((indent, name));
        let path = around.iter().map(|(_, name)| *name).collect::<Vec<_>>().join(".");
        let default = default.trim();
        match rows.last_mut() {
            Some(row) if path.starts_with(&format!("{}.", row.path)) => {
                let comma = if row.default.is_empty() { "" } else { ", " };
                row.default.push_str(&format!("{comma}{name}: {default}"));
            }
            _ if !comment.is_empty() => {
                let what = std::mem::take(&mut comment);
                rows.push(Row { path, default: default.to_owned(), what });
            }
            _ => ensure!(default.is_empty(), "values.yaml has no comment for `{path}`; add one"),
        }
    }
    let row = |row: &Row<'_>| {
        format!("| `{}` | `{}` | {} |\n", row.path, row.default, row.what.join(" "))
    };
    Ok(rows.iter().map(row).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_chart_readme_is_up_to_date() {
        let written = fs::read_to_string(directory().join("README.md")).unwrap();
        let fresh = readme(&values().unwrap()).unwrap();
        assert!(written == fresh, "the chart's README.md is outdated; run `cargo xtask crds`");
    }

    #[test]
    fn the_charts_copy_of_the_crds_is_up_to_date() {
        let is_current = files_in(&directory().join(CRDS)).unwrap() == generated_crds().unwrap();
        assert!(is_current, "the chart's {CRDS} is outdated; run `cargo xtask crds`");
    }

    #[test]
    fn a_row_has_path_default_and_all_lines_of_the_comment() {
        let values =
            "# One\n# two.\na: 1\n\nb:\n  # In b.\n  c: x\n# Both.\nd:\n  e: {f: 1}\n  g: 2\n";
        let expected = "| `a` | `1` | One two. |\n| `b.c` | `x` | In b. |\n| `d` | `e: {f: 1}, g: \
                        2` | Both. |\n";
        assert_eq!(rows(values).unwrap(), expected);
    }

    #[test]
    fn a_value_without_a_comment_is_refused() {
        let error = rows("a:\n  # Comment.\n  b: 1\n  c: 2\n").unwrap_err().to_string();
        assert!(error.contains("has no comment for `a.c`"), "{error}");
    }
}
