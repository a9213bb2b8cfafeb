//! The files that a build writes to the plugin directory: the bundles of scripts, and components.
//!
//! A new file waits in `.staged/` until it is known to load, and is then renamed, so no daemon reads a partial file.

mod file;
mod load_record;
mod origin;

pub(crate) use self::file::{Built, lock_staging};
pub(crate) use self::load_record::{LoadRecord, Loaded};
pub(crate) use self::origin::{ignore_built, is_built};
