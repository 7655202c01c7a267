//! The definition of each kind.

use super::definition::Definition;
use super::{
    authkey, datacenter, form, ha, join, qdevice, recover, refresh, rejoin, reload, remove, rescue,
    restart, restore,
};
use crate::change::Kind;

pub(crate) const fn definition(kind: Kind) -> &'static Definition {
    match kind {
        Kind::Restore => &restore::DEFINITION,
        Kind::Rejoin => &rejoin::DEFINITION,
        Kind::Rescue => &rescue::DEFINITION,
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
        Kind::Refresh => &refresh::DEFINITION,
    }
}
