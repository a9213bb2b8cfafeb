//! The input to a guest, and the ways to call it.

use std::sync::Arc;
use std::time::SystemTime;

use crate::bindings::jobq::handler::types::Job;
use crate::command::Command;

/// How a plugin is called.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Through its `handle` function.
    Handler,
    /// As a `wasi:http` service: the payload is the body of a POST, and the status decides the outcome.
    Http,
    /// As a command-line program, configured by its [`Command`].
    Program,
    /// Through a typed export: the payload holds its arguments, and the result is its return value.
    Function,
}

/// One attempt of one job, as the guest sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    /// The id of the job, the same in every attempt.
    pub id: String,
    /// The job type.
    pub job_type: String,
    /// The JSON text, byte for byte.
    pub payload: String,
    /// The number of this attempt; the first is 1.
    pub attempt: u32,
    /// The number of the attempt after which the job is dead, unless it finishes another step.
    pub max_attempts: u32,
    /// Whether an earlier attempt has started, even one that wasn't counted.
    pub has_started: bool,
    /// When the job was enqueued.
    pub enqueued_at: SystemTime,
    /// When this attempt was due.
    pub scheduled_at: SystemTime,
    /// The W3C `traceparent` of the job. The guest has it in the variable `TRACEPARENT`, and its HTTP requests carry
    /// it.
    pub trace_parent: Option<String>,
    /// How to run the guest if it is a program. Other guests fail if this has any [settings](Command::program_setting).
    pub command: Arc<Command>,
    /// Which other attempts may use the same instance. `None` gives the attempt an instance of its own, and so does any
    /// plugin that isn't [reusable](crate::Plugin::is_reusable).
    pub reuse: Option<Reuse>,
}

/// Lets an attempt share its instance, one after another, with the attempts that have the same plugin, job type, limits,
/// grants and `Reuse`. Only a job's first attempt takes an instance that has been used, and only if it isn't the last.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reuse {
    /// The digest of the handler's version. Two versions of a deployment have the same plugin if their code is the same.
    pub version: Option<[u8; 32]>,
    /// The job's group. Jobs without one share instances with each other.
    pub group: Option<String>,
}

impl Call {
    /// Returns whether the attempt may take an instance that has been used. What earlier jobs have left there can make
    /// it fail, so there must be another attempt, and that one needs a fresh instance.
    pub(crate) const fn may_start_warm(&self) -> bool {
        !self.has_started && self.attempt < self.max_attempts
    }
}

impl From<Call> for Job {
    fn from(call: Call) -> Self {
        let Call { id, job_type, payload, attempt, max_attempts, .. } = call;
        Self { id, job_type, payload, attempt, max_attempts }
    }
}
