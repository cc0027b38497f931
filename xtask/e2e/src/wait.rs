//! Waits with a time limit. Every loop of this crate that waits for something uses this function.
//!
//! In: a probe and a time limit. Out: success, or the last reason of the probe.

use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, bail};

/// The interval between two checks of a state.
pub const INTERVAL: Duration = Duration::from_millis(500);

/// How long a wait goes on before it says what it waits for.
const LOG_AFTER: Duration = Duration::from_secs(20);

/// Calls `probe` every `interval` until it succeeds. Fails after `timeout`, with `what` and the last error of the probe.
pub async fn until(
    what: &str,
    timeout: Duration,
    interval: Duration,
    mut probe: impl AsyncFnMut() -> Result<()>,
) -> Result<()> {
    let start = Instant::now();
    let mut last_logged_at = start;
    let mut reason = anyhow!("no answer yet");
    loop {
        let remaining = timeout.saturating_sub(start.elapsed());
        match tokio::time::timeout(remaining, probe()).await {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(why)) => reason = why,
            Err(_) => {}
        }
        if start.elapsed() + interval >= timeout {
            bail!(
                "{what}: timed out after {} s: {reason:#}",
                timeout.as_secs()
            );
        }
        if last_logged_at.elapsed() > LOG_AFTER {
            last_logged_at = Instant::now();
            let reason = format!("{reason:#}");
            eprintln!("  not yet: {what}: {}", reason.lines().next().unwrap_or(""));
        }
        tokio::time::sleep(interval).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn it_ends_with_the_last_reason() {
        let mut attempts = 0;
        let probe = async || {
            attempts += 1;
            Err(anyhow!("asked {attempts} times"))
        };
        let [bound, interval] = [50, 10].map(Duration::from_millis);
        let error = until("the moon", bound, interval, probe).await.unwrap_err();
        let text = error.to_string();
        let expected = format!("the moon: timed out after 0 s: asked {attempts} times");
        assert!(text == expected && attempts > 1, "{text}");
    }

    #[tokio::test]
    async fn a_probe_that_hangs_does_not_hang_the_wait() {
        let probe = async || std::future::pending().await;
        let [bound, interval] = [20, 5].map(Duration::from_millis);
        assert!(until("x", bound, interval, probe).await.is_err());
    }
}
