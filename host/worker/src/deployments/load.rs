//! Chooses the version of a deployed type that has to run, and has it loaded.

use std::sync::Arc;
use std::time::{Duration, Instant};

use jobq_queue::{AfterTrip, Deployment, JobType, StoreError, TrialRules, VersionState};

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
    let deployments = pool.store.deployments(job_type.clone()).await?;
    let basis = Basis::new(deployments.iter().map(|deployment| &deployment.version), job_types);
    if let Some(before) = before
        && before.basis.is_same(&basis)
        && before.found_at.elapsed() < RETRY_AFTER
    {
        return Ok(Active::Unusable(before));
    }

    let unusable = |state, reason| {
        Ok(Active::Unusable(Obstacle { state, reason, basis: basis.clone(), found_at: Instant::now() }))
    };
    let Some(newest) = deployments.first() else {
        return unusable("missing", "it is not deployed".to_owned());
    };
    let Some(chosen) = choose(&deployments, || loader.trial_rules(newest)) else {
        let number = newest.version.number;
        return unusable("refused", format!("version {number} is quarantined; deploy or restore another version"));
    };
    let loaded = match loader.load(chosen).await {
        Ok(loaded) => loaded,
        Err(LoadFailure::Unusable(reason)) => return unusable("broken", reason),
        Err(LoadFailure::Store(error)) => return Err(error),
    };

    // The limits must be in the queue before the first claim, which could otherwise exceed them.
    pool.store.set_limits(vec![(job_type.clone(), loaded.options.queue_limits)]).await?;
    Ok(Active::Serving(Arc::new(Serving::new(&chosen.version, loaded, basis))))
}

/// Returns the version to run. `deployments` are newest first, and `rules` returns those for the trial of the newest.
fn choose(deployments: &[Deployment], rules: impl FnOnce() -> Option<TrialRules>) -> Option<&Deployment> {
    let is_usable = |deployment: &&Deployment| deployment.version.state != VersionState::Quarantined;
    let newest = deployments.first()?;
    if is_usable(&newest) {
        return Some(newest);
    }
    match rules() {
        None => Some(newest),
        Some(rules) if rules.then == AfterTrip::Pause => None,
        Some(_) => deployments.iter().find(is_usable),
    }
}
