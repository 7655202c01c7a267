//! Runs the operator's image as a container runtime would: with only its own read-only file system
//! and /dev, and as the user that the image specifies.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use crate::command;
use crate::network::CONTROL_ADDRESS;

/// A name in every API server's certificate. The image must resolve it without shared libraries.
const SERVER: &str = "kubernetes.default.svc";
const SERVICE_ACCOUNT_DIR: &str = "var/run/secrets/kubernetes.io/serviceaccount";

/// A script that runs in a new mount namespace, with the arguments
/// `ROOT USER:GROUP PROGRAM ARGUMENTS`. It mounts /dev as every runtime does, because the operator
/// reads random numbers from there.
const CONTAINER: &str = r#"set -e
root=$1 user=$2
shift 2
mkdir -p "$root/dev"
mount --bind "$root" "$root"
mount --bind /dev "$root/dev"
mount -o remount,bind,ro "$root"
exec chroot --userspec="$user" --groups= "$root" "$@""#;

/// An unpacked image.
#[derive(Debug)]
pub struct Image {
    root: PathBuf,
    user: String,
    entrypoint: String,
}

impl Image {
    /// Unpacks an OCI layout archive into an empty directory, and verifies every digest.
    pub fn unpack(archive: &Path, directory: &Path) -> Result<Self> {
        let layout = directory.join("layout");
        let root = directory.join("root");
        untar(archive, &layout)?;
        let index = fs::read(layout.join("index.json")).context("the archive has no index.json")?;
        let index: Value = serde_json::from_slice(&index)?;
        let manifest = json(&layout, &index["manifests"][0])?;
        for layer in manifest["layers"].as_array().into_iter().flatten() {
            untar(&blob(&layout, layer)?, &root)?;
        }
        let config = &json(&layout, &manifest["config"])?["config"];
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let user = text(&config["User"]).context("the image specifies no user")?;
        let entrypoint = text(&config["Entrypoint"][0]).context("the image has no entrypoint")?;
        Ok(Self { root, user, entrypoint })
    }

    /// Lists the paths in the image.
    pub fn files(&self) -> Result<Vec<PathBuf>> {
        let mut find = Command::new("find");
        let found = command::run(find.arg(&self.root).args(["-mindepth", "1", "-printf", "%P\n"]))?;
        Ok(found.lines().map(PathBuf::from).collect())
    }

    /// Adds the files that the kubelet mounts into a pod: the ServiceAccount's credentials and
    /// /etc/hosts.
    pub fn give_account(&self, token: &str, authority: &str) -> Result<()> {
        let hosts = format!("127.0.0.1 localhost\n{CONTROL_ADDRESS} {SERVER}\n");
        for (path, text) in [
            (format!("{SERVICE_ACCOUNT_DIR}/token"), token),
            (format!("{SERVICE_ACCOUNT_DIR}/ca.crt"), authority),
            (format!("{SERVICE_ACCOUNT_DIR}/namespace"), "pvecm-system"),
            ("etc/hosts".to_owned(), &hosts),
        ] {
            let path = self.root.join(path);
            fs::create_dir_all(path.parent().unwrap_or(&self.root))?;
            fs::write(&path, text)
                .with_context(|| format!("could not write {}", path.display()))?;
        }
        Ok(())
    }

    /// Returns the environment variables through which a pod finds the API server, here by DNS
    /// name.
    pub fn service() -> [(String, String); 2] {
        [("HOST", SERVER), ("PORT", "6443")]
            .map(|(what, value)| (format!("KUBERNETES_SERVICE_{what}"), value.to_owned()))
    }

    /// Returns the command line that runs the image with these arguments.
    pub fn command(&self, arguments: &[String]) -> Vec<String> {
        let root = self.root.display().to_string();
        ["unshare", "--mount", "sh", "-c", CONTAINER, "sh", &root, &self.user, &self.entrypoint]
            .into_iter()
            .map(str::to_owned)
            .chain(arguments.iter().cloned())
            .collect()
    }
}

fn untar(archive: &Path, into: &Path) -> Result<()> {
    fs::create_dir_all(into)?;
    let mut tar = Command::new("tar");
    tar.arg("--extract").arg("--file").arg(archive).arg("--directory").arg(into);
    command::run(&mut tar).map(|_| ())
}

fn json(layout: &Path, descriptor: &Value) -> Result<Value> {
    let text = fs::read(blob(layout, descriptor)?)?;
    serde_json::from_slice(&text).context("a blob of the image is not valid JSON")
}

/// Returns the path of a descriptor's blob, after verifying its digest.
fn blob(layout: &Path, descriptor: &Value) -> Result<PathBuf> {
    let digest = descriptor["digest"].as_str().unwrap_or_default();
    let hex = digest.strip_prefix("sha256:").context("a descriptor has no digest")?;
    let path = layout.join("blobs/sha256").join(hex);
    let bytes = fs::read(&path).with_context(|| format!("the image has no {}", path.display()))?;
    let actual: Vec<_> = Sha256::digest(&bytes).iter().map(|byte| format!("{byte:02x}")).collect();
    let actual = actual.concat();
    ensure!(actual == hex, "blob {hex} of the image is corrupt: its digest is {actual}");
    Ok(path)
}
