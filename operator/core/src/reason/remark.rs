//! What an administrator should know about a plan, besides its stages.

/// One fact about a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Remark {
    /// How much it matters.
    pub kind: RemarkKind,
    /// The fact, without a full stop.
    pub text: String,
}

/// How much a remark matters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RemarkKind {
    /// Something is gone after the change.
    Loss,
    /// A joining host loses a setting of its own, which nobody has accepted by name.
    LostSetting,
    /// The administrator may have to act.
    Warning,
    /// Nothing is to be done.
    Note,
}

impl Remark {
    /// Whether something is gone after the change.
    pub const fn is_loss(&self) -> bool {
        matches!(self.kind, RemarkKind::Loss | RemarkKind::LostSetting)
    }

    pub(crate) const fn lost_setting(text: String) -> Self {
        Self { kind: RemarkKind::LostSetting, text }
    }

    pub(crate) const fn loss(text: String) -> Self {
        Self { kind: RemarkKind::Loss, text }
    }

    pub(crate) const fn warning(text: String) -> Self {
        Self { kind: RemarkKind::Warning, text }
    }

    pub(crate) const fn note(text: String) -> Self {
        Self { kind: RemarkKind::Note, text }
    }
}
