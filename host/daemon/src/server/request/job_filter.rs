//! The job filter, which is accepted both as query parameters and in a request body.

use std::collections::BTreeMap;

use jobq_queue::{DigestPrefix, Filter, Id, JobTime, Search, Status, Tags, Waiting};
use schemars::JsonSchema;
use serde::Deserialize;

use super::parameters::Parameters;
use crate::api::format::parse;
use crate::server::problem::Problem;

/// Selects jobs. A job must match every field that is set.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct JobFilter {
    /// Only jobs in one of these states. As a query parameter, separate them with commas.
    pub(crate) status: Vec<String>,
    /// Only pending or failed jobs that are waiting for a worker (`due`), their scheduled time (`scheduled`), their
    /// parents (`blocked`), a signal, other jobs or a sleep in their handler (`suspended`), or code that fits their
    /// history (`stuck`).
    waiting: Option<String>,
    /// Only jobs of this type.
    pub(crate) r#type: Option<String>,
    /// Only jobs with this unique key, whether or not they still hold it.
    key: Option<String>,
    /// Only jobs in this group.
    group: Option<String>,
    /// Only jobs with all of these tags. As a query parameter, write `name=value` and repeat it for each tag.
    tag: BTreeMap<String, String>,
    /// Only jobs whose latest error contains this text, ignoring case.
    pub(crate) error: Option<String>,
    /// Only jobs whose id, payload, unique key, group, error or tags (as `name=value`) contain this text, ignoring
    /// ASCII case.
    search: Option<String>,
    /// Only jobs that were enqueued by the handler of the job with this full id.
    enqueued_by: Option<String>,
    /// Only jobs in the group of dead jobs with this fingerprint.
    pub(super) dead_group: Option<String>,
    /// Only jobs that ran on this handler version, given as the SHA-256 of its file or a prefix of it.
    digest: Option<String>,
    /// Only jobs whose id starts with this text.
    id: Option<String>,
    /// The start of the time range, inclusive: an RFC 3339 timestamp, or a duration before now such as `2h`.
    since: Option<String>,
    /// The end of the time range, exclusive, in the same format as `since`.
    until: Option<String>,
    /// The timestamp that `since` and `until` apply to: `created`, `started` or `ended`.
    by: Option<String>,
}

impl JobFilter {
    /// Extracts the filter from the query parameters.
    pub(crate) fn take(parameters: &mut Parameters) -> Result<Self, Problem> {
        let status = parameters.one("status")?.unwrap_or_default();
        let tag = parameters.all("tag").iter().map(|tag| parse::tag(tag)).collect::<Result<Vec<_>, _>>()?;
        Ok(Self {
            status: status.split(',').filter(|word| !word.is_empty()).map(str::to_owned).collect(),
            r#type: parameters.one("type")?,
            key: parameters.one("key")?,
            group: parameters.one("group")?,
            tag: parse::tags(&tag)?.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            error: parameters.one("error")?,
            waiting: parameters.one("waiting")?,
            search: parameters.one("search")?,
            enqueued_by: parameters.one("enqueued_by")?,
            dead_group: parameters.one("dead_group")?,
            digest: parameters.one("digest")?,
            id: parameters.one("id")?,
            since: parameters.one("since")?,
            until: parameters.one("until")?,
            by: parameters.one("by")?,
        })
    }

    /// Returns whether the filter names at least one state, and only final states.
    pub(crate) fn is_for_ended(&self) -> bool {
        !self.status.is_empty() && self.status.iter().all(|word| Status::parse(word).is_some_and(Status::is_terminal))
    }

    /// Converts this filter to the store's `Filter`, ignoring `dead_group`. The argument `by` chooses which of a job's
    /// timestamps `since` and `until` apply to, unless the request has set `self.by`.
    pub(super) fn filter(&self, by: JobTime) -> Result<Filter, Problem> {
        let mut tags = Tags::default();
        for (name, value) in &self.tag {
            tags.set(name, value).map_err(invalid)?;
        }
        let digest = self.digest.as_deref().map(DigestPrefix::parse).transpose();
        Ok(Filter {
            states: self.status.iter().map(|word| status(word)).collect::<Result<_, _>>()?,
            job_type: self.r#type.clone(),
            id: self.id.as_ref().map(|id| id.to_ascii_lowercase()),
            key: self.key.clone(),
            group: self.group.clone(),
            tags,
            error: self.error.clone(),
            waiting: self.waiting.as_deref().map(waiting).transpose()?,
            search: self.search.as_deref().map(Search::parse).transpose().map_err(invalid)?,
            enqueued_by: self.enqueued_by.as_deref().map(Id::parse).transpose().map_err(invalid)?,
            digest: digest.map_err(invalid)?,
            by: match self.by.as_deref() {
                None => by,
                Some("created") => JobTime::Created,
                Some("started") => JobTime::Started,
                Some("ended") => JobTime::Ended,
                Some(other) => {
                    let detail = format!("`by` cannot be `{other}`: expected created, started or ended");
                    return Err(Problem::bad_request(detail));
                }
            },
            since: self.since.as_deref().map(parse::moment).transpose()?,
            until: self.until.as_deref().map(parse::moment).transpose()?,
            ..Filter::default()
        })
    }
}

fn status(word: &str) -> Result<Status, Problem> {
    if let Some(status) = Status::parse(word) {
        return Ok(status);
    }
    let expected = Status::ALL.map(Status::as_str).join(", ");
    Err(Problem::bad_request(format!("`{word}` is not a state")).hint(format!("expected {expected}")))
}

fn waiting(word: &str) -> Result<Waiting, Problem> {
    let found = Waiting::ALL.into_iter().find(|waiting| waiting.as_str() == word);
    found.ok_or_else(|| {
        invalid(format!("`waiting` cannot be `{word}`: expected due, scheduled, blocked, suspended or stuck"))
    })
}

fn invalid(error: impl ToString) -> Problem {
    Problem::bad_request(error.to_string())
}
