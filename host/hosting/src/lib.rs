//! Runs potentially untrusted code that arrives through the API instead of the plugin directory.
//!
//! - A *deployment* is a handler that is stored in the queue, with its settings and secrets. [`Loader`] loads it
//!   for the worker pool.
//! - A *release* changes deployments and schedules together. [`Deployer`] checks and stores one, or rolls one back.
//! - A *ceiling* is the most that a deployment may ask for. The settings define one for each pattern and each plan.
//! - A *tenant* is a customer that owns the job types prefixed with its name. Its plan is its ceiling. [`TenantAdmin`]
//!   creates, updates and erases tenants.
//!
//! The worker pool calls this crate only through [`DeploymentLoader`](jobq_worker::DeploymentLoader). Scheduling
//! happens elsewhere: the pool decides when to load a type, and the queue decides which tenant is served next.

mod ceiling;
mod deployments;
pub mod misfits;
mod tenants;

pub use self::ceiling::Excess;
pub use self::deployments::changes::{Action, Detail};
pub use self::deployments::code::DraftCode;
pub use self::deployments::deployer::Deployer;
pub use self::deployments::error::DeployError;
pub use self::deployments::language::CodeLanguage;
pub use self::deployments::loader::Loader;
pub use self::deployments::release::{Outcome, ReleaseDraft, ScheduleOutcome, TypeOutcome};
pub use self::deployments::schedules::new_schedule;
pub use self::deployments::secret_keys::{SecretKeyError, SecretKeys};
pub use self::deployments::type_options::{settings_of, with_deployments};
pub use self::deployments::version::{Draft, DraftSecrets, Precondition};
pub use self::tenants::{TenantAdmin, TenantError};
