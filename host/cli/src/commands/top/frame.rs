//! Renders one frame of `jobq top`.

use std::collections::BTreeMap;
use std::time::Duration;

use comfy_table::Cell;
use jobq_config::Settings;
use jobq_daemon::api::fleet::daemons;
use jobq_daemon::api::format::when;
use jobq_daemon::api::status::count;
use jobq_hosting::with_deployments;
use jobq_queue::{
    Activities, Activity, Daemon, Filter, JobSummary, Overview, Status, Store, StoreError, Timestamp, TypeOverview,
    TypeStates, summary,
};
use jobq_worker::JobTypes;

use crate::commands::list;
use crate::commands::status::{counted, paused};
use crate::print::output::{Column, cell};
use crate::print::{output, render};

/// Everything that one frame shows, as read from the queue.
pub(super) struct Facts {
    now: Timestamp,
    overview: Overview,
    daemons: Vec<Daemon>,
    states: TypeStates,
    /// What happened in the last minute, by type.
    recent: BTreeMap<String, Activity>,
    /// Up to `MAX_RUNNING` running jobs, in the order in which they started.
    running: Vec<JobSummary>,
    job_types: JobTypes,
}

/// The window over which rates are computed.
const MINUTE: Duration = Duration::from_secs(60);

const MAX_RUNNING: usize = 200;

impl Facts {
    pub(super) async fn read(store: &dyn Store, settings: &Settings) -> Result<Self, StoreError> {
        let filter = Filter { states: vec![Status::Running], limit: MAX_RUNNING, ..Filter::default() };
        let mut running = store.summaries(filter).await?.jobs;
        running.retain(|job| job.status == Status::Running);
        running.sort_by_key(|job| job.started_at);
        let activities = store.activity(2 * MINUTE).await?;
        Ok(Self {
            now: activities.now,
            overview: store.overview().await?,
            daemons: daemons::running(store).await?,
            states: store.types().await?,
            recent: last_minute(activities),
            job_types: with_deployments(store, running.iter().map(|job| &*job.job_type).collect(), settings).await?,
            running,
        })
    }

    /// Renders the frame in at most `height` lines.
    pub(super) fn lines(&self, settings: &Settings, height: u16) -> Vec<String> {
        let height = usize::from(height.max(1));
        let mut lines = self.head(settings);
        lines.extend(paused(&self.states, self.now).into_iter().map(render::note));
        lines.push(String::new());

        // Two tables share the remaining lines. The table of types gets the lines that the table of running jobs
        // doesn't need, but at least half of them.
        let room = height.saturating_sub(lines.len() + 2);
        let types = room.saturating_sub(self.running.len() + 2).max(room / 2);
        lines.extend(self.types(types).lines().map(str::to_owned));
        if !self.running.is_empty() {
            lines.push(String::new());
            let room = height.saturating_sub(lines.len() + 1);
            lines.extend(self.running(room).lines().map(str::to_owned));
        }
        lines.truncate(height);
        lines
    }

    fn head(&self, settings: &Settings) -> Vec<String> {
        let mut busy = 0;
        let mut slots = 0;
        for daemon in &self.daemons {
            busy += daemon.busy;
            slots += daemon.slots;
        }
        let daemons = match self.daemons.len() {
            0 => "no daemon is running".to_owned(),
            1 => format!("1 daemon, {busy} of {slots} slots busy"),
            count => format!("{count} daemons, {busy} of {slots} slots busy"),
        };

        let mut sum = Activity::default();
        for activity in self.recent.values() {
            sum.merge(activity);
        }
        let p95 = |histogram: &jobq_queue::Histogram| histogram.percentile(95).map_or("-".to_owned(), short);
        vec![
            format!("{}  {daemons}  (q quits)", settings.queue.database),
            summary(&self.overview.counts),
            format!(
                "last minute: {} enqueued, {} completed, {} failed; wait p95 {}, run p95 {}",
                sum.enqueued,
                sum.completed(),
                sum.failed(),
                p95(&sum.waits),
                p95(&sum.runs),
            ),
        ]
    }

    /// Formats the types that have waiting, running or dead jobs, or recent activity, with the busiest first.
    fn types(&self, limit: usize) -> String {
        let mut types = self.overview.types.clone();
        for job_type in self.recent.keys() {
            if !self.overview.types.iter().any(|found| found.job_type == *job_type) {
                types.push(TypeOverview { job_type: job_type.clone(), ..TypeOverview::default() });
            }
        }
        let ended = |found: &TypeOverview| {
            self.recent.get(&found.job_type).map_or(0, |activity| activity.completed() + activity.failed())
        };
        types.sort_by_key(|found| {
            std::cmp::Reverse((
                count(&found.counts, Status::Running),
                ended(found),
                count(&found.counts, Status::Pending),
            ))
        });

        let columns = [
            Column::Cut("TYPE"),
            Column::Whole("PENDING"),
            Column::Whole("RUNNING"),
            Column::Whole("FAILED"),
            Column::Whole("DEAD"),
            Column::Optional("PER MINUTE"),
            Column::Optional("ERRORS"),
            Column::Optional("RUN P95"),
            Column::Whole("OLDEST DUE"),
        ];
        let row = |found: &TypeOverview| {
            let in_state = |status| counted(count(&found.counts, status), status);
            let recent = self.recent.get(&found.job_type).cloned().unwrap_or_default();
            let p95 = recent.runs.percentile(95).map_or("-".to_owned(), short);
            let due = found.oldest_due.map_or_else(|| "-".to_owned(), |at| when::relative(at, self.now));
            [
                Cell::new(cell(&found.job_type, 64)),
                in_state(Status::Pending),
                in_state(Status::Running),
                in_state(Status::Failed),
                in_state(Status::Dead),
                Cell::new(ended(found)),
                counted(recent.failed(), Status::Failed),
                Cell::new(p95),
                Cell::new(due),
            ]
        };
        output::table(columns, types.iter().take(limit).map(row))
    }

    fn running(&self, limit: usize) -> String {
        let columns = [
            Column::Whole("RUNNING JOB"),
            Column::Cut("TYPE"),
            Column::Whole("FOR"),
            Column::Optional("ATTEMPT"),
            Column::Optional("PROGRESS"),
            Column::Extra("WORKER"),
        ];
        let row = |job: &JobSummary| {
            let progress = job.progress.as_ref().map(|(percent, message)| format!("{percent}% {message}"));
            [
                cell(job.id.as_str(), 36),
                cell(&job.job_type, 64),
                job.started_at.map_or("-".to_owned(), |at| short(self.now.since(at))),
                list::attempts(job, &self.job_types),
                cell(progress.unwrap_or_default().trim_end(), 60),
                cell(job.worker.as_deref().unwrap_or_default(), 60),
            ]
        };
        output::table(columns, self.running.iter().take(limit).map(row))
    }
}

/// Sums each type's activity over the last minute. The store counts activity in periods of 15 seconds, and the current
/// period is left out because it is still incomplete.
fn last_minute(activities: Activities) -> BTreeMap<String, Activity> {
    let to = activities.now.floor(Activities::PERIOD);
    let from = to.before(MINUTE);
    let mut types = BTreeMap::<String, Activity>::new();
    for period in activities.periods.into_iter().filter(|period| (from..to).contains(&period.start)) {
        types.entry(period.job_type).or_default().merge(&period.activity);
    }
    types
}

/// Formats a duration as whole milliseconds or whole seconds, such as `12ms` or `3m20s`.
fn short(time: Duration) -> String {
    let rounded = if time < Duration::from_secs(1) { time.as_millis() as u64 } else { time.as_secs() * 1_000 };
    jobq_duration::format(Duration::from_millis(rounded))
}

#[cfg(test)]
mod tests {
    use jobq_memory::MemoryStore;
    use jobq_queue::prelude::*;
    use jobq_queue::{JobType, NewJob, Payload, WriteContext};

    use super::*;

    #[tokio::test]
    async fn a_frame_is_never_higher_than_the_terminal() {
        let store = MemoryStore::new();
        let job = |number: u32| {
            let job_type = JobType::parse(&format!("type-{number}")).unwrap();
            NewJob::new(job_type, Payload::parse("1".to_owned(), 9).unwrap())
        };
        store.enqueue(WriteContext::local(), (0..50).map(job).collect()).await.unwrap();
        let settings = jobq_config::check("", "jobq.toml", std::path::Path::new(""), &Default::default()).unwrap();
        let facts = Facts::read(&store, &settings).await.unwrap();
        for height in [1, 3, 10, 24, 200] {
            let lines = facts.lines(&settings, height);
            assert!(lines.len() <= usize::from(height), "{} lines for {height}", lines.len());
        }
        let lines = facts.lines(&settings, 24);
        assert!(
            lines[0].contains("no daemon is running") && lines.iter().any(|line| line.starts_with("type-")),
            "{lines:#?}"
        );
    }
}
