//! Holds the sources to the rules in operator/docs/architecture.md.

#![cfg(test)]

mod cycles;
mod module;
mod style;
mod tree;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use module::Module;
use style::Forms;
use tree::{Dependency, ModuleTree, name};

/// The directories of the crates that users run or link.
const SHIPPED: &[&str] = &[
    "crds",
    "operator/agent",
    "operator/cli",
    "operator/controller",
    "operator/core",
    "operator/ctl",
    "operator/server",
    "operator/telemetry",
];

/// The agent's parts, from the bottom up. A part may use those before it.
const AGENT_LAYERS: [&str; 11] = [
    "base",
    "ports",
    "host",
    "history",
    "stage",
    "kinds",
    "adapters",
    "api",
    "components",
    "agent",
    "commands",
];

/// The modules of `components`, from the bottom up. A module may use those in earlier rows only.
const COMPONENTS: &[&[&str]] = &[
    &["env"],
    &["exchange", "telemetry"],
    &["execute", "host_files", "memory", "monitor", "qnetd", "repair", "succession"],
    &["status"],
    &["notify"],
];

/// All other parts reach the host only through the ports, so that the simulation can run them.
const USE_ADAPTERS: &[&str] = &["api", "commands"];

/// The crates that the core may use. None of them does I/O, reads a clock or draws random numbers.
const PURE_CRATES: &[&str] = &[
    "compact_str",
    "encoding_rs",
    "ipnet",
    "memchr",
    "percent-encoding",
    "regex-lite",
    "schemars",
    "serde",
    "serde_json",
    "sha2",
    "shlex",
    "thiserror",
];

/// The parts of `std` that reach outside the process or differ from run to run. A `HashMap` seeds
/// its order randomly.
const IMPURE_MODULES: &[&str] = &["env", "fs", "io", "os", "process", "thread"];
const IMPURE_NAMES: &[&str] = &[
    "HashMap",
    "HashSet",
    "Instant",
    "RandomState",
    "SystemTime",
    "TcpListener",
    "TcpStream",
    "ToSocketAddrs",
    "UdpSocket",
    "eprint!",
    "eprintln!",
    "print!",
    "println!",
];

/// The items that may have a `Result<_, String>`.
const STRING_RESULTS: &[&str] = &[
    "operator/core: pve::datacenter::lines::DatacenterView",
    "operator/core: protocol::event::Event",
    "operator/core: pve::references::without",
];

/// The shipped crates by directory. Parsing takes seconds, so all rules share the result.
static CRATES: LazyLock<BTreeMap<&str, Vec<ModuleTree>>> =
    LazyLock::new(|| SHIPPED.iter().map(|directory| (*directory, trees(directory))).collect());

fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The library of a crate, followed by its binaries.
fn trees(directory: &str) -> Vec<ModuleTree> {
    let sources = workspace().join(directory).join("src");
    let binaries = std::fs::read_dir(sources.join("bin")).into_iter().flatten();
    let binaries = binaries.map(|entry| entry.unwrap().path());
    let binaries = binaries.map(|path| if path.is_dir() { path.join("main.rs") } else { path });
    let roots = [sources.join("lib.rs"), sources.join("main.rs")].into_iter().chain(binaries);
    let roots = roots.filter(|root| root.exists());
    let trees: Vec<_> = roots.map(|root| ModuleTree::read(&root).unwrap()).collect();
    assert!(!trees.is_empty(), "{directory} has no crate");
    trees
}

/// Runs a check on every shipped crate, and puts the crate's directory before each finding.
fn in_shipped_crates(check: impl Fn(&ModuleTree) -> BTreeSet<String>) -> BTreeSet<String> {
    let mut findings = BTreeSet::new();
    for (directory, trees) in &*CRATES {
        for tree in trees {
            findings.extend(check(tree).iter().map(|finding| format!("{directory}: {finding}")));
        }
    }
    findings
}

#[track_caller]
fn assert_none(problem: &str, findings: impl IntoIterator<Item = String>) {
    let findings: Vec<_> = findings.into_iter().collect();
    assert!(findings.is_empty(), "{problem}:\n{}", findings.join("\n"));
}

/// nextest runs each test in a process of its own, which would parse the sources again. So one test
/// has all rules that need them. Each has a thread, so that a broken rule does not hide the others.
#[test]
fn the_sources_follow_the_rules() {
    let rules: [fn(); 12] = [
        no_code_is_kept_for_old_programs,
        modules_have_no_import_cycles,
        the_layers_of_the_agent_depend_one_way,
        a_guard_uses_no_planner,
        the_core_has_few_parts_with_distinct_names,
        the_architecture_page_shows_the_parts_of_the_core_from_the_bottom_up,
        the_plugin_has_ten_parts_at_most_which_the_architecture_page_shows,
        the_plugin_indexes_no_spec,
        one_module_of_the_agent_writes_corosync_conf,
        the_stored_type_of_a_stage_is_read_in_one_place,
        the_core_has_no_io_clock_or_randomness,
        errors_are_not_strings,
    ];
    std::thread::scope(|scope| {
        for rule in rules {
            scope.spawn(rule);
        }
    });
}

fn modules_have_no_import_cycles() {
    assert_none("move the shared items below their users", in_shipped_crates(cycles::find));
}

fn the_layers_of_the_agent_depend_one_way() {
    let agent = &CRATES["operator/agent"][0];
    let parts = agent.0.keys().filter_map(|path| path.first().map(String::as_str));
    assert_eq!(parts.collect::<BTreeSet<_>>(), AGENT_LAYERS.into());
    let layer = |part: &str| AGENT_LAYERS.iter().position(|layer| *layer == part);
    let row = |component: &str| {
        let row = COMPONENTS.iter().position(|row| row.contains(&component));
        row.unwrap_or_else(|| panic!("add {component} to COMPONENTS"))
    };
    let is_forbidden = |Dependency { from, to, .. }: &Dependency| match (&from[..], &to[..]) {
        ([part, from, ..], [other, to, ..]) if part == "components" && other == part => {
            from != to && row(from) <= row(to)
        }
        ([from, ..], [to, ..]) if from != to => {
            layer(from) < layer(to) || to == "adapters" && !USE_ADAPTERS.contains(&from.as_str())
        }
        _ => false,
    };
    let forbidden = agent.dependencies().into_iter().filter(is_forbidden);
    assert_none("these uses cross the layers", forbidden.map(|found| found.to_string()));
}

fn a_guard_uses_no_planner() {
    let is_guard = |path: &[String]| match path {
        [top, _, file, ..] if top == "kinds" => file == "guard",
        path => path.first().is_some_and(|top| top == "guard"),
    };
    let is_planner = |path: &[String]| match path {
        [top, _, file, ..] if top == "kinds" => file != "guard" && file != "host",
        path => path.first().is_some_and(|top| top == "plan"),
    };
    let all = CRATES["operator/core"][0].dependencies();
    assert!(all.iter().any(|it| is_guard(&it.from)) && all.iter().any(|it| is_planner(&it.to)));
    let forbidden = all.iter().filter(|it| is_guard(&it.from) && is_planner(&it.to));
    assert_none("a guard derives its own view", forbidden.map(ToString::to_string));
}

/// The core's top-level modules.
fn parts_of_the_core() -> BTreeSet<&'static str> {
    let paths = CRATES["operator/core"][0].0.keys();
    paths.filter_map(|path| path.first().map(String::as_str)).collect()
}

fn the_core_has_few_parts_with_distinct_names() {
    let parts = parts_of_the_core();
    assert!(parts.len() <= 15, "put the new module into one of the other parts: {parts:?}");
    for part in &parts {
        let similar = parts.iter().filter(|other| *other != part && other.starts_with(part));
        assert_none(&format!("these names begin with {part}"), similar.map(ToString::to_string));
    }
}

/// Checks that a section's first table has these parts of a crate, and that each uses only those before it.
fn assert_shown_from_the_bottom_up(heading: &str, directory: &str) -> Vec<String> {
    let page = std::fs::read_to_string(workspace().join("operator/docs/architecture.md")).unwrap();
    let section = page.split("\n## ").find(|section| section.starts_with(heading)).unwrap();
    let table = section.split("\n\n").find(|block| block.starts_with('|')).unwrap();
    let rows = table.lines().filter_map(|line| line.strip_prefix("| `"));
    let shown: Vec<_> = rows.filter_map(|row| row.split(['/', '.']).next()).collect();
    let tree = &CRATES[directory][0];
    let parts: BTreeSet<_> =
        tree.0.keys().filter_map(|path| path.first().map(String::as_str)).collect();
    assert_eq!(parts, shown.iter().copied().collect());
    let row =
        |path: &[String]| shown.iter().position(|part| path.first().is_some_and(|top| top == part));
    let all = tree.dependencies();
    let upwards =
        all.iter().filter(|found| !found.from.is_empty() && row(&found.from) < row(&found.to));
    assert_none("a part uses only those listed before it", upwards.map(ToString::to_string));
    shown.into_iter().map(str::to_owned).collect()
}

fn the_architecture_page_shows_the_parts_of_the_core_from_the_bottom_up() {
    assert_shown_from_the_bottom_up("The core", "operator/core");
}

fn the_plugin_has_ten_parts_at_most_which_the_architecture_page_shows() {
    let parts = assert_shown_from_the_bottom_up("The plugin", "operator/cli");
    assert!(parts.len() <= 10, "put the new module into one of the other parts: {parts:?}");
}

/// The Rust files below a directory.
fn rust_files(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(rust_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}

fn files_with_form(files: Vec<PathBuf>, count: impl Fn(Forms) -> usize) -> Vec<String> {
    assert!(files.len() > 10);
    let has_form = |path: &PathBuf| count(Forms::of(&std::fs::read_to_string(path).unwrap())) > 0;
    files.into_iter().filter(has_form).map(|path| path.display().to_string()).collect()
}

fn the_plugin_indexes_no_spec() {
    let mut files = rust_files(&workspace().join("operator/cli/src"));
    files.retain(|path| !path.ends_with("tests.rs") && !path.ends_with("fake.rs"));
    assert_none("edit the spec through its type", files_with_form(files, |it| it.indexed_specs));
}

#[test]
fn one_let_binds_one_value() {
    let directories = ["crds", "operator", "e2e"];
    let files = directories.iter().flat_map(|it| rust_files(&workspace().join(it))).collect();
    assert_none("split `let (a, b) = (x, y);`", files_with_form(files, |it| it.tuple_lets));
}

/// The source files of a crate whose code outside of tests contains one of these texts.
fn files_with(directory: &str, texts: &[&str]) -> Vec<String> {
    let sources = workspace().join(directory).join("src");
    let has_text = |module: &&Vec<String>| {
        let base = sources.join(module.join("/"));
        let read = |path| std::fs::read_to_string(path).ok();
        let source = read(base.with_extension("rs"))
            .or_else(|| read(base.join("mod.rs")))
            .unwrap_or_default();
        let code = source.split("#[cfg(test)]\nmod tests {").next().unwrap();
        texts.iter().any(|text| code.contains(text))
    };
    CRATES[directory][0].0.keys().filter(has_text).map(|module| name(module)).collect()
}

fn no_code_is_kept_for_old_programs() {
    let marks = ["#[deprecated", "#[doc(hidden)]", "#[non_exhaustive]", "mod compat;"];
    let found = SHIPPED.iter().flat_map(|directory| files_with(directory, &marks));
    assert_none("Rust items are no public interface, so change them freely", found);
}

fn one_module_of_the_agent_writes_corosync_conf() {
    let writes = [".replace_conf(", ".replace(DiskFile::Conf", ".remove(DiskFile::Conf"];
    assert_eq!(files_with("operator/agent", &writes), ["stage::conf_file"]);
}

fn the_stored_type_of_a_stage_is_read_in_one_place() {
    // The others create stages, or get the type without a stage.
    let expected = [
        "change::classify",
        "kinds::common::plan::builder",
        "kinds::form::plan",
        "protocol::setup",
    ];
    assert_eq!(files_with("operator/core", &["Course::"]), expected);
    assert_eq!(files_with("operator/agent", &["Course::"]), [""; 0]);
}

fn impurities(module: &Module) -> Vec<String> {
    let paths = module.imports.iter().map(|import| &import.path).chain(&module.paths);
    let impure = paths.filter(|path| {
        matches!(&path[..], [std, part, ..] if std == "std" && IMPURE_MODULES.contains(&&**part))
            || path.iter().any(|segment| IMPURE_NAMES.contains(&&**segment))
    });
    impure.map(|path| path.join("::")).chain(module.has_async.then(|| "async".to_owned())).collect()
}

fn the_core_has_no_io_clock_or_randomness() {
    let core = &CRATES["operator/core"][0];
    let findings = core.0.iter().flat_map(|(path, module)| {
        impurities(module).into_iter().map(|found| format!("{} uses {found}", name(path)))
    });
    assert_none("pass the result in as a value instead", findings);

    let source = "use std::{fmt, fs}; async fn f() { println!(\"{:?}\", Instant::now()) }";
    let impure = ModuleTree::of_source(source).unwrap();
    assert_eq!(
        impurities(&impure.0[&Vec::new()]),
        ["std::fs", "Instant::now", "println!", "async"]
    );
}

#[test]
fn the_core_depends_only_on_pure_crates() {
    let manifest = std::fs::read_to_string(workspace().join("operator/core/Cargo.toml")).unwrap();
    let section = manifest.lines().skip_while(|line| *line != "[dependencies]").skip(1);
    let entries = section.take_while(|line| !line.starts_with('['));
    let names = entries.filter_map(|line| line.split(['.', ' ']).next());
    let names: Vec<_> = names.filter(|name| !name.is_empty() && *name != "#").collect();
    assert_eq!(names, PURE_CRATES);
}

fn errors_are_not_strings() {
    let found = in_shipped_crates(|tree| {
        let items = tree.0.iter().flat_map(|(path, module)| {
            module.string_results.iter().map(|item| format!("{}::{item}", name(path)))
        });
        items.collect()
    });
    let allowed: BTreeSet<_> = STRING_RESULTS.iter().map(ToString::to_string).collect();
    assert_none("use an error enum", found.difference(&allowed).cloned());
    assert_none("remove these from STRING_RESULTS", allowed.difference(&found).cloned());
}
