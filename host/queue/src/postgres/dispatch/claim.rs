//! Runs the [claim planner](planner) on PostgreSQL.
//!
//! Daemons claim concurrently, and each skips the rows that another is leasing. Only claims for types with limits or
//! groups take turns, by way of [`locks::LIMITS`].

use std::collections::HashMap;

use super::{lease, scan};
use crate::ops::dispatch::backend::{ClaimBackend, Pick, Scan, Survey};
use crate::ops::dispatch::claim as planner;
use crate::ops::dispatch::claim::LOCKED_DELAY;
use crate::ops::indexes::from_index;
use crate::ops::locks;
use crate::ops::query::waiting::{self, FEW_TYPES};
use crate::ops::set_aside::not_set_aside;
use crate::policy::round_robin::Cursor;
use crate::postgres::db::error;
use crate::postgres::db::session::Session;
use crate::sql::{Result, Sql, Tx, sql};
use crate::{Claim, Claimed, Claims, Exhausted, JobRef, JobType, Quota, Timestamp, Want};

/// Checks for everything that gives a claim extra work, in one round trip. `$1` is the current time, and `$2` lists the
/// job types that the claim wants. The columns are:
///
/// 0. Whether any type has a row in `jobs__types`, which stores pauses and limits.
/// 1. The wanted types that have a waiting job with a group, not counting deferred and blocked jobs.
/// 2. Whether any parent has changed and its children haven't been updated yet.
/// 3. Whether any group is barred from starting jobs for a while (`jobs__holds`).
/// 4. Whether a rate limit was last used after `$1`, as happens when the clock has been set back.
/// 5. Whether any wanted type has a concurrency or rate limit.
/// 6. For each wanted type, when its earliest deferred job is due, in milliseconds since 1970.
const SURVEY: Sql = sql!(
    r#"
    SELECT EXISTS (SELECT 1 FROM "jobs__types"),
        ARRAY(SELECT type FROM unnest($2::text[]) AS wanted (type) WHERE EXISTS (
            SELECT 1 FROM "jobs"
            WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL AND NOT deferred AND NOT blocked
              AND type = wanted.type COLLATE "C")),
        EXISTS (SELECT 1 FROM "jobs__changed_parents"),
        EXISTS (SELECT 1 FROM "jobs__holds" WHERE held_until > $1),
        EXISTS (SELECT 1 FROM "jobs__rates" WHERE updated_at > $1),
        EXISTS (SELECT 1 FROM "jobs__types"
                WHERE type = ANY ($2) AND coalesce(max_running, rate_starts, key_max_running, key_rate_starts) IS NOT NULL),
        ARRAY(SELECT (SELECT (extract(epoch FROM scheduled_at) * 1000)::bigint"#,
    from_index!(deferred),
    not_set_aside!(postgres),
    r#"AND type = wanted.type COLLATE "C" ORDER BY scheduled_at LIMIT 1) FROM unnest($2::text[]) AS wanted (type))"#
);

/// Leases the due jobs that `claim` asks for. Of many types, only those that have a due job are named to the server.
pub(crate) async fn claim(db: &Session, claim: &Claim) -> error::Result<Claims> {
    if claim.wants.len() <= FEW_TYPES {
        return plan(db, claim).await;
    }
    let mut waiting = waiting::types(db).await?;
    let (wants, mut idle): (Vec<Want>, Vec<Want>) =
        claim.wants.iter().cloned().partition(|want| waiting.due.contains(&want.job_type));
    let mut claims = plan(db, &Claim { wants, ..claim.clone() }).await?;

    if waiting.has_changed_parents {
        // The claim has released children, which may be of any type.
        waiting = waiting::types(db).await?;
        idle.retain(|want| !waiting.due.contains(&want.job_type));
    }
    if waiting.has_changed_parents {
        waiting.add_later(db.now().after(LOCKED_DELAY));
    }
    for want in idle {
        claims.exhausted.push(Exhausted::until(&want.job_type, waiting.next_due_at, db.now(), false));
    }
    Ok(claims)
}

/// Runs [`planner::claim`] with PostgreSQL's statements.
async fn plan(db: &Session, claim: &Claim) -> error::Result<Claims> {
    let backend = PostgresClaim { db, is_locked: false, wanted: WantedTypes::default() };
    Ok(planner::claim(backend, claim).await?)
}

struct PostgresClaim<'a> {
    db: &'a Session,
    /// Whether this claim holds [`locks::LIMITS`], the lock that makes claims with limits or groups run one at a time.
    is_locked: bool,
    wanted: WantedTypes,
}

/// What the latest run of `SURVEY` found out about the job types that the claim wants.
#[derive(Default)]
struct WantedTypes {
    /// Whether any wanted type has limits.
    have_limits: bool,
    /// The types that have a claimable job with a group.
    with_groups: Vec<String>,
    /// When each type's earliest deferred job is due.
    next_deferred: HashMap<String, Timestamp>,
}

impl ClaimBackend for PostgresClaim<'_> {
    type ScanState = ();

    const BATCHES_LEASES: bool = true;

    fn tx(&self) -> &dyn Tx {
        self.db
    }

    async fn survey(&mut self, claim: &Claim) -> Result<Survey> {
        let names: Vec<&str> = claim.wants.iter().map(|want| want.job_type.as_str()).collect();
        let found = self.db.first(SURVEY, &[&self.db.now(), &names], |row| read_survey(row, &names)).await?;
        let (survey, wanted) = found.unwrap_or_default();

        let has_tenant_limits = claim.turns.tenants.values().any(|turn| turn.quota != Quota::default());
        let needs_lock =
            wanted.have_limits || has_tenant_limits || !wanted.with_groups.is_empty() || survey.is_clock_set_back;
        if needs_lock && !self.is_locked {
            self.db.execute(locks::LIMITS, &[]).await?;
            // Read the clock again. The claim that held the lock may have used a later timestamp than this claim's, and
            // a rate limit must never see time go backwards.
            self.db.tick().await?;
            self.is_locked = true;
        }
        self.wanted = wanted;
        Ok(survey)
    }

    fn may_have_groups(&self, job_type: &JobType) -> bool {
        self.wanted.with_groups.iter().any(|name| name == job_type.as_str())
    }

    async fn next_deferred(&self, job_type: &JobType) -> Result<Option<Timestamp>> {
        Ok(self.wanted.next_deferred.get(job_type.as_str()).copied())
    }

    async fn start_scans<'a>(
        &self,
        scans: impl Iterator<Item = (&'a Want, &'a mut Scan<()>)>,
        free_slots: usize,
    ) -> Result<()> {
        Ok(scan::fill(self.db, scans, free_slots).await?)
    }

    async fn lease_one(&self, claim: &Claim, job_type: &JobType, job: JobRef) -> Result<Option<Claimed>> {
        lease::one(self.db, claim, job_type, job).await
    }

    async fn lease_batch(&self, claim: &Claim, picks: &[Pick]) -> Result<Vec<Claimed>> {
        lease::batch(self.db, claim, picks).await
    }

    fn note_stalled(&self) {
        self.db.note_stalled_claim();
    }

    fn round_robin_position(&self, job_type: &JobType) -> Cursor {
        self.db.round_robin_position(job_type)
    }

    fn set_round_robin_position(&self, job_type: JobType, cursor: Cursor) {
        self.db.set_round_robin_position(job_type, cursor);
    }

    fn last_parent_owner(&self) -> String {
        self.db.last_parent_owner().clone()
    }

    fn set_last_parent_owner(&self, owner: String) {
        *self.db.last_parent_owner() = owner;
    }
}

fn read_survey(row: &tokio_postgres::Row, names: &[&str]) -> error::Result<(Survey, WantedTypes)> {
    let survey = Survey {
        has_type_states: row.try_get(0)?,
        has_changed_parents: row.try_get(2)?,
        has_group_holds: row.try_get(3)?,
        is_clock_set_back: row.try_get(4)?,
    };

    let mut next_deferred = HashMap::new();
    for (name, millis) in names.iter().zip(row.try_get::<_, Vec<Option<i64>>>(6)?) {
        if let Some(millis) = millis {
            next_deferred.insert((*name).to_owned(), Timestamp::from_millis(millis));
        }
    }
    Ok((survey, WantedTypes { have_limits: row.try_get(5)?, with_groups: row.try_get(1)?, next_deferred }))
}
