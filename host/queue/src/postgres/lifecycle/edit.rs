//! Updates a waiting job.

use super::{changes, dependencies};
use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::{Edit, Edited, Event, Group, Id, Payload};

/// The lock keeps the state as it is until the end of the transaction.
const FIND: &str = r#"SELECT seq, status FROM "jobs" WHERE id = $1 FOR NO KEY UPDATE"#;

/// The limit for the first attempt keeps its distance from the time when the job is due.
const EDIT: &str = r#"
UPDATE "jobs"
SET payload = coalesce($2::text::json, payload), priority = coalesce($3, priority), max_attempts = coalesce($4, max_attempts),
    timeout_ms = coalesce($5, timeout_ms), group_key = coalesce($7, group_key), scheduled_at = coalesce($6, scheduled_at),
    start_by = CASE WHEN start_by IS NOT NULL THEN greatest('2001-09-09 01:46:40+00',
      least('5138-11-16 09:46:39.999+00', start_by + coalesce($6 - scheduled_at, '0'))) END
WHERE seq = $1"#;

pub(crate) async fn edit(db: &Session, id: &Id, edit: &Edit) -> Result<Edited> {
    let read = |found: &tokio_postgres::Row| Ok((row::reference(found, 0)?, row::status(found, 1)?));
    let Some((job, status)) = db.first(FIND, &[&id.as_str()], read).await? else { return Ok(Edited::NotFound) };
    if status.after(Event::Claim).is_none() {
        return Ok(Edited::Forbidden(status));
    }
    let now = db.now();
    let mut due = edit.due.map(|due| due.instant(now));
    if let Some(instant) = due
        && dependencies::set_due(db, job, instant).await?
    {
        due = None;
    }
    db.execute(
        EDIT,
        &[
            &job.seq(),
            &edit.payload.as_ref().map(Payload::as_str),
            &edit.priority.map(i64::from),
            &edit.max_attempts.map(i64::from),
            &edit.timeout.map(|timeout| row::millis(timeout).max(1)),
            &due,
            &edit.group.as_ref().map(Group::as_str),
        ],
    )
    .await?;
    changes::add(db, job, "edited", edit.detail(now)).await?;
    Ok(Edited::Done)
}
