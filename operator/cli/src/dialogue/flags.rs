//! The flags that say how a spec is proposed.

use std::time::Duration;

use pvecm_core::pve::chores::Chore;
use pvecm_crds::host::{AfterRemoval, PveHostStatus, ReferenceKind};
use pvecm_crds::{PveCluster, PveHost};

use super::consent::Consent;
use super::user::Detail;
use crate::connection::completion;
use crate::connection::field_owner::owner;
use crate::input::{duration, object_name};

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
    /// A command has taken its edit out of a spec with later edits. Their earlier specs have that edit, so
    /// `undo` forgets them.
    Withdrawal,
}

/// The flags of every command that applies a spec.
#[derive(Debug, Clone, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of the command line")]
pub struct Flags {
    /// Do not ask, and approve only the changes shown.
    #[arg(short, long)]
    pub yes: bool,
    /// Show the lines that each stage changes.
    #[arg(long)]
    pub diff: bool,
    /// Take the spec over from another field manager, such as Flux, Argo CD or Helm, or from a later command.
    #[arg(long)]
    pub force_conflicts: bool,
    /// Let a host join or leave although settings are lost, such as its users or storages.
    #[arg(long)]
    pub allow_lost_settings: bool,
    /// How long to wait for the cluster to become Ready.
    #[arg(long, default_value = "15m", value_name = "DURATION")]
    #[arg(value_parser = duration::parse_timeout)]
    pub timeout: Duration,
}

/// The flags of every command that edits the spec.
#[derive(Debug, clap::Args)]
pub struct EditFlags {
    /// The cluster [default: the only one].
    #[arg(long = "in", value_name = "CLUSTER")]
    #[arg(add = completion::clusters(), value_parser = object_name::parse::<PveCluster>)]
    pub cluster_name: Option<String>,
    #[command(flatten)]
    pub apply: ApplyFlags,
}

/// How a spec that a command has computed is applied.
#[derive(Debug, Clone, clap::Args)]
pub struct ApplyFlags {
    /// Show the plan, and change nothing.
    #[arg(long)]
    pub dry_run: bool,
    /// With --dry-run: print the resulting PveCluster in place of the plan.
    #[arg(short, long, value_name = "FORMAT", value_parser = ["yaml"], requires = "dry_run")]
    pub(super) output: Option<String>,
    /// Show each stage, and the edit of the spec.
    #[arg(long)]
    pub(super) verbose: bool,
    /// Let this command's changes disarm HA, although the spec has `highAvailability: RequireIdle`.
    #[arg(long)]
    pub(super) disarm_ha: bool,
    #[command(flatten)]
    pub(super) common: Flags,
    #[arg(skip)]
    pub(super) style: Style,
    /// What a dry run assumes in the place of an edit of a `PveHost`.
    #[arg(skip)]
    pub(super) assumed: Option<HostFields>,
    /// The changes that the user has accepted before the command's preparations.
    #[arg(skip)]
    pub(super) consent: Option<Consent>,
}

/// Fields for the spec of one `PveHost`.
#[derive(Debug, Clone)]
pub struct HostFields {
    pub host: String,
    pub need: HostNeed,
}

/// What a change of the cluster needs from the spec of a `PveHost`. A command also states what its
/// missing options mean, so that those of an earlier command do not apply.
#[derive(Debug, Clone)]
pub enum HostNeed {
    /// The host joins with its guests, in spite of these conflicts.
    ImportGuests(Vec<String>),
    /// The host joins only if it has no guests.
    NoGuests,
    /// The host leaves with its guests, and may keep sharing these storages.
    LiveAlone(Vec<String>),
    /// The host leaves as an empty host.
    PutAway,
    /// The same, planned as if its guests had left and its chores were done. It is only assumed.
    Emptied,
}

impl HostNeed {
    /// A missing option resets no field that another tool, such as Flux, manages.
    pub fn write(&self, host: &mut PveHost) {
        let [owns_import, owns_removal, owns_storages] =
            ["importGuests", "afterRemoval", "sharedStorages"]
                .map(|field| owner(&*host, &["spec", field]).is_none());
        let spec = &mut host.spec;
        match self {
            Self::ImportGuests(losses) => {
                spec.import_guests = true;
                spec.accept_losses(losses);
            }
            Self::Emptied => {
                host.status.iter_mut().for_each(empty);
                Self::PutAway.write(host);
            }
            Self::NoGuests => spec.import_guests &= !owns_import,
            Self::LiveAlone(storages) => {
                spec.after_removal = AfterRemoval::LiveAlone;
                if owns_storages || !storages.is_empty() {
                    spec.shared_storages.clone_from(storages);
                }
            }
            Self::PutAway => {
                if owns_removal {
                    spec.after_removal = AfterRemoval::PutAway;
                }
                if owns_storages {
                    spec.shared_storages.clear();
                }
            }
        }
    }

    /// The fields for a user who edits the `PveHost`.
    pub fn as_yaml(&self) -> String {
        match self {
            Self::NoGuests => "`importGuests: false`".to_owned(),
            Self::PutAway | Self::Emptied => "`afterRemoval: PutAway`".to_owned(),
            Self::ImportGuests(losses) if losses.is_empty() => "`importGuests: true`".to_owned(),
            Self::ImportGuests(losses) => {
                format!("`importGuests: true` and `acceptedLosses: [{}]`", losses.join(", "))
            }
            Self::LiveAlone(storages) if storages.is_empty() => {
                "`afterRemoval: LiveAlone`".to_owned()
            }
            Self::LiveAlone(storages) => {
                format!("`afterRemoval: LiveAlone` and `sharedStorages: [{}]`", storages.join(", "))
            }
        }
    }
}

fn empty(status: &mut PveHostStatus) {
    let guests = std::mem::take(&mut status.guests);
    if let Some(running) = status.health.as_mut().and_then(|it| it.running_guests.as_mut()) {
        running.retain(|id| !guests.contains(id));
    }
    status.references.retain(|it| {
        it.kind != ReferenceKind::HaResource && Chore::for_entry(it.kind, it.names_others).is_none()
    });
}

impl ApplyFlags {
    pub(super) const fn of_file(common: Flags) -> Self {
        let style = Style::File;
        Self {
            dry_run: false,
            output: None,
            verbose: false,
            disarm_ha: false,
            common,
            style,
            assumed: None,
            consent: None,
        }
    }

    /// The same flags for a dry run that plans as if a host had these fields.
    pub fn assuming(&self, fields: HostFields) -> Self {
        Self { assumed: Some(fields), ..self.clone() }
    }

    /// The same flags for an edit that no short command has computed.
    pub fn styled(&self, style: Style) -> Self {
        Self { style, ..self.clone() }
    }

    /// The same flags for a command whose purpose is to replace the hosts' settings.
    pub fn allowing_lost_settings(&self) -> Self {
        Self { common: Flags { allow_lost_settings: true, ..self.common.clone() }, ..self.clone() }
    }

    /// The same flags for a command whose question also covers the disarming of HA.
    pub fn disarming_if_asked(&self) -> Self {
        Self { disarm_ha: self.disarm_ha || !self.is_agreed(), ..self.clone() }
    }

    pub const fn allows_lost_settings(&self) -> bool {
        self.common.allow_lost_settings
    }

    pub const fn timeout(&self) -> Duration {
        self.common.timeout
    }

    /// Whether the command prints only the edited spec.
    pub const fn prints_spec(&self) -> bool {
        self.output.is_some()
    }

    /// Whether the command must not ask.
    pub const fn is_agreed(&self) -> bool {
        self.common.yes
    }

    pub(super) fn is_verbose(&self) -> bool {
        self.verbose || self.common.diff || self.style == Style::File
    }

    pub(super) fn detail(&self) -> Detail {
        if self.is_verbose() {
            Detail::Stages { has_diffs: self.common.diff }
        } else {
            Detail::Summary { known: Vec::new() }
        }
    }
}
