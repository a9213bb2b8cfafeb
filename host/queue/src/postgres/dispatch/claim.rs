//! Claim: pending, failed → running.
//!
//! The index is ordered by type, priority and time, so scanning a type reads only due jobs. The claim merges the scans
//! and leases all selected jobs in one statement.
//!
//! Daemons claim at the same time: one skips what another is just leasing. Only types with limits, and those whose jobs have
//! groups, are claimed by one daemon after the other (`gates`). Jobs with a group are leased one by one, because each may change
//! the round-robin position ([`GroupRoundRobin`]).

use std::collections::{BTreeMap, HashMap};

use tokio_postgres::Row;

use super::front;
use super::front::TypeScan;
use super::gates::{Access, Gates, Limited, Present};
use super::groups::GroupRoundRobin;
use crate::policy::limits::Gate;
use crate::postgres::db::claim_position::ClaimPosition;
use crate::postgres::db::connection::Params;
use crate::postgres::db::error::Result;
use crate::postgres::db::session::Session;
use crate::postgres::db::{claim_position, row};
use crate::postgres::lifecycle::dependencies;
use crate::{Claim, Claimed, Claims, Crashes, Exhausted, JobRef, JobType, Lease, Quota, Timestamp, Want};

/// Leases the jobs that the subquery `taken` has locked.
macro_rules! lease {
    ($taken:literal) => {
        concat!(
            "WITH taken AS MATERIALIZED (",
            $taken,
            r#")
UPDATE "jobs" AS job
SET status = 'running', lease = job.lease + 1, lease_until = $1, worker = $2, started_at = $3,
    progress_percent = NULL, progress_message = NULL
FROM taken WHERE job.seq = taken.seq
RETURNING job.seq, job.lease, job.id, job.type, job.payload::text, job.attempts, job.max_attempts, job.timeout_ms, job.created_at,
  job.scheduled_at, job.has_steps, taken.started_at IS NOT NULL, job.start_by, job.priority,
  job.traceparent, job.crashes"#
        )
    };
}

/// The first jobs of some types and priorities, without those that another daemon is just leasing. Each search begins at the first
/// one that was found, because the dead index entries before it can be many.
const LEASE: &str = lease!(
    r#"
  SELECT first.seq, first.started_at
  FROM unnest($4::text[], $5::bigint[], $6::timestamptz[], $7::bigint[], $8::bigint[])
    AS lane (type, priority, scheduled_at, seq, most)
  CROSS JOIN LATERAL (
    SELECT seq, started_at FROM "jobs"
    WHERE status IN ('pending', 'failed') AND group_key IS NULL AND type = lane.type COLLATE "C" AND priority = lane.priority
      AND (scheduled_at, seq) >= (lane.scheduled_at, lane.seq) AND scheduled_at <= $3 AND lease < 9223372036854775807
    ORDER BY scheduled_at, seq LIMIT lane.most FOR NO KEY UPDATE SKIP LOCKED) AS first"#
);

const LEASE_ONE: &str = lease!(
    r#"
  SELECT seq, started_at FROM "jobs"
  WHERE seq = $4 AND status IN ('pending', 'failed') AND lease < 9223372036854775807 FOR NO KEY UPDATE"#
);

/// For rows that another process gave the highest token: no later lease could be told from it.
const CANCEL_EXHAUSTED: &str = r#"
UPDATE "jobs" SET status = 'cancelled', completed_at = $2, error = 'its fencing token cannot grow any further'
WHERE seq = ANY ($1) AND status IN ('pending', 'failed') AND lease = 9223372036854775807"#;

pub(crate) async fn claim(db: &Session, claim: &Claim) -> Result<Claims> {
    let wanted: Vec<&str> = claim.wants.iter().map(|want| want.job_type.as_str()).collect();
    let mut present = Present::read(db, &wanted).await?;
    let has_changed_parents = present.changed_parents;
    if has_changed_parents {
        dependencies::resolve(db).await?;
        present = Present::read(db, &wanted).await?;
    }
    present.lock(db).await?;
    let mut types = Wanted::open(db, claim, &present).await?;
    let jobs = types.lease(db, claim).await?;
    let mut claims = types.reply(db, jobs, &present).await?;
    if has_changed_parents && present.changed_parents {
        claims.exhausted.clear();
    }
    Ok(claims)
}

/// The wanted types: those that can take a job, and what is known about the others.
struct Wanted {
    open: Vec<TypeClaim>,
    closed: Vec<Exhausted>,
    limited: Vec<JobType>,
}

/// A job in the order of the claim.
enum Taken {
    /// The next one of those that are leased together.
    Next,
    /// One that was leased alone.
    Leased(Box<Claimed>),
}

impl Wanted {
    /// Looks at the pauses and the limits of each type, and at its first jobs.
    async fn open(db: &Session, claim: &Claim, present: &Present) -> Result<Self> {
        let mut wanted = Self { open: Vec::new(), closed: Vec::new(), limited: Vec::new() };
        let mut open = Vec::with_capacity(claim.wants.len());
        let gates = Gates::read(db, present.states).await?;
        for want in claim.wants.iter().filter(|want| want.is_open(claim.slots)) {
            let limited = match gates.of(&want.job_type).await? {
                Access::Free => {
                    open.push((want.clone(), None));
                    continue;
                }
                Access::Paused(until) => {
                    wanted.closed.push(closed_until(db, &want.job_type, until, false));
                    continue;
                }
                Access::Limited(limited) => limited,
            };
            // A type with limits takes only jobs that start at once: one that waits for a slot would use up a limit in vain.
            wanted.limited.push(want.job_type.clone());
            let want = Want { slots: want.slots.min(limited.capacity(db.now())), ahead: 0, ..want.clone() };
            if want.is_open(claim.slots) {
                open.push((want, Some(limited)));
            } else if let Gate::Closed(until) = limited.gate(db.now()) {
                wanted.closed.push(limited_until(db, &want.job_type, until, present).await?);
            }
        }
        wanted.open = TypeClaim::open(db, open, claim.slots, present).await?;
        Ok(wanted)
    }

    /// Leases the first jobs of all types, in the order of claims.
    async fn lease(&mut self, db: &Session, claim: &Claim) -> Result<Vec<Claimed>> {
        let (mut free, mut order, mut picked) = (claim.slots, Vec::new(), Vec::new());
        while let Some(found) = next_type(&mut self.open, free) {
            if found.scan.first() == found.first() {
                picked.extend(found.scan.ready.pop_front().map(|position| (found.want.job_type.clone(), position)));
                found.want.take_one(&mut free);
                order.push(Taken::Next);
            } else if let Some(job) = found.lease_grouped(db, claim, &mut free).await? {
                order.push(Taken::Leased(Box::new(job)));
            }
        }
        let mut leased = self.lease_picked(db, claim, &picked).await?.into_iter();
        let next = |taken| match taken {
            Taken::Next => leased.next(),
            Taken::Leased(job) => Some(*job),
        };
        Ok(order.into_iter().filter_map(next).collect())
    }

    /// Leases as many jobs of each type and priority as were picked.
    async fn lease_picked(
        &mut self,
        db: &Session,
        claim: &Claim,
        picked: &[(JobType, ClaimPosition)],
    ) -> Result<Vec<Claimed>> {
        if picked.is_empty() {
            return Ok(Vec::new());
        }
        // By type and priority, the first position and how many jobs there are.
        let mut lanes: BTreeMap<(&str, i64), (ClaimPosition, i64)> = BTreeMap::new();
        for (job_type, position) in picked {
            lanes.entry((job_type.as_str(), position.priority())).or_insert((*position, 0)).1 += 1;
        }
        let names: Vec<&str> = lanes.keys().map(|(name, _)| *name).collect();
        let (first, counts): (Vec<ClaimPosition>, Vec<i64>) = lanes.into_values().unzip();
        let (until, worker, now) = (db.now().after(claim.lease), claim.worker.as_str(), db.now());
        let (priorities, times, seqs) = claim_position::columns(&first);
        let params: Params<'_> = &[&until, &worker, &now, &names, &priorities, &times, &seqs, &counts];
        let read = |found: &Row| Ok((ClaimPosition::of_leased(found)?, claimed(found, claim)?));
        let mut leased = db.all(LEASE, params, read).await?;
        leased.sort_unstable_by_key(|(position, _)| *position);
        if leased.len() < picked.len() {
            let seqs: Vec<i64> = picked.iter().map(|(_, position)| position.seq).collect();
            db.execute(CANCEL_EXHAUSTED, &[&seqs, &now]).await?;
        }
        let mut started: HashMap<&JobType, usize> = HashMap::new();
        leased.iter().for_each(|(_, job)| *started.entry(&job.job_type).or_default() += 1);
        for found in &mut self.open {
            let started = started.get(&found.want.job_type).copied().unwrap_or_default();
            // Another daemon has taken the others, and there may be more after them.
            found.scan.is_exhausted &=
                started == picked.iter().filter(|(name, _)| *name == found.want.job_type).count();
            if let Some(limited) = &mut found.limited {
                (0..started).for_each(|_| limited.start(now));
            }
        }
        Ok(leased.into_iter().map(|(_, job)| job).collect())
    }

    /// The result of the claim. Remembers the round-robin position.
    async fn reply(self, db: &Session, jobs: Vec<Claimed>, present: &Present) -> Result<Claims> {
        let mut exhausted = self.closed;
        for found in self.open {
            if let Some(limited) = &found.limited {
                limited.store(db, &found.want.job_type).await?;
            }
            exhausted.extend(found.exhausted(db, present).await?);
            if let Some(job) = found.round_robin.as_ref().and_then(GroupRoundRobin::end) {
                db.set_round_robin_position(found.want.job_type, job);
            }
        }
        Ok(Claims { jobs, exhausted, limited: self.limited })
    }
}

fn closed_until(db: &Session, job_type: &JobType, until: Option<Timestamp>, is_held: bool) -> Exhausted {
    Exhausted { job_type: job_type.clone(), next_in: until.map(|until| until.since(db.now())), is_held }
}

/// For a type at its limits. If it waits for its rate, checks whether a job is due.
async fn limited_until(db: &Session, name: &JobType, until: Option<Timestamp>, present: &Present) -> Result<Exhausted> {
    let is_held = until.is_some() && {
        let want = Want { job_type: name.clone(), slots: 1, ahead: 0 };
        TypeClaim::open(db, vec![(want, None)], 1, present).await?.iter().any(|found| found.first().is_some())
    };
    Ok(closed_until(db, name, until, is_held))
}

/// The type whose first job comes next, among those that may take one with this many free slots.
fn next_type(types: &mut [TypeClaim], free: usize) -> Option<&mut TypeClaim> {
    let open = types.iter_mut().filter(|found| found.want.is_open(free) && found.first().is_some());
    open.min_by_key(|found| found.first())
}

/// A wanted type during a claim.
struct TypeClaim {
    /// How many may still be taken.
    want: Want,
    limited: Option<Limited>,
    /// Its jobs without a group.
    scan: TypeScan,
    /// Its jobs with a group; `None` if there are none.
    round_robin: Option<GroupRoundRobin>,
}

impl TypeClaim {
    /// Reads the first due jobs of some types.
    async fn open(
        db: &Session,
        wants: Vec<(Want, Option<Limited>)>,
        free: usize,
        present: &Present,
    ) -> Result<Vec<Self>> {
        if wants.is_empty() {
            return Ok(Vec::new());
        }
        // One more tells whether a type is exhausted.
        let limit = |want: &Want| row::number(want.limit(free).saturating_add(1));
        let mut scans = front::read(db, wants.iter().map(|(want, _)| (&want.job_type, limit(want))).collect()).await?;
        let mut types = Vec::with_capacity(wants.len());
        for (want, limited) in wants {
            let (name, limit) = (want.job_type.as_str(), want.limit(free));
            let scan = scans.remove(&want.job_type).unwrap_or_default().sorted(limit);
            let round_robin = if present.grouped.iter().any(|grouped| grouped == name) {
                let quota = limited.map_or_else(Quota::default, |limited: Limited| limited.limits.per_group);
                Some(GroupRoundRobin::begin(db, &want.job_type, quota, present.holds, limit).await?)
            } else {
                None
            };
            types.push(Self { want, limited, scan, round_robin });
        }
        Ok(types)
    }

    fn first(&self) -> Option<ClaimPosition> {
        let first_of_groups = self.round_robin.as_ref().and_then(GroupRoundRobin::first).map(ClaimPosition::of);
        self.scan.first().into_iter().chain(first_of_groups).min()
    }

    /// Leases the next job in round-robin order; `None` if it can't be leased any more.
    async fn lease_grouped(&mut self, db: &Session, claim: &Claim, free: &mut usize) -> Result<Option<Claimed>> {
        let Some(round_robin) = &mut self.round_robin else { return Ok(None) };
        let Some((head, usage)) = round_robin.take() else { return Ok(None) };
        let (until, now, seq) = (db.now().after(claim.lease), db.now(), head.job.seq());
        let read = |found: &Row| claimed(found, claim);
        let job = db.first(LEASE_ONE, &[&until, &claim.worker.as_str(), &now, &seq], read).await?;
        if job.is_some() {
            self.want.take_one(free);
            if let Some(limited) = &mut self.limited {
                limited.start(now);
            }
            round_robin.start(db, head.job, usage).await?;
        } else {
            db.execute(CANCEL_EXHAUSTED, &[&[seq].as_slice(), &now]).await?;
        }
        if self.want.slots > 0 || self.want.ahead > 0 {
            round_robin.advance(db, self.want.limit(*free)).await?;
        }
        Ok(job)
    }

    /// When the type has another job to claim; `None` if it may have one now.
    async fn exhausted(&self, db: &Session, present: &Present) -> Result<Option<Exhausted>> {
        let job_type = &self.want.job_type;
        if let Some(Gate::Closed(until)) = self.limited.map(|limited| limited.gate(db.now())) {
            return limited_until(db, job_type, until, present).await.map(Some);
        }
        let groups = self.round_robin.as_ref().map_or(Gate::Closed(None), GroupRoundRobin::gate);
        let Gate::Closed(next_of_groups) = groups else { return Ok(None) };
        let next = self.scan.next_due.into_iter().chain(next_of_groups).min();
        let has_none_now =
            self.scan.is_exhausted && self.scan.ready.is_empty() && next.is_none_or(|next| next > db.now());
        let is_held = self.round_robin.as_ref().is_some_and(GroupRoundRobin::is_held);
        Ok(has_none_now.then(|| closed_until(db, job_type, next, is_held)))
    }
}

fn claimed(found: &Row, claim: &Claim) -> Result<Claimed> {
    let name: &str = found.try_get(3)?;
    let wanted = claim.wants.iter().find(|want| want.job_type.as_str() == name);
    let job_type = wanted.map(|want| want.job_type.clone());
    Ok(Claimed {
        lease: Lease {
            job: JobRef::from_seq(found.try_get(0)?),
            token: found.try_get(1)?,
            worker: claim.worker.clone(),
        },
        id: row::id(found, 2)?,
        job_type: job_type
            .ok_or_else(|| crate::postgres::db::error::Error::Refused(format!("`{name}` was not wanted")))?,
        payload: Ok(found.try_get(4)?),
        attempt: row::u32(found, 5)?.saturating_add(1),
        max_attempts: row::optional_u32(found, 6)?,
        timeout: row::optional_duration(found, 7)?,
        created_at: row::instant(found, 8)?,
        scheduled_at: row::instant(found, 9)?,
        has_steps: found.try_get(10)?,
        has_started: found.try_get(11)?,
        start_by: row::optional_instant(found, 12)?,
        trace_parent: row::trace_parent(found, 14)?,
        crashes: Crashes(row::u32(found, 15)?),
    })
}
