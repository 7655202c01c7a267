//! The differences that a restore of a guest's settings leaves as they are.

/// One such difference. Each message follows the guest's name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Left {
    #[error(
        "{slot} keeps the volume {volume}, because a restore never detaches or replaces a disk"
    )]
    Volume { slot: String, volume: String },
    #[error("{slot} does not get {volume} back, because {why}")]
    Detached { slot: String, volume: String, why: &'static str },
    #[error("{slot} keeps the size {size}")]
    Size { slot: String, size: String },
    #[error("{name} stays as it is, because {device} stays different from what it was then")]
    Boot { name: String, device: String },
    #[error("{name} stays as it is, because a restore cannot tell whether the disks depend on it")]
    Unknown { name: String },
    #[error("some lines that are no settings stay as they are")]
    OtherLines,
    #[error("the snapshots stay as they are")]
    Snapshots,
    #[error("it is hibernated, so it keeps the settings that its saved memory needs")]
    Hibernated,
}

impl Left {
    /// The message without any value from the configuration.
    pub(super) const fn without_values(&self) -> &'static str {
        match self {
            Self::Volume { .. } | Self::Size { .. } => "The disks keep their volumes and sizes.",
            Self::Detached { .. } => "An earlier disk is not attached again.",
            Self::Boot { .. } => {
                "The boot order stays, because the disks are not as they were then."
            }
            Self::Unknown { .. } | Self::OtherLines => {
                "A setting stays, because the disks may depend on it."
            }
            Self::Snapshots => "The snapshots stay as they are.",
            Self::Hibernated => "The guest is hibernated, and keeps its last settings.",
        }
    }
}
