//! Reads the rare warnings of the daemons that make up a cluster.

use std::time::Duration;

use pvecm_core::health::{Warning, rare_warnings};

use crate::ports::{Host, Unit};

/// Older warnings belong to another failure.
pub(crate) const LONGEST_PERIOD: Duration = Duration::from_mins(15);

const OF_NODE: [(Unit, &str); 3] = [
    (Unit::Corosync, "corosync"),
    (Unit::PveCluster, "pmxcfs"),
    (Unit::Qdevice, "corosync-qdevice"),
];
const OF_WITNESS: [(Unit, &str); 1] = [(Unit::Qnetd, "corosync-qnetd")];

/// The warnings of the period that ends now. Runs programs.
pub(crate) fn read_warnings(host: &Host, is_witness: bool, period: Duration) -> Vec<Warning> {
    let daemons = if is_witness { &OF_WITNESS[..] } else { &OF_NODE[..] };
    let secs = period.min(LONGEST_PERIOD).as_secs();
    let of_daemon = |(unit, daemon): &(Unit, &str)| {
        rare_warnings(daemon, &host.inspector.unit_warnings(*unit, secs))
    };
    daemons.iter().flat_map(of_daemon).collect()
}
