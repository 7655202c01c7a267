//! An upgrade from the version before, one part after the other, and the way back: whoever is of which version, the
//! cluster stays as it is, and can be changed.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::binaries;
use pvecm_e2e::chart::{self, RELEASE};
use pvecm_e2e::lab::{Lab, Level, Options};
use pvecm_e2e::previous::{Previous, VERSION};
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::install::helm;
use crate::support::{
    HOSTS, apply, assert_undisturbed, changes, file_in_force, get, kubectl, now_ms, wait_ready,
    with_links,
};

const SOON: Duration = Duration::from_secs(60);

/// For so long whoever is new in a cluster has to leave it as it is.
const AT_REST: Duration = Duration::from_secs(15);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn each_part_works_with_the_others_of_the_version_before() -> Result<()> {
    let previous = Previous::find()?;
    let lab = formed_before(&previous)?;
    let (began, package) = (now_ms(), binaries::package()?);
    // The wrong way round: it is heard as long as it tells nothing that the definitions do not know.
    for (package, version) in
        [(&package, env!("CARGO_PKG_VERSION")), (&previous.package(), VERSION)]
    {
        lab.put_agent("n3", package)?;
        runs(&lab, "n3", version)?;
        is_left_alone(&lab).with_context(|| format!("agent {version} under old definitions"))?;
    }

    let mut priority = 10;
    let mut change = |what: &str| {
        priority += 1;
        changes_a_priority(&lab, priority).with_context(|| what.to_owned())
    };

    lab.operator()?.kill()?;
    helm(&lab, &["upgrade", RELEASE, &chart::folder().display().to_string()])?;
    lab.operator()?.start_installed()?;
    is_left_alone(&lab).context("an operator of today among agents of before")?;
    change("an operator of today among agents of before")?;
    for host in HOSTS {
        lab.put_agent(host, &package)?;
        runs(&lab, host, env!("CARGO_PKG_VERSION"))?;
        is_left_alone(&lab).with_context(|| format!("an agent of today on {host}"))?;
        change(&format!("an agent of today on {host}"))?;
    }

    // The operator alone goes back: definitions and agents stay.
    lab.operator()?.kill()?;
    start_before(&lab, &previous)?;
    is_left_alone(&lab).context("an operator of before among agents of today")?;
    change("an operator of before among agents of today")?;
    assert_undisturbed(&lab, began)
}

/// A lab of the version before, whose hosts have formed the sample cluster.
fn formed_before(previous: &Previous) -> Result<Lab> {
    let options = Options { level: Level::Bare, ..Options::scenario("previous") };
    let lab = Lab::up(options, &mut |_| ())?;
    helm(&lab, &["install", RELEASE, &Previous::chart().display().to_string()])?;
    kubectl(&lab, &["wait", "--for=condition=Established", "crd", "--all", "--timeout=30s"])?;
    lab.operator()?.give_account()?;
    start_before(&lab, previous)?;
    lab.install_previous_agents(previous)?;
    apply(&lab, &prioritised(10))?;
    wait_ready(&lab, Duration::from_secs(120))?;
    HOSTS.iter().try_for_each(|host| runs(&lab, host, VERSION))?;
    Ok(lab)
}

/// Starts the operator of before, as its own chart has it.
fn start_before(lab: &Lab, previous: &Previous) -> Result<()> {
    let rendered = chart::objects_of(&Previous::chart(), &[])?;
    lab.operator()?.start_program(&previous.operator(), 0, &rendered)
}

fn prioritised(priority: u8) -> Value {
    with_links(&json!([{"number": 0, "network": "10.50.0.0/24", "priority": priority}]))
}

/// Waits until a host's agent says that it has this version.
pub fn runs(lab: &Lab, host: &str, version: &str) -> Result<()> {
    wait_until(SOON, &format!("{version} on {host}"), || {
        let found = get(lab, &["pvehost", host]).map_err(|error| format!("{error:#}"))?;
        let told = &found["status"]["agentVersion"];
        if told == version { Ok(()) } else { Err(told.to_string()) }
    })
}

/// The cluster is ready, and nobody plans or writes anything.
fn is_left_alone(lab: &Lab) -> Result<()> {
    let (before, text) = (changes(lab)?.len(), file_in_force(lab)?);
    wait_ready(lab, SOON)?;
    // Not to do anything takes time.
    std::thread::sleep(AT_REST);
    wait_ready(lab, SOON)?;
    ensure!(changes(lab)?.len() == before, "a change was made");
    ensure!(file_in_force(lab)? == text, "the file was changed");
    Ok(())
}

fn changes_a_priority(lab: &Lab, priority: u8) -> Result<()> {
    apply(lab, &prioritised(priority))?;
    wait_ready(lab, SOON)?;
    let (text, wanted) = (file_in_force(lab)?, format!("knet_link_priority: {priority}"));
    ensure!(text.contains(&wanted), "{wanted} is not in force:\n{text}");
    let all = changes(lab)?;
    let last = all.last().map(|change| &change["status"]["outcome"]);
    ensure!(last.is_some_and(|outcome| outcome == "Succeeded"), "{last:?}");
    Ok(())
}
