//! The modules that earlier releases had at the top of the crate.

macro_rules! moved {
    ($($(#[$attribute:meta])* $old:ident => $part:ident::$new:ident,)+) => {$(
        #[doc = concat!("Moved to [`crate::", stringify!($part), "::", stringify!($new), "`].")]
        #[deprecated(note = "this module has moved; its documentation names the new path")]
        $(#[$attribute])*
        pub mod $old {
            pub use crate::$part::$new::*;
        }
    )+};
}

moved! {
    adopt => plan::adopt,
    catalog => situation::catalog,
    counters => change::counters,
    datacenter => pve::datacenter,
    desired => situation::desired,
    diagnosis => situation::host_faults,
    drift => plan::drift,
    encoding => conf::encoding,
    feature => change::feature,
    freshness => situation::freshness,
    guest_access => pve::guest_access,
    guest_import => pve::guest_import,
    ha => pve::ha,
    #[doc(hidden)]
    host_files => net::host_files,
    #[doc(hidden)]
    host_setup => situation::host_setup,
    inventory => pve::inventory,
    join_requirements => situation::join_requirements,
    link_quality => net::link_quality,
    node_settings => pve::node_settings,
    observed => situation::observed,
    qdevice => situation::qdevice,
    quorum => conf::quorum,
    references => pve::references,
    removed_nodes => situation::removed_nodes,
    root_keys => node::root_keys,
    separation => situation::separation,
    watchdog => situation::watchdog,
}

/// The former name of [`crate::rollout::approval`].
#[deprecated(note = "moved to `rollout::approval`")]
pub mod approval {
    use crate::change::Stage;
    pub use crate::rollout::approval::*;

    /// Builds the message of an [`ApprovalRequest`]. `approve` is the command that approves it.
    #[must_use]
    pub fn sentence(
        (name, summary): (&str, &str),
        stages: &[Stage],
        need: Need,
        approve: &str,
    ) -> String {
        ApprovalRequest::new(name, summary, stages, need, approve.to_owned()).to_string()
    }
}

/// The former name of [`crate::situation::qdevice`].
#[deprecated(note = "moved to `situation::qdevice`")]
pub mod device {
    pub use crate::situation::qdevice::*;

    /// The former name of [`DesiredDevice`].
    pub type WantedDevice = DesiredDevice;
    /// The former name of [`StagedCertificateView`].
    pub type LaidView = StagedCertificateView;
}

/// The former name of [`crate::reason`].
#[deprecated(note = "renamed to `reason`")]
pub mod explain {
    pub use crate::reason::Page;
}

/// The deprecated module that was split into [`crate::situation::join_requirements`] and
/// [`crate::net::link_quality`].
#[deprecated(note = "split into `situation::join_requirements` and `net::link_quality`")]
pub mod fitness {
    pub use crate::net::link_quality::*;
    pub use crate::situation::join_requirements::*;
}

/// The former name of [`crate::node::boot_check`].
#[deprecated(note = "moved to `node::boot_check`")]
pub mod gate {
    pub use crate::node::boot_check::*;
}

/// The former name of [`crate::situation::removed_nodes`].
#[deprecated(note = "moved to `situation::removed_nodes`")]
pub mod leaving {
    pub use crate::situation::removed_nodes::*;
}
