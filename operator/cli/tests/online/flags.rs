//! The commands, flags and arguments that kubectl users expect.

use kube::CustomResourceExt as _;
use pvecm_crds::{PveChange, PveCluster, PveHost};
use serde_json::Value;

use crate::plugin::Plugin;
use crate::server::{Server, one_cluster, stored_objects};

#[test]
fn the_cluster_name_is_optional_if_there_is_one_cluster() {
    let plugin = Plugin::new(&Server::with(one_cluster()).url());
    for command in ["status", "status --links", "explain", "history", "whatif", "pause", "resume"] {
        let named = plugin.run(&format!("{command} prod"));
        let unnamed = plugin.run(command);
        assert!(named.stdout.contains("prod"), "{command}: {named:?}");
        assert_eq!((named.code, named.stdout), (unnamed.code, unnamed.stdout), "{command}");
    }
    plugin.run("report").success();
    plugin.run("status -n other").assert_error("there is no PveCluster in the namespace other");
    let several = Plugin::new(&Server::with(stored_objects()).url());
    several.run("explain").assert_error("has 2 PveClusters; name one: prod, external");
    for command in ["status", "status --check", "status -A --check"] {
        let shown = several.run(command).stdout;
        assert!(shown.contains("prod") && shown.contains("external"), "{command}: {shown}");
    }
}

#[test]
fn all_namespaces_lists_objects_outside_the_current_namespace() {
    let plugin = Plugin::new(&Server::with(stored_objects()).url());
    for (command, name) in [("status", "external"), ("hosts", "w1"), ("history", "prod-6")] {
        let table = plugin.run(&format!("{command} -A -n other")).success();
        let is_row = |line: &str| line.split_whitespace().take(2).eq(["pve", name]);
        assert!(table.starts_with("NAMESPACE") && table.lines().any(is_row), "{table}");
    }
}

#[test]
fn approve_accepts_whatever_history_prints() {
    let server = Server::with(one_cluster());
    let plugin = Plugin::new(&server.url());
    let names = plugin.run("history prod -o name").success();
    for target in [names.lines().next().unwrap(), "prod-7", "7", "prod 7", "pvecluster/prod", ""] {
        server.take_requests();
        plugin.run(&format!("approve {target}")).success();
        let requests = server.take_requests().into_iter();
        let writes: Vec<_> = requests.filter(|request| request.method != "GET").collect();
        assert!(matches!(&writes[..], [only] if only.path.ends_with("/prod-7")), "{writes:?}");
    }
    plugin.run("approve 8").assert_error("prod has no change 8; see `kubectl pvecm history");
    assert_eq!(plugin.run("approve prod 6").code, Some(1), "it has ended");
}

#[test]
fn version_shows_the_plugin_the_operator_and_the_agents() {
    let server = Server::with(one_cluster());
    let plugin = Plugin::new(&server.url());
    let own = env!("CARGO_PKG_VERSION");
    assert_eq!(plugin.run("version --client").success(), format!("Plugin   {own}\n"));
    assert!(server.take_requests().is_empty());
    let all: Value = serde_json::from_str(&plugin.run("version -o json").success()).unwrap();
    assert_eq!(all["operators"]["0.0.9"][0], "pvecm-system");
    assert!(all["agents"].to_string().contains("\"n1\""), "{all}");
}

#[test]
fn durations_accept_days_and_enrol_has_its_american_spelling() {
    let plugin = Plugin::new(&Server::with(one_cluster()).url());
    let away = plugin.run("host away pvehost.pvecm.io/n2 --because repair --for 2d").success();
    assert!(away.starts_with("n2 is declared away"), "{away}");
    assert_eq!(
        plugin.run("host enroll --help").success(),
        plugin.run("host enrol --help").success()
    );
}

#[test]
fn status_and_history_start_with_a_verdict_and_fit_100_columns() {
    let mut objects = one_cluster();
    let long = "packet loss to n3 is above the limit; ".repeat(8);
    objects[0]["status"]["conditions"][0]["message"] = long.as_str().into();
    objects[0]["status"]["nodes"][0]["message"] = long.as_str().into();
    for change in objects.iter_mut().filter(|object| object["kind"] == "PveChange") {
        change["spec"]["plan"]["summary"] = long.as_str().into();
    }
    let plugin = Plugin::new(&Server::with(objects).url());
    for (command, verdict) in [
        ("status prod", "prod: Waiting for approval"),
        ("status prod --links --measure", " paths"),
        ("history prod", "prod: The latest change, prod-7, has not started"),
    ] {
        let text = plugin.run(command).stdout;
        assert!(text.lines().all(|line| line.chars().count() <= 100), "{text}");
        assert!(text.lines().next().unwrap().ends_with(verdict), "{text}");
    }
}

#[test]
fn no_color_overrides_a_request_for_colour() {
    let plugin = Plugin::new(&Server::with(one_cluster()).url());
    let forced = ("CLICOLOR_FORCE", "1");
    assert!(plugin.run_with("status prod", &[forced]).success().starts_with("prod: \x1b[33m"));
    assert!(
        !plugin.run_with("status prod", &[forced, ("NO_COLOR", "1")]).success().contains('\x1b')
    );
}

/// kubectl does not wrap a column, and a message can be hundreds of characters long. A change's summary
/// is all that tells it from the others, so it is shown, as the last column.
#[test]
fn kubectl_get_shows_messages_only_with_wide_output() {
    let crds = [PveCluster::crd(), PveHost::crd(), PveChange::crd()];
    let versions = crds.into_iter().flat_map(|crd| crd.spec.versions);
    for column in versions.flat_map(|version| version.additional_printer_columns.unwrap()) {
        let field = column.json_path.rsplit('.').next().unwrap();
        let is_message = ["message", "sentence"].contains(&field);
        assert!(!is_message || column.priority == Some(1), "{}", column.name);
    }
    let columns = PveChange::crd().spec.versions.remove(0).additional_printer_columns.unwrap();
    let last = columns.iter().rfind(|column| column.priority != Some(1)).unwrap();
    assert_eq!(last.json_path, ".spec.plan.summary");
}
