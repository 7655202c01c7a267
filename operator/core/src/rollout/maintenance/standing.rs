//! Whether a cluster can do without a node, and whether that node is back.

use crate::health::{Code, Problem, Severity};

/// The cluster as the status that is about to be written shows it. A permission must not contradict
/// what the administrator reads there.
#[derive(Debug, Clone, Default)]
pub struct Standing {
    /// The nodes in the nodelist.
    pub members: Vec<Member>,
    /// The listed problems, without the risks.
    pub faults: Vec<Problem>,
    /// `None` if no current report shows the votes.
    pub votes: Option<Votes>,
    /// A problem was found that has not lasted long enough to be listed.
    pub is_undecided: bool,
}

/// A node in the nodelist.
#[derive(Debug, Clone, Default)]
pub struct Member {
    pub name: String,
    pub votes: i64,
    /// It is in the quorate membership.
    pub is_online: bool,
    /// It is declared away or dead.
    pub is_declared_absent: bool,
    /// What is wrong with its agent or its daemons.
    pub trouble: Option<String>,
}

/// The votes of the cluster.
#[derive(Debug, Clone, Copy, Default)]
pub struct Votes {
    /// The votes of the running nodes and of the QDevice.
    pub present: i64,
    /// The votes that quorum needs.
    pub needed: i64,
    /// The cluster has a QDevice.
    pub has_qdevice: bool,
    /// The cluster would keep quorum after the failure of any one node.
    pub survive_any_failure: bool,
}

/// Why a node must stay up.
#[derive(Debug, thiserror::Error)]
pub(super) enum Objection<'a> {
    #[error("{0} is not a member")]
    NotAMember(&'a str),
    #[error("the change {0} has not ended")]
    ChangeOpen(&'a str),
    #[error("the cluster has another problem: {0}")]
    OtherProblem(&'a str),
    #[error("{0} is offline")]
    MemberOffline(&'a str),
    #[error("the quorum is unknown")]
    QuorumUnknown,
    #[error("the cluster would lose quorum: it has {} votes, and needs {}", .0.present, .0.needed)]
    QuorumLost(Votes),
    #[error(
        "the other of the two nodes would have no quorum; add a third vote with `kubectl pvecm \
         qdevice add root@HOST`, or pass --allow-quorum-loss"
    )]
    TwoNodes,
    #[error(
        "the other of the two nodes would have no quorum, and HA would reset it; add a third vote \
         with `kubectl pvecm qdevice add root@HOST`"
    )]
    TwoNodesWithHa,
}

impl Standing {
    pub(super) fn member(&self, name: &str) -> Option<&Member> {
        self.members.iter().find(|member| member.name == name)
    }

    /// The online members besides one.
    pub(super) fn others(&self, name: &str) -> Vec<&str> {
        let online = self.members.iter().filter(|member| member.is_online && member.name != name);
        online.map(|member| member.name.as_str()).collect()
    }

    /// Why the cluster cannot do without a node now. The node's own problems are no reason.
    pub(super) fn objection<'a>(
        &'a self,
        name: &'a str,
        open_change: Option<&'a str>,
    ) -> Option<Objection<'a>> {
        let Some(node) = self.member(name) else { return Some(Objection::NotAMember(name)) };
        if let Some(change) = open_change {
            return Some(Objection::ChangeOpen(change));
        }
        let is_of_other = |fault: &&Problem| {
            fault.subject.node.as_deref() != Some(name) && !self.is_about_absent_node(fault)
        };
        if let Some(fault) = self.faults.iter().find(is_of_other) {
            return Some(Objection::OtherProblem(&fault.headline));
        }
        let mut others = self.members.iter().filter(|other| other.name != name);
        if let Some(other) = others.find(|other| !other.is_online && !other.is_declared_absent) {
            return Some(Objection::MemberOffline(&other.name));
        }
        let Some(votes) = self.votes else { return Some(Objection::QuorumUnknown) };
        let left = if node.is_online { votes.present - node.votes } else { votes.present };
        // Only the prediction knows how a QDevice votes afterwards.
        let survives = votes.survive_any_failure || !votes.has_qdevice && left >= votes.needed;
        let is_pair =
            self.members.len() == 2 && !votes.has_qdevice && votes.present >= votes.needed;
        let objection = if is_pair { Objection::TwoNodes } else { Objection::QuorumLost(votes) };
        (!survives && self.members.len() > 1).then_some(objection)
    }

    /// A node that is declared away or dead counts only through its missing votes.
    fn is_about_absent_node(&self, fault: &Problem) -> bool {
        let mut absent = self.members.iter().filter(|it| it.is_declared_absent && !it.is_online);
        fault.severity != Severity::Critical && absent.any(|it| fault.subject.concerns(&it.name))
    }

    /// The first listed problem that concerns a node, or else its absence from the membership.
    pub(super) fn fault_of(&self, node: &Member) -> Option<String> {
        let is_own = |fault: &&Problem| {
            // That problem ends with the maintenance.
            fault.code != Code::MaintenanceTooLong
                && fault.subject.concerns(&node.name)
                && !self.is_about_absent_node(fault)
        };
        if let Some(fault) = self.faults.iter().find(is_own) {
            return Some(fault.headline.clone());
        }
        (!node.is_online).then(|| Objection::MemberOffline(&node.name).to_string())
    }
}
