//! Stores tenants.
//!
//! Each change gives its row the next revision, so that a daemon reads only what has changed since it last looked. A
//! removed tenant leaves no row. Instead, the row with the empty name has the revision of the latest removal.

use crate::ops::locks;
use crate::ops::query::waiting;
use crate::sql::{Error, Result, Row, Sql, Tx, sql};
use crate::{Activity, NewTenant, Tenant, TenantChanges, TenantCreation, TenantName, TenantUpdate};

/// An expression for the name of the tenant that owns the job type `$type`, or `''` if none does.
macro_rules! tenant_of {
    ($type:literal) => {
        concat!(
            r#" coalesce((SELECT name FROM "jobs__tenants" WHERE name = substr("#,
            $type,
            ", 1, greatest({sqlite: instr} {postgres: strpos}(",
            $type,
            ", '.') - 1, 0))), '') "
        )
    };
}
pub(crate) use tenant_of;

const NEXT_REVISION: Sql = sql!(r#"SELECT coalesce(max(revision), 0) + 1 AS revision FROM "jobs__tenants""#);

const NAMED: Sql =
    sql!(r#"SELECT name, plan, token, suspended, erasing, created_at FROM "jobs__tenants" WHERE name = $1"#);

const SINCE: Sql = sql!(
    r#"
    SELECT name, plan, token, suspended, erasing, created_at FROM "jobs__tenants"
    WHERE revision > $1 ORDER BY revision"#
);

const REMOVED_SINCE: Sql = sql!(r#"SELECT 1 FROM "jobs__tenants" WHERE name = '' AND revision > $1"#);

const INSERT: Sql = sql!(
    r#"
    INSERT INTO "jobs__tenants" (name, plan, token, suspended, erasing, created_at, revision)
    VALUES ($1, $2, $3, $4, false, $now, $5)"#
);

const UPDATE: Sql = sql!(
    r#"
    UPDATE "jobs__tenants"
    SET plan = coalesce($2, plan), token = coalesce($3, token), suspended = coalesce($4, suspended),
        erasing = $5, revision = $6
    WHERE name = $1 AND NOT erasing"#
);

const REMOVE: Sql = sql!(r#"DELETE FROM "jobs__tenants" WHERE name = $1"#);

const NOTE_REMOVAL: Sql = sql!(
    r#"
    INSERT INTO "jobs__tenants" (name, plan, token, suspended, erasing, created_at, revision)
    VALUES ('', '', {sqlite: x''} {postgres: ''}, false, false, $now, $1)
    ON CONFLICT (name) DO UPDATE SET revision = $1"#
);

/// Finds a use of the job types in `$1..$2`. Every type and pattern that a daemon has served has a lifetime.
const IS_USED: Sql = sql!(
    r#"
    SELECT 1 WHERE EXISTS (SELECT 1 FROM "jobs__lifetimes" WHERE type >= $1 AND type < $2)
        OR EXISTS (SELECT 1 FROM "jobs__deployments" WHERE type >= $1 AND type < $2)
        OR EXISTS (SELECT 1 FROM "jobs__schedules" WHERE type >= $1 AND type < $2)"#
);

/// The lock makes the start of an erasure wait for this transaction.
const REQUIRE: Sql = sql!(r#"SELECT 1 FROM "jobs__tenants" WHERE name = $1 AND NOT erasing {postgres: FOR SHARE}"#);

const IS_OWNED: Sql = sql!("SELECT 1 WHERE", tenant_of!("$1::text"), "<> ''");

pub(crate) async fn create(tx: &dyn Tx, new: &NewTenant) -> Result<TenantCreation> {
    let NewTenant { name, plan, token, is_suspended } = new.clone();
    tx.execute(locks::TENANTS, &[]).await?;
    if tx.exists(NAMED, &[&name]).await? {
        return Ok(TenantCreation::Exists);
    }
    let range = name.types().range();
    if tx.exists(IS_USED, &[&range.start, &range.end]).await? || waiting::count(tx, &name.types(), 1).await? > 0 {
        return Ok(TenantCreation::Overlaps);
    }

    let revision = next_revision(tx).await?;
    tx.execute(INSERT, &[&name, &plan, &token, &is_suspended, &revision]).await?;
    Ok(TenantCreation::Created(Tenant { name, plan, token, is_suspended, is_erasing: false, created_at: tx.now() }))
}

pub(crate) async fn update(tx: &dyn Tx, name: &TenantName, update: &TenantUpdate) -> Result<Option<Tenant>> {
    let TenantUpdate { plan, token, is_suspended, begins_erasure } = update;
    tx.execute(locks::TENANTS, &[]).await?;
    let revision = next_revision(tx).await?;
    tx.execute(UPDATE, &[name, plan, token, is_suspended, begins_erasure, &revision]).await?;
    Ok(tx.first(NAMED, &[name], read).await?.flatten())
}

/// Deletes a tenant's row.
pub(super) async fn remove(tx: &dyn Tx, name: &TenantName) -> Result<()> {
    tx.execute(locks::TENANTS, &[]).await?;
    let revision = next_revision(tx).await?;
    tx.execute(REMOVE, &[name]).await?;
    tx.execute(NOTE_REMOVAL, &[&revision]).await.map(drop)
}

pub(crate) async fn changes(tx: &dyn Tx, since: u64) -> Result<TenantChanges> {
    let revision = next_revision(tx).await? - 1;
    if revision == since {
        return Ok(TenantChanges { revision, ..TenantChanges::default() });
    }
    // The revision is lower than the caller's if the database has been restored from a backup.
    let is_complete = revision < since || tx.exists(REMOVED_SINCE, &[&since]).await?;
    let after = if is_complete { 0 } else { since };
    let tenants = tx.all(SINCE, &[&after], read).await?.into_iter().flatten().collect();
    Ok(TenantChanges { revision, tenants, is_complete })
}

/// Fails if one of `tenants` is being erased or doesn't exist.
pub(crate) async fn require(tx: &dyn Tx, tenants: &[TenantName]) -> Result<()> {
    for name in tenants {
        if !tx.exists(REQUIRE, &[name]).await? {
            return Err(Error::Refused(format!("the tenant `{name}` has been erased")));
        }
    }
    Ok(())
}

/// Returns whether `job_type` may get activity counters of its own, if `tracked` other types have them.
pub(crate) async fn may_be_tracked(tx: &dyn Tx, job_type: &str, tracked: u64) -> Result<bool> {
    if tracked < Activity::MAX_TYPES_FOR_TENANTS {
        return Ok(true);
    }
    Ok(tracked < Activity::MAX_TYPES && !tx.exists(IS_OWNED, &[&job_type]).await?)
}

async fn next_revision(tx: &dyn Tx) -> Result<u64> {
    Ok(tx.first(NEXT_REVISION, &[], |row| row.get("revision")).await?.unwrap_or(1))
}

/// Returns `None` for a row without a valid name, such as the one that records removals.
fn read(row: &dyn Row) -> Result<Option<Tenant>> {
    let Ok(name) = TenantName::parse(&row.get::<String>("name")?) else { return Ok(None) };
    Ok(Some(Tenant {
        name,
        plan: row.get("plan")?,
        token: row.get("token")?,
        is_suspended: row.get("suspended")?,
        is_erasing: row.get("erasing")?,
        created_at: row.get("created_at")?,
    }))
}
