//! Times as our commands print and read them.

use anyhow::{Context as _, ensure};
use jiff::{Span, Timestamp, Zoned};

/// The zone of a time, such as `UTC` or `UTC+01`. An abbreviation such as `CST` has several meanings.
pub fn zone(time: &Zoned) -> String {
    time.strftime(if time.offset().is_zero() { "UTC" } else { "UTC%:::z" }).to_string()
}

/// Reads a time in the past as `date --date` does. A time of day is its last occurrence.
pub fn parse(text: &str, now: &Zoned) -> anyhow::Result<Timestamp> {
    // `date` takes a zone in brackets for a comment, and does not know "on".
    let words = text.replace(['(', ')'], " ").replace(" on ", " ");
    let read = |today: Zoned| {
        let read = parse_datetime::parse_datetime_at_date(today, words.trim());
        Some(read.ok()?.into_zoned()?.timestamp())
    };
    let span = || now.checked_sub(text.parse::<Span>().ok()?.abs()).ok();
    let exact = text
        .parse::<Zoned>()
        .ok()
        .or_else(|| span().filter(|_| !text.contains(':')))
        .map(|time| time.timestamp());
    let mut time = exact.or_else(|| read(now.clone())).filter(|_| !words.trim().is_empty());
    let is_time_of_day = words.split_whitespace().next().is_some_and(|first| {
        first.contains(':') && first.chars().all(|it| it.is_ascii_digit() || it == ':')
    });
    if is_time_of_day && time.is_some_and(|time| time > now.timestamp()) {
        time = read(now.yesterday()?);
    }
    let time = time.with_context(|| {
        format!(
            "`{text}` is not a time; write it like 14:05, \"2026-03-01 14:05\" or \"2 hours ago\""
        )
    })?;
    let present = now.strftime("%F %T");
    ensure!(time <= now.timestamp(), "`{text}` is in the future; it is {present} now");
    Ok(time)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(text: &str) -> Result<String, String> {
        let now: Zoned = "2026-03-02T10:00:00+01:00[+01:00]".parse().unwrap();
        parse(text, &now).map(|time| time.to_string()).map_err(|error| error.to_string())
    }

    #[test]
    fn times_are_local_and_in_the_past() {
        for (text, time) in [
            ("9:30", "2026-03-02T08:30:00Z"),
            ("14:05:07", "2026-03-01T13:05:07Z"),
            (" 2026-02-01   14:05 ", "2026-02-01T13:05:00Z"),
            ("2 hours ago", "2026-03-02T07:00:00Z"),
            ("05:42:30 on 2026-02-01", "2026-02-01T04:42:30Z"),
            ("1d", "2026-03-01T09:00:00Z"),
            ("yesterday", "2026-03-01T09:00:00Z"),
            ("yesterday 14:05", "2026-03-01T13:05:00Z"),
            ("2026-02-01 14:05 (UTC)", "2026-02-01T14:05:00Z"),
            ("2026-02-01T14:05[+09:00]", "2026-02-01T05:05:00Z"),
        ] {
            assert_eq!(at(text).as_deref(), Ok(time), "{text}");
        }
        assert!(at("2027-01-01").unwrap_err().contains("in the future"));
        for wrong in ["teatime", "", "14:05 (Nowhere)"] {
            assert!(at(wrong).unwrap_err().contains("like 14:05"), "{wrong}");
        }
    }

    #[test]
    fn each_printed_time_is_read_again() {
        let moment: Timestamp = "2026-03-02T07:15:00Z".parse().unwrap();
        for offset in ["+00:00", "+01:00", "+05:30", "-03:00"] {
            let time: Zoned = format!("{moment}[{offset}]").parse().unwrap();
            let with_zone = |format| format!("{} {}", time.strftime(format), zone(&time));
            for printed in [with_zone("%H:%M"), with_zone("%F %H:%M"), with_zone("%F %T")] {
                assert_eq!(at(&printed), Ok(moment.to_string()), "{printed}");
            }
        }
        assert_eq!(at(&moment.to_string()), Ok(moment.to_string()));
    }
}
