//! A new job as users describe it: the flags of `enqueue`, a line of a bulk file, or the body of `POST /v1/jobs`.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fmt::Display;
use std::time::Duration;

use jobq_queue::{Dependency, Due, Enqueued, Id, Inspector, NewJob, Priority};
use jobq_worker::job_options;
use jobq_worker::job_options::{JobOptionError, JobOptions, JobRequest, require_completable};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;

use super::lookup::{job_id, no_such_job};
use crate::api::fleet::known_types::KnownTypes;
use crate::api::format::parse;
use crate::api::{Code, Failure, RequestError};
use crate::config::Settings;

/// A job to be enqueued.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "NewJob")]
pub struct JobFields {
    /// The job type.
    pub r#type: String,
    /// The input of its handler: any JSON value, kept byte for byte. Default `{}`.
    // `null` is a payload too; only an object without the field gets the default.
    #[serde(default, deserialize_with = "deserialize_some")]
    #[schemars(with = "serde_json::Value")]
    pub payload: Option<Box<RawValue>>,
    /// Higher is claimed first. Default: that of the type.
    pub priority: Option<Priority>,
    /// Earliest start: RFC 3339, or a local time such as `2026-12-01 03:00`.
    pub at: Option<String>,
    /// Earliest start from now, such as `10s` or `2h`.
    pub r#in: Option<String>,
    /// The most attempts. Default: that of the type.
    pub max_attempts: Option<u32>,
    /// Time limit of one attempt, such as `30s`. Default: that of the type.
    pub timeout: Option<String>,
    /// Unique key: while an unfinished job of the same type holds it, nothing is added.
    pub key: Option<String>,
    /// Take the place of a waiting job that holds the key, or wait for the end of a running one.
    #[serde(default)]
    pub replace: bool,
    /// With `replace`: start at the latest this long after the job was first enqueued.
    pub max_wait: Option<String>,
    /// Hold the key for this long, even if the job completes before.
    pub unique_for: Option<String>,
    /// Names with values, by which the job can be found.
    #[serde(default)]
    pub tags: BTreeMap<String, String>,
    /// Cancel the job if its first attempt has not started this long after it is due. Default: that of the type.
    pub start_within: Option<String>,
    /// Jobs of a type take turns by group, and share the limits `per_group` of their group.
    pub group: Option<String>,
    /// Of many jobs that are enqueued together: a name for later ones, to be used in `after` and `after_settled`.
    pub r#ref: Option<String>,
    /// Start after these jobs have completed. If one of them is dead or cancelled, this job is cancelled.
    #[serde(default)]
    pub after: Vec<String>,
    /// Start after these jobs have ended, whether they completed or not.
    #[serde(default)]
    pub after_settled: Vec<String>,
    /// The trace that the job continues, as W3C Trace Context writes it.
    pub traceparent: Option<String>,
    /// Only for the follow-ups of an external worker: the job's id, a new UUID in lower case. Default: one is generated.
    pub id: Option<String>,
}

/// Tells `null` from an absent value.
pub(crate) fn deserialize_some<'de, D: Deserializer<'de>>(value: D) -> Result<Option<Box<RawValue>>, D::Error> {
    Box::<RawValue>::deserialize(value).map(Some)
}

impl JobFields {
    /// The maximum size of a job as JSON, in bytes: its payload, and 64 KiB for the other fields.
    pub(crate) fn max_len(settings: &Settings) -> usize {
        settings.queue.max_payload.saturating_add(64 << 10)
    }

    /// Parses a JSON object.
    ///
    /// # Errors
    /// When it is something else, or has unknown fields or wrong values.
    pub(crate) fn parse(object: &[u8]) -> Result<Self, String> {
        if !object.trim_ascii_start().starts_with(b"{") {
            return Err("it is not a JSON object".to_owned());
        }
        serde_json::from_slice(object).map_err(|error| error.to_string().replace(" at line 1 column", " at column"))
    }

    /// The payload as text.
    pub(crate) fn payload(&self) -> String {
        self.payload.as_ref().map_or_else(|| "{}".to_owned(), |raw| raw.get().to_owned())
    }

    /// Checks the fields and makes the job, without its parents.
    pub fn job(&self, payload: String, settings: &Settings) -> Result<NewJob, Failure> {
        if self.id.is_some() {
            let failure = Failure::usage("`id` is only accepted for the follow-ups of an external worker");
            return Err(failure.hint("leave it out, or use `key` to avoid duplicates"));
        }
        let request = JobRequest {
            job_type: self.r#type.clone(),
            payload,
            priority: self.priority,
            due: due(self.at.as_deref(), self.r#in.as_deref())?.unwrap_or(Due::In(Duration::ZERO)),
            max_attempts: self.max_attempts,
            key: self.key.clone(),
            options: self.options(),
        };
        let job = request.validate(&settings.worker.job_types).map_err(refused)?;
        Ok(NewJob { after: Vec::new(), ..job })
    }

    fn options(&self) -> JobOptions {
        JobOptions {
            timeout: self.timeout.clone(),
            group: self.group.clone(),
            tags: self.tags.clone(),
            start_within: self.start_within.clone(),
            replace: self.replace,
            max_wait: self.max_wait.clone(),
            unique_for: self.unique_for.clone(),
            after: self.after.clone(),
            after_settled: self.after_settled.clone(),
            traceparent: self.traceparent.clone(),
        }
    }

    /// The parents as they were written, each with whether any outcome satisfies the dependency.
    pub(crate) fn parents(&self) -> impl Iterator<Item = (&String, bool)> {
        let settled = self.after_settled.iter().map(|parent| (parent, true));
        self.after.iter().map(|parent| (parent, false)).chain(settled)
    }

    /// Looks up the parents, whose ids may be abbreviated.
    ///
    /// # Errors
    /// When there is no such job, or it has ended so that the new job could never start.
    pub async fn find_parents(&self, store: &dyn Inspector) -> Result<Vec<Dependency>, RequestError> {
        let mut found = Vec::new();
        for (typed, any_end) in self.parents() {
            let parent = job_id(store, &Id::parse(typed).map_err(usage)?).await?;
            let status = store.find(&parent).await?.ok_or_else(|| no_such_job(&parent))?.status;
            let dependency = Dependency { parent, any_end };
            require_completable(&dependency, status).map_err(refused)?;
            found.push(dependency);
        }
        Ok(found)
    }
}

/// Checks the parents that a batch of jobs has in the queue. One that doesn't exist is left for the store to refuse.
///
/// # Errors
/// When a parent has ended so that its child could never start.
pub async fn check_parents(jobs: &[NewJob], store: &dyn Inspector) -> Result<(), RequestError> {
    let mut checked: HashSet<&Id> = jobs.iter().map(|job| &job.id).collect();
    for after in jobs.iter().flat_map(|job| &job.after).filter(|after| !after.any_end) {
        if checked.insert(&after.parent)
            && let Some(job) = store.find(&after.parent).await?
        {
            require_completable(after, job.status).map_err(refused)?;
        }
    }
    Ok(())
}

/// Makes many jobs that are enqueued together.
pub struct ManyJobs<'s> {
    settings: &'s Settings,
    known: &'s KnownTypes,
    /// The ids of earlier jobs by their `ref`.
    refs: HashMap<String, Id>,
    accepts_ids: bool,
}

impl<'s> ManyJobs<'s> {
    /// Starts an empty batch whose jobs are validated against `settings` and the `known` types.
    pub fn new(settings: &'s Settings, known: &'s KnownTypes) -> Self {
        Self { settings, known, refs: HashMap::new(), accepts_ids: false }
    }

    /// Lets jobs have an `id`. An external worker has to know the ids before it stores them as the value of a step.
    pub(crate) fn accepting_ids(self) -> Self {
        Self { accepts_ids: true, ..self }
    }

    /// The maximum size of one job as JSON, in bytes.
    pub(super) fn max_len(&self) -> usize {
        JobFields::max_len(self.settings)
    }

    /// The next job, from a JSON object.
    ///
    /// # Errors
    /// In one line, what is wrong with it.
    pub fn add(&mut self, object: &[u8]) -> Result<NewJob, String> {
        let fields = JobFields::parse(object)?;
        self.job(fields).map_err(|failure| failure.in_one_line())
    }

    /// The next job.
    ///
    /// # Errors
    /// When a field is wrong.
    fn job(&mut self, mut fields: JobFields) -> Result<NewJob, Failure> {
        let id = fields.id.take_if(|_| self.accepts_ids);
        let mut job = fields.job(fields.payload(), self.settings)?;
        if let Some(id) = id {
            job.id = chosen_id(&id)?;
        }
        // Any other name is the id of a job.
        let parent = |name: &String| self.refs.get(name).cloned().map_or_else(|| Id::parse(name).map_err(usage), Ok);
        let parents = fields.parents().map(|(name, any_end)| Ok(Dependency { parent: parent(name)?, any_end }));
        job.after = parents.collect::<Result<_, Failure>>()?;
        self.known.require(&job.job_type, self.settings)?;
        if let Some(name) = &fields.r#ref
            && self.refs.insert(name.clone(), job.id.clone()).is_some()
        {
            return Err(Failure::usage(format!("an earlier line has the ref `{name}` too")));
        }
        Ok(job)
    }
}

/// Only accepts UUIDs, so that a worker can't take or probe the ids that an application assigns.
fn chosen_id(text: &str) -> Result<Id, Failure> {
    let is_canonical = |id: &Id| id.is_uuid() && text.len() == 36 && text == text.to_ascii_lowercase();
    let id = Id::parse(text).ok().filter(is_canonical);
    id.ok_or_else(|| Failure::usage("`id` is not a UUID: expected 36 characters in lower case, with hyphens"))
}

/// When a job is due; `None` if neither is given.
pub(crate) fn due(at: Option<&str>, delay: Option<&str>) -> Result<Option<Due>, Failure> {
    match (at, delay) {
        (Some(_), Some(_)) => Err(Failure::usage("both `at` and `in` are given: expected one of them")),
        (Some(text), None) => parse::instant(text).map(|instant| Some(Due::At(instant))),
        (None, Some(text)) => match parse::duration(text)? {
            delay if delay <= parse::MAX_DELAY => Ok(Some(Due::In(delay))),
            _ => Err(Failure::usage(format!("`{text}` is too far ahead: expected at most 1000 years"))),
        },
        (None, None) => Ok(None),
    }
}

/// The limit of one attempt, at most what the type allows.
pub(crate) fn timeout(text: &str, max: Duration) -> Result<Duration, Failure> {
    job_options::timeout(text, max).map_err(refused)
}

fn refused(error: JobOptionError) -> Failure {
    let code = if matches!(error, JobOptionError::FinishedParent(..)) { Code::Conflict } else { Code::Usage };
    let failure = Failure::new(code, error.to_string());
    match error.hint() {
        Some(hint) => failure.hint(hint),
        None => failure,
    }
}

/// Wrong input.
pub(crate) fn usage(error: impl Display) -> Failure {
    Failure::usage(error.to_string())
}

/// What became of a job that was enqueued.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[schemars(rename = "EnqueuedJob")]
pub struct EnqueuedObject {
    /// The id of the job; if another job holds its key, the id of that one.
    pub(crate) id: String,
    /// Whether it was added.
    pub(crate) added: bool,
    /// Whether the job that holds the key has the new payload and time.
    replaced: bool,
}

impl From<&Enqueued> for EnqueuedObject {
    fn from(result: &Enqueued) -> Self {
        Self {
            id: result.id().as_str().to_owned(),
            added: matches!(result, Enqueued::Added(_)),
            replaced: matches!(result, Enqueued::Replaced(_)),
        }
    }
}
