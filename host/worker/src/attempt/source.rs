//! Where an attempt takes its handler and its options from.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use jobq_queue::JobType;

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
                Some(Resolved { handler, job_types: pool.job_types.load_full() })
            }
            Self::Deployed(serving) => {
                drop(starting);
                if !confirm(&serving, pool).await {
                    return None;
                }
                Some(Resolved { handler: serving.handler.clone(), job_types: serving.job_types.clone() })
            }
        }
    }
}

/// Returns whether an attempt may start on a deployed version. If not, requests a reload of its type.
async fn confirm(serving: &Arc<Serving>, pool: &PoolState) -> bool {
    let is_newest = serving.is_newest(&*pool.store, pool.deployed.last_claim()).await.unwrap_or_else(|error| {
        pool.health.store_failed("check which version of a deployment to run", &error);
        false
    });
    if !is_newest || !serving.basis.is_current(&pool.job_types.load(), &serving.job_type) {
        pool.deployed.outdate_version(serving);
        return false;
    }
    serving.attempts.fetch_add(1, Ordering::Relaxed);
    true
}
