//! Updates a waiting job.

use rusqlite::{Result, params};

use super::{changes, dependencies};
use crate::sqlite::db::row;
use crate::sqlite::db::session::Session;
use crate::{Edit, Edited, Event, Group, Id, Payload, Timestamp};

const FIND: &str = r#"SELECT seq, status FROM "jobs" WHERE id = ?1"#;

/// The limit for the first attempt keeps its distance from the time when the job is due.
const EDIT: &str = r#"
UPDATE "jobs"
SET payload = coalesce(?2, payload), priority = coalesce(?3, priority), max_attempts = coalesce(?4, max_attempts),
    timeout_ms = coalesce(?5, timeout_ms), group_key = coalesce(?8, group_key), scheduled_at = coalesce(?6, scheduled_at),
    deferred = coalesce(?6 > ?7, deferred),
    start_by = max(1000000000000, min(99999999999999, start_by + coalesce(?6 - scheduled_at, 0)))
WHERE seq = ?1"#;

pub(crate) fn edit(db: &Session<'_>, id: &Id, edit: &Edit) -> Result<Edited> {
    let found = db.first(FIND, [id.as_str()], |row| Ok((row::reference(row, 0)?, row::status(row, 1)?)))?;
    let Some((job, status)) = found else { return Ok(Edited::NotFound) };
    if status.after(Event::Claim).is_none() {
        return Ok(Edited::Forbidden(status));
    }
    let now = db.now();
    let mut due = edit.due.map(|due| due.instant(now));
    if let Some(instant) = due
        && dependencies::set_due(db, job, instant)?
    {
        due = None;
    }
    db.execute(
        EDIT,
        params![
            job.seq(),
            edit.payload.as_ref().map(Payload::as_str),
            edit.priority,
            edit.max_attempts,
            edit.timeout.map(|timeout| row::millis(timeout).max(1)),
            due.map(Timestamp::as_millis),
            now.as_millis(),
            edit.group.as_ref().map(Group::as_str),
        ],
    )?;
    changes::add(db, job, "edited", edit.detail(now))?;
    Ok(Edited::Done)
}
