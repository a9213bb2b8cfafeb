//! Where an attempt takes its handler and its options from.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use jobq_queue::{Digest, JobType, VersionState};

use crate::deployments::serving::Serving;
use crate::state::PoolState;
use crate::{Handler, JobTypes};

/// What served a job's type when the job got its slot.
pub(crate) enum Source {
    /// One of the pool's [`Handlers`](crate::Handlers).
    Local(Arc<dyn Handler>),
    Deployed(Arc<Serving>),
}

/// The handler of an attempt, and the options that belong to it.
pub(super) struct Resolved {
    pub(super) handler: Arc<dyn Handler>,
    pub(super) job_types: Arc<JobTypes>,
    /// The state of a deployed version's trial.
    deployed_state: Option<VersionState>,
}

impl Source {
    /// Returns what serves `job_type` now.
    pub(crate) fn of(pool: &PoolState, job_type: &JobType) -> Option<Self> {
        match pool.handlers.current(job_type.as_str()) {
            Some(handler) => Some(Self::Local(handler)),
            None => pool.deployed.serving(job_type.as_str()).map(Self::Deployed),
        }
    }

    /// Returns what to run. A local handler that has been replaced gives way to its replacement. For a deployed version
    /// that has been replaced, this returns `None`, because the new one has yet to be loaded.
    pub(super) async fn resolve(self, pool: &PoolState, job_type: &JobType) -> Option<Resolved> {
        let starting = pool.reloads.begin_start().await;
        match self {
            Self::Local(handler) => {
                let handler = pool.handlers.current(job_type.as_str()).unwrap_or(handler);
                Some(Resolved { handler, job_types: pool.job_types.load_full(), deployed_state: None })
            }
            Self::Deployed(serving) => {
                drop(starting);
                let deployed_state = Some(confirm(&serving, pool).await?);
                Some(Resolved {
                    handler: serving.handler.clone(),
                    job_types: serving.job_types.clone(),
                    deployed_state,
                })
            }
        }
    }
}

/// Returns the state of a version's trial if an attempt may start on it. Otherwise, has its type loaded again.
async fn confirm(serving: &Arc<Serving>, pool: &PoolState) -> Option<VersionState> {
    let state = serving.state(&*pool.store, pool.deployed.last_claim()).await.unwrap_or_else(|error| {
        pool.health.store_failed("check which version of a deployment to run", &error);
        None
    });
    if state.is_none() || !Arc::ptr_eq(&serving.basis.job_types, &pool.job_types.load()) {
        pool.deployed.outdate_version(serving);
        return None;
    }
    serving.attempts.fetch_add(1, Ordering::Relaxed);
    state
}

impl Resolved {
    /// Returns the handler's digest if it has yet to pass its trial.
    pub(super) fn on_trial(&self, pool: &PoolState, job_type: &JobType) -> Option<Digest> {
        let digest = self.handler.digest()?;
        let is_on_trial = match self.deployed_state {
            Some(state) => state != VersionState::Good,
            None => pool.counted_versions.contains(job_type, digest),
        };
        if is_on_trial { Some(digest) } else { None }
    }
}
