//! The activity table, which holds counts by job type and period.
//!
//! Attempts are counted in the transaction that ends them, so the counts stay exact after a crash. That transaction
//! only inserts rows, because daemons that updated the same row would wait for each other's commits. [`fold`] later
//! merges the rows of each period. A trigger counts enqueued jobs, whichever program inserts them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio_postgres::Row;

use super::usage;
use crate::model::stats::activity::LEVELS;
use crate::model::stats::activity_bytes;
use crate::model::value::timestamp::millis;
use crate::ops::tenants::rows::may_be_tracked;
use crate::postgres::db::connection::Params;
use crate::postgres::db::error::Result;
use crate::postgres::db::session::Session;
use crate::postgres::db::value::count_in;
use crate::sql::{Sql, sql};
use crate::{Activities, Activity, ActivityPeriod, Timestamp};

/// Inserts a row for each element of the arrays: the period's length in milliseconds (`$1`), its start (`$2`), the job
/// type (`$3`) and the encoded counts (`$4`).
const ADD: Sql = sql!(
    r#"
INSERT INTO "jobs__activity" (length, start, type, counts)
SELECT * FROM unnest($1::bigint[], $2::timestamptz[], $3::text[], $4::bytea[])"#
);

/// For each period length in `$1`, reads the periods that start at or after the corresponding time in `$2`.
const SINCE: Sql = sql!(
    r#"
SELECT length, start, type, enqueued, counts
FROM unnest($1::bigint[], $2::timestamptz[]) AS level (length, since) JOIN "jobs__activity" USING (length)
WHERE start >= since"#
);

/// Deletes and returns the periods that are `$1` milliseconds long and start before `$2`.
const OLD: Sql = sql!(
    r#"
DELETE FROM "jobs__activity" WHERE length = $1 AND start < $2 RETURNING length, start, type, enqueued, counts"#
);

/// Lists the job types that are counted under their own name, rather than under `Activity::OTHER_TYPES`. Each such type
/// has a row with `length = 0`, which accumulates the counts of the periods that are too old to be kept.
const KNOWN_TYPES: Sql = sql!(r#"SELECT DISTINCT type FROM "jobs__activity" WHERE length = 0"#);

/// Deletes the totals (`length = 0`) of the types that have no other rows. Periods are kept for a week, so these types
/// have been idle for that long.
const PRUNE_TYPES: Sql = sql!(
    r#"
DELETE FROM "jobs__activity"
WHERE length = 0 AND type NOT IN (SELECT type FROM "jobs__activity" WHERE length > 0)"#
);

/// Deletes and returns the rows that need merging: those that share their period and type with another row, and those
/// whose type isn't among the known types in `$1`.
const SCATTERED: Sql = sql!(
    r#"
DELETE FROM "jobs__activity" AS part
USING (SELECT length, start, type FROM "jobs__activity" GROUP BY length, start, type
       HAVING count(*) > 1 OR type <> ALL($1)) AS whole
WHERE part.length = whole.length AND part.start = whole.start AND part.type = whole.type
RETURNING part.length, part.start, part.type, part.enqueued, part.counts"#
);

/// Inserts the counts that this transaction has gathered in memory, such as those of the attempts that it has ended.
pub(crate) async fn write(db: &Session) -> Result<()> {
    let [(length, _), ..] = LEVELS;
    let periods: Vec<_> = db.take_tally().into_periods().map(|period| (length, period)).collect();
    add(db, &periods).await
}

pub(crate) async fn read(db: &Session, last: Duration) -> Result<Activities> {
    let since = db.now().before(last);
    let levels = || LEVELS.map(|(length, _)| length).into_iter().chain([Duration::ZERO]);
    let lengths: Vec<i64> = levels().map(millis).collect();
    let since: Vec<Timestamp> = levels().map(|length| since.floor(length)).collect();
    let rows = db.all(SINCE, &[&lengths, &since], read_row).await?;
    Ok(Activities { now: db.now(), periods: rows.into_iter().map(|(_, period)| period).collect() })
}

/// Merges old periods into periods of the next greater length, and then merges the rows of each period and type.
pub(crate) async fn fold(db: &Session) -> Result<()> {
    for (level, (length, kept)) in LEVELS.into_iter().enumerate() {
        let longer = LEVELS.get(level + 1).map_or(Duration::ZERO, |(length, _)| *length);
        let start = |start: Timestamp| if longer.is_zero() { Activities::BEGINNING } else { start.floor(longer) };
        let old = db.all(OLD, &[&millis(length), &db.now().before(kept)], read_row).await?;
        if length == Activities::PERIOD {
            usage::add(db, old.iter().map(|(_, period)| period)).await?;
        }
        let periods = old.into_iter().map(|(_, old)| (longer, ActivityPeriod { start: start(old.start), ..old }));
        add(db, &sums(periods)).await?;
    }
    let mut known = known_types(db).await?;
    if known.len() as u64 >= Activity::MAX_TYPES_FOR_TENANTS && db.execute(PRUNE_TYPES, &[]).await? > 0 {
        known = known_types(db).await?;
    }
    let known_list: Vec<&str> = known.iter().map(String::as_str).chain([Activity::OTHER_TYPES]).collect();
    let scattered = db.all(SCATTERED, &[&known_list], read_row).await?;
    let mut periods = Vec::new();
    let mut renamed = Vec::new();
    let mut untracked = BTreeSet::from([Activity::OTHER_TYPES.to_owned()]);
    for (length, mut period) in scattered {
        if !known.contains(&period.job_type) {
            if !untracked.contains(&period.job_type) && may_be_tracked(db, &period.job_type, known.len() as u64).await?
            {
                known.insert(period.job_type.clone());
                let start = Activities::BEGINNING;
                let activity = Activity::default();
                periods.push((Duration::ZERO, ActivityPeriod { start, job_type: period.job_type.clone(), activity }));
            } else {
                untracked.insert(period.job_type.clone());
                if length == Activities::PERIOD {
                    renamed.push(period.clone());
                }
                Activity::OTHER_TYPES.clone_into(&mut period.job_type);
            }
        }
        periods.push((length, period));
    }
    usage::add(db, renamed.iter()).await?;
    add(db, &sums(periods)).await
}

async fn known_types(db: &Session) -> Result<BTreeSet<String>> {
    Ok(db.all(KNOWN_TYPES, &[], |found| Ok(found.try_get(0)?)).await?.into_iter().collect())
}

/// Merges the periods that have the same length, start and type.
fn sums(periods: impl IntoIterator<Item = (Duration, ActivityPeriod)>) -> Vec<(Duration, ActivityPeriod)> {
    let mut sums = BTreeMap::<(Duration, Timestamp, String), Activity>::new();
    for (length, ActivityPeriod { start, job_type, activity }) in periods {
        sums.entry((length, start, job_type)).or_default().merge(&activity);
    }
    let period = |((length, start, job_type), activity)| (length, ActivityPeriod { start, job_type, activity });
    sums.into_iter().map(period).collect()
}

async fn add(db: &Session, periods: &[(Duration, ActivityPeriod)]) -> Result<()> {
    if periods.is_empty() {
        return Ok(());
    }
    let lengths: Vec<i64> = periods.iter().map(|(length, _)| millis(*length)).collect();
    let starts: Vec<Timestamp> = periods.iter().map(|(_, period)| period.start).collect();
    let types: Vec<&str> = periods.iter().map(|(_, period)| period.job_type.as_str()).collect();
    let counts: Vec<Vec<u8>> = periods.iter().map(|(_, period)| activity_bytes::encode(&period.activity)).collect();
    let rows: Params<'_> = &[&lengths, &starts, &types, &counts];
    db.execute(ADD, rows).await.map(drop)
}

fn read_row(found: &Row) -> Result<(Duration, ActivityPeriod)> {
    let mut activity = activity_bytes::decode(found.try_get(4)?);
    activity.enqueued = activity.enqueued.saturating_add(count_in(found, 3)?);
    let period = ActivityPeriod { start: found.try_get(1)?, job_type: found.try_get(2)?, activity };
    Ok((Duration::from_millis(count_in(found, 0)?), period))
}
