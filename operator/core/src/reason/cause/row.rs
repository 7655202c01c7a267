//! The parts of a row in a table of causes.

/// What ends a cause. It is the same whether the planner or a guard raises the cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Class {
    /// An agent's next report ends it. The cluster is `Reconciling`.
    EndsByItself,
    /// A fault that can end while the spec and the hosts' settings stay, such as a stopped daemon.
    /// The cluster is `Stalled`, and a planned change waits.
    Temporary,
    /// It needs an edit of the spec or of a host. The cluster is `Stalled`, and a change that has not
    /// started is superseded.
    Lasting,
}

/// Defines an enum of causes from its table. The variant after `and` wraps another table.
macro_rules! causes {
    ($(#[$attribute:meta])* $of:ident $(and $wrapper:ident($inner:ty))?; $($name:ident: $class:ident {
        means: $means:literal, prevents: $prevents:literal, act: $act:literal
    })+) => {
        $(#[$attribute])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum $of {
            $(
                /// A cause that only a guard raises.
                $wrapper($inner),
            )?
            $(#[doc = $means] $name,)+
        }

        impl $of {
            /// The causes of this table.
            pub const ROWS: &[Self] = &[$(Self::$name),+];

            /// What ends the cause.
            pub const fn class(self) -> Class {
                match self {
                    $(Self::$wrapper(inner) => inner.class(),)?
                    $(Self::$name => Class::$class,)+
                }
            }

            /// The help text.
            pub const fn page(self) -> &'static Page {
                match self {
                    $(Self::$wrapper(inner) => inner.page(),)?
                    $(Self::$name => &Page {
                        reason: stringify!($name),
                        means: $means,
                        prevents: $prevents,
                        act: $act,
                    },)+
                }
            }
        }
    };
}
pub(super) use causes;
