//! Debouncing: a new job takes the place of the unfinished job that holds its key. [`Replacement`] decides how.

use std::collections::{BTreeMap, BTreeSet};

use super::assignment::Assignment;
use super::dependencies::{self, NewDependency};
use super::holders::{ByKey, TypedKey, for_each_key};
use super::{awaited, signals, stale_signals, successors};
use crate::model::manual_change::REPLACEMENT;
use crate::policy::replace::{self, Replacement};
use crate::sql::{Params, Result, Row, Sql, Tx, column, sql};
use crate::{Id, JobRef, NewJob, OnDuplicate, Timestamp};

macro_rules! holder_columns {
    () => {
        "seq, id, status, started_at IS NOT NULL AS has_started, has_steps, created_at, enqueued_by"
    };
}

const LOCK_HOLDERS: Sql = for_each_key!(
    holder_columns!(),
    "jobs__key",
    "unique_key",
    "AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed') {postgres: FOR NO KEY UPDATE}"
);

const LOCK_SUCCESSORS: Sql =
    for_each_key!(holder_columns!(), "jobs__next_key", "next_key", "{postgres: FOR NO KEY UPDATE}");

/// The columns that [`OVERWRITE`] sets.
macro_rules! overwritten {
    () => {
        "(payload, priority, max_attempts, timeout_ms, tags, start_by, unique_until, group_key, traceparent, scheduled_at,
          error {sqlite: , deferred})"
    };
}

/// The new values of those columns. On PostgreSQL they come from `new_rows`.
macro_rules! new_values {
    () => {
        "{sqlite: ($2, $3, $4, $5, $6, $7, $8, $9, $10, $11, NULL, $11 > $now)}
         {postgres: (p2, p3, p4, p5, p6, p7, p8, p9, p10, p11, NULL)}"
    };
}

macro_rules! new_rows {
    () => {
        "unnest($1::bigint[], $2::json[], $3::bigint[], $4::bigint[], $5::bigint[], $6::jsonb[], $7::timestamptz[],
            $8::timestamptz[], $9::text[], $10::text[], $11::timestamptz[]) AS new (p1, p2, p3, p4, p5, p6, p7, p8, p9, p10, p11)"
    };
}

/// Overwrites the jobs `$1` with the values of new jobs. A job keeps its id, its creation time
/// and its dependencies.
const OVERWRITE: Assignment = Assignment {
    update: sql!(
        r#"UPDATE "jobs" SET "#,
        overwritten!(),
        " = ",
        new_values!(),
        "{postgres: FROM ",
        new_rows!(),
        "} WHERE seq = {sqlite: $1} {postgres: p1}"
    ),
    is_in_effect: sql!(
        r#"SELECT 1 FROM "jobs" {postgres: CROSS JOIN "#,
        new_rows!(),
        "} WHERE seq = {sqlite: $1} {postgres: p1} AND ",
        overwritten!(),
        "{postgres: ::text =} {sqlite: IS}",
        new_values!(),
        "{postgres: ::text}"
    ),
};

/// Cancels each of the jobs `$1` with the corresponding error in `$2`.
const SUPERSEDE: Sql = sql!(
    r#"
    UPDATE "jobs" SET status = 'cancelled', completed_at = $now, cancelled_by = 'replacement',
    {sqlite: error = $2 WHERE seq = $1}
    {postgres: error = why FROM unnest($1::bigint[], $2::text[]) AS old (job, why) WHERE seq = old.job}"#
);

/// Makes the jobs that depend on each old job in `$1` depend on its successor in `$2` instead.
///
/// A dependency that a handler's wait has added stays with the old job. A handler may read the results of certain jobs
/// only, and the successor might not be one of them.
const INHERIT_CHILDREN: Sql = sql!(
    r#"
    UPDATE "jobs__after" {sqlite: SET parent = $2 WHERE parent = $1}
    {postgres: SET parent = moved.new FROM unnest($1::bigint[], $2::bigint[]) AS moved (old, new) WHERE parent = moved.old}
      AND NOT awaited"#
);

/// Makes each successor in `$2` wait for the unfinished parents of its old job in `$1`.
const INHERIT_PARENTS: Sql = sql!(
    r#"
    INSERT INTO "jobs__after" (seq, parent, any_end)
    {sqlite: SELECT $2, parent, any_end FROM "jobs__after" AS after WHERE seq = $1}
    {postgres: SELECT moved.new, parent, any_end
               FROM unnest($1::bigint[], $2::bigint[]) AS moved (old, new), "jobs__after" AS after WHERE seq = moved.old}
      AND EXISTS (SELECT 1 FROM "jobs" WHERE seq = after.parent AND completed_at IS NULL)"#
);

/// Describes how a new job has replaced the job that held its unique key.
pub(super) struct Replaced {
    pub(super) how: Replacement,
    pub(super) holder: Id,
    /// The job that now has the new payload: the holder if it was overwritten, and otherwise the inserted job.
    pub(super) job: JobRef,
}

/// The job to replace: the unfinished holder of a key, or its successor.
pub(super) struct Holder {
    pub(super) job: JobRef,
    id: Id,
    pub(super) how: Replacement,
    created_at: Timestamp,
    enqueued_by: Option<Id>,
}

impl Holder {
    fn read(row: &dyn Row) -> Result<Self> {
        Ok(Self {
            job: row.get("seq")?,
            id: row.get("id")?,
            how: Replacement::of(row.get("status")?, row.get("has_started")?, row.get("has_steps")?),
            created_at: row.get("created_at")?,
            enqueued_by: row.get("enqueued_by")?,
        })
    }

    /// Describes this holder's replacement by a payload that is now in the row `job`.
    pub(super) fn replaced_in(&self, job: JobRef) -> Replaced {
        Replaced { how: self.how, holder: self.id.clone(), job }
    }
}

/// A job that has been inserted to replace `holder`.
pub(super) struct Inserted<'a> {
    pub(super) holder: &'a Holder,
    pub(super) new: &'a NewJob,
    pub(super) job: JobRef,
}

/// The locked jobs that new jobs want to replace.
pub(super) struct Replaceable {
    holders: ByKey<Holder>,
    successors: ByKey<Holder>,
}

impl Replaceable {
    pub(super) async fn lock(tx: &dyn Tx, keys: &BTreeSet<TypedKey<'_>>) -> Result<Self> {
        let holders = ByKey::read(tx, LOCK_HOLDERS, keys, Holder::read).await?;
        let successors = ByKey::read(tx, LOCK_SUCCESSORS, keys, Holder::read).await?;
        Ok(Self { holders, successors })
    }

    /// Returns the unfinished holder of `key`, or its successor if it has one.
    pub(super) fn get(&self, key: TypedKey<'_>) -> Option<&Holder> {
        let holder = self.holders.get(key)?;
        Some(self.successors.get(key).unwrap_or(holder))
    }
}

/// Overwrites each holder with the job next to it. A holder that occurs several times gets the values of the last job.
pub(super) async fn overwrite(tx: &dyn Tx, overwrites: &[(&Holder, &NewJob)]) -> Result<()> {
    let now = tx.now();
    let mut last = BTreeMap::new();
    let mut former_creators = BTreeMap::new();
    for &(holder, new) in overwrites {
        let OnDuplicate::Replace { max_wait } = new.on_duplicate else { continue };
        last.insert(holder.job, (new, replace::due(new, holder.created_at, max_wait, now)));
        if let Some(creator) = replace::former_creator(holder.enqueued_by.as_ref(), new) {
            former_creators.insert(holder.job, creator);
        }
    }

    let payloads = last.iter().map(|(job, (new, _))| (*job, &new.payload)).collect();
    for job in stale_signals::among(tx, &payloads).await? {
        stale_signals::delete(tx, job, REPLACEMENT).await?;
    }

    let (jobs, values): (Vec<JobRef>, Vec<(&NewJob, Timestamp)>) = last.into_iter().unzip();
    let rows: Params<'_> = &[
        &jobs,
        &column(&values, |(new, _)| &new.payload),
        &column(&values, |(new, _)| new.priority),
        &column(&values, |(new, _)| new.max_attempts),
        &column(&values, |(new, _)| new.timeout_millis()),
        &column(&values, |(new, _)| new.tags.to_json()),
        &column(&values, |(new, due)| new.start_by(*due, now)),
        &column(&values, |(new, _)| new.unique_until(now)),
        &column(&values, |(new, _)| &new.group),
        &column(&values, |(new, _)| &new.trace_parent),
        &column(&values, |(_, due)| due),
    ];
    OVERWRITE.apply(tx, jobs.len(), rows).await?;
    awaited::disown(tx, &former_creators).await
}

/// Cancels those holders that the job next to them supersedes, so that it can be inserted with their key. Call
/// [`hand_over`] after that.
pub(super) async fn free_keys(tx: &dyn Tx, replaced: &[(&Holder, &NewJob)]) -> Result<()> {
    let superseded: Vec<_> = replaced.iter().filter(|(holder, _)| holder.how == Replacement::Supersede).collect();
    let cancelled = column(&superseded, |(holder, _)| holder.job);
    let errors = column(&superseded, |(_, new)| replace::superseded_error(&new.id));
    tx.execute_on(cancelled.len(), SUPERSEDE, &[&cancelled, &errors]).await?;
    dependencies::parents_changed(tx, &cancelled).await
}

/// Makes each job inherit from its holder if that was superseded, and otherwise become its successor.
pub(super) async fn hand_over(tx: &dyn Tx, inserted: &[Inserted<'_>]) -> Result<()> {
    let (heirs, waiting): (Vec<&Inserted<'_>>, Vec<&Inserted<'_>>) =
        inserted.iter().partition(|inserted| inserted.holder.how == Replacement::Supersede);
    let old = column(&heirs, |heir| heir.holder.job);
    let new = column(&heirs, |heir| heir.job);
    // Children move first. If one superseded job waited for another, its replacement then waits for the other's.
    tx.execute(INHERIT_CHILDREN, &[&old, &new]).await?;
    tx.execute(INHERIT_PARENTS, &[&old, &new]).await?;
    inherit_signals(tx, &heirs).await?;
    dependencies::parents_changed(tx, &new).await?;

    let keys: Vec<_> = waiting.iter().filter_map(|next| Some((next.job, next.new.key.as_ref()?))).collect();
    successors::appoint(tx, &keys).await?;
    let waits = column(&waiting, |next| NewDependency { child: &next.new.id, parent: &next.holder.id, any_end: true });
    dependencies::add(tx, &waits).await
}

/// Moves the signals of each superseded job to its heir, if that has the same payload.
async fn inherit_signals(tx: &dyn Tx, heirs: &[&Inserted<'_>]) -> Result<()> {
    let payloads = heirs.iter().map(|heir| (heir.holder.job, &heir.new.payload)).collect();
    let stale = stale_signals::among(tx, &payloads).await?;
    let same: Vec<_> = heirs.iter().filter(|heir| !stale.contains(&heir.holder.job)).collect();
    signals::inherit(tx, &column(&same, |heir| heir.holder.job), &column(&same, |heir| heir.job)).await
}
