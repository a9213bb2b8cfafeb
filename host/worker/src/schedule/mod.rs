//! Parses schedules and computes their occurrences. `maintenance::scheduler` enqueues the jobs.
//!
//! Start with [`Plan`], a validated schedule. Its [`Recurrence`] yields the occurrences, usually from a
//! [`CronExpression`].

mod cron;
#[cfg(test)]
mod debian;
mod plan;
mod recurrence;
mod time_zones;
#[cfg(test)]
mod zones;

pub use self::cron::{CronExpression, ExpressionError};
pub use self::plan::{Missed, Overlap, Plan, PlanError};
pub use self::recurrence::Recurrence;
pub use self::time_zones::time_zones;
