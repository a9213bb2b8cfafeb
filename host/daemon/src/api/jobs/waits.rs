//! What a job is waiting for and which signals it has received, as JSON and as text.

use std::cmp::Reverse;

use jobq_queue::{AwaitedLink, Id, Inspector, SignalRecord, StepRecord, StoreError, Timestamp, WaitKind, Waits};
use jobq_sandbox::StepLimits;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::link::JobLink;
use crate::api::format::cell::{cell, first_line};
use crate::api::format::enums::{JobStatus, KindOfWait};
use crate::api::format::instant::Instant;
use crate::api::format::when;

/// The maximum number of waits that a message names.
const NAMED: usize = 3;

/// A sleep, a signal, other jobs or the next try of a step that a handler is waiting for.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Wait {
    /// What it is waiting for.
    pub kind: KindOfWait,
    /// The name of the step, which is also the name of an awaited signal.
    pub name: String,
    /// When the wait began.
    pub since: Instant,
    /// When the sleep or backoff ends, or the wait for a signal times out; `null` if there is no such time.
    pub until: Option<Instant>,
    /// How many jobs are awaited; `null` unless it is a wait for jobs.
    pub total: Option<usize>,
    /// How many of them haven't finished; `null` unless it is a wait for jobs.
    pub unfinished: Option<usize>,
    /// Up to 100 of the unfinished jobs.
    pub jobs: Vec<JobLink>,
}

impl Wait {
    fn new(wait: &jobq_queue::Wait, jobs: Option<&jobq_queue::AwaitedJobs>) -> Self {
        let listed = jobs.iter().flat_map(|jobs| &jobs.listed).map(|link| &link.job);
        Self {
            kind: KindOfWait(wait.kind),
            name: wait.name.clone(),
            since: Instant(wait.since),
            until: wait.deadline.map(Instant),
            total: jobs.map(jobq_queue::AwaitedJobs::total),
            unfinished: jobs.map(jobq_queue::AwaitedJobs::unfinished),
            jobs: listed.filter(|job| !job.status.is_terminal()).cloned().map(JobLink::from).collect(),
        }
    }

    /// Returns what is awaited: "the signal `approved`", or "2 of 5 jobs in the step `resized`".
    fn subject(&self) -> String {
        let name = cell(&self.name, StepLimits::NAME);
        match (self.kind.0, self.unfinished.zip(self.total)) {
            (WaitKind::Sleep, _) => format!("the end of the sleep `{name}`"),
            (WaitKind::Backoff, _) => format!("the next try of the step `{name}`"),
            (_, None) => format!("the signal `{name}`"),
            (_, Some((_, 1))) => format!("1 job in the step `{name}`"),
            (_, Some((unfinished, total))) => format!("{unfinished} of {total} jobs in the step `{name}`"),
        }
    }

    fn describe(&self, now: Timestamp) -> String {
        match (self.kind.0, self.until) {
            (WaitKind::Jobs, _) => self.subject(),
            (_, None) => format!("{}, without a timeout", self.subject()),
            (WaitKind::Sleep | WaitKind::Backoff, Some(until)) => {
                format!("{} at {}", self.subject(), when::both(until.0, now))
            }
            (WaitKind::Signal, Some(until)) => format!("{} until {}", self.subject(), when::both(until.0, now)),
        }
    }
}

/// Returns whether `step` is a wait for a signal that has timed out. `signals` are those of its job.
pub(super) fn has_timed_out(step: &StepRecord, signals: &[SignalRecord]) -> bool {
    let is_signal = step.wait == Some(WaitKind::Signal);
    is_signal && step.is_settled() && signals.iter().all(|signal| signal.name != step.name)
}

/// Everything that a suspended job is waiting for. It runs again as soon as any of these waits is over.
#[derive(Clone, Debug)]
pub struct Suspension {
    /// A backoff, if there is one. Otherwise, one of the waits that began last, because older ones have usually lost a
    /// race: the first for a signal or for jobs, or else the sleep that ends first.
    pub main: Wait,
    pub(super) others: Vec<Wait>,
}

impl Suspension {
    /// Reads what the handler of a job is waiting for, if anything.
    ///
    /// # Errors
    ///
    /// Fails if the store fails.
    pub async fn read(store: &dyn Inspector, id: &Id) -> Result<Option<Self>, StoreError> {
        Ok(Self::of(&store.waits(id).await?))
    }

    pub(crate) fn of(waits: &Waits) -> Option<Self> {
        let mut current: Vec<_> = waits.current.iter().collect();
        current.sort_by_key(|wait| {
            let wake_up = if wait.kind == WaitKind::Sleep { wait.deadline } else { None };
            (wait.kind != WaitKind::Backoff, Reverse(wait.since), wake_up)
        });
        let mut all = current.into_iter().map(|wait| Wait::new(wait, waits.jobs_of(&wait.name)));
        Some(Self { main: all.next()?, others: all.collect() })
    }

    /// Returns when the job runs again at the latest, if any wait has a deadline.
    pub fn until(&self) -> Option<Timestamp> {
        self.all().filter_map(|wait| wait.until).map(|until| until.0).min()
    }

    pub(super) fn into_waits(self) -> impl Iterator<Item = Wait> {
        [self.main].into_iter().chain(self.others)
    }

    pub(crate) fn includes_sleep(&self) -> bool {
        self.all().any(|wait| matches!(wait.kind.0, WaitKind::Sleep | WaitKind::Backoff))
    }

    /// Returns what is awaited, such as "the signal `approved` or the end of the sleep `deadline`".
    pub fn subject(&self) -> String {
        self.join(Wait::subject, " or ")
    }

    /// Like [`subject`](Self::subject), with the deadlines.
    pub fn describe(&self, now: Timestamp) -> String {
        self.join(|wait| wait.describe(now), "; or ")
    }

    fn all(&self) -> impl Iterator<Item = &Wait> {
        [&self.main].into_iter().chain(&self.others)
    }

    fn join(&self, text: impl Fn(&Wait) -> String, separator: &str) -> String {
        let mut texts: Vec<String> = self.all().take(NAMED).map(text).collect();
        let more = self.all().skip(NAMED).count();
        if more > 0 {
            texts.push(format!("{more} more"));
        }
        texts.join(separator)
    }
}

/// The jobs that a step waits for or has waited for, as they are now.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AwaitedJobs {
    /// How many of them have each status, failures first. Deleted jobs aren't counted.
    pub counts: Vec<StatusCount>,
    /// Up to 100 of them, in the same order.
    pub listed: Vec<AwaitedJob>,
}

/// The number of jobs with one status.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct StatusCount {
    /// The status.
    pub status: JobStatus,
    /// The number of jobs.
    pub count: usize,
}

/// A job that a step waits for or has waited for.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AwaitedJob {
    /// The job.
    #[serde(flatten)]
    pub job: JobLink,
    /// The first line of its error, unless it has completed.
    pub error: Option<String>,
}

impl From<&jobq_queue::AwaitedJobs> for AwaitedJobs {
    fn from(jobs: &jobq_queue::AwaitedJobs) -> Self {
        let count = |&(status, count)| StatusCount { status: JobStatus(status), count };
        let job = |link: &AwaitedLink| AwaitedJob {
            job: link.job.clone().into(),
            error: link.error.as_deref().map(|error| first_line(error, AwaitedLink::MAX_ERROR)),
        };
        Self { counts: jobs.counts.iter().map(count).collect(), listed: jobs.listed.iter().map(job).collect() }
    }
}

/// A signal that a job has received.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Signal {
    /// Its name, unique within the job.
    pub name: String,
    /// The first 300 characters of its value as JSON text.
    pub preview: String,
    /// The size of the value in bytes.
    pub size: u64,
    /// When it was sent.
    pub sent_at: Instant,
    /// The user or token that sent it, such as `ana@web-1`; `null` if it was inserted by SQL.
    pub sent_by: Option<String>,
}

impl From<SignalRecord> for Signal {
    fn from(SignalRecord { name, preview, size, sent_at, sent_by }: SignalRecord) -> Self {
        Self { name, preview, size, sent_at: Instant(sent_at), sent_by }
    }
}
