//! Polls a condition until a timeout. All waiting in the lab goes through this module.

use std::time::{Duration, Instant};

use anyhow::{Result, bail};

/// The minimum pause between two checks.
const POLL: Duration = Duration::from_millis(50);
/// The pause as a multiple of a check's duration. A check may run kubectl, which competes for CPU
/// with the processes being waited for.
const PAUSE_FACTOR: u32 = 3;
/// The maximum pause. A check that takes seconds was blocked, and did not compute for that long.
const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// Calls `check` until it returns `Ok(value)`. After `deadline`, fails with a message that includes
/// the last check's error.
pub fn wait_until<T>(
    deadline: Duration,
    what: &str,
    mut check: impl FnMut() -> Result<T, String>,
) -> Result<T> {
    let end = Instant::now() + deadline;
    loop {
        let began = Instant::now();
        match check() {
            Ok(value) => return Ok(value),
            Err(seen) if Instant::now() >= end => {
                bail!("waited {:.1} s for {what}; last seen: {seen}", deadline.as_secs_f64())
            }
            Err(_) => std::thread::sleep(pause_after(began.elapsed())),
        }
    }
}

fn pause_after(check: Duration) -> Duration {
    (check * PAUSE_FACTOR).clamp(POLL, LONGEST_PAUSE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn returns_immediately_if_the_condition_is_true() {
        let began = Instant::now();
        assert_eq!(wait_until(Duration::from_secs(5), "one", || Ok(1)).unwrap(), 1);
        assert!(began.elapsed() < Duration::from_secs(1));
    }

    #[test]
    fn the_pause_grows_with_the_check_but_not_with_one_that_was_blocked() {
        let pauses = [1, 100, 6_000].map(|millis| pause_after(Duration::from_millis(millis)));
        assert_eq!(pauses.map(|pause| pause.as_millis()), [50, 300, 1_000]);
    }

    #[test]
    fn timeout_message_includes_the_condition_and_the_last_error() {
        let mut checks = 0;
        let error = wait_until(Duration::from_millis(60), "a member", || {
            checks += 1;
            Err::<(), _>(format!("check {checks}"))
        })
        .unwrap_err()
        .to_string();
        assert_eq!(error, format!("waited 0.1 s for a member; last seen: check {checks}"));
        assert!(checks >= 2);
    }
}
