//! Groups dead jobs by type and error, ignoring the variable parts of the error.

use std::collections::HashMap;

use jobq_queue::{Filter, Inspector, JobRef, JobSummary, Order, Page, Status, StoreError, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::error_pattern::error_pattern;
use crate::api::format::cell::first_line;
use crate::api::format::instant::Instant;

/// Only this many dead jobs are grouped: the ones that died most recently.
const GROUPED: usize = 10_000;

/// An error's first line is cut to this many characters before it is shown or compared.
const MAX_ERROR: usize = 300;

/// The number of hex digits in a group's fingerprint, which is a hash of its job type and error pattern.
const FINGERPRINT: usize = 16;

/// Dead jobs, grouped by type and error.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DeadGroups {
    /// The groups, starting with the one whose latest job died most recently.
    pub groups: Vec<DeadGroup>,
    /// The number of jobs in the groups. Only the newest 10,000 dead jobs are grouped.
    pub counted: usize,
    /// Whether there are more dead jobs than were grouped.
    pub more: bool,
}

/// Dead jobs of one type with the same error.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DeadGroup {
    /// The job type.
    pub r#type: String,
    /// The first line of the latest job's error.
    pub error: String,
    /// The error with each variable part, such as an id, an address or a path, replaced by `…`.
    pub pattern: String,
    /// Identifies the group. To list or retry its jobs over HTTP, pass this as the filter `dead_group`.
    pub fingerprint: String,
    /// The number of dead jobs in the group.
    pub count: usize,
    /// When the earliest job died.
    pub first_at: Instant,
    /// When the most recent job died.
    pub last_at: Instant,
    /// The id of the job that died last.
    pub example: String,
    #[serde(skip)]
    jobs: Vec<JobRef>,
}

impl DeadGroups {
    /// Reads the newest dead jobs and groups them.
    pub(crate) async fn read(store: &dyn Inspector) -> Result<Self, StoreError> {
        Ok(store.summaries(Self::filter()).await?.into())
    }

    /// Returns the filter that selects the jobs to group.
    pub(crate) fn filter() -> Filter {
        Filter { states: vec![Status::Dead], order: Order::Ended, limit: GROUPED, ..Filter::default() }
    }

    /// Returns the jobs of the group with this fingerprint, or no jobs if there is no such group.
    pub(crate) fn jobs_of(self, fingerprint: &str) -> Vec<JobRef> {
        let group = self.groups.into_iter().find(|group| group.fingerprint == fingerprint);
        group.map(|group| group.jobs).unwrap_or_default()
    }
}

impl From<Page<JobSummary>> for DeadGroups {
    fn from(page: Page<JobSummary>) -> Self {
        Self { counted: page.jobs.len(), more: page.next.is_some(), groups: group(page.jobs) }
    }
}

/// Groups `jobs` by type and error pattern. `jobs` must start with the job that died last, because the first job of
/// each group becomes its example.
fn group(jobs: Vec<JobSummary>) -> Vec<DeadGroup> {
    let mut groups = Vec::<DeadGroup>::new();
    let mut indexes = HashMap::new();
    for job in jobs {
        let error = first_line(job.error.as_deref().unwrap_or_default(), MAX_ERROR);
        let pattern = error_pattern(&error);
        let at = job.completed_at.unwrap_or(Timestamp::from_millis(0));
        let index = *indexes.entry((job.job_type.clone(), pattern.clone())).or_insert(groups.len());
        if index == groups.len() {
            groups.push(DeadGroup {
                r#type: job.job_type.clone(),
                error,
                fingerprint: fingerprint(&job.job_type, &pattern),
                pattern,
                count: 0,
                first_at: Instant(at),
                last_at: Instant(at),
                example: job.id.as_str().to_owned(),
                jobs: Vec::new(),
            });
        }

        let group = &mut groups[index];
        group.count += 1;
        group.first_at = Instant(at);
        group.jobs.push(job.reference);
    }
    groups
}

fn fingerprint(job_type: &str, error: &str) -> String {
    let hash = Sha256::new().chain_update(job_type).chain_update([0]).chain_update(error).finalize();
    let mut digest = hex::encode(hash);
    digest.truncate(FINGERPRINT);
    digest
}
