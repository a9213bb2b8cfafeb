//! Tenants: their rows, and their erasure.

pub(crate) mod erase;
pub(crate) mod rows;
