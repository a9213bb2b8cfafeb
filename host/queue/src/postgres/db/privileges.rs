//! Finds the privileges that a daemon's role lacks.

use tokio::task::LocalSet;

use super::connection::Connection;
use crate::postgres::open_error::OpenError;
use crate::postgres::options::PostgresOptions;

/// Selects a `GRANT` statement for each privilege that the role lacks. If the queue doesn't exist yet, the role only
/// needs to be able to create it, because it will then own the tables.
const MISSING: &str = r#"
WITH place AS (SELECT oid FROM pg_namespace WHERE nspname = '{schema}'),
queue AS (SELECT class.oid, relkind, relname FROM pg_class AS class JOIN place ON relnamespace = place.oid
  WHERE relkind IN ('r', 'S') AND (relname IN ('{jobs}', 'jobq_queues') OR starts_with(relname, '{jobs}_')))
SELECT format('GRANT CREATE ON DATABASE %I TO %I', current_database(), current_user)
WHERE NOT EXISTS (SELECT FROM place) AND NOT has_database_privilege(current_database(), 'CREATE')
UNION ALL
SELECT format('GRANT USAGE, CREATE ON SCHEMA {schema} TO %I', current_user) FROM place
WHERE NOT EXISTS (SELECT FROM queue) AND NOT (has_schema_privilege(oid, 'USAGE') AND has_schema_privilege(oid, 'CREATE'))
UNION ALL
SELECT format('GRANT USAGE ON SCHEMA {schema} TO %I', current_user) FROM place
WHERE EXISTS (SELECT FROM queue) AND NOT has_schema_privilege(oid, 'USAGE')
UNION ALL
SELECT format('GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA {schema} TO %I', current_user)
WHERE EXISTS (SELECT FROM queue WHERE relkind = 'r' AND NOT (has_table_privilege(oid, 'SELECT') AND (relname = 'jobq_queues'
  OR has_table_privilege(oid, 'INSERT') AND has_table_privilege(oid, 'UPDATE') AND has_table_privilege(oid, 'DELETE'))))
UNION ALL
SELECT format('GRANT ALL ON ALL SEQUENCES IN SCHEMA {schema} TO %I', current_user)
WHERE EXISTS (SELECT FROM queue WHERE relkind = 'S' AND NOT (has_sequence_privilege(oid, 'USAGE')
  AND has_sequence_privilege(oid, 'SELECT')))"#;

/// Returns the statements that grant the URL's role the privileges that it lacks for running a daemon. The list is
/// empty if it has them all. This function blocks.
///
/// # Errors
///
/// Fails if the server can't be queried.
pub fn missing_privileges(options: &PostgresOptions) -> Result<Vec<String>, OpenError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let ask = async {
        let db = Connection::open(options, None).await?;
        db.begin("BEGIN READ ONLY").await?;
        let missing = db.query(MISSING, &[]).await?.iter().map(|row| row.get(0)).collect();
        db.roll_back().await;
        Ok(missing)
    };
    LocalSet::new().block_on(&runtime, ask).map_err(|error: OpenError| error.at(&options.url))
}
