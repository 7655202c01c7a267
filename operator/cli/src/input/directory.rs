//! Reads a directory of a Git repository as Flux and Argo CD do.

use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use pvecm_core::ids::text::decode;

use super::Input;

const KUSTOMIZATIONS: [&str; 3] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

/// The texts that a sync would apply, each with its source. Git stores no empty directory, so a missing
/// one is an error for both tools too.
pub(super) fn files(directory: &Path) -> Result<Vec<(Input, String)>> {
    let name = directory.display();
    if KUSTOMIZATIONS.iter().any(|file| directory.join(file).exists()) {
        let built = Command::new("kubectl").arg("kustomize").arg(directory).output();
        let built = built.with_context(|| format!("cannot run `kubectl kustomize` for {name}"))?;
        ensure!(built.status.success(), "cannot build {name}: {}", decode(&built.stderr).trim());
        return Ok(vec![(directory.join("(built)").into(), decode(&built.stdout))]);
    }
    let entries = directory.read_dir().and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let mut entries = entries.with_context(|| format!("cannot read {name}"))?;
    entries.sort_by_key(std::fs::DirEntry::path);
    let mut found = Vec::new();
    for entry in entries {
        let path = entry.path();
        if entry.file_type()?.is_dir() && entry.file_name() != ".git" {
            ensure!(
                files(&path)?.is_empty(),
                "Flux applies {}, and Argo CD prunes its objects; list the files in \
                 {name}/kustomization.yaml",
                path.display()
            );
        } else if path.extension().is_some_and(|it| it == "yaml" || it == "yml") {
            let input = Input::from(path);
            let text = input.unicode()?;
            found.push((input, text));
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subdirectory_with_objects_needs_a_kustomization() {
        let directory = tempfile::tempdir().unwrap();
        let hosts = directory.path().join("hosts");
        std::fs::create_dir(&hosts).unwrap();
        assert!(files(directory.path()).unwrap().is_empty());
        std::fs::write(hosts.join("n1.yaml"), "kind: PveHost").unwrap();
        let error = files(directory.path()).err().unwrap().to_string();
        assert!(error.ends_with("/kustomization.yaml"), "{error}");
    }
}
