//! The settings of the plugin registry.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::admission::Admission;
use crate::Metering;

/// Where plugins are, and which file serves which type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PluginOptions {
    /// The directory of `.wasm` files. Default `plugins`.
    pub dir: PathBuf,
    /// Whether plugins that were pushed to the queue are fetched into the directory. Default `false`.
    pub fetches: bool,
    /// The directory for compiled code, by digest. Default `.jobq/cache`.
    pub cache_dir: PathBuf,
    /// Another cache, from which compiled code is copied. Default none.
    pub shared_cache_dir: Option<PathBuf>,
    /// The types that the settings name.
    pub types: BTreeMap<String, Source>,
    /// The engine for types that the settings don't name.
    pub metering: Metering,
    /// Which versions may serve the types that the settings don't name.
    pub admission: Admission,
}

/// The file that serves a type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// A file name in the plugin directory, without a path.
    pub file: String,
    /// The engine that the type's limits need.
    pub metering: Metering,
    /// Which versions of the file may serve.
    pub admission: Admission,
}
