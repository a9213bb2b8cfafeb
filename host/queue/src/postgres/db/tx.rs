//! Lets shared operations run on a PostgreSQL session.

use std::cell::RefMut;
use std::sync::Arc;

use tokio_postgres::types::ToSql;

use super::error::Error;
use super::session::Session;
use crate::model::stats::activity::Tally;
use crate::sql::{self, LocalFuture, OnRow, Param, Params, Result, Sql, Tx, Value, sql};
use crate::{JobRef, Tags, Timestamp};

const TAGGED: Sql = sql!(r#"SELECT seq FROM "jobs" WHERE tags @> $1 AND tags IS NOT NULL LIMIT $2"#);

impl Tx for Session {
    fn now(&self) -> Timestamp {
        self.now()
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
            let (now, connection) = (self.now(), self.connection());
            let statement = connection.prepare(sql.0).await?;
            values.truncate(statement.params);
            values.extend(statement.uses_now.then(|| now.value()));
            let values: Vec<&(dyn ToSql + Sync)> = values.iter().map(|value| value as _).collect();
            let Some(on_row) = on_row else { return Ok(connection.execute_prepared(&statement, &values).await?) };
            let rows = connection.query_prepared(&statement, &values).await?;
            rows.iter().try_for_each(|row| on_row(row))?;
            Ok(rows.len())
        })
    }

    fn tagged<'a>(&'a self, tags: &'a Tags, limit: usize) -> LocalFuture<'a, Result<Option<Vec<JobRef>>>> {
        Box::pin(async move {
            let jobs = <dyn Tx>::all(self, TAGGED, &[&tags.to_json(), &(limit + 1)], |row| row.get("seq")).await?;
            Ok((jobs.len() <= limit).then_some(jobs))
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
            sql::Error::Database(error) => {
                error.downcast().map_or_else(|other| Self::Refused(other.to_string()), |error| *error)
            }
        }
    }
}
