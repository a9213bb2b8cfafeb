//! The reports of the daemons on a queue, for commands and dashboards to read.

use std::collections::BTreeMap;

use crate::sql::{AnyText, Params, Result, Row, Sql, Tx, column, sql};
use crate::{Daemon, DaemonRequests, ExternalWorker, PluginReport, PluginSource, PluginState, Timestamp, WorkerName};

const ANNOUNCE: Sql = sql!(
    r#"
    INSERT INTO "jobs__daemons" (worker, pid, started_at, seen_at, slots, busy, failure, schedules, external_workers,
        settings {postgres: , session_key})
    VALUES ($1, $2, $3, $now, $4, $5, $6, $7, $8, $9 {postgres: , $10})
    ON CONFLICT (worker) DO UPDATE
    SET pid = $2, started_at = $3, seen_at = $now, slots = $4, busy = $5, failure = $6, schedules = $7, external_workers = $8,
        settings = $9 {postgres: , session_key = $10}"#
);

/// Updates the parts of a report that change while jobs run.
const UPDATE: Sql = sql!(
    r#"UPDATE "jobs__daemons" SET seen_at = $now, busy = $2, failure = $3, external_workers = $4 WHERE worker = $1"#
);

const ADD_PLUGINS: Sql = sql!(
    r#"
    INSERT INTO "jobs__plugins" (worker, type, file, state, digest, reason, since, attempts)
    {sqlite: VALUES ($1, $2, $3, $4, $5, $6, $7, $8)}
    {postgres: SELECT $1, * FROM unnest($2::text[], $3::text[], $4::text[], $5::text[], $6::text[], $7::timestamptz[], $8::bigint[])}"#
);

const SILENT: Sql = sql!(r#"SELECT worker FROM "jobs__daemons" WHERE seen_at < $1"#);

const SEEN_AT: Sql = sql!(r#"SELECT seen_at FROM "jobs__daemons" WHERE worker = $1"#);

const REMOVE: Sql = sql!(r#"DELETE FROM "jobs__daemons" WHERE worker = $1"#);

const REMOVE_PLUGINS: Sql = sql!(r#"DELETE FROM "jobs__plugins" WHERE worker = $1"#);

const REMOVE_SOME_PLUGINS: Sql = sql!(r#"DELETE FROM "jobs__plugins" WHERE worker = $1 AND type = ANY ($2)"#);

const REVISE: Sql = sql!(r#"UPDATE "jobs__daemons" SET shared_revision = shared_revision + 1"#);

const SET_PAUSED: Sql = sql!(
    r#"
    UPDATE "jobs__daemons" SET paused_at = CASE WHEN $2 THEN coalesce(paused_at, $now) END WHERE worker = $1"#
);

const REQUEST_RELOAD: Sql = sql!(
    r#"
    UPDATE "jobs__daemons" SET requested_reloads = requested_reloads + 1 WHERE worker = $1 RETURNING requested_reloads"#
);

const REQUESTS: Sql = sql!(
    r#"
    SELECT paused_at IS NOT NULL AS is_paused, requested_reloads, shared_revision FROM "jobs__daemons" WHERE worker = $1"#
);

/// Lists the daemons' reports. On PostgreSQL it omits the daemons that have lost their session, because they have died
/// or are still reconnecting. A live session holds an advisory lock, whose `objid` is the daemon's `session_key` and
/// whose `classid` is the `LOCK_CLASS` in `postgres/db/session_key.rs`. A daemon without a `session_key` is always
/// listed.
const DAEMONS: Sql = sql!(
    r#"SELECT worker, pid, started_at, seen_at, slots, busy, paused_at, failure, schedules, external_workers, settings
       FROM "jobs__daemons"
       {postgres: WHERE session_key IS NULL OR session_key IN (
           SELECT objid::bigint FROM pg_locks WHERE locktype = 'advisory' AND classid = 1785684598
             AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))}
       ORDER BY worker"#
);

const PLUGINS: Sql = sql!(
    r#"
    SELECT worker, type, file, state, digest, reason, since, attempts FROM "jobs__plugins" ORDER BY worker, type"#
);

/// Stores a daemon's report, and removes the reports of daemons that have long been silent. `session_key` identifies
/// the lock that the daemon's PostgreSQL session holds.
pub(crate) async fn announce(tx: &dyn Tx, daemon: &Daemon, session_key: Option<i64>) -> Result<()> {
    forget_silent(tx).await?;
    let Daemon { worker, pid, started_at, slots, busy, plugins, .. } = daemon;
    let failure = daemon.failure.as_deref().map(AnyText);
    let schedules = daemon.schedules.join(" ");
    let external = encode_workers(&daemon.external_workers);
    let settings = serde_json::json!(daemon.settings).to_string();
    let row: Params<'_> =
        &[worker, pid, started_at, slots, busy, &failure, &schedules, &external, &settings, &session_key];
    tx.execute(ANNOUNCE, row).await?;

    tx.execute(REMOVE_PLUGINS, &[worker]).await?;
    add_plugins(tx, worker, &Vec::from_iter(plugins)).await
}

/// Like [`announce`], but skips what hasn't changed since the `previous` report, so that a busy daemon's traffic doesn't
/// grow with its types and schedules.
pub(crate) async fn announce_again(
    tx: &dyn Tx,
    daemon: &Daemon,
    previous: &Daemon,
    session_key: Option<i64>,
) -> Result<()> {
    let Daemon { worker, slots, busy, schedules, settings, .. } = daemon;
    let has_same_settings =
        *slots == previous.slots && *schedules == previous.schedules && *settings == previous.settings;
    let failure = daemon.failure.as_deref().map(AnyText);
    let external = encode_workers(&daemon.external_workers);
    if !has_same_settings || tx.execute(UPDATE, &[worker, busy, &failure, &external]).await? == 0 {
        return announce(tx, daemon, session_key).await;
    }
    forget_silent(tx).await?;

    let outdated = difference(&previous.plugins, &daemon.plugins);
    let new = difference(&daemon.plugins, &previous.plugins);
    let types: Vec<&str> = outdated.iter().chain(&new).map(|plugin| plugin.job_type.as_str()).collect();
    tx.execute(REMOVE_SOME_PLUGINS, &[worker, &types]).await?;
    add_plugins(tx, worker, &new).await
}

/// Returns the `plugins` that aren't among the `others`.
fn difference<'p>(plugins: &'p [PluginReport], others: &[PluginReport]) -> Vec<&'p PluginReport> {
    let others: BTreeMap<&str, &PluginReport> = others.iter().map(|other| (other.job_type.as_str(), other)).collect();
    plugins.iter().filter(|plugin| others.get(plugin.job_type.as_str()) != Some(plugin)).collect()
}

async fn forget_silent(tx: &dyn Tx) -> Result<()> {
    for silent in tx.all(SILENT, &[&tx.now().before(Daemon::FORGOTTEN)], |row| row.get::<String>("worker")).await? {
        retire(tx, &silent).await?;
    }
    Ok(())
}

async fn add_plugins(tx: &dyn Tx, worker: &str, plugins: &[&PluginReport]) -> Result<()> {
    let rows: Params<'_> = &[
        &worker,
        &column(plugins, |plugin| &plugin.job_type),
        &column(plugins, |plugin| plugin.source.as_str()),
        &column(plugins, |plugin| plugin.state.as_str()),
        &column(plugins, |plugin| &plugin.digest),
        &column(plugins, |plugin| plugin.reason.as_deref().map(AnyText)),
        &column(plugins, |plugin| plugin.since),
        &column(plugins, |plugin| plugin.attempts),
    ];
    tx.execute(ADD_PLUGINS, rows).await.map(drop)
}

pub(crate) async fn retire(tx: &dyn Tx, worker: &str) -> Result<()> {
    tx.execute(REMOVE, &[&worker]).await?;
    tx.execute(REMOVE_PLUGINS, &[&worker]).await?;
    revise_shared_settings(tx).await
}

/// Tells every daemon to compare its settings with the stored schedules, limits and lifetimes again.
pub(crate) async fn revise_shared_settings(tx: &dyn Tx) -> Result<()> {
    tx.execute(REVISE, &[]).await.map(drop)
}

/// Pauses or resumes a daemon. Returns `false` if no daemon of that name has stored a report.
pub(crate) async fn set_daemon_paused(tx: &dyn Tx, worker: &WorkerName, paused: bool) -> Result<bool> {
    Ok(tx.execute(SET_PAUSED, &[worker, &paused]).await? > 0)
}

/// Returns the number of the request, or `None` if no daemon of that name has stored a report.
pub(crate) async fn request_reload(tx: &dyn Tx, worker: &WorkerName) -> Result<Option<u64>> {
    tx.first(REQUEST_RELOAD, &[worker], |row| row.get("requested_reloads")).await
}

pub(crate) async fn requests(tx: &dyn Tx, worker: &WorkerName) -> Result<DaemonRequests> {
    let read = |row: &dyn Row| {
        Ok(DaemonRequests {
            is_paused: row.get("is_paused")?,
            reloads: row.get("requested_reloads")?,
            shared_revision: row.get("shared_revision")?,
        })
    };
    Ok(tx.first(REQUESTS, &[worker], read).await?.unwrap_or_default())
}

/// Returns when a daemon last stored its report, or `None` if it has no report.
pub(crate) async fn seen_at(tx: &dyn Tx, worker: &str) -> Result<Option<Timestamp>> {
    tx.first(SEEN_AT, &[&worker], |row| row.get("seen_at")).await
}

pub(crate) async fn all(tx: &dyn Tx) -> Result<Vec<Daemon>> {
    let mut plugins: BTreeMap<String, Vec<PluginReport>> = BTreeMap::new();
    for (worker, plugin) in tx.all(PLUGINS, &[], |row| Ok((row.get("worker")?, read_plugin(row)?))).await? {
        plugins.entry(worker).or_default().push(plugin);
    }
    let read = |row: &dyn Row| {
        let worker: String = row.get("worker")?;
        Ok(Daemon {
            plugins: plugins.get(&worker).cloned().unwrap_or_default(),
            worker,
            pid: row.get("pid")?,
            started_at: row.get("started_at")?,
            seen_at: row.get("seen_at")?,
            slots: row.get("slots")?,
            busy: row.get("busy")?,
            paused_at: row.get("paused_at")?,
            failure: row.any_text("failure")?,
            schedules: row.get::<String>("schedules")?.split_whitespace().map(str::to_owned).collect(),
            external_workers: decode_workers(&row.get::<String>("external_workers")?),
            settings: serde_json::from_str(&row.get::<String>("settings")?).unwrap_or_default(),
        })
    };
    tx.all(DAEMONS, &[], read).await
}

fn read_plugin(row: &dyn Row) -> Result<PluginReport> {
    Ok(PluginReport {
        job_type: row.get("type")?,
        source: PluginSource::parse(row.get("file")?),
        // A report is only displayed, so one that another program has edited mustn't hide all daemons.
        state: PluginState::parse(&row.get::<String>("state")?).unwrap_or(PluginState::Broken),
        digest: row.get("digest")?,
        reason: row.any_text("reason")?,
        since: row.get("since")?,
        attempts: row.get("attempts")?,
    })
}

/// Returns JSON such as `[["web-1", ["invoice"], 1800000000000]]`.
fn encode_workers(workers: &[ExternalWorker]) -> String {
    let encode = |worker: &ExternalWorker| serde_json::json!([worker.name, worker.types, worker.seen_at.as_millis()]);
    workers.iter().map(encode).collect::<serde_json::Value>().to_string()
}

/// Parses the JSON from [`encode_workers`]. Invalid JSON yields an empty list rather than an error, because the list is
/// only displayed.
fn decode_workers(json: &str) -> Vec<ExternalWorker> {
    let decode = |(name, types, millis)| ExternalWorker { name, types, seen_at: Timestamp::from_millis(millis) };
    serde_json::from_str::<Vec<_>>(json).unwrap_or_default().into_iter().map(decode).collect()
}
