//! What the scheduler loop and the schedule commands call.

use async_trait::async_trait;

use crate::{ScheduleChanges, ScheduleSpec, Schedules, StoreError, Tick, Ticked};

/// Stores schedules and enqueues their occurrences.
#[async_trait]
pub trait Scheduler: Send + Sync + 'static {
    /// Every schedule, and the time by the clock of the store.
    async fn schedules(&self) -> Result<Schedules, StoreError>;

    /// Makes the schedules of the settings exactly `specs`: adds, changes and deletes them. Those that programs have added stay,
    /// unless `specs` has one of the same name. The next slot of a schedule is computed anew if its times have changed.
    async fn set_schedules(&self, specs: Vec<ScheduleSpec>) -> Result<ScheduleChanges, StoreError>;

    /// Moves a schedule to its next slot and adds the jobs of those that are due, in one transaction. Does nothing if the
    /// schedule has moved on, was changed or was paused since it was read, so that any number of daemons may try.
    async fn tick(&self, tick: Tick) -> Result<Ticked, StoreError>;

    /// Notes why a schedule enqueues nothing; the next [`tick`](Self::tick) clears it. Returns whether this error is new.
    async fn record_schedule_error(&self, name: &str, error: &str) -> Result<bool, StoreError>;

    /// Pauses a schedule until it is resumed. Returns whether there is one of this name.
    async fn pause_schedule(&self, name: &str) -> Result<bool, StoreError>;

    /// Ends a pause. Slots that have passed meanwhile are gone. Returns whether there is a schedule of this name.
    async fn resume_schedule(&self, name: &str) -> Result<bool, StoreError>;
}
