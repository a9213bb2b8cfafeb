//! Discovers plugins in a directory, compiles them in the background, and reloads them while jobs run.
//!
//! Start with [`Registry`]. If a file doesn't load, the previous version keeps serving. A running attempt keeps the
//! version that it started with. A type whose file is missing isn't served until the file is back.

mod approval;
mod cache;
mod compiler;
mod entry;
mod file;
mod loader;
mod loads;
mod names;
mod options;
mod pin;
mod registry;
mod removals;
mod scan;
mod script;
mod state;
mod types;
mod upload;
mod version;
mod watch;

pub use self::approval::{Approval, Approvals};
pub use self::cache::{Cache, CacheOptions};
pub use self::compiler::child::compile_as_child;
pub use self::compiler::precompiled::Precompiled;
pub use self::compiler::request::CompileLimits;
pub use self::compiler::{CompileError, Compiler};
pub use self::entry::Entry;
pub use self::file::{LoadFileError, is_compiled, load_file, read};
pub use self::loads::LoadResult;
pub use self::names::{FileName, Ignored, WASM, extension_of, extensions, files_named_after, stem};
pub use self::options::{PluginOptions, Source, TypeOptions};
pub use self::pin::pin_refusal;
pub use self::registry::Registry;
pub use self::script::ENGINE_LOG_TARGET;
pub use self::state::State;
pub use self::types::{NotServed, PluginTypes, is_type};
pub use self::upload::{Upload, UploadLoader};
pub use self::version::Version;
