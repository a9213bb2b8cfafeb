//! Retries calls to the store that fail with a transient error, such as a locked database or a full disk.

use std::time::Duration;

use jobq_queue::StoreError;

/// The pause before the first retry. It doubles with each retry.
const INITIAL_BACKOFF: Duration = Duration::from_millis(50);

/// The longest pause between two retries.
const MAX_BACKOFF: Duration = Duration::from_secs(5);

/// Repeats `call` until it succeeds or fails permanently. Every error is passed to `on_error`, including the last.
pub(crate) async fn retry_transient<T, F>(
    call: impl Fn() -> F,
    mut on_error: impl FnMut(&StoreError),
) -> Result<T, StoreError>
where
    F: Future<Output = Result<T, StoreError>>,
{
    let mut pause = RetryPause::default();
    loop {
        let error = match call().await {
            Ok(reply) => return Ok(reply),
            Err(error) => error,
        };
        on_error(&error);
        if !error.is_transient() {
            return Err(error);
        }
        pause.sleep().await;
    }
}

/// The pause before the next retry.
pub(crate) struct RetryPause(Duration);

impl Default for RetryPause {
    fn default() -> Self {
        Self(INITIAL_BACKOFF)
    }
}

impl RetryPause {
    pub(crate) async fn sleep(&mut self) {
        tokio::time::sleep(self.0).await;
        self.0 = (self.0 * 2).min(MAX_BACKOFF);
    }
}
