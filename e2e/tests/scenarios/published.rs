//! Installs from the files of a release, which `cargo xtask release --debug` has written.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::chart::{self, RELEASE};
use pvecm_e2e::controlplane::OPERATOR_NAMESPACE as NAMESPACE;
use pvecm_e2e::kubernetes_node::{Family, KubernetesNode};
use pvecm_e2e::previous_release::Previous;
use pvecm_e2e::{Lab, Level, Options, binaries, command, wait_until};
use serde_json::{Value, json};

use crate::install::helm;
use crate::kubelet::{describe_pods, running_pod};
use crate::support::{get, kubectl};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const SOON: Duration = Duration::from_secs(120);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_node_installs_the_server_with_apt() -> Result<()> {
    let options = Options { hosts: 1, level: Level::Hosts, ..Options::scenario("published-apt") };
    let lab = Lab::up(options, &mut |_| ())?;
    let node = lab.host("n1")?;
    for file in fs::read_dir(binaries::release()?)? {
        let file = file?;
        let path = format!("/srv/release/{}", file.file_name().display());
        node.write_file(&path, &fs::read(file.path())?, 0o644)?;
    }
    let checked = node.sh("cd /srv/release; sha256sum --check SHA256SUMS; echo *")?;
    println!("{checked}");

    node.sh("cd /srv/release; apt install --yes ./pvecm-server_*.deb ./pvecm-agent_*.deb")?;
    node.sh("pvecm-server status --wait 120")?;
    node.sh("kubectl pvecm hosts")?;

    let plugin =
        node.sh("tar -xf /srv/release/kubectl-pvecm_linux_*; ./kubectl-pvecm --version")?;
    ensure!(plugin.contains(VERSION), "the plugin's archive has {plugin}");
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn helm_replaces_the_pod_of_the_previous_chart() -> Result<()> {
    let options = Options { hosts: 1, level: Level::Bare, ..Options::scenario("published") };
    let directory = tempfile::tempdir()?;
    let images = images_of_both_releases(directory.path())?;
    let node = KubernetesNode::start(&format!("{}-k8s", options.name), Family::V4, &images)?;
    let lab = node.lab(options)?;
    upgrade_and_reinstall(&lab).with_context(|| describe_pods(&lab))
}

fn upgrade_and_reinstall(lab: &Lab) -> Result<()> {
    let file = |name: &str| binaries::release().map(|it| it.join(name).display().to_string());
    let chart = file(&format!("pvecm-operator-{VERSION}.tgz"))?;
    helm(lab, &["install", RELEASE, &Previous::chart().display().to_string()])?;
    let previous = next_leader(lab, "")?;

    helm(lab, &["upgrade", RELEASE, &chart, "--wait"])?;
    let upgraded = next_leader(lab, &previous)?;
    let pod = get(lab, &["pod", &upgraded, "--namespace", NAMESPACE])?;
    let image = &pod["spec"]["containers"][0]["image"];
    ensure!(*image == format!("ghcr.io/example/pvecm-operator:{VERSION}"), "the image is {image}");

    let names = "--set=fullnameOverride=other,serviceAccount.name=robot,commonLabels.team=a,\
                 serviceAccount.automountServiceAccountToken=false";
    helm(lab, &["upgrade", RELEASE, &chart, names, "--wait"])?;
    let renamed = next_leader(lab, &upgraded)?;
    ensure!(renamed.starts_with("other-"), "the pod is called {renamed}");

    helm(lab, &["uninstall", RELEASE, "--wait"])?;
    kubectl(lab, &["apply", "--server-side", "--filename", &file("install.yaml")?])?;
    next_leader(lab, &renamed).map(drop)
}

/// Waits until the only pod is another one and has the leader's Lease, and returns its name.
fn next_leader(lab: &Lab, earlier: &str) -> Result<String> {
    let leader = || {
        let (pod, _) = running_pod(lab)?;
        let lease = get(lab, &["lease", RELEASE, "--namespace", NAMESPACE])?;
        let holder = lease["spec"]["holderIdentity"].as_str().unwrap_or_default();
        ensure!(pod != earlier && holder.starts_with(&pod), "{pod} runs, and {holder} leads");
        Ok(pod)
    };
    wait_until(SOON, "a new pod to lead", || leader().map_err(|error| format!("{error:#}")))
}

/// Returns an archive with the release's image. The same image also stands in for the previous
/// one, under the name in the previous chart. The node has no registry.
fn images_of_both_releases(directory: &Path) -> Result<PathBuf> {
    let name = binaries::image_file_name();
    let layout = directory.join("layout");
    let archive = directory.join(&name);
    fs::create_dir(&layout)?;
    let published = binaries::release()?.join(name);
    command::run(Command::new("tar").current_dir(&layout).arg("-xf").arg(published))?;

    let objects =
        chart::objects_of(&Previous::chart(), &["--show-only=templates/deployment.yaml"])?;
    let previous = objects[0]["spec"]["template"]["spec"]["containers"][0]["image"].as_str();
    let previous = format!("docker.io/library/{}", previous.context("no previous image")?);
    let mut index: Value = serde_json::from_slice(&fs::read(layout.join("index.json"))?)?;
    let mut stand_in = index["manifests"][0].clone();
    stand_in["annotations"] = json!({"io.containerd.image.name": previous});
    index["manifests"].as_array_mut().context("the image has no manifests")?.push(stand_in);
    fs::write(layout.join("index.json"), index.to_string())?;

    let mut tar = Command::new("tar");
    tar.current_dir(&layout).arg("-cf").arg(&archive).args(["oci-layout", "index.json", "blobs"]);
    command::run(&mut tar)?;
    Ok(archive)
}
