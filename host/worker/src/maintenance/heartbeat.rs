//! Renews the leases of this pool, stores the logs and progress of running attempts, and stops cancelled guests. It
//! also calls the reaper to rescue the jobs of other daemons.

use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq_queue::{Lease, Outlook, Progress, StaleLease, StoreError, WriteContext};
use tokio::sync::watch;

use super::reaper;
use super::repeated_error::RepeatedError;
use crate::WorkerOptions;
use crate::attempt::log::log_line;
use crate::external::attempts;
use crate::machine::clock_jump::Jump;
use crate::machine::heartbeat::{Beat, Heartbeat};
use crate::state::PoolState;

/// How long a handler may continue after its job was cancelled.
const GRACE_AFTER_CANCEL: Duration = Duration::from_secs(5);

/// Rescues the jobs of dead daemons once, and then runs heartbeats until the task is cancelled.
pub(crate) async fn run(pool: Arc<PoolState>, options: watch::Receiver<Arc<WorkerOptions>>) {
    let mut machine = Heartbeat::new(options.borrow().lease, pool.store.now().into(), Instant::now());
    let at_start = options.borrow().clone();
    reaper::adopt(&pool, at_start).await;
    // `reap` logs any error itself, and the loop below tries again.
    _ = reaper::reap(&pool, None).await;
    pool.lifecycle.set_recovered();
    attempts::renew_all(&pool).await;
    let mut progress_errors = RepeatedError::default();
    loop {
        if machine.should_search(Instant::now()) {
            search(&pool, &mut machine).await;
        }
        wait(&pool, &mut machine).await;
        let configured = options.borrow().lease;
        let lease = pool.leases().shortest_length(configured);
        machine.set_lease(lease);
        store_progress(&pool, &mut progress_errors).await;
        let asked = Instant::now();
        let beat = machine.beat(pool.store.now().into(), asked);
        report(&pool, beat, lease).await;

        let leases = pool.leases().all();
        match check(&pool, &leases, beat.renew).await {
            Ok(stale) => {
                for stale in &stale {
                    stop_guest(&pool, stale);
                }
                if beat.renew {
                    machine.renewed(asked);
                    pool.leases().renewed(&leases, asked);
                }
            }
            Err(error) => {
                machine.failed(Instant::now());
                pool.health.store_failed("check on running attempts", &error);
            }
        }
        // A jump can make an external worker's lease look expired, and its next renewal may come only after this daemon
        // has stopped postponing rescues.
        if beat.jump.is_some() {
            attempts::renew_all(&pool).await;
        }
    }
}

/// Enforces start deadlines and the timeouts of external workers, and rescues the jobs of lost daemons. Then tells
/// `machine` whether the queue is idle.
async fn search(pool: &Arc<PoolState>, machine: &mut Heartbeat) {
    let outlook = outlook(pool).await;
    let may_rescue_expired = || machine.may_rescue_expired(pool.store.now().into(), Instant::now());
    let mut has_failed = false;
    // `may_rescue_expired` is false for a while after a clock jump or a stall. Either can make every job look late, so
    // deadlines aren't enforced during that time.
    if may_rescue_expired() {
        pool.wakeups.wake_deadlines();
        if outlook != Outlook::Idle {
            has_failed = end_late(pool).await.is_err();
        }
    }

    // Call `may_rescue_expired` again, because the calls above may have waited for a locked store. Other daemons
    // couldn't renew their leases during that time.
    let began = Instant::now();
    let searches_leases = outlook == Outlook::Running && may_rescue_expired() && machine.is_lease_search_due(began);
    let expired_by = if searches_leases { Some(pool.store.now()) } else { None };
    if reaper::reap(pool, expired_by).await.is_err() || has_failed {
        return machine.failed(Instant::now());
    }
    if searches_leases {
        machine.searched_leases(began.elapsed(), Instant::now());
    }
    machine.set_outlook(outlook, Instant::now());
}

/// Cancels the jobs that have missed their start deadline, and ends the attempts of external workers that have timed
/// out.
async fn end_late(pool: &Arc<PoolState>) -> Result<(), StoreError> {
    reaper::expire(pool, || pool.shared.start_within()).await?;
    let timed_out = attempts::time_out(pool).await;
    timed_out.inspect_err(|error| pool.health.store_failed("check the timeouts of external workers", error))
}

/// Returns whether any daemon has a running job, or any job may have a deadline that must be watched. If the store
/// fails, this assumes that a job is running.
async fn outlook(pool: &PoolState) -> Outlook {
    if !pool.leases().all().is_empty() {
        return Outlook::Running;
    }
    let has_deadlines = !pool.shared.start_within().is_empty() || pool.deployed.has_deadlines();
    let of_types = if has_deadlines { Outlook::Deadlines } else { Outlook::Idle };
    pool.store.outlook().await.map_or(Outlook::Running, |of_jobs| of_jobs.max(of_types))
}

/// Waits until the next heartbeat is due. The pause is long while no job runs, but a write to the queue cuts it short.
async fn wait(pool: &PoolState, machine: &mut Heartbeat) {
    let pause = tokio::time::sleep(machine.pause());
    if !machine.is_idle() {
        return pause.await;
    }
    tokio::select! {
        () = pause => {}
        () = pool.wakeups.heartbeat_woken() => {
            machine.queue_changed();
            tokio::time::sleep(machine.busy_pause()).await;
        }
    }
}

/// Logs a clock jump or a stall. After a jump, it also wakes the dispatcher, because different jobs may be due.
async fn report(pool: &PoolState, beat: Beat, lease: Duration) {
    if beat.jump.is_some() {
        pool.wakeups.wake_dispatcher();
    }
    match beat.jump {
        Some(Jump::Ahead(by)) => {
            tracing::warn!(
                "the system clock jumped forward by {by:.0?}: lease expiry and retention are suspended for {lease:?}"
            );
        }
        Some(Jump::Back(by)) => {
            let jobs = pool.store.due_within(by).await.map_or("jobs".to_owned(), |count| format!("{count} jobs"));
            tracing::warn!(
                "the system clock jumped back by {by:.0?}: {jobs} that were due within that time will start that much \
                 later"
            );
        }
        None if beat.postpones_rescue => {
            tracing::warn!("this process or its database was blocked: lease expiry is suspended for {lease:?}");
        }
        None => {}
    }
}

/// Returns the leases that are no longer valid. If `renew` is set, the valid leases are extended.
async fn check(pool: &PoolState, leases: &[Lease], renew: bool) -> Result<Vec<StaleLease>, StoreError> {
    if leases.is_empty() {
        return Ok(Vec::new());
    }
    if renew { pool.store.renew(leases.to_vec()).await } else { pool.store.stale(leases.to_vec()).await }
}

/// Stops the guest of a stale lease. If the job was cancelled, the guest is told so and gets a grace period first.
fn stop_guest(pool: &PoolState, stale: &StaleLease) {
    let Some(handle) = pool.leases().lost(&stale.lease) else { return };
    if !stale.cancelled {
        handle.stop();
    } else if handle.cancel(Instant::now() + GRACE_AFTER_CANCEL) {
        tokio::spawn(async move {
            tokio::time::sleep(GRACE_AFTER_CANCEL).await;
            handle.stop();
        });
    }
}

/// Stores the logs and progress that running attempts have produced since the last heartbeat. If the write fails, the
/// output is kept for the next heartbeat. The `max_log` setting limits how much can build up.
async fn store_progress(pool: &PoolState, errors: &mut RepeatedError) {
    let running: Vec<_> = pool.leases().running().map(|(lease, handle)| (lease.clone(), handle.clone())).collect();
    let mut batch = Vec::new();
    let mut taken = Vec::new();
    for (lease, handle) in &running {
        let storing = handle.lock_storing().await;
        let lines = handle.take_lines();
        let progress = handle.take_progress();
        if !lines.is_empty() || progress.is_some() {
            let copies = lines.iter().cloned().map(log_line).collect();
            batch.push(Progress { lease: lease.clone(), lines: copies, progress: progress.clone() });
            taken.push((handle, lines, progress, storing));
        }
    }
    if batch.is_empty() {
        return;
    }

    match pool.store.save_progress(WriteContext::local(), batch).await {
        Ok(()) => errors.succeeded(),
        Err(error) => {
            for (handle, lines, progress, _storing) in taken {
                handle.put_back(lines, progress);
            }
            errors.failed(pool, "store the log lines of running attempts", &error);
        }
    }
}
