//! Runs the commands of tour.md verbatim, and checks the result of each part.

use std::fs;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::operator::repository;
use pvecm_e2e::state::StateDir;
use pvecm_e2e::{Lab, Options, binaries, command, wait_until};

use crate::support::{wait_connected, wait_ready};

const SOON: Duration = Duration::from_secs(90);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_documented_tour_works() -> Result<()> {
    let name = Options::scenario("tour").name;
    // The demo's lab is detached, so it must be taken down after a failure.
    take(&name).inspect_err(|_| drop(Lab::down(&name)))
}

fn take(name: &str) -> Result<()> {
    let page = fs::read_to_string(repository().join("operator/docs/tour.md"))?;
    let mut blocks = page.split("```").filter_map(|block| block.strip_prefix("console\n"));
    let mut next = |shows: &[&str]| {
        let block = blocks.next().context("the tour is shorter than this test")?;
        let output: String = block.lines().map(|line| typed(name, line)).collect::<Result<_>>()?;
        ensure!(shows.iter().all(|shown| output.contains(shown)), "not {shows:?} in:\n{output}");
        Ok(())
    };
    next(&["three hosts are one cluster"])?;
    let lab = Lab::open(name)?;
    next(&["3/3", "Succeeded", "Quorate:          Yes"])?;
    next(&["configured"])?;
    wait_ready(&lab, SOON)?;
    wait_connected(&lab, 1, SOON)?;
    next(&["link_mode"])?;
    let n2 = lab.host("n2")?;
    wait_until(SOON, "the file on n2 to be reverted", || {
        let found = n2.run(&["grep", "link_mode: passive", "/etc/corosync/corosync.conf"]);
        found.map_err(|error| format!("{error:#}"))
    })?;
    wait_ready(&lab, SOON)?;
    next(&[])?;
    wait_connected(&lab, 1, SOON)?;
    wait_ready(&lab, SOON)?;
    next(&[])?;
    ensure!(!StateDir::of(name)?.path().exists(), "the lab is still there");
    ensure!(blocks.next().is_none(), "the tour is longer than this test");
    Ok(())
}

/// Runs a line and returns its output. It bypasses `cargo xtask`, which would rebuild the agent's
/// package while other labs use it.
fn typed(name: &str, line: &str) -> Result<String> {
    let words =
        line.strip_prefix("$ cargo xtask ").with_context(|| format!("cannot type {line}"))?;
    let words = words.trim_start_matches("lab ").replace(" --name demo", "");
    let mut lab = Command::new(binaries::own()?);
    command::run(lab.args(words.split(' ')).env("PVECM_LAB", name).current_dir(repository()))
}
