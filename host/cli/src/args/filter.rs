//! The filter flags that `list`, `retry`, `cancel` and `delete` share.

use clap::ValueEnum;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use jobq_queue::{DigestPrefix, Filter, JobTime, Moment, Search, Status, Waiting};

use super::parse;
use crate::exit::Failure;

#[derive(Clone, Debug, clap::Args)]
pub(crate) struct FilterArgs {
    /// Select jobs in these states (comma-separated or repeated)
    #[arg(long, ignore_case = true, value_delimiter = ',', value_parser = State::parser(&Status::ALL))]
    status: Vec<State>,
    /// Select jobs of this type
    #[arg(long = "type", value_name = "TYPE")]
    pub(crate) job_type: Option<String>,
    /// Select jobs with this tag. Repeat it to require several tags
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse::tag)]
    tag: Vec<(String, String)>,
    /// Select jobs that were enqueued with this unique key
    #[arg(long)]
    key: Option<String>,
    /// Select jobs in this group
    #[arg(long)]
    group: Option<String>,
    /// Select jobs whose latest error contains this text, ignoring case
    #[arg(long, value_name = "TEXT")]
    error: Option<String>,
    /// Select jobs whose payload, tags, key, group, error or id contains this text, ignoring ASCII case
    #[arg(long, value_name = "TEXT", value_parser = Search::parse)]
    search: Option<Search>,
    /// Select jobs that ran on this version of a handler, given as its SHA-256 digest or a prefix of it
    #[arg(long, value_name = "SHA256", value_parser = DigestPrefix::parse)]
    digest: Option<DigestPrefix>,
    /// Select jobs from this time onwards. Accepts an age such as `2h`, an RFC 3339 timestamp, or a local time such as
    /// `"2026-12-01 03:00"`
    #[arg(long, value_name = "TIME", value_parser = parse::moment)]
    since: Option<Moment>,
    /// Select jobs from before this time. Accepts the same formats as `--since`
    #[arg(long, value_name = "TIME", value_parser = parse::moment, visible_aliases = ["before", "older-than"])]
    until: Option<Moment>,
    /// The timestamp that `--since` and `--until` apply to [default: `ended`, or `created` for unfinished jobs]
    #[arg(long, value_enum, value_name = "WHAT")]
    by: Option<By>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum By {
    Created,
    Started,
    Ended,
}

/// A value of `--status`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Stored(Status),
    /// The pending jobs that are [suspended](Waiting::Suspended).
    Suspended,
    /// The failed jobs that are [stuck](Waiting::Stuck).
    Stuck,
}

impl State {
    /// Returns a parser that accepts `statuses`, `suspended` if they include `pending`, and `stuck` if they include
    /// `failed`. The clap argument that uses it must set `ignore_case`, or clap rejects a state that isn't typed in lower case.
    pub(crate) fn parser(statuses: &[Status]) -> impl TypedValueParser<Value = Self> + use<> {
        let mut words: Vec<_> = statuses.iter().map(|status| status.as_str()).collect();
        if statuses.contains(&Status::Pending) {
            words.push(Waiting::Suspended.as_str());
        }
        if statuses.contains(&Status::Failed) {
            words.push(Waiting::Stuck.as_str());
        }
        PossibleValuesParser::new(words).map(|word| match Status::parse(&word.to_lowercase()) {
            Some(status) => Self::Stored(status),
            None if word.eq_ignore_ascii_case(Waiting::Stuck.as_str()) => Self::Stuck,
            None => Self::Suspended,
        })
    }

    /// Returns the status that the jobs in this state have.
    pub(crate) const fn status(self) -> Status {
        match self {
            Self::Stored(status) => status,
            Self::Suspended => Status::Pending,
            Self::Stuck => Status::Failed,
        }
    }

    const fn waiting(self) -> Option<Waiting> {
        match self {
            Self::Stored(_) => None,
            Self::Suspended => Some(Waiting::Suspended),
            Self::Stuck => Some(Waiting::Stuck),
        }
    }
}

impl FilterArgs {
    /// Returns the statuses that the selected jobs can have, or none if any will do.
    pub(crate) fn states(&self) -> Vec<Status> {
        self.status.iter().map(|state| state.status()).collect()
    }

    /// Builds the filter. `default_by` applies if `--by` isn't given.
    pub(crate) fn filter(&self, default_by: JobTime) -> Result<Filter, Failure> {
        if self.by.is_some() && self.since.is_none() && self.until.is_none() {
            return Err(Failure::usage("`--by` requires `--since` or `--until`"));
        }
        let narrow = self.status.iter().find_map(|state| Some((state.waiting()?.as_str(), state.status())));
        if let Some((name, status)) = narrow
            && self.status.len() > 1
        {
            let failure = Failure::usage(format!("`--status {name}` can't be combined with other states"));
            return Err(failure.hint(format!("use `{status}`, which includes the {name} jobs")));
        }
        Ok(Filter {
            states: self.states(),
            waiting: self.status.iter().find_map(|state| state.waiting()),
            job_type: self.job_type.clone(),
            key: self.key.clone(),
            group: self.group.clone(),
            tags: parse::tags(&self.tag)?,
            error: self.error.clone(),
            search: self.search.clone(),
            digest: self.digest.clone(),
            by: match self.by {
                Some(By::Created) => JobTime::Created,
                Some(By::Started) => JobTime::Started,
                Some(By::Ended) => JobTime::Ended,
                None => default_by,
            },
            since: self.since,
            until: self.until,
            ..Filter::default()
        })
    }
}
