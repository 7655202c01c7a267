//! Whether a guest that a joining host brings along may be written into the cluster.

use super::rule::{Operation, Reason, Refusal, Whereabouts, permit};
use super::timeline::Timeline;
use crate::pve::guest_import::files::{GuestConflict, GuestContents, Placement};

/// Why the cluster cannot take a guest.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ImportRefusal {
    /// A file in /etc/pve has its ID.
    #[error(transparent)]
    Files(#[from] GuestConflict),
    /// A process or a task has its ID.
    #[error(transparent)]
    InUse(Refusal),
}

impl From<Refusal> for ImportRefusal {
    fn from(refusal: Refusal) -> Self {
        if let Reason::OtherGuest { node } = refusal.reason {
            return GuestConflict::IdTaken(refusal.guest, node).into();
        }
        Self::InUse(refusal)
    }
}

/// A guest of a joining host, and what the cluster has under its ID.
#[derive(Debug, Clone, Copy)]
pub struct Arrival<'a> {
    pub id: u32,
    /// Its files. A member does not know them.
    pub staged: &'a GuestContents,
    /// The files in /etc/pve.
    pub found: &'a GuestContents,
    /// The node whose directory has a configuration with that ID.
    pub owner: Option<&'a str>,
}

impl Arrival<'_> {
    /// Asks the rule, unless the files are there already. The firewall rules are written first, so an
    /// interrupted import may have left them alone.
    pub fn placement(
        &self,
        operation: Operation<'_>,
        whereabouts: &Whereabouts,
    ) -> Result<Placement, ImportRefusal> {
        let Self { id, staged, found, owner } = *self;
        if found.config.is_some() && found == staged {
            return Ok(Placement::Imported);
        }
        let timeline = owner.map_or_else(|| Timeline::new(id), |node| Timeline::on_node(id, node));
        permit(&timeline, operation, whereabouts)?;
        if found.firewall.is_some() && found.firewall != staged.firewall {
            return Err(GuestConflict::LeftoverFirewall(id).into());
        }
        Ok(Placement::Free)
    }
}
