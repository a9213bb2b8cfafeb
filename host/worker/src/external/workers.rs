//! The interface through which external workers claim jobs and report outcomes.
//!
//! They are subject to the same pauses and limits as the pool, and their attempts end in the same way. A lease belongs
//! to the worker, not to the daemon that granted it, and no lease state is kept in memory.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use jobq_queue::{
    AttemptWrite, ExternalWorker, HeldJob, JobType, Lease, LeaseState, LogLine, LogSource, NewJob, Outcome, Progress,
    StoreError, Timestamp, WriteContext,
};
use jobq_sandbox::{GuestOutcome, Secrets, StepLimits};
use tokio::sync::watch;

use super::attempts::{end, note_error};
use super::claims::{ExternalClaims, ExternalJob, Wanted};
use crate::attempt::outbox::inherit_trace;
use crate::attempt::room;
use crate::deployments::external::DeployedAs;
use crate::machine::steps::replay;
use crate::state::PoolState;
use crate::{JobTypeOptions, WorkerOptions};

/// A handle through which external workers claim jobs and report on them.
pub struct ExternalWorkers {
    pub(crate) pool: Arc<PoolState>,
    options: watch::Receiver<Arc<WorkerOptions>>,
    claims: ExternalClaims,
}

/// How a worker ends an attempt.
#[derive(Clone, Debug)]
pub enum Report {
    /// The job completed.
    Completed {
        /// The result, as JSON text.
        result: String,
        /// Why the worker has withheld the result, if it has.
        withheld: Option<String>,
        /// The jobs to enqueue in the same transaction.
        follow_ups: Vec<NewJob>,
        /// The names of the steps and waits that the handler has reached.
        reached: Vec<String>,
    },
    /// The attempt failed with this error. Unless its attempts are used up, the job is retried, after the given delay
    /// if there is one.
    Failed(String, Option<Duration>),
    /// The job failed permanently with this error.
    Fatal(String),
    /// The job runs again after this delay, and the attempt doesn't count.
    Snoozed(Duration),
    /// The worker is shutting down, and has interrupted the handler.
    Interrupted,
}

/// Why a lease has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseEndReason {
    /// The job was cancelled.
    Cancelled,
    /// The attempt has reached its time limit.
    TimedOut,
    /// The lease wasn't renewed in time, the attempt had already ended, or the job was deleted.
    Lost,
}

impl From<&LeaseState> for LeaseEndReason {
    fn from(state: &LeaseState) -> Self {
        match state {
            LeaseState::Ended(Outcome::Cancelled) => Self::Cancelled,
            LeaseState::Ended(Outcome::TimedOut) => Self::TimedOut,
            _ => Self::Lost,
        }
    }
}

/// The result of a [`Report`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reported {
    /// The report was recorded, now or by an earlier request.
    Recorded,
    /// Nothing was recorded: the lease is over.
    LeaseEnded(LeaseEndReason),
    /// The handler has left its history, so the attempt has ended with this error instead of completing.
    Refused(String),
}

impl ExternalWorkers {
    pub(crate) fn new(pool: Arc<PoolState>, options: watch::Receiver<Arc<WorkerOptions>>) -> Self {
        Self { claims: ExternalClaims::new(pool.clone(), options.clone()), pool, options }
    }

    /// Returns how long the leases that this daemon grants last without renewal.
    pub fn lease(&self) -> Duration {
        self.options.borrow().lease
    }

    /// Returns whether an operator has paused this daemon, in which case it hands out no jobs.
    pub fn is_paused(&self) -> bool {
        self.pool.lifecycle.is_paused()
    }

    /// Waits until an operator pauses this daemon.
    pub async fn wait_until_paused(&self) {
        _ = self.pool.lifecycle.watch_paused().wait_for(|is_paused| *is_paused).await;
    }

    /// Claims jobs as soon as at least one may run, or returns none when the wait times out. `changes` signals changes
    /// to the queue.
    ///
    /// # Errors
    ///
    /// Returns any error from the store.
    pub async fn claim(&self, wanted: &Wanted, changes: watch::Receiver<u64>) -> Result<Vec<ExternalJob>, StoreError> {
        // A new worker may bring new code.
        let new_types = self.pool.demand.asked(&wanted.worker, &wanted.types, self.pool.store.now());
        if !new_types.is_empty() {
            self.pool.store.wake_stuck(new_types).await?;
        }
        let claimed = self.claims.wait(wanted, changes).await;
        self.pool.demand.asked(&wanted.worker, &wanted.types, self.pool.store.now());
        claimed
    }

    /// Looks up a type that the settings don't make external.
    ///
    /// # Errors
    ///
    /// Fails if the store does.
    pub async fn deployed_as(&self, job_type: &JobType) -> Result<DeployedAs, StoreError> {
        self.pool.deployed_as(job_type).await
    }

    /// Returns the workers that have recently asked this daemon for jobs.
    pub fn recent(&self) -> Vec<ExternalWorker> {
        self.pool.demand.workers(self.pool.store.now())
    }

    /// Extends leases, and returns those that have ended.
    ///
    /// # Errors
    ///
    /// Returns any error from the store.
    pub async fn renew(&self, leases: Vec<Lease>) -> Result<Vec<(Lease, LeaseEndReason)>, StoreError> {
        if leases.is_empty() {
            return Ok(Vec::new());
        }
        let stale = self.pool.store.renew(leases).await?;
        let stale: Vec<Lease> = stale.into_iter().map(|stale| stale.lease).collect();
        let states = if stale.is_empty() { Vec::new() } else { self.pool.store.lease_states(stale.clone()).await? };
        Ok(stale.into_iter().zip(states.iter().map(LeaseEndReason::from)).collect())
    }

    /// Stores progress and log lines, up to the type's log limit.
    ///
    /// # Errors
    ///
    /// Returns any error from the store.
    pub async fn progress(
        &self,
        context: &WriteContext,
        lease: Lease,
        lines: Vec<(&'static str, String)>,
        progress: Option<(u8, String)>,
    ) -> Result<Reported, StoreError> {
        let job = match self.state(&lease).await? {
            LeaseState::Held(job) => job,
            state => return Ok(Reported::LeaseEnded(LeaseEndReason::from(&state))),
        };
        let max_log = JobTypeOptions::of_attempt(&job).limits.max_log;
        let secrets = self.secrets_of(&job);
        let lines = lines.into_iter().map(|(level, message)| (level, secrets.redact(message))).collect();
        let progress = progress.map(|(percent, message)| (percent, secrets.redact(message)));
        let lines = fit_into_log(lines, max_log, job.logged, self.pool.store.now());
        if !lines.is_empty() || progress.is_some() {
            self.pool.store.save_progress(context, vec![Progress { lease, lines, progress }]).await?;
        }
        Ok(Reported::Recorded)
    }

    /// Ends an attempt. A report that is resent because its response was lost gets the same response.
    ///
    /// # Errors
    ///
    /// Returns any error from the store, in which case nothing was recorded.
    pub async fn report(&self, context: &WriteContext, lease: &Lease, report: Report) -> Result<Reported, StoreError> {
        self.report_in(context, self.state(lease).await?, lease, report).await
    }

    /// Like [`report`](Self::report), for attempts that succeed or fail independently. The results are in input order.
    ///
    /// # Errors
    ///
    /// Fails without recording anything if the leases can't be looked up.
    pub async fn report_many(
        &self,
        context: &WriteContext,
        reports: Vec<(Lease, Report)>,
    ) -> Result<Vec<Result<Reported, StoreError>>, StoreError> {
        let states = self.pool.store.lease_states(reports.iter().map(|(lease, _)| lease.clone()).collect()).await?;
        // Record the reports concurrently, so that the store can write them in one commit.
        let report_one = async |((lease, report), state)| self.report_in(context, state, &lease, report).await;
        Ok(join_all(reports.into_iter().zip(states).map(report_one)).await)
    }

    async fn report_in(
        &self,
        context: &WriteContext,
        state: LeaseState,
        lease: &Lease,
        report: Report,
    ) -> Result<Reported, StoreError> {
        let job = match state {
            LeaseState::Held(job) => job,
            state => return Ok(reply_for(&report, &state)),
        };
        let limit = JobTypeOptions::of_attempt(&job).limits.max_result;
        let secrets = self.secrets_of(&job);
        let mut follow_ups = Vec::new();
        let outcome = match report.clone() {
            Report::Completed { result, withheld, follow_ups: jobs, reached } => {
                if let Err(error) = replay(&self.step_records(&job).await?, lease, &reached).complete() {
                    return Ok(Reported::Refused(self.refuse(context, lease, &job, error.of_job()).await?));
                }
                follow_ups = follow_ups_of(&job, jobs);
                if let Some(reason) = withheld {
                    GuestOutcome::withheld(&cut(secrets.redact(reason), StepLimits::MESSAGE))
                } else if result.len() > limit {
                    GuestOutcome::with_large_result(result.len() as u64, limit, "return less")
                } else if let Some(name) = secrets.whole_in(&result) {
                    GuestOutcome::with_secret_in_result(name)
                } else {
                    GuestOutcome::Completed(result)
                }
            }
            Report::Failed(error, after) => GuestOutcome::Failed { message: cut(secrets.redact(error), limit), after },
            Report::Fatal(error) => GuestOutcome::Fatal(cut(secrets.redact(error), limit)),
            Report::Snoozed(delay) => GuestOutcome::Snoozed(delay),
            Report::Interrupted => GuestOutcome::Stopped,
        };
        let write = async {
            room::require(&self.pool, &follow_ups).await?;
            end(&self.pool, context, lease, &job, outcome, &follow_ups).await
        };
        let written = write.await.inspect_err(|error| {
            note_error(&self.pool, lease, &job, error);
            self.pool.health.give_up_if_fatal(error);
        })?;
        if written == AttemptWrite::Done {
            return Ok(Reported::Recorded);
        }
        // The attempt has ended since its lease was looked up, perhaps through another copy of this report.
        Ok(reply_for(&report, &self.state(lease).await?))
    }

    /// Replaces the [aliases](jobq_queue::Executor::aliases) among the parents of an attempt's `follow_ups`.
    ///
    /// # Errors
    ///
    /// Returns any error from the store.
    pub async fn resolve_aliases(&self, lease: &Lease, follow_ups: &mut [NewJob]) -> Result<(), StoreError> {
        let has_parents = follow_ups.iter().any(|job| !job.after.is_empty());
        if !has_parents || !matches!(self.state(lease).await?, LeaseState::Held(job) if job.has_steps) {
            return Ok(());
        }
        let aliases = self.pool.store.aliases(lease.job).await?;
        for dependency in follow_ups.iter_mut().flat_map(|job| &mut job.after) {
            if let Some(holder) = aliases.get(&dependency.parent) {
                dependency.parent.clone_from(holder);
            }
        }
        Ok(())
    }

    /// Returns those secrets of the job's type that this daemon has too. The SDKs' workers redact their own.
    pub(super) fn secrets_of(&self, job: &HeldJob) -> Secrets {
        self.options.borrow().job_types.resolve(job.job_type.as_str()).options.grants.secrets.clone()
    }

    /// Returns whether a lease is still held or, if not, how its attempt ended.
    pub(crate) async fn state(&self, lease: &Lease) -> Result<LeaseState, StoreError> {
        let states = self.pool.store.lease_states(vec![lease.clone()]).await?;
        Ok(states.into_iter().next().unwrap_or(LeaseState::Unknown))
    }
}

/// Prepares the follow-ups that a worker has sent for `job`. The worker has chosen their ids, and each continues the
/// job's trace unless it has its own.
pub(super) fn follow_ups_of(job: &HeldJob, mut follow_ups: Vec<NewJob>) -> Vec<NewJob> {
    for follow_up in &mut follow_ups {
        inherit_trace(follow_up, job.trace_parent.as_ref());
        follow_up.is_id_known = true;
    }
    follow_ups
}

/// Returns the response to a report about an attempt that has already ended. If the attempt ended with the reported
/// outcome, the report is taken for a repeat, and succeeds again.
fn reply_for(report: &Report, state: &LeaseState) -> Reported {
    let reported = match report {
        Report::Completed { .. } => Outcome::Completed,
        Report::Failed(..) | Report::Fatal(_) => Outcome::Failed,
        Report::Snoozed(_) => Outcome::Snoozed,
        Report::Interrupted => Outcome::Requeued,
    };
    if *state == LeaseState::Ended(reported) { Reported::Recorded } else { Reported::LeaseEnded(state.into()) }
}

/// Returns the lines that fit into a log of at most `max_log` bytes, of which `logged` are already used. If they reach
/// the limit, a warning about it is appended.
fn fit_into_log(lines: Vec<(&'static str, String)>, max_log: usize, logged: u64, now: Timestamp) -> Vec<LogLine> {
    let mut left = max_log.saturating_sub(usize::try_from(logged).unwrap_or(usize::MAX));
    let line = |level, message| LogLine {
        attempt: 0,
        lease: 0,
        time: now,
        source: LogSource::Log,
        level: Some(level),
        message,
    };
    let mut kept = Vec::new();
    for (level, message) in lines {
        if left == 0 {
            break;
        }
        let message = message[..message.floor_char_boundary(left)].to_owned();
        left = left.saturating_sub(message.len().max(HeldJob::MIN_LINE as usize));
        kept.push(line(level, message));
        if left == 0 {
            let limit = bytesize::ByteSize::b(max_log as u64);
            kept.push(line("warn", format!("further log lines of this attempt are dropped: `max_log` is {limit}")));
        }
    }
    kept
}

pub(super) fn cut(mut text: String, limit: usize) -> String {
    text.truncate(text.floor_char_boundary(limit));
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_report_gets_the_same_response_as_the_first() {
        let done =
            Report::Completed { result: "1".into(), withheld: None, follow_ups: Vec::new(), reached: Vec::new() };
        let failed = Report::Failed("no".into(), None);
        let ended = LeaseState::Ended;
        for (report, state, expected) in [
            (&done, ended(Outcome::Completed), Reported::Recorded),
            (&failed, ended(Outcome::Failed), Reported::Recorded),
            (&Report::Fatal("no".into()), ended(Outcome::Failed), Reported::Recorded),
            (&Report::Snoozed(Duration::ZERO), ended(Outcome::Snoozed), Reported::Recorded),
            (&failed, ended(Outcome::Completed), Reported::LeaseEnded(LeaseEndReason::Lost)),
            (&done, ended(Outcome::Cancelled), Reported::LeaseEnded(LeaseEndReason::Cancelled)),
            (&done, ended(Outcome::TimedOut), Reported::LeaseEnded(LeaseEndReason::TimedOut)),
            (&done, ended(Outcome::Lost), Reported::LeaseEnded(LeaseEndReason::Lost)),
            (&done, LeaseState::Unknown, Reported::LeaseEnded(LeaseEndReason::Lost)),
        ] {
            assert_eq!(reply_for(report, &state), expected, "{report:?} {state:?}");
        }
    }

    #[test]
    fn the_log_of_an_attempt_ends_at_its_limit() {
        let texts = |lines: &[&str], logged| {
            let lines = lines.iter().map(|text| ("info", (*text).to_owned())).collect();
            fit_into_log(lines, 40, logged, Timestamp::from_millis(0))
                .into_iter()
                .map(|line| line.message)
                .collect::<Vec<_>>()
        };
        let warning = "further log lines of this attempt are dropped: `max_log` is 40 B";
        assert_eq!(texts(&["a", "b"], 0), ["a", "b"]);
        assert_eq!(texts(&["a", "b", "c", "d"], 0), ["a", "b", "c", warning]);
        assert_eq!(texts(&["ééé"], 35), ["éé", warning], "no character is cut");
        assert_eq!(texts(&["a"], 40), [""; 0], "it was said before");
        assert_eq!(texts(&["a"], u64::MAX), [""; 0]);
    }
}
