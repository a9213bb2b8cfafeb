//! A durable job queue, stored in SQLite or PostgreSQL.
//!
//! Call [`open()`] to get a [`Store`], then pass a [`NewJob`] to [`Producer::enqueue`]. Workers claim jobs and record
//! their outcomes through [`Executor`]. [`model`] defines the data, and [`policy`] the rules that all backends share.
//!
//! This crate only stores jobs; `jobq-worker` runs them. PostgreSQL support requires the `postgres` feature.

mod engine;
mod liveness;
mod migration;
pub mod model;
mod open;
mod ops;
pub mod policy;
#[cfg(feature = "postgres")]
pub mod postgres;
mod sql;
pub mod sqlite;
#[cfg(debug_assertions)]
#[doc(hidden)]
pub mod statements;
mod store;
mod sys;

pub use self::model::attempt::{AttemptFailure, AttemptPage, AttemptRecord, AttemptWrite, Progress, Receipt};
pub use self::model::claim::{Claim, Claimed, Claims, Exhausted, Resumed, Want};
pub use self::model::daemon::{Daemon, DaemonRequests, ExternalWorker, PluginReport, PluginSource, PluginState};
pub use self::model::deployment::{DeployedVersion, Deployment, DeploymentSpec, PatternQuota};
pub use self::model::external_worker::{ExternalAttempt, ExternalName};
pub use self::model::filter::{DigestError, DigestPrefix, Filter, JobTime, Moment, Order, Page, Position};
pub use self::model::incident::{HookAdvance, HookState, Incident, PendingHookEvents};
pub use self::model::job::{Job, JobLink, JobSummary, Waiting};
pub use self::model::lease::{Lease, StaleLease, WorkerName};
pub use self::model::lease_state::{HeldJob, LeaseState};
pub use self::model::log_line::{LogCursor, LogLine, LogPage, LogSource};
pub use self::model::manual_change::{Edit, Edited, ManualChange};
pub use self::model::new_job::{Dependency, Due, NewJob, OnDuplicate, Priority};
pub use self::model::pause::{Obstacle, Pause, PauseScope, TypeState, TypeStates};
pub use self::model::release::{
    CodeOwner, NewDeployment, NewRelease, Release, ReleaseContents, ReleaseRefusal, ScheduleChange, TypeChange,
    VersionId,
};
pub use self::model::request::{KeyedResponse, RequestKey};
pub use self::model::retention::{Lifetime, Pruned, Retention, RetentionByType};
pub use self::model::rules::{
    AttemptRules, ExternalRules, RulesByType, RulesOf, RunningAttempt, TypeRules, attempt_timeout,
};
pub use self::model::schedule::{
    DueSchedules, NewSchedule, Schedule, ScheduleChanges, ScheduleRefusal, ScheduleSpec, Schedules, Tick, Ticked,
};
pub use self::model::search::{Search, SearchError};
pub use self::model::settings_report::{Remedy, SettingsProblem, SettingsReport};
pub use self::model::signal::{Delivery, InvalidSignal, Recipient, Signal, SignalRecord};
pub use self::model::stats::activity::{Activities, Activity, ActivityPeriod};
pub use self::model::stats::counts::{Counts, Outlook, Overview, TypeOverview, summary};
pub use self::model::stats::histogram::Histogram;
pub use self::model::stats::storage::{Storage, WriteTimes};
pub use self::model::stats::usage::Usage;
pub use self::model::step::{DropSteps, NextTry, StepBegin, StepFail, StepFinish, StepRecord, StepWrite, StoredStep};
pub use self::model::tenant::{NewTenant, Tenant, TenantChanges, TenantCreation, TenantUpdate};
pub use self::model::value::digest::Digest;
pub use self::model::value::id::{Id, JobRef, ParseIdError};
pub use self::model::value::job_type::{JobType, TypeError};
pub use self::model::value::key::{Group, GroupError, Key, KeyError};
pub use self::model::value::payload::{Payload, PayloadError};
pub use self::model::value::table_name::{TableName, TableNameError};
pub use self::model::value::tags::{TagError, Tags};
pub use self::model::value::tenant_name::{TenantName, TenantNameError};
pub use self::model::value::timestamp::Timestamp;
pub use self::model::value::trace_parent::{TraceParent, TraceParentError};
pub use self::model::value::type_pattern::{PatternError, TypePattern, TypeSet};
pub use self::model::version::VersionRecord;
pub use self::model::wait::{
    AwaitedJobs, AwaitedLink, FinishedJob, NamedWait, StepWait, Wait, WaitCondition, WaitKind, WaitOutcome, WaitReply,
    Waits,
};
pub use self::model::waiting_types::WaitingTypes;
pub use self::model::write_context::WriteContext;
pub use self::open::{Backend, OpenError, check_tables, open};
pub use self::policy::crash::{Crash, Suspect};
pub use self::policy::dependency::{DependencyState, Relative, Relatives};
pub use self::policy::limits::{Quota, Rate, TypeLimits};
pub use self::policy::retry::{Backoff, Next, OutcomePolicy, RetryPolicy, Tries, snooze_delay};
pub use self::policy::state::{CancelledBy, Event, Outcome, Status};
pub use self::policy::suspicion::Crashes;
pub use self::policy::turns::{Turn, Turns};
#[cfg(feature = "postgres")]
pub use self::postgres::PostgresOptions;
pub use self::sqlite::files::owner::UnownedFile;
pub use self::sqlite::{BackupError, ImportError, QueueOptions, backup, import};
pub use self::store::Store;
pub use self::store::admin::{Admin, Cascade};
pub use self::store::deployments::Deployments;
pub use self::store::error::StoreError;
pub use self::store::executor::{CrashRecorder, Executor};
pub use self::store::fleet::Fleet;
pub use self::store::inspector::Inspector;
pub use self::store::long_poll::{LongPoll, LongPollReply};
pub use self::store::maintenance::Maintenance;
pub use self::store::manual_clock::ManualClock;
pub use self::store::monitor::Monitor;
pub use self::store::options::{Durability, OpenMode};
pub use self::store::producer::Producer;
pub use self::store::results::{
    BulkResult, Cancelled, ChangeCursor, Deleted, Enqueued, Expired, Rescued, Resolved, Retried, Selected,
};
pub use self::store::scheduler::Scheduler;
pub use self::store::tenants::Tenants;

/// The store traits, for calling their methods on a concrete backend: `use jobq_queue::prelude::*`.
pub mod prelude {
    pub use crate::{
        Admin, Deployments, Executor, Fleet, Inspector, Maintenance, Monitor, Producer, Scheduler, Store, Tenants,
    };
}
