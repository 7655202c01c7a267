//! The point in the history that a command means.

use anyhow::{Context as _, ensure};
use jiff::civil::{DateTime, Time};
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp, Zoned};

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

/// A time of day is its last occurrence.
fn parse(text: &str, now: &Zoned) -> anyhow::Result<Timestamp> {
    let time = if let Ok(exact) = text.parse::<Timestamp>() {
        exact
    } else if let Ok(local) = text.parse::<DateTime>() {
        local.to_zoned(now.time_zone().clone())?.timestamp()
    } else if let Ok(time) =
        Time::strptime("%H:%M:%S", text).or_else(|_| Time::strptime("%H:%M", text))
    {
        let today = now.with().time(time).build()?;
        if today > *now { today.yesterday()?.timestamp() } else { today.timestamp() }
    } else {
        let span: Span = text.parse().ok().with_context(|| {
            format!("`{text}` is not a time; write it like 14:05, \"2026-03-01 14:05\" or \"2 hours ago\"")
        })?;
        now.checked_sub(span.abs())?.timestamp()
    };
    ensure!(
        time <= now.timestamp(),
        "`{text}` is in the future; it is {} now",
        now.strftime("%F %T")
    );
    Ok(time)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_local_and_in_the_past() {
        let now: Zoned = "2026-03-02T10:00:00+01:00[+01:00]".parse().unwrap();
        let at = |text| {
            parse(text, &now).map(|time| time.to_string()).map_err(|error| error.to_string())
        };
        assert_eq!(at("9:30").unwrap(), "2026-03-02T08:30:00Z");
        assert_eq!(at("14:05:07").unwrap(), "2026-03-01T13:05:07Z");
        assert_eq!(at("2026-02-01 14:05").unwrap(), "2026-02-01T13:05:00Z");
        assert_eq!(at("2 hours ago").unwrap(), "2026-03-02T07:00:00Z");
        assert_eq!(at("1d"), at("1 day ago"));
        assert!(at("2027-01-01").unwrap_err().contains("in the future"));
        assert!(at("noon").unwrap_err().contains("like 14:05"));
    }
}
