//! Converts the declaration that a member or a witness is powered off.

use jiff::Timestamp;
use pvecm_core::situation::observed::Absence;

use crate::host::{self, AbsenceKind};

/// Returns the administrator's declaration that the host is powered off, unless it has expired.
pub(super) fn absence(stated: &host::Absence, now: Timestamp) -> Option<Absence> {
    let host::Absence { kind, because, until } = stated;
    let is_dead = *kind == AbsenceKind::Dead;
    let is_valid = until.as_ref().is_none_or(|end| now < end.0);
    is_valid.then(|| Absence { is_dead, because: because.clone() })
}
