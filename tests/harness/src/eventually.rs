//! Waits for what another process or thread does.

use std::time::{Duration, Instant};

/// How long anything may take before a test gives up. Generous: a slow machine must pass.
pub const TIMEOUT: Duration = Duration::from_secs(60);

/// Polls until there is an answer.
#[track_caller]
pub fn eventually<T>(what: &str, mut poll: impl FnMut() -> Option<T>) -> T {
    let started = Instant::now();
    loop {
        if let Some(result) = poll() {
            return result;
        }
        assert!(started.elapsed() < TIMEOUT, "waited {TIMEOUT:?} for {what}");
        std::thread::sleep(Duration::from_millis(10));
    }
}
