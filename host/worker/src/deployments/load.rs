//! Loads the newest version of a deployed type.

use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq_queue::{JobType, PluginState, StoreError, WriteContext};

use super::active::{Active, Obstacle};
use super::serving::{Basis, Serving};
use crate::state::PoolState;
use crate::{DeploymentLoader, LoadFailure};

/// How long a version that has failed to load isn't tried again, unless something changes.
const RETRY_AFTER: Duration = Duration::from_secs(30);

/// Loads a type. `before` is why its previous load failed, if it did.
pub(super) async fn load(
    pool: &PoolState,
    loader: &dyn DeploymentLoader,
    job_type: &JobType,
    before: Option<Obstacle>,
) -> Result<Active, StoreError> {
    // The options are read before the loader reads its own, so a reload in between leaves the result outdated.
    let job_types = pool.job_types.load_full();
    let tenant = job_types.resolve(job_type.as_str()).tenant();
    let deployments = pool.store.deployments(job_type.clone()).await?;
    let newest = deployments.first();
    let basis = Basis { newest: newest.map(|newest| newest.version.digest), job_types, tenant };
    if let Some(before) = before
        && before.basis.newest == basis.newest
        && before.basis.is_current(&basis.job_types, job_type)
        && before.found_at.elapsed() < RETRY_AFTER
    {
        return Ok(Active::Unusable(before));
    }

    let unusable = |state, reason| {
        Ok(Active::Unusable(Obstacle { state, reason, basis: basis.clone(), found_at: Instant::now() }))
    };
    let Some(newest) = newest else {
        return unusable(PluginState::Missing, "it is not deployed".to_owned());
    };
    if !newest.spec.has_code() {
        return match loader.external_options(newest) {
            Ok(_) => unusable(PluginState::External, "external workers run it".to_owned()),
            Err(reason) => unusable(PluginState::Broken, reason),
        };
    }
    let loaded = match loader.load(newest).await {
        Ok(loaded) => loaded,
        Err(LoadFailure::Unusable(reason)) => return unusable(PluginState::Broken, reason),
        Err(LoadFailure::Store(error)) => return Err(error),
    };

    // The limits must be in the queue before the first claim, which could otherwise exceed them.
    let tenants = basis.tenant.iter().map(|tenant| tenant.name.clone()).collect();
    let context = WriteContext::local().requiring(tenants);
    pool.store.set_limits(&context, vec![(job_type.clone(), loaded.options.queue_limits)]).await?;
    Ok(Active::Serving(Arc::new(Serving::new(&newest.version, loaded, basis))))
}
