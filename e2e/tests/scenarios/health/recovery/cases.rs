//! The guests of a node that fails, and what becomes of each.

use serde_json::Value;

use self::Fate::{Down, RecoveredOn, Unmanaged};

/// A guest under HA on n1, with which another must not share a node.
pub const RIVAL: u32 = 120;
/// The guest that is in the state `error`.
pub const FAILED_GUEST: u32 = 112;

pub struct Case {
    pub name: &'static str,
    pub guest: u32,
    /// The type and the options of its rule, or nothing.
    pub rule: &'static str,
    pub fate: Fate,
}

pub enum Fate {
    /// HA may choose each of these nodes, and no other.
    RecoveredOn(&'static [&'static str]),
    /// HA cannot recover it, for a reason with these words.
    Down(&'static str),
    Unmanaged,
}

const fn case(name: &'static str, guest: u32, rule: &'static str, fate: Fate) -> Case {
    Case { name, guest, rule, fate }
}

const EITHER: Fate = RecoveredOn(&["n1", "n2"]);
const N2: Fate = RecoveredOn(&["n2"]);

/// n4 fails, while n3 is in maintenance mode. Every rule lets its guest stay on n4 until then.
pub const RULES: &[Case] = &[
    case("no rule", 100, "", EITHER),
    case("a strict rule", 101, "node-affinity --nodes n2,n4 --strict 1", N2),
    case("a preference", 102, "node-affinity --nodes n2,n4", N2),
    case("a preference for the lost node", 103, "node-affinity --nodes n4", EITHER),
    case("priorities", 104, "node-affinity --nodes n1:1,n2:2,n4:3", N2),
    case(
        "a strict negative rule",
        105,
        "node-affinity --nodes n1 --affinity negative --strict 1",
        N2,
    ),
    case("a negative preference", 106, "node-affinity --nodes n1 --affinity negative", N2),
    case(
        "a negative preference against all other nodes",
        107,
        "node-affinity --nodes n1,n2,n3 --affinity negative",
        EITHER,
    ),
    case(
        "a strict negative rule against all other nodes",
        108,
        "node-affinity --nodes n1,n2,n3 --affinity negative --strict 1",
        Down("rule-108"),
    ),
    case(
        "a strict rule with no node left",
        109,
        "node-affinity --nodes n4 --strict 1",
        Down("rule-109"),
    ),
    case(
        "a strict rule whose other node is in maintenance mode",
        110,
        "node-affinity --nodes n3,n4 --strict 1",
        Down("maintenance mode"),
    ),
    case("a preferred node in maintenance mode", 111, "node-affinity --nodes n2:1,n3:2,n4:3", N2),
    case("the state error", FAILED_GUEST, "", Down("error")),
    case(
        "a negative resource affinity",
        113,
        "resource-affinity --resources vm:113,vm:120 --affinity negative",
        N2,
    ),
    case("a guest outside HA", 114, "", Unmanaged),
];

/// n3 has rebooted, and has not returned.
pub const FROZEN: &[Case] = &[case("a frozen guest", 100, "", Down("freeze"))];

/// n3 fails with the same guest.
pub const ALL_IN_MAINTENANCE: &[Case] =
    &[case("all other nodes in maintenance mode", 100, "", Down("maintenance mode"))];

impl Case {
    /// Checks the row of `whatif` that has this guest.
    pub fn check_prediction(&self, row: &Value) -> Result<(), String> {
        let message = row["message"].as_str().unwrap_or_default();
        let is_right = match self.fate {
            RecoveredOn(nodes) => {
                let words = message.split(|it: char| !it.is_alphanumeric());
                let named = words.filter(|word| matches!(*word, "n1" | "n2" | "n3" | "n4"));
                row["result"] == "Recovered" && named.eq(nodes.iter().copied())
            }
            Down(reason) => {
                let is_explained =
                    message.contains("HA cannot recover") && message.contains(reason);
                row["result"] == "Down" && is_explained
            }
            Unmanaged => row["result"] == "Down" && message.contains("HA does not start"),
        };
        if is_right { Ok(()) } else { Err(format!("{}: whatif says {row}", self.name)) }
    }

    /// Checks the nodes on which the guest runs after the failure.
    pub fn check_outcome(&self, nodes: &[String]) -> Result<(), String> {
        let is_right = match self.fate {
            RecoveredOn(allowed) => matches!(nodes, [only] if allowed.contains(&only.as_str())),
            Down(_) | Unmanaged => nodes.is_empty(),
        };
        if is_right { Ok(()) } else { Err(format!("{}: HA runs it on {nodes:?}", self.name)) }
    }
}
