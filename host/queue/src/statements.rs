//! A registry of this crate's SQL statements, which records those that have been executed. The crate's tests use it to
//! check that every statement is covered.

use std::collections::BTreeSet;

use parking_lot::Mutex;

pub use crate::sql::dialect::Dialect;

/// A statement that `sql!` has registered. Only debug builds register statements.
pub struct Statement {
    /// The path of the source file that defines the statement.
    pub file: &'static str,
    /// The line of the `sql!` call, starting at 1.
    pub line: u32,
    pub(crate) source: &'static str,
}

inventory::collect!(Statement);

static EXECUTED: Mutex<BTreeSet<(Dialect, &str)>> = Mutex::new(BTreeSet::new());

pub(crate) fn record_execution(dialect: Dialect, source: &'static str) {
    EXECUTED.lock().insert((dialect, source));
}

/// Returns the statements that run on a database, each with its text for a queue named `jobs`.
pub fn all(dialect: Dialect) -> impl Iterator<Item = (&'static Statement, String)> {
    let other_backend = if dialect == Dialect::Sqlite { "/postgres/" } else { "/sqlite/" };
    let mut statements = Vec::new();
    for statement in inventory::iter::<Statement>() {
        if statement.file.contains(other_backend) {
            continue;
        }
        // The text is empty if the whole statement is marked as being for the other database.
        let text = dialect.translate(statement.source).text;
        if !text.is_empty() {
            statements.push((statement, text));
        }
    }
    statements.into_iter()
}

impl Statement {
    /// Returns whether this process has run the statement on a database.
    pub fn was_executed(&self, dialect: Dialect) -> bool {
        EXECUTED.lock().contains(&(dialect, self.source))
    }
}
