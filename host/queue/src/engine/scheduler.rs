//! [`Scheduler`] for both databases.

use async_trait::async_trait;

use super::backend::{BatchOrder, Engine};
use crate::ops::fleet::schedules;
use crate::{ScheduleChanges, ScheduleSpec, Scheduler, Schedules, StoreError, Tick, Ticked};

#[async_trait]
impl<E: Engine> Scheduler for E {
    async fn schedules(&self) -> Result<Schedules, StoreError> {
        self.read(schedules::all).await
    }

    async fn set_schedules(&self, specs: Vec<ScheduleSpec>, keep: Vec<String>) -> Result<ScheduleChanges, StoreError> {
        let stored = self.schedules().await?.all;
        if ScheduleChanges::between(&stored, &specs, &keep).is_empty() {
            return Ok(ScheduleChanges::default());
        }
        self.write(BatchOrder::First, async move |tx| schedules::set(tx, &specs, &keep).await).await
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
