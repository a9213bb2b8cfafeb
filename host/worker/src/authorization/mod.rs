//! Decides which jobs a caller may create, what they may depend on, and which limits apply. Pure: no clock, no I/O.
//!
//! [`Caller::rights`] is the table of who may do what, and [`authorize`] applies it to one new job. The code that
//! receives a job only names its [`Caller`] and gathers the [`Facts`].
//!
//! Some rules are the same for every caller, and so aren't repeated here:
//!
//! - [`JobRequest::validate`](crate::job_options::JobRequest::validate) limits the payload and the options.
//! - Whoever may create jobs of a type may also replace that type's waiting jobs by key.
//! - A handler may read the results of the jobs that are [related](jobq_queue::policy::wait::Relation) to its own, some
//!   only if `read_results` allows it. That can change after a job is created, so the queue checks it at each wait.

mod backlog;
mod caller;
mod denial;
mod facts;

use jobq_queue::{Dependency, JobType, NewJob, Priority, Status};

pub use self::backlog::backlog_limit;
pub use self::caller::{Caller, Guest, Rights, Token};
pub use self::denial::Denial;
pub use self::facts::{DiskSpace, Facts, Parent, Totals};
use crate::JobTypes;

/// Decides whether `caller` may create `job`.
///
/// # Errors
///
/// Returns the first rule that the job breaks.
pub fn authorize(caller: &Caller, job: &NewJob, facts: &Facts, job_types: &JobTypes) -> Result<(), Denial> {
    let rights = caller.rights();
    caller.check_type(job.job_type.as_str(), job_types)?;
    check_totals(&rights, job, &facts.earlier)?;
    check_ceiling(caller, job.job_type.as_str(), Some(job.priority), job.max_attempts, job_types)?;
    if let Caller::Guest(guest) = caller {
        check_options(&guest.job_type, job, job_types)?;
        check_backlog(caller, &guest.job_type, job, facts, job_types)?;
    }
    for dependency in &job.after {
        check_parent(caller, dependency, facts, job_types)?;
    }
    Ok(())
}

/// Checks the priority and the attempts that `caller` gives to a new or edited job against the ceiling of its type.
///
/// # Errors
///
/// Returns [`Denial::OverCeiling`].
pub fn check_ceiling(
    caller: &Caller,
    job_type: &str,
    priority: Option<Priority>,
    max_attempts: Option<u32>,
    job_types: &JobTypes,
) -> Result<(), Denial> {
    let Some((pattern, ceiling)) = job_types.resolve(job_type).ceiling() else { return Ok(()) };
    if !caller.is_bound_by_ceiling(job_types) {
        return Ok(());
    }
    for (key, asked, max) in [
        ("priority", priority.map(i64::from), ceiling.options.priority.into()),
        ("max_attempts", max_attempts.map(i64::from), ceiling.options.policy.max_attempts.into()),
    ] {
        if let Some(asked) = asked
            && asked > max
        {
            return Err(Denial::OverCeiling { key, asked, max, pattern });
        }
    }
    Ok(())
}

fn check_totals(rights: &Rights, job: &NewJob, earlier: &Totals) -> Result<(), Denial> {
    if earlier.jobs >= rights.max_jobs {
        return Err(Denial::TooManyJobs(rights.max_jobs));
    }
    if earlier.dependencies + job.after.len() > rights.max_dependencies {
        return Err(Denial::TooManyDependencies(rights.max_dependencies));
    }
    Ok(())
}

/// Checks the priority and attempts of a follow-up. The values configured for the follow-up's own type are always
/// allowed.
fn check_options(guest: &JobType, job: &NewJob, job_types: &JobTypes) -> Result<(), Denial> {
    let limits = job_types.resolve(guest.as_str()).options.follow_ups;
    let own = job_types.resolve(job.job_type.as_str()).options;
    let max_priority = limits.max_priority.max(own.priority);
    if job.priority > max_priority {
        return Err(Denial::over_limit(format!("priority {}", job.priority), "max_priority", max_priority, guest));
    }
    let max_attempts = limits.max_attempts.max(own.policy.max_attempts);
    if let Some(asked) = job.max_attempts
        && asked > max_attempts
    {
        return Err(Denial::over_limit(format!("{asked} attempts"), "max_attempts", max_attempts, guest));
    }
    Ok(())
}

/// Checks that the backlog has room for a follow-up.
fn check_backlog(
    caller: &Caller,
    guest: &JobType,
    job: &NewJob,
    facts: &Facts,
    job_types: &JobTypes,
) -> Result<(), Denial> {
    if let Some(max) = backlog_limit(caller, job, facts, job_types)
        && facts.pending + facts.earlier.added_of(&job.job_type) >= max
    {
        return Err(Denial::over_limit(format!("another waiting `{}` job", job.job_type), "max_pending", max, guest));
    }
    Ok(())
}

/// Checks that the caller may name a parent, and that the parent doesn't keep the job from ever starting.
///
/// A dependency keeps its parent from being deleted, and reveals how it ended. So a caller may name only jobs of the
/// types that it may create, and a guest also its own job. Any other job is reported like one that doesn't exist.
fn check_parent(caller: &Caller, dependency: &Dependency, facts: &Facts, job_types: &JobTypes) -> Result<(), Denial> {
    let id = &dependency.parent;
    let (job_type, status) = match facts.parents.get(id) {
        Some(Parent::Sibling) => return Ok(()),
        Some(Parent::Stored { job_type, status }) => (job_type, *status),
        None => return Err(Denial::NoParent(id.clone())),
    };
    let is_own_job = matches!(caller, Caller::Guest(guest) if guest.job == *id);
    if !is_own_job && caller.check_type(job_type, job_types).is_err() {
        return Err(Denial::NoParent(id.clone()));
    }
    if !dependency.any_end && matches!(status, Status::Dead | Status::Cancelled) {
        return Err(Denial::FinishedParent(id.clone(), status));
    }
    Ok(())
}
