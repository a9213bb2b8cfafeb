//! Keeps the instance of a handler for the next attempt of its job type, if the [`Call`](crate::Call) asks for that.
//!
//! [`instance`] decides whether an instance can serve another attempt, [`pool`] holds the idle ones, and [`discard`]
//! lists the reasons to drop one. No guest code runs between attempts, except a dropped instance's [`exit`] hooks.

pub(crate) mod discard;
pub(crate) mod exit;
pub(crate) mod instance;
pub(crate) mod pool;
pub(crate) mod warm_failures;
