//! The operations that the scheduler loop and the schedule commands use.

use async_trait::async_trait;

use crate::{
    DueSchedules, NewSchedule, Schedule, ScheduleChanges, ScheduleRefusal, ScheduleSpec, Schedules, StoreError, Tick,
    Ticked, TypeSet, WriteContext,
};

/// Stores schedules and enqueues their occurrences.
#[async_trait]
pub trait Scheduler: Send + Sync + 'static {
    /// Returns all schedules and the store's current time.
    async fn schedules(&self) -> Result<Schedules, StoreError>;

    /// Returns only the schedules that need a [`tick`](Self::tick), and when the next one will.
    async fn due_schedules(&self) -> Result<DueSchedules, StoreError>;

    /// Adds or updates the configured schedules `specs`, and deletes those named in `remove` unless they are paused.
    ///
    /// Schedules added through SQL are kept unless `specs` has one with the same name. If a schedule's timing has
    /// changed, its next occurrence is recomputed.
    async fn set_schedules(&self, specs: Vec<ScheduleSpec>, remove: Vec<String>)
    -> Result<ScheduleChanges, StoreError>;

    /// Returns the schedule with this name.
    async fn schedule(&self, name: &str) -> Result<Option<Schedule>, StoreError>;

    /// Adds or replaces an application's schedule. Returns whether it is new. A paused schedule stays paused.
    async fn put_schedule(
        &self,
        context: &WriteContext,
        schedule: NewSchedule,
    ) -> Result<Result<bool, ScheduleRefusal>, StoreError>;

    /// Deletes an application's schedule if its job type is in `types`, or `types` is `None`. Returns whether it
    /// existed.
    async fn delete_schedule(
        &self,
        name: &str,
        types: Option<TypeSet>,
    ) -> Result<Result<bool, ScheduleRefusal>, StoreError>;

    /// Advances a schedule and enqueues its due occurrences, in one transaction.
    ///
    /// This is a no-op if the schedule was advanced, changed or paused since it was read, so daemons can safely race.
    async fn tick(&self, tick: Tick) -> Result<Ticked, StoreError>;

    /// Records why a schedule can't enqueue jobs, until the next [`tick`](Self::tick). Returns whether the error is
    /// new.
    async fn record_schedule_error(&self, name: &str, error: &str) -> Result<bool, StoreError>;

    /// Pauses a schedule until it is resumed. Returns whether the schedule exists.
    async fn pause_schedule(&self, name: &str) -> Result<bool, StoreError>;

    /// Resumes a schedule, skipping occurrences that passed during the pause. Returns whether the schedule exists.
    async fn resume_schedule(&self, name: &str) -> Result<bool, StoreError>;
}
