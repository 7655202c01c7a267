//! Repairs how the nodes find and trust each other: /etc/hosts, SSH keys and certificates (ADR 27).

pub(crate) mod guard;
pub mod host;
pub(crate) mod plan;

use super::definition::{Approval, ArmedHa, Definition, Interrupts, Rollback, guards};
use super::waivers::{SAME_NODELIST, SAME_QUORUM};
use crate::change::Risk;
use crate::health::Code;

pub(super) const DEFINITION: Definition = Definition {
    risk: Risk::NodeRestart,
    approval: Approval::Always,
    interrupts: Interrupts::Pmxcfs,
    ha: ArmedHa::MayStayArmed,
    repairs: is_trust_problem,
    guards: guards![guard::check_trust],
    waives: &[SAME_NODELIST, SAME_QUORUM],
    rollback: Rollback::NO_FILE,
};

fn is_trust_problem(code: Code) -> bool {
    matches!(
        code,
        Code::HostNameWrong
            | Code::MembersAddressStale
            | Code::HostKeyChanged
            | Code::RootKeyUnknown
            | Code::ClusterKeysRefused
            | Code::CertificateMissing
            | Code::CertificateExpired
            | Code::CertificateNotLoaded
            | Code::AuthorityExpires
            | Code::AuthorityRejected
    )
}
