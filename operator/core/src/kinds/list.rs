//! The definition of each kind.

use super::definition::Definition;
use super::{
    address, authkey, datacenter, detach, form, ha, join, pmxcfs, qdevice, recover, refresh,
    rejoin, reload, remove, rename, rescue, restart, restore_config, restore_guests, reunite,
    trust,
};
use crate::change::Kind;

pub(crate) const fn definition(kind: Kind) -> &'static Definition {
    match kind {
        Kind::Restore => &restore_config::DEFINITION,
        Kind::Rejoin => &rejoin::DEFINITION,
        Kind::Rescue => &rescue::DEFINITION,
        Kind::Detach => &detach::DEFINITION,
        Kind::Pmxcfs => &pmxcfs::DEFINITION,
        Kind::Reunite => &reunite::DEFINITION,
        Kind::Trust => &trust::DEFINITION,
        Kind::Files => &restore_guests::DEFINITION,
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::health::Code;
    use crate::kinds::definition::ArmedHa;

    #[test]
    fn only_a_repair_or_a_recovery_may_leave_ha_armed() {
        for &kind in Kind::ALL {
            if definition(kind).ha == ArmedHa::MayStayArmed {
                assert!(kind.is_repair() || kind == Kind::Recover, "{kind:?}");
            }
        }
    }

    #[test]
    fn every_repair_names_a_problem() {
        for &kind in Kind::ALL.iter().filter(|kind| kind.is_repair()) {
            assert!(Code::ALL.iter().copied().any(definition(kind).repairs), "{kind:?}");
        }
    }

    #[test]
    fn only_a_rescue_or_a_reunion_repairs_a_missing_address() {
        let repairs = |kind: &Kind| (definition(*kind).repairs)(Code::AddressMissing);
        let kinds: Vec<_> = Kind::ALL.iter().copied().filter(repairs).collect();
        assert_eq!(kinds, [Kind::Rescue, Kind::Reunite]);
    }
}
