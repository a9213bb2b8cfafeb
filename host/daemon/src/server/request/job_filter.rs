//! The job filter as query parameters.

use super::parameters::Parameters;
use crate::api::format::parse;
use crate::api::jobs::filter::JobFilter;
use crate::server::problem::Problem;

/// Extracts the filter from the query parameters.
pub(crate) fn take_filter(parameters: &mut Parameters) -> Result<JobFilter, Problem> {
    let status = parameters.one("status")?.unwrap_or_default();
    let tag = parameters.all("tag").iter().map(|tag| parse::tag(tag)).collect::<Result<Vec<_>, _>>()?;
    Ok(JobFilter {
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
