//! Machines that an administrator has declared away or dead.

/// An administrator's declaration that a machine is powered off and stays off.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Absence {
    /// The node will not return and is to be removed. Otherwise it is away and remains a member.
    pub is_dead: bool,
    /// How the administrator knows that it is off.
    pub because: String,
}
