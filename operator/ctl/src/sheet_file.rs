//! Hands a recovery sheet to the administrator, for the `copy enable` of both the agent and the plugin.
//! The sheet has the only key, so it goes to a new file that no later command or redirection replaces.
//! The standard output may be a log, so it gets the sheet only on request.

use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Write as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use pvecm_core::pve::outside_copy::sheet::{Sheet, file_name, key_name};

/// The value of `--sheet` that stands for the standard output.
pub(crate) const STANDARD_OUTPUT: &str = "-";
/// The directory on a storage that has the copies.
pub const COPIES: &str = "pvecm-copies";
/// The cluster's files, and the mount points of its shares.
const SHARED: [&str; 2] = ["/etc/pve", "/mnt/pve"];

/// Refuses a file that a new sheet cannot go to. Call it before a key is made.
pub fn check_new(file: Option<&Path>) -> Result<()> {
    let Some(file) = file.filter(|it| *it != Path::new(STANDARD_OUTPUT)) else { return Ok(()) };
    let shown = file.display();
    ensure!(
        file.symlink_metadata().is_err(),
        "{shown} exists and may be an earlier sheet; pass another name to --sheet"
    );
    let directory = file.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let directory = directory.canonicalize().ok().filter(|it| it.is_dir());
    let directory =
        directory.with_context(|| format!("the directory of {shown} does not exist"))?;
    let is_shared =
        |it: &Path| SHARED.iter().any(|shared| it == Path::new(shared)) || it.join(COPIES).is_dir();
    ensure!(
        !directory.ancestors().any(is_shared),
        "{shown} would be in the cluster's files or beside the copies, which its key opens; leave out --sheet"
    );
    Ok(())
}

/// Writes the sheet, and returns what to tell the administrator. Without a file, it goes to the home
/// directory.
pub fn write(sheet: &Sheet<'_>, file: Option<&Path>) -> Result<String> {
    let text = sheet.text();
    let has_key = format!("It has the only key to the copies ({}).", key_name(sheet.recipient));
    if file == Some(Path::new(STANDARD_OUTPUT)) {
        print_privately(&text).context("cannot print the sheet")?;
        return Ok(format!(
            "The recovery sheet is the output of this command. {has_key}\n\
             Next: keep it on paper or in a password manager."
        ));
    }
    let path = file.map_or_else(|| default_path(sheet.recipient), Path::to_owned);
    create(&path, &text).with_context(|| format!("cannot write the sheet {}", path.display()))?;
    Ok(format!(
        "The recovery sheet is {}. {has_key}\n\
         Next: print it or put it into a password manager, and then delete the file.",
        place(&path)
    ))
}

/// What to say if a command keeps the key. A shell that redirects the output has just emptied a file,
/// which may have been the sheet.
pub fn keep(recipient: &str) -> String {
    let kept = format!("The key stays {}, so no new sheet is written.", key_name(recipient));
    let path = default_path(recipient);
    let is_emptied =
        redirection().is_some_and(|file| file.metadata().is_ok_and(|it| it.len() == 0));
    if path.is_file() {
        format!("{kept} Its sheet is still in {}.", place(&path))
    } else if is_emptied {
        format!(
            "{kept}\nWarning: the output goes to an empty file. If that had your only sheet, the \
             shell has erased it; repeat the command with --new-key."
        )
    } else {
        format!("{kept} If you have no sheet with that key, add --new-key.")
    }
}

fn default_path(recipient: &str) -> PathBuf {
    std::env::home_dir().unwrap_or_default().join(file_name(recipient))
}

/// `pvecmctl` may have run the command on another node.
fn place(path: &Path) -> String {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    match fs::read_to_string("/proc/sys/kernel/hostname") {
        Ok(machine) => format!("{} on {}", path.display(), machine.trim()),
        Err(_) => path.display().to_string(),
    }
}

fn create(path: &Path, text: &str) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

/// The standard output, if it is a regular file.
fn redirection() -> Option<File> {
    let file = File::from(io::stdout().as_fd().try_clone_to_owned().ok()?);
    file.metadata().ok()?.is_file().then_some(file)
}

fn print_privately(text: &str) -> io::Result<()> {
    if let Some(file) = redirection() {
        // Not every file system has modes.
        let _unsupported = file.set_permissions(Permissions::from_mode(0o600));
    }
    io::stdout().write_all(text.as_bytes())?;
    io::stdout().flush()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sheet_is_private_and_replaces_no_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("sheet.txt");
        check_new(Some(&path)).unwrap();
        create(&path, "first").unwrap();
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert!(check_new(Some(&path)).is_err() && create(&path, "second").is_err());
        assert_eq!(fs::read_to_string(&path).unwrap(), "first");
        assert!(check_new(Some(&directory.path().join("missing/sheet.txt"))).is_err());
    }

    #[test]
    fn a_sheet_does_not_go_beside_the_copies() {
        let storage = tempfile::tempdir().unwrap();
        fs::create_dir_all(storage.path().join(COPIES)).unwrap();
        for name in ["sheet.txt", "pvecm-copies/sheet.txt"] {
            let error = check_new(Some(&storage.path().join(name))).unwrap_err();
            assert!(error.to_string().contains("beside the copies"), "{error}");
        }
    }
}
