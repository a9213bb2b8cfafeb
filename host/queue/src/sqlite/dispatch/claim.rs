//! Claim: pending, failed → running.
//!
//! The index is ordered by type, priority and time, so a scan stops at the first job that is not due and never reads
//! one of another type. A [`TypeScan`] reads one type; the claim merges the scans and leases jobs one at a time, in
//! order.
//!
//! Jobs that are not due are [`deferred`]. Another process can't defer what it adds for later, so a scan meets such
//! jobs, at most one for each priority.
//!
//! Jobs with a group have their own index and are served by [`RoundRobin`]. Pauses and limits are checked in the
//! claim's transaction ([`Admission`]), so they are exact across daemons.

use std::collections::VecDeque;

use rusqlite::{Result, Row, params};

use super::groups::Lookup;
use super::present::Present;
use crate::ops::dispatch::claimed::{self, claimed_columns};
use crate::ops::dispatch::deferred::{self, MAX_MOVED, TOLERATED};
use crate::ops::dispatch::gates::{Admission, Limited};
use crate::ops::dispatch::groups::GroupsOfType;
use crate::ops::dispatch::rates;
use crate::ops::lifecycle::children;
use crate::ops::padding::{make_room, text_size};
use crate::ops::set_aside::{self, not_set_aside};
use crate::policy::limits::{Gate, Usage};
use crate::policy::round_robin::{Head, RoundRobin};
use crate::sql::{self, Sql, Tx, sql};
use crate::sqlite::db::session::Session;
use crate::sqlite::db::tx::block_on;
use crate::{Claim, Claimed, Claims, Exhausted, JobRef, JobType, Quota, Timestamp, Want};

/// The first job with the next lower priority.
const NEXT_PRIORITY: Sql = sql!(
    r#"
SELECT priority, scheduled_at, seq FROM "jobs" AS job INDEXED BY "jobs__claim"
WHERE status IN ('pending', 'failed') AND deferred = 0 AND blocked = 0 AND group_key IS NULL AND type = ?1 AND priority < ?2"#,
    not_set_aside!(sqlite),
    r#"ORDER BY priority DESC, scheduled_at, seq LIMIT 1"#
);

/// The first jobs of a priority.
const OF_PRIORITY: Sql = sql!(
    r#"
SELECT priority, scheduled_at, seq FROM "jobs" AS job INDEXED BY "jobs__claim"
WHERE status IN ('pending', 'failed') AND deferred = 0 AND blocked = 0 AND group_key IS NULL AND type = ?1 AND priority = ?2"#,
    not_set_aside!(sqlite),
    r#"ORDER BY scheduled_at, seq LIMIT ?3"#
);

/// When the first deferred job is due.
const NEXT_DEFERRED: Sql = sql!(
    r#"
SELECT scheduled_at FROM "jobs" AS job INDEXED BY "jobs__deferred"
WHERE status IN ('pending', 'failed') AND deferred = 1 AND blocked = 0 AND type = ?1"#,
    not_set_aside!(sqlite),
    r#"ORDER BY scheduled_at LIMIT 1"#
);

const READ: Sql = sql!(
    "SELECT max(lease + 1, $now) AS token, started_at IS NOT NULL AS has_started, ",
    claimed_columns!(),
    r#" FROM "jobs" AS job WHERE seq = $1 AND lease < 9223372036854775807"#
);

/// Without RETURNING, which buffers in a temporary table and costs more than a read before. The first claim of a job adds
/// three timestamps and the worker to its row.
const LEASE: Sql = sql!(
    r#"
UPDATE "jobs"
SET status = 'running', lease = ?2, lease_until = ?3, worker = ?4, started_at = ?5,
    progress_percent = NULL, progress_message = NULL, "#,
    make_room!("3 * 6 + ", text_size!("?4")),
    r#"
WHERE seq = ?1 AND status IN ('pending', 'failed')"#
);

pub(crate) fn claim(db: &Session<'_>, claim: &Claim) -> Result<Claims> {
    let mut present = Present::read(db)?;
    if present.rates_ahead {
        block_on(rates::follow_clock(db))?;
    }
    let mut has_more_children = false;
    if present.changed_parents {
        has_more_children = block_on(children::update(db))?;
        present = Present::read(db)?;
    }
    let mut wanted = Wanted::of(db, claim, present)?;
    if promote_due(db, &mut wanted.open)? {
        present = Present::read(db)?;
    }
    let open = wanted.open.iter().map(|opening| TypeClaim::open(db, opening, claim.slots, present));
    let open = open.collect::<Result<_>>()?;
    let mut types = Wanted { open, closed: wanted.closed, limited: wanted.limited };
    let mut free = claim.slots;
    let mut jobs = Vec::new();
    let mut misses = 0;
    while let Some(found) = next_type(&mut types.open, free).filter(|_| misses < set_aside::MAX_PER_CLAIM) {
        match found.lease_first(db, claim, &mut free)? {
            Some(job) => jobs.push(job),
            None => misses += 1,
        }
    }
    for found in &types.open {
        block_on(deferred::defer(db, found.not_due().map(JobRef::from_seq)))?;
        found.store_usage(db)?;
    }
    let mut claims = types.reply(db, jobs, present)?;
    if has_more_children {
        claims.exhausted.clear();
    }
    Ok(claims)
}

/// The result if nothing is due and nothing is to be promoted or deferred. Stops at the first type for which that isn't so.
pub(crate) fn precheck(db: &Session<'_>, claim: &Claim) -> Result<Option<Claims>> {
    let present = Present::read(db)?;
    if present.changed_parents || present.rates_ahead {
        return Ok(None);
    }
    let Wanted { open, closed, limited } = Wanted::of(db, claim, present)?;
    let mut types = Wanted { open: Vec::with_capacity(open.len()), closed, limited };
    for opening in open {
        if opening.next_deferred.is_some_and(|instant| instant <= db.now()) {
            return Ok(None);
        }
        let found = TypeClaim::open(db, &opening, claim.slots, present)?;
        if found.first().is_some() || found.not_due().count() > TOLERATED {
            return Ok(None);
        }
        types.open.push(found);
    }
    types.reply(db, Vec::new(), present).map(Some)
}

/// The wanted types: those that can take a job, in the form `T`, and what is known about the others.
struct Wanted<T> {
    open: Vec<T>,
    closed: Vec<Exhausted>,
    limited: Vec<JobType>,
}

/// A type that can take a job.
struct Opening {
    want: Want,
    limited: Option<Limited>,
    /// When its first deferred job is due.
    next_deferred: Option<Timestamp>,
}

impl Opening {
    fn new(db: &Session<'_>, want: Want, limited: Option<Limited>) -> Result<Self> {
        let next_deferred = next_deferred(db, &want.job_type)?;
        Ok(Self { want, limited, next_deferred })
    }
}

impl Wanted<Opening> {
    /// Looks at the pauses and the limits of each type.
    fn of(db: &Session<'_>, claim: &Claim, present: Present) -> Result<Self> {
        let Admission { open, paused: mut closed, at_limit, limited } =
            block_on(Admission::read(db, claim, present.states))?;
        for (job_type, until) in at_limit {
            closed.push(limited_until(db, &job_type, until, present)?);
        }
        let open = open.into_iter().map(|(want, limited)| Opening::new(db, want, limited)).collect::<Result<_>>()?;
        Ok(Self { open, closed, limited })
    }
}

impl Wanted<TypeClaim> {
    /// The result of the claim. Remembers the round-robin position.
    fn reply(self, db: &Session<'_>, jobs: Vec<Claimed>, present: Present) -> Result<Claims> {
        let mut exhausted = self.closed;
        for found in self.open {
            exhausted.extend(found.exhausted(db, present)?);
            if let Some(round_robin) = &found.round_robin {
                db.set_round_robin_position(found.want.job_type, round_robin.end());
            }
        }
        Ok(Claims { jobs, exhausted, limited: self.limited, refusal: block_on(set_aside::newly_refused(db))? })
    }
}

/// For a type at its limits. If it waits for its rate, checks whether a job is due.
fn limited_until(db: &Session<'_>, name: &JobType, until: Option<Timestamp>, present: Present) -> Result<Exhausted> {
    let want = Want { job_type: name.clone(), slots: 1, ahead: 0 };
    let is_throttled = until.is_some() && {
        let opening = Opening::new(db, want, None)?;
        let is_deferred_due = opening.next_deferred.is_some_and(|instant| instant <= db.now());
        is_deferred_due || TypeClaim::open(db, &opening, 1, present)?.first().is_some()
    };
    Ok(Exhausted::until(name, until, db.now(), is_throttled))
}

fn next_deferred(db: &Session<'_>, job_type: &JobType) -> Result<Option<Timestamp>> {
    db.first(NEXT_DEFERRED, [job_type.as_str()], |row| row.get(0).map(Timestamp::from_millis))
}

/// Makes deferred jobs of the wanted types that are due now ready to be claimed. Returns whether there were any.
fn promote_due(db: &Session<'_>, wanted: &mut [Opening]) -> Result<bool> {
    let types = wanted.len();
    let mut is_any_due = false;
    for opening in wanted.iter_mut().filter(|it| it.next_deferred.is_some_and(|instant| instant <= db.now())) {
        block_on(deferred::promote(db, &opening.want.job_type, types))?;
        opening.next_deferred = next_deferred(db, &opening.want.job_type)?;
        is_any_due = true;
    }
    Ok(is_any_due)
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
    /// Its jobs with a group; `None` if no type has any.
    round_robin: Option<RoundRobin>,
    groups: GroupsOfType,
}

impl TypeClaim {
    /// Reads the first due jobs of the type.
    fn open(db: &Session<'_>, opening: &Opening, free: usize, present: Present) -> Result<Self> {
        let Opening { want, limited, next_deferred } = opening;
        let scan = TypeScan::open(db, want, free, *next_deferred)?;
        let quota = limited.map_or_else(Quota::default, |limited| limited.limits.per_group);
        let groups = GroupsOfType { job_type: want.job_type.clone(), quota, has_holds: present.holds };
        let begin = || {
            RoundRobin::begin(&Lookup(db, &groups), db.round_robin_position(&want.job_type), want.limit(free), db.now())
        };
        let round_robin = present.groups.then(begin).transpose()?;
        Ok(Self { want: want.clone(), limited: *limited, scan, round_robin, groups })
    }

    fn first(&self) -> Option<ClaimPosition> {
        self.scan.first().into_iter().chain(self.first_of_groups()).min()
    }

    fn first_of_groups(&self) -> Option<ClaimPosition> {
        self.round_robin.as_ref().and_then(RoundRobin::first).map(ClaimPosition::of)
    }

    /// Jobs that were met although they are not due.
    fn not_due(&self) -> impl Iterator<Item = i64> {
        let grouped = self.round_robin.iter().flat_map(|round_robin| &round_robin.not_due).map(|head| head.job.seq());
        self.scan.not_due.iter().copied().chain(grouped)
    }

    /// Leases the first job; `None` if it can't be leased.
    fn lease_first(&mut self, db: &Session<'_>, claim: &Claim, free: &mut usize) -> Result<Option<Claimed>> {
        let group = if self.first() == self.first_of_groups() {
            self.round_robin.as_mut().and_then(RoundRobin::take)
        } else {
            None
        };
        let first = match group {
            Some((head, _)) => Some(head.job.seq()),
            None => self.scan.ready.pop_front().map(|position| position.seq),
        };
        let Some(seq) = first else { return Ok(None) };
        let row = JobRef::from_seq(seq);
        let job = block_on(set_aside::one(db, "claim it", row, lease(db, claim, &self.want, row)))?.flatten();
        if job.is_some() {
            self.count(db, group, free)?;
        }
        if self.want.slots > 0 || self.want.ahead > 0 {
            self.read_next(db, *free, group.is_some())?;
        }
        Ok(job)
    }

    /// Counts a job that was leased. `group`: what its group used of its limits before.
    fn count(&mut self, db: &Session<'_>, group: Option<(Head, Usage)>, free: &mut usize) -> Result<()> {
        self.want.take_one(free);
        if let Some(limited) = &mut self.limited {
            limited.start(db.now());
        }
        group.map_or(Ok(()), |(head, usage)| block_on(self.groups.start(db, head.job, usage)))
    }

    fn read_next(&mut self, db: &Session<'_>, free: usize, is_grouped: bool) -> Result<()> {
        if !is_grouped {
            return self.scan.read_next(db, &self.want, free);
        }
        let Some(round_robin) = &mut self.round_robin else { return Ok(()) };
        round_robin.advance(&Lookup(db, &self.groups), self.want.limit(free))
    }

    fn store_usage(&self, db: &Session<'_>) -> Result<()> {
        self.limited.map_or(Ok(()), |limited| block_on(limited.store(db, &self.want.job_type)))
    }

    /// When the type has another job to claim; `None` if it may have one now: one that was not looked at, or more deferred jobs
    /// that are due than one claim promotes.
    fn exhausted(&self, db: &Session<'_>, present: Present) -> Result<Option<Exhausted>> {
        let job_type = &self.want.job_type;
        if let Some(Gate::Closed(until)) = self.limited.map(|limited| limited.gate(db.now())) {
            return limited_until(db, job_type, until, present).map(Some);
        }
        let groups = self.round_robin.as_ref().map_or(Gate::Closed(None), RoundRobin::gate);
        let Gate::Closed(next_of_groups) = groups else { return Ok(None) };
        let next = self.scan.next_due.into_iter().chain(next_of_groups).min();
        let has_none_now = self.scan.is_exhausted && next.is_none_or(|instant| instant > db.now());
        let is_throttled = self.round_robin.as_ref().is_some_and(RoundRobin::is_throttled);
        Ok(has_none_now.then(|| Exhausted::until(job_type, next, db.now(), is_throttled)))
    }
}

/// The position of a waiting job in the order of claims: highest priority first, then by time, then by insertion.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct ClaimPosition {
    inverse_priority: i64,
    scheduled_at: Timestamp,
    seq: i64,
}

impl ClaimPosition {
    fn of(head: Head) -> Self {
        Self { inverse_priority: -head.priority, scheduled_at: head.scheduled_at, seq: head.job.seq() }
    }

    fn read(row: &Row<'_>) -> Result<Self> {
        Ok(Self {
            inverse_priority: -row.get::<_, i64>(0)?,
            scheduled_at: Timestamp::from_millis(row.get(1)?),
            seq: row.get(2)?,
        })
    }
}

/// Reads the due jobs of one wanted type that have no group, in order and no further than needed.
struct TypeScan {
    ready: VecDeque<ClaimPosition>,
    /// How many were read last. Doubles, so that little is read in vain.
    stride: usize,
    /// The priority being read. All higher ones are done.
    priority: i64,
    /// Whether `priority` may have more jobs.
    open: bool,
    /// When the earliest job that is not due, deferred or met, will be due.
    next_due: Option<Timestamp>,
    /// Jobs that were met although they are not due, up to `MAX_MOVED`.
    not_due: Vec<i64>,
    /// Whether every due job has been read.
    is_exhausted: bool,
}

impl TypeScan {
    fn open(db: &Session<'_>, want: &Want, free: usize, next_due: Option<Timestamp>) -> Result<Self> {
        let above_all = i64::from(i16::MAX) + 1;
        let mut scan = Self {
            ready: VecDeque::new(),
            stride: 1,
            priority: above_all,
            open: false,
            next_due,
            not_due: Vec::new(),
            is_exhausted: false,
        };
        scan.read_next(db, want, free)?;
        Ok(scan)
    }

    fn first(&self) -> Option<ClaimPosition> {
        self.ready.front().copied()
    }

    /// Reads the next due jobs. Those read before are leased by now, and out of the index.
    fn read_next(&mut self, db: &Session<'_>, want: &Want, free: usize) -> Result<()> {
        while self.ready.is_empty() {
            let job_type = want.job_type.as_str();
            let found = if self.open {
                self.stride = (self.stride * 2).min(want.limit(free)).max(1);
                let limit = i64::try_from(self.stride).unwrap_or(i64::MAX);
                db.all(OF_PRIORITY, params![job_type, self.priority, limit], ClaimPosition::read)?
            } else {
                self.stride = 1;
                db.all(NEXT_PRIORITY, params![job_type, self.priority], ClaimPosition::read)?
            };
            if found.is_empty() && !self.open {
                self.is_exhausted = true;
                return Ok(());
            }
            self.open = found.len() == self.stride;
            for job in found {
                self.priority = -job.inverse_priority;
                if job.scheduled_at <= db.now() {
                    self.ready.push_back(job);
                } else {
                    self.next_due = Some(self.next_due.map_or(job.scheduled_at, |known| known.min(job.scheduled_at)));
                    if self.not_due.len() < MAX_MOVED {
                        self.not_due.push(job.seq);
                    }
                    self.open = false;
                    break;
                }
            }
        }
        Ok(())
    }
}

async fn lease(db: &Session<'_>, claim: &Claim, want: &Want, row: JobRef) -> sql::Result<Option<Claimed>> {
    let now = db.now();
    let job = <dyn Tx>::first(db, READ, &[&row], |row| claimed::read(row, &want.job_type, &claim.worker, now)).await?;
    let Some(job) = job else { return claimed::cancel_unleasable(db, &[row]).await.map(|()| None) };
    let until = now.after(claim.lease).as_millis();
    match db.execute(LEASE, params![row.seq(), job.lease.token, until, claim.worker.as_str(), now.as_millis()])? {
        0 => Err(sql::Error::skipped_by_trigger()),
        _ => Ok(Some(job)),
    }
}
