//! A worker pool that claims jobs from a queue, runs their handlers and records the outcomes.
//!
//! Start with [`Pool`]. Handlers are either sandboxed plugins ([`PluginHandlers`]) or your own functions
//! ([`NativeHandlers`]). In the background, a pool also renews leases, rescues the jobs of dead workers, enqueues
//! scheduled jobs and deletes old ones.
//!
//! Decisions are made by pure state machines, separate from the tasks that do I/O, so that they can be tested in a
//! deterministic simulation.

mod attempt;
pub mod authorization;
mod backlog;
mod catalogue;
mod deployments;
mod external;
mod handlers;
pub mod job_options;
mod machine;
mod maintenance;
mod options;
mod pool;
mod retry;
mod schedule;
#[cfg(test)]
mod simulation;
mod state;
mod telemetry;
mod tenants;

pub use self::attempt::end::{AttemptEnd, decide};
pub use self::attempt::steps::FailedTry;
pub use self::backlog::{Backlog, Room};
pub use self::catalogue::job_types::{HandlerSource, JobTypes, Owner, PluginFiles, ResolvedType, Suspension};
pub use self::catalogue::options::{Ceiling, FollowUpLimits, JobTypeOptions};
pub use self::deployments::external::{DeployedAs, ExternalVersion};
pub use self::deployments::gate::{DeploymentGate, GateError};
pub use self::external::attempts::{external_name, is_external, lease_owner};
pub use self::external::claims::{ExternalJob, Wanted};
pub use self::external::continuation::WorkerState;
pub use self::external::steps::StepRequestError;
pub use self::external::workers::{ExternalWorkers, LeaseEndReason, Report, Reported};
pub use self::handlers::deployed::{DeploymentLoader, LoadFailure, LoadedDeployment};
pub use self::handlers::job_error::JobError;
pub use self::handlers::native::NativeHandlers;
pub use self::handlers::native_job::NativeJob;
pub use self::handlers::{Handler, Handlers, PluginHandlers};
pub use self::machine::share::{default_share, reserved_slots};
pub use self::machine::steps::outcome as step_outcome;
pub use self::machine::uncommitted::{Commits, Uncommitted};
pub use self::options::{HookEvent, HookOptions, ServedTypes, WorkerOptions, auto_concurrency};
pub use self::pool::final_flush::final_flush;
pub use self::pool::health::Health;
pub use self::pool::{Pool, Setup, Waker};
pub use self::schedule::{CronExpression, ExpressionError, Missed, Overlap, Plan, PlanError, Recurrence, time_zones};
pub use self::state::is_on_this_host;
pub use self::state::reloads::Reloads;
pub use self::telemetry::events::{EndedAttempt, FailedAttempt, Failures};
pub use self::telemetry::spans::{AttemptSpan, AttemptTracer};
pub use self::tenants::directory::TenantDirectory;
