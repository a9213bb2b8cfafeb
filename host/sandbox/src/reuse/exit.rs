//! Runs the exit hooks of an instance that is discarded, so that a library can send what it has collected.

use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::instance::Instance;
use crate::attempt::halt::until;
use crate::attempt::metering::start_metering;
use crate::attempt::state::ExitHooks;
use crate::attempt_handle::AttemptHandle;

/// The longest that exit hooks may take, because another type's attempt may be waiting for their slot.
const MAX_TIME: Duration = Duration::from_secs(5);

impl Instance {
    pub(super) fn has_exit_hooks(&self) -> bool {
        self.store.data().exit_hooks.is_some()
    }

    /// Runs the exit hooks under the limits of the job type. They belong to no job, so the daemon's log gets their output.
    pub(crate) async fn run_exit_hooks(&mut self) {
        let Some(hooks) = self.store.data_mut().exit_hooks.take() else { return };
        let handle = Arc::new(AttemptHandle::default());
        let deadline = Instant::now() + self.key.limits.timeout.min(MAX_TIME);
        self.store.data_mut().start_exit(&self.key.grants, Arc::clone(&handle), deadline);
        let ended = until(deadline, &handle, pin!(self.call(hooks))).await;

        let job_type = &self.key.job_type;
        let attempt = &self.store.data().attempt;
        attempt.output.finish();
        attempt.denials.log(job_type, "", &attempt.output);
        for line in handle.take_lines() {
            tracing::info!("an exit hook of `{job_type}` wrote: {}", line.message.escape_debug());
        }
        if let Err(error) = ended.unwrap_or_else(|interrupt| Err(interrupt.to_string())) {
            let error = self.key.grants.secrets.redact(error);
            tracing::warn!(
                "the exit hooks of a reused instance of `{job_type}` failed, so what they had to flush may be lost: {}",
                error.escape_debug()
            );
        }
    }

    async fn call(&mut self, ExitHooks { run, metering }: ExitHooks) -> Result<(), String> {
        start_metering(metering, &mut self.store);
        run.call_async(&mut self.store, ()).await.map_err(|error| error.root_cause().to_string())?.0?;
        let host = self.store.data_mut();
        if let Some(uploads) = host.attempt.http.finish_uploads() {
            uploads.await;
        }
        host.sockets.finish_sending().await
    }
}
