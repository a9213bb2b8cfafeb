//! Edits a pending or failed job, from the body of `PATCH /v1/jobs/{id}`.

use std::num::NonZeroU32;

use jobq_config::Settings;
use jobq_queue::{Edit, Edited, Group, Id, Payload, Priority, Store, WriteContext};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::lookup::no_such_job;
use super::new_job::{deserialize_some, due, timeout, usage};
use super::signal::signalled;
use super::waits::Suspension;
use crate::api::{Code, Failure, RequestError};

/// New values for a job. Omitted fields are left unchanged.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Edit")]
pub struct EditFields {
    /// The earliest start time: an RFC 3339 timestamp, or a local time such as `2026-12-01 03:00`.
    pub at: Option<String>,
    /// The delay from now until the earliest start, such as `10s` or `2h`. `0s` makes the job due immediately,
    /// which ends a sleep.
    pub r#in: Option<String>,
    /// Jobs with a higher priority are claimed first.
    pub priority: Option<Priority>,
    /// Any JSON value. Finished steps keep their results. A different payload deletes the job's signals, and is refused
    /// once the handler has received one.
    #[serde(default, deserialize_with = "deserialize_some", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "serde_json::Value")]
    pub payload: Option<Box<RawValue>>,
    /// The maximum number of attempts. The job gets at least one more, even if it has already reached this number.
    pub max_attempts: Option<NonZeroU32>,
    /// The timeout for each attempt, such as `30s`.
    pub timeout: Option<String>,
    /// The job's group. Groups are served round-robin, and the jobs in a group share its limits.
    pub group: Option<String>,
}

impl EditFields {
    /// Gives a pending or failed job the new values. `payload` is JSON text.
    ///
    /// # Errors
    ///
    /// Fails if there is no such job, it is neither pending nor failed, or a value is invalid.
    pub(crate) async fn apply(
        &self,
        store: &dyn Store,
        context: &WriteContext,
        id: &Id,
        payload: Option<String>,
        settings: &Settings,
    ) -> Result<(), RequestError> {
        let job = store.find(id).await?.ok_or_else(|| no_such_job(id))?;
        let edit = self.edit(&job.job_type, payload, settings)?;
        if edit == Edit::default() {
            let failure = Failure::usage(format!("no changes were given for job {id}"));
            return Err(failure.hint("give a new value, such as `--in 2h` or `--priority 5`").into());
        }
        if edit.due.is_some()
            && let Some(waiting) = Suspension::read(store, id).await?
            && !waiting.includes_sleep()
        {
            let message = format!("job {id} is waiting for {}, which a new due time can't change", waiting.subject());
            return Err(Failure::new(Code::Conflict, message)
                .hint(format!("`jobq why {id}` says what wakes it"))
                .into());
        }
        match store.edit(context, id, edit).await? {
            Edited::Done => Ok(()),
            Edited::NotFound => Err(no_such_job(id).into()),
            Edited::Signalled(name) => Err(signalled(id, Some(&name)).into()),
            Edited::Forbidden(status) => {
                let failure = Failure::new(Code::Conflict, format!("job {id} is {status} and cannot be edited"));
                Err(failure.hint("only pending and failed jobs can be edited").into())
            }
        }
    }

    fn edit(&self, job_type: &str, payload: Option<String>, settings: &Settings) -> Result<Edit, Failure> {
        let job_types = &settings.worker.job_types;
        let payload = payload.map(|text| Payload::parse(text, job_types.max_payload)).transpose().map_err(usage)?;
        let max_timeout = job_types.resolve(job_type).options.max_timeout;
        Ok(Edit {
            payload,
            priority: self.priority,
            due: due(self.at.as_deref(), self.r#in.as_deref())?,
            max_attempts: self.max_attempts.map(NonZeroU32::get),
            timeout: self.timeout.as_deref().map(|text| timeout(text, max_timeout)).transpose()?,
            group: self.group.as_deref().map(Group::parse).transpose().map_err(usage)?,
        })
    }
}
