//! Stores the versions of deployed job types, and their code.

use std::collections::BTreeSet;

use super::versions;
use crate::ops::dispatch::types;
use crate::ops::lifecycle::changes;
use crate::ops::locks;
use crate::ops::retention::lifetimes;
use crate::sql::{Blob, Params, Result, Row, Sql, Tx, sql};
use crate::{
    CodeOwner, DeployedVersion, Deployment, DeploymentSpec, Digest, JobType, NewDeployment, TypeLimits, TypePattern,
};

const VERSIONS: Sql = sql!(r#"SELECT number, digest FROM "jobs__deployments" WHERE type = $1 ORDER BY number DESC"#);

const OF_TYPE: Sql = sql!(
    r#"
    SELECT number, digest, extension, code_digest, settings, secret_names, sealed_secrets, code_bytes,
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

const WITH_CODE: Sql =
    sql!(r#"SELECT type, number, digest FROM "jobs__deployments" WHERE owner = $1 AND code_digest = $2"#);

const CODE: Sql = sql!(
    r#"
    SELECT code FROM "jobs__code"
    WHERE (owner, digest) = (SELECT owner, code_digest FROM "jobs__deployments" WHERE type = $1 AND digest = $2 LIMIT 1)"#
);

const HAS_CODE: Sql = sql!(r#"SELECT 1 FROM "jobs__code" WHERE owner = $1 AND digest = $2"#);

const INSERT_CODE: Sql = sql!(r#"INSERT INTO "jobs__code" (owner, digest, code) VALUES ($1, $2, $3)"#);

const DELETE_CODE: Sql = sql!(r#"DELETE FROM "jobs__code" WHERE owner = $1 AND digest = $2"#);

const INSERT: Sql = sql!(
    r#"
    INSERT INTO "jobs__deployments" (type, number, digest, deployed_at, deployed_by, extension, code_digest, settings,
                                     secret_names, sealed_secrets, owner, code_bytes)
    VALUES ($1, $2, $3, $now, $4, $5, $6, $7, $8, $9, $10, $11)"#
);

/// Deletes the versions of the type `$1` up to the number `$2`.
const DELETE: Sql = sql!(
    r#"DELETE FROM "jobs__deployments" WHERE type = $1 AND number <= $2 RETURNING owner, code_digest, code_bytes"#
);

/// Code that a deleted version has used.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct UsedCode {
    owner: String,
    digest: Digest,
    bytes: u64,
}

pub(super) async fn has_code(tx: &dyn Tx, owner: &CodeOwner, digest: Digest) -> Result<bool> {
    tx.exists(HAS_CODE, &[&owner.as_str(), &digest]).await
}

/// Stores code, unless the owner has it already.
pub(super) async fn add_code(tx: &dyn Tx, owner: &CodeOwner, digest: Digest, code: &[u8]) -> Result<()> {
    if !has_code(tx, owner, digest).await? {
        tx.execute(INSERT_CODE, &[&owner.as_str(), &digest, &Blob(code)]).await?;
    }
    Ok(())
}

/// Makes `deployment` the newest version of its type. Returns the code of the versions that it has pushed out.
pub(super) async fn add_version(tx: &dyn Tx, owner: &CodeOwner, deployment: &NewDeployment) -> Result<Vec<UsedCode>> {
    let NewDeployment { job_type, spec, code_len, limits, quota: _ } = deployment;
    let number = versions_of(tx, job_type).await?.first().map_or(1, |version| version.number + 1);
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
        &owner.as_str(),
        code_len,
    ];
    tx.execute(INSERT, row).await?;
    lifetimes::forget_override(tx, job_type).await?;
    types::set_limits(tx, &[(job_type.clone(), *limits)]).await?;

    versions::activate(tx, &[(job_type.clone(), spec.digest)]).await?;
    changes::add_to_queue(tx, "deployed", &[format!("type {job_type}, version {number}")]).await?;
    delete_versions(tx, job_type, number.saturating_sub(Deployment::KEPT)).await
}

/// Deletes every version of a type, up to its `newest`. Returns their code.
pub(super) async fn remove_type(tx: &dyn Tx, job_type: &JobType, newest: u64) -> Result<Vec<UsedCode>> {
    types::set_limits(tx, &[(job_type.clone(), TypeLimits::default())]).await?;
    versions::forget(tx, job_type).await?;
    changes::add_to_queue(tx, "undeployed", &[format!("type {job_type}")]).await?;
    delete_versions(tx, job_type, newest).await
}

async fn delete_versions(tx: &dyn Tx, job_type: &JobType, up_to: u64) -> Result<Vec<UsedCode>> {
    let read = |row: &dyn Row| {
        Ok(UsedCode { owner: row.get("owner")?, digest: row.get("code_digest")?, bytes: row.get("code_bytes")? })
    };
    tx.all(DELETE, &[job_type, &up_to], read).await
}

/// Deletes the code among `candidates` that no version uses.
pub(super) async fn delete_unused_code(tx: &dyn Tx, candidates: Vec<UsedCode>) -> Result<()> {
    let mut unused = Vec::new();
    for code in BTreeSet::from_iter(candidates) {
        if !tx.exists(WITH_CODE, &[&code.owner, &code.digest]).await? {
            unused.push(code);
        }
    }
    // It is deleted together, whatever else this transaction has deleted.
    tx.reserve_for_deletion(unused.iter().map(|code| code.bytes).sum())?;
    for code in unused {
        tx.execute(DELETE_CODE, &[&code.owner, &code.digest]).await?;
    }
    Ok(())
}

pub(crate) async fn undeploy(tx: &dyn Tx, job_type: &JobType, newest: Digest) -> Result<bool> {
    tx.execute(locks::DEPLOYMENTS, &[]).await?;
    let versions = versions_of(tx, job_type).await?;
    let Some(version) = versions.first().filter(|version| version.digest == newest) else { return Ok(false) };
    delete_unused_code(tx, remove_type(tx, job_type, version.number).await?).await?;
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
        let code_len = row.get("code_bytes")?;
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
    let range = pattern.range();
    Ok(tx.all(NEWEST, &[&range.start, &range.end], read_typed_version).await?.into_iter().flatten().collect())
}

pub(crate) async fn with_code(tx: &dyn Tx, owner: &CodeOwner, code: Digest) -> Result<Vec<DeployedVersion>> {
    Ok(tx.all(WITH_CODE, &[&owner.as_str(), &code], read_typed_version).await?.into_iter().flatten().collect())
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

pub(super) async fn count_types(tx: &dyn Tx, pattern: &TypePattern) -> Result<u64> {
    let range = pattern.range();
    Ok(tx.first(COUNT_TYPES, &[&range.start, &range.end], |row| row.get("count")).await?.unwrap_or(0))
}

fn read_typed_version(row: &dyn Row) -> Result<Option<DeployedVersion>> {
    let Ok(job_type) = JobType::parse(&row.get::<String>("type")?) else { return Ok(None) };
    read_version(row, job_type).map(Some)
}

fn read_version(row: &dyn Row, job_type: JobType) -> Result<DeployedVersion> {
    Ok(DeployedVersion { job_type, number: row.get("number")?, digest: row.get("digest")? })
}
