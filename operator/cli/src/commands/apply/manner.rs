//! How an edit is shown and applied.

/// What has made an edit. That decides how its plan is shown, and whether a blocked one is stored.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Style {
    /// The user has written the spec.
    File,
    /// A short command has computed it.
    #[default]
    Command,
    /// `undo` has restored it.
    Undo,
}

/// How a plan is shown and applied.
#[derive(Debug, Clone, Copy)]
pub struct Manner {
    pub style: Style,
    /// The plan has its stages, and the edit of the spec.
    pub is_verbose: bool,
}

impl Manner {
    pub(super) const OF_FILE: Self = Self { style: Style::File, is_verbose: true };
}
