//! One attempt, from its lease to the write that records its outcome.

mod database_waits;
pub(crate) mod end;
mod guards;
mod invocation;
pub(crate) mod log;
pub(crate) mod outbox;
pub(crate) mod record;
pub(crate) mod run;
pub(crate) mod source;
pub(crate) mod step_retry;
pub(crate) mod steps;
pub(crate) mod wait;
