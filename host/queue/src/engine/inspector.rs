//! [`Inspector`] for both databases.

use std::time::Duration;

use async_trait::async_trait;

use super::backend::Engine;
use crate::liveness::started::StartNotes;
use crate::ops::dispatch::obstacle;
use crate::ops::lifecycle::{aliases, attempts, changes, dependencies, logs, steps, wait_state};
use crate::ops::query::{find, list, origins, select};
use crate::{
    AttemptPage, ChangeCursor, Filter, Id, Inspector, Job, JobLink, JobSummary, LogCursor, LogPage, ManualChange,
    Obstacle, Page, Relatives, Resolved, ScheduleSpec, Selected, StepRecord, StoreError, StoredStep, Timestamp, Waits,
};

#[async_trait]
impl<E: Engine> Inspector for E {
    fn now(&self) -> Timestamp {
        self.read_clock()
    }

    async fn resolve(&self, id: &Id) -> Result<Resolved, StoreError> {
        let id = id.clone();
        self.read(async move |tx| find::resolve(tx, &id).await).await
    }

    async fn resolve_end(&self, end: &Id) -> Result<Resolved, StoreError> {
        let end = end.clone();
        self.read(async move |tx| find::resolve_end(tx, &end).await).await
    }

    async fn alias(&self, id: &Id) -> Result<Option<Id>, StoreError> {
        let id = id.clone();
        self.read(async move |tx| aliases::target(tx, &id).await).await
    }

    async fn find(&self, id: &Id) -> Result<Option<Job>, StoreError> {
        let id = id.clone();
        let workers = self.workers().clone();
        self.read(async move |tx| {
            let job = find::find(tx, &id).await?;
            Ok(job.map(|job| StartNotes::of(&workers).show(job)))
        })
        .await
    }

    async fn list(&self, filter: Filter) -> Result<Page<Job>, StoreError> {
        let workers = self.workers().clone();
        self.read(async move |tx| list::jobs(tx, &StartNotes::of(&workers), &filter).await).await
    }

    async fn summaries(&self, filter: Filter) -> Result<Page<JobSummary>, StoreError> {
        let workers = self.workers().clone();
        self.read(async move |tx| list::summaries(tx, &StartNotes::of(&workers), &filter).await).await
    }

    async fn matching(&self, filter: Filter, limit: usize) -> Result<usize, StoreError> {
        let workers = self.workers().clone();
        self.read(async move |tx| list::count(tx, &StartNotes::of(&workers), &filter, limit).await).await
    }

    async fn select(&self, filter: Filter) -> Result<Selected, StoreError> {
        self.read(async move |tx| select::select(tx, &filter).await).await
    }

    async fn attempt_page(&self, id: &Id, after: Option<i64>) -> Result<AttemptPage, StoreError> {
        let id = id.clone();
        self.read(async move |tx| attempts::page(tx, &id, after).await).await
    }

    async fn history(&self, id: &Id) -> Result<Option<(Job, AttemptPage)>, StoreError> {
        let id = id.clone();
        let workers = self.workers().clone();
        self.read(async move |tx| {
            let Some(job) = find::find(tx, &id).await? else { return Ok(None) };
            let job = StartNotes::of(&workers).show(job);
            let attempts = attempts::page(tx, &id, None).await?;
            Ok(Some((job, attempts)))
        })
        .await
    }

    async fn steps(&self, id: &Id) -> Result<Vec<StepRecord>, StoreError> {
        let id = id.clone();
        self.read(async move |tx| steps::of_job(tx, &id).await).await
    }

    async fn step_values(&self, id: &Id, names: Vec<String>) -> Result<Vec<StoredStep>, StoreError> {
        let id = id.clone();
        self.read(async move |tx| steps::values(tx, &id, &names).await).await
    }

    async fn waits(&self, id: &Id) -> Result<Waits, StoreError> {
        let id = id.clone();
        self.read(async move |tx| wait_state::of_job(tx, &id).await).await
    }

    async fn manual_changes(&self, id: &Id) -> Result<Vec<ManualChange>, StoreError> {
        let id = id.clone();
        self.read(async move |tx| changes::of_job(tx, &id).await).await
    }

    async fn relatives(&self, id: &Id) -> Result<Relatives, StoreError> {
        let id = id.clone();
        self.read(async move |tx| dependencies::relatives(tx, &id).await).await
    }

    async fn scheduled_by(&self, schedule: &ScheduleSpec, limit: usize) -> Result<Vec<JobLink>, StoreError> {
        let schedule = schedule.clone();
        self.read(async move |tx| origins::of_schedule(tx, &schedule, limit).await).await
    }

    async fn logs(&self, id: &Id, from: LogCursor) -> Result<LogPage, StoreError> {
        let id = id.clone();
        self.read(async move |tx| logs::page(tx, &id, from).await).await
    }

    async fn obstacle(&self, id: &Id) -> Result<Option<Obstacle>, StoreError> {
        let id = id.clone();
        self.read(async move |tx| obstacle::of_job(tx, &id).await).await
    }

    async fn wait_for_change(
        &self,
        since: ChangeCursor,
        poll: Duration,
        max_poll: Duration,
    ) -> Result<ChangeCursor, StoreError> {
        self.watch(since, poll, max_poll).await
    }
}
