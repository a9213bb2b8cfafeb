//! Explains why a job isn't running, and what to do about it.
//!
//! `facts` reads everything that matters from the store. `decide` then runs a list of checks on those facts, without
//! further I/O, and the first check that finds a reason gives the answer.

mod decide;
mod facts;
mod fleet_checks;
mod job_checks;
mod reason;

use jobq_config::Settings;
use jobq_queue::{Id, Store};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use self::decide::decide;
use self::facts::Facts;
use self::reason::Reason;
use crate::api::RequestError;
use crate::api::fleet::settings;
use crate::api::format::enums::JobStatus;
use crate::api::format::instant::Instant;

/// An explanation of why a job isn't running.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Why {
    /// The job's id.
    pub id: String,
    /// The job type.
    pub r#type: String,
    /// The job's current state.
    pub status: JobStatus,
    /// A machine-readable code for the reason.
    pub reason: String,
    /// A human-readable explanation, including what to do about it.
    pub message: String,
    /// When the reason will stop applying, if that is known.
    pub until: Option<Instant>,
    /// Why saved settings that may concern the job aren't in effect. Empty for a token that is limited to job types.
    pub notes: Vec<String>,
}

impl Why {
    /// Finds the first thing that keeps a job from running.
    ///
    /// # Errors
    ///
    /// Fails if there is no such job, or the store fails.
    pub(crate) async fn find(store: &dyn Store, id: &Id, settings: &Settings) -> Result<Self, RequestError> {
        let facts = Facts::read(store, id, settings).await?;
        let Reason { code, message, until } = decide(&facts);
        let notes = settings::notes(&facts.daemons, Some(&facts.job.job_type));
        Ok(Self {
            id: facts.job.id.as_str().to_owned(),
            r#type: facts.job.job_type,
            status: JobStatus(facts.job.status),
            reason: code.to_owned(),
            message,
            until: until.map(Instant),
            notes,
        })
    }

    /// Replaces the message with a generic one if it could name other job types or their jobs. This is for clients
    /// whose token is limited to certain types.
    pub(crate) fn without_other_types(mut self) -> Self {
        self.notes.clear();
        let message = match self.reason.as_str() {
            "parents" | "jobs" => "it is waiting for other jobs to finish",
            "failing" => "the daemons that serve its type can't write to the database",
            "no_plugin" => "no running daemon serves its type",
            _ => return self,
        };
        Self { message: message.to_owned(), ..self }
    }
}
