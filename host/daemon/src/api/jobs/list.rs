//! Lists of jobs as JSON.

use jobq_config::Settings;
use jobq_hosting::with_deployments;
use jobq_queue::{Daemon, Id, Inspector, Resolved, Status, Store, StoreError, Timestamp, Waiting};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::job::{Job, JobSummary, attempt_limit};
use super::waits::Suspension;
use crate::api::fleet::known_types::unserved;
use crate::api::format::cell::{cell, first_line};
use crate::api::format::instant::Instant;

/// The maximum number of jobs in a page.
pub const MAX_PAGE_SIZE: usize = 200;

/// The maximum number of characters of an error in a list.
const MAX_ERROR: usize = 300;

/// The maximum number of characters of a payload in a list.
const MAX_PREVIEW: usize = 200;

/// The minimum length of an abbreviated id: the timestamp part of a UUIDv7.
const MIN_PREFIX: usize = 13;

/// A page of jobs.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Jobs {
    /// The matching jobs. A slow search can return fewer than `limit` even though there is a next page.
    pub jobs: Vec<ListedJob>,
    /// The `cursor` for the next page; `null` on the last page.
    pub next: Option<String>,
    /// The number of jobs that this request scanned; 0 if the filter only uses status and type, or the token is
    /// limited.
    pub searched: usize,
    /// How far the search got before it timed out, as a value of the sort column; otherwise `null`.
    pub searched_to: Option<Instant>,
    /// The number of characters that identify each of these jobs whose id is a UUID, from 13 to 36. Only present with
    /// `include=prefix`, and if the token may abbreviate ids.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prefix_length: Option<usize>,
    /// Says that the filter's `type` is unknown. Only present if no job matches.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
}

/// The number of matching jobs.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Count {
    /// The number of matching jobs, at most 10,000.
    pub count: usize,
    /// Whether more jobs may match. Counting stops at 10,000.
    pub more: bool,
}

/// A job in a list.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "JobSummary")]
pub struct ListedJob {
    /// Everything but the payload and the result.
    #[serde(flatten)]
    pub summary: JobSummary,
    /// The first 200 characters of the payload on one line, ending in `…` if there are more.
    payload_preview: String,
    /// The payload as JSON text. Only present with `include=contents`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    payload: Option<String>,
    /// The result. Only present with `include=contents`, and if the job has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    result: Option<String>,
    /// What the job's own fields don't show. Only present with `include=outlook`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outlook: Option<Outlook>,
}

impl ListedJob {
    /// Shortens the error to its first line, and the payload to a preview.
    pub(crate) fn new(job: &jobq_queue::Job, now: Timestamp) -> Self {
        let error = job.error.as_ref().map(|error| first_line(error, MAX_ERROR));
        Self {
            summary: JobSummary { error, ..JobSummary::new(job, now) },
            payload_preview: cell(&job.payload, MAX_PREVIEW),
            payload: None,
            result: None,
            outlook: None,
        }
    }

    /// Keeps the whole error, payload and result.
    pub(crate) fn with_contents(job: &jobq_queue::Job, now: Timestamp) -> Self {
        let Job { summary, payload, result } = Job::new(job, now);
        Self { summary, payload: Some(payload), result, ..Self::new(job, now) }
    }

    /// Returns the job with its payload and result, if the list was requested with `include=contents`.
    pub fn into_job(self) -> Option<Job> {
        Some(Job { summary: self.summary, payload: self.payload?, result: self.result })
    }
}

/// What lies ahead of a job, according to its type's settings, its waits and the running daemons.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Outlook {
    /// The number of its last attempt, by its own `max_attempts` or else its type's.
    pub attempt_limit: u32,
    /// What its handler is waiting for, in words; `null` unless it is suspended.
    pub waits_for: Option<String>,
    /// When it runs again at the latest; `null` unless it is suspended by a wait that has a deadline.
    pub wakes_at: Option<Instant>,
    /// Why no job of its type is being run; `null` if they are, or if it isn't pending.
    pub unserved: Option<String>,
}

impl Outlook {
    /// Returns the outlook of each of `jobs`, given the `running` daemons.
    pub(crate) async fn read_all(
        store: &dyn Store,
        jobs: &[jobq_queue::Job],
        running: &[Daemon],
        settings: &Settings,
    ) -> Result<Vec<Self>, StoreError> {
        let now = store.now();
        let job_types = with_deployments(store, jobs.iter().map(|job| &*job.job_type).collect(), settings).await?;
        let mut outlooks = Vec::with_capacity(jobs.len());
        for job in jobs {
            let is_suspended = job.waiting(now) == Some(Waiting::Suspended);
            let suspension = if is_suspended { Suspension::read(store, &job.id).await? } else { None };
            outlooks.push(Self {
                attempt_limit: attempt_limit(job, &job_types),
                waits_for: suspension.as_ref().map(Suspension::subject),
                wakes_at: suspension.and_then(|suspension| suspension.until()).map(Instant),
                unserved: if job.status == Status::Pending {
                    unserved(&job.job_type, running, settings, now)
                } else {
                    None
                },
            });
        }
        Ok(outlooks)
    }
}

/// Returns the shortest length at which the prefix of each UUID among `jobs` identifies only that job.
pub(crate) async fn prefix_length(store: &dyn Inspector, jobs: &[jobq_queue::Job]) -> Result<usize, StoreError> {
    let mut length = MIN_PREFIX;
    for job in jobs {
        while let Some(short) = id_prefix(&job.id, length)
            && store.resolve(&short).await? != Resolved::Job(job.id.clone())
        {
            length += 1;
        }
    }
    Ok(length)
}

/// Returns the first `length` characters of an id, or `None` if the id isn't a UUID or is no longer than that.
pub fn id_prefix(id: &Id, length: usize) -> Option<Id> {
    if !id.is_uuid() {
        return None;
    }
    let (end, _) = id.as_str().char_indices().nth(length)?;
    Id::parse(&id.as_str()[..end]).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_uuid_is_shortened() {
        let id = Id::stored("0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10");
        assert_eq!(id_prefix(&id, 13), Some(Id::stored("0193a5c2-7f3b")));
        assert_eq!(id_prefix(&id, 36), None);
        assert_eq!(id_prefix(&Id::stored("bestellung-größe-10001"), 13), None);
    }
}
