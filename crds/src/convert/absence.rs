//! Converts the declaration that a member or a witness is powered off.

use jiff::Timestamp;
use pvecm_core::situation::observed::Absence;

use crate::host::{self, AbsenceKind};

/// Returns the administrator's declaration that the host is powered off, unless it has expired.
pub(super) fn absence(stated: &host::Absence, now: Timestamp) -> Option<Absence> {
    let is_dead = stated.kind == AbsenceKind::Dead;
    stated.is_valid_at(now).then(|| Absence { is_dead, because: stated.because.clone() })
}
