//! The help text for one reason.

use serde::Serialize;

/// The help text for one reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Page {
    /// The reason as it appears in the condition.
    pub reason: &'static str,
    /// What the reason means.
    pub means: &'static str,
    /// The outage that could follow if the operator continued. Empty if the operator does not stop.
    pub prevents: &'static str,
    /// What the administrator should do.
    pub act: &'static str,
}

/// Defines a help text for each variant of an enum. The list and an exhaustive match come from the
/// same table, so no variant can be missed. A variant after the type wraps another reason.
macro_rules! pages {
    ($of:ty $(, $wrapper:ident)?: $($variant:ident {
        means: $means:literal, prevents: $prevents:literal, act: $act:literal
    })+) => {
        impl $of {
            /// The help texts of all variants.
            pub const PAGES: &'static [$crate::reason::Page] = &[$($crate::reason::Page {
                reason: stringify!($variant),
                means: $means,
                prevents: $prevents,
                act: $act,
            }),+];

            /// The variant's help text.
            #[must_use]
            pub const fn page(&self) -> &'static $crate::reason::Page {
                match self {
                    $(Self::$wrapper(inner) => inner.page(),)?
                    $(Self::$variant { .. } => &$crate::reason::Page {
                        reason: stringify!($variant),
                        means: $means,
                        prevents: $prevents,
                        act: $act,
                    },)+
                }
            }

            /// The variant's name: the reason in the condition and the label of the metric.
            #[must_use]
            pub const fn reason(&self) -> &'static str {
                self.page().reason
            }
        }
    };
}
pub(super) use pages;
