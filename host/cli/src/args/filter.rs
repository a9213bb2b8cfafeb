//! The filter flags that `list`, `retry`, `cancel` and `delete` share.

use clap::ValueEnum;
use jobq_queue::{DigestPrefix, Filter, JobTime, Moment, Search, Status};

use super::parse;
use crate::exit::Failure;

#[derive(Clone, Debug, clap::Args)]
pub(crate) struct FilterArgs {
    /// Select jobs in these states (comma-separated or repeated)
    #[arg(long, ignore_case = true, value_delimiter = ',', value_parser = parse::status(&Status::ALL))]
    pub(crate) status: Vec<Status>,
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

impl FilterArgs {
    /// Builds the filter. `default_by` applies if `--by` isn't given.
    pub(crate) fn filter(&self, default_by: JobTime) -> Result<Filter, Failure> {
        if self.by.is_some() && self.since.is_none() && self.until.is_none() {
            return Err(Failure::usage("`--by` requires `--since` or `--until`"));
        }
        Ok(Filter {
            states: self.status.clone(),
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
