//! The flags that say which jobs: the same for `list`, `retry`, `cancel` and `delete`.

use clap::ValueEnum;
use jobq_queue::{DigestPrefix, Filter, JobTime, Moment, Search, Status};

use super::parse;
use crate::exit::Failure;

#[derive(Clone, Debug, clap::Args)]
pub(crate) struct FilterArgs {
    /// Jobs in these states, separated by commas; can be repeated
    #[arg(long, ignore_case = true, value_delimiter = ',', value_parser = parse::status(&Status::ALL))]
    pub(crate) status: Vec<Status>,
    /// Jobs of this type
    #[arg(long = "type", value_name = "TYPE")]
    pub(crate) job_type: Option<String>,
    /// Jobs with this tag; if repeated, jobs with all of these tags
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse::tag)]
    tag: Vec<(String, String)>,
    /// Jobs that were enqueued with this unique key
    #[arg(long)]
    key: Option<String>,
    /// Jobs of this group
    #[arg(long)]
    group: Option<String>,
    /// Jobs whose latest error contains this text, ignoring case
    #[arg(long, value_name = "TEXT")]
    error: Option<String>,
    /// Jobs whose payload, tags, key, group, error or id contain this text, ignoring ASCII case
    #[arg(long, value_name = "TEXT", value_parser = Search::parse)]
    search: Option<Search>,
    /// Jobs that ran on this version of a handler: the SHA-256 of its file, or a prefix of it
    #[arg(long, value_name = "SHA256", value_parser = DigestPrefix::parse)]
    digest: Option<DigestPrefix>,
    /// Jobs from this moment on: a duration ago such as 2h, RFC 3339, or a local date and time such as "2026-12-01 03:00"
    #[arg(long, value_name = "TIME", value_parser = parse::moment)]
    since: Option<Moment>,
    /// Jobs before this moment
    #[arg(long, value_name = "TIME", value_parser = parse::moment, visible_aliases = ["before", "older-than"])]
    until: Option<Moment>,
    /// What `--since` and `--until` compare [default: the end of jobs or, if they are unfinished, their creation]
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
    /// The jobs that the flags name. `by` is what `--since` and `--until` compare without `--by`.
    pub(crate) fn filter(&self, by: JobTime) -> Result<Filter, Failure> {
        if self.by.is_some() && self.since.is_none() && self.until.is_none() {
            return Err(Failure::usage("`--by` says what `--since` and `--until` compare: give one of them too"));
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
                None => by,
            },
            since: self.since,
            until: self.until,
            ..Filter::default()
        })
    }
}
