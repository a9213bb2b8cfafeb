//! Checks what a claim must consider besides due jobs. Usually there is nothing, so one short statement covers it all.

use std::collections::HashMap;

use tokio_postgres::Row;

use crate::Timestamp;
use crate::ops::indexes::from_index;
use crate::ops::set_aside::not_set_aside;
use crate::postgres::db::error::Result;
use crate::postgres::db::session::Session;
use crate::sql::{Sql, sql};

const PRESENT: Sql = sql!(
    r#"
    SELECT EXISTS (SELECT 1 FROM "jobs__types"),
        ARRAY(SELECT type FROM unnest($2::text[]) AS wanted (type) WHERE EXISTS (
            SELECT 1 FROM "jobs"
            WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL AND NOT deferred AND NOT blocked
              AND type = wanted.type COLLATE "C")),
        EXISTS (SELECT 1 FROM "jobs__changed_parents"),
        EXISTS (SELECT 1 FROM "jobs__holds" WHERE held_until > $1),
        EXISTS (SELECT 1 FROM "jobs__rates" WHERE updated_at > $1),
        EXISTS (SELECT 1 FROM "jobs__types"
                WHERE type = ANY ($2) AND coalesce(max_running, rate_starts, key_max_running, key_rate_starts) IS NOT NULL),
        ARRAY(SELECT (SELECT (extract(epoch FROM scheduled_at) * 1000)::bigint"#,
    from_index!(deferred),
    not_set_aside!(postgres),
    r#"AND type = wanted.type COLLATE "C" ORDER BY scheduled_at LIMIT 1) FROM unnest($2::text[]) AS wanted (type))"#
);

#[derive(Clone, Debug, Default)]
pub(super) struct Present {
    /// A type is paused or has limits.
    pub(super) states: bool,
    /// The wanted types with a waiting job that has a group.
    pub(super) grouped: Vec<String>,
    /// When the first deferred job of each wanted type is due.
    pub(super) next_deferred: HashMap<String, Timestamp>,
    /// The children of a parent have to be updated.
    pub(super) changed_parents: bool,
    /// A group is held.
    pub(super) holds: bool,
    /// The clock has been set back since a rate was last used.
    pub(super) rates_ahead: bool,
    /// A wanted type has limits.
    limits: bool,
}

impl Present {
    /// Whether the claims of all daemons have to take turns.
    pub(super) fn needs_lock(&self) -> bool {
        self.limits || self.rates_ahead || !self.grouped.is_empty()
    }

    pub(super) async fn read(db: &Session, wanted: &[&str]) -> Result<Self> {
        let read = |row: &Row| {
            let states = row.try_get(0)?;
            let grouped = row.try_get(1)?;
            let times = wanted.iter().zip(row.try_get::<_, Vec<Option<i64>>>(6)?);
            let times = times.filter_map(|(name, time)| Some(((*name).to_owned(), Timestamp::from_millis(time?))));
            Ok(Self {
                next_deferred: times.collect(),
                states,
                grouped,
                changed_parents: row.try_get(2)?,
                holds: row.try_get(3)?,
                rates_ahead: row.try_get(4)?,
                limits: row.try_get(5)?,
            })
        };
        Ok(db.first(PRESENT, &[&db.now(), &wanted], read).await?.unwrap_or_default())
    }
}
