//! Creates or migrates a queue's tables. Any number of daemons may try at once.

use super::db::connection::{Connection, Names};
use super::open_error::OpenError;
use super::options::PostgresOptions;
use crate::OpenMode;

/// The scripts that build the schema, each named after the version that it results in. A new queue runs them all.
/// Only append to this list.
const MIGRATIONS: &[&str] = &[
    include_str!("0011_baseline.sql"),
    concat!(include_str!("refuse_older_daemons.sql"), include_str!("0012_requeued.sql")),
    concat!(include_str!("refuse_older_daemons.sql"), include_str!("0013_untrusted.sql")),
    include_str!("0014_reloads.sql"),
    concat!(include_str!("refuse_older_daemons.sql"), include_str!("0015_rules.sql")),
    concat!(include_str!("refuse_older_daemons.sql"), include_str!("0016_keys.sql")),
    concat!(include_str!("refuse_older_daemons.sql"), include_str!("0017_workflows.sql")),
    concat!(include_str!("refuse_older_daemons.sql"), include_str!("0018_deployments.sql")),
];

/// The schema version of jobq 0.1.0, which the first script creates. Older queues are refused.
const BASELINE: i64 = 11;

const LATEST: i64 = BASELINE + MIGRATIONS.len() as i64 - 1;

/// The lowest schema version that a release of jobq must know in order to use the fully migrated tables. As long as
/// this number stays the same, old daemons can keep running during an upgrade. A migration that breaks the previous
/// release must raise this number, and must begin with `refuse_older_daemons.sql`.
const COMPATIBLE_WITH: i64 = 18;

/// Creates the PostgreSQL schema and its table `jobq_queues`, which lists the queues in it with their versions.
///
/// The script checks the catalogue itself, because `CREATE ... IF NOT EXISTS` would demand privileges and lock the
/// table even when there is nothing to do.
const PREPARE: &str = r#"
DO $prepare$ BEGIN
IF NOT EXISTS (SELECT 1 FROM pg_namespace WHERE nspname = '{schema}') THEN
  CREATE SCHEMA "{schema}";
END IF;
IF NOT EXISTS (SELECT 1 FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace
               WHERE nspname = '{schema}' AND relname = 'jobq_queues') THEN
  CREATE TABLE "{schema}".jobq_queues (table_name text PRIMARY KEY, version bigint NOT NULL, compatible_with bigint);
END IF; END $prepare$;
"#;

/// Returns whether `jobq_queues` exists, and whether the queue's jobs table does. It reads `pg_class`, because
/// `to_regclass` wouldn't see a table that another process created while this one waited for the migration lock.
const OBJECTS: &str = r#"
SELECT bool_or(relname = 'jobq_queues'), bool_or(relname = '{jobs}') FROM pg_class
WHERE relname IN ('jobq_queues', '{jobs}') AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = '{schema}')"#;

/// Reads the queue's schema version, and the lowest version that a jobq must know in order to use the queue.
///
/// A `jobq_queues` table from before 0.1.0 may lack the column `compatible_with`. Reading it through `to_jsonb`
/// tolerates that, so that such a queue is reported as too old instead of causing an SQL error.
const VERSIONS: &str = r#"
SELECT version, coalesce((to_jsonb(queue) ->> 'compatible_with')::bigint, version) FROM "{schema}".jobq_queues AS queue
WHERE table_name = '{jobs}'"#;

/// Records the queue's schema version (`$1`), and the lowest version that a jobq must know in order to use it (`$2`).
const REGISTER: &str = r#"
INSERT INTO "{schema}".jobq_queues (table_name, version, compatible_with) VALUES ('{jobs}', $1, $2)
ON CONFLICT (table_name) DO UPDATE SET version = excluded.version, compatible_with = excluded.compatible_with"#;

/// Runs the SQL in `{migration}`, unless the queue's schema version is already `{version}` or higher.
const MIGRATE_ONCE: &str = r#"
DO $migration$ BEGIN
IF NOT EXISTS (SELECT 1 FROM "{schema}".jobq_queues WHERE table_name = '{jobs}' AND version >= {version}) THEN
{migration}
END IF; END $migration$;
"#;

/// Aborts the script from [`schema`] if the queue's schema version is below `{version}`, and so too old to upgrade.
const REFUSE_TOO_OLD: &str = r#"
DO $too_old$ BEGIN
IF EXISTS (SELECT 1 FROM "{schema}".jobq_queues WHERE table_name = '{jobs}' AND version < {version}) THEN
  RAISE EXCEPTION 'queue `{jobs}` is older than jobq 0.1.0 and cannot be upgraded directly'
    USING HINT = 'first run the SQL that `jobq schema` of jobq 0.1.0 prints';
END IF; END $too_old$;
"#;

/// Begins the script that `schema` returns. The script runs with the privileges of the tables' owner, so it restricts
/// the search path. Otherwise it could call a function that another role has defined.
const BEGIN_SCRIPT: &str = "BEGIN ISOLATION LEVEL READ COMMITTED;\nSET LOCAL search_path = pg_catalog, pg_temp;";

/// Returns the database's encoding if it can't store all of Unicode. `SQL_ASCII` can, because it stores bytes as they
/// are.
const LOSSY_ENCODING: &str = "SELECT getdatabaseencoding() WHERE getdatabaseencoding() NOT IN ('UTF8', 'SQL_ASCII')";

/// Takes an advisory lock that keeps other processes from migrating until the transaction ends.
///
/// The lock has two keys. The first is an arbitrary constant that tells it apart from other advisory locks. The second
/// is a hash of the schema's name: all queues in a schema share the table `jobq_queues`, so they share the lock too.
const LOCK: &str = "SELECT pg_advisory_xact_lock(1785684593, hashtext('{schema}'))";

/// Returns the SQL that creates a queue, or brings an older one up to date.
pub fn schema(options: &PostgresOptions) -> String {
    let mut script = format!("{BEGIN_SCRIPT}{PREPARE}");
    script.push_str(&REFUSE_TOO_OLD.replace("{version}", &BASELINE.to_string()));
    for (version, migration) in (BASELINE..).zip(MIGRATIONS) {
        script.push_str(&migrate_once(version, migration));
    }
    let register = REGISTER.replace("$1", &LATEST.to_string()).replace("$2", &COMPATIBLE_WITH.to_string());
    script.push_str(&migrate_once(LATEST, &format!("{register};")));
    script.push_str("COMMIT;\n");

    let names = Names { schema: options.schema.clone(), table: options.table.clone() };
    names.put_into(&script)
}

fn migrate_once(version: i64, sql: &str) -> String {
    MIGRATE_ONCE.replace("{version}", &version.to_string()).replace("{migration}", sql.trim_end())
}

/// Creates or migrates the queue's tables. Takes a lock only if there is something to do.
pub(super) async fn migrate(db: &Connection, mode: OpenMode) -> Result<(), OpenError> {
    if let Some(encoding) = db.text(LOSSY_ENCODING).await? {
        return Err(OpenError::Encoding(encoding));
    }
    db.begin("BEGIN ISOLATION LEVEL READ COMMITTED").await?;
    let migrated = run_missing(db, mode).await;
    db.batch(if migrated.is_ok() { "COMMIT" } else { "ROLLBACK" }).await?;
    migrated
}

async fn run_missing(db: &Connection, mode: OpenMode) -> Result<(), OpenError> {
    if missing(db, mode).await?.is_empty() {
        return Ok(());
    }
    if mode == OpenMode::ReadOnly {
        return Err(OpenError::Older { table: db.names().table.clone() });
    }
    db.batch(LOCK).await?;
    let missing = missing(db, mode).await?;
    match apply(db, missing).await {
        Err(OpenError::NotAllowed(_)) if missing.len() < MIGRATIONS.len() => {
            Err(OpenError::Older { table: db.names().table.clone() })
        }
        applied => applied,
    }
}

async fn apply(db: &Connection, migrations: &[&'static str]) -> Result<(), OpenError> {
    // The list is empty if another process migrated the queue while this one waited for the lock. That process may be a
    // newer jobq, so don't overwrite the version that it has registered.
    if migrations.is_empty() {
        return Ok(());
    }
    db.batch(PREPARE).await?;
    for migration in migrations {
        db.batch_without_timeout(migration).await?;
    }
    db.query(REGISTER, &[&LATEST, &COMPATIBLE_WITH]).await?;
    Ok(())
}

/// Returns the migrations that this queue still needs.
async fn missing(db: &Connection, mode: OpenMode) -> Result<&'static [&'static str], OpenError> {
    let table = db.names().table.clone();
    let objects = db.query(OBJECTS, &[]).await?;
    let exists = |column: usize| objects.first().is_some_and(|row| row.get::<_, Option<bool>>(column) == Some(true));
    let has_registry = exists(0);
    let has_table = exists(1);

    let registered = if has_registry { db.query(VERSIONS, &[]).await? } else { Vec::new() };
    let row = match registered.first() {
        Some(row) if has_table => row,
        Some(_) => return Err(OpenError::DroppedTable { table }),
        None if has_table => return Err(OpenError::UnrelatedTable { table }),
        None if mode == OpenMode::Create => return Ok(MIGRATIONS),
        None => return Err(OpenError::NoTable { table }),
    };

    let version: i64 = row.get(0);
    let compatible_with: i64 = row.get(1);
    match version {
        ..BASELINE => Err(OpenError::TooOld { table, version }),
        BASELINE..=LATEST => {
            let applied = (version - BASELINE + 1) as usize;
            Ok(&MIGRATIONS[applied..])
        }
        _ if compatible_with <= LATEST => Ok(&[]),
        _ => Err(OpenError::Newer { table, version, compatible_with, known: LATEST }),
    }
}
