//! [`Scheduler`] for both databases.

use async_trait::async_trait;

use super::backend::{BatchOrder, Engine};
use crate::ops::fleet::schedules;
use crate::{
    DueSchedules, NewSchedule, Schedule, ScheduleChanges, ScheduleRefusal, ScheduleSpec, Scheduler, Schedules,
    StoreError, Tick, Ticked, TypeSet, WriteContext,
};

#[async_trait]
impl<E: Engine> Scheduler for E {
    async fn schedules(&self) -> Result<Schedules, StoreError> {
        self.read(schedules::all).await
    }

    async fn due_schedules(&self) -> Result<DueSchedules, StoreError> {
        self.read(schedules::due).await
    }

    async fn set_schedules(
        &self,
        specs: Vec<ScheduleSpec>,
        remove: Vec<String>,
    ) -> Result<ScheduleChanges, StoreError> {
        let stored = self.schedules().await?.all;
        if ScheduleChanges::between(&stored, &specs, &remove).is_empty() {
            return Ok(ScheduleChanges::default());
        }
        self.write(BatchOrder::First, async move |tx| schedules::set(tx, &specs, &remove).await).await
    }

    async fn schedule(&self, name: &str) -> Result<Option<Schedule>, StoreError> {
        let name = name.to_owned();
        self.read(async move |tx| schedules::find(tx, &name).await).await
    }

    async fn put_schedule(
        &self,
        context: &WriteContext,
        schedule: NewSchedule,
    ) -> Result<Result<bool, ScheduleRefusal>, StoreError> {
        self.write_for(context, BatchOrder::First, async move |tx| schedules::put(tx, &schedule).await).await
    }

    async fn delete_schedule(
        &self,
        name: &str,
        types: Option<TypeSet>,
    ) -> Result<Result<bool, ScheduleRefusal>, StoreError> {
        let name = name.to_owned();
        self.write(BatchOrder::First, async move |tx| schedules::delete(tx, &name, types.as_ref()).await).await
    }

    async fn tick(&self, tick: Tick) -> Result<Ticked, StoreError> {
        let order = if tick.jobs.is_empty() { BatchOrder::First } else { BatchOrder::Enqueue };
        self.write(order, async move |tx| schedules::tick(tx, &tick).await).await
    }

    async fn record_schedule_error(&self, name: &str, error: &str) -> Result<bool, StoreError> {
        let name = name.to_owned();
        let error = error.to_owned();
        self.write(BatchOrder::First, async move |tx| schedules::record_error(tx, &name, &error).await).await
    }

    async fn pause_schedule(&self, name: &str) -> Result<bool, StoreError> {
        let name = name.to_owned();
        self.write(BatchOrder::First, async move |tx| schedules::set_paused(tx, &name, true).await).await
    }

    async fn resume_schedule(&self, name: &str) -> Result<bool, StoreError> {
        let name = name.to_owned();
        self.write(BatchOrder::First, async move |tx| schedules::set_paused(tx, &name, false).await).await
    }
}
