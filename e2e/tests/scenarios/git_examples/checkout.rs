//! A copy of the example repository for Flux. Flux's own library applies and prunes it, and the helm
//! command stands in for its helm-controller.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::controlplane::tools::{self, Tool};
use pvecm_e2e::operator::repository;
use pvecm_e2e::{Lab, agents, binaries, chart, command};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::approval::{inside, wait_approval_request};
use crate::install::helm;
use crate::support::{CLUSTER, get, in_lab, judge, kubectl, wait_ready};

const GUIDE: &str = include_str!("../../../../operator/docs/guides/gitops.md");
const LONG: Duration = Duration::from_secs(180);

pub struct Checkout<'lab> {
    pub lab: &'lab Lab,
    directory: TempDir,
    /// The example's objects for Flux, as kustomize builds it.
    flux_objects: Vec<Value>,
}

impl<'lab> Checkout<'lab> {
    /// Like [`Self::as_copied`], with one link and without the outside copy.
    pub fn of(lab: &'lab Lab) -> Result<Self> {
        let checkout = Self::as_copied(lab)?;
        checkout.edit_spec(|spec| {
            spec["links"] = json!([{"number": 0, "network": spec["links"][0]["network"]}]);
            spec.as_object_mut().and_then(|spec| spec.remove("outsideCopy"));
        })?;
        Ok(checkout)
    }

    /// Copies the directory that the example's Kustomization syncs, with the lab's cluster name.
    pub fn as_copied(lab: &'lab Lab) -> Result<Self> {
        let example = repository().join("manifests/examples/flux");
        let flux_objects = chart::read(&chart::kustomize(&example.join("clusters/prod/pvecm"))?)?;
        let checkout = Self { lab, directory: TempDir::new()?, flux_objects };
        let synced = example.join(checkout.flux_setting("Kustomization", "/spec/path")?);
        for entry in fs::read_dir(synced)? {
            let entry = entry?;
            let text = fs::read_to_string(entry.path())?;
            let text = text.replace("name: prod\n", &format!("name: {CLUSTER}\n"));
            fs::write(checkout.directory.path().join(entry.file_name()), text)?;
        }
        fs::write(checkout.file("synced"), "")?;
        symlink(tools::path(Tool::Kubectl)?, checkout.file("kubectl"))?;
        Ok(checkout)
    }

    /// Installs the chart that the example's `HelmRelease` names, with its values and these flags.
    pub fn install_operator(&self, flags: &[&str]) -> Result<()> {
        let chart = repository().join(self.flux_setting("HelmRelease", "/spec/chart/spec/chart")?);
        let release = self.flux_setting("HelmRelease", "/spec/releaseName")?;
        let values = self.file("values");
        fs::write(&values, self.flux_object("HelmRelease")?["spec"]["values"].to_string())?;
        let chart = chart.display().to_string();
        let values = values.display().to_string();
        helm(self.lab, &[&["install", release, &chart, "--values", &values], flags].concat())?;
        self.lab.operator()?.start_installed()
    }

    /// Gives a host of the repository its agent and its credentials.
    pub fn enrol(&self, name: &str) -> Result<()> {
        agents::install(self.lab.supervisor(), &self.lab.control_plane()?, &self.lab.host(name)?)
    }

    /// Edits the objects of one file.
    pub fn edit(&self, name: &str, edit: impl FnOnce(&mut Vec<Value>)) -> Result<()> {
        let mut objects = chart::read(&fs::read_to_string(self.file(name))?)?;
        edit(&mut objects);
        let documents: Result<Vec<_>, _> = objects.iter().map(serde_yaml::to_string).collect();
        Ok(fs::write(self.file(name), documents?.join("---\n"))?)
    }

    pub fn edit_spec(&self, edit: impl FnOnce(&mut Value)) -> Result<()> {
        self.edit("cluster.yaml", |objects| edit(&mut objects[0]["spec"]))
    }

    pub fn list_nodes(&self, names: &[&str]) -> Result<()> {
        let nodes: Vec<Value> = names.iter().map(|name| json!({"name": name})).collect();
        self.edit_spec(|spec| spec["nodes"] = json!(nodes))
    }

    /// Leaves one `PveHost` for each of these names in the repository.
    pub fn list_hosts(&self, names: &[&str]) -> Result<()> {
        self.edit("hosts.yaml", |hosts| {
            let first = hosts[0].clone();
            hosts.clear();
            for name in names {
                let mut host = first.clone();
                host["metadata"]["name"] = json!(name);
                hosts.push(host);
            }
        })
    }

    /// Applies the files, and prunes what has left them since the last sync.
    pub fn sync(&self) -> Result<()> {
        let before = self.file("synced");
        let built = self.file("built");
        fs::write(&built, chart::kustomize(self.directory.path())?)?;
        self.flux("apply", &[&built])?;
        self.flux("prune", &[&before, &built])?;
        Ok(fs::rename(built, before)?)
    }

    /// Waits until Flux reports success, and has the judge examine these members.
    pub fn settle(&self, members: &[&str]) -> Result<()> {
        wait_ready(self.lab, LONG)?;
        self.flux("wait", &[&self.file("synced"), Path::new("60s")])?;
        judge(self.lab, members)
    }

    /// Waits for a change that needs approval, and returns its name.
    pub fn waiting_change(&self, summary: &str) -> Result<String> {
        wait_approval_request(self.lab)?;
        let change = get(self.lab, &["pvecluster", CLUSTER])?["status"]["change"].take();
        let name = change["name"].as_str().context("the status names no change")?;
        let shown = self.run(&documented("get pvechange prod-7")?.replace("prod-7", name))?;
        ensure!(shown.contains(summary), "another change waits: {change}");
        Ok(name.to_owned())
    }

    /// Approves the waiting change as the guide says, and waits until it has succeeded.
    pub fn approve(&self, summary: &str) -> Result<()> {
        let name = self.waiting_change(summary)?;
        ensure!(self.follow_guide("get pvechanges")?.contains(&name), "{name} is not listed");
        self.run(&documented("patch pvechange")?.replace("prod-7", &name))?;
        let succeeded = "--for=jsonpath={.status.outcome}=Succeeded";
        kubectl(self.lab, &["wait", "pvechange", &name, succeeded, "--timeout=180s"]).map(drop)
    }

    /// Runs the guide's command that contains these words.
    pub fn follow_guide(&self, words: &str) -> Result<String> {
        self.run(documented(words)?)
    }

    /// Runs a shell command that has kubectl. It has the plugin only after [`Self::add_viewer`].
    pub fn run(&self, line: &str) -> Result<String> {
        let line = line.replace(" prod ", &format!(" {CLUSTER} "));
        println!("$ {line}");
        let mut shell = in_lab(self.lab, "env");
        shell.arg(format!("PATH={}:/usr/bin:/bin", self.directory.path().display()));
        shell.env("KUBECONFIG", self.lab.control_plane()?.kubeconfig());
        command::run(shell.args(["bash", "-c", &line]))
    }

    /// Creates the guide's account for pull requests.
    pub fn add_viewer(&self) -> Result<()> {
        self.follow_guide("create serviceaccount")?;
        self.follow_guide("--clusterrole view")?;
        let token = kubectl(self.lab, &["create", "token", "pull-requests", "--duration=3h"])?;
        let account = self.lab.control_plane()?.write_kubeconfig("viewer", token.trim())?;
        symlink(binaries::find("kubectl-pvecm")?, self.file("kubectl-pvecm"))?;
        Ok(symlink(account, self.file("viewer"))?)
    }

    /// Runs the guide's check of a pull request with that account, and returns whether it passes.
    pub fn passes_check(&self) -> Result<bool> {
        let directory = self.directory.path().display();
        let check =
            documented("pvecm plan --file")?.replace("--file pve", &format!("--file {directory}"));
        let output = self.run(&format!("KUBECONFIG={directory}/viewer {check} 2>&1; echo $?"))?;
        println!("{output}");
        ensure!(!output.contains("rolebinding"), "the check advises asking for more rights");
        Ok(output.trim_end().ends_with("\n0"))
    }

    /// Forgets what was synced, as a Flux in a new Kubernetes does.
    pub fn forget_inventory(&self) -> Result<()> {
        Ok(fs::write(self.file("synced"), "")?)
    }

    fn flux(&self, verb: &str, paths: &[&Path]) -> Result<()> {
        let paths = paths.iter().filter_map(|path| path.to_str());
        let arguments: Vec<&str> = std::iter::once(verb).chain(paths).collect();
        let account = self.lab.control_plane()?.kubeconfig();
        let output = inside(self.lab, &tools::path(Tool::GitOps)?, &account, &arguments)?;
        ensure!(output.success(), "Flux cannot {verb}: {output:?}");
        Ok(())
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn flux_object(&self, kind: &str) -> Result<&Value> {
        let found = self.flux_objects.iter().find(|object| object["kind"] == kind);
        found.with_context(|| format!("the example has no {kind}"))
    }

    fn flux_setting(&self, kind: &str, pointer: &str) -> Result<&str> {
        let found = self.flux_object(kind)?.pointer(pointer).and_then(Value::as_str);
        found.with_context(|| format!("the example's {kind} lacks {pointer}"))
    }
}

/// The guide's only command that contains these words.
pub fn documented(words: &str) -> Result<&'static str> {
    let commands = GUIDE.lines().map(str::trim).filter(|line| line.starts_with("kubectl "));
    let found: Vec<&str> = commands.filter(|line| line.contains(words)).collect();
    ensure!(found.len() == 1, "expected one command with `{words}` in the guide: {found:?}");
    Ok(found[0])
}
