//! Which files of /etc/pve have a bearing on which problems.

use super::code::{Code, Effect};
use crate::pve::history::related::Topic;

impl Code {
    /// Whether an edit of such a file can lead to this problem.
    pub fn can_follow(self, topic: Topic) -> bool {
        let is_of_network = matches!(self.effect(), Effect::Absence | Effect::Link | Effect::Vote)
            && self != Self::NodeAway
            || matches!(self, Self::NoQuorum | Self::LinkFlaps | Self::Retransmits);
        let codes: &[Self] = match topic {
            Topic::Corosync => &[
                Self::ConfigNotLoaded,
                Self::ConfigDiffers,
                Self::SplitBrain,
                Self::TimersTooLong,
                Self::TwoNodeOption,
                Self::ExpectedVotesSet,
            ],
            Topic::Firewall => {
                &[Self::PortUnreachable, Self::AgentSilent, Self::LoginFails, Self::ProxyFails]
            }
            Topic::Datacenter => &[Self::TransferAddress, Self::InsecureLeftover],
            Topic::Resources => &[
                Self::GuestCannotStart,
                Self::HaStateNotReached,
                Self::OutsideCopyFailed,
                Self::StaleEntry,
            ],
            Topic::Ha => &[Self::GuestCannotStart, Self::HaStateNotReached, Self::StaleEntry],
            Topic::Trust => &[
                Self::HostKeyChanged,
                Self::RootKeyUnknown,
                Self::ClusterKeysRefused,
                Self::CertificateMissing,
                Self::CertificateNotLoaded,
                Self::LoginFails,
                Self::ProxyFails,
            ],
        };
        // A node that answers on no link is not offline because of corosync's settings.
        let is_of_corosync = topic == Topic::Corosync && self != Self::NodeOffline;
        codes.contains(&self) || is_of_network && (is_of_corosync || topic == Topic::Firewall)
    }
}
