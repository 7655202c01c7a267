//! Waits for a state of the API server or of a host.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::output::waiting_for;

const INTERVAL: Duration = Duration::from_millis(250);
pub const ATTEMPTS: u32 = 10;

/// Reads until the value is as wanted or the time is up, and returns the last result. A failed read
/// is repeated too, because the API server may restart meanwhile. `awaited` names the value for the user.
pub async fn until<T, E>(
    awaited: &str,
    timeout: Duration,
    mut read: impl AsyncFnMut() -> Result<T, E>,
    is_wanted: impl Fn(&T) -> bool,
) -> Result<T, E> {
    let began = Instant::now();
    loop {
        let result = waiting_for(awaited, read()).await;
        if result.as_ref().is_ok_and(&is_wanted) || began.elapsed() >= timeout {
            return result;
        }
        waiting_for(awaited, sleep(INTERVAL)).await;
    }
}

/// Repeats a read and its conditional write while the object changes between them. Every update of
/// its status does that.
pub async fn without_conflict<T>(
    attempt: impl AsyncFn() -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let is_conflict = |error: &anyhow::Error| {
        error
            .downcast_ref()
            .is_some_and(|it| matches!(it, kube::Error::Api(status) if status.is_conflict()))
    };
    for _ in 1..ATTEMPTS {
        match attempt().await {
            Err(error) if is_conflict(&error) => {}
            result => return result,
        }
    }
    attempt().await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_failed_read_is_repeated_and_the_last_result_is_returned() {
        let wait = async |secs, results: &[Result<u8, char>]| {
            let mut results = results.iter();
            until("it", Duration::from_secs(secs), async || *results.next().unwrap(), |it| *it == 2)
                .await
        };
        assert_eq!(wait(60, &[Ok(1), Err('x'), Ok(2), Ok(3)]).await, Ok(2));
        assert_eq!(wait(0, &[Ok(1), Ok(2)]).await, Ok(1));
        assert_eq!(wait(0, &[Err('x'), Ok(2)]).await, Err('x'));
    }
}
