//! PostgreSQL's schema and migrations, and the transaction in which [`migration::run`] applies them.

use tokio::task::LocalSet;

use super::db::connection::{Connection, Names};
use super::open_error::OpenError;
use super::options::PostgresOptions;
use crate::OpenMode;
use crate::migration::{self, Database, Found, Migration, Refusal, Versions};

/// Creates a queue with the schema version `LATEST`.
const SCHEMA: &str = include_str!("schema.sql");

const LATEST: i64 = 21;

/// They alter tables in place, because rebuilding one would drop the application's triggers and indexes.
const MIGRATIONS: &[Migration] = &[
    Migration { from: 3, sql: include_str!("03_to_11.sql") },
    Migration { from: 11, sql: include_str!("11_to_18.sql") },
    Migration { from: 18, sql: include_str!("18_to_19.sql") },
    Migration { from: 19, sql: include_str!("19_to_20.sql") },
    Migration { from: 20, sql: include_str!("20_to_21.sql") },
];

/// The statement that runs the `{migrations}`.
const UPGRADE: &str = include_str!("upgrade.sql");

/// The lowest schema version that a release of jobq must know in order to use the fully migrated tables.
const COMPATIBLE_WITH: i64 = LATEST;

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
const STORED_VERSIONS: &str = r#"
SELECT version, coalesce(compatible_with, version) FROM "{schema}".jobq_queues WHERE table_name = '{jobs}'"#;

/// Records the queue's schema version (`$1`), and the lowest version that a jobq must know in order to use it (`$2`).
const REGISTER: &str = r#"
INSERT INTO "{schema}".jobq_queues (table_name, version, compatible_with) VALUES ('{jobs}', $1, $2)
ON CONFLICT (table_name) DO UPDATE SET version = excluded.version, compatible_with = excluded.compatible_with"#;

/// The body of the script from [`schema`]. Like [`migration::run`], it chooses between creating and migrating.
const CREATE_OR_MIGRATE: &str = r#"
DO $script$
DECLARE
  stored_version bigint := (SELECT version FROM "{schema}".jobq_queues WHERE table_name = '{jobs}');
BEGIN
IF stored_version IS NULL THEN
{create}
ELSIF stored_version >= {latest} THEN
  RETURN;
ELSIF stored_version IN ({released}) THEN
{upgrade}
ELSE
  RAISE EXCEPTION 'queue `{jobs}` has schema version %, which no release of jobq has written', stored_version;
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

/// Returns the SQL that creates a queue, or brings an older one up to date.
pub fn schema(options: &PostgresOptions) -> String {
    let register = REGISTER.replace("$1", &LATEST.to_string()).replace("$2", &COMPATIBLE_WITH.to_string());
    let released: Vec<String> = MIGRATIONS.iter().map(|migration| migration.from.to_string()).collect();
    let body = CREATE_OR_MIGRATE
        .replace("{latest}", &LATEST.to_string())
        .replace("{released}", &released.join(", "))
        .replace("{register}", &register)
        .replace("{create}", SCHEMA)
        .replace("{upgrade}", &upgrade(MIGRATIONS));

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
    let migrated = migration::run(db, mode).await;
    db.batch(if migrated.is_ok() { "COMMIT" } else { "ROLLBACK" }).await?;
    migrated
}

impl Database for Connection {
    type Error = OpenError;

    const VERSIONS: Versions = Versions { latest: LATEST, migrations: MIGRATIONS };

    async fn find(&self) -> Result<Found, OpenError> {
        let objects = self.query(OBJECTS, &[]).await?;
        let exists =
            |column: usize| objects.first().is_some_and(|row| row.get::<_, Option<bool>>(column) == Some(true));
        let has_registry = exists(0);
        let has_table = exists(1);

        let registered = if has_registry { self.query(STORED_VERSIONS, &[]).await? } else { Vec::new() };
        Ok(match registered.first() {
            Some(row) if has_table => Found::Queue { version: row.get(0), compatible_with: row.get(1) },
            Some(_) => Found::Dropped,
            None if has_table => Found::Unrelated,
            None => Found::Nothing,
        })
    }

    async fn lock(&self) -> Result<(), OpenError> {
        Ok(self.batch(LOCK).await?)
    }

    async fn create(&self) -> Result<(), OpenError> {
        self.batch(PREPARE).await?;
        apply(self, SCHEMA).await
    }

    async fn upgrade(&self, migrations: &[Migration]) -> Result<(), OpenError> {
        match apply(self, &upgrade(migrations)).await {
            Err(OpenError::NotAllowed(_)) => Err(self.explain(Refusal::Older).await),
            applied => applied,
        }
    }

    async fn explain(&self, refusal: Refusal) -> OpenError {
        let table = self.names().table.clone();
        match refusal {
            Refusal::NoQueue => OpenError::NoTable { table },
            Refusal::Unrelated => OpenError::UnrelatedTable { table },
            Refusal::Dropped => OpenError::DroppedTable { table },
            Refusal::Older => OpenError::Older { table },
            Refusal::Unreleased { version } => OpenError::Unreleased { table, version },
            Refusal::Newer { version, compatible_with } => {
                OpenError::Newer { table, version, compatible_with, known: LATEST }
            }
        }
    }
}

async fn apply(db: &Connection, script: &str) -> Result<(), OpenError> {
    db.batch_without_timeout(script).await?;
    db.query(REGISTER, &[&LATEST, &COMPATIBLE_WITH]).await?;
    Ok(())
}

/// Returns the statement that applies those of `migrations` that the queue needs.
fn upgrade(migrations: &[Migration]) -> String {
    let if_needed = |Migration { from, sql }: &Migration| format!("IF stored_version <= {from} THEN\n{sql}END IF;\n");
    UPGRADE.replace("{migrations}", &migrations.iter().map(if_needed).collect::<String>())
}
