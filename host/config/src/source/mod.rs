//! Reads the file and the environment into a tree of values that know where they were written.

pub(crate) mod env_syntax;
pub(crate) mod environment;
pub(crate) mod location;
mod mixed_sources;
pub(crate) mod span;
pub(crate) mod tree;
pub(crate) mod user_dirs;
pub(crate) mod variables;
pub(crate) mod written;
