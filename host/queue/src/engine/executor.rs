//! [`Executor`] for both databases.

use std::collections::HashMap;
use std::time::Duration;

use async_trait::async_trait;

use super::backend::{BatchOrder, Engine};
use crate::ops::lifecycle::{aliases, end_attempt, expire, heartbeat, lease_state, running, steps, stuck, waits};
use crate::ops::set_aside;
use crate::sql::Tx;
use crate::{
    AttemptFailure, AttemptWrite, Claim, Claims, CrashRecorder, Executor, ExternalAttempt, Id, JobRef, JobType, Lease,
    LeaseState, LongPoll, NewJob, Progress, Receipt, StaleLease, StepBegin, StepFail, StepFinish, StepWait, StepWrite,
    StoreError, StoredStep, WaitReply, WorkerName, WriteContext,
};

#[async_trait]
impl<E: Engine> Executor for E {
    async fn claim(&self, claim: Claim) -> Result<Claims, StoreError> {
        self.lease_jobs(claim).await
    }

    fn start_long_poll(&self, claim: LongPoll) {
        Engine::start_long_poll(self, claim);
    }

    fn started(&self, lease: &Lease) {
        self.workers().started(lease.worker.as_str(), (lease.job.seq(), lease.token));
    }

    fn ended(&self, lease: &Lease) {
        self.workers().ended(lease.worker.as_str(), (lease.job.seq(), lease.token));
    }

    fn crash_recorder(&self, worker: &WorkerName) -> Option<CrashRecorder> {
        self.workers().crash_recorder(worker.as_str())
    }

    async fn renew(&self, leases: Vec<Lease>) -> Result<Vec<StaleLease>, StoreError> {
        let renew = async move |tx: &dyn Tx, leases: &[Lease]| {
            let renew_some = async |leases: &[Lease]| heartbeat::renew(tx, leases).await;
            let stale = set_aside::each(tx, "renew its lease", leases, |lease| lease.job, renew_some).await?;
            Ok((stale, leases.len()))
        };
        let (stale, checked) =
            self.write_without_waiting(WriteContext::local(), leases.clone(), |lease| lease.job, renew).await?;
        if checked == leases.len() {
            return Ok(stale);
        }
        // The other jobs are locked, possibly by their next attempt. A read isn't blocked by that.
        self.stale(leases).await
    }

    async fn stale(&self, leases: Vec<Lease>) -> Result<Vec<StaleLease>, StoreError> {
        self.read(async move |tx| heartbeat::stale(tx, &leases).await).await
    }

    async fn lease_states(&self, leases: Vec<Lease>) -> Result<Vec<LeaseState>, StoreError> {
        self.read(async move |tx| lease_state::states(tx, &leases).await).await
    }

    async fn attempts_of_same_worker(&self, claim: WorkerName) -> Result<Vec<ExternalAttempt>, StoreError> {
        self.read(async move |tx| running::of_same_worker(tx, &claim).await).await
    }

    async fn save_progress(&self, context: &WriteContext, progress: Vec<Progress>) -> Result<(), StoreError> {
        let save = async |tx: &dyn Tx, progress: &[Progress]| heartbeat::save_progress(tx, progress).await;
        self.write_without_waiting(context, progress, |progress| progress.lease.job, save).await
    }

    async fn load_steps(&self, lease: Lease) -> Result<Option<Vec<StoredStep>>, StoreError> {
        self.read(async move |tx| steps::load(tx, &lease).await).await
    }

    async fn begin_step(&self, context: &WriteContext, step: StepBegin) -> Result<StepWrite, StoreError> {
        self.write_for(context, BatchOrder::Row(step.lease.job), async move |tx| steps::begin(tx, &step).await).await
    }

    async fn finish_step(&self, context: &WriteContext, step: StepFinish) -> Result<StepWrite, StoreError> {
        let order = if step.follow_ups.is_empty() { BatchOrder::Row(step.lease.job) } else { BatchOrder::First };
        self.write_for(context, order, async move |tx| steps::finish(tx, &step).await).await
    }

    async fn fail_step(&self, context: &WriteContext, step: StepFail) -> Result<StepWrite, StoreError> {
        self.write_for(context, BatchOrder::Row(step.lease.job), async move |tx| steps::fail(tx, &step).await).await
    }

    async fn store_patch(&self, context: &WriteContext, marker: StepBegin) -> Result<StepWrite, StoreError> {
        let order = BatchOrder::Row(marker.lease.job);
        self.write_for(context, order, async move |tx| steps::store_patch(tx, &marker).await).await
    }

    async fn aliases(&self, job: JobRef) -> Result<HashMap<Id, Id>, StoreError> {
        self.read(async move |tx| aliases::holders(tx, job).await).await
    }

    async fn wait(&self, context: &WriteContext, wait: StepWait) -> Result<WaitReply, StoreError> {
        self.write_for(context, BatchOrder::First, async move |tx| waits::wait(tx, &wait).await).await
    }

    async fn abort_suspended(&self, lease: Lease, error: String) -> Result<AttemptWrite, StoreError> {
        self.write(BatchOrder::First, async move |tx| waits::abort(tx, &lease, &error).await).await
    }

    async fn complete(
        &self,
        receipt: Receipt,
        result: String,
        follow_ups: Vec<NewJob>,
    ) -> Result<AttemptWrite, StoreError> {
        if follow_ups.is_empty() {
            return self.complete_plain(receipt, result).await;
        }
        self.write(BatchOrder::First, async move |tx| end_attempt::complete(tx, &receipt, &result, &follow_ups).await)
            .await
    }

    async fn complete_without_result(
        &self,
        receipt: Receipt,
        reason: String,
        follow_ups: Vec<NewJob>,
    ) -> Result<AttemptWrite, StoreError> {
        self.write(BatchOrder::First, async move |tx| end_attempt::withhold(tx, &receipt, &reason, &follow_ups).await)
            .await
    }

    async fn fail(
        &self,
        context: &WriteContext,
        receipt: Receipt,
        failure: AttemptFailure,
    ) -> Result<AttemptWrite, StoreError> {
        let order = BatchOrder::Row(receipt.lease.job);
        self.write_for(context, order, async move |tx| end_attempt::fail(tx, &receipt, &failure).await).await
    }

    async fn snooze(
        &self,
        context: &WriteContext,
        receipt: Receipt,
        delay: Duration,
    ) -> Result<AttemptWrite, StoreError> {
        let order = BatchOrder::Row(receipt.lease.job);
        self.write_for(context, order, async move |tx| end_attempt::snooze(tx, &receipt, delay).await).await
    }

    async fn continue_later(&self, context: &WriteContext, receipt: Receipt) -> Result<AttemptWrite, StoreError> {
        let order = BatchOrder::Row(receipt.lease.job);
        self.write_for(context, order, async move |tx| end_attempt::continue_later(tx, &receipt).await).await
    }

    async fn wake_stuck(&self, types: Vec<JobType>) -> Result<(), StoreError> {
        self.write(BatchOrder::First, async move |tx| stuck::wake(tx, &Vec::from_iter(&types)).await).await
    }

    async fn requeue(&self, receipt: Receipt) -> Result<AttemptWrite, StoreError> {
        let order = BatchOrder::Row(receipt.lease.job);
        self.write(order, async move |tx| end_attempt::requeue(tx, &receipt, None).await).await
    }

    async fn unclaim(&self, leases: Vec<Lease>) -> Result<(), StoreError> {
        self.write(BatchOrder::First, async move |tx| {
            let unclaim = async |leases: &[Lease]| end_attempt::unclaim(tx, leases).await.map(|()| Vec::<()>::new());
            set_aside::each(tx, "unclaim it", &leases, |lease| lease.job, unclaim).await.map(drop)
        })
        .await
    }

    async fn expire_claimed(&self, lease: Lease) -> Result<AttemptWrite, StoreError> {
        self.write(BatchOrder::Row(lease.job), async move |tx| expire::claimed(tx, &lease).await).await
    }
}
