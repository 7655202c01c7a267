//! The `CycloneDX` SBOM of the binary: its crates, Rust's standard library and the C library.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use cargo_metadata::{DependencyKind, Metadata, MetadataCommand, Package, PackageId};
use cyclonedx_bom::models::component::Classification;
use cyclonedx_bom::models::dependency::{Dependencies, Dependency};
use cyclonedx_bom::models::license::{LicenseChoice, Licenses};
use cyclonedx_bom::prelude::{
    Bom, Component, Components, Metadata as About, Purl, SpdxExpression, SpecVersion, Validate as _,
};

use crate::{PACKAGE, stdout_of};

/// Returns cargo's metadata for one target.
pub fn metadata(target: &str) -> Result<Metadata> {
    let mut cargo = MetadataCommand::new();
    cargo.manifest_path(concat!(env!("CARGO_MANIFEST_DIR"), "/../controller/Cargo.toml"));
    cargo.other_options(["--locked", "--filter-platform", target].map(str::to_owned));
    cargo.exec().context("cannot read the operator's dependencies from cargo metadata")
}

/// Builds the SBOM as JSON.
pub fn bom(built: &BTreeSet<String>, metadata: &Metadata) -> Result<Vec<u8>> {
    let linked = linked(built, metadata)?;
    let package = |id: &PackageId| &metadata[id];
    let own = linked.keys().copied().find(|id| package(id).name == PACKAGE);
    let own = own.context("the operator is missing from the linked packages")?;
    let others = linked.keys().filter(|id| **id != own);
    let mut components: Vec<Component> =
        others.map(|id| component(package(id), Classification::Library)).collect::<Result<_>>()?;
    components.extend(runtime()?);
    let edges = linked.iter().map(|(id, needed)| Dependency {
        dependency_ref: reference(package(id)),
        dependencies: needed.iter().map(|id| reference(package(id))).collect(),
    });
    let bom = Bom {
        // A random serial number would make the SBOM irreproducible.
        serial_number: None,
        metadata: Some(About {
            timestamp: None,
            component: Some(component(package(own), Classification::Application)?),
            ..About::default()
        }),
        components: Some(Components(components)),
        dependencies: Some(Dependencies(edges.collect())),
        ..Bom::default()
    };
    let valid = bom.validate_version(SpecVersion::V1_5);
    ensure!(valid.passed(), "the SBOM is not valid CycloneDX: {valid:?}");
    let mut json = Vec::new();
    bom.output_as_json(&mut json, SpecVersion::V1_5)?;
    Ok(json)
}

/// Returns the linked packages, each with its direct dependencies.
fn linked<'a>(
    built: &BTreeSet<String>,
    metadata: &'a Metadata,
) -> Result<BTreeMap<&'a PackageId, BTreeSet<&'a PackageId>>> {
    let resolve = metadata.resolve.as_ref().context("cargo metadata has no dependency graph")?;
    let nodes: BTreeMap<_, _> = resolve.nodes.iter().map(|node| (&node.id, node)).collect();
    let own = metadata.packages.iter().find(|package| package.name == PACKAGE);
    let mut open = vec![&own.context("the operator is missing from cargo metadata")?.id];
    let mut linked = BTreeMap::new();
    while let Some(id) = open.pop() {
        if linked.contains_key(id) {
            continue;
        }
        let node = nodes.get(id).with_context(|| format!("cargo did not resolve {id}"))?;
        let needed = node.deps.iter().filter(|dependency| {
            let runs = dependency.dep_kinds.iter().any(|kind| kind.kind == DependencyKind::Normal);
            runs && built.contains(&reference(&metadata[&dependency.pkg]))
        });
        let needed: BTreeSet<_> = needed.map(|dependency| &dependency.pkg).collect();
        open.extend(&needed);
        linked.insert(id, needed);
    }
    ensure!(linked.len() == built.len(), "cargo metadata and cargo tree list different crates");
    Ok(linked)
}

/// Returns the linked components that are not crates.
fn runtime() -> Result<[Component; 2]> {
    let compiler = stdout_of("rustc", &["--version"])?;
    let rust = compiler.split(' ').nth(1).context("rustc --version printed no version")?;
    let libc = stdout_of("dpkg-query", &["--show", "--showformat=${Version}", "libc6-dev"])?;
    let part = |name: &str, version: &str, purl: Option<Purl>, license: &str| {
        let reference = Some(format!("{name} {version}"));
        let mut part = Component::new(Classification::Library, name, version, reference);
        part.purl = purl;
        part.licenses = Some(Licenses(vec![LicenseChoice::expression(license)]));
        part
    };
    let purl = Purl::new("deb", "libc6-dev", &libc)?;
    Ok([
        part("rust-std", rust, None, "MIT OR Apache-2.0"),
        part("glibc", &libc, Some(purl), "LGPL-2.1-or-later"),
    ])
}

fn component(package: &Package, kind: Classification) -> Result<Component> {
    let version = package.version.to_string();
    let mut component = Component::new(kind, &package.name, &version, Some(reference(package)));
    if package.source.is_some() {
        component.purl = Some(Purl::new("cargo", &package.name, &version)?);
    }
    // Old crates write a slash for OR.
    let license = package.license.as_ref();
    let license = license.map(|text| SpdxExpression::parse_lax(text.clone())).transpose()?;
    let license = license.map(|expression| Licenses(vec![LicenseChoice::Expression(expression)]));
    component.licenses = license;
    Ok(component)
}

fn reference(package: &Package) -> String {
    format!("{} {}", package.name, package.version)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sbom_is_reproducible_and_lists_only_linked_components() {
        let target = format!("{}-unknown-linux-gnu", std::env::consts::ARCH);
        let built = pvecm_lab_tools::licences::linked_crates(PACKAGE, &target).unwrap();
        let metadata = metadata(&target).unwrap();
        let first = bom(&built, &metadata).unwrap();
        assert_eq!(first, bom(&built, &metadata).unwrap());
        let list: serde_json::Value = serde_json::from_slice(&first).unwrap();
        assert_eq!(list["metadata"]["component"]["name"], PACKAGE);
        let names: BTreeSet<&str> = list["components"]
            .as_array()
            .unwrap()
            .iter()
            .map(|c| c["name"].as_str().unwrap())
            .collect();
        for there in ["pvecm-core", "kube-client", "ring", "glibc", "rust-std"] {
            assert!(names.contains(there), "{there} is missing");
        }
        // These must not be listed: a macro, a test dependency, a dependency of the agent and one
        // of the lab.
        for elsewhere in ["serde_derive", "proptest", "rust-corosync", "etcd-client", PACKAGE] {
            assert!(!names.contains(elsewhere), "{elsewhere} is listed although it is not linked");
        }
    }
}
