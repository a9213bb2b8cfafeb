//! Finds jobs by what users type: an id, an alias, or an unambiguous abbreviation of a UUID.

use jobq_queue::{Id, Inspector, Resolved};

use crate::api::format::cell::cell;
use crate::api::{Code, Failure, RequestError};

/// The number of characters at the end of a UUID that the dashboard displays.
const SHORT_ID: usize = 8;

/// Resolves an id, an unambiguous prefix of a UUID, or the end of a UUID as the dashboard displays it. Generated ids are
/// lowercase, but uppercase is accepted because some programs display them that way.
pub async fn job_id(store: &dyn Inspector, typed: &Id) -> Result<Id, RequestError> {
    let mut resolved = store.resolve(typed).await?;
    if resolved == Resolved::NotFound
        && let Some(holder) = store.alias(typed).await?
    {
        return Ok(holder);
    }
    if resolved == Resolved::NotFound
        && let Ok(lower) = Id::parse(&typed.as_str().to_ascii_lowercase())
        && lower != *typed
    {
        resolved = store.resolve(&lower).await?;
    }
    if resolved == Resolved::NotFound
        && let Some(end) = short_id(typed)
    {
        resolved = store.resolve_end(&end).await?;
    }
    match resolved {
        Resolved::Job(id) if id.is_uuid() || id.as_str().eq_ignore_ascii_case(typed.as_str()) => Ok(id),
        Resolved::Job(_) | Resolved::NotFound => Err(no_such_job(typed).into()),
        Resolved::Ambiguous(ids) => {
            let more = if ids.len() < Resolved::LISTED { "" } else { "\n…" };
            let ids: String = ids.iter().map(|id| format!("\n{}", cell(id.as_str(), 255))).collect();
            let place =
                if ids.trim_start().starts_with(&typed.as_str().to_ascii_lowercase()) { "starts" } else { "ends" };
            let message = format!("more than one job has an id that {place} with `{typed}`:{ids}{more}");
            Err(Failure::usage(message).hint("type more of the id").into())
        }
    }
}

/// Returns the digits of a short id such as `…3f6b8c2d`, whose ellipsis is optional.
fn short_id(typed: &Id) -> Option<Id> {
    let digits = typed.as_str().trim_start_matches(['…', '.']);
    if digits.len() != SHORT_ID || !digits.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return None;
    }
    Some(Id::stored(&digits.to_ascii_lowercase()))
}

/// Returns the error for an unknown job id.
pub fn no_such_job(id: &Id) -> Failure {
    let failure = Failure::new(Code::NotFound, format!("no job has the id `{id}`"));
    if id.as_str().chars().count() < Resolved::MIN_PREFIX {
        return failure.hint(format!("an id prefix needs at least {} characters", Resolved::MIN_PREFIX));
    }
    failure.hint("`jobq list` shows the ids")
}
