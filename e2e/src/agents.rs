//! Installs a lab's agents from the Debian package and enrols them with `kubectl pvecm`, as on real
//! hosts.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};

use crate::binaries;
use crate::command;
use crate::controlplane::ControlPlane;
use crate::hosts::Host;
use crate::previous_release::Previous;
use crate::supervisor::Supervisor;

/// A short heartbeat interval, so that tests notice a lost agent within seconds.
const HEARTBEAT_SECONDS: &str = "2";
/// A short delay, so that agents re-arm HA soon after they lose the operator.
const ARM_AFTER_SECONDS: &str = "20";

/// Installs the agent on a host, enrols it and starts it.
pub fn install(
    supervisor: &Supervisor,
    control_plane: &ControlPlane<'_>,
    host: &Host<'_>,
) -> Result<()> {
    put(host, &binaries::package()?)?;
    connect(supervisor, control_plane, host)
}

/// Enrols and starts the agent that a host has installed.
pub fn connect(
    supervisor: &Supervisor,
    control_plane: &ControlPlane<'_>,
    host: &Host<'_>,
) -> Result<()> {
    start(host, &enrol(supervisor, control_plane, host, &[])?)
}

/// Hands the bootstrap file to the installed agent, which then starts.
fn start(host: &Host<'_>, bootstrap: &str) -> Result<()> {
    host.write_file("/root/bootstrap.yaml", bootstrap.as_bytes(), 0o600)?;
    host.run(&["pvecm-agent", "enrol", "/root/bootstrap.yaml"])?;
    host.run(&["rm", "/root/bootstrap.yaml"]).map(|_| ())
}

/// Installs a package on a host, replacing any installed version.
pub fn put(host: &Host<'_>, package: &Path) -> Result<()> {
    let bytes = fs::read(package).with_context(|| format!("cannot read {}", package.display()))?;
    host.write_file("/root/pvecm-agent.deb", &bytes, 0o644)?;
    if host.is_witness() {
        // Plain Debian lacks corosync's libraries. dpkg would not install them.
        return host.apt_install(&["--reinstall", "--allow-downgrades", "/root/pvecm-agent.deb"]);
    }
    host.run(&["dpkg", "--install", "/root/pvecm-agent.deb"]).map(|_| ())
}

/// Like [`put`], but the agent starts only with its enrolment. It would slow down the start of the
/// control plane.
pub(crate) fn put_stopped(host: &Host<'_>, package: &Path) -> Result<()> {
    const POLICY: &str = "/usr/sbin/policy-rc.d";
    host.write_file(POLICY, b"#!/bin/sh\nexit 101\n", 0o755)?;
    put(host, package)?;
    host.run(&["rm", POLICY]).map(drop)
}

/// Like [`install`], for the previous release.
pub fn install_previous(
    supervisor: &Supervisor,
    control_plane: &ControlPlane<'_>,
    host: &Host<'_>,
    previous: &Previous,
) -> Result<()> {
    put(host, &previous.package())?;
    start(host, &enrol_with(&previous.plugin(), supervisor, control_plane, host, &[])?)
}

/// Creates a host's ServiceAccount and returns the bootstrap file, with which its agent first
/// connects to the API server.
pub fn enrol(
    supervisor: &Supervisor,
    control_plane: &ControlPlane<'_>,
    host: &Host<'_>,
    extra_args: &[&str],
) -> Result<String> {
    enrol_with(&binaries::find("kubectl-pvecm")?, supervisor, control_plane, host, extra_args)
}

fn enrol_with(
    program: &Path,
    supervisor: &Supervisor,
    control_plane: &ControlPlane<'_>,
    host: &Host<'_>,
    extra_args: &[&str],
) -> Result<String> {
    let name = host.name();
    let mut plugin = Command::new("nsenter");
    plugin.args(["-t", &supervisor.pid().to_string(), "-n", "--"]).arg(program);
    plugin.args(["host", "enrol", name, "--namespace", "pve"]).args(extra_args);
    plugin.args(["--heartbeat", HEARTBEAT_SECONDS, "--arm-after", ARM_AFTER_SECONDS]);
    if host.is_witness() {
        plugin.arg("--witness");
    }
    plugin.env("KUBECONFIG", control_plane.kubeconfig());
    command::run(&mut plugin).with_context(|| format!("cannot enrol {name}"))
}
