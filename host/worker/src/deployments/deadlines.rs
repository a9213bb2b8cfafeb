//! Cancels the jobs of deployed types that have missed their type's start deadline, even if nobody claims them.
//!
//! Each version has its own `start_within`, so it isn't among the settings that daemons share. It is read from the
//! newest version of each type that has due jobs. There may be thousands of such types, so this runs in its own task,
//! where it can't delay lease renewals. The heartbeat triggers each round, because it knows whether the clock can be
//! trusted.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq_queue::{JobType, StoreError, Timestamp};

use super::serving::Basis;
use crate::maintenance::reaper;
use crate::state::PoolState;
use crate::{DeploymentLoader, HandlerSource};

/// The pause after a round is this many times as long as the round took, up to [`MAX_PAUSE`].
const PAUSE_FACTOR: u32 = 10;

/// The longest pause, so that a round which waited for the database doesn't put off the next one for minutes.
const MAX_PAUSE: Duration = Duration::from_secs(30);

/// The deployed types that had due jobs at one time.
struct DueTypes {
    /// The time by the store's clock before their versions were read.
    read_at: Timestamp,
    /// Each type's `start_within`, and what it was derived from.
    types: BTreeMap<JobType, (Option<Duration>, Basis)>,
}

/// Runs a round whenever the heartbeat asks, until the task is cancelled.
///
/// A round first cancels jobs by the deadlines that the previous round has read, and then reads them again. In the
/// other order, the clock could jump between the heartbeat's check and the cancellation.
pub(crate) async fn run(pool: Arc<PoolState>) {
    let Some(loader) = pool.handlers.deployment_loader() else { return };
    let mut due = DueTypes { read_at: pool.store.now(), types: BTreeMap::new() };
    loop {
        pool.wakeups.deadlines_woken().await;
        let began = Instant::now();
        let had_deadlines = due.has_deadlines();
        if had_deadlines {
            // `expire` logs any error itself, and the next round tries again.
            _ = reaper::expire(&pool, || due.start_within(pool.store.now())).await;
        }
        match due.read_again(&pool, &*loader).await {
            Ok(current) => due = current,
            Err(error) => pool.health.store_failed("read the start deadlines of deployments", &error),
        }
        pool.deployed.set_has_deadlines(due.has_deadlines());
        tokio::time::sleep((began.elapsed() * PAUSE_FACTOR).min(MAX_PAUSE)).await;

        // Jobs become overdue without a write, so the heartbeat must stop treating the queue as idle.
        if due.has_deadlines() && !had_deadlines {
            pool.wakeups.wake_heartbeat();
        }
    }
}

impl DueTypes {
    fn has_deadlines(&self) -> bool {
        self.types.values().any(|(within, _)| within.is_some())
    }

    /// Returns the deadlines that select the jobs which were already overdue at `read_at`. A later version may have
    /// given the other jobs more time.
    fn start_within(&self, now: Timestamp) -> BTreeMap<JobType, Duration> {
        let age = now.since(self.read_at);
        self.types.iter().filter_map(|(job_type, (within, _))| Some((job_type.clone(), (*within)? + age))).collect()
    }

    /// Finds the types that are due now. Settings are parsed only for those that have changed.
    async fn read_again(&self, pool: &PoolState, loader: &dyn DeploymentLoader) -> Result<Self, StoreError> {
        let mut due = Self { read_at: pool.store.now(), types: BTreeMap::new() };
        let job_types = pool.job_types.load_full();
        if !job_types.has_ceilings() {
            return Ok(due);
        }
        for job_type in pool.store.waiting_types().await?.due {
            let resolved = job_types.resolve(job_type.as_str());
            // Another daemon may have a file or a table that overrides the deployment.
            if resolved.handler(&*pool.handlers) != HandlerSource::Deployment || pool.shared.is_overridden(&job_type) {
                continue;
            }
            let tenant = resolved.tenant();
            let versions = pool.store.deployed_versions(job_type.clone()).await?;
            let newest = versions.first().map(|newest| newest.digest);
            if let Some((within, basis)) = self.types.get(&job_type)
                && basis.newest == newest
                && basis.is_current(&job_types, &job_type)
            {
                due.types.insert(job_type, (*within, basis.clone()));
            } else if let Some(deployment) = pool.store.deployments(job_type.clone()).await?.first() {
                let basis = Basis { newest: Some(deployment.version.digest), job_types: job_types.clone(), tenant };
                due.types.insert(job_type, (loader.start_within(deployment), basis));
            }
        }
        Ok(due)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deadline_applies_only_to_jobs_that_were_overdue_when_it_was_read() {
        let minute = Duration::from_mins(1);
        let job_type = JobType::parse("acme.a").unwrap();
        let basis = Basis { newest: None, job_types: Arc::default(), tenant: None };
        let due = DueTypes { read_at: Timestamp::now(), types: [(job_type.clone(), (Some(minute), basis))].into() };
        let later = due.read_at.after(60 * minute);
        assert_eq!(later.before(due.start_within(later)[&job_type]), due.read_at.before(minute));
    }
}
