//! Finds the job types that have waiting jobs, and counts the waiting jobs of a pattern.
//!
//! The indexes of waiting jobs begin with the type. The queries seek from one type to the next, which is known as a
//! loose index scan, so their cost depends neither on the number of jobs nor on the types that have none.

use std::collections::BTreeSet;

use crate::ops::dispatch::deferred::TOLERATED;
use crate::ops::indexes::from_index;
use crate::sql::{Result, Row, Sql, Tx, sql};
use crate::{JobType, TypePattern, WaitingTypes};

/// A caller that has more types than this should first ask which of them are [due](types). Naming them all would make
/// its traffic grow with their number.
pub(crate) const FEW_TYPES: usize = 8;

/// Selects each type that has a due job in `$index`, whose order after the type is `$order`. One more row, whose type is
/// NULL, has the earliest due time of the other jobs that were seen.
///
/// If a type's first job isn't due, one further on may be. `$next_of_type` is an expression that finds the next candidate after
/// the job `head`, or NULL. A type with more than `$1` candidates that aren't due is reported as due, which bounds the
/// search and leads to a claim that defers them.
///
/// Each row of `heads` describes one job, and has the `seq` of the next. `seen` counts the jobs of the type so far.
macro_rules! first_of_each_type {
    ($index:ident, $order:literal, $next_of_type:expr) => {
        sql!(
            "WITH RECURSIVE heads (found, last_type, due_at, seen) AS (SELECT (SELECT seq",
            from_index!($index),
            concat!("ORDER BY type, ", $order, r#" LIMIT 1), '' {postgres: COLLATE "C"}, $now, 0"#),
            " UNION ALL SELECT coalesce(
                  CASE WHEN head.scheduled_at > $now AND (head.type <> last_type OR seen < $1::bigint) THEN ",
            $next_of_type,
            " END, (SELECT seq",
            from_index!($index),
            concat!("AND type > head.type ORDER BY type, ", $order, " LIMIT 1)),"),
            r#" head.type, head.scheduled_at, CASE WHEN head.type = last_type THEN seen + 1 ELSE 1 END
                FROM heads JOIN "jobs" AS head ON head.seq = found)
            SELECT CASE WHEN seen > $1 OR due_at <= $now THEN last_type END AS type, min(due_at) AS due_at
            FROM heads WHERE seen > 0 GROUP BY 1"#
        )
    };
}

const FIRST_JOBS: [Sql; 3] = [
    // The candidates are the earliest jobs of each priority.
    first_of_each_type!(
        claim,
        "priority DESC, scheduled_at",
        concat!(
            "(SELECT seq",
            from_index!(claim),
            "AND type = head.type AND priority < head.priority ORDER BY priority DESC, scheduled_at LIMIT 1)"
        )
    ),
    // The candidates are the earliest jobs of each group of each priority.
    first_of_each_type!(
        grouped,
        "priority DESC, group_key, scheduled_at",
        concat!(
            "coalesce((SELECT seq",
            from_index!(grouped),
            "AND type = head.type AND priority = head.priority AND group_key > head.group_key
             ORDER BY group_key, scheduled_at LIMIT 1), (SELECT seq",
            from_index!(grouped),
            "AND type = head.type AND priority < head.priority
             ORDER BY priority DESC, group_key, scheduled_at LIMIT 1))"
        )
    ),
    // The first job is the earliest.
    first_of_each_type!(deferred, "scheduled_at", "CAST(NULL AS bigint)"),
];

const HAS_CHANGED_PARENTS: Sql = sql!(r#"SELECT 1 FROM "jobs__changed_parents" LIMIT 1"#);

/// Counts up to `$3` jobs of `$index` whose type is in `$1..$2`.
macro_rules! count_in {
    ($index:ident) => {
        sql!(
            "SELECT count(*) AS count FROM (SELECT 1",
            from_index!($index),
            "AND type >= $1 AND type < $2 LIMIT $3) AS first"
        )
    };
}

const COUNTS: [Sql; 4] = [count_in!(claim), count_in!(grouped), count_in!(deferred), count_in!(blocked)];

/// Selects each type in `$1..$2` that has a job in `$index`.
macro_rules! names_in {
    ($index:ident) => {
        sql!(
            "WITH RECURSIVE names (name) AS (SELECT (SELECT type",
            from_index!($index),
            "AND type >= $1 AND type < $2 ORDER BY type LIMIT 1) UNION ALL SELECT (SELECT type",
            from_index!($index),
            "AND type > names.name AND type < $2 ORDER BY type LIMIT 1) FROM names WHERE name IS NOT NULL)
            SELECT name FROM names WHERE name IS NOT NULL"
        )
    };
}

const NAMES: [Sql; 4] = [names_in!(claim), names_in!(grouped), names_in!(deferred), names_in!(blocked)];

pub(crate) async fn types(tx: &dyn Tx) -> Result<WaitingTypes> {
    let has_changed_parents = tx.exists(HAS_CHANGED_PARENTS, &[]).await?;
    let mut waiting = WaitingTypes { now: tx.now(), due: BTreeSet::new(), next_due_at: None, has_changed_parents };

    let read = |row: &dyn Row| Ok((row.get::<Option<String>>("type")?, row.get("due_at")?));
    for sql in FIRST_JOBS {
        for (name, due_at) in tx.all(sql, &[&TOLERATED], read).await? {
            match name {
                Some(name) => waiting.due.extend(JobType::parse(&name).ok()),
                None => waiting.add_later(due_at),
            }
        }
    }
    Ok(waiting)
}

pub(crate) async fn count(tx: &dyn Tx, pattern: &TypePattern, limit: u64) -> Result<u64> {
    let range = pattern.range();
    let mut sum = 0;
    for sql in COUNTS {
        let left = limit - sum;
        sum += tx.first(sql, &[&range.start, &range.end, &left], |row| row.get::<u64>("count")).await?.unwrap_or(0);
    }
    Ok(sum)
}

pub(crate) async fn names(tx: &dyn Tx, pattern: &TypePattern) -> Result<BTreeSet<String>> {
    let range = pattern.range();
    let mut names = BTreeSet::new();
    for sql in NAMES {
        names.extend(tx.all(sql, &[&range.start, &range.end], |row| row.get::<String>("name")).await?);
    }
    Ok(names)
}
