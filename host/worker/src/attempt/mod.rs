//! One attempt, from its lease to the write that records its outcome.

mod database_waits;
pub(crate) mod end;
mod interruption;
pub(crate) mod log;
pub(crate) mod outbox;
pub(crate) mod record;
pub(crate) mod room;
pub(crate) mod run;
pub(crate) mod steps;
