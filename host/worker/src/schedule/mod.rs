//! When a schedule enqueues a job, and which. Pure: the loop that does it is `worker/scheduler.rs`.
//!
//! [`Plan`] is a checked schedule, [`Recurrence`] its slots, [`CronExpression`] the text that most of them come from.

mod cron;
mod plan;
mod recurrence;
#[cfg(test)]
mod zones;

pub use self::cron::{CronExpression, ExpressionError};
pub use self::plan::{Missed, Overlap, Plan, PlanError};
pub use self::recurrence::Recurrence;
