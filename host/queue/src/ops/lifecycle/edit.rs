//! Updates a waiting job.

use std::time::Duration;

use super::assignment::Assignment;
use super::target::Target;
use super::{changes, stale_signals, steps, unread_signals, waits};
use crate::policy::expiry::Timing;
use crate::policy::rerun;
use crate::sql::{Result, Tx, sql};
use crate::{DropSteps, Edit, Edited, Event, Id, JobRef};

/// Changes the job `$1`. For each of `$2` to `$6`, NULL leaves the column as it is.
const EDIT: Assignment = Assignment {
    update: sql!(
        r#"
        UPDATE "jobs"
        SET (payload, priority, max_attempts, timeout_ms, group_key, scheduled_at, start_by {sqlite: , deferred})
          = (coalesce($2, payload), coalesce($3, priority), coalesce($4, max_attempts), coalesce($5, timeout_ms),
               coalesce($6, group_key), $7::timestamptz, $8::timestamptz {sqlite: , $7 > $now})
        WHERE seq = $1"#
    ),
    is_in_effect: sql!(
        r#"
        SELECT 1 FROM "jobs" WHERE seq = $1
          AND (payload, priority, max_attempts, timeout_ms, group_key, scheduled_at, start_by {sqlite: , deferred})
              {postgres: ::text =} {sqlite: IS}
              (coalesce($2, payload), coalesce($3, priority), coalesce($4, max_attempts), coalesce($5, timeout_ms),
               coalesce($6, group_key), $7::timestamptz, $8::timestamptz {sqlite: , $7 > $now}){postgres: ::text}"#
    ),
};

pub(crate) async fn edit(tx: &dyn Tx, id: &Id, edit: &Edit) -> Result<Edited> {
    let Some(Target { job, status, timing, .. }) = Target::by_id(tx, id).await? else { return Ok(Edited::NotFound) };
    if status.after(Event::Claim).is_none() {
        return Ok(Edited::Forbidden(status));
    }
    let Edit { payload, priority, max_attempts, group, .. } = edit;
    if stale_signals::would_outdate(tx, job, payload.as_ref()).await? {
        if let Some(name) = first_replayed_signal(tx, job, id, &DropSteps::None).await? {
            return Ok(Edited::Signalled(name));
        }
        stale_signals::delete(tx, job, &tx.author()).await?;
    }

    let now = tx.now();
    let Timing { scheduled_at, start_by, .. } =
        edit.due.map_or(timing, |due| timing.rescheduled(due.instant(now), now));
    let timeout = edit.timeout.map(|timeout| timeout.max(Duration::from_millis(1)));
    EDIT.apply(tx, 1, &[&job, payload, priority, max_attempts, &timeout, group, &scheduled_at, &start_by]).await?;
    if edit.due.is_some() {
        waits::move_sleep(tx, job, scheduled_at).await?;
    }
    changes::add(tx, job, "edited", &edit.detail(now)).await?;
    Ok(Edited::Done)
}

/// Returns the first signal that a replay of `job` would hand to its handler, once `dropped` have been deleted.
pub(super) async fn first_replayed_signal(
    tx: &dyn Tx,
    job: JobRef,
    id: &Id,
    dropped: &DropSteps,
) -> Result<Option<String>> {
    let signals = unread_signals::names(tx, job).await?;
    Ok(rerun::first_replayed_signal(&steps::of_job(tx, id).await?, &signals, dropped))
}
