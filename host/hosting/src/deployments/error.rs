//! Why a deployment is refused.

use bytesize::ByteSize;
use jobq_queue::{Digest, JobType, PatternQuota, ScheduleRefusal, StoreError, TypePattern};
use jobq_sandbox::plugins::LoadFileError;
use jobq_sandbox::{LoadError, ScriptError};
use jobq_worker::Suspension;
use thiserror::Error;

use crate::ceiling::Excess;

/// Why a deployment is refused. No message names another pattern than the type's own, or quotes a secret.
#[derive(Debug, Error)]
pub enum DeployError {
    /// The request is malformed.
    #[error("{0}")]
    Invalid(String),
    /// No pattern or plan applies to the type.
    #[error("no ceiling in the daemon's settings matches `{0}`, so it cannot be deployed")]
    NoCeiling(JobType),
    /// The type's tenant is suspended.
    #[error(transparent)]
    Suspended(Suspension),
    /// The code is WebAssembly, which the plan doesn't allow.
    #[error("the tenant's plan allows only scripts, not WebAssembly")]
    NoWasm,
    /// The settings of the type's ceiling were rejected.
    #[error("the ceiling for `{0}` has a mistake, so its types are out of service")]
    OutOfService(TypePattern),
    /// A limit is above what the sandbox was created for.
    #[error(
        "the ceiling's `{key}` takes effect only after the daemon restarts; until then, set `settings.{key}` to at \
         most {max}"
    )]
    NeedsRestart {
        /// The name of the limit.
        key: &'static str,
        /// The most that the sandbox allows.
        max: String,
    },
    /// A file or a table serves the type.
    #[error("`{0}` has a plugin file or a `[jobs.NAME]` table on a daemon, so it cannot be deployed")]
    FromFile(JobType),
    /// The settings have a key that only the operator may set.
    #[error("`settings.{0}` can't be deployed; {instead}", instead = instead_of(.0))]
    Reserved(&'static str),
    /// A setting asks for more than the ceiling allows.
    #[error(
        "`settings.{}` asks for {}, but the ceiling for `{pattern}` allows {}", excess.key, excess.asked, excess.bound
    )]
    OverCeiling {
        /// The ceiling's pattern.
        pattern: TypePattern,
        /// The first setting that exceeds it.
        excess: Excess,
    },
    /// The code exceeds `max_code`.
    #[error("the code has {len} bytes, but `max_code` for `{pattern}` allows at most {max}")]
    TooLarge {
        /// The ceiling's pattern.
        pattern: TypePattern,
        /// The size of the code, in bytes.
        len: u64,
        /// The value of `max_code`, in bytes.
        max: usize,
    },
    /// A new type would exceed `max_types`.
    #[error(
        "there is no room for another type: `max_types` allows {max} types of `{pattern}`, including deleted ones that \
         have waiting jobs or are paused"
    )]
    TooManyTypes {
        /// The ceiling's pattern.
        pattern: TypePattern,
        /// The value of `max_types`.
        max: u64,
    },
    /// The deployment has secrets, and the daemon has no key.
    #[error("there is no key for secrets, because JOBQ_SECRET_KEY is not set")]
    NoSecretKey,
    /// None of the daemon's keys opens the stored secrets.
    #[error("the stored secrets were encrypted with a key that is not in JOBQ_SECRET_KEY")]
    WrongSecretKey,
    /// The code doesn't load. The message names the line.
    #[error("{0}")]
    Unloadable(String),
    /// The type has no stored version.
    #[error("`{0}` is not deployed")]
    NotDeployed(JobType),
    /// The type has no version with this number.
    #[error("`{0}` has no version {1}")]
    NoVersion(JobType, u64),
    /// The request's [`Precondition`](crate::Precondition) doesn't hold.
    #[error("the newest version of `{0}` is not the one that the request expects")]
    PreconditionFailed(JobType),
    /// Other requests kept changing the same types or schedules first.
    #[error("concurrent requests keep changing the same types or schedules; try again")]
    Contended,
    /// The request names code by its SHA-256, but none of the caller's types has that code.
    #[error("the request names code that isn't stored")]
    MissingCode(Vec<Digest>),
    /// A tenant has asked for an external type.
    #[error("a tenant's types run in the sandbox, so they can't have `handler = \"external\"`")]
    ExternalTenant,
    /// A schedule or a waiting job doesn't fit a typed export. The text says how.
    #[error("{0}")]
    Misfit(String),
    /// A schedule may not be changed. The text says why.
    #[error("{0}")]
    Schedule(String),
    /// The caller has no release with this number or, if no number is given, no release in effect.
    #[error("there is no release {}", .0.map_or("to roll back".to_owned(), |number| number.to_string()))]
    NoRelease(Option<u64>),
    /// The release with this number can't be rolled back, for this reason.
    #[error("release {0} can't be rolled back: {1}")]
    NoRollback(u64, String),
    /// One type of a release is refused.
    #[error("`{0}` is refused: {1}")]
    OfType(JobType, Box<Self>),
    /// The queue failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Says what to do instead of deploying the setting `key`.
fn instead_of(key: &str) -> &'static str {
    match key {
        "priority" => "remove it from the project, and give each job its priority when you enqueue it",
        "secrets" => "send them as `secrets`, beside `settings`",
        _ => "remove it from the project. Only the daemon's own jobq.toml can set it",
    }
}

/// The most bytes of a load error that are kept. It can quote names from the code, which may take megabytes.
const MAX_LOAD_ERROR: usize = 4 << 10;

impl DeployError {
    /// Says which type of a release the error concerns.
    pub(super) fn about(self, job_type: &JobType) -> Self {
        if matches!(self, Self::Store(_)) { self } else { Self::OfType(job_type.clone(), Box::new(self)) }
    }

    /// Returns the error without the name of its type, for a request that has only one type.
    #[must_use]
    pub fn without_type(self) -> Self {
        if let Self::OfType(_, error) = self { *error } else { self }
    }

    /// Explains why the schedule `name` may not be changed. `quota` is the one that applies to it.
    pub fn schedule(name: &str, refusal: ScheduleRefusal, quota: Option<&PatternQuota>) -> Self {
        Self::Schedule(match (refusal, quota) {
            (ScheduleRefusal::OverQuota, Some(PatternQuota { pattern, max })) => {
                format!("there is no room for another schedule: `max_schedules` allows {max} for `{pattern}`")
            }
            (ScheduleRefusal::FromSettings, _) => format!("the schedule `{name}` is defined in a daemon's jobq.toml"),
            _ => format!("the schedule name `{name}` is taken"),
        })
    }

    /// Converts the error of a load that could use `max_memory` bytes.
    pub(super) fn from_load(error: &LoadFileError, max_memory: usize) -> Self {
        // These errors would name the largest limit of any type, and advise an edit of jobq.toml.
        if matches!(
            error,
            LoadFileError::Script(ScriptError::OutOfMemory { .. }) | LoadFileError::Invalid(LoadError::Memory { .. })
        ) {
            return Self::needs_memory(max_memory);
        }
        if let LoadFileError::Invalid(LoadError::Table { minimum, .. }) = error {
            return Self::needs_table(*minimum);
        }
        let mut message = error.to_string();
        message.truncate(message.floor_char_boundary(MAX_LOAD_ERROR));
        Self::Unloadable(message)
    }

    pub(super) fn needs_table(elements: u64) -> Self {
        Self::Unloadable(format!("the code needs a table of {elements} elements, more than its `max_table_elements`"))
    }

    pub(super) fn needs_memory(max_memory: usize) -> Self {
        Self::Unloadable(format!(
            "loading the code needs more than its `memory`, which is {}",
            ByteSize::b(max_memory as u64)
        ))
    }
}
