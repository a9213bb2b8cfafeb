//! One run of a guest, from instantiation to its outcome.

pub(crate) mod call;
mod checkpoint;
pub(crate) mod debug_info;
pub(crate) mod halt;
pub(crate) mod metering;
pub(crate) mod outcome;
mod prepare;
pub(crate) mod profile;
pub(crate) mod request;
pub(crate) mod run;
pub(crate) mod state;
pub(crate) mod tasks;
pub(crate) mod trace;
pub(crate) mod trap;
pub(crate) mod turns;
mod unfinished;
