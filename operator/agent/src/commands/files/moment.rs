//! The point in the history that a command means.

use jiff::tz::TimeZone;
use pvecmctl::time::parse;

use crate::ports::Host;

/// The flags that name an earlier version.
#[derive(Debug, clap::Args)]
#[group(multiple = false)]
pub struct Moment {
    /// The state at this time, such as 14:05, "2026-03-01 14:05" or "2 hours ago".
    #[arg(long, value_name = "TIME")]
    at: Option<String>,
    /// The state right after this version, by its number in `files log`.
    #[arg(long, value_name = "NUMBER")]
    version: Option<i64>,
    /// The versions that a merge of databases has dropped.
    #[arg(long)]
    lost: bool,
}

/// A point in the history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Point {
    /// The command names none.
    Default,
    /// Seconds since 1970.
    Time(i64),
    Version(i64),
    Lost,
}

impl Moment {
    pub(super) fn at(&self, host: &Host) -> anyhow::Result<Point> {
        Ok(match (&self.at, self.version) {
            (Some(text), _) => Point::Time(
                parse(text, &host.clock.time().to_zoned(TimeZone::system()))?.as_second(),
            ),
            (None, Some(id)) => Point::Version(id),
            (None, None) if self.lost => Point::Lost,
            (None, None) => Point::Default,
        })
    }
}
