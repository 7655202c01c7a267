//! The cause of each refusal, which has the refusal's name.

use super::Refusal;
use crate::reason::cause::{Cause, GuardCause};

/// The names before the semicolon are causes that the planner raises too.
macro_rules! cause_of_refusal {
    ($($shared:ident),+; $($own:ident),+) => {
        impl Refusal {
            /// The reason for the conditions.
            pub const fn cause(&self) -> Cause {
                match self {
                    Self::OfHost { cause, .. } => *cause,
                    $(Self::$shared { .. } => Cause::$shared,)+
                    $(Self::$own { .. } => Cause::Guard(GuardCause::$own),)+
                }
            }
        }
    };
}

cause_of_refusal! {
    AddressNotOnHost, NotQuorate, AuthkeysDiffer, HaCannotDisarm, DeadIsSeen, StorageShared,
    OldTransport, KeyWouldBeLost;
    EmptyPlan, WrongGeneration, ParentUnknown, TextNotUnderstood, ConfigInvalid, WrongDigest,
    WrongVersion, OtherCluster, VersionNotAbove, OtherText, NoWayBack, WrongWayBack, ViewNotSound,
    WrongName, WrongGroup, ImportUnsafe, FormationUnsafe, MembersMove, AddressTwice,
    ArithmeticUnknown, VotesMoveTooFar, AddressMoves, PortMoves, SharedSocket, CryptoMoves,
    TokenShrinks, PingsLate, PingsTooRare, NoVerifiedLink, ActionMisplaced, WrongRecipient,
    ExchangeHalf, ExchangeUnwanted, HaActive, TokenOutlastsWatchdog, RollbackOutlastsWatchdog,
    DisarmNotNeeded, DisarmHalf, StaysDisarmed, Unproven, DropsMember, SeveralMove,
    LeavesReferenced, RescueNotNeeded, RescueChangesMore, RecoveryNotNeeded, WitnessMayVote,
    RecoveryNotWhole, AwayIsNeeded, NotBuried, NodeIdBuried, TombstonesNotHandedOn, CleansTooMuch,
    SweepsMember, RestartMissing, StopMissing, OutageNotNeeded, TransportUnwanted, RiskHidden,
    DatacenterHalf, DatacenterReplaced, DatacenterUnwanted, TransferAddress, DeviceCasts,
    DeviceWrong, DeviceUnwanted, CertificateForeign
}
