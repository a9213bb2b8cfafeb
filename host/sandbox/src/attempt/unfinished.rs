//! The check that every attempt passes before it completes or is suspended: what the guest has left to the host is
//! finished, or the attempt fails and names it.
//!
//! The host can't see into a guest. The runtime of each language finishes its own tasks, timers and buffers first.

use std::sync::Arc;

use super::halt::{Interrupt, until};
use super::outcome::GuestOutcome;
use super::state::Host;

const AWAIT_IT: &str = "await whatever the job needs, and end or cancel the rest";

/// Finishes the work of an attempt that would end with `outcome`. Fails with the outcome that it gets instead.
pub(super) async fn finish(host: &mut Host, outcome: &GuestOutcome) -> Result<(), GuestOutcome> {
    let is_cut_short = host.attempt.is_suspended || matches!(outcome, GuestOutcome::Continued(_));
    if !(outcome.is_completed() || is_cut_short) {
        return Ok(());
    }
    if is_cut_short && let Some(path) = host.buffered_file() {
        return Err(GuestOutcome::Fatal(format!(
            "cannot suspend the job while {path} is open for writing, because buffered data would be lost; close the \
             file, or commit its transaction, inside the step that writes it"
        )));
    }

    let output = Arc::clone(&host.attempt.output);
    match until(host.attempt.deadline, output.handle(), host.sockets.finish_sending()).await {
        Ok(Ok(())) => Ok(()),
        Ok(Err(lost)) => Err(failure(host, GuestOutcome::failed, lost)),
        Err(Interrupt::Stopped) => Err(GuestOutcome::Stopped),
        Err(Interrupt::Deadline) => Err(overdue(host)),
    }
}

/// Returns the outcome of an attempt that has reached its time limit after its handler had ended.
pub(super) fn overdue(host: &Host) -> GuestOutcome {
    let work = match (host.sockets.slow_peer(), host.attempt.http.open_requests()) {
        (Some(peer), _) => format!("the bytes that it had written to {peer} were still unsent"),
        (None, 0) => "a task that it had started was still running".to_owned(),
        (None, _) => "an HTTP request that it had started was still open".to_owned(),
    };
    let limit = jobq_duration::format(host.attempt.limits.timeout);
    let problem = format!("the handler has ended, but {work} at the time limit of {limit} (`timeout`); {AWAIT_IT}");
    failure(host, GuestOutcome::TimedOut, problem)
}

/// A stored step may have started the lost work. A retry would skip that step and complete, so the job is dead instead.
fn failure(host: &Host, retried: fn(String) -> GuestOutcome, problem: String) -> GuestOutcome {
    if !host.attempt.steps.has_any() {
        return retried(problem);
    }
    GuestOutcome::Fatal(format!("{problem}. If a step started that work, `jobq retry ID --from STEP` repeats it"))
}
