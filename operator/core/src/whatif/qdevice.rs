//! Models the QDevice and the partition that QNetd votes for.

use super::unclear::{Unclear, has};
use crate::conf::lint::Finding;
use crate::conf::overview::QuorumView;

/// A QDevice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Device {
    /// The QDevice's votes. They are expected even if it does not provide them.
    pub votes: u64,
    /// The algorithm by which QNetd chooses a partition.
    pub algorithm: Algorithm,
    /// The tie breaker between equal partitions.
    pub preferred: Preferred,
    /// The reason why every corosync-qdevice exits at start and never votes, if it does.
    pub never_votes: Option<String>,
}

/// The algorithm by which QNetd chooses the partition that gets the vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Algorithm {
    /// The partition with more than half of the nodes, or one of two equal halves.
    FfSplit,
    /// The partition with the most nodes that reach QNetd.
    Lms,
}

/// The QDevice's `tie_breaker`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Preferred {
    /// The lowest id.
    Lowest,
    /// The highest id.
    Highest,
    /// This id.
    Node(u32),
}

impl Device {
    pub(super) fn of(quorum: &QuorumView, findings: &[Finding]) -> Result<Option<Self>, Unclear> {
        let Some(votes) = &quorum.votes.device_votes else { return Ok(None) };
        let value = |key: &str| {
            let row = quorum.device.iter().find(|row| row.key == format!("quorum.device.{key}"));
            // A row without a line number is not in the file. It only describes the default for
            // display.
            row.filter(|row| row.line.is_some()).map(|row| row.value.as_str())
        };
        let unpredictable = |key: &str, value: &str, why| {
            Err(Unclear::NotForetold { key: format!("quorum.device.{key}: {value}"), why })
        };
        match value("model") {
            Some("net") => {}
            other => {
                let why = "only the model net is supported";
                return unpredictable("model", other.unwrap_or_default(), why);
            }
        }
        let algorithm = match value("net.algorithm") {
            None | Some("ffsplit") => Algorithm::FfSplit,
            Some("lms") => Algorithm::Lms,
            Some(other) => {
                let why =
                    "only ffsplit and lms, the algorithms that Proxmox VE uses, are supported";
                return unpredictable("net.algorithm", other, why);
            }
        };
        let preferred = match value("net.tie_breaker") {
            None | Some("lowest") => Preferred::Lowest,
            Some("highest") => Preferred::Highest,
            Some(other) => {
                let Ok(id) = other.parse() else {
                    let why = "corosync-qdevice accepts only lowest, highest or a node ID";
                    return unpredictable("net.tie_breaker", other, why);
                };
                Preferred::Node(id)
            }
        };
        let fatal = ["ffsplit-votes", "ffsplit-node-votes", "device-without-host"];
        let fatal =
            findings.iter().find(|found| fatal.iter().any(|code| has(&[(*found).clone()], code)));
        let never_votes = fatal.map(|found| found.message.clone());
        Ok(Some(Self { votes: votes.value, algorithm, preferred, never_votes }))
    }
}
