//! The reports of the daemons on a queue, for the commands and all dashboards to read.

use std::collections::BTreeMap;

use tokio_postgres::Row;

use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::row::AnyText;
use crate::postgres::db::session::Session;
use crate::postgres::db::session_key::{SessionKey, lock_class};
use crate::{Daemon, PluginReport, Timestamp};

/// Removes a daemon, and those that have been silent since an instant. Either may be missing.
const REMOVE: &str = r#"
WITH gone AS (DELETE FROM "jobs__daemons" WHERE worker = $1 OR seen_at < $2 RETURNING worker)
DELETE FROM "jobs__plugins" WHERE worker IN (SELECT worker FROM gone)"#;

const ANNOUNCE: &str = r#"
INSERT INTO "jobs__daemons" (worker, pid, started_at, seen_at, slots, busy, session_key) VALUES ($1, $2, $3, $4, $5, $6, $7)
ON CONFLICT (worker) DO UPDATE SET
  pid = excluded.pid, started_at = excluded.started_at, seen_at = excluded.seen_at, slots = excluded.slots, busy = excluded.busy,
  session_key = excluded.session_key"#;

const REMOVE_PLUGINS: &str = r#"DELETE FROM "jobs__plugins" WHERE worker = $1"#;

const SET_QUIET: &str = r#"UPDATE "jobs__daemons" SET drained_at = coalesce(drained_at, $2) WHERE worker = $1"#;

const CLEAR_QUIET: &str = r#"UPDATE "jobs__daemons" SET drained_at = NULL WHERE worker = $1"#;

const IS_QUIET: &str = r#"SELECT drained_at IS NOT NULL FROM "jobs__daemons" WHERE worker = $1"#;

const ADD_PLUGINS: &str = r#"
INSERT INTO "jobs__plugins" (worker, type, file, state, digest, reason, since, attempts)
SELECT $1, * FROM unnest($2::text[], $3::text[], $4::text[], $5::text[], $6::text[], $7::timestamptz[], $8::bigint[])"#;

/// Those that have lost their session are left out: they have died, or nothing is known of them until they are back.
const DAEMONS: &str = concat!(
    r#"
SELECT worker, pid, started_at, seen_at, slots, busy, drained_at FROM "jobs__daemons"
WHERE session_key IS NULL OR session_key IN (SELECT objid::bigint FROM pg_locks
  WHERE locktype = 'advisory' AND classid = "#,
    lock_class!(),
    r#" AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))
ORDER BY worker"#
);

const PLUGINS: &str = r#"
SELECT worker, type, file, state, digest, reason, since, attempts FROM "jobs__plugins" ORDER BY worker, type"#;

pub(crate) async fn announce(db: &Session, (daemon, session_key): &(Daemon, Option<SessionKey>)) -> Result<()> {
    let Daemon { worker, pid, started_at, slots, busy, plugins, .. } = daemon;
    db.execute(REMOVE, &[&None::<&str>, &db.now().before(Daemon::FORGOTTEN)]).await?;
    let [pid, slots, busy] = [pid, slots, busy].map(|number| i64::from(*number));
    let session_key = session_key.map(SessionKey::number);
    db.execute(ANNOUNCE, &[worker, &pid, started_at, &db.now(), &slots, &busy, &session_key]).await?;
    db.execute(REMOVE_PLUGINS, &[worker]).await?;
    let texts = |text: fn(&PluginReport) -> &String| -> Vec<AnyText<'_>> {
        plugins.iter().map(|plugin| AnyText(text(plugin))).collect()
    };
    let optional = |text: fn(&PluginReport) -> &Option<String>| -> Vec<Option<AnyText<'_>>> {
        plugins.iter().map(|plugin| text(plugin).as_deref().map(AnyText)).collect()
    };
    let since: Vec<Timestamp> = plugins.iter().map(|plugin| plugin.since).collect();
    let attempts: Vec<i64> = plugins.iter().map(|plugin| row::number(plugin.attempts)).collect();
    db.execute(
        ADD_PLUGINS,
        &[
            worker,
            &texts(|plugin| &plugin.job_type),
            &texts(|plugin| &plugin.file),
            &texts(|plugin| &plugin.state),
            &optional(|plugin| &plugin.digest),
            &optional(|plugin| &plugin.reason),
            &since,
            &attempts,
        ],
    )
    .await
    .map(drop)
}

pub(crate) async fn retire(db: &Session, worker: &str) -> Result<()> {
    db.execute(REMOVE, &[&worker, &None::<Timestamp>]).await.map(drop)
}

/// Asks a daemon to claim no more jobs, or to claim again. Returns whether it has announced itself.
pub(crate) async fn set_quiet(db: &Session, worker: &str, quiet: bool) -> Result<bool> {
    let changed = match quiet {
        true => db.execute(SET_QUIET, &[&worker, &db.now()]).await?,
        false => db.execute(CLEAR_QUIET, &[&worker]).await?,
    };
    Ok(changed > 0)
}

pub(crate) async fn is_quiet(db: &Session, worker: &str) -> Result<bool> {
    Ok(db.first(IS_QUIET, &[&worker], |found| Ok(found.try_get(0)?)).await?.unwrap_or(false))
}

pub(crate) async fn daemons(db: &Session) -> Result<Vec<Daemon>> {
    let mut plugins: BTreeMap<String, Vec<PluginReport>> = BTreeMap::new();
    for (worker, plugin) in db.all(PLUGINS, &[], read_plugin).await? {
        plugins.entry(worker).or_default().push(plugin);
    }
    let mut daemons = db.all(DAEMONS, &[], read_daemon).await?;
    for daemon in &mut daemons {
        daemon.plugins = plugins.remove(&daemon.worker).unwrap_or_default();
    }
    Ok(daemons)
}

fn read_daemon(found: &Row) -> Result<Daemon> {
    Ok(Daemon {
        worker: found.try_get(0)?,
        pid: row::u32(found, 1)?,
        started_at: row::instant(found, 2)?,
        seen_at: row::instant(found, 3)?,
        slots: row::u32(found, 4)?,
        busy: row::u32(found, 5)?,
        quiet_since: row::optional_instant(found, 6)?,
        plugins: Vec::new(),
    })
}

fn read_plugin(found: &Row) -> Result<(String, PluginReport)> {
    let report = PluginReport {
        job_type: row::text(found, 1)?,
        file: row::text(found, 2)?,
        state: row::text(found, 3)?,
        digest: row::optional_text(found, 4)?,
        reason: row::optional_text(found, 5)?,
        since: row::instant(found, 6)?,
        attempts: row::u64(found, 7)?,
    };
    Ok((found.try_get(0)?, report))
}
