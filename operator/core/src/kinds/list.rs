//! The definition of each kind.

use super::definition::Definition;
use super::{
    address, authkey, datacenter, detach, form, ha, join, pmxcfs, qdevice, recover, refresh,
    rejoin, reload, remove, rename, rescue, restart, restore, reunite, trust,
};
use crate::change::Kind;

pub(crate) const fn definition(kind: Kind) -> &'static Definition {
    match kind {
        Kind::Restore => &restore::DEFINITION,
        Kind::Rejoin => &rejoin::DEFINITION,
        Kind::Rescue => &rescue::DEFINITION,
        Kind::Detach => &detach::DEFINITION,
        Kind::Pmxcfs => &pmxcfs::DEFINITION,
        Kind::Reunite => &reunite::DEFINITION,
        Kind::Trust => &trust::DEFINITION,
        Kind::Form => &form::DEFINITION,
        Kind::Join => &join::DEFINITION,
        Kind::Remove => &remove::DEFINITION,
        Kind::Recover => &recover::DEFINITION,
        Kind::Qdevice => &qdevice::DEFINITION,
        Kind::Reload => &reload::DEFINITION,
        Kind::Restart => &restart::DEFINITION,
        Kind::Authkey => &authkey::DEFINITION,
        Kind::Datacenter => &datacenter::DEFINITION,
        Kind::Ha => &ha::DEFINITION,
        Kind::Address => &address::DEFINITION,
        Kind::Rename => &rename::DEFINITION,
        Kind::Refresh => &refresh::DEFINITION,
    }
}
