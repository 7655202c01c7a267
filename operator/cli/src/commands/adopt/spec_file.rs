//! The file that receives the imported spec. An existing file is never overwritten.

use std::fs::{self, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use serde_json::Value;
use tempfile::NamedTempFile;

/// The file cannot take the spec.
#[derive(Debug, thiserror::Error)]
pub enum SpecFileError {
    #[error("{} exists and has other contents; move it away, or pass --output", .0.display())]
    Taken(PathBuf),
    #[error("cannot write {}: {}; pass another --output", .0.display(), .1)]
    Unwritable(PathBuf, io::Error),
}

/// Finds out before any host is changed whether [`write()`] is bound to fail.
pub fn check(path: &Path, cluster: &str) -> Result<(), SpecFileError> {
    match existing(path) {
        Some(object) if object["kind"] == "PveCluster" && object["metadata"]["name"] == cluster => {
            Ok(())
        }
        Some(_) => Err(SpecFileError::Taken(path.to_owned())),
        None => tempfile::tempfile_in(directory(path))
            .map(drop)
            .map_err(|error| SpecFileError::Unwritable(path.to_owned(), error)),
    }
}

/// Writes `text` atomically, unless an interrupted run has already written the same object.
pub fn write(path: &Path, text: &str, object: &Value) -> Result<(), SpecFileError> {
    match existing(path) {
        Some(found) if found == *object => Ok(()),
        Some(_) => Err(SpecFileError::Taken(path.to_owned())),
        None => create(path, text).map_err(|why| SpecFileError::Unwritable(path.to_owned(), why)),
    }
}

/// The object in the file; `Null` if the path holds anything else.
fn existing(path: &Path) -> Option<Value> {
    path.symlink_metadata().ok()?;
    let text = path.is_file().then(|| fs::read_to_string(path).ok()).flatten();
    Some(text.and_then(|text| pvecm_crds::yaml::read(&text).ok()).unwrap_or_default())
}

fn directory(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

fn create(path: &Path, text: &str) -> io::Result<()> {
    let mut file = NamedTempFile::new_in(directory(path))?;
    file.as_file().set_permissions(Permissions::from_mode(0o644))?;
    file.write_all(text.as_bytes())?;
    file.persist_noclobber(path).map(drop).map_err(|error| error.error)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_second_run_accepts_its_own_file_but_not_an_edited_one() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("prod.yaml");
        let mut object = json!({"kind": "PveCluster", "metadata": {"name": "prod"}});
        let text = format!("# findings\n{}", pvecm_crds::yaml::write(&object).unwrap());
        for _ in 0..2 {
            check(&path, "prod").unwrap();
            write(&path, &text, &object).unwrap();
        }
        assert!(matches!(check(&path, "test"), Err(SpecFileError::Taken(_))));
        object["spec"] = json!({});
        assert!(matches!(write(&path, "other", &object), Err(SpecFileError::Taken(_))));
        assert_eq!(fs::read_to_string(&path).unwrap(), text);
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_missing_directory_and_a_directory_in_place_of_the_file_are_found_early() {
        let directory = tempfile::tempdir().unwrap();
        let missing = check(&directory.path().join("no/prod.yaml"), "prod");
        assert!(matches!(missing, Err(SpecFileError::Unwritable(..))));
        assert!(matches!(check(directory.path(), "prod"), Err(SpecFileError::Taken(_))));
    }
}
