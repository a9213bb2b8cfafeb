//! Creates or migrates a queue's tables. Any number of daemons may try at once.

use tokio::task::LocalSet;

use super::db::connection::{Connection, Names};
use super::open_error::OpenError;
use super::options::PostgresOptions;
use crate::OpenMode;

/// Creates a queue with the schema version `LATEST`.
const SCHEMA: &str = include_str!("schema.sql");

/// Upgrades a queue from the schema version `PREVIOUS` to `LATEST`.
const MIGRATION: &str = include_str!("from_0_3_0.sql");

/// Runs the statements `{migrate}` without holding up the application.
///
/// While a statement waits for a lock, the application's writes to that table queue behind it. So it waits only
/// briefly, and the migration is undone and tried again after a pause. It gives up after the session's `lock_timeout`,
/// or after 30 seconds if that isn't set, and names the transactions that have used the queue's tables all that time.
const WHEN_UNLOCKED: &str = r#"
DO $migration$
DECLARE
  began timestamptz := clock_timestamp();
  patience interval := coalesce(nullif(current_setting('lock_timeout'), '0'), '30s')::interval;
  blockers text;
BEGIN
SET LOCAL lock_timeout = '100ms';
LOOP
BEGIN
{migrate}
RETURN;
EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
  EXIT WHEN clock_timestamp() > began + patience;
  PERFORM pg_sleep(0.9);
END;
END LOOP;
SELECT string_agg(format('process %s (user %L, application %L)', pid, usename, application_name), ', ' ORDER BY pid)
INTO blockers FROM pg_stat_activity
WHERE pid <> pg_backend_pid() AND datname = current_database() AND coalesce(xact_start, began) <= began AND pid IN (
  SELECT pid FROM pg_locks JOIN pg_class ON pg_class.oid = relation
  WHERE granted AND relnamespace = '"{schema}"'::regnamespace AND (relname = '{jobs}' OR starts_with(relname, '{jobs}__')));
RAISE object_in_use USING
  MESSAGE = 'the queue cannot be upgraded while its tables are locked by ' || coalesce(blockers, 'other transactions'),
  HINT = 'nothing was changed; try again when they have ended, or end one with `SELECT pg_terminate_backend(PROCESS)`';
END $migration$;
"#;

/// The schema version of jobq 0.3.0. Older queues are refused.
const PREVIOUS: i64 = 19;

const LATEST: i64 = PREVIOUS + 1;

/// The lowest schema version that a release of jobq must know in order to use the fully migrated tables. As long as
/// this number stays the same, old daemons can keep running during an upgrade. A migration that breaks the previous
/// release must raise this number, and must refuse to run while older daemons do.
const COMPATIBLE_WITH: i64 = 20;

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
/// A `jobq_queues` table of a very old queue may lack the column `compatible_with`. Reading it through `to_jsonb`
/// tolerates that, so that such a queue is reported as too old instead of causing an SQL error.
const VERSIONS: &str = r#"
SELECT version, coalesce((to_jsonb(queue) ->> 'compatible_with')::bigint, version) FROM "{schema}".jobq_queues AS queue
WHERE table_name = '{jobs}'"#;

/// Records the queue's schema version (`$1`), and the lowest version that a jobq must know in order to use it (`$2`).
const REGISTER: &str = r#"
INSERT INTO "{schema}".jobq_queues (table_name, version, compatible_with) VALUES ('{jobs}', $1, $2)
ON CONFLICT (table_name) DO UPDATE SET version = excluded.version, compatible_with = excluded.compatible_with"#;

/// The body of the script from [`schema`]. Like [`missing`], it chooses between creating and migrating.
const CREATE_OR_MIGRATE: &str = r#"
DO $script$
DECLARE
  stored_version bigint := (SELECT version FROM "{schema}".jobq_queues WHERE table_name = '{jobs}');
BEGIN
IF stored_version IS NULL THEN
{create}
ELSIF stored_version < {previous} THEN
  RAISE EXCEPTION 'queue `{jobs}` is older than jobq 0.3.0 and cannot be upgraded directly'
    USING HINT = 'first run the SQL that `jobq schema` of jobq 0.3.0 prints';
ELSIF stored_version = {previous} THEN
{migrate}
ELSE
  RETURN;
END IF;
{register};
END $script$;
"#;

/// Begins the script that `schema` returns. The script runs with the privileges of the tables' owner, so it restricts
/// the search path. Otherwise it could call a function that another role has defined.
const BEGIN_SCRIPT: &str = "BEGIN ISOLATION LEVEL READ COMMITTED;\nSET LOCAL search_path = pg_catalog, pg_temp;";

/// Returns the database's encoding if it can't store all of Unicode. `SQL_ASCII` can, because it stores bytes as they
/// are.
const LOSSY_ENCODING: &str = "SELECT getdatabaseencoding() WHERE getdatabaseencoding() NOT IN ('UTF8', 'SQL_ASCII')";

/// Returns whether the role may migrate the queue.
const IS_OWNER: &str = r#"SELECT pg_has_role(relowner, 'USAGE') FROM pg_class WHERE oid = '"jobs"'::regclass"#;

/// Takes an advisory lock that keeps other processes from migrating until the transaction ends.
///
/// The lock has two keys. The first is an arbitrary constant that tells it apart from other advisory locks. The second
/// is a hash of the schema's name: all queues in a schema share the table `jobq_queues`, so they share the lock too.
const LOCK: &str = "SELECT pg_advisory_xact_lock(1785684593, hashtext('{schema}'))";

/// What a queue needs before this version of jobq can use it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Missing {
    Tables,
    Migration,
}

/// Returns the SQL that creates a queue, or brings an older one up to date.
pub fn schema(options: &PostgresOptions) -> String {
    let register = REGISTER.replace("$1", &LATEST.to_string()).replace("$2", &COMPATIBLE_WITH.to_string());
    let body = CREATE_OR_MIGRATE
        .replace("{previous}", &PREVIOUS.to_string())
        .replace("{register}", &register)
        .replace("{create}", SCHEMA)
        .replace("{migrate}", &migration());

    let names = Names { schema: options.schema.clone(), table: options.table.clone() };
    names.put_into(&format!("{BEGIN_SCRIPT}{PREPARE}{body}COMMIT;\n"))
}

/// Checks that a daemon could use, upgrade or create the queue's tables, without changing them. This function blocks.
///
/// # Errors
///
/// Fails as opening the queue would.
pub fn check_tables(options: &PostgresOptions) -> Result<(), OpenError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let check = async {
        let db = Connection::open(options, None).await?;
        if db.text("SELECT pg_is_in_recovery()").await?.as_deref() == Some("t") {
            return Err(OpenError::Standby);
        }
        match migrate(&db, OpenMode::ReadOnly).await {
            Err(OpenError::Older { .. }) if db.text(IS_OWNER).await?.as_deref() == Some("t") => Ok(()),
            Err(OpenError::NoTable { .. }) => Ok(()),
            checked => checked,
        }
    };
    LocalSet::new().block_on(&runtime, check).map_err(|error| error.at(&options.url))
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
    if missing(db, mode).await?.is_none() {
        return Ok(());
    }
    if mode == OpenMode::ReadOnly {
        return Err(OpenError::Older { table: db.names().table.clone() });
    }
    db.batch(LOCK).await?;
    // Another process may have migrated the queue while this one waited for the lock. That process may be a newer jobq,
    // so don't overwrite the version that it has registered.
    let Some(missing) = missing(db, mode).await? else { return Ok(()) };
    match apply(db, missing).await {
        Err(OpenError::NotAllowed(_)) if missing == Missing::Migration => {
            Err(OpenError::Older { table: db.names().table.clone() })
        }
        applied => applied,
    }
}

async fn apply(db: &Connection, missing: Missing) -> Result<(), OpenError> {
    let script = match missing {
        Missing::Tables => SCHEMA.to_owned(),
        Missing::Migration => migration(),
    };
    db.batch(PREPARE).await?;
    db.batch_without_timeout(&script).await?;
    db.query(REGISTER, &[&LATEST, &COMPATIBLE_WITH]).await?;
    Ok(())
}

fn migration() -> String {
    WHEN_UNLOCKED.replace("{migrate}", MIGRATION)
}

/// Returns what the queue still needs, or `None` if it is ready for use.
async fn missing(db: &Connection, mode: OpenMode) -> Result<Option<Missing>, OpenError> {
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
        None if mode == OpenMode::Create => return Ok(Some(Missing::Tables)),
        None => return Err(OpenError::NoTable { table }),
    };

    let version: i64 = row.get(0);
    let compatible_with: i64 = row.get(1);
    match version {
        ..PREVIOUS => Err(OpenError::TooOld { table, version }),
        PREVIOUS => Ok(Some(Missing::Migration)),
        _ if compatible_with <= LATEST => Ok(None),
        _ => Err(OpenError::Newer { table, version, compatible_with, known: LATEST }),
    }
}
