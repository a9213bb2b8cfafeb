//! Validates new jobs, whether they come from the CLI, HTTP, a plugin or an external worker.
//!
//! A follow-up job passes its options as a JSON object. A new option is therefore only a field here, and changes
//! neither the handler contract nor the SDKs.

use std::collections::BTreeMap;
use std::time::Duration;

use jobq_duration::ParseDurationError;
use jobq_queue::{
    Dependency, Due, Group, GroupError, HookState, Id, JobType, Key, KeyError, NewJob, OnDuplicate, ParseIdError,
    Payload, PayloadError, Priority, TagError, Tags, TraceParent, TraceParentError, TypeError,
};
use serde::Deserialize;
use thiserror::Error;

use crate::JobTypes;

/// A new job that hasn't been validated.
#[derive(Clone, Debug)]
pub struct JobRequest {
    /// The name of its type.
    pub job_type: String,
    /// JSON text.
    pub payload: String,
    /// Defaults to the priority of the type.
    pub priority: Option<Priority>,
    /// Its earliest start.
    pub due: Due,
    /// Defaults to the limit of the type.
    pub max_attempts: Option<u32>,
    /// Its unique key.
    pub key: Option<String>,
    /// The remaining options, which are parsed during validation.
    pub options: JobOptions,
}

impl JobRequest {
    /// Validates the job and applies the defaults of its type.
    ///
    /// # Errors
    ///
    /// Fails if a field is malformed, out of range, or makes no sense without another.
    pub fn validate(self, job_types: &JobTypes) -> Result<NewJob, JobOptionError> {
        let job_type = JobType::parse(&self.job_type)?;
        let payload = Payload::parse(self.payload, job_types.max_payload)?;
        if self.max_attempts == Some(0) {
            return Err(JobOptionError::NoAttempts);
        }
        let job = NewJob {
            priority: self.priority.unwrap_or(job_types.resolve(job_type.as_str()).options.priority),
            due: self.due,
            max_attempts: self.max_attempts,
            key: self.key.as_deref().map(Key::parse).transpose()?,
            ..NewJob::new(job_type, payload)
        };
        self.options.apply(job, job_types)
    }
}

/// A job's options, named as in a line of bulk input. Omitted options default to the settings of the job's type.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct JobOptions {
    /// The timeout of each attempt.
    pub timeout: Option<String>,
    /// The group it belongs to, for round-robin scheduling and limits.
    pub group: Option<String>,
    /// Name-value pairs that you can filter jobs by.
    pub tags: BTreeMap<String, String>,
    /// It is cancelled if its first attempt has not started this long after it is due.
    pub start_within: Option<String>,
    /// Whether it replaces a waiting job that holds its key, or waits for a running one to finish.
    pub replace: bool,
    /// With `replace`, the longest that the job can be postponed, counted from when it was first enqueued.
    pub max_wait: Option<String>,
    /// How long it holds its unique key, even if it completes sooner.
    pub unique_for: Option<String>,
    /// Ids of jobs that must complete before it starts.
    pub after: Vec<String>,
    /// Ids of jobs that must end before it starts.
    pub after_settled: Vec<String>,
    /// The trace that it continues.
    pub traceparent: Option<String>,
}

/// An error from validating a job's options.
#[derive(Debug, Error)]
pub enum JobOptionError {
    /// The job type is invalid.
    #[error(transparent)]
    Type(#[from] TypeError),
    /// The payload isn't JSON, or is too large.
    #[error(transparent)]
    Payload(#[from] PayloadError),
    /// The unique key is invalid.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// `max_attempts` is 0, so the job could never run.
    #[error("max attempts is 0: expected at least 1")]
    NoAttempts,
    /// A duration is malformed.
    #[error("`{0}` is not a duration: {1}")]
    Duration(String, ParseDurationError),
    /// The timeout is shorter than a millisecond.
    #[error("timeout `{0}` is too short: expected at least 1ms")]
    ShortTimeout(String),
    /// The timeout exceeds the type's `max_timeout`.
    #[error("timeout `{0}` is more than the {max} that `max_timeout` allows", max = jobq_duration::format(*.1))]
    LongTimeout(String, Duration),
    /// The group is invalid.
    #[error(transparent)]
    Group(#[from] GroupError),
    /// A tag is invalid, or there are too many.
    #[error(transparent)]
    Tag(#[from] TagError),
    /// The job uses the tag that is reserved for hooks, which would keep them from reporting its death.
    #[error("the tag `{}` is reserved for hook jobs: choose another name", HookState::TAG)]
    ReservedTag,
    /// `start_within` is so short that the job would be cancelled immediately.
    #[error("`{0}` leaves no time to start the job: expected at least 1s")]
    StartWithin(String),
    /// `replace` is set without a unique key.
    #[error("`replace` needs a `key` to identify the job to replace")]
    ReplaceWithoutKey,
    /// `replace` is combined with dependencies. The job that it replaces may have different parents.
    #[error("`replace` and `after` cannot be used together")]
    ReplaceWithParents,
    /// `max_wait` is set without `replace`.
    #[error("`max_wait` needs `replace`")]
    MaxWaitWithoutReplace,
    /// `unique_for` is set without a unique key.
    #[error("`unique_for` needs a `key`")]
    UniqueForWithoutKey,
    /// `unique_for` exceeds the retention of completed jobs. A job can't hold its key after it is deleted.
    #[error(
        "`{0}` is longer than the retention period of completed jobs, which is {kept}",
        kept = jobq_duration::format(*.1)
    )]
    UniqueForDeletedJob(String, Duration),
    /// A parent's id is invalid.
    #[error(transparent)]
    Parent(#[from] ParseIdError),
    /// The `traceparent` is invalid.
    #[error(transparent)]
    TraceParent(#[from] TraceParentError),
}

impl JobOptionError {
    /// Returns a suggested remedy, unless the message already includes one.
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::LongTimeout(..) => Some("raise `max_timeout` for this job type, or choose a shorter timeout"),
            Self::UniqueForDeletedJob(..) => {
                Some("raise `retention.completed` in jobq.toml, or choose a shorter duration")
            }
            _ => None,
        }
    }
}

impl JobOptions {
    /// Validates the options and sets them on `job`, whose type and key must already be set.
    fn apply(&self, job: NewJob, job_types: &JobTypes) -> Result<NewJob, JobOptionError> {
        let max_timeout = job_types.resolve(job.job_type.as_str()).options.max_timeout;
        if self.tags.contains_key(HookState::TAG) {
            return Err(JobOptionError::ReservedTag);
        }
        let mut tags = Tags::default();
        for (name, value) in &self.tags {
            tags.set(name, value)?;
        }

        Ok(NewJob {
            timeout: self.timeout.as_deref().map(|text| timeout(text, max_timeout)).transpose()?,
            group: self.group.as_deref().map(Group::parse).transpose()?,
            tags,
            start_within: self.start_within.as_deref().map(start_within).transpose()?,
            on_duplicate: self.on_duplicate(job.key.is_some())?,
            unique_for: self.unique_for(job.key.is_some(), job_types.completed_kept)?,
            after: self.parents()?,
            trace_parent: self.traceparent.as_deref().map(TraceParent::parse).transpose()?,
            ..job
        })
    }

    fn on_duplicate(&self, has_key: bool) -> Result<OnDuplicate, JobOptionError> {
        let max_wait = self.max_wait.as_deref().map(parse_duration).transpose()?;
        if !self.replace {
            if max_wait.is_some() {
                return Err(JobOptionError::MaxWaitWithoutReplace);
            }
            return Ok(OnDuplicate::Keep);
        }
        if !has_key {
            return Err(JobOptionError::ReplaceWithoutKey);
        }
        if !self.after.is_empty() || !self.after_settled.is_empty() {
            return Err(JobOptionError::ReplaceWithParents);
        }
        Ok(OnDuplicate::Replace { max_wait })
    }

    fn unique_for(&self, has_key: bool, kept: Option<Duration>) -> Result<Option<Duration>, JobOptionError> {
        let Some(text) = &self.unique_for else { return Ok(None) };
        let hold = parse_duration(text)?;
        if !has_key {
            return Err(JobOptionError::UniqueForWithoutKey);
        }
        if let Some(kept) = kept
            && hold > kept
        {
            return Err(JobOptionError::UniqueForDeletedJob(text.clone(), kept));
        }
        Ok(Some(hold))
    }

    fn parents(&self) -> Result<Vec<Dependency>, JobOptionError> {
        let mut parents = Vec::new();
        for id in &self.after {
            parents.push(Dependency { parent: Id::parse(id)?, any_end: false });
        }
        for id in &self.after_settled {
            parents.push(Dependency { parent: Id::parse(id)?, any_end: true });
        }
        Ok(parents)
    }
}

fn parse_duration(text: &str) -> Result<Duration, JobOptionError> {
    jobq_duration::parse(text).map_err(|error| JobOptionError::Duration(text.to_owned(), error))
}

/// Parses the timeout of an attempt, which must not exceed `max`.
///
/// # Errors
///
/// Fails if the text isn't a duration, or is out of range.
pub fn timeout(text: &str, max: Duration) -> Result<Duration, JobOptionError> {
    match parse_duration(text)? {
        timeout if timeout < Duration::from_millis(1) => Err(JobOptionError::ShortTimeout(text.to_owned())),
        timeout if timeout > max => Err(JobOptionError::LongTimeout(text.to_owned(), max)),
        timeout => Ok(timeout),
    }
}

fn start_within(text: &str) -> Result<Duration, JobOptionError> {
    let within = parse_duration(text)?;
    if within < Duration::from_secs(1) {
        return Err(JobOptionError::StartWithin(text.to_owned()));
    }
    Ok(within)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(key: Option<&str>, options: &str) -> Result<NewJob, String> {
        let key = key.map(|key| Key::parse(key).unwrap());
        let payload = Payload::parse("{}".to_owned(), 2).unwrap();
        let job = NewJob { key, ..NewJob::new(JobType::parse("next").unwrap(), payload) };
        let options: JobOptions = serde_json::from_str(options).map_err(|error| error.to_string())?;
        let mut job_types = JobTypes::default();
        job_types.completed_kept = Some(Duration::from_secs(3600));
        options.apply(job, &job_types).map_err(|error| error.to_string())
    }

    #[test]
    fn every_option_reaches_the_job() {
        let minutes = |count: u64| Some(Duration::from_secs(60 * count));
        let job = with(None, r#"{"timeout": "10m", "group": "g", "tags": {"a": "1"}, "start_within": "2m"}"#).unwrap();
        assert_eq!((job.timeout, job.group, job.start_within), (minutes(10), Group::parse("g").ok(), minutes(2)));
        assert_eq!(job.tags.get("a"), Some("1"));
        let job = with(Some("k"), r#"{"replace": true, "max_wait": "5m", "unique_for": "1h"}"#).unwrap();
        assert_eq!((job.on_duplicate, job.unique_for), (OnDuplicate::Replace { max_wait: minutes(5) }, minutes(60)));
        let after = with(None, r#"{"after": ["a"], "after_settled": ["b"]}"#).unwrap().after;
        let parent = |id: &str, any_end| Dependency { parent: Id::parse(id).unwrap(), any_end };
        assert_eq!(after, [parent("a", false), parent("b", true)]);
    }

    #[test]
    fn a_wrong_option_is_named_with_what_is_expected() {
        for (key, options, expected) in [
            (None, r#"{"timeuot": "10m"}"#, "unknown field `timeuot`, expected one of `timeout`, "),
            (None, r#"{"timeout": 10}"#, "expected a string"),
            (None, r#"{"timeout": "soon"}"#, "`soon` is not a duration: "),
            (None, r#"{"timeout": "2h"}"#, "timeout `2h` is more than the 1h that `max_timeout` allows"),
            (None, r#"{"timeout": "0s"}"#, "timeout `0s` is too short: expected at least 1ms"),
            (None, r#"{"group": ""}"#, "the group is not valid: expected 1 to 255 bytes"),
            (None, r#"{"tags": {"a b": "1"}}"#, "`a b` is not a valid tag name"),
            (None, r#"{"start_within": "10ms"}"#, "leaves no time to start the job"),
            (None, r#"{"replace": true}"#, "`replace` needs a `key`"),
            (Some("k"), r#"{"max_wait": "1m"}"#, "`max_wait` needs `replace`"),
            (Some("k"), r#"{"replace": true, "after": ["a"]}"#, "`replace` and `after` cannot be used together"),
            (None, r#"{"unique_for": "1m"}"#, "`unique_for` needs a `key`"),
            (
                Some("k"),
                r#"{"unique_for": "2h"}"#,
                "`2h` is longer than the retention period of completed jobs, which is 1h",
            ),
            (None, r#"{"after": [""]}"#, "`` is not a job id"),
            (None, r#"{"traceparent": "00-1-2-3"}"#, "the traceparent is not valid: expected 00, a trace id"),
        ] {
            let error = with(key, options).unwrap_err();
            assert!(error.contains(expected), "{options}: {error}");
        }
    }
}
