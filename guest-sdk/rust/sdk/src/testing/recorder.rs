//! The fake host: answers the calls of a handler, and records them.

use std::cell::RefCell;
use std::panic::resume_unwind;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use super::steps::Crash;
use super::waits::Outcome;
use super::{HttpRequest, State};
use crate::error::Error;
use crate::follow_up::{EnqueueError, FollowUp};
use crate::host::milliseconds;
use crate::http::{ErrorKind, Outgoing, Response, Upload};
use crate::step::{Started, StepError};
use crate::wait::FinishedJob;

/// The snooze of a wait without a timeout, which is the longest that the host allows.
const MAX_SNOOZE: Duration = Duration::from_secs(366 * 86_400);

/// The host behind the contexts of a [`Fake`](super::Fake).
pub(crate) struct Recorder(pub(super) Rc<RefCell<State>>);

/// How the host ended an attempt before its handler returned.
#[derive(Clone, Debug)]
pub(super) struct EarlyEnd {
    pub(super) answer: Error,
    /// The state at that moment. A real host stops the handler there, so nothing that it does afterwards counts.
    pub(super) state: State,
}

impl Recorder {
    pub(crate) fn remaining(&self) -> Duration {
        self.0.borrow().remaining
    }

    pub(crate) fn is_cancelled(&self) -> bool {
        match &mut self.0.borrow_mut().checks_left {
            None => false,
            Some(0) => true,
            Some(checks) => {
                *checks -= 1;
                false
            }
        }
    }

    /// The host path of a granted directory; empty if it isn't granted.
    pub(crate) fn directory(&self, guest: &str) -> PathBuf {
        self.0.borrow().dirs.get(guest.trim_end_matches('/')).cloned().unwrap_or_default()
    }

    pub(crate) fn enqueued_at_ms(&self) -> u64 {
        let state = self.0.borrow();
        unix(state.enqueued_at.unwrap_or(state.now))
    }

    pub(crate) fn scheduled_at_ms(&self) -> u64 {
        let state = self.0.borrow();
        unix(state.scheduled_at.unwrap_or(state.now))
    }

    pub(crate) fn started_at_ms(&self) -> u64 {
        unix(self.0.borrow().now)
    }

    pub(crate) fn timeout_ms(&self) -> u64 {
        milliseconds(self.0.borrow().timeout)
    }

    pub(crate) fn memory_limit(&self) -> u64 {
        self.0.borrow().memory_limit
    }

    pub(crate) fn fuel_limit(&self) -> Option<u64> {
        self.0.borrow().fuel_limit
    }

    pub(crate) fn begin_step(&self, name: &str) -> Result<Started, StepError> {
        self.0.borrow_mut().steps.begin(name)
    }

    pub(crate) fn finish_step(&self, name: &str, value: &[u8]) -> Result<(), StepError> {
        let crash = self.0.borrow_mut().steps.finish(name, value)?;
        if !matches!(crash, Some(Crash::In(_))) {
            self.0.borrow_mut().follow_ups.commit(Some(name));
        }
        self.crash(crash);
        Ok(())
    }

    pub(crate) fn forget_step(&self, name: &str) -> Result<(), StepError> {
        let mut state = self.0.borrow_mut();
        state.steps.forget(name)?;
        state.follow_ups.discard(name);
        Ok(())
    }

    pub(crate) fn sleep(&self, name: &str, time: Duration) {
        let now = unix(self.0.borrow().now);
        let stored = self.0.borrow_mut().steps.sleep(name, now.saturating_add(milliseconds(time)));
        let (wake_up, crash) = stored.unwrap_or_else(|error| self.end_attempt(error.into_answer(name)));
        self.crash(crash);
        if wake_up > now {
            self.end_attempt(Error::Snooze(Duration::from_millis(wake_up - now)));
        }
    }

    pub(crate) fn wait_for_signal(&self, name: &str, timeout: Option<Duration>) -> Result<Option<String>, StepError> {
        let outcome = self.0.borrow_mut().waits.signal(name, timeout);
        self.wait(name, outcome, timeout.unwrap_or(MAX_SNOOZE))
    }

    pub(crate) fn wait_for_jobs(&self, name: &str, ids: &[String]) -> Result<Vec<FinishedJob<String>>, StepError> {
        let state = self.0.borrow();
        let outcome = state.waits.jobs(ids, &state.follow_ups)?;
        drop(state);
        self.wait(name, outcome, MAX_SNOOZE)
    }

    /// Stores the outcome of a wait as its step, or ends the attempt if there is none yet.
    fn wait<T>(&self, name: &str, outcome: Option<Outcome<T>>, snooze: Duration) -> Result<T, StepError> {
        match (self.begin_step(name)?.value, outcome) {
            (None, None) => {
                self.0.borrow_mut().waits.waiting_for = Some(name.into());
                self.end_attempt(Error::Snooze(snooze))
            }
            (None, Some(outcome)) => {
                let crash = self.0.borrow_mut().steps.store(name, outcome.stored.as_bytes())?;
                self.crash(crash);
                Ok(outcome.returned)
            }
            (Some(stored), Some(outcome)) if stored == outcome.stored.as_bytes() => Ok(outcome.returned),
            (Some(_), _) => {
                Err(StepError::Invalid("an earlier attempt used this name for a different step or wait".into()))
            }
        }
    }

    fn crash(&self, crash: Option<Crash>) {
        if let Some(crash) = crash {
            self.end_attempt(Error::Retry(crash.to_string()));
        }
    }

    /// Unwinds to [`Fake::run`](super::Fake::run), which returns `answer` even if the handler catches the unwinding.
    fn end_attempt(&self, answer: Error) -> ! {
        let mut state = self.0.borrow_mut();
        assert!(
            state.is_in_run,
            "the attempt ends here ({answer}); call the handler with Fake::run to see its outcome"
        );
        if state.early_end.is_none() {
            state.early_end = Some(Box::new(EarlyEnd { answer, state: state.clone() }));
        }
        drop(state);
        // Unlike `panic!`, `resume_unwind` prints no message.
        resume_unwind(Box::new(()))
    }

    /// Records a request, and returns the response or error that the test has configured for it.
    pub(crate) fn http(&self, request: Outgoing) -> Result<Response, ErrorKind> {
        let Outgoing { method, url, headers, body, timeout, max_redirects } = request;
        let url = url.to_string();
        let request = HttpRequest { method, url, headers, body: body.unwrap_or_default(), timeout, max_redirects };
        let mut state = self.0.borrow_mut();
        let result = match &mut state.recording {
            Some(recording) => recording.answer(&request),
            None => state.http_results.pop_front().unwrap_or_else(|| {
                panic!(
                    "the handler sent {} {}, but the fake has no response left; add one with Fake::new().http(…)",
                    request.method, request.url
                )
            }),
        };
        let url = request.url.clone();
        state.requests.push(request);
        result.map(|response| if response.url().is_empty() { response.with_url(url) } else { response })
    }

    /// Like [`http`](Self::http), for streamed bodies.
    pub(crate) async fn exchange(
        &self,
        request: &Outgoing,
        upload: Option<Upload<'_>>,
        _started: Instant,
        _job_type: &str,
    ) -> Result<(Response, Body), ErrorKind> {
        let mut sent = Vec::new();
        if let Some(mut upload) = upload {
            while let chunk @ [_, ..] = upload.next_chunk()? {
                sent.extend_from_slice(chunk);
            }
        }
        let response = self.http(Outgoing { body: Some(sent), ..request.clone() })?;
        let body = Body(response.bytes().to_vec());
        Ok((response.with_body([]), body))
    }

    pub(crate) fn progress(&self, percent: u8, message: &str) {
        self.0.borrow_mut().progress.push((percent, message.into()));
    }

    pub(crate) fn enqueue(&self, step: Option<&str>, job: FollowUp) -> Result<String, EnqueueError> {
        let mut state = self.0.borrow_mut();
        if let Some(reason) = &state.refusal {
            return Err(reason.clone());
        }
        Ok(state.follow_ups.add(step, job))
    }
}

fn unix(instant: SystemTime) -> u64 {
    milliseconds(instant.duration_since(UNIX_EPOCH).unwrap_or_default())
}

/// The body of a fake response, which arrives in one chunk.
pub(crate) struct Body(Vec<u8>);

impl Body {
    pub(crate) async fn next_chunk(&mut self) -> Result<Vec<u8>, ErrorKind> {
        Ok(std::mem::take(&mut self.0))
    }
}

/// Fake responses are ready at once, so there is nothing to wait for.
pub(crate) fn wait_for_io() {}
