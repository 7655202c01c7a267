//! Offline `plan -f` and `kubectl apply --dry-run=server` accept and refuse the same objects.
//!
//! The objects are generated from the CRD schema, so a new field is covered without a change here.
//! Both programs read all objects from one file.

use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::lab::{Lab, Level, Options};
use pvecm_e2e::operator::repository;
use pvecm_e2e::{binaries, command};
use serde_json::{Value, json};

/// Specs that are valid or invalid depending on how their YAML is parsed.
const SPECS: &str = "\
{nodes: [{name: no}]}
{nodes: [{name: 'no'}]}
{nodes: [{name: yEs}]}
{nodes: [{name: 101}]}
{nodes: [{name: 1e3}]}
{nodes: [{name: 1e}]}
{nodes: [{name: 2001-01-01}]}
{nodes: [{name: !!str 101}]}
{nodes: [{name: n1}], rollout: {paused: on}}
{nodes: [{name: n1}], rollout: {paused: oN}}
{nodes: [{name: n1, votes: 0377}]}
{nodes: [{name: n1, votes: 0400}]}
{nodes: [{name: n1, votes: 0x1_0}]}
{nodes: [{name: n1, votes: 2.0}]}
{nodes: [{name: n1, votes: 1:00}]}
{nodes: [{name: n1, votes: 999, votes: 1}]}
{nodes: [{name: n1, votes: 1, votes: 999}]}
{nodes: [&n {name: n1}, {<<: *n, name: n2}]}
{nodes: [&n {name: n1}, {name: n2, <<: *n}]}
{nodes: [{name: n1}, null]}
{nodes: [{name: n1}], typo: null}";

/// Fields that are added to `metadata`.
const METADATA: &str = "\
labels: {a: b, example.com/c: ''}
labels: {a: 1}
labels: {a: b c}
labels: {-a: b}
labels: {Example.com/a: b}
annotations: {Example.com/a: b c}
annotations: {a: true}
annotations: {a b: c}
label: {a: b}
creationTimestamp: null
creationTimestamp: yesterday
finalizers: [example.com/a]
finalizers: [a b]
ownerReferences: [{name: a}]
namespace: Default
generation: one";

const NETWORKS: &str = "10.0.0.0 10.0.0.1/24 10.0.0.0/33 010.0.0.0/24 10.00.0.0/24 10.0.0.0/08 \
                        10.0.0.0/7 0.0.0.0/0 fd00::/64 FD00:0001::/64 fd00::/064 fd00::1/64 \
                        fe80::%eth0/64 ::ffff:10.0.0.0/120 None none";
const ADDRESSES: &str = "10.0.0.256 10.0.0.01 fd00::1 fe80::1%eth0 ::ffff:10.0.0.1 qnetd.example";
const TIMES: &str = "2030-01-31T12:00:00Z 2030-01-31T12:00:00.5+02:00 2030-01-31 \
                     2030-02-30T12:00:00Z 2030-01-31T12:00:00 2030-01-31T24:00:00Z tomorrow";

#[test]
fn plan_and_the_api_server_give_the_same_verdicts() -> Result<()> {
    let options = Options { hosts: 1, level: Level::Bare, ..Options::scenario("validation") };
    let lab = Lab::up(options, &mut |_| ())?;
    let control_plane = lab.control_plane()?;
    let kubectl = |arguments: &[&str]| control_plane.kubectl_command(arguments);
    let crds = repository().join("crds/yaml").display().to_string();
    command::run(&mut kubectl(&["apply", "--server-side", "-k", &crds])?)?;
    command::run(&mut kubectl(&["wait", "--for=condition=Established", "crd", "--all"])?)?;

    let samples = samples()?;
    let file: String =
        samples.iter().flat_map(|sample| [sample.line.as_str(), "\n---\n"]).collect();
    let apply = ["apply", "--dry-run=server", "--validate=strict", "-o", "name", "-f", "-"];
    let server = command::output_with_input(&mut kubectl(&apply)?, file.as_bytes())?;
    let mut plan = Command::new(binaries::find("kubectl-pvecm")?);
    let offline = command::output_with_input(plan.args(["plan", "-f", "-"]), file.as_bytes())?;

    let mut accepted = 0;
    let mut disagreements = Vec::new();
    for (index, Sample { name, line }) in samples.iter().enumerate() {
        let server_accepts = server.stdout.contains(&format!(".pvecm.io/{name}\n"));
        let origin = format!("error: <stdin>:{}: ", 2 * index + 1);
        let refusal = offline.stderr.lines().find(|line| line.starts_with(&origin));
        accepted += usize::from(server_accepts);
        if server_accepts == refusal.is_some() {
            disagreements.push(format!("{line}\n  {}", refusal.unwrap_or("accepted offline")));
        }
    }
    let refused = samples.len() - accepted;
    println!("the API server accepts {accepted} objects and refuses {refused}");
    ensure!(accepted >= 100 && refused >= 100, "too few of one verdict: {}", server.stderr);
    ensure!(disagreements.is_empty(), "the verdicts differ:\n{}", disagreements.join("\n"));
    Ok(())
}

/// An object with a unique name, on one line.
struct Sample {
    name: String,
    line: String,
}

fn samples() -> Result<Vec<Sample>> {
    let mut objects = Vec::new();
    for crd in pvecm_crds::install::definitions() {
        let kind = crd.spec.names.kind.clone();
        let crd = json!(crd);
        let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"];
        let specs = if kind == "PveChange" { Vec::new() } else { variants(schema, "spec") };
        objects.extend(specs.into_iter().map(|spec| object(&kind, &spec)));
    }
    let cases = pvecm_crds::cases::all()?.into_iter();
    let created = cases.filter(|case| case.old.is_none() && !case.status).map(|case| case.object);
    objects.extend(created.filter(|object| object["kind"] != "PveChange"));
    let mut samples = Vec::new();
    for mut object in objects {
        // Some rules depend on the length of the name and on dots in it, so only its start changes.
        let old = object["metadata"]["name"].as_str().context("an object has no name")?;
        let name = format!("c{:04}{}", samples.len(), old.get(5..).unwrap_or_default());
        object["metadata"]["name"] = json!(name);
        samples.push(Sample { name, line: object.to_string() });
    }
    samples.extend(written_samples());
    Ok(samples)
}

fn object(kind: &str, spec: &Value) -> Value {
    json!({"apiVersion": "pvecm.io/v1alpha1", "kind": kind,
        "metadata": {"name": "c"}, "spec": spec})
}

/// Samples for the YAML syntax and for the fields that the schema does not describe.
fn written_samples() -> Vec<Sample> {
    let spec = "spec: {clusterName: c, nodes: [{name: n1}]}";
    let sample = |name: String, metadata: &str, rest: &str| Sample {
        line: format!(
            "{{apiVersion: pvecm.io/v1alpha1, kind: PveCluster, metadata: {{name: {name}, \
             {metadata}}}, {rest}}}"
        ),
        name,
    };
    let names = ["a.b", "A", "a_b", "a-", "a..b"].map(str::to_owned);
    let names = names.into_iter().chain(["a".repeat(63), "a".repeat(64)]);
    let mut samples: Vec<_> = names.map(|name| sample(name, "", spec)).collect();
    let specs = SPECS.lines().map(|spec| ("", format!("spec: {spec}")));
    let metadata = METADATA.lines().map(|metadata| (metadata, spec.to_owned()));
    let others = ["status: {observedGeneration: x}", "status: {typo: 1}", "typo: 1"];
    let others = others.map(|other| ("", format!("{spec}, {other}")));
    for (metadata, rest) in specs.chain(metadata).chain(others) {
        samples.push(sample(format!("w{}", samples.len()), metadata, &rest));
    }
    samples
}

/// A small value that fits the schema and the rules.
fn typical(schema: &Value, field: &str) -> Value {
    match (schema["type"].as_str(), field) {
        (_, "device") => json!({"type": "Managed", "hostRef": {"name": "w1"}}),
        (Some("object"), _) => {
            let required = schema["required"].as_array().into_iter().flatten();
            let network = (field == "links").then_some("network");
            let names = required.filter_map(Value::as_str).chain(network);
            names.map(|name| (name, typical(&schema["properties"][name], name))).collect()
        }
        (Some("array"), _) => json!([typical(&schema["items"], field)]),
        (Some("boolean"), _) => json!(true),
        (Some("integer"), _) => schema["minimum"].clone(),
        (_, "network") => json!("10.0.0.0/24"),
        _ => schema["enum"].get(0).cloned().unwrap_or_else(|| json!("n1")),
    }
}

/// Values that differ from the typical one in one place, on both sides of each bound.
fn variants(schema: &Value, field: &str) -> Vec<Value> {
    let base = typical(schema, field);
    let words = |words: &str| words.split(' ').map(Value::from).collect::<Vec<_>>();
    let mut values = match (schema["type"].as_str(), field) {
        (Some("object"), _) => object_variants(schema, &base),
        (Some("array"), _) => {
            let items = variants(&schema["items"], field).into_iter().map(|item| json!([item]));
            items.chain([json!([]), json!([base[0], base[0]]), base[0].clone()]).collect()
        }
        (Some("integer"), _) => {
            let bound = |keyword: &str| schema[keyword].as_f64().unwrap_or_default();
            let low = bound("minimum");
            let high = bound("maximum");
            [low - 1.0, low, low + 0.5, high, high + 1.0].map(Value::from).to_vec()
        }
        (Some("boolean"), _) => vec![json!(false), json!("true")],
        (_, "network") => words(NETWORKS),
        (_, "address") => words(ADDRESSES),
        (_, "until") => words(TIMES),
        _ => schema["enum"].as_array().cloned().unwrap_or_else(|| words("N1 a_b a- a.b \u{e4}")),
    };
    if let Some(longest) = schema["maxLength"].as_u64().and_then(|n| usize::try_from(n).ok()) {
        values.extend([0, longest, longest + 1].map(|length| json!("a".repeat(length))));
    }
    values.extend(schema["enum"][0].as_str().map(|first| json!(first.to_lowercase())));
    values.push(Value::Null);
    values
}

fn object_variants(schema: &Value, base: &Value) -> Vec<Value> {
    let with = |name: &str, value: Value| {
        let mut object = base.clone();
        object[name] = value;
        object
    };
    let mut values = vec![base.clone(), json!({}), json!("text"), with("typo", json!(1))];
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        values.extend(variants(field, name).into_iter().map(|value| with(name, value)));
    }
    values
}
