//! The filter flags that `list`, `retry`, `cancel` and `delete` share.

use clap::ValueEnum;
use clap::builder::{NonEmptyStringValueParser, PossibleValuesParser, TypedValueParser};
use jobq_daemon::api::jobs::filter::{JobFilter, NARROW_STATES};
use jobq_queue::{DigestPrefix, Moment, Status};

use super::parse;
use crate::exit::Failure;

#[derive(Clone, Debug, clap::Args)]
pub(crate) struct FilterArgs {
    /// Select jobs in these states (comma-separated or repeated). `suspended` and `stuck` can't be combined with others
    #[arg(long, ignore_case = true, value_delimiter = ',', value_parser = states(&Status::ALL))]
    status: Vec<String>,
    /// Select jobs of this type
    #[arg(long = "type", value_name = "TYPE", value_parser = NonEmptyStringValueParser::new())]
    job_type: Option<String>,
    /// Select jobs with this tag. Repeat it to require several tags
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse::tag)]
    tag: Vec<(String, String)>,
    /// Select jobs that were enqueued with this unique key
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    key: Option<String>,
    /// Select jobs in this group
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    group: Option<String>,
    /// Select jobs whose latest error contains this text, ignoring case
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    error: Option<String>,
    /// Select jobs whose payload, tags, key, group, error or id contains this text, ignoring ASCII case
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    search: Option<String>,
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

/// Returns a parser that accepts `statuses`, `suspended` if they include `pending`, and `stuck` if they include
/// `failed`. The clap argument that uses it must set `ignore_case`, or clap rejects a state that isn't in lower case.
pub(crate) fn states(statuses: &[Status]) -> impl TypedValueParser<Value = String> + use<> {
    let narrow = NARROW_STATES.iter().filter(|(_, within)| statuses.contains(within));
    let words = statuses.iter().map(|status| status.as_str()).chain(narrow.map(|(waiting, _)| waiting.as_str()));
    PossibleValuesParser::new(words).map(|word| word.to_lowercase())
}

impl FilterArgs {
    /// Returns the filter as the API takes it.
    pub(crate) fn filter(&self) -> Result<JobFilter, Failure> {
        Ok(JobFilter {
            status: self.status.clone(),
            r#type: self.job_type.clone(),
            key: self.key.clone(),
            group: self.group.clone(),
            tag: parse::tag_map(&self.tag)?,
            error: self.error.clone(),
            search: self.search.clone(),
            digest: self.digest.as_ref().map(|digest| digest.as_str().to_owned()),
            by: self.by.map(parse::word),
            since: self.since.map(format_moment),
            until: self.until.map(format_moment),
            ..JobFilter::default()
        })
    }
}

/// Formats a time so that a daemon in another time zone reads the same one.
fn format_moment(moment: Moment) -> String {
    match moment {
        Moment::Ago(age) => jobq_duration::format(age),
        Moment::At(time) => time.to_string(),
    }
}
