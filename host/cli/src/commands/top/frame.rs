//! Renders one frame of `jobq top`.

use std::time::Duration;

use comfy_table::Cell;
use jobq_daemon::api::format::when;
use jobq_daemon::api::jobs::job::Progress;
use jobq_daemon::api::jobs::list::{Jobs, ListedJob, MAX_PAGE_SIZE};
use jobq_daemon::api::status::{QueueStatus, TypeCounts};
use jobq_queue::{Counts, Status, Timestamp, summary};

use crate::client::{Call, Client};
use crate::commands::list;
use crate::commands::status::{self, counted};
use crate::print::output::{self, Column, cell};
use crate::print::render;

/// Everything that one frame shows.
pub(super) struct Facts {
    now: Timestamp,
    queue: QueueStatus,
    /// A page of running jobs, in the order in which they started.
    running: Vec<ListedJob>,
}

impl Facts {
    pub(super) async fn read(client: &Client) -> anyhow::Result<Self> {
        let queue = status::read(client).await?;
        let call =
            Call::get("/v1/jobs").query("status", "running").query("limit", MAX_PAGE_SIZE).query("include", "outlook");
        let Jobs { jobs: mut running, .. } = client.send(call).await?;
        running.retain(|job| job.summary.status.0 == Status::Running);
        running.sort_by_key(|job| job.summary.started_at);
        Ok(Self { now: client.now(), queue, running })
    }

    /// Renders the frame in at most `height` lines. `name` is that of the queue.
    pub(super) fn lines(&self, name: &str, height: u16) -> Vec<String> {
        let height = usize::from(height.max(1));
        let mut lines = self.head(name);
        lines.extend(self.queue.status.paused.iter().map(|pause| render::note(pause.describe(self.now))));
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

    fn head(&self, name: &str) -> Vec<String> {
        let mut busy = 0;
        let mut slots = 0;
        for daemon in &self.queue.status.daemons {
            busy += daemon.busy;
            slots += daemon.slots;
        }
        let daemons = match self.queue.status.daemons.len() {
            0 => "no daemon is running".to_owned(),
            1 => format!("1 daemon, {busy} of {slots} slots busy"),
            count => format!("{count} daemons, {busy} of {slots} slots busy"),
        };

        let minute = &self.queue.last_minute;
        vec![
            format!("{name}  {daemons}  (q quits)"),
            summary(&Counts::from(&self.queue.status.counts)),
            format!(
                "last minute: {} enqueued, {} completed, {} failed; wait p95 {}, run p95 {}",
                minute.enqueued,
                minute.completed,
                minute.failed,
                percentile(minute.wait_p95_ms),
                percentile(minute.run_p95_ms),
            ),
        ]
    }

    /// Formats the types that have waiting, running or dead jobs, or recent activity, with the busiest first.
    fn types(&self, limit: usize) -> String {
        let mut types = self.queue.status.types.clone();
        for name in self.queue.last_minute_by_type.keys() {
            if !self.queue.status.types.iter().any(|found| found.r#type == *name) {
                types.push(TypeCounts { r#type: name.clone(), ..TypeCounts::default() });
            }
        }
        let minute =
            |found: &TypeCounts| self.queue.last_minute_by_type.get(&found.r#type).copied().unwrap_or_default();
        let ended = |found: &TypeCounts| minute(found).completed + minute(found).failed;
        types.sort_by_key(|found| std::cmp::Reverse((found.running, ended(found), found.pending)));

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
        let row = |found: &TypeCounts| {
            [
                Cell::new(cell(&found.r#type, 64)),
                counted(found.pending, Status::Pending),
                counted(found.running, Status::Running),
                counted(found.failed, Status::Failed),
                counted(found.dead, Status::Dead),
                Cell::new(ended(found)),
                counted(minute(found).failed, Status::Failed),
                Cell::new(percentile(minute(found).run_p95_ms)),
                Cell::new(found.oldest_due.map_or_else(|| "-".to_owned(), |at| when::relative(at.0, self.now))),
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
        let row = |listed: &ListedJob| {
            let job = &listed.summary;
            let progress = job.progress.as_ref().map(|Progress { percent, message }| format!("{percent}% {message}"));
            [
                cell(job.id.as_str(), 36),
                cell(&job.r#type, 64),
                job.started_at.map_or("-".to_owned(), |at| short(self.now.since(at.0))),
                list::attempts(job, listed.outlook.as_ref().map_or(0, |outlook| outlook.attempt_limit)),
                cell(progress.unwrap_or_default().trim_end(), 60),
                cell(job.worker.as_deref().unwrap_or_default(), 60),
            ]
        };
        output::table(columns, self.running.iter().take(limit).map(row))
    }
}

fn percentile(millis: Option<u64>) -> String {
    millis.map_or("-".to_owned(), |millis| short(Duration::from_millis(millis)))
}

/// Formats a duration as whole milliseconds or whole seconds, such as `12ms` or `3m20s`.
fn short(time: Duration) -> String {
    let rounded = if time < Duration::from_secs(1) { time.as_millis() as u64 } else { time.as_secs() * 1_000 };
    jobq_duration::format(Duration::from_millis(rounded))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use jobq_daemon::server::InProcess;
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
        let api = InProcess::new(Arc::new(store), settings).await.unwrap();
        let facts = Facts::read(&Client::in_process(api, "jobq.db".to_owned())).await.unwrap();
        for height in [1, 3, 10, 24, 200] {
            let lines = facts.lines("jobq.db", height);
            assert!(lines.len() <= usize::from(height), "{} lines for {height}", lines.len());
        }
        let lines = facts.lines("jobq.db", 24);
        assert!(
            lines[0].contains("no daemon is running") && lines.iter().any(|line| line.starts_with("type-")),
            "{lines:#?}"
        );
    }
}
