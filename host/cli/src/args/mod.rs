//! Arguments that several commands share.

pub(crate) mod filter;
pub(crate) mod input;
pub(crate) mod parse;
