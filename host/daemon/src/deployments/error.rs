//! Why a deployment is refused.

use bytesize::ByteSize;
use jobq_config::Excess;
use jobq_queue::{JobType, StoreError, TypePattern};
use jobq_sandbox::plugins::LoadFileError;
use jobq_sandbox::{LoadError, ScriptError};
use jobq_worker::Suspension;
use thiserror::Error;

/// Why a deployment is refused. No message names another pattern than the type's own, or quotes a secret.
#[derive(Debug, Error)]
pub(crate) enum DeployError {
    /// The request is malformed.
    #[error("{0}")]
    Invalid(String),
    #[error("no ceiling in the daemon's settings matches `{0}`, so it cannot be deployed")]
    NoCeiling(JobType),
    #[error(transparent)]
    Suspended(Suspension),
    #[error("the tenant's plan allows only scripts, not WebAssembly")]
    NoWasm,
    #[error("the ceiling for `{0}` has a mistake, so its types are out of service")]
    OutOfService(TypePattern),
    #[error(
        "the ceiling's `{key}` takes effect only after the daemon restarts; until then, set `settings.{key}` to at \
         most {max}"
    )]
    NeedsRestart { key: &'static str, max: String },
    #[error("`{0}` has a plugin file or a `[jobs.NAME]` table on a daemon, so it cannot be deployed")]
    FromFile(JobType),
    #[error("`settings.{0}` can only be set by the operator, in jobq.toml")]
    Reserved(&'static str),
    #[error(
        "`settings.{}` asks for {}, but the ceiling for `{pattern}` allows {}", excess.key, excess.asked, excess.bound
    )]
    OverCeiling { pattern: TypePattern, excess: Excess },
    #[error("the code has {len} bytes, but `max_code` for `{pattern}` allows at most {max}")]
    TooLarge { pattern: TypePattern, len: usize, max: usize },
    #[error(
        "there is no room for another type: `max_types` allows {max} types of `{pattern}`, including deleted ones that \
         have waiting jobs or are paused"
    )]
    TooManyTypes { pattern: TypePattern, max: u64 },
    #[error("this daemon has no key for secrets, because JOBQ_SECRET_KEY is not set")]
    NoSecretKey,
    #[error("the stored secrets were encrypted with a key that is not in this daemon's JOBQ_SECRET_KEY")]
    WrongSecretKey,
    /// The code doesn't load. The message names the line.
    #[error("{0}")]
    Unloadable(String),
    #[error("`{0}` is not deployed")]
    NotDeployed(JobType),
    #[error("`{0}` has no version {1}")]
    NoVersion(JobType, u64),
    #[error("the newest version of `{0}` is not the one that the request expects")]
    PreconditionFailed(JobType),
    #[error("`{0}` is being changed by concurrent requests; try again")]
    Contended(JobType),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// The most bytes of a load error that are kept. It can quote names from the code, which may take megabytes.
const MAX_LOAD_ERROR: usize = 4 << 10;

impl DeployError {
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
