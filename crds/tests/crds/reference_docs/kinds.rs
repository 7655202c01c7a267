//! Generates one reference page per CRD: the fields for users, with their type, meaning, bounds and default.

use pvecm_crds::install;
use serde_json::Value;

use super::{cell, check_page};

/// By kind, the fields that users set and that scripts read. Each includes the fields below it. The others
/// serve the operator and the agents.
const FOR_USERS: [(&str, &str); 3] = [
    (
        "PveCluster",
        "spec status.authkey status.change status.clusterName status.conditions status.configVersion \
         status.drift status.links status.maintenance.message status.maintenance.missing \
         status.maintenance.node status.maintenance.since status.maintenance.state \
         status.maintenanceRun.message status.maintenanceRun.remaining status.maintenanceRun.report \
         status.maintenanceRun.state status.maintenanceRun.token status.nodes status.nodesReady \
         status.observedGeneration status.pageUrl status.plan status.preferredLink status.problemHistory \
         status.problems status.quorum status.trials status.warnings",
    ),
    (
        "PveHost",
        "spec status.agentVersion status.cluster.name status.conditions status.corosyncVersion \
         status.features status.guests status.ha status.health.notificationTest status.health.pveVersion \
         status.hostname status.linkFaults status.measured status.membership status.observedGeneration \
         status.protocolLevel status.quorum status.running.configVersion status.tokenExpiry",
    ),
    (
        "PveChange",
        "spec.approved spec.clusterRef spec.number spec.plan.generation spec.plan.risk spec.plan.summary \
         spec.plan.stages.config spec.plan.stages.risk spec.plan.stages.summary status.conditions \
         status.hosts status.message status.outcome status.releasedStage status.stage",
    ),
];

/// The schema without the fields that are not for users. It fails for a listed field that does not exist.
fn for_users(schema: &Value, paths: &[&str]) -> Value {
    let mut kept = schema.clone();
    if let Some(items) = schema.get("items") {
        kept["items"] = for_users(items, paths);
        return kept;
    }
    let steps: Vec<_> = paths.iter().map(|it| it.split_once('.').unwrap_or((it, ""))).collect();
    let narrow = |(name, rest): &(&str, &str)| {
        let field = schema["properties"].get(name).unwrap_or_else(|| panic!("no field {name}"));
        let below: Vec<_> = steps.iter().filter(|it| it.0 == *name).map(|it| it.1).collect();
        ((*name).to_owned(), if rest.is_empty() { field.clone() } else { for_users(field, &below) })
    };
    kept["properties"] = Value::Object(steps.iter().map(narrow).collect());
    kept
}

#[test]
fn the_reference_page_of_each_kind_matches_its_crd() {
    for definition in install::definitions() {
        let names = &definition.spec.names;
        let kind = &names.kind;
        let plural = &names.plural;
        let short = names.short_names.iter().flatten().next().unwrap();
        let version = serde_json::to_value(&definition.spec.versions[0]).unwrap();
        let (_, paths) = FOR_USERS.iter().find(|(name, _)| name == kind).unwrap();
        let paths: Vec<&str> = paths.split(' ').collect();
        let schema = &for_users(&version["schema"]["openAPIV3Schema"], &paths);
        let mut page = format!(
            "# {kind}\n\n{} List them with `kubectl get {plural}` (short name `{short}`), or all \
             kinds with `kubectl get pve`. API group `pvecm.io`, version `{}`.\n\nThis page is \
             generated from the CRD in `crds/yaml/{plural}.yaml`. It has the fields that you set, and those \
             that a script would read. `kubectl explain {plural} --recursive` lists the others too.\n",
            text(&schema["description"]),
            definition.spec.versions[0].name,
        );
        page.push_str(&rules(schema));
        for part in ["spec", "status"] {
            section(part, &schema["properties"][part], &mut page);
        }
        check_page(&format!("reference/{}.md", kind.to_lowercase()), &page);
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Appends the table of an object, followed by the tables of its nested objects.
fn section(path: &str, schema: &Value, page: &mut String) {
    let fields = schema["properties"].as_object().unwrap();
    let required: Vec<&str> =
        schema["required"].as_array().into_iter().flatten().map(text).collect();
    page.push_str(&format!("\n## {path}\n\n{}\n", cell(text(&schema["description"]))));
    if schema.get("oneOf").is_some() {
        page.push_str("\nExactly one of these fields is set.\n");
    }
    page.push_str(&rules(schema));
    page.push_str("\n| field | type | meaning | bounds | default |\n|---|---|---|---|---|\n");
    for (name, field) in fields {
        let default = match &field["default"] {
            _ if required.contains(&name.as_str()) => "required".to_owned(),
            Value::Null => String::new(),
            default => format!("`{}`", plain(default)),
        };
        let kind = kind(&format!("{path}.{name}"), field);
        let meaning = cell(text(&field["description"]));
        page.push_str(&format!(
            "| `{name}` | {kind} | {meaning} | {} | {default} |\n",
            bounds(field)
        ));
    }
    for (name, field) in fields {
        let path = format!("{path}.{name}");
        if let Some((path, object)) = object(&path, field) {
            section(&path, object, page);
        }
    }
}

/// The object schema of a field or of its items, and the heading for its section.
fn object<'a>(path: &str, field: &'a Value) -> Option<(String, &'a Value)> {
    let is_object =
        |schema: &Value| schema.get("properties").is_some_and(|fields| fields != &Value::Null);
    if is_object(field) {
        return Some((path.to_owned(), field));
    }
    let items = field.get("items").filter(|items| is_object(items))?;
    Some((format!("{path}[]"), items))
}

fn kind(path: &str, field: &Value) -> String {
    let linked = |path: &str| {
        let anchor: String = path.chars().filter(|c| c.is_alphanumeric()).collect();
        format!("[object](#{})", anchor.to_lowercase())
    };
    match (text(&field["type"]), object(path, field)) {
        ("array", Some((path, _))) => format!("list of {}", linked(&path)),
        ("array", None) => format!("list of {}", text(&field["items"]["type"])),
        (_, Some((path, _))) => linked(&path),
        (kind, None) => kind.to_owned(),
    }
}

/// The constraints on a single field.
fn bounds(field: &Value) -> String {
    let range = |least: &str, most: &str, of: &str| match (&field[least], &field[most]) {
        (Value::Null, Value::Null) => None,
        (Value::Null, most) => Some(format!("at most {}{of}", plain(most))),
        (least, Value::Null) => Some(format!("at least {}{of}", plain(least))),
        (least, most) => Some(format!("{} to {}{of}", plain(least), plain(most))),
    };
    let words = |schema: &Value| -> Option<String> {
        let words: Vec<_> =
            schema["enum"].as_array()?.iter().filter(|word| !word.is_null()).collect();
        Some(words.iter().map(|word| format!("`{}`", plain(word))).collect::<Vec<_>>().join(", "))
    };
    let form = field["pattern"].as_str().map(|pattern| format!("`{}`", cell(pattern)));
    let all = [
        words(field),
        words(&field["items"]),
        range("minimum", "maximum", ""),
        range("minLength", "maxLength", " characters"),
        range("minItems", "maxItems", " elements"),
        form,
    ];
    let mut all: Vec<String> = all.into_iter().flatten().collect();
    if field.get("properties").is_none() {
        all.extend(messages(field).map(cell));
    }
    all.join("; ")
}

/// Formats a number without the schema's decimal point, and a string without quotes.
fn plain(value: &Value) -> String {
    match value {
        Value::String(word) => word.clone(),
        Value::Number(number) => {
            number.as_f64().map_or(number.to_string(), |number| format!("{number:.0}"))
        }
        other => other.to_string(),
    }
}

fn messages(schema: &Value) -> impl Iterator<Item = &str> {
    schema["x-kubernetes-validations"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|rule| text(&rule["message"]))
}

/// The rules about an object as a whole.
fn rules(schema: &Value) -> String {
    let rules: Vec<_> = messages(schema).map(|rule| format!("- {}\n", cell(rule))).collect();
    if rules.is_empty() {
        return String::new();
    }
    format!("\nThe API server enforces these rules:\n\n{}", rules.concat())
}
