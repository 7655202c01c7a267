//! The spec for a QDevice that was set up without the operator, usually by `pvecm qdevice setup`.
//!
//! A QDevice leaves corosync.conf while members change (ADR 0015). Only a spec that names it can
//! bring it back after an interrupted change, so the operator never suspends an unnamed one.

use std::net::IpAddr;

use crate::conf::Config;
use crate::reason::{Cure, Field, STEP, Step};
use crate::situation::qdevice::{AlgorithmWish, DesiredDevice, Voter};

/// The settings that describe the QDevice in a configuration.
#[derive(Debug)]
pub(crate) struct Takeover {
    address: IpAddr,
    algorithm: AlgorithmWish,
    /// The Secret need not exist until a node without a certificate joins.
    pub secret: String,
}

impl Takeover {
    /// Returns `None` without a QDevice, or if a spec cannot express its host or algorithm.
    pub fn of(config: &Config) -> Option<Self> {
        let device = config.quorum.device.as_ref()?;
        let algorithm = match device.algorithm.as_deref() {
            None | Some("ffsplit") => AlgorithmWish::Auto,
            Some("lms") => AlgorithmWish::Lms,
            Some(_) => return None,
        };
        let secret = format!("qnetd-{}", config.cluster_name.as_str().to_ascii_lowercase());
        Some(Self { address: device.host.as_ref()?.parse().ok()?, algorithm, secret })
    }

    /// The QDevice for the spec.
    pub fn desired(&self) -> DesiredDevice {
        let voter = Voter::External { address: self.address, secret: self.secret.clone() };
        DesiredDevice { voter, algorithm: self.algorithm, generation: 0 }
    }
}

/// The edit that lets the operator manage the QDevice in this configuration.
pub(crate) fn cure(config: &Config) -> Cure {
    let field = Field::of_cluster("quorum.device");
    let Some(Takeover { address, algorithm, secret }) = Takeover::of(config) else {
        return field.choose();
    };
    let algorithm = if algorithm == AlgorithmWish::Lms { "LMS" } else { "Auto" };
    field.set(format!(
        "{{type: External, address: \"{address}\", algorithm: {algorithm}, \
         certificatesSecretRef: {{name: {secret}}}}}"
    ))
}

/// Explains that edit, as a template with its place.
pub(crate) fn template(config: &Config) -> String {
    let guide = if Takeover::of(config).is_some() { "" } else { " as the QDevice guide shows" };
    format!(
        "the spec does not name the QDevice, which blocks changes of members and votes; to take \
         it over, {STEP}{guide}"
    )
}

/// Explains that edit.
pub(crate) fn advice(config: &Config) -> String {
    Step::sentence(&Step::fill(&template(config), [cure(config)]))
}
