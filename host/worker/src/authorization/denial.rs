//! Why a caller may not create a job.

use std::collections::BTreeSet;

use jobq_queue::{Id, JobType, Status, TenantName, TypePattern};
use jobq_sandbox::{FollowUpError, table_of};
use thiserror::Error;

use crate::Suspension;

/// The rule that a new job breaks.
#[derive(Debug, Error)]
pub enum Denial {
    /// The token is limited to other job types.
    #[error("the token `{token}` may not use the job type `{job_type}`")]
    TypeOfToken {
        /// The token's name.
        token: String,
        /// The type that it asked for.
        job_type: String,
    },
    /// The guest's `enqueue` setting doesn't list the type.
    #[error("`{guest}` may not enqueue `{job_type}`: it needs `enqueue = [{needed}]` under `{table}` in jobq.toml",
        table = table_of(guest.as_str()))]
    NotGranted {
        /// The guest's own type.
        guest: JobType,
        /// The type that it asked for.
        job_type: String,
        /// The items of a list that would allow it.
        needed: String,
    },
    /// Like [`NotGranted`](Self::NotGranted), for a guest whose type matches a pattern.
    #[error(
        "`{guest}` may not enqueue `{job_type}`: it must be in `enqueue`, both in the type's settings and in its ceiling"
    )]
    NotInCeiling {
        /// The guest's own type.
        guest: JobType,
        /// The type that it asked for.
        job_type: String,
    },
    /// The job asks for more than the ceiling of its type allows.
    #[error("`{key}` is {asked}, but the ceiling for `{pattern}` allows at most {max}")]
    OverCeiling {
        /// The name of the option.
        key: &'static str,
        /// What the caller asked for.
        asked: i64,
        /// The ceiling's value.
        max: i64,
        /// The ceiling's pattern.
        pattern: TypePattern,
    },
    /// The type's tenant is suspended.
    #[error(transparent)]
    Suspended(Suspension),
    /// The type matches a pattern, but has no handler.
    #[error("`{0}` is not deployed")]
    NotDeployed(JobType),
    /// The types that match a pattern have as many waiting jobs as its ceiling allows.
    #[error("there is no room for more jobs: `max_pending` allows {max} waiting jobs of `{pattern}`")]
    PatternFull {
        /// The ceiling's pattern.
        pattern: TypePattern,
        /// The value of `max_pending`.
        max: u64,
    },
    /// The caller has already created this many jobs, which is its limit.
    #[error("one attempt may enqueue at most {0} follow-up jobs")]
    TooManyJobs(usize),
    /// The caller's jobs would have more than this many dependencies.
    #[error("the follow-up jobs of one attempt can have at most {0} dependencies in total")]
    TooManyDependencies(usize),
    /// The job exceeds one of the guest's [`FollowUpLimits`](crate::FollowUpLimits).
    #[error("{what} is more than `follow_ups.{key}` allows ({max}); raise it in the settings of `{guest}`")]
    OverLimit {
        /// What the guest asked for.
        what: String,
        /// The name of the limit.
        key: &'static str,
        /// The value of the limit.
        max: i128,
        /// The guest's own type.
        guest: JobType,
    },
    /// The database's disk is too full for a write of a client or of the command line.
    #[error(
        "the database's disk has {free} free, and this write would leave less than its `disk_reserve` of {reserve}"
    )]
    DiskReserve {
        /// The free space, such as `12 MiB`.
        free: String,
        /// The value of `disk_reserve`.
        reserve: String,
    },
    /// A parent doesn't exist, or the caller may not name it.
    #[error("there is no job `{0}` to wait for")]
    NoParent(Id),
    /// A parent that must complete is dead or cancelled, so the job would be cancelled immediately.
    #[error("job {0} is {1} and won't complete")]
    FinishedParent(Id, Status),
}

impl Denial {
    pub(super) fn not_granted(guest: &JobType, granted: &BTreeSet<String>, wanted: &str) -> Self {
        let names = granted.iter().map(String::as_str).chain([wanted]);
        let quoted: Vec<String> = names.map(|name| format!("{name:?}")).collect();
        Self::NotGranted { guest: guest.clone(), job_type: wanted.to_owned(), needed: quoted.join(", ") }
    }

    pub(super) fn over_limit(what: String, key: &'static str, max: impl Into<i128>, guest: &JobType) -> Self {
        Self::OverLimit { what, key, max: max.into(), guest: guest.clone() }
    }

    /// Returns a suggested remedy, unless the message already includes one.
    pub fn hint(&self) -> Option<String> {
        match self {
            Self::TypeOfToken { token, .. } if TenantName::of_token(token).is_none() => {
                Some(format!("add it to `types` in [server.tokens.{token}] of jobq.toml"))
            }
            Self::FinishedParent(..) => Some("retry it first, or use `--after-settled`".to_owned()),
            Self::DiskReserve { .. } => {
                Some("free some space, or delete finished jobs with `jobq cleanup --older-than AGE`".to_owned())
            }
            Self::NotDeployed(_) => Some("check its name, or deploy it first".to_owned()),
            _ => None,
        }
    }
}

impl From<Denial> for FollowUpError {
    fn from(denial: Denial) -> Self {
        match denial {
            Denial::NoParent(_) => Self::Invalid(format!(
                "{denial}; a plugin can name only its own job, and jobs of the types in its `enqueue` setting"
            )),
            Denial::FinishedParent(..) => Self::Invalid(format!("{denial}; retry it first, or use `after_settled`")),
            Denial::TooManyJobs(_) | Denial::TooManyDependencies(_) => {
                Self::TooMany(format!("{denial}; let several jobs enqueue a part each"))
            }
            _ => Self::Denied(denial.to_string()),
        }
    }
}
