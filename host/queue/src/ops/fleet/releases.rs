//! Stores releases. A transaction that returns is committed, so a release is checked completely before its first write.

use super::{deployments, schedules};
use crate::ops::locks;
use crate::sql::{Error, Params, Result, Row, Sql, Tx, sql};
use crate::{CodeOwner, JobType, NewRelease, Release, ReleaseRefusal, ScheduleRefusal};

const PAGE: Sql = sql!(
    r#"
    SELECT number, released_at, released_by, undoes, undone_by, contents FROM "jobs__releases"
    WHERE owner = $1 AND number < $2 ORDER BY number DESC LIMIT $3"#
);

const LATEST: Sql = sql!(r#"SELECT number FROM "jobs__releases" WHERE owner = $1 ORDER BY number DESC LIMIT 1"#);

const IS_IN_EFFECT: Sql =
    sql!(r#"SELECT 1 FROM "jobs__releases" WHERE owner = $1 AND number = $2 AND undone_by IS NULL"#);

const INSERT: Sql = sql!(
    r#"
    INSERT INTO "jobs__releases" (owner, number, pattern, released_at, released_by, undoes, contents)
    VALUES ($1, $2, $3, $now, $4, $5, $6)"#
);

const MARK_UNDONE: Sql = sql!(r#"UPDATE "jobs__releases" SET undone_by = $3 WHERE owner = $1 AND number = $2"#);

/// Deletes all but the latest `$3` releases under the pattern `$2`.
const PRUNE: Sql = sql!(
    r#"
    DELETE FROM "jobs__releases" WHERE owner = $1 AND pattern = $2 AND number <= (
        SELECT number FROM "jobs__releases" AS kept WHERE owner = $1 AND pattern = $2
        ORDER BY number DESC LIMIT 1 OFFSET $3)"#
);

pub(crate) async fn store(tx: &dyn Tx, release: &NewRelease) -> Result<Result<u64, ReleaseRefusal>> {
    tx.execute(locks::DEPLOYMENTS, &[]).await?;
    if !release.contents.schedules.is_empty() {
        tx.execute(schedules::LOCK, &[]).await?;
    }
    if let Err(refusal) = check(tx, release).await? {
        return Ok(Err(refusal));
    }

    write_types(tx, release).await?;
    for change in &release.contents.schedules {
        match &change.after {
            Some(spec) => schedules::write(tx, spec, "sql", change.deployed_with_after.as_deref()).await?,
            None => schedules::remove(tx, &change.name).await?,
        }
        if change.is_paused {
            schedules::set_paused(tx, &change.name, true).await?;
        }
    }
    record(tx, release).await.map(Ok)
}

pub(crate) async fn check(tx: &dyn Tx, release: &NewRelease) -> Result<Result<(), ReleaseRefusal>> {
    if is_outdated(tx, release).await? {
        return Ok(Err(ReleaseRefusal::Outdated));
    }
    if let Some(job_type) = type_over_quota(tx, release).await? {
        return Ok(Err(ReleaseRefusal::OverQuota(job_type)));
    }
    check_schedules(tx, release).await
}

async fn is_outdated(tx: &dyn Tx, release: &NewRelease) -> Result<bool> {
    let NewRelease { owner, contents, code, .. } = release;
    if let Some(undone) = release.undoes
        && !tx.exists(IS_IN_EFFECT, &[&owner.as_str(), &undone]).await?
    {
        return Ok(true);
    }
    for change in &contents.types {
        let versions = deployments::versions_of(tx, &parse(&change.name)?).await?;
        if versions.first().map(Into::into) != change.before {
            return Ok(true);
        }
    }
    for spec in release.versions.iter().map(|version| &version.spec).filter(|spec| spec.has_code()) {
        if !code.contains_key(&spec.code_digest) && !deployments::has_code(tx, owner, spec.code_digest).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns a new type that would exceed its quota, counting the new types before it.
async fn type_over_quota(tx: &dyn Tx, release: &NewRelease) -> Result<Option<JobType>> {
    let added = release.added_types();
    for (index, version) in added.iter().enumerate() {
        let pattern = &version.quota.pattern;
        let earlier = added[..index].iter().filter(|other| pattern.matches(other.job_type.as_str())).count();
        if deployments::count_types(tx, pattern).await? + earlier as u64 >= version.quota.max {
            return Ok(Some(version.job_type.clone()));
        }
    }
    Ok(None)
}

async fn check_schedules(tx: &dyn Tx, release: &NewRelease) -> Result<Result<(), ReleaseRefusal>> {
    let mut added: Vec<&str> = Vec::new();
    for change in &release.contents.schedules {
        let old = schedules::find(tx, &change.name).await?;
        let new = release.schedules.iter().find(|new| new.spec.name == change.name);
        let refuse = |refusal| Ok(Err(ReleaseRefusal::Schedule(change.name.clone(), refusal)));
        if let Some(old) = &old
            && let Err(refusal) = schedules::check_owner(tx, old, release.types.as_ref()).await?
        {
            return refuse(refusal);
        }
        if old.as_ref().map(|old| &old.spec) != change.before.as_ref() {
            return Ok(Err(ReleaseRefusal::Outdated));
        }

        if let Some(new) = new
            && let Some(quota) = new.quota_to_check(old.as_ref())
        {
            let earlier = added.iter().filter(|job_type| quota.pattern.matches(job_type)).count();
            if schedules::count(tx, &quota.pattern).await? + earlier as u64 >= quota.max {
                return refuse(ScheduleRefusal::OverQuota);
            }
            added.push(&new.spec.job_type);
        }
    }
    Ok(Ok(()))
}

async fn write_types(tx: &dyn Tx, release: &NewRelease) -> Result<()> {
    let mut displaced = Vec::new();
    for version in &release.versions {
        let digest = version.spec.code_digest;
        if let Some(code) = release.code.get(&digest) {
            deployments::add_code(tx, &release.owner, digest, code).await?;
        }
        displaced.extend(deployments::add_version(tx, &release.owner, version).await?);
    }
    for change in release.contents.types.iter().filter(|change| change.after.is_none()) {
        let newest = change.before.as_ref().map_or(0, |version| version.number);
        displaced.extend(deployments::remove_type(tx, &parse(&change.name)?, newest).await?);
    }
    deployments::delete_unused_code(tx, displaced).await
}

/// Adds the release to the history, and returns its number.
async fn record(tx: &dyn Tx, release: &NewRelease) -> Result<u64> {
    let owner = release.owner.as_str();
    let pattern = release.pattern.as_str();
    let number = tx.first(LATEST, &[&owner], |row| row.get::<u64>("number")).await?.unwrap_or(0) + 1;
    let contents = serde_json::json!(release.contents).to_string();

    let row: Params<'_> = &[&owner, &number, &pattern, &tx.author(), &release.undoes, &contents];
    tx.execute(INSERT, row).await?;
    if let Some(undone) = release.undoes {
        tx.execute(MARK_UNDONE, &[&owner, &undone, &number]).await?;
    }
    tx.execute(PRUNE, &[&owner, &pattern, &Release::KEPT]).await?;
    Ok(number)
}

pub(crate) async fn page(tx: &dyn Tx, owner: &CodeOwner, before: u64) -> Result<Vec<Release>> {
    let read = |row: &dyn Row| {
        Ok(Release {
            number: row.get("number")?,
            released_at: row.get("released_at")?,
            released_by: row.get("released_by")?,
            undoes: row.get("undoes")?,
            undone_by: row.get("undone_by")?,
            contents: serde_json::from_str(&row.get::<String>("contents")?).unwrap_or_default(),
        })
    };
    tx.all(PAGE, &[&owner.as_str(), &before.min(i64::MAX.unsigned_abs()), &Release::KEPT], read).await
}

fn parse(name: &str) -> Result<JobType> {
    JobType::parse(name).map_err(|error| Error::Refused(error.to_string()))
}
