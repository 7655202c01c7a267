//! The benchmark's operations, and the cluster before and after each.

use std::fmt;

use pvecm_e2e::network::Network;

/// A kind of change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Operation {
    /// Form a cluster with one link.
    Form,
    /// Move the only link to another subnet.
    Move,
    /// Add a second link.
    AddLink,
    /// Join one more host.
    Join,
    /// Remove that host again.
    Remove,
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Form => "form",
            Self::Move => "move",
            Self::AddLink => "add-link",
            Self::Join => "join",
            Self::Remove => "remove",
        })
    }
}

/// The nodes and links of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Layout {
    /// The number of nodes. They are the lab's first hosts.
    pub nodes: u8,
    /// The network of each link, from link 0.
    pub links: Vec<Network>,
}

/// One operation of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    pub operation: Operation,
    /// The number of nodes before it.
    pub nodes_before: u8,
    pub after: Layout,
}

/// Returns the steps for the selected operations on a cluster of `size` nodes. The move comes
/// first, because a second link would carry the cluster through it.
pub fn sequence(size: u8, selected: &[Operation]) -> Vec<Step> {
    use Operation::{AddLink, Form, Join, Move, Remove};
    let runs = |operation: &Operation| {
        selected.contains(operation)
            || *operation == Form
            || (*operation == Join && selected.contains(&Remove))
    };
    let mut layout = Layout { nodes: 0, links: vec![Network::Net0] };
    let step = |operation| {
        let nodes_before = layout.nodes;
        match operation {
            Form | Remove => layout.nodes = size,
            Move => layout.links = vec![Network::Net2],
            AddLink => layout.links.push(Network::Net1),
            Join => layout.nodes = size + 1,
        }
        Step { operation, nodes_before, after: layout.clone() }
    };
    [Form, Move, AddLink, Join, Remove].into_iter().filter(runs).map(step).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_removal_includes_the_steps_that_it_needs() {
        let steps = sequence(3, &[Operation::Remove, Operation::Move]);
        let sizes: Vec<_> = steps
            .iter()
            .map(|step| (step.operation, step.nodes_before, step.after.nodes))
            .collect();
        let expected = [
            (Operation::Form, 0, 3),
            (Operation::Move, 3, 3),
            (Operation::Join, 3, 4),
            (Operation::Remove, 4, 3),
        ];
        assert_eq!(sizes, expected);
        assert_eq!(steps[3].after.links, [Network::Net2]);
    }
}
