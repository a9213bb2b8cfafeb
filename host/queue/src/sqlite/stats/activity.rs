//! The activity table, which holds counts by job type and period.
//!
//! Attempts are counted in the transaction that ends them, so the counts stay exact after a crash. This costs one read
//! and one write per type and transaction, rather than per attempt. Enqueued jobs are counted later, from their rows.

use std::time::Duration;

use rusqlite::{Result, params};

use super::{new_jobs, usage};
use crate::model::stats::activity::{LEVELS, Tally};
use crate::model::stats::activity_bytes;
use crate::model::value::timestamp::millis;
use crate::ops::tenants::rows::may_be_tracked;
use crate::sql::{Sql, sql};
use crate::sqlite::db::session::Session;
use crate::sqlite::db::tx::block_on;
use crate::{Activities, Activity, ActivityPeriod, Timestamp};

const COUNTS: Sql = sql!(r#"SELECT counts FROM "jobs__activity" WHERE length = ?1 AND start = ?2 AND type = ?3"#);

const STORE: Sql = sql!(
    r#"
INSERT INTO "jobs__activity" (length, start, type, counts) VALUES (?1, ?2, ?3, ?4)
ON CONFLICT (length, start, type) DO UPDATE SET counts = excluded.counts"#
);

const DELETE: Sql = sql!(r#"DELETE FROM "jobs__activity" WHERE length = ?1 AND start = ?2 AND type = ?3"#);

/// Counts the types that have their own counters. Each such type has a row with `length = 0`, which holds its totals
/// from before the oldest period.
const KNOWN_TYPES: Sql = sql!(r#"SELECT count(*) FROM "jobs__activity" WHERE length = 0"#);

/// Deletes the totals of the types that have been idle for a week, which makes room for other types to have their own
/// counters. Such a type has no rows left but the one with `length = 0`.
const PRUNE_TYPES: Sql = sql!(
    r#"
DELETE FROM "jobs__activity"
WHERE length = 0 AND type NOT IN (SELECT type FROM "jobs__activity" WHERE length > 0)"#
);

/// Reads the oldest `?3` rows whose period is `?1` milliseconds long and starts before `?2`.
const OLD: Sql = sql!(
    r#"
SELECT start, type, counts FROM "jobs__activity" WHERE length = ?1 AND start < ?2 ORDER BY start LIMIT ?3"#
);

/// Reads the rows whose period is `?1` milliseconds long and starts at or after `?2`.
const SINCE: Sql = sql!(r#"SELECT start, type, counts FROM "jobs__activity" WHERE length = ?1 AND start >= ?2"#);

/// How many rows of each period length one call of `fold` merges into longer periods. That takes a few milliseconds.
const MAX_FOLDED: i64 = 500;

/// The maximum number of new jobs that `read` counts from their rows in `jobs`. It has to count them there, because new
/// jobs are added to the activity table only after a delay. Just after an insert of more jobs than this, `read` reports
/// too few enqueued jobs.
const MAX_READ: i64 = 100_000;

/// Adds the attempts that have ended in this transaction to the activity table.
pub(crate) fn write(db: &Session<'_>) -> Result<()> {
    add(db, db.take_tally())
}

pub(crate) fn read(db: &Session<'_>, last: Duration) -> Result<Activities> {
    let since = db.now().before(last);
    let mut periods: Vec<ActivityPeriod> = new_jobs::read(db, MAX_READ)?.tally.into_periods().collect();
    periods.retain(|period| period.start >= since.floor(Activities::PERIOD));
    for length in LEVELS.map(|(length, _)| length).into_iter().chain([Duration::ZERO]) {
        let first = since.floor(length).as_millis();
        periods.extend(db.all(SINCE, [millis(length), first], |row| {
            let activity = activity_bytes::decode(row.get_ref(2)?.as_blob()?);
            Ok(ActivityPeriod { start: row.get(0).map(Timestamp::from_millis)?, job_type: row.get(1)?, activity })
        })?);
    }
    Ok(Activities { now: db.now(), periods })
}

/// Adds `tally` to the rows of the shortest periods.
pub(crate) fn add(db: &Session<'_>, tally: Tally) -> Result<()> {
    let [(length, _), ..] = LEVELS;
    tally.into_periods().try_for_each(|period| add_to_row(db, length, period))
}

fn add_to_row(db: &Session<'_>, length: Duration, period: ActivityPeriod) -> Result<()> {
    let ActivityPeriod { start, job_type, mut activity } = period;
    let key = (millis(length), start.as_millis());
    let counts = |job_type: &str| {
        db.first(COUNTS, params![key.0, key.1, job_type], |row| Ok(activity_bytes::decode(row.get_ref(0)?.as_blob()?)))
    };
    if let Some(before) = counts(&job_type)? {
        activity.merge(&before);
        return store(db, key, &job_type, &activity);
    }
    if has_counts(db, &job_type)? {
        return store(db, key, &job_type, &activity);
    }
    if length == Activities::PERIOD {
        usage::add(db, &ActivityPeriod { start, job_type, activity: activity.clone() })?;
    }
    activity.merge(&counts(Activity::OTHER_TYPES)?.unwrap_or_default());
    store(db, key, Activity::OTHER_TYPES, &activity)
}

fn store(db: &Session<'_>, (length, start): (i64, i64), job_type: &str, activity: &Activity) -> Result<()> {
    db.execute(STORE, params![length, start, job_type, activity_bytes::encode(activity)]).map(drop)
}

/// Returns whether a type has its own counters. A new type gets them unless there are too many types.
fn has_counts(db: &Session<'_>, job_type: &str) -> Result<bool> {
    let always = (0, Activities::BEGINNING.as_millis());
    let is_known = db.first(COUNTS, params![always.0, always.1, job_type], |_| Ok(()))?.is_some();
    if is_known {
        return Ok(true);
    }
    let has_room = block_on(may_be_tracked(db, job_type, known_types(db)?))?;
    if has_room {
        store(db, always, job_type, &Activity::default())?;
    }
    Ok(has_room)
}

fn known_types(db: &Session<'_>) -> Result<u64> {
    Ok(db.first(KNOWN_TYPES, [], |row| row.get(0))?.map_or(0, i64::unsigned_abs))
}

/// Merges a limited number of old periods into periods of the next greater length.
pub(crate) fn fold(db: &Session<'_>) -> Result<()> {
    for (level, (length, kept)) in LEVELS.into_iter().enumerate() {
        let longer = LEVELS.get(level + 1).map_or(Duration::ZERO, |(length, _)| *length);
        let horizon = db.now().before(kept).as_millis();
        let old = db.all(OLD, [millis(length), horizon, MAX_FOLDED], |row| {
            let activity = activity_bytes::decode(row.get_ref(2)?.as_blob()?);
            Ok(ActivityPeriod { start: row.get(0).map(Timestamp::from_millis)?, job_type: row.get(1)?, activity })
        })?;
        let has_folded = !old.is_empty();
        for period in old {
            db.execute(DELETE, params![millis(length), period.start.as_millis(), period.job_type])?;
            if length == Activities::PERIOD {
                usage::add(db, &period)?;
            }
            let start = if longer.is_zero() { Activities::BEGINNING } else { period.start.floor(longer) };
            add_to_row(db, longer, ActivityPeriod { start, ..period })?;
        }
        if length == Activities::PERIOD && has_folded {
            usage::prune(db)?;
        }
        if longer.is_zero() && has_folded && known_types(db)? >= Activity::MAX_TYPES_FOR_TENANTS {
            db.execute(PRUNE_TYPES, [])?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rusqlite::Connection;

    use super::*;
    use crate::OpenMode;
    use crate::model::value::table_name::TableName;
    use crate::sqlite::db::open;
    use crate::sqlite::options::QueueOptions;

    const DAY: Duration = Duration::from_secs(86_400);

    fn fresh(directory: &tempfile::TempDir) -> Connection {
        open::writer(&QueueOptions::new(directory.path().join("queue.db")), OpenMode::Create).unwrap()
    }

    fn enqueued(db: &Session<'_>, last: Duration) -> u64 {
        read(db, last).unwrap().periods.iter().map(|period| period.activity.enqueued).sum()
    }

    /// The test counts one job a minute for ten days.
    #[test]
    fn old_periods_are_folded_and_nothing_is_lost() {
        let directory = tempfile::tempdir().unwrap();
        let connection = fresh(&directory);
        let table = TableName::default();
        let db = Session::new(&connection, &table);
        db.execute(sql!("BEGIN"), []).unwrap();
        let minutes = 10 * 24 * 60;
        for minute in 0..minutes {
            db.tally().count(db.now().before(Duration::from_secs(60 * minute)), "work", |sum| sum.enqueued += 1);
        }
        write(&db).unwrap();
        let rows = || read(&db, Duration::MAX).unwrap().periods.len();
        while rows() > 500 {
            let before = rows();
            fold(&db).unwrap();
            assert!(rows() < before, "{before} rows remain");
        }
        assert_eq!(enqueued(&db, Duration::MAX), minutes);
        for (last, expected) in [(Duration::from_secs(600), 10), (DAY, 24 * 60), (7 * DAY, 7 * 24 * 60)] {
            let found = enqueued(&db, last);
            assert!((expected..=expected + 60).contains(&found), "{found} instead of {expected}");
        }
    }

    #[test]
    fn a_type_that_was_idle_for_a_week_makes_room_for_another() {
        let directory = tempfile::tempdir().unwrap();
        let connection = fresh(&directory);
        let table = TableName::default();
        let db = Session::new(&connection, &table);
        db.execute(sql!("BEGIN"), []).unwrap();
        let count = |job_type: &str, at| {
            db.tally().count(at, job_type, |sum| sum.enqueued += 1);
            write(&db).unwrap();
        };
        (0..Activity::MAX_TYPES).for_each(|number| count(&format!("old-{number}"), db.now().before(9 * DAY)));
        count("new", db.now());
        while !db.all(OLD, [15_000, db.now().before(DAY).as_millis(), 1], |_| Ok(())).unwrap().is_empty() {
            fold(&db).unwrap();
        }
        count("new", db.now());
        let types: BTreeSet<String> =
            read(&db, DAY).unwrap().periods.into_iter().map(|period| period.job_type).collect();
        assert_eq!(types, ["(other)".to_owned(), "new".to_owned()].into());
    }
}
