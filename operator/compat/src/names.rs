//! Lists the public names in schemas, command lines, metrics and JSON output: one string for each
//! field, flag, metric or value that a user can depend on.
//!
//! An addition to the input only adds names. It never changes an existing one.

use clap::{Arg, Command};
use serde_json::Value;

/// The fields of a JSON schema with their types and enum values, and which of them may be left out.
pub fn schema(path: &str, node: &Value) -> Vec<String> {
    let mut names = vec![path.to_owned()];
    let kinds = items(&node["type"]).chain([&node["type"]]).filter_map(Value::as_str);
    names.extend(kinds.map(|kind| format!("{path}: {kind}")));
    names.extend(items(&node["enum"]).map(|value| format!("{path} = {value}")));
    for (name, field) in node["properties"].as_object().into_iter().flatten() {
        let path = format!("{path}.{name}");
        if !items(&node["required"]).any(|required| required == name) {
            names.push(format!("{path} is optional"));
        }
        names.extend(schema(&path, field));
    }
    if let Some(item) = node.get("items") {
        names.extend(schema(&format!("{path}[]"), item));
    }
    names
}

/// The paths of all keys in a JSON value.
pub fn keys(path: &str, value: &Value) -> Vec<String> {
    let mut names = Vec::new();
    for (name, field) in value.as_object().into_iter().flatten() {
        let path = format!("{path}.{name}");
        names.extend(keys(&path, field));
        names.push(path);
    }
    names.extend(items(value).flat_map(|item| keys(&format!("{path}[]"), item)));
    names
}

/// The subcommands, flags, environment variables and accepted values of a program.
pub fn command_line(mut program: Command) -> Vec<String> {
    program.build();
    command(program.get_name(), &program)
}

fn command(path: &str, own: &Command) -> Vec<String> {
    let mut names = vec![path.to_owned()];
    names.extend(own.get_arguments().flat_map(argument).map(|name| format!("{path} {name}")));
    for below in own.get_subcommands().filter(|below| below.get_name() != "help") {
        for name in [below.get_name()].into_iter().chain(below.get_all_aliases()) {
            names.extend(command(&format!("{path} {name}"), below));
        }
    }
    names
}

fn argument(argument: &Arg) -> Vec<String> {
    let aliases = argument.get_all_aliases().unwrap_or_default();
    let longs = argument.get_long().into_iter().chain(aliases);
    let mut spellings: Vec<String> = longs.map(|long| format!("--{long}")).collect();
    spellings.extend(argument.get_short().map(|short| format!("-{short}")));
    spellings.extend(argument.get_index().map(|index| format!("<argument {index}>")));
    spellings.extend(argument.get_env().map(|name| format!("${}", name.display())));
    let mut names = spellings.clone();
    for value in argument.get_possible_values() {
        for value in value.get_name_and_aliases() {
            names.extend(spellings.iter().map(|spelling| format!("{spelling} = {value}")));
        }
    }
    names
}

/// The metrics in Prometheus' text format with their types, labels and label values.
pub fn metrics(exposition: &str) -> Vec<String> {
    let mut names = Vec::new();
    for line in exposition.lines() {
        if let Some(name_and_type) = line.strip_prefix("# TYPE ") {
            names.push(name_and_type.replace(' ', ": "));
        } else if !line.starts_with('#') {
            let series = line.rsplit_once(' ').map_or(line, |(series, _value)| series);
            let (name, labels) = series.split_once('{').unwrap_or((series, ""));
            let labels = labels.trim_end_matches('}').split(',').filter(|label| !label.is_empty());
            names.push(name.to_owned());
            names.extend(labels.map(|label| format!("{name}{{{label}}}")));
        }
    }
    names
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn missing(before: &[String], after: &[String]) -> Vec<String> {
        before.iter().filter(|name| !after.contains(name)).cloned().collect()
    }

    #[test]
    fn a_schema_loses_names_only_through_incompatible_changes() {
        let before = json!({"properties": {"a": {"type": "string", "enum": ["X", "Y"]}}});
        let lost = |after: Value| missing(&schema("K", &before), &schema("K", &after));
        let with = |a: Value| json!({"properties": {"a": a, "b": {"type": "integer"}}});
        assert_eq!(lost(with(json!({"type": "string", "enum": ["X", "Y", "Z"]}))), [""; 0]);
        assert_eq!(lost(with(json!({"type": "string", "enum": ["X"]}))), [r#"K.a = "Y""#]);
        assert_eq!(lost(with(json!({"type": "array", "enum": ["X", "Y"]}))), ["K.a: string"]);
        let required = json!({"properties": before["properties"], "required": ["a"]});
        assert_eq!(lost(required), ["K.a is optional"]);
        assert!(lost(json!({})).contains(&"K.a".to_owned()));
    }

    #[test]
    fn a_renamed_flag_is_lost_unless_an_alias_keeps_it() {
        let program = |flag: Arg| Command::new("p").subcommand(Command::new("run").arg(flag));
        let before = command_line(program(Arg::new("a").long("old")));
        let lost = |flag| missing(&before, &command_line(program(flag)));
        assert_eq!(lost(Arg::new("a").long("new")), ["p run --old"]);
        assert_eq!(lost(Arg::new("a").long("new").alias("old")), [""; 0]);
    }

    #[test]
    fn a_metric_may_gain_a_label_but_not_lose_one() {
        let before = metrics("# TYPE m gauge\nm{a=\"x\"} 1\n");
        let lost = |after| missing(&before, &metrics(after));
        assert_eq!(lost("# TYPE m gauge\nm{b=\"y\",a=\"x\"} 2\n"), [""; 0]);
        assert_eq!(lost("# TYPE m gauge\nm 1\n"), [r#"m{a="x"}"#]);
        assert_eq!(lost("# TYPE m counter\nm{a=\"x\"} 1\n"), ["m: gauge"]);
    }

    #[test]
    fn keys_are_found_in_every_item_of_a_list() {
        assert_eq!(keys("", &json!({"a": [{"b": 1}, {"c": null}]})), [".a[].b", ".a[].c", ".a"]);
    }
}
