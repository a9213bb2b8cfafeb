//! A wait for jobs to finish, as JSON.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::job::{Job, JobSummary};

/// The maximum number of jobs in one request.
pub const MAX_WATCHED: usize = 200;

/// The jobs to wait for.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Watch {
    /// The ids of up to 200 jobs.
    pub ids: Vec<String>,
    /// Wait up to this long for one of them to finish, at most `60s`. By default, the request doesn't wait.
    pub wait: Option<String>,
}

/// The state of the jobs at the end of a wait.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Watched {
    /// One entry per id, in the order of the request.
    pub jobs: Vec<WatchedJob>,
    /// The first of them that hasn't finished; `null` if there is none.
    pub unfinished: Option<Unfinished>,
}

/// The state of one job.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct WatchedJob {
    /// The job's full id or, if there is no such job, the id in the request.
    pub id: String,
    /// Its status, `suspended` or `stuck`; `null` if there is no such job.
    pub state: Option<String>,
    /// Whether it has finished.
    pub finished: bool,
    /// The job, if it has finished. Large jobs may not all fit into one response: ask again for the others.
    pub job: Option<Job>,
}

/// A job that hasn't finished, and what holds it up.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Unfinished {
    /// The job.
    pub job: JobSummary,
    /// What a pending job's handler is waiting for, in words.
    pub waits_for: Option<String>,
    /// Why no daemon will start a pending job now.
    pub unserved: Option<String>,
    /// Whether the reason in `unserved` is that its handler is loading, or isn't in service.
    pub is_due_to_handler: bool,
    /// Why no running daemon can load its handler; `null` if one can, or if none is running.
    pub load_error: Option<String>,
}
