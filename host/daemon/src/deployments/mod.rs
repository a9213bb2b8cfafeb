//! Handlers that are stored in the queue, each version with its settings and secrets.
//!
//! [`deploy`] checks a new version against its ceiling, loads it, and only then stores it. When a type has due jobs, the
//! worker pool asks the [`Loader`] for its handler. `docs/design/deployments.md` explains the design.

mod cache;
pub(crate) mod code;
pub(crate) mod deploy;
mod error;
mod loader;
mod secret_keys;
mod secrets;
mod type_options;

pub(crate) use self::error::DeployError;
pub(crate) use self::loader::Loader;
pub use self::secret_keys::{SecretKeyError, SecretKeys};
pub use self::type_options::{OptionsByType, options_by_type};
