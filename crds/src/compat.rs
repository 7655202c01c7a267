//! Deprecated paths of renamed public items. Nothing in this workspace uses them.

#![allow(deprecated, reason = "keeps the paths of the first release")]

/// The former name of [`crate::restore_detection`].
#[deprecated(note = "renamed to `restore_detection`")]
pub mod revision {
    pub use crate::restore_detection::*;
}

#[cfg(test)]
mod tests {
    use std::any::TypeId;

    #[test]
    fn old_paths_name_the_renamed_items() {
        assert_eq!(
            TypeId::of::<crate::revision::Revision>(),
            TypeId::of::<crate::restore_detection::Revision>()
        );
    }
}
