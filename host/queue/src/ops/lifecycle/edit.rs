//! Updates a waiting job.

use std::time::Duration;

use super::target::Target;
use super::{changes, dependencies};
use crate::sql::{Result, Sql, Tx, sql};
use crate::{Edit, Edited, Event, Id};

const EDIT: Sql = sql!(
    r#"
    UPDATE "jobs" SET payload = coalesce($2, payload), priority = coalesce($3, priority),
        max_attempts = coalesce($4, max_attempts), timeout_ms = coalesce($5, timeout_ms),
        group_key = coalesce($6, group_key), scheduled_at = coalesce($7, scheduled_at),
        start_by = start_by + coalesce($7 - scheduled_at, {sqlite: 0} {postgres: '0'})
        {sqlite: , deferred = coalesce($7 > $now, deferred)}
    WHERE seq = $1"#
);

pub(crate) async fn edit(tx: &dyn Tx, id: &Id, edit: &Edit) -> Result<Edited> {
    let Some(Target { job, status, .. }) = Target::by_id(tx, id).await? else { return Ok(Edited::NotFound) };
    if status.after(Event::Claim).is_none() {
        return Ok(Edited::Forbidden(status));
    }
    let mut due = edit.due.map(|due| due.instant(tx.now()));
    if let Some(instant) = due
        && dependencies::set_due(tx, job, instant).await?
    {
        due = None;
    }
    let timeout = edit.timeout.map(|timeout| timeout.max(Duration::from_millis(1)));
    tx.execute(EDIT, &[&job, &edit.payload, &edit.priority, &edit.max_attempts, &timeout, &edit.group, &due]).await?;
    changes::add(tx, job, "edited", &edit.detail(tx.now())).await?;
    Ok(Edited::Done)
}
