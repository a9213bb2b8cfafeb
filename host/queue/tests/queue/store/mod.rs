//! The conformance suite, with one file per operation. Every test runs on every backend.
//!
//! Start with [`Queue::fresh`]. Tests that concern only one backend are in `sqlite/` and `postgres/`.

mod acted_on;
mod activity;
pub(crate) mod awaited;
mod cancel;
mod cancel_many;
mod changed;
mod claim;
mod close;
mod complete;
mod crashes;
mod daemons;
mod debounce;
mod delete_many;
mod dependencies;
pub(crate) mod deployments;
mod edit;
mod enqueue;
mod expire;
mod external_crashes;
mod fail;
mod filter;
mod groups;
mod handover;
mod hooks;
mod key_scope;
mod keys;
mod lease_states;
pub(crate) mod limits;
mod long_poll;
mod origins;
mod page_size;
mod pause;
mod progress;
mod prune;
pub(crate) mod put_schedule;
mod races;
mod read;
mod releases;
mod renew;
mod requests;
mod requeue;
mod rescue;
mod retry;
mod retry_many;
mod rules;
pub(crate) mod schedules;
mod select;
mod shared_children;
pub(crate) mod signals;
mod snooze;
mod stale_signals;
mod step_failures;
mod steps;
mod tenants;
mod text;
mod transitions;
mod turns;
pub(crate) mod type_patterns;
mod unclaim;
mod usage;
mod versions;
mod waiting_types;
mod workflows;

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use jobq_harness::Backend;
use jobq_memory::MemoryStore;
use jobq_queue::postgres::{PostgresOptions, PostgresStore};
use jobq_queue::sqlite::{Durability, OpenMode, QueueOptions, SqliteStore};
use jobq_queue::{
    AttemptFailure, AttemptRecord, AttemptWrite, Backoff, Claim, Claimed, Claims, Digest, Due, Enqueued, Filter, Id,
    Job, JobRef, JobType, Key, LogCursor, LogLine, LogSource, ManualClock, NewJob, Next, Outcome, Payload, Receipt,
    RetryPolicy, Status, Store, StoreError, TableName, Timestamp, TypeRules, Want, WorkerName, WriteContext,
};

pub(crate) const HOUR: Duration = Duration::from_secs(3600);
pub(crate) const DAY: Duration = Duration::from_secs(86_400);

/// A lease that has expired as soon as it is granted.
pub(crate) const VOID_LEASE: Duration = Duration::ZERO;

/// Makes a rescue end every attempt whose lease has expired by the database's clock.
pub(crate) const EXPIRED: Option<Timestamp> = Some(Timestamp::LATEST_DUE);

/// A new queue in the chosen backend.
pub(crate) struct Queue {
    pub(crate) store: Arc<dyn Store>,
    _kept: Box<dyn Any + Send + Sync>,
}

impl Queue {
    pub(crate) fn fresh() -> Self {
        Self::open(None)
    }

    /// A queue whose time only changes when the test sets its clock.
    pub(crate) fn with_clock() -> (Self, ManualClock) {
        let clock = ManualClock::new(Timestamp::now());
        (Self::open(Some(clock.clone())), clock)
    }

    fn open(clock: Option<ManualClock>) -> Self {
        // Avoid the default name, so that a statement which hard-codes `jobs` or forgets to quote the name fails.
        let table = TableName::parse("Order").unwrap();
        match (Backend::current(), clock) {
            (Backend::Sqlite, clock) => Self::sqlite(table, clock),
            (Backend::Postgres, clock) => {
                let options = PostgresOptions { table, clock, ..crate::postgres::options() };
                Self::of(Arc::new(PostgresStore::open(options, OpenMode::Create).unwrap()))
            }
            (Backend::Memory, Some(clock)) => Self::of(Arc::new(MemoryStore::with_clock(move || clock.now()))),
            (Backend::Memory, None) => Self::of(Arc::new(MemoryStore::new())),
        }
    }

    /// Wraps a store that has no temporary files or other resources to keep alive.
    pub(crate) fn of(store: Arc<dyn Store>) -> Self {
        Self { store, _kept: Box::new(()) }
    }

    fn sqlite(table: TableName, clock: Option<ManualClock>) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let options = QueueOptions {
            table,
            clock,
            durability: Durability::Normal,
            ..QueueOptions::new(directory.path().join("queue.db"))
        };
        let store = SqliteStore::open(options, OpenMode::Create).unwrap();
        Self { store: Arc::new(store), _kept: Box::new(directory) }
    }

    /// Enqueues one job.
    pub(crate) async fn add(&self, job: NewJob) -> Id {
        match self.store.enqueue(WriteContext::local(), vec![job]).await.unwrap().remove(0) {
            Enqueued::Added(id) => id,
            Enqueued::Duplicate(id) | Enqueued::Replaced(id) => panic!("its key is held by {id}"),
        }
    }

    /// Claims up to `limit` jobs of type `work` with leases of an hour.
    pub(crate) async fn claim(&self, limit: usize) -> Vec<Claimed> {
        self.store.claim(claim("work", limit)).await.unwrap().jobs
    }

    /// Enqueues a job of type `work` and claims it.
    pub(crate) async fn running(&self) -> Claimed {
        self.add(job("work")).await;
        self.claim(1).await.remove(0)
    }

    pub(crate) async fn job(&self, id: &Id) -> Job {
        self.store.find(id).await.unwrap().unwrap()
    }

    /// A reference that no job of this queue has.
    pub(crate) async fn no_job(&self) -> JobRef {
        let elsewhere = Self::fresh();
        elsewhere.store.enqueue(WriteContext::local(), (0..999).map(|_| job("work")).collect()).await.unwrap();
        elsewhere.all().await[0].reference
    }

    pub(crate) async fn all(&self) -> Vec<Job> {
        self.store.list(Filter::default()).await.unwrap().jobs
    }

    pub(crate) async fn outcomes(&self, id: &Id) -> Vec<Outcome> {
        self.store.attempts(id).await.unwrap().iter().map(|attempt| attempt.outcome).collect()
    }

    /// Brings a job of type `work` into a state, and returns its latest lease.
    pub(crate) async fn in_state(&self, status: Status) -> Claimed {
        self.in_state_of_type("work", status).await
    }

    pub(crate) async fn in_state_of_type(&self, name: &str, status: Status) -> Claimed {
        let id = self.add(job(name)).await;
        let claimed = self.store.claim(claim(name, 1)).await.unwrap().jobs.remove(0);
        self.store.started(&claimed.lease);
        assert_eq!(claimed.id, id, "something else of type `{name}` was waiting");
        let end = receipt(&claimed);
        let recorded = match status {
            Status::Pending => self.store.requeue(end).await.unwrap(),
            Status::Running => AttemptWrite::Done,
            Status::Completed => self.store.complete(end, "done".into(), vec![]).await.unwrap(),
            Status::Failed => {
                self.store.fail(WriteContext::local(), end, failure(Next::Retry(Duration::ZERO))).await.unwrap()
            }
            Status::Dead => self.store.fail(WriteContext::local(), end, failure(Next::Dead)).await.unwrap(),
            Status::Cancelled => {
                self.store.cancel(WriteContext::local(), &id).await.unwrap();
                AttemptWrite::Done
            }
        };
        assert_eq!(recorded, AttemptWrite::Done);
        assert_eq!(self.job(&id).await.status, status);
        claimed
    }

    /// Adds jobs of other types, one in each state, so that the test can check that they don't change.
    pub(crate) async fn other_jobs(&self) -> OtherJobs {
        self.other_jobs_in(&Status::ALL).await
    }

    pub(crate) async fn other_jobs_in(&self, states: &[Status]) -> OtherJobs {
        let mut ids = Vec::new();
        for &status in states {
            ids.push(self.in_state_of_type(&format!("other-{status}"), status).await.id);
        }
        OtherJobs { before: self.snapshot_of(ids).await }
    }

    async fn snapshot_of(&self, ids: Vec<Id>) -> Vec<Whole> {
        let mut whole = Vec::new();
        for id in ids {
            let attempts = self.store.attempts(&id).await.unwrap();
            let logs = self.store.logs(&id, LogCursor::default()).await.unwrap().lines;
            whole.push((self.job(&id).await, attempts, logs));
        }
        whole
    }
}

type Whole = (Job, Vec<AttemptRecord>, Vec<LogLine>);

/// Rows that must not change.
pub(crate) struct OtherJobs {
    before: Vec<Whole>,
}

impl OtherJobs {
    pub(crate) async fn are_unchanged(&self, queue: &Queue) {
        let ids = self.before.iter().map(|(job, ..)| job.id.clone()).collect();
        assert_eq!(queue.snapshot_of(ids).await, self.before);
    }
}

pub(crate) fn job_type(name: &str) -> JobType {
    JobType::parse(name).unwrap()
}

pub(crate) fn job(name: &str) -> NewJob {
    NewJob::new(job_type(name), Payload::parse(r#"{"to":"ada"}"#.into(), 1 << 20).unwrap())
}

pub(crate) fn keyed(key: &str) -> NewJob {
    NewJob { key: Some(Key::parse(key).unwrap()), ..job("work") }
}

pub(crate) fn due_in(delay: Duration) -> NewJob {
    NewJob { due: Due::In(delay), ..job("work") }
}

pub(crate) fn want(name: &str, slots: usize) -> Want {
    Want { job_type: job_type(name), slots, ahead: 0 }
}

/// Returns rules that allow three attempts, with no backoff between them.
pub(crate) fn without_backoff() -> TypeRules {
    let backoff = Backoff { base: Duration::ZERO, max: Duration::ZERO, jitter: 0.0 };
    TypeRules { retry: RetryPolicy { backoff, ..RetryPolicy::default() }, ..TypeRules::default() }
}

/// Returns a claim whose jobs are retried [`without_backoff`].
pub(crate) fn claim(name: &str, slots: usize) -> Claim {
    claim_under(name, slots, without_backoff())
}

pub(crate) fn claim_under(name: &str, slots: usize, rules: TypeRules) -> Claim {
    let rules = Arc::new([(job_type(name), rules)].into());
    Claim {
        wants: vec![want(name, slots)],
        slots,
        turns: Default::default(),
        lease: HOUR,
        rules,
        worker: tester(),
        changes: 0,
    }
}

/// Returns how long until the type `name` has another job, according to `claims`. Returns `Err` if the claim didn't
/// exhaust the type, so that it may have more jobs now.
pub(crate) fn next_in(claims: &Claims, name: &str) -> Result<Option<Duration>, MayHaveMore> {
    let found = claims.exhausted.iter().find(|exhausted| exhausted.job_type.as_str() == name);
    found.map(|exhausted| exhausted.next_in).ok_or(MayHaveMore)
}

/// See [`next_in`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MayHaveMore;

/// The worker in the tests.
pub(crate) fn tester() -> WorkerName {
    WorkerName::new("tester")
}

/// Enqueues each job in a call of its own, concurrently.
pub(crate) async fn enqueue_concurrently(
    queue: &Queue,
    jobs: impl Iterator<Item = NewJob>,
) -> Vec<Result<Vec<Enqueued>, StoreError>> {
    let enqueue = |job| {
        let store = Arc::clone(&queue.store);
        tokio::spawn(async move { store.enqueue(WriteContext::local(), vec![job]).await })
    };
    let mut results = Vec::new();
    for call in jobs.map(enqueue).collect::<Vec<_>>() {
        results.push(call.await.unwrap());
    }
    results
}

/// The receipt of an attempt that took no time.
pub(crate) fn receipt(claimed: &Claimed) -> Receipt {
    Receipt {
        lease: claimed.lease.clone(),
        job_type: claimed.job_type.clone(),
        scheduled_at: claimed.scheduled_at,
        was_stuck: false,
        attempt: claimed.attempt,
        duration: Duration::ZERO,
        fuel: Some(1_000),
        computed: Some(Duration::from_millis(3)),
        peak_memory: Some(65_536),
        warm: true,
        digest: Some(Digest([7; 32])),
        lines: vec![line("goodbye")],
        drops_steps: false,
        group_hold: None,
        trace_parent: None,
    }
}

pub(crate) fn line(message: &str) -> LogLine {
    LogLine {
        attempt: 0,
        lease: 0,
        time: Timestamp::from_millis(1_700_000_000_000),
        source: LogSource::Log,
        level: Some("info"),
        message: message.into(),
    }
}

pub(crate) fn failure(next: Next) -> AttemptFailure {
    AttemptFailure { outcome: Outcome::Failed, error: "no luck".into(), next }
}

/// Whether `instant` is between `earlier` and now.
pub(crate) fn is_since(instant: Timestamp, earlier: Timestamp) -> bool {
    (earlier..=Timestamp::now()).contains(&instant)
}

#[test]
async fn other_jobs_are_in_every_state() {
    let queue = Queue::fresh();
    let watch = queue.other_jobs().await;
    let states: Vec<Status> = watch.before.iter().map(|(job, ..)| job.status).collect();
    assert_eq!(states, Status::ALL);
}
