//! Claim: pending, failed → running.
//!
//! The index is ordered by type, priority and time, so scanning a type reads only due jobs. The claim merges the scans
//! and leases all selected jobs in one statement.
//!
//! Daemons claim concurrently, and skip the rows that another is leasing. Only types with limits, and those whose jobs
//! have groups, are claimed by one daemon at a time (`gates`). Jobs with a group are leased one by one, because each
//! may change the round-robin position ([`GroupRoundRobin`]).

use std::collections::{BTreeMap, HashMap};

use super::front;
use super::front::TypeScan;
use super::groups::GroupRoundRobin;
use super::present::Present;
use crate::ops::dispatch::claimed::{self, claimed_columns};
use crate::ops::dispatch::gates::{Admission, Limited};
use crate::ops::dispatch::groups::GroupsOfType;
use crate::ops::dispatch::{deferred, rates};
use crate::ops::lifecycle::children;
use crate::ops::locks;
use crate::ops::set_aside::{self, not_set_aside};
use crate::policy::limits::Gate;
use crate::policy::round_robin::Head;
use crate::postgres::db::claim_position::{self, ClaimPosition};
use crate::postgres::db::error::Result;
use crate::postgres::db::session::Session;
use crate::sql::{self, Params, Row, Sql, Tx, sql};
use crate::{Claim, Claimed, Claims, Exhausted, JobRef, JobType, Quota, Timestamp, Want};

/// Leases the jobs that the subquery `taken` has locked. Returns at least one row, which says how many that were.
macro_rules! lease {
    ($($taken:expr),+) => {
        concat!(
            "WITH taken AS MATERIALIZED (",
            $($taken,)+
            r#"), leased AS (
UPDATE "jobs" AS job
SET status = 'running', lease = greatest(job.lease + 1, (extract(epoch FROM $3::timestamptz) * 1000)::bigint),
    lease_until = $1, worker = $2, started_at = $3, progress_percent = NULL, progress_message = NULL
FROM taken WHERE job.seq = taken.seq
RETURNING job.lease AS token, taken.started_at IS NOT NULL AS has_started, job.type, job.priority, "#,
            claimed_columns!(),
            ") SELECT * FROM (SELECT count(*) AS locked FROM taken) AS counted LEFT JOIN leased ON true"
        )
    };
}

/// The first jobs of some types and priorities, without those that another daemon is just leasing. Each search begins at the first
/// one that was found, because the dead index entries before it can be many.
const LEASE: Sql = sql!(lease!(
    r#"
  SELECT first.seq, first.started_at
  FROM unnest($4::text[], $5::bigint[], $6::timestamptz[], $7::bigint[], $8::bigint[])
    AS lane (type, priority, scheduled_at, seq, most)
  CROSS JOIN LATERAL (
    SELECT seq, started_at FROM "jobs"
    WHERE status IN ('pending', 'failed') AND group_key IS NULL AND NOT blocked AND type = lane.type COLLATE "C" AND priority = lane.priority
      AND (scheduled_at, seq) >= (lane.scheduled_at, lane.seq) AND scheduled_at <= $3 AND lease < 9223372036854775807"#,
    not_set_aside!(postgres),
    r#"ORDER BY scheduled_at, seq LIMIT lane.most FOR NO KEY UPDATE SKIP LOCKED) AS first"#
));

const LEASE_ONE: Sql = sql!(lease!(
    r#"
  SELECT seq, started_at FROM "jobs"
  WHERE seq = $4 AND status IN ('pending', 'failed') AND blocked IS NOT TRUE AND lease < 9223372036854775807
  FOR NO KEY UPDATE SKIP LOCKED"#
));

pub(crate) async fn claim(db: &Session, claim: &Claim) -> Result<Claims> {
    let wanted: Vec<&str> = claim.wants.iter().map(|want| want.job_type.as_str()).collect();
    let mut present = Present::read(db, &wanted).await?;
    let is_locked = lock_if_needed(db, &present).await?;
    let mut has_more_children = false;
    if present.changed_parents {
        has_more_children = children::update(db).await?;
        present = Present::read(db, &wanted).await?;
    }
    if promote_due(db, claim, &present).await? {
        present = Present::read(db, &wanted).await?;
    }
    if !is_locked {
        lock_if_needed(db, &present).await?;
    }
    let mut types = Wanted::open(db, claim, &present).await?;
    let jobs = types.lease(db, claim).await?;
    let mut claims = types.reply(db, jobs, &present).await?;
    if has_more_children {
        claims.exhausted.clear();
    }
    Ok(claims)
}

/// Makes the deferred jobs that are now due ready to be claimed. Returns whether there were any.
async fn promote_due(db: &Session, claim: &Claim, present: &Present) -> Result<bool> {
    let mut is_any_due = false;
    for Want { job_type, .. } in &claim.wants {
        if present.next_deferred.get(job_type.as_str()).is_some_and(|time| *time <= db.now()) {
            deferred::promote(db, job_type, claim.wants.len()).await?;
            is_any_due = true;
        }
    }
    Ok(is_any_due)
}

/// Waits for the other claims that count against limits or serve groups. Returns whether that was necessary.
async fn lock_if_needed(db: &Session, present: &Present) -> Result<bool> {
    if present.needs_lock() {
        db.execute(locks::LIMITS, &[]).await?;
        // The claim before may have begun later than this one. Rates need a clock that doesn't go backwards.
        db.tick().await?;
    }
    if present.rates_ahead {
        rates::follow_clock(db).await?;
    }
    Ok(present.needs_lock())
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
        let Admission { open, paused: mut closed, at_limit, limited } =
            Admission::read(db, claim, present.states).await?;
        for (job_type, until) in at_limit {
            closed.push(limited_until(db, &job_type, until, present).await?);
        }
        Ok(Self { open: TypeClaim::open(db, open, claim.slots, present).await?, closed, limited })
    }

    /// Leases the first jobs of all types, in the order of claims.
    async fn lease(&mut self, db: &Session, claim: &Claim) -> Result<Vec<Claimed>> {
        let mut free = claim.slots;
        let mut order = Vec::new();
        let mut picked = Vec::new();
        let mut misses = 0;
        while let Some(found) = next_type(&mut self.open, free).filter(|_| misses < set_aside::MAX_PER_CLAIM) {
            if found.scan.first() == found.first() {
                picked.extend(found.scan.ready.pop_front().map(|position| (found.want.job_type.clone(), position)));
                found.want.take_one(&mut free);
                order.push(Taken::Next);
            } else if let Some(job) = found.lease_grouped(db, claim, &mut free).await? {
                order.push(Taken::Leased(Box::new(job)));
            } else {
                misses += 1;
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
        let lease = async |picked: &[(JobType, ClaimPosition)]| match picked {
            [only] if db.is_isolating() => Ok(lease_one(db, claim, row_of(only)).await?.into_iter().collect()),
            _ => lease_lanes(db, claim, picked).await,
        };
        let mut leased = set_aside::each(db, "claim it", picked, row_of, lease).await?;
        leased.sort_unstable_by_key(|(position, _)| *position);
        let mut started: HashMap<&JobType, usize> = HashMap::new();
        leased.iter().for_each(|(_, job)| *started.entry(&job.job_type).or_default() += 1);
        for found in &mut self.open {
            let started = started.get(&found.want.job_type).copied().unwrap_or_default();
            // Another daemon has taken the others, and there may be more after them.
            found.scan.is_exhausted &=
                started == picked.iter().filter(|(name, _)| *name == found.want.job_type).count();
            if let Some(limited) = &mut found.limited {
                (0..started).for_each(|_| limited.start(db.now()));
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
            if let Some(round_robin) = &found.round_robin {
                deferred::defer(db, round_robin.not_due()).await?;
                db.set_round_robin_position(found.want.job_type, round_robin.end());
            }
        }
        Ok(Claims { jobs, exhausted, limited: self.limited, refusal: set_aside::newly_refused(db).await? })
    }
}

/// For a type at its limits. If it waits for its rate, checks whether a job is due.
async fn limited_until(db: &Session, name: &JobType, until: Option<Timestamp>, present: &Present) -> Result<Exhausted> {
    let is_throttled = until.is_some() && {
        let want = Want { job_type: name.clone(), slots: 1, ahead: 0 };
        TypeClaim::open(db, vec![(want, None)], 1, present).await?.iter().any(|found| found.first().is_some())
    };
    Ok(Exhausted::until(name, until, db.now(), is_throttled))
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
        let limit = |want: &Want| i64::try_from(want.limit(free).saturating_add(1)).unwrap_or(i64::MAX);
        let mut scans = front::read(db, wants.iter().map(|(want, _)| (&want.job_type, limit(want))).collect()).await?;
        let mut types = Vec::with_capacity(wants.len());
        for (want, limited) in wants {
            let name = want.job_type.as_str();
            let limit = want.limit(free);
            let scan = scans.remove(&want.job_type).unwrap_or_default().sorted(limit);
            let round_robin = if present.grouped.iter().any(|grouped| grouped == name) {
                let quota = limited.map_or_else(Quota::default, |limited: Limited| limited.limits.per_group);
                let groups = GroupsOfType { job_type: want.job_type.clone(), quota, has_holds: present.holds };
                Some(GroupRoundRobin::begin(db, groups, limit).await?)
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
        let job = set_aside::one(db, "claim it", head.job, lease_one(db, claim, head.job)).await?;
        let job = job.flatten().map(|(_, job)| job);
        if job.is_some() {
            self.want.take_one(free);
            if let Some(limited) = &mut self.limited {
                limited.start(db.now());
            }
            round_robin.start(db, head.job, usage).await?;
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
        let next = [self.scan.next_due, next_of_groups, present.next_deferred.get(job_type.as_str()).copied()];
        let next = next.into_iter().flatten().min();
        let has_none_now =
            self.scan.is_exhausted && self.scan.ready.is_empty() && next.is_none_or(|next| next > db.now());
        let is_throttled = self.round_robin.as_ref().is_some_and(GroupRoundRobin::is_throttled);
        Ok(has_none_now.then(|| Exhausted::until(job_type, next, db.now(), is_throttled)))
    }
}

type Leased = (ClaimPosition, Claimed);

fn row_of((_, position): &(JobType, ClaimPosition)) -> JobRef {
    JobRef::from_seq(position.seq)
}

async fn lease_lanes(db: &Session, claim: &Claim, picked: &[(JobType, ClaimPosition)]) -> sql::Result<Vec<Leased>> {
    // By type and priority, the first position and how many jobs there are.
    let mut lanes: BTreeMap<(&str, i64), (ClaimPosition, i64)> = BTreeMap::new();
    for (job_type, position) in picked {
        lanes.entry((job_type.as_str(), position.priority())).or_insert((*position, 0)).1 += 1;
    }
    let names: Vec<&str> = lanes.keys().map(|(name, _)| *name).collect();
    let (first, counts): (Vec<ClaimPosition>, Vec<i64>) = lanes.into_values().unzip();
    let until = db.now().after(claim.lease);
    let now = db.now();
    let (priorities, times, seqs) = claim_position::columns(&first);
    let params: Params<'_> = &[&until, &claim.worker, &now, &names, &priorities, &times, &seqs, &counts];
    let leased = run_lease(db, LEASE, params, claim).await?;
    if leased.len() < picked.len() {
        claimed::cancel_unleasable(db, &picked.iter().map(row_of).collect::<Vec<_>>()).await?;
    }
    Ok(leased)
}

async fn lease_one(db: &Session, claim: &Claim, job: JobRef) -> sql::Result<Option<Leased>> {
    let until = db.now().after(claim.lease);
    let now = db.now();
    let params: Params<'_> = &[&until, &claim.worker, &now, &job];
    let leased = run_lease(db, LEASE_ONE, params, claim).await?.pop();
    if leased.is_none() {
        claimed::cancel_unleasable(db, &[job]).await?;
    }
    Ok(leased)
}

async fn run_lease(db: &Session, statement: Sql, params: Params<'_>, claim: &Claim) -> sql::Result<Vec<Leased>> {
    let read = |row: &dyn Row| Ok((row.get::<u64>("locked")?, read_leased(row, claim, db.now())?));
    let rows = <dyn Tx>::all(db, statement, params, read).await?;
    let locked = rows.first().map_or(0, |(locked, _)| *locked);
    let leased: Vec<Leased> = rows.into_iter().filter_map(|(_, leased)| leased).collect();
    if (leased.len() as u64) < locked {
        return Err(sql::Error::skipped_by_trigger());
    }
    Ok(leased)
}

fn read_leased(row: &dyn Row, claim: &Claim, now: Timestamp) -> sql::Result<Option<Leased>> {
    let Some(name) = row.get::<Option<String>>("type")? else { return Ok(None) };
    let want = claim.wants.iter().find(|want| want.job_type.as_str() == name);
    let want = want.ok_or_else(|| sql::Error::Refused(format!("`{name}` was not wanted")))?;
    let job = claimed::read(row, &want.job_type, &claim.worker, now)?;
    let head = Head { priority: row.get("priority")?, scheduled_at: job.scheduled_at, job: job.lease.job };
    Ok(Some((ClaimPosition::of(head), job)))
}
