//! Reads what job types have consumed on one day.
//!
//! An attempt is first counted in the activity table. Its counts are added to the usage table when they leave the row
//! of their own type in the shortest period, either because they are merged into a longer period or because the type has
//! no counters of its own. So every attempt is in exactly one of the two places that are read here.

use std::time::Duration;

use crate::model::stats::activity_bytes;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{Activities, ActivityPeriod, Timestamp, TypePattern, Usage};

const STORED: Sql =
    sql!(r#"SELECT type, attempts, run_micros, fuel FROM "jobs__usage" WHERE day = $1 AND type >= $2 AND type < $3"#);

const RECENT: Sql = sql!(
    r#"
    SELECT type, counts FROM "jobs__activity"
    WHERE length = $1 AND start >= $2 AND start < $3 AND type >= $4 AND type < $5"#
);

pub(crate) async fn on_day(tx: &dyn Tx, day: Timestamp, pattern: &TypePattern) -> Result<Vec<Usage>> {
    let day = day.floor(Usage::DAY);
    let types = pattern.range();
    let read_stored = |row: &dyn Row| {
        Ok(Usage {
            day,
            job_type: row.get("type")?,
            attempts: row.get("attempts")?,
            run_time: Duration::from_micros(row.get("run_micros")?),
            fuel: row.get("fuel")?,
        })
    };
    let stored = tx.all(STORED, &[&day, &types.start, &types.end], read_stored).await?;

    let read_recent = |row: &dyn Row| {
        let activity = activity_bytes::decode(&row.get::<Vec<u8>>("counts")?);
        Ok(Usage::of(&ActivityPeriod { start: day, job_type: row.get("type")?, activity }))
    };
    let end = day.after(Usage::DAY);
    let recent = tx.all(RECENT, &[&Activities::PERIOD, &day, &end, &types.start, &types.end], read_recent).await?;
    Ok(Usage::sum(stored.into_iter().chain(recent.into_iter().flatten())))
}
