//! Polls the queue for changes and publishes them to the event feed while it has subscribers, and shortly afterwards.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{Filter, JobSummary, JobTime, Moment, Order, Outcome, PluginReport, Status, StoreError, Timestamp};
use jobq_worker::{FailedAttempt, Failures};
use serde::Serialize;
use tokio::sync::broadcast;
use tokio::time;

use super::app::App;
use crate::api::fleet::daemons::running;
use crate::api::format::cell::first_line;
use crate::api::format::enums::{AttemptOutcome, JobStatus};
use crate::api::format::instant::Instant;
use crate::api::status::StateCounts;

/// The minimum time between two polls of the queue, however often it changes.
const PAUSE: Duration = Duration::from_millis(250);

/// How often to check whether the feed still has readers.
const CHECK: Duration = Duration::from_secs(5);

/// How long events are still published after the last reader has left, so that it finds them when it reconnects.
const LINGER: Duration = Duration::from_secs(60);

/// The maximum number of `job` events per poll. Further jobs are only counted, in a `skipped` event.
const MAX_ANNOUNCED: usize = 5;

/// The maximum number of finished jobs read per poll.
const COUNTED: usize = 100;

/// Each poll also reads the jobs that finished this long before the previous poll. A job's finish time is set before
/// its transaction commits, so without this overlap, a poll could miss the job.
const OVERLAP: Duration = Duration::from_secs(2);

/// The maximum number of characters of a job's error in an event.
const MAX_ERROR: usize = 300;

/// The data of a `changed` event: the number of jobs in each state.
#[derive(Serialize)]
struct Changed {
    status: StateCounts,
}

/// The data of a `job` event: a job that has finished, or whose attempt has failed.
#[derive(Serialize)]
struct JobEvent {
    id: String,
    r#type: String,
    status: JobStatus,
    outcome: Option<AttemptOutcome>,
    error: Option<String>,
    at: Instant,
}

/// The data of a `skipped` event: the number of `job` events that were left out.
#[derive(Serialize)]
struct Skipped {
    count: usize,
}

/// The data of a `plugin` event: a plugin whose state has changed.
#[derive(Serialize)]
struct PluginEvent<'p> {
    r#type: &'p str,
    state: &'p str,
    digest: Option<&'p str>,
    reason: Option<&'p str>,
    at: Instant,
}

/// Publishes events to the feed until the task is aborted.
pub(super) async fn run(app: Arc<App>, failures: Failures) {
    loop {
        app.feed.joined().await;
        let mut notifier = app.notifier.listen();
        let mut seen = Seen::new(failures.subscribe(), app.reads.now());
        let mut deadline = time::Instant::now() + LINGER;
        while app.feed.has_readers() || time::Instant::now() < deadline {
            if app.feed.has_readers() {
                deadline = time::Instant::now() + LINGER;
            }
            // An error can be ignored, because the next poll announces whatever this poll missed.
            _ = seen.announce(&app).await;
            time::sleep(PAUSE).await;
            tokio::select! {
                changed = notifier.changed() => if changed.is_err() { return },
                () = time::sleep(CHECK) => {}
            }
        }
    }
}

/// The state of the queue at the previous poll, so that only changes are announced.
struct Seen {
    status: Option<StateCounts>,
    /// The finished jobs that the previous poll read, by id and fencing token. A job that is retried and finishes again
    /// has a new token, so it is announced again.
    ended: BTreeSet<(String, i64)>,
    /// Jobs that finished before this time aren't announced.
    since: Timestamp,
    /// The state of each plugin, by daemon and type.
    plugins: Option<BTreeMap<(String, String), PluginReport>>,
    failures: broadcast::Receiver<FailedAttempt>,
}

impl Seen {
    fn new(failures: broadcast::Receiver<FailedAttempt>, now: Timestamp) -> Self {
        Self { status: None, ended: BTreeSet::new(), since: now, plugins: None, failures }
    }

    async fn announce(&mut self, app: &App) -> Result<(), StoreError> {
        let counts = app.overview().await?.counts;
        let status = StateCounts::from(&counts);
        if self.status.as_ref() != Some(&status) {
            app.feed.add("changed", &Changed { status: status.clone() });
            self.status = Some(status);
        }
        self.announce_jobs(app).await?;
        self.announce_plugins(app).await
    }

    async fn announce_jobs(&mut self, app: &App) -> Result<(), StoreError> {
        let now = app.reads.now();

        // Read the jobs that have finished since `self.since`. The previous poll may have read some of them too,
        // because the time ranges overlap, so those jobs are then removed from the list.
        let filter = Filter {
            states: vec![Status::Completed, Status::Dead, Status::Cancelled],
            order: Order::Ended,
            by: JobTime::Ended,
            since: Some(Moment::At(self.since)),
            limit: COUNTED,
            ..Filter::default()
        };
        let mut ended = app.reads.summaries(filter).await?.jobs;
        let key = |job: &JobSummary| (job.id.as_str().to_owned(), job.lease);
        let keys = ended.iter().map(key).collect();
        ended.retain(|job| !self.ended.contains(&key(job)));
        self.ended = keys;
        self.since = self.since.max(now.before(OVERLAP));

        let mut events: Vec<JobEvent> = ended.into_iter().map(JobEvent::from).collect();
        while let Ok(failed) = self.failures.try_recv() {
            events.push(failed.into());
        }
        events.sort_by_key(|event| std::cmp::Reverse(event.at));
        let skipped = events.len().saturating_sub(MAX_ANNOUNCED);
        if skipped > 0 {
            app.feed.add("skipped", &Skipped { count: skipped });
        }
        for event in events.iter().take(MAX_ANNOUNCED).rev() {
            app.feed.add("job", event);
        }
        Ok(())
    }

    async fn announce_plugins(&mut self, app: &App) -> Result<(), StoreError> {
        let mut plugins = BTreeMap::new();
        for daemon in running(&*app.reads).await? {
            for plugin in daemon.plugins {
                let key = (daemon.worker.clone(), plugin.job_type.clone());
                plugins.insert(key, plugin);
            }
        }

        let state = |plugin: &PluginReport| (plugin.state, plugin.digest.clone(), plugin.reason.clone());
        if let Some(before) = &self.plugins {
            for (key, plugin) in &plugins {
                if before.get(key).map(state) != Some(state(plugin)) {
                    app.feed.add("plugin", &PluginEvent::from(plugin));
                }
            }
        }
        self.plugins = Some(plugins);
        Ok(())
    }
}

impl From<JobSummary> for JobEvent {
    fn from(job: JobSummary) -> Self {
        let outcome = match job.status {
            Status::Completed => Some(Outcome::Completed),
            Status::Cancelled => Some(Outcome::Cancelled),
            _ => None,
        };
        // Leave out the error of a completed job, because any error that it has is from an earlier attempt.
        let error = if job.status == Status::Completed { None } else { job.error.as_deref() };
        Self {
            id: job.id.as_str().to_owned(),
            r#type: job.job_type.clone(),
            status: JobStatus(job.status),
            outcome: outcome.map(AttemptOutcome),
            error: error.map(|error| first_line(error, MAX_ERROR)),
            at: Instant(job.completed_at.unwrap_or(job.scheduled_at)),
        }
    }
}

impl From<FailedAttempt> for JobEvent {
    fn from(failed: FailedAttempt) -> Self {
        Self {
            id: failed.id.as_str().to_owned(),
            r#type: failed.job_type.to_string(),
            status: JobStatus(Status::Failed),
            outcome: Some(AttemptOutcome(failed.outcome)),
            error: Some(first_line(&failed.error, MAX_ERROR)),
            at: Instant(failed.at),
        }
    }
}

impl<'p> From<&'p PluginReport> for PluginEvent<'p> {
    fn from(plugin: &'p PluginReport) -> Self {
        Self {
            r#type: &plugin.job_type,
            state: plugin.state.as_str(),
            digest: plugin.digest.as_deref(),
            reason: plugin.reason.as_deref(),
            at: Instant(plugin.since),
        }
    }
}
