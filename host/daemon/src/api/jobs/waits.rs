//! What a job is waiting for and which signals it has received, as JSON and as text.

use jobq_queue::{Id, Inspector, SignalRecord, StoreError, Timestamp, WaitTarget};
use jobq_sandbox::StepLimits;
use schemars::JsonSchema;
use serde::Serialize;

use super::link::JobLink;
use crate::api::format::cell::cell;
use crate::api::format::instant::Instant;
use crate::api::format::when;

/// A signal or other jobs that a handler is waiting for.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Wait {
    /// What it is waiting for.
    pub kind: WaitKind,
    /// The name of the step, which is also the name of an awaited signal.
    pub(crate) name: String,
    /// When the wait began.
    since: Instant,
    /// When the wait for a signal times out; `null` if it has no timeout, or is a wait for jobs.
    pub until: Option<Instant>,
    /// How many jobs are awaited; `null` for a signal.
    total: Option<usize>,
    /// How many of them haven't finished; `null` for a signal.
    unfinished: Option<usize>,
    /// Up to 100 of the unfinished jobs.
    pub jobs: Vec<JobLink>,
}

/// What a handler can wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
#[expect(missing_docs, reason = "doc comments would turn the schema's enum into a `oneOf`")]
pub enum WaitKind {
    Signal,
    Jobs,
}

impl From<jobq_queue::Wait> for Wait {
    fn from(jobq_queue::Wait { name, since, target }: jobq_queue::Wait) -> Self {
        let since = Instant(since);
        match target {
            WaitTarget::Signal { deadline } => Self {
                kind: WaitKind::Signal,
                name,
                since,
                until: deadline.map(Instant),
                total: None,
                unfinished: None,
                jobs: Vec::new(),
            },
            WaitTarget::Jobs { total, unfinished, listed } => Self {
                kind: WaitKind::Jobs,
                name,
                since,
                until: None,
                total: Some(total),
                unfinished: Some(unfinished),
                jobs: listed.into_iter().map(JobLink::from).collect(),
            },
        }
    }
}

impl Wait {
    /// Reads what the handler of a job is waiting for, if anything.
    ///
    /// # Errors
    ///
    /// Fails if the store fails.
    pub async fn read(store: &dyn Inspector, id: &Id) -> Result<Option<Self>, StoreError> {
        Ok(store.waits(id).await?.current.map(Self::from))
    }

    /// Returns what is awaited: "the signal `approved`", or "2 of 5 jobs in the step `resized`".
    pub fn subject(&self) -> String {
        let name = cell(&self.name, StepLimits::NAME);
        match self.unfinished.zip(self.total) {
            None => format!("the signal `{name}`"),
            Some((_, 1)) => format!("1 job in the step `{name}`"),
            Some((unfinished, total)) => format!("{unfinished} of {total} jobs in the step `{name}`"),
        }
    }

    /// Returns the [`subject`](Self::subject), followed by the deadline if it is a signal.
    pub fn describe(&self, now: Timestamp) -> String {
        match (self.kind, self.until) {
            (WaitKind::Jobs, _) => self.subject(),
            (WaitKind::Signal, None) => format!("{}, without a timeout", self.subject()),
            (WaitKind::Signal, Some(until)) => format!("{} until {}", self.subject(), when::both(until.0, now)),
        }
    }
}

/// A signal that a job has received.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Signal {
    /// Its name, unique within the job.
    pub name: String,
    /// The first 300 characters of its value as JSON text.
    pub preview: String,
    /// The size of the value in bytes.
    size: u64,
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
