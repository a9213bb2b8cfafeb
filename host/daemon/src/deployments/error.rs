//! Why a deployment is refused.

use bytesize::ByteSize;
use jobq_queue::{JobType, StoreError, TypePattern};
use jobq_sandbox::plugins::LoadFileError;
use jobq_sandbox::{LoadError, ScriptError};
use thiserror::Error;

use crate::config::Excess;

/// Why a deployment is refused. No message names another pattern than the type's own, or quotes a secret.
#[derive(Debug, Error)]
pub(crate) enum DeployError {
    /// The request is malformed.
    #[error("{0}")]
    Invalid(String),
    #[error("no ceiling in the daemon's settings matches `{0}`, so it cannot be deployed")]
    NoCeiling(JobType),
    #[error("the ceiling for `{0}` has a mistake, so its types are out of service")]
    OutOfService(TypePattern),
    #[error("`{0}` is defined by a file on a daemon, which a deployment cannot replace")]
    FromFile(JobType),
    #[error("`settings.{0}` can only be set by the operator, in jobq.toml")]
    Reserved(&'static str),
    #[error("`settings.{}` asks for {}, but the ceiling for `{pattern}` allows {}", excess.key, excess.asked, excess.bound)]
    OverCeiling { pattern: TypePattern, excess: Excess },
    #[error("the code has {len} bytes, but `max_code` for `{pattern}` allows at most {max}")]
    TooLarge { pattern: TypePattern, len: usize, max: usize },
    #[error("there is no room for another type: `max_types` allows {max} deployed types of `{pattern}`")]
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
    #[error("`{0}` keeps being deployed by other requests")]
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
        let mut message = error.to_string();
        message.truncate(message.floor_char_boundary(MAX_LOAD_ERROR));
        Self::Unloadable(message)
    }

    pub(super) fn needs_memory(max_memory: usize) -> Self {
        Self::Unloadable(format!(
            "loading the code needs more than its `memory`, which is {}",
            ByteSize::b(max_memory as u64)
        ))
    }
}
