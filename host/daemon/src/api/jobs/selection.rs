//! Which jobs a bulk retry, cancellation or deletion applies to.

use jobq_queue::{Filter, Selected};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::change::BATCH;
use super::counts::{ChangedJobs, DryRun, LeftJobs};
use super::filter::JobFilter;
use super::job_set::JobSet;
use super::operations::{OperationWords, words};
use crate::api::Failure;
use crate::api::format::enums::JobStatus;

/// The number of jobs in each of the `parts` of a dry run. Changing that many takes a fraction of a second.
pub const PART: usize = 5_000;

/// Selects the jobs to change.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "Selection")]
pub struct SelectionBody {
    /// The ids of up to 500 jobs, instead of a filter. The response then has a result for each.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ids: Option<Vec<String>>,
    /// The conditions that the jobs must match.
    pub filter: JobFilter,
    /// Select every job in the operation's default states. Required if there is no filter.
    pub all: bool,
    /// Report which jobs match without changing them.
    pub dry_run: bool,
    /// Make a dry run return `parts`.
    pub split: bool,
    /// The `selection` returned by a dry run. Only those jobs are changed, and only if they still match.
    #[serde(deserialize_with = "JobSet::not_null", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "JobSet")]
    pub only: Option<JobSet>,
    /// The maximum number of jobs to change, starting with those that ended first or are due first.
    pub limit: Option<usize>,
    /// Delete the results of all steps. Only valid for a retry.
    pub fresh: bool,
    /// Delete the results of this step and of every step that began after it. Only valid for a retry.
    pub from_step: Option<String>,
    /// Also cancel the unfinished jobs that their handlers have enqueued. Only valid for a cancellation.
    pub children: bool,
}

impl SelectionBody {
    /// Completes `filter`, which is the store's form of this selection's own.
    ///
    /// # Errors
    ///
    /// Fails if the selection is probably a mistake that would change every job, or names a state that `operation`
    /// can't change.
    pub(crate) fn resolve(&self, mut filter: Filter, operation: &OperationWords) -> Result<Filter, Failure> {
        for (name, text) in [("error", &filter.error), ("id", &filter.id)] {
            if text.as_deref() == Some("") {
                let hint = format!("give the text to search for, or omit `{name}`");
                let message = format!("the filter `{name}` is empty, so it would match any {name}");
                return Err(Failure::usage(message).hint(hint));
            }
        }
        let has_condition = !filter.states.is_empty() || filter.job_type.is_some() || filter.compares_each();
        if !self.all && !has_condition {
            let hint = format!(
                "give ids or a filter, such as a type; `--all` (`\"all\": true` over HTTP) selects every job that is {}",
                words(operation.default)
            );
            return Err(Failure::usage(format!("no jobs were selected to {}", operation.name)).hint(hint));
        }
        if let Some(wrong) = filter.states.iter().find(|status| !operation.from.contains(status)) {
            let hint = format!("only {} jobs are eligible", words(operation.from));
            return Err(Failure::usage(format!("{wrong} jobs cannot be {}", operation.done)).hint(hint));
        }

        if filter.states.is_empty() {
            filter.states = operation.default.to_vec();
        }
        if let Some(only) = &self.only {
            filter.among = Some(only.narrow(filter.among));
        }
        Ok(Filter { limit: self.limit.unwrap_or(usize::MAX), ..filter })
    }

    /// Returns the `ids`, if there are any.
    ///
    /// # Errors
    ///
    /// Fails if there are too many, or jobs are also selected in another way.
    pub(crate) fn checked_ids(&self) -> Result<Option<&[String]>, Failure> {
        let Some(ids) = &self.ids else { return Ok(None) };
        if self.all || self.split || self.only.is_some() || self.limit.is_some() || !self.filter.to_query().is_empty() {
            return Err(Failure::usage("`ids` cannot be combined with `filter`, `all`, `only`, `limit` or `split`"));
        }
        if ids.len() > BATCH {
            return Err(Failure::usage(format!("`ids` has {} entries, but may have {BATCH}", ids.len())));
        }
        Ok(Some(ids))
    }
}

/// The result of a bulk change or of its dry run.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(untagged)]
pub(crate) enum Changed {
    /// Returned if `ids` is set.
    Each(ChangedEach),
    /// Returned for a filter if `dry_run` is set.
    Would(Counted),
    Done(ChangedJobs),
}

/// The jobs that a change would apply to.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "DryRun")]
pub struct Counted {
    /// How many there are.
    #[serde(flatten)]
    pub dry_run: DryRun,
    /// Pass this as `only` to restrict the change to these jobs. `null` if more than 100,000 match.
    selection: Option<JobSet>,
    /// All of the jobs, in sets of 5,000. Pass one after the other as `only`, to keep each request short. Only present
    /// with `split`, and if any job matches.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<JobSet>,
    /// Says that the filter's `type` is unknown. Only present if no job matches.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
}

impl Counted {
    pub(crate) fn new(selected: &Selected, left: Option<LeftJobs>, is_split: bool, hint: Option<String>) -> Self {
        let parts = if is_split { JobSet::parts(&selected.jobs, PART) } else { Vec::new() };
        Self { dry_run: DryRun { left, ..DryRun::from(selected) }, selection: JobSet::of(&selected.jobs), parts, hint }
    }
}

/// What has happened to each of the jobs that were given by id or, after a dry run, what would.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ChangedEach {
    /// One entry per id, in the order of the request.
    pub jobs: Vec<JobResult>,
}

/// What has happened to one job.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobResult {
    /// The job's full id or, if there is no such job, the id in the request.
    pub id: String,
    /// Its previous state; `null` if it wasn't changed.
    pub was: Option<JobStatus>,
    /// Why it wasn't changed; `null` if it was.
    pub refusal: Option<JobRefusal>,
    /// Says that a retry runs the job without a parent, or keeps a failed step; otherwise `null`.
    pub note: Option<String>,
}

/// Why one job of a request wasn't changed.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobRefusal {
    /// The HTTP status that a request for this job alone would have had.
    pub status: u16,
    /// A human-readable description of the error.
    pub detail: String,
    /// How to fix the error, if that is known.
    pub hint: Option<String>,
}
