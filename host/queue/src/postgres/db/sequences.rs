//! Advances sequences that have fallen behind their tables.
//!
//! Logical replication and many migration tools copy rows but not sequences. New rows would then collide with old ones,
//! or be ordered before them.

use super::connection::Connection;
use super::error::{Error, Result};

/// Each sequence, as the table and the column that own it, with a query for the highest of its numbers that is in use.
///
/// A job's number stays in `jobs__set_aside` for a while after the job is deleted, and a hook remembers the number
/// of an incident. A huge `seq` can only have been set by hand, and following it could exhaust the sequence.
const SEQUENCES: [(&str, &str, &str); 6] = [
    (
        "jobs",
        "seq",
        r#"greatest((SELECT max(seq) FROM "jobs" WHERE seq < 1::bigint << 62),
            (SELECT max(seq) FROM "jobs__set_aside"))"#,
    ),
    (
        "jobs__incidents",
        "number",
        r#"greatest((SELECT max(number) FROM "jobs__incidents"), (SELECT max(told) FROM "jobs__hooks"))"#,
    ),
    ("jobs__changes", "number", r#"SELECT max(number) FROM "jobs__changes""#),
    ("jobs__changed_parents", "number", r#"SELECT max(number) FROM "jobs__changed_parents""#),
    ("jobs__activity", "number", r#"SELECT max(number) FROM "jobs__activity""#),
    ("jobs__counted", "number", r#"SELECT max(number) FROM "jobs__counted""#),
];

/// Returns a query for the sequences that are behind, with the columns `name` and `highest`.
///
/// A sequence that hasn't been used since it was restarted has no last value, so it counts as behind if its table has
/// any row.
fn behind() -> String {
    let rows = SEQUENCES
        .map(|(table, column, highest)| format!(r#"(pg_get_serial_sequence('"{table}"', '{column}'), ({highest}))"#));
    format!(
        "SELECT name, highest FROM (VALUES {}) AS sequence (name, highest) \
         WHERE highest > coalesce(pg_sequence_last_value(name::regclass), 0)",
        rows.join(", ")
    )
}

/// Advances the sequences that are behind, and returns their names. Returns `None` if there are none.
pub(crate) async fn advance(db: &Connection) -> Result<Option<String>> {
    let behind = behind();
    db.text(&format!("SELECT string_agg(name, ', ') FROM ({behind}) AS behind WHERE setval(name, highest) > 0")).await
}

/// Like [`advance`], but logs what it did. Returns whether any sequence was behind. Call it outside a transaction.
///
/// # Errors
///
/// Returns [`Error::Refused`] if a sequence is behind and the role may not advance it. Any other failure counts as no
/// sequence being behind, because a role that can't read every table can still use the others.
pub(crate) async fn repair(db: &Connection) -> Result<bool> {
    // The short lock timeout keeps an application's lock on a table from holding up the caller.
    let find = format!(
        "SET LOCAL lock_timeout = 100; \
         SELECT string_agg(format('SELECT setval(%L, %s)', name, highest), '; ') FROM ({}) AS behind",
        behind()
    );
    let remedy = match db.text(&find).await {
        Ok(Some(remedy)) => remedy,
        Ok(None) => return Ok(false),
        Err(error) => {
            tracing::debug!(%error, "cannot check the queue's sequences");
            return Ok(false);
        }
    };
    match advance(db).await {
        Ok(Some(names)) => {
            tracing::warn!("advanced sequences that were behind their tables, as after a data migration: {names}");
        }
        Ok(None) => {}
        Err(error) if error.is_forbidden() => {
            return Err(Error::Refused(format!(
                "a sequence is behind its table, as after a data migration, and this role may not advance it; have \
                 the owner of the queue's tables run `{remedy}`"
            )));
        }
        Err(error) => return Err(error),
    }
    Ok(true)
}
