//! Waits for what another process or thread does.

use std::time::{Duration, Instant};

/// How long anything may take before a test gives up. Generous: a slow machine must pass.
pub const TIMEOUT: Duration = Duration::from_secs(180);

const MIN_PAUSE: Duration = Duration::from_millis(10);
const MAX_PAUSE: Duration = Duration::from_millis(200);

/// Polls until there is an answer.
#[track_caller]
pub fn eventually<T>(what: &str, mut poll: impl FnMut() -> Option<T>) -> T {
    let started = Instant::now();
    loop {
        let poll_started = Instant::now();
        if let Some(result) = poll() {
            return result;
        }
        assert!(started.elapsed() < TIMEOUT, "waited {TIMEOUT:?} for {what}");
        // A poll often runs a program, which takes CPU time from the process that the test is waiting for.
        let pause = 3 * poll_started.elapsed();
        std::thread::sleep(pause.clamp(MIN_PAUSE, MAX_PAUSE));
    }
}
