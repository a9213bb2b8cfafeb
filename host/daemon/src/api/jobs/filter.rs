//! The job filter, which is accepted both as query parameters and in a request body.

use std::collections::BTreeMap;

use jobq_queue::{DigestPrefix, Filter, Id, JobTime, Search, Status, Tags, Waiting};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::new_job::usage;
use crate::api::Failure;
use crate::api::format::parse;

/// The words that `status` accepts besides the statuses, each with the status that its jobs have.
pub const NARROW_STATES: [(Waiting, Status); 2] =
    [(Waiting::Suspended, Status::Pending), (Waiting::Stuck, Status::Failed)];

/// Selects jobs. A job must match every field that is set.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct JobFilter {
    /// Only jobs in one of these states. As a query parameter, separate them with commas. On their own, `suspended` and
    /// `stuck` select the pending or failed jobs that are waiting for that.
    pub status: Vec<String>,
    /// Only pending or failed jobs that are waiting for a worker (`due`), their scheduled time (`scheduled`), their
    /// parents (`blocked`), a signal, other jobs or a sleep in their handler (`suspended`), or code that fits their
    /// history (`stuck`).
    pub waiting: Option<String>,
    /// Only jobs of this type.
    pub r#type: Option<String>,
    /// Only jobs with this unique key, whether or not they still hold it.
    pub key: Option<String>,
    /// Only jobs in this group.
    pub group: Option<String>,
    /// Only jobs with all of these tags. As a query parameter, write `name=value` and repeat it for each tag.
    pub tag: BTreeMap<String, String>,
    /// Only jobs whose latest error contains this text, ignoring case.
    pub error: Option<String>,
    /// Only jobs whose id, payload, unique key, group, error or tags (as `name=value`) contain this text, ignoring
    /// ASCII case.
    pub search: Option<String>,
    /// Only jobs that were enqueued by the handler of the job with this full id.
    pub enqueued_by: Option<String>,
    /// Only jobs in the group of dead jobs with this fingerprint.
    pub dead_group: Option<String>,
    /// Only jobs that ran on this handler version, given as the SHA-256 of its file or a prefix of it.
    pub digest: Option<String>,
    /// Only jobs whose id starts with this text.
    pub id: Option<String>,
    /// The start of the time range, inclusive: an RFC 3339 timestamp, or a duration before now such as `2h`.
    pub since: Option<String>,
    /// The end of the time range, exclusive, in the same format as `since`.
    pub until: Option<String>,
    /// The timestamp that `since` and `until` apply to: `created`, `started` or `ended`.
    pub by: Option<String>,
}

impl JobFilter {
    /// Returns whether the filter names at least one state, and only final states.
    pub(crate) fn is_for_ended(&self) -> bool {
        !self.status.is_empty() && self.status.iter().all(|word| Status::parse(word).is_some_and(Status::is_terminal))
    }

    /// Returns the filter as query parameters.
    pub fn to_query(&self) -> Vec<(&'static str, String)> {
        let Self {
            status,
            waiting,
            r#type,
            key,
            group,
            tag,
            error,
            search,
            enqueued_by,
            dead_group,
            digest,
            id,
            since,
            until,
            by,
        } = self;
        let status = if status.is_empty() { None } else { Some(status.join(",")) };
        let single = [
            ("status", &status),
            ("waiting", waiting),
            ("type", r#type),
            ("key", key),
            ("group", group),
            ("error", error),
            ("search", search),
            ("enqueued_by", enqueued_by),
            ("dead_group", dead_group),
            ("digest", digest),
            ("id", id),
            ("since", since),
            ("until", until),
            ("by", by),
        ];
        let single = single.into_iter().filter_map(|(name, value)| Some((name, value.clone()?)));
        single.chain(tag.iter().map(|(name, value)| ("tag", format!("{name}={value}")))).collect()
    }

    /// Returns the statuses that `status` selects, and what the jobs must be waiting for if it is `suspended` or
    /// `stuck`.
    fn states(&self) -> Result<(Vec<Status>, Option<Waiting>), Failure> {
        let is_named = |(waiting, _): &(Waiting, Status)| self.status.iter().any(|word| word == waiting.as_str());
        let Some((waiting, within)) = NARROW_STATES.into_iter().find(is_named) else {
            return Ok((self.status.iter().map(|word| status(word)).collect::<Result<_, _>>()?, None));
        };
        let name = waiting.as_str();
        if self.status.len() > 1 || self.waiting.is_some() {
            let failure = Failure::usage(format!("the status `{name}` can't be combined with other states"));
            return Err(failure.hint(format!("select it on its own, or use `{within}`, which includes those jobs")));
        }
        Ok((vec![within], Some(waiting)))
    }

    /// Converts this filter to the store's `Filter`, ignoring `dead_group`. The argument `by` chooses which of a job's
    /// timestamps `since` and `until` apply to, unless the request has set `self.by`.
    pub(crate) fn filter(&self, by: JobTime) -> Result<Filter, Failure> {
        let mut tags = Tags::default();
        for (name, value) in &self.tag {
            tags.set(name, value).map_err(usage)?;
        }
        if self.by.is_some() && self.since.is_none() && self.until.is_none() {
            return Err(Failure::usage("`by` requires `since` or `until`"));
        }
        if self.r#type.as_ref().is_some_and(|job_type| job_type.contains(',')) {
            return Err(Failure::usage("a filter takes one type, and not a list").hint("omit it to select every type"));
        }
        let (states, narrowed) = self.states()?;
        let digest = self.digest.as_deref().map(DigestPrefix::parse).transpose();
        Ok(Filter {
            states,
            job_type: self.r#type.clone(),
            id: self.id.as_ref().map(|id| id.to_ascii_lowercase()),
            key: self.key.clone(),
            group: self.group.clone(),
            tags,
            error: self.error.clone(),
            waiting: narrowed.or(self.waiting.as_deref().map(waiting).transpose()?),
            search: self.search.as_deref().map(Search::parse).transpose().map_err(usage)?,
            enqueued_by: self.enqueued_by.as_deref().map(Id::parse).transpose().map_err(usage)?,
            digest: digest.map_err(usage)?,
            by: match self.by.as_deref() {
                None => by,
                Some("created") => JobTime::Created,
                Some("started") => JobTime::Started,
                Some("ended") => JobTime::Ended,
                Some(other) => {
                    let detail = format!("`by` cannot be `{other}`: expected created, started or ended");
                    return Err(Failure::usage(detail));
                }
            },
            since: self.since.as_deref().map(parse::moment).transpose()?,
            until: self.until.as_deref().map(parse::moment).transpose()?,
            ..Filter::default()
        })
    }
}

fn status(word: &str) -> Result<Status, Failure> {
    if let Some(status) = Status::parse(word) {
        return Ok(status);
    }
    let expected = Status::ALL.map(Status::as_str).join(", ");
    Err(Failure::usage(format!("`{word}` is not a state")).hint(format!("expected {expected}, suspended or stuck")))
}

fn waiting(word: &str) -> Result<Waiting, Failure> {
    let found = Waiting::ALL.into_iter().find(|waiting| waiting.as_str() == word);
    found.ok_or_else(|| {
        Failure::usage(format!("`waiting` cannot be `{word}`: expected due, scheduled, blocked, suspended or stuck"))
    })
}
