//! The default of the switches that protect a cluster.

/// A protection is on unless the spec says otherwise.
pub const fn is_on_by_default() -> bool {
    true
}
