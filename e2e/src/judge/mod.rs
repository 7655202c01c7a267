//! Judges a cluster by trying what Proxmox VE does with it.
//!
//! The judge knows nothing of the product. It reads no API object, and asks no agent. It uses only
//! the files and ports that Proxmox VE's own programs use.

mod guests;
mod ha;
mod kills;
mod node;
mod peers;
mod settings;
mod volumes;

use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};

pub use self::guests::remember_guests;
pub use self::kills::excuse_kills;
use self::node::Node;
pub use self::settings::{check_for_secrets, remember_settings};
use crate::hosts::Shell;
use crate::wait::wait_until;

/// The time in which a trial must succeed. Proxmox VE's firewall follows a change within 10 s.
const PATIENCE: Duration = Duration::from_secs(25);
/// HA needs longer, because the lock of a crashed node expires only after two minutes.
const HA_PATIENCE: Duration = Duration::from_secs(240);

/// Fails unless these hosts, and no others, work together as a cluster. A single host may also be
/// standalone. The error has one line for each trial that failed on a node.
/// The directory has the records of [`remember_guests`], [`remember_settings`] and [`excuse_kills`].
pub fn examine(directory: &impl AsRef<Path>, hosts: &[impl Shell]) -> Result<()> {
    let directory = directory.as_ref();
    let nodes = hosts.iter().map(|host| Node::of(host)).collect::<Result<Vec<_>>>()?;
    let mut findings = Vec::new();
    thread::scope(|scope| {
        let running: Vec<_> =
            nodes.iter().map(|node| scope.spawn(|| findings_on(directory, node, &nodes))).collect();
        for trials in running {
            findings.extend(trials.join().map_err(|_| anyhow!("a trial panicked"))?);
        }
        anyhow::Ok(())
    })?;
    ensure!(findings.is_empty(), "the judge finds:\n{}", findings.join("\n"));
    Ok(())
}

/// Runs all trials from one node.
fn findings_on(directory: &Path, node: &Node<'_>, nodes: &[Node<'_>]) -> Vec<String> {
    let began = Instant::now();
    let mut findings = Vec::new();
    let mut attempt = |what: &str, patience: Duration, trial: &dyn Fn() -> Result<()>| {
        let remaining = patience.saturating_sub(began.elapsed());
        let result = wait_until(remaining, "it", || trial().map_err(|error| format!("{error:#}")));
        if let Err(error) = result {
            findings.push(format!("{what} fails on {}: {error}", node.name));
        }
    };
    attempt("the list of members", PATIENCE, &|| node.sees_online(nodes));
    attempt("a write to /etc/pve", PATIENCE, &|| write_is_shared(node, nodes));
    for peer in nodes.iter().filter(|peer| peer.name != node.name) {
        attempt(&format!("SSH to {}", peer.name), PATIENCE, &|| peers::log_in(node, peer));
        attempt(&format!("TLS to {}", peer.name), PATIENCE, &|| peers::shake_hands(node, peer));
    }
    attempt("HA", HA_PATIENCE, &|| ha::check(node, nodes));
    attempt("the comparison of guests", PATIENCE, &|| guests::compare(directory, node, nodes));
    attempt("the comparison of settings", PATIENCE, &|| settings::compare(directory, node.host));
    // HA starts a guest only after it has recovered it, so this trial's time begins now.
    let patience = began.elapsed() + PATIENCE;
    attempt("the check of running guests", patience, &|| guests::check_processes(directory, node));
    attempt("the check of volumes", patience, &|| guests::check_volumes(node));
    attempt("the check of shutdowns", patience, &|| kills::check(directory, node.host));
    findings
}

/// Writes a file on one node, and reads it on all.
fn write_is_shared(writer: &Node<'_>, nodes: &[Node<'_>]) -> Result<()> {
    let file = format!("judge-{}", writer.name);
    let text = jiff::Timestamp::now().to_string();
    // A file on the bare mount point would keep pmxcfs from starting.
    writer.host.sh(&format!("cd /etc/pve; test -L local; printf {text} > {file}"))?;
    let seen = nodes.iter().try_for_each(|reader| {
        wait_until(Duration::from_secs(5), &format!("{} to see the write", reader.name), || {
            match reader.read(&file) {
                Ok(found) if found == text => Ok(()),
                other => Err(format!("{other:?}")),
            }
        })
    });
    writer.host.run(&["rm", &format!("/etc/pve/{file}")]).context("the file cannot be removed")?;
    seen
}
