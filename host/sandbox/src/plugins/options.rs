//! The settings of the plugin registry.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::cache::CacheOptions;
use super::names::FileName;
use crate::{Language, LoadOptions, Metering, UnknownImports, Variables};

/// Where plugins are, and which file serves which type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PluginOptions {
    /// The directory of plugin files. Default `plugins`.
    pub dir: PathBuf,
    /// Where compiled code is kept.
    pub cache: CacheOptions,
    /// The types that the settings name.
    pub types: BTreeMap<String, TypeOptions>,
    /// The types that workers serve, and that therefore need no file.
    pub external: BTreeSet<String>,
    /// The options of the other types whose names start with a prefix. The longest prefix applies.
    pub prefixes: BTreeMap<String, TypeOptions>,
    /// The engine for types that the settings don't name.
    pub metering: Metering,
}

impl PluginOptions {
    /// Returns `file` as the source of `job_type`, whether or not the settings name the type.
    pub fn source(&self, job_type: &str, file: FileName) -> Source {
        // A longer prefix of the same name sorts after a shorter one.
        let of_prefix = || self.prefixes.iter().rev().find(|(prefix, _)| job_type.starts_with(*prefix));
        match self.types.get(job_type).or_else(|| of_prefix().map(|(_, options)| options)) {
            Some(options) => options.source(file),
            None => TypeOptions::new(self.metering).source(file),
        }
    }

    /// Returns the types whose settings name `file` as their plugin, sorted.
    pub fn types_naming<'a>(&'a self, file: &'a str) -> impl Iterator<Item = &'a str> {
        let types = self.types.iter().filter(move |(_, options)| options.file.as_deref() == Some(file));
        types.map(|(name, _)| name.as_str())
    }
}

/// What the settings say about the plugin of one type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TypeOptions {
    /// A file name in the plugin directory, without a path. `None` selects the file that is named after the type,
    /// whichever extension it has.
    pub file: Option<FileName>,
    /// The engine that the type's limits need.
    pub metering: Metering,
    /// What happens if the file imports functions that jobq doesn't provide.
    pub unknown_imports: UnknownImports,
    /// The function that jobs call. See [`LoadOptions::export`].
    pub export: Option<String>,
    /// The SHA-256 of the only version of the file that may serve. With `None`, any version that loads may.
    pub pin: Option<[u8; 32]>,
    /// The type's environment variables.
    pub variables: Variables,
}

impl TypeOptions {
    /// Returns options that select the file by the type's name, refuse unknown imports and have no export, pin or
    /// variables.
    pub fn new(metering: Metering) -> Self {
        let variables = Variables::default();
        Self { file: None, metering, unknown_imports: UnknownImports::Refuse, export: None, pin: None, variables }
    }

    /// Returns `file` as the source of a type with these options.
    pub fn source(&self, file: FileName) -> Source {
        // A plugin is loaded again when its options change, so they hold only the variables that affect it.
        let variables = match Language::of(&file) {
            Some(language) => self.variables.clone().visible_to(language),
            None => Variables::default(),
        };
        let options = LoadOptions {
            metering: self.metering,
            unknown_imports: self.unknown_imports,
            export: self.export.clone(),
            variables,
        };
        Source { file, options, pin: self.pin }
    }
}

/// The file that serves a type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// A file name in the plugin directory, without a path.
    pub file: FileName,
    /// How the file is loaded.
    pub options: LoadOptions,
    /// The SHA-256 of the only version of the file that may serve. With `None`, any version that loads may.
    pub pin: Option<[u8; 32]>,
}
