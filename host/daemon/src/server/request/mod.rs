//! Authorises and parses requests.

pub(crate) mod access;
pub(crate) mod admission;
pub(crate) mod author;
pub(crate) mod batch;
pub(crate) mod body;
pub(crate) mod drafts;
pub(crate) mod guard;
pub(crate) mod idempotency;
pub(crate) mod job_filter;
mod loading;
pub(crate) mod lock_timeout;
pub(crate) mod new_jobs;
pub(crate) mod parameters;
pub(super) mod precondition;
pub(crate) mod retried_jobs;
mod uncancellable;
pub(crate) mod view;
