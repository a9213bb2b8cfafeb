//! Idempotent enqueue. The response is stored in the transaction that adds the jobs.

use super::enqueue;
use crate::sql::{Error, Result, Row, Sql, Tx, sql};
use crate::{Digest, Enqueued, Id, KeyedResponse, NewJob, RequestKey};

/// Stores a response under its idempotency key, unless the key is taken. On PostgreSQL, this waits for a concurrent
/// request with the same key.
const TAKE_KEY: Sql = sql!(
    r#"INSERT INTO "jobs__requests" (key, body, created_at, response) VALUES ($1, $2, $now, $3) ON CONFLICT (key) DO NOTHING"#
);

const SET_RESPONSE: Sql = sql!(r#"UPDATE "jobs__requests" SET response = $2 WHERE key = $1"#);

const FIND: Sql = sql!(r#"SELECT body, response FROM "jobs__requests" WHERE key = $1"#);

const HAS_OLD: Sql = sql!(r#"SELECT 1 FROM "jobs__requests" WHERE created_at < $1 LIMIT 1"#);

const DELETE_OLD: Sql = sql!(
    r#"
    DELETE FROM "jobs__requests" WHERE key IN (
        SELECT key FROM "jobs__requests" WHERE created_at < $1 ORDER BY created_at LIMIT $2 {postgres: FOR UPDATE SKIP LOCKED})"#
);

pub(crate) async fn enqueue(tx: &dyn Tx, request: RequestKey, jobs: &[NewJob]) -> Result<KeyedResponse> {
    // Store the idempotency key with the most likely response, which is that all jobs were added. The response then
    // needs a second write only if that guess turns out to be wrong.
    let expected: Vec<Enqueued> = jobs.iter().map(|job| Enqueued::Added(job.id.clone())).collect();
    while tx.execute(TAKE_KEY, &[&request.key, &request.body, &encode(&expected)]).await? == 0 {
        // If the stored response has been deleted since the insert failed, the loop tries to take the key again.
        if let Some(response) = find(tx, request).await? {
            return Ok(response);
        }
    }
    let results = enqueue::enqueue(tx, jobs).await?;
    if results != expected {
        tx.execute(SET_RESPONSE, &[&request.key, &encode(&results)]).await?;
    }
    Ok(KeyedResponse::First(results))
}

pub(crate) async fn find(tx: &dyn Tx, request: RequestKey) -> Result<Option<KeyedResponse>> {
    let read = |row: &dyn Row| {
        if row.get::<Digest>("body")? != request.body {
            return Ok(KeyedResponse::Conflict);
        }
        let results = decode(&row.get::<String>("response")?);
        results.map(KeyedResponse::Replayed).ok_or_else(|| Error::Refused("the stored response is invalid".to_owned()))
    };
    tx.first(FIND, &[&request.key], read).await
}

pub(crate) async fn has_old(tx: &dyn Tx) -> Result<bool> {
    tx.exists(HAS_OLD, &[&tx.now().before(RequestKey::RETENTION)]).await
}

/// Deletes up to `limit` expired responses, and returns whether there may be more.
pub(crate) async fn delete_old(tx: &dyn Tx, limit: usize) -> Result<bool> {
    Ok(tx.execute(DELETE_OLD, &[&tx.now().before(RequestKey::RETENTION), &limit]).await? == limit)
}

/// Returns JSON such as `[["added", "ID"], ["held", "ID"]]`. `held` stands for a duplicate. The word can't be changed,
/// because existing databases contain it.
fn encode(results: &[Enqueued]) -> String {
    let pair = |result: &Enqueued| {
        let word = match result {
            Enqueued::Added(_) => "added",
            Enqueued::Duplicate(_) => "held",
            Enqueued::Replaced(_) => "replaced",
        };
        serde_json::json!([word, result.id().as_str()])
    };
    results.iter().map(pair).collect::<serde_json::Value>().to_string()
}

fn decode(json: &str) -> Option<Vec<Enqueued>> {
    let result = |(word, id): (&str, String)| match word {
        "added" => Some(Enqueued::Added(Id::stored(&id))),
        "held" => Some(Enqueued::Duplicate(Id::stored(&id))),
        "replaced" => Some(Enqueued::Replaced(Id::stored(&id))),
        _ => None,
    };
    serde_json::from_str::<Vec<_>>(json).ok()?.into_iter().map(result).collect()
}
