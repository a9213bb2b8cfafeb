//! Writes this daemon's schedules, limits and lifetimes to the queue, where they apply to all daemons.
//! [`Member::plan`] decides which.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jobq_queue::{
    JobType, Lifetime, Retention, RetentionByType, ScheduleChanges, SettingsProblem, StoreError, TypePattern,
    WriteContext,
};

use super::repeated_error::RepeatedError;
use crate::machine::shared_settings::{Announced, Member, Plan, Stored, served_types};
use crate::retry::retry_transient;
use crate::state::PoolState;
use crate::state::shared_settings::Written;
use crate::{HandlerSource, WorkerOptions};

/// How often a daemon that is overruled checks whether the other daemon has died, which nothing announces.
const OVERRULED_INTERVAL: Duration = Duration::from_secs(10);

/// Compares the settings with the queue's whenever either changes or a daemon stops, until the task is cancelled.
pub(crate) async fn run(pool: Arc<PoolState>) {
    let mut announcements = pool.shared.announced.subscribe();
    let mut revisions = pool.shared.revision.subscribe();
    let mut previous: Option<Announced> = None;
    let mut default_retention = Retention::default();
    let mut logged = BTreeSet::new();
    loop {
        let mut is_overruled = false;
        revisions.mark_unchanged();
        let announced = announcements.borrow_and_update().clone();
        if let Some(announced) = announced {
            let mut errors = RepeatedError::default();
            let report = |error: &StoreError| errors.failed(&pool, "write schedules and limits to the queue", error);
            let result =
                retry_transient(|| reconcile(&pool, &announced, previous.as_ref(), default_retention), report).await;
            let Ok((plan, lifetimes)) = result else { return pool.health.give_up() };

            for warning in plan.warnings.difference(&logged) {
                tracing::warn!("{warning}");
            }
            logged = plan.warnings;
            is_overruled = plan.is_overruled;
            default_retention = plan.default_retention;
            previous = Some(announced.clone());
            pool.shared.written.send_replace(Some(written(announced, plan.problems, default_retention, &lifetimes)));
            pool.wakeups.wake_heartbeat();
        }

        tokio::select! {
            _ = announcements.changed() => {}
            _ = revisions.changed() => {}
            () = tokio::time::sleep(OVERRULED_INTERVAL), if is_overruled => {}
        }
    }
}

/// Writes what this daemon decides. Returns what that was, and the lifetimes that are now stored.
async fn reconcile(
    pool: &PoolState,
    announced: &Announced,
    previous: Option<&Announced>,
    default_retention: Retention,
) -> Result<(Plan, BTreeMap<TypePattern, Lifetime>), StoreError> {
    // The daemons are read last. Whoever has written the stored settings has announced itself before, and is included.
    let lifetimes = pool.store.lifetimes().await?;
    let stored = Stored {
        schedules: pool.store.schedules().await?.all,
        types: pool.store.types().await?,
        deployed: deployed_types(pool, &announced.options, &lifetimes).await?,
        lifetimes,
        default_retention,
    };
    let mut others = pool.store.daemons().await?;
    others.retain(|daemon| daemon.worker != pool.worker.as_str() && daemon.is_running(pool.store.now()));
    let plan = Member { own: announced, previous, others: &others }.plan(&stored);

    match write(pool, &plan).await {
        // Only a constraint or a trigger of the application does this, and it mustn't stop the jobs.
        Err(error @ StoreError::Refused(_)) => tracing::error!("cannot write schedules and limits: {error}"),
        written => written?,
    }
    let mut lifetimes = stored.lifetimes;
    lifetimes.extend(plan.lifetimes.clone());
    for types in &plan.removed_lifetimes {
        lifetimes.remove(types);
    }
    Ok((plan, lifetimes))
}

/// Returns the types that have the lifetime of a file or a table, but that this daemon serves from a deployment.
async fn deployed_types(
    pool: &PoolState,
    options: &WorkerOptions,
    lifetimes: &BTreeMap<TypePattern, Lifetime>,
) -> Result<Vec<JobType>, StoreError> {
    let mut deployed = Vec::new();
    for job_type in overridden_types(lifetimes) {
        let name = job_type.as_str();
        if options.job_types.resolve(name).handler(&*pool.handlers) != HandlerSource::Deployment {
            continue;
        }
        let deployments = pool.store.deployments(job_type.clone()).await?;
        let Some(newest) = deployments.first() else { continue };
        // `worker.types` doesn't apply to external types.
        if !newest.spec.has_code() || options.types.includes(name) {
            deployed.push(job_type);
        }
    }
    Ok(deployed)
}

/// Returns the types that have the lifetime of a file or a table.
fn overridden_types(lifetimes: &BTreeMap<TypePattern, Lifetime>) -> impl Iterator<Item = JobType> {
    let overrides = lifetimes.iter().filter(|(_, lifetime)| !lifetime.is_deployed);
    overrides.filter_map(|(types, _)| JobType::parse(types.as_str()).ok())
}

async fn write(pool: &PoolState, plan: &Plan) -> Result<(), StoreError> {
    if !plan.limits.is_empty() {
        pool.store.set_limits(WriteContext::local(), plan.limits.clone()).await?;
    }
    for (job_type, limits) in &plan.limits {
        tracing::info!("`{job_type}` has new limits on this queue: {limits}");
    }
    if !plan.lifetimes.is_empty() || plan.is_retention_new {
        pool.store.set_lifetimes(plan.lifetimes.clone()).await?;
    }
    for types in &plan.removed_lifetimes {
        pool.store.forget_lifetime(types.clone()).await?;
    }
    if !plan.schedules.is_empty() || !plan.removed_schedules.is_empty() {
        log_changes(&pool.store.set_schedules(plan.schedules.clone(), plan.removed_schedules.clone()).await?);
    }
    Ok(())
}

/// Applies the stored `lifetimes` to their types, and `default` to the types that no daemon has ever served.
fn written(
    announced: Announced,
    problems: Vec<SettingsProblem>,
    default: Retention,
    lifetimes: &BTreeMap<TypePattern, Lifetime>,
) -> Written {
    let Announced { options, limits, report } = announced;
    let served = served_types(&report).map(str::to_owned).collect();
    let mut start_within = BTreeMap::new();
    for (job_type, type_options) in options.job_types.tables() {
        let name = job_type.as_str();
        // If its pattern has a lifetime, another daemon may serve the type from a deployment.
        let is_left_to_others = !type_options.is_external
            && !options.types.includes(name)
            && TypePattern::longest_in(lifetimes, name).is_some();
        if let Some(within) = type_options.start_within
            && !is_left_to_others
        {
            start_within.insert(job_type.clone(), within);
        }
    }
    for (types, lifetime) in lifetimes {
        let Ok(job_type) = JobType::parse(types.as_str()) else { continue };
        match lifetime.start_within {
            Some(within) => start_within.insert(job_type, within),
            None => start_within.remove(&job_type),
        };
    }
    Written {
        retention: RetentionByType::new(default, lifetimes),
        start_within,
        overridden: overridden_types(lifetimes).collect(),
        options,
        limits,
        served,
        problems,
    }
}

fn log_changes(changes: &ScheduleChanges) {
    let ScheduleChanges { added, changed, removed } = changes;
    for (what, names) in [("added", added), ("changed", changed), ("removed", removed)] {
        if !names.is_empty() {
            tracing::info!("configured schedules {what}: {}", names.join(", "));
        }
    }
}
