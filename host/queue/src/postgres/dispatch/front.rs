//! The first waiting jobs of each type, without those that have a group.

use std::collections::{HashMap, VecDeque};
use std::time::Instant;

use crate::ops::set_aside::not_set_aside;
use crate::postgres::db::claim_position;
use crate::postgres::db::claim_position::ClaimPosition;
use crate::postgres::db::error::Result;
use crate::postgres::db::session::Session;
use crate::sql::{Sql, sql};
use crate::{JobType, Timestamp};

/// The first due jobs of each type and priority, and the next one that is not due. Without locks: other claims see them too.
///
/// `first` is the first job of a type at or after a position, or of a higher priority. Its parts are read in order until one has
/// a job. The others are searched from there, so that dead index entries are read once.
const FRONT: Sql = sql!(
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
  (SELECT scheduled_at, seq FROM "jobs"
   WHERE status IN ('pending', 'failed') AND group_key IS NULL AND NOT blocked AND type = lanes.type AND priority = lanes.priority
     AND (scheduled_at, seq) >= (lanes.scheduled_at, lanes.seq) AND scheduled_at <= $3"#,
    not_set_aside!(postgres),
    r#"
   ORDER BY scheduled_at, seq LIMIT lanes.most)
  UNION ALL
  (SELECT scheduled_at, seq FROM "jobs"
   WHERE status IN ('pending', 'failed') AND group_key IS NULL AND NOT blocked AND type = lanes.type AND priority = lanes.priority
     AND scheduled_at > $3
   ORDER BY scheduled_at, seq LIMIT 1)) AS job"#
);

/// Reads up to so many due jobs of each type and priority.
pub(crate) async fn read(db: &Session, wanted: Vec<(&JobType, i64)>) -> Result<HashMap<JobType, TypeScan>> {
    let now = Instant::now();
    let start = |name: &JobType| db.search_start(name).position(now);
    let starts: Vec<_> = wanted.iter().map(|(name, _)| start(name)).collect();
    let mut scans = read_from(db, &wanted, &starts).await?;
    let is_empty = |name: &JobType| scans.get(name).is_none_or(|scan| scan.ready.is_empty());
    let left_out = wanted.into_iter().zip(starts).filter(|((name, _), start)| start.is_some() && is_empty(name));
    let left_out: Vec<_> = left_out.map(|(wanted, _)| wanted).collect();
    if !left_out.is_empty() {
        let starts = vec![None; left_out.len()];
        scans.extend(read_from(db, &left_out, &starts).await?);
    }
    Ok(scans)
}

/// Searches each type from a position, or from its first job.
async fn read_from(
    db: &Session,
    wanted: &[(&JobType, i64)],
    starts: &[Option<ClaimPosition>],
) -> Result<HashMap<JobType, TypeScan>> {
    let names: Vec<&str> = wanted.iter().map(|(name, _)| name.as_str()).collect();
    let limit: Vec<i64> = wanted.iter().map(|(_, limit)| *limit).collect();
    let (priorities, times, seqs) =
        claim_position::columns(&starts.iter().map(|start| start.unwrap_or(ClaimPosition::START)).collect::<Vec<_>>());
    let begun = Instant::now();
    let read = |found: &tokio_postgres::Row| Ok((found.try_get::<_, String>(0)?, ClaimPosition::read(found)?));
    let found = db.all(FRONT, &[&names, &limit, &db.now(), &priorities, &times, &seqs], read).await?;
    let search = (begun, begun.elapsed());
    let mut by_name: HashMap<String, TypeScan> = HashMap::new();
    for (name, position) in found {
        by_name.entry(name).or_default().add(position, db.now());
    }
    let mut scans = HashMap::new();
    for ((name, _), start) in wanted.iter().zip(starts) {
        let Some(scan) = by_name.remove(name.as_str()) else { continue };
        if let Some(first) = scan.ready.iter().min() {
            db.search_start(name).record(*first, scan.ready.len(), start.is_none().then_some(search));
        }
        scans.insert((*name).clone(), scan);
    }
    Ok(scans)
}

/// The first due jobs of a type that have no group, in order.
#[derive(Default)]
pub(crate) struct TypeScan {
    pub(crate) ready: VecDeque<ClaimPosition>,
    /// When the earliest job that is not due will be.
    pub(crate) next_due: Option<Timestamp>,
    /// Whether every due job has been read.
    pub(crate) is_exhausted: bool,
}

impl TypeScan {
    fn add(&mut self, position: ClaimPosition, now: Timestamp) {
        if position.scheduled_at <= now {
            self.ready.push_back(position);
        } else {
            self.next_due = self.next_due.into_iter().chain([position.scheduled_at]).min();
        }
    }

    /// More than `limit` jobs were read if there are as many.
    pub(crate) fn sorted(mut self, limit: usize) -> Self {
        self.is_exhausted = self.ready.len() <= limit;
        self.ready.make_contiguous().sort_unstable();
        self
    }

    pub(crate) fn first(&self) -> Option<ClaimPosition> {
        self.ready.front().copied()
    }
}
