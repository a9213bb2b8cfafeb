//! Parses a request body with many jobs, one job at a time.
//!
//! A parsed job, tag or dependency is many times larger than its JSON, so a limit on bytes alone doesn't bound memory.

use std::collections::{BTreeMap, HashSet};
use std::fmt;

use jobq_queue::{JobType, NewJob};
use jobq_worker::authorization::{Caller, Denial};
use serde::Deserializer as _;
use serde::de::{self, SeqAccess, Visitor};
use serde_json::value::RawValue;
use thiserror::Error;

use super::new_job::{JobFields, ManyJobs};
use crate::api::format::cell::cell;

/// The maximum number of tags and dependencies, summed over all the jobs in one body.
const MAX_ENTRIES: usize = 500_000;

/// Parsing stops after this many invalid jobs.
pub const MAX_ERRORS: usize = 20;

/// The maximum number of characters in the error message for one job. A message may quote the job's JSON.
const MAX_ERROR: usize = 1_000;

/// How the jobs are separated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// A JSON array.
    Array,
    /// One JSON object per line. Blank lines are skipped.
    Lines,
}

/// Why a body was rejected.
#[derive(Debug, Error)]
pub enum BulkError {
    /// The body isn't a JSON array.
    #[error("expected an array of jobs: {0}")]
    Syntax(String),
    /// The body exceeds a limit and has to be split. Holds the limit and what it counts, such as "jobs".
    #[error("the request has more than {0} {1}")]
    TooMany(usize, &'static str),
    /// The first 20 invalid jobs, each with its zero-based index.
    #[error("nothing was added, because some jobs are invalid")]
    Invalid(Vec<(usize, String)>),
    /// The caller may not use the type of a job.
    #[error(transparent)]
    Denied(#[from] Denial),
}

/// The jobs of a body, in order. Each is valid, or says why it isn't.
#[derive(Debug, Default)]
pub struct ParsedJobs(Vec<Result<NewJob, String>>);

impl ParsedJobs {
    /// Returns the types of the valid jobs, in the order in which they first appear.
    pub(crate) fn types(&self) -> Vec<&JobType> {
        let mut seen = HashSet::new();
        self.0.iter().flatten().map(|job| &job.job_type).filter(|job_type| seen.insert(*job_type)).collect()
    }

    /// Returns the jobs if all are valid, and none has a type for which `rejected` gives a reason.
    ///
    /// # Errors
    ///
    /// Returns [`BulkError::Invalid`] otherwise.
    pub fn accept(self, rejected: &BTreeMap<JobType, String>) -> Result<Vec<NewJob>, BulkError> {
        let mut jobs = Vec::with_capacity(self.0.len());
        let mut errors = Vec::new();
        for (index, parsed) in self.0.into_iter().enumerate() {
            match parsed {
                Ok(job) => match rejected.get(&job.job_type) {
                    Some(reason) => errors.push((index, cell(reason, MAX_ERROR))),
                    None => jobs.push(job),
                },
                Err(error) => errors.push((index, error)),
            }
            if errors.len() == MAX_ERRORS {
                break;
            }
        }
        if errors.is_empty() { Ok(jobs) } else { Err(BulkError::Invalid(errors)) }
    }
}

/// Parses and validates the jobs that `caller` has sent.
///
/// # Errors
///
/// Fails if the body is malformed, a job is of a type that the caller may not use, or there are over `max_jobs` jobs
/// or, unless the command line has opened the database itself, 500,000 tags and dependencies.
pub fn parse(
    body: &[u8],
    format: Format,
    max_jobs: usize,
    caller: &Caller,
    mut many: ManyJobs<'_>,
) -> Result<ParsedJobs, BulkError> {
    let max_len = many.max_len();
    let mut jobs = Vec::new();
    let mut errors = 0;
    let mut entries = 0;
    let items = split(body, format, max_jobs.saturating_add(1))?;
    for (index, item) in items.into_iter().enumerate() {
        if index == max_jobs {
            return Err(BulkError::TooMany(max_jobs, "jobs"));
        }
        let job = match fields_of(item, max_len) {
            Ok(fields) => {
                // This comes first, because validating the job could reveal the settings of its type.
                caller.check_type(&fields.r#type, &many.settings.worker.job_types)?;
                many.job(fields).map_err(|failure| failure.in_one_line())
            }
            Err(error) => Err(error),
        };
        match &job {
            Ok(job) => entries += job.tags.iter().count() + job.after.len(),
            Err(_) => errors += 1,
        }
        jobs.push(job.map_err(|error| cell(&error, MAX_ERROR)));
        if entries > MAX_ENTRIES && !matches!(caller, Caller::CommandLine) {
            return Err(BulkError::TooMany(MAX_ENTRIES, "tags and dependencies"));
        }
        if errors == MAX_ERRORS {
            break;
        }
    }
    Ok(ParsedJobs(jobs))
}

fn fields_of(item: &[u8], max_len: usize) -> Result<JobFields, String> {
    if item.len() > max_len {
        return Err(format!("the job has {} bytes, more than `queue.max_payload` allows", item.len()));
    }
    JobFields::parse(item)
}

/// Returns the JSON text of the first `count` jobs in `body`, without copying it.
fn split(body: &[u8], format: Format, count: usize) -> Result<Vec<&[u8]>, BulkError> {
    if format == Format::Lines {
        let lines = body.split(|byte| *byte == b'\n').filter(|line| !line.trim_ascii().is_empty());
        return Ok(lines.take(count).collect());
    }
    // Check for `[` before parsing. If the body were a JSON string instead of an array, serde's error message would
    // quote the whole string.
    if !body.trim_ascii_start().starts_with(b"[") {
        return Err(BulkError::Syntax("it does not start with `[`".to_owned()));
    }
    let mut json = serde_json::Deserializer::from_slice(body);
    let syntax_error = |error: serde_json::Error| BulkError::Syntax(error.to_string());
    let items = json.deserialize_seq(FirstItems(count)).map_err(syntax_error)?;
    json.end().map_err(syntax_error)?;
    Ok(items)
}

/// A visitor that borrows up to the given number of an array's items, and skips the rest.
struct FirstItems(usize);

impl<'de> Visitor<'de> for FirstItems {
    type Value = Vec<&'de [u8]>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut array: A) -> Result<Self::Value, A::Error> {
        let mut items = Vec::new();
        while items.len() < self.0 {
            let Some(item) = array.next_element::<&RawValue>()? else { return Ok(items) };
            items.push(item.get().as_bytes());
        }
        de::IgnoredAny.visit_seq(array)?;
        Ok(items)
    }
}
