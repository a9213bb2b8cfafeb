//! Stores the versions of deployed job types.

use super::versions;
use crate::ops::dispatch::types;
use crate::ops::lifecycle::changes;
use crate::ops::locks;
use crate::ops::retention::lifetimes;
use crate::sql::{Blob, Params, Result, Row, Sql, Tx, sql};
use crate::{
    Deployed, DeployedVersion, Deployment, DeploymentSpec, Digest, JobType, NewDeployment, TypeLimits, TypePattern,
};

const VERSIONS: Sql = sql!(r#"SELECT number, digest FROM "jobs__deployments" WHERE type = $1 ORDER BY number DESC"#);

const OF_TYPE: Sql = sql!(
    r#"
    SELECT number, digest, extension, code_digest, settings, secret_names, sealed_secrets, length(code) AS code_len,
        deployed_at, deployed_by
    FROM "jobs__deployments" WHERE type = $1 ORDER BY number DESC"#
);

const NEWEST: Sql = sql!(
    r#"
    SELECT type, number, digest FROM "jobs__deployments" AS deployment
    WHERE type >= $1 AND type < $2
      AND number = (SELECT max(number) FROM "jobs__deployments" AS later WHERE later.type = deployment.type)
    ORDER BY type"#
);

const COUNT_TYPES: Sql = sql!(
    r#"SELECT count(*) AS count
       FROM (SELECT DISTINCT type FROM "jobs__deployments" WHERE type >= $1 AND type < $2) AS named"#
);

const NEWEST_SECRETS: Sql = sql!(
    r#"
    SELECT type, sealed_secrets FROM "jobs__deployments" AS version
    WHERE secret_names <> ''
      AND deployed_at = (SELECT max(deployed_at) FROM "jobs__deployments" AS version WHERE secret_names <> '')
    LIMIT 1"#
);

const CODE: Sql = sql!(r#"SELECT code FROM "jobs__deployments" WHERE type = $1 AND digest = $2 LIMIT 1"#);

const INSERT: Sql = sql!(
    r#"
    INSERT INTO "jobs__deployments" (type, number, digest, deployed_at, deployed_by, extension, code_digest, settings,
                                     secret_names, sealed_secrets, code)
    VALUES ($1, $2, $3, $now, $4, $5, $6, $7, $8, $9, $10)"#
);

const CODE_SIZE: Sql =
    sql!(r#"{sqlite: SELECT coalesce(sum(octet_length(code)), 0) AS size FROM "jobs__deployments" WHERE type = $1}"#);

/// Deletes the versions of the type `$1` up to the number `$2`.
const DELETE: Sql = sql!(r#"DELETE FROM "jobs__deployments" WHERE type = $1 AND number <= $2"#);

pub(crate) async fn deploy(tx: &dyn Tx, deployment: &NewDeployment) -> Result<Deployed> {
    let NewDeployment { job_type, spec, code, replaces, quota } = deployment;
    tx.execute(locks::DEPLOYMENTS, &[]).await?;
    let newest = versions_of(tx, job_type).await?.into_iter().next();
    if newest.as_ref().map(|version| version.digest) != *replaces {
        return Ok(Deployed::Outdated);
    }
    if newest.is_none() && count_types(tx, &quota.pattern).await? >= quota.max {
        return Ok(Deployed::OverQuota);
    }

    let number = newest.map_or(1, |version| version.number + 1);
    let row: Params<'_> = &[
        job_type,
        &number,
        &spec.digest,
        &tx.author(),
        &spec.extension,
        &spec.code_digest,
        &spec.settings,
        &spec.secret_names.join(" "),
        &Blob(&spec.sealed_secrets),
        &Blob(code),
    ];
    tx.execute(INSERT, row).await?;
    tx.execute(DELETE, &[job_type, &number.saturating_sub(Deployment::KEPT)]).await?;
    lifetimes::forget(tx, job_type).await?;

    versions::activate(tx, &[(job_type.clone(), spec.digest)]).await?;
    changes::add_to_queue(tx, "deployed", &[format!("type {job_type}, version {number}")]).await?;
    Ok(Deployed::Stored)
}

pub(crate) async fn undeploy(tx: &dyn Tx, job_type: &JobType, newest: Digest) -> Result<bool> {
    tx.execute(locks::DEPLOYMENTS, &[]).await?;
    let versions = versions_of(tx, job_type).await?;
    let Some(version) = versions.first().filter(|version| version.digest == newest) else { return Ok(false) };

    types::set_limits(tx, &[(job_type.clone(), TypeLimits::default())]).await?;
    let size = tx.first(CODE_SIZE, &[job_type], |row| row.get("size")).await?;
    // The versions are deleted together, whatever else this transaction has deleted.
    tx.reserve_for_deletion(size.unwrap_or(0))?;
    tx.execute(DELETE, &[job_type, &version.number]).await?;
    versions::forget(tx, job_type).await?;
    changes::add_to_queue(tx, "undeployed", &[format!("type {job_type}")]).await?;
    Ok(true)
}

pub(crate) async fn of_type(tx: &dyn Tx, job_type: &JobType) -> Result<Vec<Deployment>> {
    let read = |row: &dyn Row| {
        let version = read_version(row, job_type.clone())?;
        let spec = DeploymentSpec {
            digest: version.digest,
            extension: row.get("extension")?,
            code_digest: row.get("code_digest")?,
            settings: row.get("settings")?,
            secret_names: row.get::<String>("secret_names")?.split_whitespace().map(str::to_owned).collect(),
            sealed_secrets: row.get("sealed_secrets")?,
        };
        let code_len = row.get("code_len")?;
        let deployed_at = row.get("deployed_at")?;
        let deployed_by = row.get("deployed_by")?;
        Ok(Deployment { version, spec, code_len, deployed_at, deployed_by })
    };
    tx.all(OF_TYPE, &[job_type], read).await
}

pub(crate) async fn versions_of(tx: &dyn Tx, job_type: &JobType) -> Result<Vec<DeployedVersion>> {
    tx.all(VERSIONS, &[job_type], |row| read_version(row, job_type.clone())).await
}

/// Lists the newest version of each matching type, except for rows to which another program has given an invalid type.
pub(crate) async fn newest(tx: &dyn Tx, pattern: &TypePattern) -> Result<Vec<DeployedVersion>> {
    let read = |row: &dyn Row| {
        let Ok(job_type) = JobType::parse(&row.get::<String>("type")?) else { return Ok(None) };
        read_version(row, job_type).map(Some)
    };
    let range = pattern.range();
    Ok(tx.all(NEWEST, &[&range.start, &range.end], read).await?.into_iter().flatten().collect())
}

pub(crate) async fn newest_secrets(tx: &dyn Tx) -> Result<Option<(JobType, Vec<u8>)>> {
    let read = |row: &dyn Row| {
        let Ok(job_type) = JobType::parse(&row.get::<String>("type")?) else { return Ok(None) };
        Ok(Some((job_type, row.get("sealed_secrets")?)))
    };
    Ok(tx.first(NEWEST_SECRETS, &[], read).await?.flatten())
}

pub(crate) async fn code(tx: &dyn Tx, job_type: &JobType, digest: Digest) -> Result<Option<Vec<u8>>> {
    tx.first(CODE, &[job_type, &digest], |row| row.get("code")).await
}

async fn count_types(tx: &dyn Tx, pattern: &TypePattern) -> Result<u64> {
    let range = pattern.range();
    Ok(tx.first(COUNT_TYPES, &[&range.start, &range.end], |row| row.get("count")).await?.unwrap_or(0))
}

fn read_version(row: &dyn Row, job_type: JobType) -> Result<DeployedVersion> {
    Ok(DeployedVersion { job_type, number: row.get("number")?, digest: row.get("digest")? })
}
