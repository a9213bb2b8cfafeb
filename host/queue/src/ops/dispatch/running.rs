//! Counts running jobs, for the concurrency limits of types and tenants.

use std::collections::HashMap;

use crate::TypePattern;
use crate::ops::indexes::from_index;
use crate::sql::{Result, Row, Sql, Tx, sql};

/// Counts the running jobs of each type. SQLite returns one row per job instead, because `GROUP BY` would need a sort.
const RUNNING: Sql =
    sql!("SELECT type, {sqlite: 1} {postgres: count(*)} AS running", from_index!(running), "{postgres: GROUP BY type}");

/// The number of running jobs of each type, read when it is first needed.
#[derive(Default)]
pub(super) struct Running(Option<HashMap<String, usize>>);

impl Running {
    pub(super) async fn of(&mut self, tx: &dyn Tx, types: &TypePattern) -> Result<usize> {
        if self.0.is_none() {
            let counts = self.0.insert(HashMap::new());
            let read = |row: &dyn Row| Ok((row.get("type")?, row.get("running")?));
            for (name, count) in tx.all::<(String, usize)>(RUNNING, &[], read).await? {
                *counts.entry(name).or_default() += count;
            }
        }
        let matching = self.0.iter().flatten().filter(|(name, _)| types.matches(name));
        Ok(matching.map(|(_, count)| count).sum())
    }
}
