//! Records when each version of a type's handler went into service.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::ops::lifecycle::stuck;
use crate::sql::{Result, Row, Sql, Tx, column, sql};
use crate::{Digest, JobType, VersionRecord};

const ALL: Sql = sql!(r#"SELECT type, digest, activated_at FROM "jobs__versions" ORDER BY type, digest"#);

const OF_TYPES: Sql =
    sql!(r#"SELECT type, digest, activated_at FROM "jobs__versions" WHERE type = ANY ($1) ORDER BY type, digest"#);

const ACTIVATE: Sql = sql!(
    r#"
    INSERT INTO "jobs__versions" (type, digest, activated_at)
    {sqlite: VALUES ($1, $2, $now)}
    {postgres: SELECT *, $now FROM unnest($1::text[], $2::bytea[])}
    ON CONFLICT (type, digest) DO UPDATE SET activated_at = $now"#
);

const DELETE: Sql = sql!(r#"DELETE FROM "jobs__versions" WHERE type = $1 AND digest = $2"#);

const FORGET: Sql = sql!(r#"DELETE FROM "jobs__versions" WHERE type = $1"#);

pub(crate) async fn all(tx: &dyn Tx) -> Result<Vec<VersionRecord>> {
    tx.all(ALL, &[], read).await
}

/// Deletes all versions of a type.
pub(super) async fn forget(tx: &dyn Tx, job_type: &JobType) -> Result<()> {
    tx.execute(FORGET, &[job_type]).await.map(drop)
}

/// Records each digest as the newest version of its type, unless it already is. If a type then has more than
/// `VersionRecord::KEPT` versions, the oldest are deleted.
///
/// The types' stuck jobs are woken in either case, because the version is new to the caller.
pub(crate) async fn activate(tx: &dyn Tx, serving: &[(JobType, Digest)]) -> Result<()> {
    stuck::wake(tx, &column(serving, |(job_type, _)| job_type)).await?;
    let mut stored = newest_first(tx, serving).await?;
    let mut changed = Vec::new();
    for (job_type, digest) in serving {
        let mut versions = stored.remove(job_type.as_str()).unwrap_or_default();
        if versions.first().is_some_and(|newest| newest.digest == *digest) {
            continue;
        }
        versions.retain(|version| version.digest != *digest);
        for old in versions.iter().skip(VersionRecord::KEPT - 1) {
            tx.execute(DELETE, &[job_type, &old.digest]).await?;
        }
        changed.push((job_type, *digest));
    }

    let job_types = column(&changed, |(job_type, _)| *job_type);
    let digests = column(&changed, |(_, digest)| *digest);
    tx.execute(ACTIVATE, &[&job_types, &digests]).await.map(drop)
}

/// Returns the stored versions of each type in `serving`, newest first.
async fn newest_first(tx: &dyn Tx, serving: &[(JobType, Digest)]) -> Result<BTreeMap<String, Vec<VersionRecord>>> {
    let job_types = column(serving, |(job_type, _)| job_type);
    let mut versions = tx.all(OF_TYPES, &[&job_types], read).await?;
    versions.sort_by_key(|version| Reverse(version.activated_at));

    let mut by_type: BTreeMap<String, Vec<VersionRecord>> = BTreeMap::new();
    for version in versions {
        by_type.entry(version.job_type.clone()).or_default().push(version);
    }
    Ok(by_type)
}

fn read(row: &dyn Row) -> Result<VersionRecord> {
    Ok(VersionRecord { job_type: row.get("type")?, digest: row.get("digest")?, activated_at: row.get("activated_at")? })
}
