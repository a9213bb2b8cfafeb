//! Claims jobs, runs their handlers and records the outcomes. The only module that uses both the queue and the sandbox.
//!
//! Start with [`Pool`]. What each file holds:
//! - `pool`: starting, waking, reconfiguring and stopping a pool; `pool_state`: what its tasks share.
//!   `final_flush`: how long the last writes of a stopping daemon may take.
//! - `dispatcher`: the loop that claims jobs and starts attempts.
//! - `machine`: the decisions of all loops as pure state machines; `simulation` tests them with a fake clock.
//! - `run`: one attempt from its lease to its outcome; `attempt`: what an outcome means for the job.
//! - `record`: the writes that end an attempt, retried until they succeed; `outbox`: the jobs that a handler enqueues;
//!   `job_options`: options of new jobs that are written as text; `steps`: the results that it stores.
//! - `handlers`: what an attempt runs: a plugin in the sandbox, or (`native`) a function of the application.
//! - `cpu_runtime`: separate threads for long computations, so that short jobs don't wait for them.
//! - `heartbeat`: renews leases, stores logs and progress, stops cancelled guests.
//! - `external`: jobs that programs outside the daemon run; `external_claims`: how they get them;
//!   `external_attempts`: how those end; `external_steps`: the results that they store; `waiting_line`: who is next;
//!   `demand`: when they last asked.
//! - `scheduler`: enqueues the jobs of schedules; `schedule`: what they are and when.
//! - `events`: the log about jobs; `headline`: texts of handlers in one line.
//! - `spans`: attempts for a tracing system.
//! - `trials`: which version of a plugin serves; `counted_versions`: those whose attempts are counted.
//! - `reaper`, `cleaner`, `daemon_status`: lost jobs, retention, and the daemon's row in the database.
//! - `quiet`: claims nothing while an operator wants that; `oldest_due`: how late the queue is;
//!   `hooks`: tells others what goes wrong.

mod attempt;
mod external;
mod handlers;
pub mod job_options;
mod machine;
mod maintenance;
mod options;
mod pool;
mod schedule;
#[cfg(test)]
mod simulation;
mod state;
mod telemetry;

pub use self::attempt::end::{AttemptEnd, decide};
pub use self::external::attempts::is_external;
pub use self::external::claims::{ExternalJob, Wanted};
pub use self::external::steps::StepResponse;
pub use self::external::workers::{ExternalWorkers, Over, Report, Reported};
pub use self::handlers::native::{JobError, NativeHandlers, NativeJob};
pub use self::handlers::{Handler, Handlers, PluginHandlers};
pub use self::machine::dispatch::default_share;
pub use self::machine::steps::StepReuse;
pub use self::maintenance::trials::quarantine;
pub use self::options::{
    HookEvent, HookOptions, JobTypeOptions, JobTypes, ServedTypes, WorkerOptions, auto_concurrency,
};
pub use self::pool::final_flush::final_flush;
pub use self::pool::{Pool, Setup, Waker};
pub use self::schedule::{CronExpression, ExpressionError, Missed, Overlap, Plan, PlanError, Recurrence};
pub use self::telemetry::events::{FailedAttempt, Failures};
pub use self::telemetry::spans::{AttemptSpan, AttemptTracer};
