//! [`Maintenance`] for both databases.
//!
//! Daemons call `rescue` and `expire` on a timer, and there is usually nothing to do. These calls therefore check with
//! a read before they start a write transaction.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use tokio::task::spawn_blocking;

use super::backend::{BatchOrder, Engine};
use crate::ops::dispatch::types;
use crate::ops::fleet::{daemons, incidents};
use crate::ops::lifecycle::adoption;
use crate::ops::lifecycle::expire;
use crate::ops::lifecycle::requests;
use crate::ops::lifecycle::rescue::{self, Evidence};
use crate::ops::lifecycle::running;
use crate::ops::retention::{lifetimes, old};
use crate::ops::set_aside;
use crate::sql::Tx;
use crate::{
    Expired, HookAdvance, JobType, Lifetime, Maintenance, PendingHookEvents, Pruned, Rescued, RetentionByType, RulesOf,
    RunningAttempt, Selected, StoreError, Timestamp, TypeLimits, TypeOverview, TypePattern, WriteContext,
};

#[async_trait]
impl<E: Engine> Maintenance for E {
    async fn rescue(&self, expired_by: Option<Timestamp>, limit: usize) -> Result<Vec<Rescued>, StoreError> {
        let workers = self.workers().clone();
        let stopped = Arc::new(spawn_blocking(move || workers.stopped()).await.unwrap_or_default());

        let workers = self.workers().clone();
        let locked = stopped.clone();
        let evidence = self.read(async move |tx| Evidence::gather(tx, &workers, &locked, expired_by).await);
        let Some(evidence) = evidence.await? else { return Ok(Vec::new()) };

        let rescue = self
            .write(BatchOrder::to_change(limit), async move |tx| rescue::rescue(tx, &evidence, limit).await)
            .await?;
        for worker in stopped.iter() {
            if rescue.finished.contains(worker.name()) {
                worker.remove_file();
            }
        }
        Ok(rescue.rescued)
    }

    async fn running_attempts(&self) -> Result<Vec<RunningAttempt>, StoreError> {
        self.read(running::all).await
    }

    async fn adopt_attempts(&self, lease: Duration, rules_of: RulesOf) -> Result<(), StoreError> {
        if self.read(adoption::without_rules).await?.is_empty() {
            return Ok(());
        }
        self.write(BatchOrder::First, async move |tx| adoption::adopt(tx, lease, &rules_of).await).await
    }

    async fn expire(
        &self,
        start_within: BTreeMap<JobType, Duration>,
        limit: usize,
    ) -> Result<Vec<Expired>, StoreError> {
        let deadlines = start_within.clone();
        let is_due = async move |tx: &dyn Tx| {
            let has_overdue = !expire::overdue(tx, &deadlines, 1).await?.is_empty();
            Ok(has_overdue || set_aside::is_due(tx).await?)
        };
        if !self.read(is_due).await? {
            return Ok(Vec::new());
        }

        let expire = async move |tx: &dyn Tx| {
            set_aside::release(tx).await?;
            expire::expire(tx, &start_within, limit).await
        };
        self.write(BatchOrder::First, expire).await
    }

    async fn prune(&self, retention: RetentionByType, limit: usize) -> Result<Pruned, StoreError> {
        let mut pruned = self.delete_old_jobs(retention, limit).await?;
        if self.read(requests::has_old).await? {
            pruned.more |= self.write(BatchOrder::First, async move |tx| requests::delete_old(tx, limit).await).await?;
        }
        Ok(pruned)
    }

    async fn prunable(&self, retention: RetentionByType) -> Result<Selected, StoreError> {
        self.read(async move |tx| old::prunable(tx, &retention).await).await
    }

    async fn set_limits(&self, context: &WriteContext, limits: Vec<(JobType, TypeLimits)>) -> Result<(), StoreError> {
        let wanted = limits.clone();
        if self.read(async move |tx| types::has_limits(tx, &wanted).await).await? {
            return Ok(());
        }
        let write = async move |tx: &dyn Tx| {
            types::set_limits(tx, &limits).await?;
            daemons::revise_shared_settings(tx).await
        };
        self.write_for(context, BatchOrder::First, write).await
    }

    async fn lifetimes(&self) -> Result<BTreeMap<TypePattern, Lifetime>, StoreError> {
        self.read(lifetimes::all).await
    }

    async fn set_lifetimes(&self, new: BTreeMap<TypePattern, Lifetime>) -> Result<(), StoreError> {
        self.write(BatchOrder::First, async move |tx| lifetimes::set(tx, &new).await).await
    }

    async fn forget_lifetime(&self, types: TypePattern) -> Result<(), StoreError> {
        self.write(BatchOrder::First, async move |tx| lifetimes::forget(tx, &types).await).await
    }

    async fn index_tags(&self, tags: Vec<String>) -> Result<(), StoreError> {
        self.set_tag_indexes(tags).await
    }

    async fn record_backlog(&self, backlog: Vec<TypeOverview>) -> Result<(), StoreError> {
        self.write_unnoticed(async move |tx: &dyn Tx| {
            tx.tally().record_backlog(&backlog, tx.now());
            Ok(())
        })
        .await
    }

    async fn pending_hook_events(&self, hook: &str) -> Result<PendingHookEvents, StoreError> {
        let hook = hook.to_owned();
        self.read(async move |tx| incidents::pending_events(tx, &hook).await).await
    }

    async fn advance_hook(&self, advance: HookAdvance) -> Result<bool, StoreError> {
        self.write(BatchOrder::Enqueue, async move |tx| incidents::advance_hook(tx, &advance).await).await
    }
}
