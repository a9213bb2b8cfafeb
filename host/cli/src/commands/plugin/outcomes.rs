//! The outcomes of waits that `plugin run` supplies, since there is no queue to send signals or run other jobs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jobq_queue::policy::wait::{self, Candidate, Relation};
use jobq_queue::{FinishedJob, Id, Signal, Status, Timestamp, TypeSet, WaitOutcome};
use jobq_sandbox::{FinalStatus, StepError};
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::args::input::read_signal;
use crate::exit::Failure;

#[derive(Debug, clap::Args)]
pub(super) struct OutcomeArgs {
    /// Deliver this signal, with a value given as JSON text or `@FILE` (`null` if omitted). Can be repeated
    #[arg(long, value_name = "NAME[=JSON]")]
    signal: Vec<String>,
    /// Make the wait for this signal time out. Can be repeated
    #[arg(long, value_name = "NAME")]
    timed_out: Vec<String>,
    /// Resolve this wait for other jobs, using a JSON array with one `{status, result, error}` object per job. Can be
    /// repeated
    #[arg(long, value_name = "NAME=JSON")]
    awaited: Vec<String>,
}

/// The simulated outcome of an awaited job.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct JobOutcome {
    /// Defaults to `completed`.
    status: Option<FinalStatus>,
    result: Option<Box<RawValue>>,
    error: Option<String>,
    /// If set, the awaited job is treated as a parent of the running job, as `enqueue --after` would make it. The value
    /// is the parent's job type.
    parent: Option<String>,
}

/// How one wait ends.
#[derive(Clone, Debug)]
pub(super) enum Outcome {
    Signal(Signal),
    TimedOut,
    Jobs(Vec<JobOutcome>),
}

/// Outcomes by the name of their wait.
#[derive(Clone, Debug, Default)]
pub(super) struct Outcomes(BTreeMap<String, Outcome>);

impl OutcomeArgs {
    pub(super) fn parse(&self) -> Result<Outcomes, Failure> {
        let mut outcomes = Outcomes::default();
        for text in &self.signal {
            let (name, value) = text.split_once('=').unwrap_or((text, "null"));
            outcomes.add(name, Outcome::Signal(read_signal(name, Some(value))?))?;
        }
        for name in &self.timed_out {
            outcomes.add(name, Outcome::TimedOut)?;
        }
        for text in &self.awaited {
            let (name, jobs) = text.split_once('=').unwrap_or((text, ""));
            let jobs = serde_json::from_str(jobs).map_err(|error| {
                Failure::usage(format!("`--awaited {name}` needs a JSON array of outcomes: {error}"))
                    .hint(r#"for example: --awaited 'NAME=[{"result": 1}, {"status": "dead", "error": "no"}]'"#)
            })?;
            outcomes.add(name, Outcome::Jobs(jobs))?;
        }
        Ok(outcomes)
    }
}

impl Outcomes {
    /// Adds the outcome of the wait `name`. Fails if that wait already has an outcome, or if `outcome` gives a result
    /// to a job whose status isn't `completed`.
    pub(super) fn add(&mut self, name: &str, outcome: Outcome) -> Result<(), Failure> {
        if let Outcome::Jobs(jobs) = &outcome
            && jobs.iter().any(|job| job.result.is_some() && job.status() != Status::Completed)
        {
            return Err(Failure::usage(format!("an outcome of `{name}` has a `result`, but isn't `completed`")));
        }
        match self.0.insert(name.to_owned(), outcome) {
            None => Ok(()),
            Some(_) => Err(Failure::usage(format!("the wait `{name}` is given more than one outcome"))),
        }
    }

    /// Returns these outcomes, with those of `overrides` taking precedence.
    pub(super) fn with(&self, overrides: &Self) -> Self {
        Self(self.0.clone().into_iter().chain(overrides.0.clone()).collect())
    }

    /// Returns how the wait for the signal `name` ends, or `None` if the job has to keep waiting.
    pub(super) fn of_signal(&self, name: &str, timeout: Option<Duration>) -> Result<Option<WaitOutcome>, StepError> {
        match self.0.get(name) {
            Some(Outcome::Signal(signal)) => Ok(Some(WaitOutcome::Signal(signal.value().to_owned()))),
            Some(Outcome::TimedOut) if timeout.is_none() => Err(StepError::Invalid(format!(
                "the wait for the signal `{name}` has no timeout, so it can't time out"
            ))),
            Some(Outcome::TimedOut) => Ok(Some(WaitOutcome::TimedOut)),
            _ if timeout == Some(Duration::ZERO) => Ok(Some(WaitOutcome::TimedOut)),
            _ => Ok(None),
        }
    }

    /// Returns how the wait `name` for the jobs `ids` ends, or `None` if the job has to keep waiting. Fails if a daemon
    /// would refuse the wait.
    ///
    /// `children` are the follow-up jobs that finished steps have enqueued. `readable` is the `read_results` setting:
    /// the types of the parents whose results this job may read.
    pub(super) fn of_jobs(
        &self,
        name: &str,
        ids: &[Id],
        children: &BTreeSet<Id>,
        readable: &TypeSet,
    ) -> Result<Option<WaitOutcome>, StepError> {
        let given = match self.0.get(name) {
            Some(Outcome::Jobs(jobs)) if jobs.len() == ids.len() => &jobs[..],
            Some(Outcome::Jobs(jobs)) => {
                let ids = ids.len();
                let outcomes = jobs.len();
                return Err(StepError::Invalid(format!(
                    "the wait `{name}` needs one outcome for each id; ids: {ids}, outcomes: {outcomes}"
                )));
            }
            _ => &[],
        };

        let candidate = |(index, id): (usize, &Id)| {
            let job = given.get(index);
            let parent = job.and_then(|job| job.parent.clone());
            let candidate = Candidate {
                status: job.map_or(Status::Pending, JobOutcome::status),
                completed_at: None,
                size: 0,
                withheld: None,
                relation: Relation::of(children.contains(id), None, parent.is_some()),
                is_dependent: false,
                job_type: parent.unwrap_or_default(),
            };
            (id.clone(), candidate)
        };
        let candidates = ids.iter().enumerate().map(candidate).collect();
        if wait::jobs_finished_at(ids, &candidates, readable, Timestamp::now()).map_err(StepError::Invalid)?.is_none() {
            return Ok(None);
        }
        Ok(Some(WaitOutcome::Jobs(ids.iter().zip(given).map(|(id, job)| job.finished(id)).collect())))
    }
}

impl JobOutcome {
    const fn status(&self) -> Status {
        match self.status {
            None | Some(FinalStatus::Completed) => Status::Completed,
            Some(FinalStatus::Dead) => Status::Dead,
            Some(FinalStatus::Cancelled) => Status::Cancelled,
        }
    }

    fn finished(&self, id: &Id) -> FinishedJob {
        let result = self.result.as_ref().map(|json| json.get().to_owned());
        FinishedJob::new(id, self.status(), result, self.error.clone())
    }
}
