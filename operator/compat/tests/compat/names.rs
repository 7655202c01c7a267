//! Public names that can be collected from outside their crates.

use clap::CommandFactory as _;
use pvecm_compat::{PREVIOUS, assert_kept, names};
use pvecm_core::conf::keys::TakesEffect;
use pvecm_core::conf::lint::{self, Effect, Reader};
use pvecm_core::conf::{Dialect, Reload};
use pvecm_core::health::Code;
use pvecm_core::pve::datacenter;
use pvecm_core::reason::{Cause, Page};
use pvecm_crds::condition::{kind, reason};
use pvecm_crds::{PveCluster, install};
use pvecm_operator::metrics::Metrics;
use pvecm_operator::object_key::ClusterKey;
use serde_json::{Value, json};

use crate::objects::named;
use crate::read_whole;

#[test]
fn crds_keep_their_names_fields_and_enum_values() {
    let mut present = Vec::new();
    for definition in install::definitions() {
        let own = &definition.spec.names;
        let kind = &own.kind;
        let aliases = own.short_names.iter().chain(&own.categories).flatten();
        present.extend(aliases.chain([&own.plural]).map(|name| format!("{kind} as {name}")));
        for version in &definition.spec.versions {
            present.push(format!("{kind} in {}/{}", definition.spec.group, version.name));
            let columns = version.additional_printer_columns.iter().flatten();
            present.extend(columns.map(|column| format!("{kind} column {}", column.name)));
            let schema = serde_json::to_value(&version.schema).unwrap();
            present.extend(names::schema(kind, &schema["openAPIV3Schema"]));
        }
    }
    assert_kept("crds", present);
}

fn reason_pages() -> impl Iterator<Item = &'static Page> {
    Cause::all().map(Cause::page).chain(reason::PAGES)
}

#[test]
fn conditions_keep_their_types_and_reasons() {
    let types = [
        kind::APPLIED,
        kind::CONNECTED,
        kind::DRIFTED,
        kind::HEALTHY,
        kind::HOSTS_CONNECTED,
        kind::KEYS_SHARED,
        kind::LINKS_HEALTHY,
        kind::PAUSED,
        kind::QUORATE,
        kind::READY,
        kind::RECONCILING,
        kind::ROOT_LOGIN_ALLOWED,
        kind::STALLED,
        kind::WAITING,
    ];
    let reasons = reason_pages().map(|page| format!("reason {}", page.reason));
    assert_kept("reasons", reasons.chain(types.map(|name| format!("type {name}"))));
}

#[test]
fn problems_keep_their_codes() {
    assert_kept("problem-codes", Code::ALL.iter().map(|code| code.name().to_owned()));
}

#[test]
fn lint_findings_keep_their_codes() {
    let codes = lint::codes().chain(datacenter::codes());
    assert_kept("lint-codes", codes.map(|code| code.name.to_owned()));
}

#[test]
fn the_json_output_of_the_plugin_keeps_its_enum_values() {
    let values = json!({
        "dialect": [Dialect::Corosync2, Dialect::Knet, Dialect::Udp, Dialect::Udpu],
        "effect": [Effect::Refuses, Effect::Breaks, Effect::Misreads, Effect::Advice],
        "reader": Reader::ALL,
        "reload": [
            Reload::Nothing, Reload::Applied, Reload::InPart, Reload::Refused, Reload::Aborts,
        ],
        "takesEffect": [
            TakesEffect::Never, TakesEffect::Live, TakesEffect::LiveAfterSecondReload,
            TakesEffect::QdeviceRestart, TakesEffect::RestartLogged, TakesEffect::RestartSilent,
            TakesEffect::RefusesFile, TakesEffect::FullStop,
        ],
    });
    let mut present = Vec::new();
    for (key, values) in values.as_object().unwrap() {
        present.extend(values.as_array().unwrap().iter().map(|value| format!("{key} = {value}")));
    }
    assert_kept("json-values", present);
}

#[test]
fn the_agent_keeps_its_commands_and_flags() {
    assert_kept(
        "agent-command-line",
        names::command_line(pvecm_agent::commands::cli::Cli::command()),
    );
}

#[test]
fn the_operator_keeps_its_flags() {
    let flags = pvecm_operator::flags::Flags::command();
    assert_kept("operator-command-line", names::command_line(flags));
}

#[test]
fn the_operator_keeps_its_metrics() {
    let cluster: PveCluster = read_whole(&named(PREVIOUS, "prod"));
    let metrics = Metrics::default();
    metrics.cluster(&ClusterKey::new("pve", "prod"), &cluster.status.unwrap(), &[]);
    assert_kept("operator-metrics", names::metrics(&metrics.render(true).unwrap()));
}

/// Helm refuses a value that the schema does not have.
#[test]
fn the_chart_keeps_its_values() {
    let schema = include_str!("../../../../charts/pvecm-operator/values.schema.json");
    let schema: Value = serde_json::from_str(schema).unwrap();
    assert_kept("chart-values", names::schema("values", &schema));
}
