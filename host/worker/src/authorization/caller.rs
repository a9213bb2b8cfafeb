//! Who creates jobs, and the rights of each.

use jobq_queue::{Id, JobType, TypePattern, TypeSet};
use jobq_sandbox::StepLimits;

use super::denial::Denial;
use crate::JobTypes;

/// Someone who creates jobs.
#[derive(Clone, Debug)]
pub enum Caller {
    /// The command line, whose user can write to the database anyway.
    CommandLine,
    /// An HTTP client that enqueues jobs.
    Client(Token),
    /// An external worker that finishes a step or completes an attempt.
    Worker(Token),
    /// A running plugin.
    Guest(Guest),
    /// A running handler that is compiled into the program.
    NativeHandler,
}

/// The token of an HTTP request. The server has already checked that it has the role for that request.
#[derive(Clone, Debug)]
pub struct Token {
    /// Its name in the settings.
    pub name: String,
    /// The job types that it is limited to, or `None` if it isn't limited.
    pub types: Option<TypeSet>,
}

/// The job that a plugin is running.
#[derive(Clone, Debug)]
pub struct Guest {
    /// The job's id.
    pub job: Id,
    /// The job's type, whose `enqueue` and `follow_ups` settings apply.
    pub job_type: JobType,
}

/// A caller's limits, which are the same for every job type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rights {
    /// The maximum number of jobs in one request or, for a handler in the daemon, in one attempt.
    pub max_jobs: usize,
    /// The maximum number of dependencies that those jobs may have in total.
    pub max_dependencies: usize,
    /// Whether its jobs need room under `server.max_pending`.
    pub is_bound_by_max_pending: bool,
}

impl Rights {
    const UNLIMITED: Self = Self { max_jobs: usize::MAX, max_dependencies: usize::MAX, is_bound_by_max_pending: false };
}

impl Caller {
    /// Returns the caller's rights.
    pub const fn rights(&self) -> Rights {
        match self {
            Self::CommandLine | Self::NativeHandler => Rights::UNLIMITED,
            Self::Client(_) => Rights { max_jobs: 100_000, is_bound_by_max_pending: true, ..Rights::UNLIMITED },
            Self::Worker(_) => {
                Rights { max_jobs: StepLimits::AWAITED, is_bound_by_max_pending: true, ..Rights::UNLIMITED }
            }
            // A guest's jobs and dependencies may all be written in one transaction, which has to stay short.
            Self::Guest(_) => {
                Rights { max_jobs: StepLimits::AWAITED, max_dependencies: 2 * StepLimits::AWAITED, ..Rights::UNLIMITED }
            }
        }
    }

    /// Returns whether the ceiling of a type binds this caller's jobs. It doesn't bind those of the operator.
    pub fn is_bound_by_ceiling(&self, job_types: &JobTypes) -> bool {
        match self {
            Self::CommandLine | Self::NativeHandler => false,
            Self::Client(token) | Self::Worker(token) => token.types.is_some(),
            Self::Guest(guest) => job_types.resolve(guest.job_type.as_str()).ceiling().is_some(),
        }
    }

    /// Checks that the caller may create, replace and depend on jobs of the type `name`.
    ///
    /// [`authorize`](super::authorize) includes this check. Call it earlier where an error from validating the job
    /// could reveal the settings of that type.
    ///
    /// # Errors
    ///
    /// Fails if a token isn't valid for the type, or a guest hasn't been granted it.
    pub fn check_type(&self, name: &str, job_types: &JobTypes) -> Result<(), Denial> {
        match self {
            Self::CommandLine | Self::NativeHandler => Ok(()),
            Self::Client(token) | Self::Worker(token) => {
                if token.types.as_ref().is_none_or(|types| types.contains(name)) {
                    return Ok(());
                }
                Err(Denial::TypeOfToken { token: token.name.clone(), job_type: name.to_owned() })
            }
            Self::Guest(guest) => {
                let granted = &job_types.resolve(guest.job_type.as_str()).options.grants.enqueue;
                if granted.contains(name) || TypePattern::wildcards_of(name).any(|pattern| granted.contains(&pattern)) {
                    return Ok(());
                }
                if job_types.resolve(guest.job_type.as_str()).ceiling().is_some() {
                    return Err(Denial::NotInCeiling { guest: guest.job_type.clone(), job_type: name.to_owned() });
                }
                Err(Denial::not_granted(&guest.job_type, granted, name))
            }
        }
    }
}
