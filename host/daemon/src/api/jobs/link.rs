//! A reference to another job, as JSON.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::format::enums::JobStatus;

/// A reference to another job.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobLink {
    /// Its id.
    pub id: String,
    /// Its type.
    pub r#type: String,
    /// Its current status.
    pub status: JobStatus,
}

impl From<jobq_queue::JobLink> for JobLink {
    fn from(job: jobq_queue::JobLink) -> Self {
        Self { id: job.id.to_string(), r#type: job.job_type, status: JobStatus(job.status) }
    }
}
