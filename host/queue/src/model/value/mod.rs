//! Small values that are validated when they are constructed.

pub(crate) mod digest;
pub(crate) mod id;
pub(crate) mod job_type;
pub(crate) mod key;
pub(crate) mod name;
pub(crate) mod payload;
pub(crate) mod table_name;
pub(crate) mod tags;
pub(crate) mod tenant_name;
pub(crate) mod timestamp;
pub(crate) mod trace_parent;
pub(crate) mod type_pattern;
