//! [`Monitor`] for both databases.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;

use super::backend::Engine;
use crate::liveness::started::StartNotes;
use crate::ops::dispatch::gates;
use crate::ops::query::{counts, usage, waiting};
use crate::ops::set_aside;
use crate::{
    Activities, Counts, Monitor, Outlook, Overview, Storage, StoreError, Timestamp, TypeOverview, TypePattern,
    TypeStates, Usage, WaitingTypes,
};

#[async_trait]
impl<E: Engine> Monitor for E {
    async fn counts(&self) -> Result<Counts, StoreError> {
        Ok(self.count_jobs(false).await?.counts)
    }

    async fn overview(&self) -> Result<Overview, StoreError> {
        self.count_jobs(true).await
    }

    async fn backlog(&self) -> Result<Vec<TypeOverview>, StoreError> {
        let workers = self.workers().clone();
        self.read(async move |tx| counts::backlog(tx, Some(&StartNotes::of(&workers))).await).await
    }

    async fn types(&self) -> Result<TypeStates, StoreError> {
        self.read(gates::states).await
    }

    async fn activity(&self, last: Duration) -> Result<Activities, StoreError> {
        self.read_activity(last).await
    }

    async fn usage(&self, day: Timestamp, pattern: TypePattern) -> Result<Vec<Usage>, StoreError> {
        self.read(async move |tx| usage::on_day(tx, day, &pattern).await).await
    }

    async fn waiting_types(&self) -> Result<WaitingTypes, StoreError> {
        self.read(waiting::types).await
    }

    async fn count_waiting(&self, pattern: TypePattern, limit: u64) -> Result<u64, StoreError> {
        self.read(async move |tx| waiting::count(tx, &pattern, limit).await).await
    }

    async fn types_with_waiting_jobs(&self, pattern: TypePattern) -> Result<BTreeSet<String>, StoreError> {
        self.read(async move |tx| waiting::names(tx, &pattern).await).await
    }

    async fn outlook(&self) -> Result<Outlook, StoreError> {
        self.read(counts::outlook).await
    }

    async fn due_within(&self, within: Duration) -> Result<u64, StoreError> {
        self.read(async move |tx| counts::due_within(tx, within).await).await
    }

    async fn health(&self) -> Result<Option<String>, StoreError> {
        self.check_health().await
    }

    async fn storage(&self) -> Result<Storage, StoreError> {
        let set_aside = self.read(set_aside::count).await?;
        let storage = self.measure_storage().await?;
        Ok(Storage { set_aside, ..storage })
    }
}
