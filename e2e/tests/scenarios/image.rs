//! The operator's image, on a real API server.

use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::image::Image;
use pvecm_e2e::lab::{Lab, Level, Options};
use pvecm_e2e::{binaries, command, wait_until};

use crate::support::get;

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_image_runs_with_only_the_operator_binary() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let image = Image::unpack(&binaries::image()?, dir.path())?;
    let mut files = image.files()?;
    files.sort();
    let expected = ["THIRD-PARTY-NOTICES", "pvecm-operator"].map(std::path::Path::new);
    ensure!(files == expected, "the image has {files:?}");
    let version = image.command(&["--version".to_owned()]);
    let output = command::run(Command::new(&version[0]).args(&version[1..]))?;
    ensure!(output.trim() == concat!("pvecm-operator ", env!("CARGO_PKG_VERSION")), "{output}");

    let options = Options { hosts: 1, level: Level::Bare, ..Options::scenario("image") };
    let lab = Lab::up(options, &mut |_| ())?;
    let operator = lab.operator()?;
    operator.install()?;
    operator.start_image(&image)?;
    wait_until(Duration::from_secs(30), "the image to be ready", || {
        operator.ask(0, "/ready").map_err(|error| format!("{error:#}"))
    })?;
    ensure!(operator.ask(0, "/live")? == "ok\n", "the liveness check failed");
    wait_until(Duration::from_secs(30), "the image to lead", || {
        let lease = get(&lab, &["lease", "pvecm-operator", "--namespace", "pvecm-system"]);
        let lease = lease.map_err(|error| format!("{error:#}"))?;
        let holder = lease["spec"]["holderIdentity"].as_str().unwrap_or_default().to_owned();
        if holder.starts_with("pvecm-operator-0_") { Ok(()) } else { Err(holder) }
    })?;
    Ok(())
}
