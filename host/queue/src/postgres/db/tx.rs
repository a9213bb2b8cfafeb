//! Lets shared operations run on a PostgreSQL session.

use std::cell::RefMut;
use std::sync::Arc;

use futures_util::future::join_all;
use tokio_postgres::types::ToSql;

use super::error::Error;
use super::session::Session;
use crate::model::stats::activity::Tally;
use crate::sql::{self, LocalFuture, OnRow, Param, Params, Result, Sql, Tx, Value, sql};
use crate::{JobRef, Tags, Timestamp};

const TAGGED: Sql = sql!(r#"SELECT seq FROM "jobs" WHERE tags @> $1 AND tags IS NOT NULL LIMIT $2"#);

const LOCK_TIMEOUT: Sql = sql!("SELECT current_setting('lock_timeout')");

impl Tx for Session {
    fn now(&self) -> Timestamp {
        self.now()
    }

    fn reserve_for_deletion(&self, _bytes: u64) -> Result<bool> {
        Ok(true)
    }

    fn is_remote(&self) -> bool {
        true
    }

    fn author(&self) -> Arc<str> {
        self.author()
    }

    fn tally(&self) -> RefMut<'_, Tally> {
        self.tally()
    }

    fn run<'a>(&'a self, sql: Sql, params: Params<'a>, on_row: Option<OnRow<'a>>) -> LocalFuture<'a, Result<usize>> {
        Box::pin(async move {
            let mut values: Vec<Value<'_>> = params.iter().map(|param| param.value()).collect();
            if values.iter().any(|value| matches!(value, Value::List(values) if values.is_empty())) {
                return Ok(0);
            }
            let now = self.now();
            let connection = self.connection();
            let statement = connection.prepare(sql.0).await?;
            values.truncate(statement.params);
            if statement.uses_now {
                values.push(now.value());
            }
            let values: Vec<&(dyn ToSql + Sync)> = values.iter().map(|value| value as _).collect();
            let Some(on_row) = on_row else { return Ok(connection.execute_prepared(&statement, &values).await?) };
            let rows = connection.query_prepared(&statement, &values).await?;
            rows.iter().try_for_each(|row| on_row(row))?;
            Ok(rows.len())
        })
    }

    fn unless_blocked<'a>(&'a self, work: LocalFuture<'a, Result<()>>) -> LocalFuture<'a, Result<()>> {
        Box::pin(async {
            let connection = self.connection();
            let timeout = self.first(LOCK_TIMEOUT, &[], |row| Ok(row.try_get::<_, String>(0)?)).await?;
            connection.batch("SAVEPOINT unless_blocked; SET LOCAL lock_timeout = 1").await?;
            let end = match work.await.map_err(Error::from) {
                Ok(()) => format!("SET LOCAL lock_timeout = '{}'", timeout.unwrap_or_default()),
                Err(error) if error.is_conflict() => "ROLLBACK TO unless_blocked".to_owned(),
                Err(error) => return Err(error.into()),
            };
            Ok(connection.batch(&format!("{end}; RELEASE unless_blocked")).await?)
        })
    }

    fn pipeline<'a>(&'a self, work: Vec<LocalFuture<'a, Result<()>>>) -> LocalFuture<'a, Result<()>> {
        Box::pin(async {
            let results = join_all(work).await;
            Ok(Error::first_cause(results.into_iter().map(|result| result.map_err(Error::from)))?)
        })
    }

    fn is_isolating(&self) -> bool {
        self.is_isolating()
    }

    fn unless_refused<'a>(
        &'a self,
        _jobs: &'a [JobRef],
        work: LocalFuture<'a, Result<()>>,
    ) -> LocalFuture<'a, Result<Option<String>>> {
        Box::pin(async {
            let connection = self.connection();
            connection.batch("SAVEPOINT unless_refused").await?;
            let done = async {
                work.await?;
                connection.batch("SET CONSTRAINTS ALL IMMEDIATE; RELEASE unless_refused").await
            };
            match done.await {
                Ok(()) => Ok(None),
                Err(error) if error.concerns_one_command() => {
                    connection.batch("ROLLBACK TO unless_refused; RELEASE unless_refused").await?;
                    Ok(Some(error.to_string()))
                }
                Err(error) => Err(error.into()),
            }
        })
    }

    fn tagged<'a>(&'a self, tags: &'a Tags, limit: usize) -> LocalFuture<'a, Result<Option<Vec<JobRef>>>> {
        Box::pin(async move {
            let jobs = <dyn Tx>::all(self, TAGGED, &[&tags.to_json(), &(limit + 1)], |row| row.get("seq")).await?;
            if jobs.len() <= limit { Ok(Some(jobs)) } else { Ok(None) }
        })
    }
}

impl From<Error> for sql::Error {
    fn from(error: Error) -> Self {
        Self::Database(Box::new(error))
    }
}

impl From<sql::Error> for Error {
    fn from(error: sql::Error) -> Self {
        match error {
            sql::Error::Refused(reason) => Self::Refused(reason),
            sql::Error::InvalidColumn(_) => Self::Refused(error.to_string()),
            sql::Error::Database(error) => {
                error.downcast().map_or_else(|other| Self::Refused(other.to_string()), |error| *error)
            }
        }
    }
}
