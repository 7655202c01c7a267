//! Parses the durations in flags.

use std::time::Duration;

use jiff::{SignedDuration, Span, SpanRelativeTo};

/// A flag's value is not a duration.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a positive duration with a unit, such as 90s, 30m, 2h, 2d or 1w")]
pub struct InvalidDuration;

/// Parses a duration such as `90s`, `1h30m` or `2d`. A day has 24 hours.
pub fn parse(value: &str) -> Result<SignedDuration, InvalidDuration> {
    let with_days = || value.parse::<Span>()?.to_duration(SpanRelativeTo::days_are_24_hours());
    let duration = value.parse::<SignedDuration>().or_else(|_| with_days());
    duration.ok().filter(|duration| !duration.is_negative()).ok_or(InvalidDuration)
}

/// Parses `--request-timeout`. As in kubectl, a number without a unit means seconds.
pub fn parse_timeout(value: &str) -> Result<Duration, InvalidDuration> {
    let seconds = value.parse::<u32>().map(|seconds| Duration::from_secs(seconds.into()));
    seconds.or_else(|_| Ok(parse(value)?.unsigned_abs()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_and_weeks_are_accepted_but_months_and_negative_values_are_not() {
        for (value, hours) in [("2h", 2), ("PT3H", 3), ("2d", 48), ("1d12h", 36), ("1w", 168)] {
            assert_eq!(parse(value), Ok(SignedDuration::from_hours(hours)), "{value}");
        }
        for value in ["2", "1mo", "-2h", "soon"] {
            assert_eq!(parse(value), Err(InvalidDuration), "{value}");
        }
        assert_eq!(parse_timeout("5"), Ok(Duration::from_secs(5)));
        assert_eq!(parse_timeout("500ms"), Ok(Duration::from_millis(500)));
    }
}
