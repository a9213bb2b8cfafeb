//! The jobs that a job waits for, and those that wait for it.

use tokio_postgres::Row;

use crate::postgres::db::error::Result;
use crate::postgres::db::row;
use crate::postgres::db::session::Session;
use crate::postgres::lifecycle::dependencies;
use crate::{DependencyState, Id, Relative, Relatives};

const PARENTS: &str = r#"
SELECT job.id, job.status, after.state FROM "jobs__after" AS after JOIN "jobs" AS job ON job.seq = after.parent
WHERE after.seq = (SELECT seq FROM "jobs" WHERE id = $1) ORDER BY after.parent LIMIT $2"#;

const CHILDREN: &str = r#"
SELECT job.id, job.status, after.state FROM "jobs__after" AS after JOIN "jobs" AS job ON job.seq = after.seq
WHERE after.parent = (SELECT seq FROM "jobs" WHERE id = $1) AND after.state = $2 ORDER BY after.seq LIMIT $3"#;

/// The parents and children of a job. Children that wait come first, those that have what they waited for last.
pub(crate) async fn relatives(db: &Session, id: &Id) -> Result<Relatives> {
    let parents = db.all(PARENTS, &[&id.as_str(), &row::number(Relatives::LISTED)], relative).await?;
    let mut relatives = Relatives { parents, children: Vec::new() };
    for state in [DependencyState::Waiting, DependencyState::Broken, DependencyState::Met] {
        let capacity = row::number(Relatives::LISTED - relatives.children.len());
        relatives
            .children
            .extend(db.all(CHILDREN, &[&id.as_str(), &dependencies::to_column(state), &capacity], relative).await?);
    }
    Ok(relatives)
}

fn relative(found: &Row) -> Result<Relative> {
    Ok(Relative { id: row::id(found, 0)?, status: row::status(found, 1)?, dependency: from_column(found.try_get(2)?) })
}

const fn from_column(state: i64) -> DependencyState {
    match state {
        1 => DependencyState::Met,
        2 => DependencyState::Broken,
        _ => DependencyState::Waiting,
    }
}
