//! Reads the first due jobs of all wanted types in one statement. Jobs with a group aren't included.

use std::collections::HashMap;
use std::time::Instant;

use crate::Want;
use crate::ops::dispatch::backend::{ClaimPosition, Scan};
use crate::ops::set_aside::not_set_aside;
use crate::postgres::db::claim_position;
use crate::postgres::db::error::Result;
use crate::postgres::db::session::Session;
use crate::sql::{Sql, sql};

/// Returns the first due jobs and the first future job of each lane. A lane is the jobs of one type with one priority.
///
/// `$3` is the current time. The other parameters are arrays with one element for each type: its name (`$1`), the
/// maximum number of due jobs per lane (`$2`), and the position at which its search resumes, given as a priority
/// (`$4`), a due time (`$5`) and a `seq` (`$6`).
///
/// `lanes` finds the first job of each lane, from the highest priority down. There are three places to look for a
/// type's first lane: at a higher priority than the given position, at the same priority from the position onwards, and
/// at a lower priority. The final `SELECT` continues from each lane's first job, so that the obsolete index entries
/// before that job are read only once.
///
/// `$lock` is a locking clause for the due jobs.
macro_rules! first_jobs {
    ($lock:literal) => {
        sql!(
            r#"
WITH RECURSIVE lanes AS (
  SELECT wanted.type COLLATE "C" AS type, wanted.most, first.priority, first.scheduled_at, first.seq
  FROM unnest($1::text[], $2::bigint[], $4::bigint[], $5::timestamptz[], $6::bigint[])
    AS wanted (type, most, priority, scheduled_at, seq)
  CROSS JOIN LATERAL (
    (SELECT priority, scheduled_at, seq FROM "jobs"
     WHERE status IN ('pending', 'failed') AND group_key IS NULL AND NOT blocked AND type = wanted.type COLLATE "C" AND priority > wanted.priority
     ORDER BY priority DESC, scheduled_at, seq LIMIT 1)
    UNION ALL
    (SELECT priority, scheduled_at, seq FROM "jobs"
     WHERE status IN ('pending', 'failed') AND group_key IS NULL AND NOT blocked AND type = wanted.type COLLATE "C" AND priority = wanted.priority
       AND (scheduled_at, seq) >= (wanted.scheduled_at, wanted.seq)
     ORDER BY scheduled_at, seq LIMIT 1)
    UNION ALL
    (SELECT priority, scheduled_at, seq FROM "jobs"
     WHERE status IN ('pending', 'failed') AND group_key IS NULL AND NOT blocked AND type = wanted.type COLLATE "C" AND priority < wanted.priority
     ORDER BY priority DESC, scheduled_at, seq LIMIT 1)
    LIMIT 1) AS first
  UNION ALL
  SELECT lanes.type, lanes.most, next.priority, next.scheduled_at, next.seq FROM lanes CROSS JOIN LATERAL (
    SELECT priority, scheduled_at, seq FROM "jobs"
    WHERE status IN ('pending', 'failed') AND group_key IS NULL AND NOT blocked AND type = lanes.type AND priority < lanes.priority
    ORDER BY priority DESC, scheduled_at, seq LIMIT 1) AS next)
SELECT lanes.type, lanes.priority, job.scheduled_at, job.seq FROM lanes CROSS JOIN LATERAL (
  SELECT * FROM (SELECT scheduled_at, seq FROM "jobs"
   WHERE status IN ('pending', 'failed') AND group_key IS NULL AND NOT blocked AND type = lanes.type AND priority = lanes.priority
     AND (scheduled_at, seq) >= (lanes.scheduled_at, lanes.seq) AND scheduled_at <= $3"#,
            not_set_aside!(postgres),
            "ORDER BY scheduled_at, seq LIMIT lanes.most ",
            $lock,
            r#") AS due
  UNION ALL
  (SELECT scheduled_at, seq FROM "jobs"
   WHERE status IN ('pending', 'failed') AND group_key IS NULL AND NOT blocked AND type = lanes.type AND priority = lanes.priority
     AND scheduled_at > $3
   ORDER BY scheduled_at, seq LIMIT 1)) AS job"#
        )
    };
}

/// Takes no locks, so concurrent claims may see the same jobs.
const FIRST_JOBS: Sql = first_jobs!("");

const FIRST_UNLOCKED_JOBS: Sql = first_jobs!("FOR NO KEY UPDATE SKIP LOCKED");

/// The search for the jobs of one type.
struct Search<'a> {
    want: &'a Want,
    scan: &'a mut Scan<()>,
    /// Where to begin, or `None` for the start of the index. See [`SearchStart`](claim_position::SearchStart).
    start: Option<ClaimPosition>,
}

/// Reads the due jobs of each wanted type into that type's `Scan`. Each `Scan` receives as many jobs as the claim could
/// take, so it never has to be refilled.
pub(super) async fn fill<'a>(
    db: &Session,
    scans: impl Iterator<Item = (&'a Want, &'a mut Scan<()>)>,
    free_slots: usize,
) -> Result<()> {
    let now = Instant::now();
    let mut searches = Vec::new();
    for (want, scan) in scans {
        searches.push(Search { want, scan, start: db.search_start(&want.job_type).position(now) });
    }
    run(db, &mut searches, free_slots).await?;

    // A search that began midway and found nothing may have missed earlier jobs, so it is repeated from the start.
    searches.retain(|search| search.start.is_some() && search.scan.due.is_empty());
    for search in &mut searches {
        search.start = None;
        *search.scan = Scan { skips_locked: search.scan.skips_locked, ..Scan::default() };
    }
    run(db, &mut searches, free_slots).await
}

async fn run(db: &Session, searches: &mut [Search<'_>], free_slots: usize) -> Result<()> {
    if searches.is_empty() {
        return Ok(());
    }
    // Reading one job more than a type can take shows whether the type has any left.
    let most = |search: &Search<'_>| i64::try_from(search.want.limit(free_slots).saturating_add(1)).unwrap_or(i64::MAX);
    let limits: Vec<i64> = searches.iter().map(most).collect();
    let names: Vec<&str> = searches.iter().map(|search| search.want.job_type.as_str()).collect();
    let starts: Vec<_> = searches.iter().map(|search| search.start.unwrap_or(ClaimPosition::START)).collect();
    let (priorities, times, seqs) = claim_position::columns(&starts);

    let sql = if searches.iter().any(|search| search.scan.skips_locked) { FIRST_UNLOCKED_JOBS } else { FIRST_JOBS };
    let begun = Instant::now();
    let read = |row: &tokio_postgres::Row| Ok((row.try_get::<_, String>(0)?, ClaimPosition::read(row)?));
    let found = db.all(sql, &[&names, &limits, &db.now(), &priorities, &times, &seqs], read).await?;
    let took = begun.elapsed();

    let mut by_type: HashMap<String, Vec<ClaimPosition>> = HashMap::new();
    for (name, position) in found {
        by_type.entry(name).or_default().push(position);
    }
    for Search { want, scan, start } in searches {
        let mut positions = by_type.remove(want.job_type.as_str()).unwrap_or_default();
        positions.sort_unstable();
        for position in positions {
            if position.scheduled_at <= db.now() {
                scan.due.push_back(position);
            } else {
                scan.note_future_job(position.scheduled_at);
            }
        }
        scan.is_complete = scan.due.len() <= want.limit(free_slots);

        if let Some(first) = scan.due.front() {
            let from_start = if start.is_none() { Some((begun, took)) } else { None };
            db.search_start(&want.job_type).record(*first, scan.due.len(), from_start);
        }
    }
    Ok(())
}
