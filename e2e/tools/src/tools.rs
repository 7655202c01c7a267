//! Finds the control plane's binaries, or builds them from the Go modules in `e2e/controlplane/`.
//! Built binaries are cached outside the tree, keyed by version, `go.sum` and Go's settings.

use std::fs;
use std::path::{Path, PathBuf};
use std::thread;

use anyhow::{Context, Result, anyhow, bail, ensure};

use crate::cache::{Cache, tag};
use crate::{command, conda, go, licences};

/// The directory beside a compiled binary that has one file for each of its modules. A file's name
/// is the module's, with spaces for slashes.
const LICENCES: &str = "licences";

/// The linker strips debug information anyway, and not generating it saves 20% of the time. Without
/// inlining (`-l`), the programs compile sooner and are smaller. The standard library keeps it, because
/// the garbage collector and TLS are there.
const COMPILER_FLAGS: [&str; 2] = ["-gcflags=all=-dwarf=false -l", "-gcflags=std=-dwarf=false"];

/// A Go module and the binaries that it builds.
struct Module {
    directory: &'static str,
    /// The dependency that determines the binaries' version.
    source: &'static str,
    programs: &'static [(Tool, &'static str)],
}

impl Module {
    fn path(&self) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("controlplane").join(self.directory)
    }
}

/// A binary of the control plane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tool {
    /// etcd.
    Etcd,
    /// The API server.
    ApiServer,
    /// The controller manager, for garbage collection, namespaces and ServiceAccount tokens.
    ControllerManager,
    /// kubectl.
    Kubectl,
    /// Renders the chart.
    Helm,
    /// Applies and checks objects as Flux and Argo CD do.
    GitOps,
}

impl Tool {
    /// The binary's file name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::ApiServer => "kube-apiserver",
            Self::ControllerManager => "kube-controller-manager",
            Self::Kubectl => "kubectl",
            Self::Helm => "helm",
            Self::GitOps => "gitops",
        }
    }
}

const MODULES: [Module; 3] = [
    Module {
        directory: "kubernetes",
        source: "k8s.io/kubernetes",
        programs: &[
            (Tool::ApiServer, "k8s.io/kubernetes/cmd/kube-apiserver"),
            (Tool::ControllerManager, "k8s.io/kubernetes/cmd/kube-controller-manager"),
            (Tool::Kubectl, "k8s.io/kubernetes/cmd/kubectl"),
        ],
    },
    Module {
        directory: "etcd",
        source: "go.etcd.io/etcd/server/v3",
        programs: &[(Tool::Etcd, "go.etcd.io/etcd/server/v3")],
    },
    Module {
        directory: "helm",
        source: "helm.sh/helm/v3",
        programs: &[(Tool::Helm, "helm.sh/helm/v3/cmd/helm")],
    },
];

/// Built on demand, because only some scenarios need it.
const GITOPS: Module = Module {
    directory: "gitops",
    source: "github.com/fluxcd/pkg/ssa",
    programs: &[(Tool::GitOps, ".")],
};

/// Returns the path of a binary. The sources are, in order: `KUBEBUILDER_ASSETS`, conda-forge if
/// `micromamba` is installed, and the Go modules.
pub fn path(tool: Tool) -> Result<PathBuf> {
    let assets = std::env::var_os("KUBEBUILDER_ASSETS").map(PathBuf::from);
    if let Some(path) = assets.and_then(|directory| from_assets(&directory, tool)) {
        return Ok(path);
    }
    let cache = Cache::open()?;
    if tool != Tool::GitOps && conda::is_selected() {
        return Ok(conda::binaries(&cache)?.join(tool.name()));
    }
    built(&cache, tool)
}

/// Returns the path of a binary that is built from the Go modules, whatever else is available.
pub fn from_source(tool: Tool) -> Result<PathBuf> {
    built(&Cache::open()?, tool)
}

/// Returns the directory of each Go module that builds one of these tools, with their main packages.
pub fn sources(tools: &[Tool]) -> Vec<(PathBuf, Vec<&'static str>)> {
    let mut sources = Vec::new();
    for module in MODULES.iter().chain([&GITOPS]) {
        let programs = module.programs.iter().filter(|(tool, _)| tools.contains(tool));
        let packages: Vec<_> = programs.map(|(_, package)| *package).collect();
        if !packages.is_empty() {
            sources.push((module.path(), packages));
        }
    }
    sources
}

/// Builds all missing binaries. Kubernetes takes longest and leaves a core idle while it is
/// downloaded and linked, so the others are built in parallel with it.
pub fn build_missing() -> Result<()> {
    let build =
        |module: &Module| module.programs.iter().try_for_each(|(tool, _)| path(*tool).map(drop));
    let [kubernetes, others @ ..] = &MODULES;
    thread::scope(|scope| {
        let background = scope.spawn(|| others.iter().try_for_each(build));
        build(kubernetes)?;
        background.join().map_err(|_| anyhow!("a build panicked"))?
    })
}

/// Returns the tool's path if `assets` contains it. Kubebuilder's archives lack the controller
/// manager and helm.
fn from_assets(assets: &Path, tool: Tool) -> Option<PathBuf> {
    let path = assets.join(tool.name());
    path.is_file().then_some(path)
}

fn built(cache: &Cache, tool: Tool) -> Result<PathBuf> {
    for module in MODULES.iter().chain([&GITOPS]) {
        if let Some((_, package)) = module.programs.iter().find(|(t, _)| *t == tool) {
            return cached(cache, module, tool, package);
        }
    }
    bail!("no Go module builds {}", tool.name())
}

fn cached(cache: &Cache, module: &Module, tool: Tool, package: &str) -> Result<PathBuf> {
    let source = module.path();
    let read = |file: &str| {
        let path = source.join(file);
        fs::read_to_string(&path).with_context(|| format!("could not read {}", path.display()))
    };
    let version = version_of(module.source, &read("go.mod")?)?;
    let name = tool.name();
    // If the module has its own source file, that is part of the cache key.
    let own = if source.join("main.go").is_file() { read("main.go")? } else { String::new() };
    let inputs = format!("{}{own}{:?}{COMPILER_FLAGS:?}", read("go.sum")?, go::settings());
    let directory = cache.once(&format!("{name}-{version}-{}", tag(&inputs)), |making| {
        fs::create_dir(making)?;
        let mut go = go::command(&source)?;
        go.args(["build", "-trimpath", "-mod=readonly"]).args(COMPILER_FLAGS);
        go.args(["-ldflags", &linker_flags(&version), "-o"]).arg(making.join(name)).arg(package);
        // Disabling the compiler's garbage collection below this limit saves 10%.
        go.envs([("GOGC", "off"), ("GOMEMLIMIT", "1500MiB")]);
        command::run(&mut go).with_context(|| format!("could not build {package}"))?;
        record_licences(&source, package, &making.join(LICENCES))
    })?;
    Ok(directory.join(name))
}

/// Keeps the licences with the binary, because Go's module cache may be gone when it is packaged.
fn record_licences(module: &Path, package: &str, to: &Path) -> Result<()> {
    fs::create_dir(to)?;
    for (name, directory) in go::linked_modules(module, package)? {
        let texts = licences::texts(&directory)?;
        ensure!(!texts.is_empty(), "the Go module {name} has no licence file");
        fs::write(to.join(name.replace('/', " ")), texts.join("\n\n"))?;
    }
    Ok(())
}

/// Returns the name and licence of each Go module in a binary that [`from_source`] returned.
pub fn licences_of(binary: &Path) -> Result<Vec<(String, String)>> {
    let read = |file: std::io::Result<fs::DirEntry>| {
        let file = file?;
        Ok((file.file_name().to_string_lossy().replace(' ', "/"), fs::read_to_string(file.path())?))
    };
    fs::read_dir(binary.with_file_name(LICENCES))?.map(read).collect()
}

/// Returns linker flags that set the version of Kubernetes binaries. Other binaries ignore them.
fn linker_flags(version: &str) -> String {
    let mut parts = version.trim_start_matches('v').split('.');
    let major = parts.next().unwrap_or("0");
    let minor = parts.next().unwrap_or("0");
    let key = "-X k8s.io/component-base/version";
    format!("-s -w {key}.gitVersion={version} {key}.gitMajor={major} {key}.gitMinor={minor}")
}

fn version_of(module: &str, go_mod: &str) -> Result<String> {
    let mut lines = go_mod.lines().map(|line| line.trim().trim_start_matches("require "));
    let version = lines.find_map(|line| line.strip_prefix(module)?.split_whitespace().next());
    version.map(str::to_owned).with_context(|| format!("go.mod does not require {module}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_is_read_from_single_and_grouped_requirements() {
        let single = "module m\n\nrequire k8s.io/kubernetes v1.36.3\n";
        assert_eq!(version_of("k8s.io/kubernetes", single).unwrap(), "v1.36.3");
        let grouped = "require (\n\ta.b/c v1.0.0\n\thelm.sh/helm/v3 v3.22.0 // indirect\n)\n";
        assert_eq!(version_of("helm.sh/helm/v3", grouped).unwrap(), "v3.22.0");
        assert!(version_of("x.y/z", grouped).is_err());
    }

    #[test]
    fn the_sources_are_only_those_of_the_named_tools() {
        let [(module, packages)] = &sources(&[Tool::Kubectl])[..] else { panic!("not one module") };
        assert!(module.ends_with("kubernetes") && module.join("go.mod").is_file());
        assert_eq!(*packages, ["k8s.io/kubernetes/cmd/kubectl"]);
    }

    #[test]
    fn assets_directory_provides_only_the_tools_it_contains() {
        let assets = tempfile::tempdir().unwrap();
        fs::write(assets.path().join("etcd"), "").unwrap();
        assert_eq!(from_assets(assets.path(), Tool::Etcd), Some(assets.path().join("etcd")));
        assert_eq!(from_assets(assets.path(), Tool::Helm), None);
    }

    #[test]
    #[ignore = "runs with cargo xtask test --all"]
    fn builds_a_missing_binary_once() {
        let directory = tempfile::tempdir().unwrap();
        let cache = Cache::at(directory.path().to_owned()).unwrap();
        let etcd = built(&cache, Tool::Etcd).unwrap();
        let output = command::run(std::process::Command::new(&etcd).arg("--version")).unwrap();
        assert!(output.starts_with("etcd Version"), "{output}");
        let modules = licences_of(&etcd).unwrap();
        for linked in ["go@", "go.etcd.io/bbolt@"] {
            assert!(modules.iter().any(|(name, _)| name.starts_with(linked)), "{linked}");
        }
        // The second call uses the cache.
        let began = std::time::Instant::now();
        assert_eq!(built(&cache, Tool::Etcd).unwrap(), etcd);
        assert!(began.elapsed() < std::time::Duration::from_secs(1));
    }

    #[test]
    fn linker_flags_set_the_kubernetes_version() {
        assert!(linker_flags("v1.36.3").ends_with(
            "version.gitVersion=v1.36.3 -X k8s.io/component-base/version.gitMajor=1 \
             -X k8s.io/component-base/version.gitMinor=36"
        ));
    }
}
