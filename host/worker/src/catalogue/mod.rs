//! The catalogue of job types: who owns a type, what handles it, and which [`options`] apply.

pub(crate) mod job_types;
pub(crate) mod options;
