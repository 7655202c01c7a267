//! The content of the standalone server's package.

use std::{fs, path};

use anyhow::Result;
use pvecm_lab_tools::tools::{self, Tool};

use super::staging::{Staging, UNITS};
use super::{Build, Package};
use crate::notices::Notices;
use crate::{cargo, docs};

const BINARIES: &str = "usr/lib/pvecm-server/bin";
const SHARE: &str = "usr/share/pvecm-server";

/// The crates whose binaries are in the package.
pub const CRATES: [&str; 3] = ["pvecm-server", "kubectl-pvecm", "pvecm-operator"];
/// The Go programs in the package.
pub const TOOLS: [Tool; 4] = [Tool::Etcd, Tool::ApiServer, Tool::ControllerManager, Tool::Kubectl];

pub fn stage(build: Build) -> Result<Staging> {
    let mut staging = Staging::new(Package::Server)?;
    for (name, directory) in CRATES.into_iter().zip(["usr/bin", "usr/bin", BINARIES]) {
        staging.binary(&build.directory().join(name), &format!("{directory}/{name}"))?;
    }
    let mut notices = Notices::of_crates(&[&CRATES[..], &["pvecmctl"]].concat(), &cargo::host()?)?;
    for tool in TOOLS {
        // The lab may use the oldest supported versions. A release always has the newest.
        let from = match build {
            Build::Debug => tools::path(tool)?,
            Build::Release => {
                let binary = tools::from_source(tool)?;
                notices.add_go_modules(&binary)?;
                binary
            }
        };
        // Go's linker strips them. `strip` cannot read all of conda-forge's.
        staging.copy(path::absolute(from)?, &format!("{BINARIES}/{}", tool.name()), 0o755)?;
    }
    staging.notices(&notices)?;
    staging.copy("kubectl_complete-pvecm", "usr/bin/kubectl_complete-pvecm", 0o755)?;
    stage_front(&mut staging, build)?;
    staging.copy("repack", "usr/lib/pvecm-server/repack", 0o755)?;
    let agent = path::absolute(Package::Agent.path())?;
    staging.copy(agent, &format!("{SHARE}/pvecm-agent.deb"), 0o644)?;
    staging.write(&format!("{SHARE}/manifests.yaml"), manifests()?.as_bytes(), 0o644)?;

    let docs = cargo::root().join("operator/docs");
    for name in docs::shipped_files()? {
        staging.copy(docs.join(&name), &format!("{SHARE}/manual/{name}"), 0o644)?;
    }

    for unit in Package::Server.sources().join("units").read_dir()? {
        let unit = unit?;
        staging.copy(unit.path(), &format!("{UNITS}/{}", unit.file_name().display()), 0o644)?;
    }
    // systemd applies the second directory to every service whose name begins like it.
    for services in ["pvecm-server", "pvecm-server-"] {
        staging.copy(
            "sandbox.conf",
            &format!("{UNITS}/{services}.service.d/00-sandbox.conf"),
            0o644,
        )?;
    }
    staging.copy("sysusers.conf", "usr/lib/sysusers.d/pvecm-server.conf", 0o644)?;
    staging.copy("triggers", "DEBIAN/triggers", 0o644)?;
    Ok(staging)
}

/// A server outside the cluster has no agent's package, so postinst links these copies in its place.
fn stage_front(staging: &mut Staging, build: Build) -> Result<()> {
    staging.binary(&build.directory().join("pvecmctl"), &format!("{BINARIES}/pvecmctl"))?;
    let sources = path::absolute(Package::Agent.sources())?;
    let page = fs::read(sources.join("man8/pvecmctl.8"))?;
    staging.write_gzipped(&format!("{SHARE}/pvecmctl.8"), &page)?;
    staging.copy(
        sources.join("completions/pvecmctl.bash"),
        &format!("{SHARE}/pvecmctl.bash"),
        0o644,
    )
}

/// Returns the rendered chart without the objects that need a pod.
fn manifests() -> Result<String> {
    let all = fs::read_to_string(cargo::root().join("manifests/install.yaml"))?;
    let needs_pod = |line: &str| ["kind: Deployment", "kind: Service"].contains(&line);
    let objects: Vec<_> = all.split("\n---\n").filter(|it| !it.lines().any(needs_pod)).collect();
    Ok(objects.join("\n---\n").replace("managed-by: kustomize", "managed-by: pvecm-server"))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// A new kind in the chart needs a decision: the server runs only a few controllers.
    #[test]
    fn the_server_gets_the_crds_roles_and_policies_of_the_chart() {
        let manifests = manifests().unwrap();
        let kinds: BTreeSet<_> =
            manifests.lines().filter_map(|it| it.strip_prefix("kind: ")).collect();
        let expected = [
            "ClusterRole",
            "ClusterRoleBinding",
            "CustomResourceDefinition",
            "Namespace",
            "Role",
            "RoleBinding",
            "ServiceAccount",
            "ValidatingAdmissionPolicy",
            "ValidatingAdmissionPolicyBinding",
        ];
        assert_eq!(kinds, expected.into());
    }
}
