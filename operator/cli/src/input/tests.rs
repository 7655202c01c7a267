//! The expected values of the YAML tests are what kubectl 1.36 prints for
//! `kubectl label --local -f FILE a=b -o json`.

use std::any::TypeId;
use std::collections::BTreeSet;

use clap::{ArgMatches, Command, CommandFactory as _};
use kube::CustomResourceExt as _;
use pvecm_crds::{PveCluster, PveHost};
use serde_json::{Value, json};

use super::*;

fn values(text: &str) -> Vec<Value> {
    yaml::parse("f", text).unwrap().documents.into_iter().map(|(_, value)| value).collect()
}

fn error(text: &str) -> String {
    format!("{:#}", yaml::parse("f", text).unwrap_err())
}

#[test]
fn scalars_have_the_types_that_kubectl_gives_them() {
    for (text, expected) in [
        ("[y, Y, yes, on, NO, Off, n]", json!([true, true, true, true, false, false, false])),
        ("[~, null, Null, nULL, yEs, 'no']", json!([null, null, null, "nULL", "yEs", "no"])),
        ("[0, 010, 0o10, 08, 0X1f, -0x1f, 0b11]", json!([0, 8, 8, 8, 31, -31, 3])),
        ("[1_000, +5, -0, 1e3, 5000.0, 1., .5]", json!([1000, 5, 0, 1000, 5000, 1, 0.5])),
        ("[1:30, 2001-01-01, 1.2.3, 0x, _1]", json!(["1:30", "2001-01-01", "1.2.3", "0x", "_1"])),
        ("[1e999, inf, ._5, 0x-1, --1]", json!(["1e999", "inf", "._5", "0x-1", "--1"])),
        ("[!!str 5, !!int '5', !foo 5, !!binary aGk=]", json!(["5", 5, "5", "hi"])),
        ("{1: a, y: b, 010: c}", json!({"1": "a", "true": "b", "8": "c"})),
    ] {
        assert_eq!(values(text), [expected], "{text}");
    }
}

#[test]
fn the_later_key_wins_even_if_it_comes_from_a_merge() {
    let text = "- &d {a: 1, b: 1}\n- &e {a: 3, c: 3}\n- {<<: *d, a: 2}\n- {<<: [*d, *e]}\n\
                - {'<<': 1}\n- {a: 2, <<: *d}\n- {b: 1, b: 2}\n";
    let parsed = yaml::parse("f", text).unwrap();
    let expected = json!([
        {"a": 1, "b": 1}, {"a": 3, "c": 3}, {"a": 2, "b": 1}, {"a": 1, "b": 1, "c": 3},
        {"<<": 1}, {"a": 1, "b": 1}, {"b": 2},
    ]);
    assert_eq!(parsed.documents, [(1, expected)]);
    assert_eq!(parsed.overridden, [(6, "a".to_owned()), (7, "b".to_owned())]);
}

#[test]
fn documents_are_found_with_their_lines() {
    let text =
        "{\"a\": 1}\n{\n\t\"a\": \"\\ud83d\\ude00\"}\n---\n# empty\n--- # c\n\u{feff}a: 3\n---\n";
    let documents = yaml::parse("f", text).unwrap().documents;
    let expected = [(1, json!({"a": 1})), (2, json!({"a": "\u{1f600}"})), (7, json!({"a": 3}))];
    assert_eq!(documents, expected);
}

#[test]
fn yaml_that_kubectl_refuses_is_refused_with_its_line() {
    for (text, expected) in [
        ("a:\n\t- b\n", "f:2: invalid YAML"),
        ("a: 1\nb: \u{1b}\n", "f:2: YAML does not allow the control character U+001B"),
        ("a: &a [*a]", "f:1: an alias must follow"),
        ("a: &a 1\n---\nb: *a\n", "f:3: "),
        ("a: {<<: 5}", "f:1: the merge key"),
        ("a: .inf", "f:1: JSON has no number"),
        ("a: !!int b", "f:1: the value is not a valid !!int"),
        ("~: a", "f:1: a key must be a string"),
        ("--- {a: 1}", "f:1: only a comment"),
    ] {
        assert!(error(text).starts_with(expected), "{text}: {}", error(text));
    }
}

#[test]
fn the_node_limit_is_that_of_the_crd() {
    let spec = &schema_of(&json!(PveCluster::crd()))["properties"]["spec"];
    assert_eq!(spec["properties"]["nodes"]["maxItems"], MAX_NODES);
}

fn schema_of(crd: &Value) -> Value {
    crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"].clone()
}

/// If the checker skipped a schema keyword, offline validation could disagree with the API server.
#[test]
fn the_checker_knows_every_keyword_of_the_crds() {
    let known = "additionalProperties default description enum format items maxItems maxLength \
                 maximum minItems minLength minimum nullable pattern properties required title \
                 type x-kubernetes-list-map-keys x-kubernetes-list-type x-kubernetes-map-type \
                 x-kubernetes-validations";
    let mut schemas = vec![schema_of(&json!(PveCluster::crd())), schema_of(&json!(PveHost::crd()))];
    while let Some(schema) = schemas.pop() {
        for keyword in schema.as_object().unwrap().keys() {
            assert!(known.split(' ').any(|known| known == keyword), "{keyword} is not checked");
        }
        let format = schema["format"].as_str().unwrap_or("int64");
        assert!(["int32", "int64", "date-time"].contains(&format), "{format} is not checked");
        regex::Regex::new(schema["pattern"].as_str().unwrap_or_default()).unwrap();
        let fields = schema["properties"].as_object().into_iter().flat_map(|all| all.values());
        let nested = ["items", "additionalProperties"].into_iter().filter_map(|k| schema.get(k));
        schemas.extend(fields.chain(nested).cloned());
    }
}

/// The arguments of this type, as `command subcommand: id`.
fn arguments_of_type(command: &Command, path: &str, wanted: TypeId) -> BTreeSet<String> {
    let own = command.get_arguments().filter(|arg| arg.get_value_parser().type_id() == wanted);
    let own = own.map(|arg| format!("{path}: {}", arg.get_id()));
    let nested = command
        .get_subcommands()
        .flat_map(|sub| arguments_of_type(sub, &format!("{path} {}", sub.get_name()), wanted));
    own.chain(nested).collect()
}

/// The outermost argument whose value is `{}`.
fn placeholder(matches: &ArgMatches, path: &str) -> String {
    let has_it = |id: &&clap::Id| {
        let values = matches.try_get_many::<Input>(id.as_str()).ok().flatten();
        values.into_iter().flatten().any(|input| *input == Input::from("{}"))
    };
    if let Some(id) = matches.ids().find(has_it) {
        return format!("{path}: {id}");
    }
    let (name, matches) = matches.subcommand().unwrap();
    placeholder(matches, &format!("{path} {name}"))
}

#[test]
fn every_file_argument_is_in_the_list_that_the_limit_tests_run() {
    let command = crate::cli::Args::command();
    let lines = include_str!("../../tests/offline/file_flags.txt").lines();
    // clap takes the name of the sample for the name of the program.
    let parse = |line: &str| command.clone().try_get_matches_from(line.split_whitespace()).unwrap();
    let lines = lines.filter(|line| !line.starts_with('#'));
    let listed: BTreeSet<_> = lines.map(|line| placeholder(&parse(line), "pvecm")).collect();
    assert_eq!(listed, arguments_of_type(&command, "pvecm", TypeId::of::<Input>()));
    for argument in arguments_of_type(&command, "pvecm", TypeId::of::<PathBuf>()) {
        assert!(argument.ends_with(": output"), "{argument} must have the type Input");
    }
}

#[test]
fn a_schema_error_names_the_line_of_its_field() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let text = "apiVersion: pvecm.io/v1alpha1\nkind: PveCluster\nmetadata: {name: prod}\nspec:\n  nodes: [{name: n1}]\n  \
                links:\n  - number: 0\n    network: 10.51.0.1/24\n";
    std::fs::write(&file, text).unwrap();
    let error = Manifests::read(&Input::File(file.path().to_owned())).unwrap_err().to_string();
    assert!(error.contains(":8: PveCluster prod: spec.links[0].network"), "{error}");
}
