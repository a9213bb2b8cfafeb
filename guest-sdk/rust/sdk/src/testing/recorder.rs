//! The fake host: answers the calls of a handler, and records them.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::panic::resume_unwind;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use super::steps::Crash;
use super::waits::expired;
use super::{HttpRequest, State};
use crate::error::{Error, fatal, retry};
use crate::follow_up::{EnqueueError, FollowUp};
use crate::host::milliseconds;
use crate::http::{ErrorKind, Outgoing, Response, Upload};
use crate::reason::Reason;
use crate::step::{Retry, StepState};
use crate::tls::{self, Tls};
use crate::wait::{Condition, Outcome, Wait};

/// The snooze of a wait without a timeout, which is the longest that the host allows.
const MAX_SNOOZE: Duration = Duration::from_secs(366 * 86_400);

/// The most jobs that the real host lets one attempt enqueue.
const MAX_FOLLOW_UPS: usize = 10_000;

/// The host behind the contexts of a [`Fake`](super::Fake).
pub(crate) struct Recorder {
    pub(super) state: Rc<RefCell<State>>,
    /// The default number of tries of a step.
    pub(super) max_attempts: u32,
}

/// How the host ended an attempt before its handler returned.
#[derive(Clone, Debug)]
pub(super) struct EarlyEnd {
    pub(super) answer: Error,
    /// The state at that moment. A real host stops the handler there, so nothing that it does afterwards counts.
    pub(super) state: State,
}

impl Recorder {
    pub(crate) fn remaining(&self) -> Duration {
        self.state.borrow().remaining
    }

    pub(crate) fn is_cancelled(&self) -> bool {
        match &mut self.state.borrow_mut().checks_left {
            None => false,
            Some(0) => true,
            Some(checks) => {
                *checks -= 1;
                false
            }
        }
    }

    pub(crate) fn variable(&self, name: &str) -> Option<String> {
        self.state.borrow().variables.get(name).cloned().or_else(|| std::env::var(name).ok())
    }

    /// The host path of a granted directory; empty if it isn't granted.
    pub(crate) fn directory(&self, guest: &str) -> PathBuf {
        self.state.borrow().dirs.get(guest.trim_end_matches('/')).cloned().unwrap_or_default()
    }

    pub(crate) fn enqueued_at_ms(&self) -> u64 {
        let state = self.state.borrow();
        unix(state.enqueued_at.unwrap_or(state.now))
    }

    pub(crate) fn scheduled_at_ms(&self) -> u64 {
        let state = self.state.borrow();
        unix(state.scheduled_at.unwrap_or(state.now))
    }

    pub(crate) fn started_at_ms(&self) -> u64 {
        unix(self.state.borrow().now)
    }

    pub(crate) fn timeout_ms(&self) -> u64 {
        milliseconds(self.state.borrow().timeout)
    }

    pub(crate) fn memory_limit(&self) -> u64 {
        self.state.borrow().memory_limit
    }

    pub(crate) fn fuel_limit(&self) -> Option<u64> {
        self.state.borrow().fuel_limit
    }

    pub(crate) fn warn(&self, message: &str) {
        self.state.borrow_mut().logs.push(format!("warn: {message}"));
    }

    pub(crate) fn begin_step(&self, name: &str, parent: Option<&str>, is_once: bool) -> StepState {
        let now_ms = self.started_at_ms();
        let begun = self.state.borrow_mut().steps.begin(name, parent, is_once, now_ms);
        self.or_end_attempt(begun)
    }

    pub(crate) fn finish_step(&self, name: &str, value: &[u8]) {
        let finished = self.state.borrow_mut().steps.finish(name, String::from_utf8_lossy(value).into_owned());
        let crash = self.or_end_attempt(finished);
        if !matches!(crash, Some(Crash::In(_))) {
            self.state.borrow_mut().follow_ups.commit(Some(name));
        }
        self.crash(crash);
    }

    pub(crate) fn fail_step(&self, name: &str, reason: Reason, retry: Retry, tries: Option<u32>) -> Option<Reason> {
        let now_ms = self.started_at_ms();
        let mut state = self.state.borrow_mut();
        state.follow_ups.discard(name);
        state.steps.fail(name, reason, retry, tries.unwrap_or(self.max_attempts), now_ms)
    }

    pub(crate) fn patched(&self, id: &str, parent: Option<&str>) -> bool {
        let answer = self.state.borrow_mut().steps.patched(id, parent, false);
        self.or_end_attempt(answer)
    }

    pub(crate) fn retire_patch(&self, id: &str, parent: Option<&str>) {
        let answer = self.state.borrow_mut().steps.patched(id, parent, true);
        self.or_end_attempt(answer);
    }

    pub(crate) fn withhold_result(&self, reason: &str) {
        self.warn(&format!("the result is withheld, because {reason}"));
    }

    pub(crate) fn abort(&self, message: &str) -> ! {
        self.end_attempt(fatal(message))
    }

    pub(crate) fn diverge(&self, message: &str) -> ! {
        self.end_attempt(retry(message))
    }

    /// Returns the index and the outcome of the first wait that is over, or ends the attempt if none is.
    pub(crate) fn wait_for_first(&self, waits: &[Wait]) -> (usize, Outcome) {
        if let [Wait { name, condition: Condition::Backoff }] = waits {
            self.wait_for_next_try(name);
            return (0, Outcome::Elapsed);
        }
        self.or_end_attempt(self.race(waits))
    }

    fn wait_for_next_try(&self, step: &str) {
        let now_ms = self.started_at_ms();
        let backoff = self.state.borrow_mut().steps.backoff(step, now_ms);
        if let Some(delay) = backoff {
            self.end_attempt(Error::Snooze(delay));
        }
    }

    fn race(&self, waits: &[Wait]) -> Result<(usize, Outcome), Error> {
        if waits.is_empty() {
            return Err(fatal("there is nothing to wait for"));
        }
        let mut state = self.state.borrow_mut();
        if let Some((index, value)) = state.steps.replay_waits(waits)? {
            return Ok((index, state.waits.replay(&waits[index], &value)?));
        }
        state.steps.check_history(None)?;
        state.waits.check(waits, &state.follow_ups)?;
        let deadline = state.begin_waits(waits)?;
        let event = waits.iter().enumerate().find_map(|(index, wait)| Some((index, state.waits.event(wait)?)));
        let now_ms = unix(state.now);
        drop(state);

        let (index, (outcome, value)) = match (event, deadline) {
            (Some(event), _) => event,
            (None, Some((time_ms, index))) if time_ms <= now_ms => (index, expired(&waits[index], time_ms)),
            (None, Some((time_ms, _))) => self.suspend(waits, Duration::from_millis(time_ms - now_ms)),
            (None, None) => self.suspend(waits, MAX_SNOOZE),
        };
        let crash = self.state.borrow_mut().steps.finish(&waits[index].name, value)?;
        self.crash(crash);
        Ok((index, outcome))
    }

    fn suspend(&self, waits: &[Wait], snooze: Duration) -> ! {
        let mut signals = waits.iter().filter(|wait| matches!(wait.condition, Condition::Signal { .. }));
        let has_new_signal =
            signals.any(|wait| !self.state.borrow().steps.reached_before_follow_ups.contains(&wait.name));
        if has_new_signal && self.state.borrow().follow_ups.has_any_outside_steps() {
            self.abort(
                "a job that was enqueued outside every step isn't added until this job completes, so it can't lead to \
                 the signal; enqueue it inside a step",
            );
        }
        let awaited = waits.iter().find(|wait| !matches!(wait.condition, Condition::Sleep(_)));
        self.state.borrow_mut().waits.waiting_for = awaited.map(|wait| wait.name.clone());
        self.end_attempt(Error::Snooze(snooze))
    }

    fn crash(&self, crash: Option<Crash>) {
        if let Some(crash) = crash {
            self.end_attempt(retry(crash.to_string()));
        }
    }

    fn or_end_attempt<T>(&self, answer: Result<T, Error>) -> T {
        answer.unwrap_or_else(|refusal| self.end_attempt(refusal))
    }

    /// Unwinds to [`Fake::run`](super::Fake::run), which returns `answer` even if the handler catches the unwinding.
    fn end_attempt(&self, answer: Error) -> ! {
        let mut state = self.state.borrow_mut();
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
        let mut state = self.state.borrow_mut();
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
        self.state.borrow_mut().progress.push((percent, message.into()));
    }

    pub(crate) fn enqueue(&self, step: Option<&str>, job: FollowUp) -> Result<String, EnqueueError> {
        let mut state = self.state.borrow_mut();
        if let Some(reason) = &state.refusal {
            return Err(reason.clone());
        }
        if state.follow_ups.in_attempt == MAX_FOLLOW_UPS {
            drop(state);
            self.end_attempt(fatal(format!(
                "one attempt may enqueue at most {MAX_FOLLOW_UPS} follow-up jobs; let several jobs enqueue a part each"
            )));
        }
        if step.is_none() && !state.follow_ups.has_any_outside_steps() {
            state.steps.note_first_follow_up();
        }
        Ok(state.follow_ups.add(step, job))
    }
}

impl State {
    /// Begins `waits`. Returns the earliest deadline, in milliseconds since the Unix epoch, and the index of its wait.
    fn begin_waits(&mut self, waits: &[Wait]) -> Result<Option<(u64, usize)>, Error> {
        let now_ms = unix(self.now);
        let mut deadlines = Vec::new();
        for (index, wait) in waits.iter().enumerate() {
            let is_timed_out = self.waits.is_timed_out(&wait.name);
            match self.steps.begin_wait(wait, now_ms)? {
                Some(_) if is_timed_out => deadlines.push((now_ms, index)),
                Some(time_ms) => deadlines.push((time_ms, index)),
                None => assert!(!is_timed_out, "the wait `{}` has no timeout, so it can't time out", wait.name),
            }
        }
        Ok(deadlines.into_iter().min())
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

/// A fake can't encrypt, and must not let the handler go on in plaintext.
pub(crate) fn start_tls(_: SocketAddr, _: SocketAddr, _: &Tls) -> Result<(), tls::Error> {
    Err(tls::Error::NoHost)
}

pub(crate) fn system_roots() -> Result<Vec<Vec<u8>>, tls::Error> {
    Err(tls::Error::NoHost)
}
