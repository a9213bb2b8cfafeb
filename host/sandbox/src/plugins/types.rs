//! Determines which job types a plugin directory serves. The registry and the commands share this logic.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::names::{FileName, Ignored, WASM, files_named_after, stem};
use super::options::{PluginOptions, Source};
use super::scan::{ignored, scan};
use crate::table_of;

/// Why a file whose name isn't a job type is ignored.
const NOT_A_TYPE: &str = "a job type has 1 to 64 of the characters A-Z a-z 0-9 _ . -; rename the file, or set it as the \
                          `plugin` in `[jobs.NAME]`";

/// Returns whether `text` is a valid job type, `[A-Za-z0-9_.-]{1,64}`. The queue has its own copy of this rule, which
/// this module must not import; a test compares them.
pub fn is_type(text: &str) -> bool {
    (1..=64).contains(&text.len()) && text.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'.' | b'-'))
}

/// Returns the file that should serve each type. The types are those in `options`, plus one named after each of `files`
/// that `options` doesn't mention.
pub(super) fn sources(options: &PluginOptions, files: &BTreeSet<FileName>) -> BTreeMap<String, Source> {
    let mut sources = BTreeMap::new();
    for (name, of_type) in &options.types {
        let file = of_type.file.clone().or_else(|| files_named_after(name).find(|file| files.contains(file)));
        sources.insert(name.clone(), options.source(name, file.unwrap_or_else(|| format!("{name}.{WASM}"))));
    }

    let named: BTreeSet<&FileName> = options.types.values().filter_map(|of_type| of_type.file.as_ref()).collect();
    let is_free = |file: &FileName| files.contains(file) && !named.contains(file);
    for name in files.iter().filter_map(|file| stem(file)).filter(|stem| is_type(stem)) {
        if !sources.contains_key(name)
            && let Some(file) = files_named_after(name).find(is_free)
        {
            sources.insert(name.to_owned(), options.source(name, file));
        }
    }
    sources
}

/// Returns a warning for each file in the plugin directory that serves no type. `files` are the plugins among them.
pub(super) fn unused(options: &PluginOptions, files: &BTreeSet<FileName>) -> BTreeSet<Ignored> {
    let sources = sources(options, files);
    let used: BTreeSet<&FileName> = sources.values().map(|source| &source.file).collect();
    let mut unused = BTreeSet::from_iter(ignored(&options.dir));
    for file in files.iter().filter(|file| !used.contains(file)) {
        let name = stem(file).unwrap_or_default();
        let is_configured = options.types.get(name).is_some_and(|of_type| of_type.file.is_some());
        let table = table_of(name);
        let reason = match sources.get(name).map(|source| &source.file) {
            Some(other) if is_configured => format!("`{table}` uses `{other}` instead"),
            Some(other) => format!(
                "`{other}` has the same name, and serves the type `{name}`; delete one of the two, or set `plugin` in \
                 `{table}`"
            ),
            None => NOT_A_TYPE.to_owned(),
        };
        unused.insert(Ignored::new(file.as_bytes(), reason));
    }
    unused
}

/// The job types that a daemon with these options knows, from one scan of the plugin directory.
#[derive(Clone, Debug)]
pub struct PluginTypes {
    options: PluginOptions,
    sources: BTreeMap<String, Source>,
    files: BTreeSet<String>,
}

/// Why no plugin serves a type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NotServed {
    /// Neither the settings nor a file names the type.
    Unknown,
    /// A file is named after the type, but serves only the types whose settings name it.
    ServesOthers {
        /// The name of the file.
        file: String,
        /// The types whose settings name the file. There is at least one.
        types: Vec<String>,
    },
    /// The settings name the type, but its file is missing. A daemon serves the type once the file is there.
    FileMissing {
        /// The path at which the file is expected.
        path: PathBuf,
    },
}

impl NotServed {
    /// Formats the reason as a message.
    pub fn message(&self, job_type: &str) -> String {
        let reason = match self {
            Self::Unknown => String::new(),
            Self::ServesOthers { file, types } => {
                let others: Vec<_> = types.iter().map(|other| format!("`{}`", table_of(other))).collect();
                format!(": `{file}` is the plugin of {}", others.join(", "))
            }
            Self::FileMissing { path } => format!(": its plugin `{}` does not exist", path.display()),
        };
        format!("nothing serves the type `{job_type}`{reason}")
    }
}

impl PluginTypes {
    /// Reads the plugin directory. A directory that is missing or unreadable holds no files.
    pub fn read(options: &PluginOptions) -> Self {
        let files: BTreeSet<String> = scan(&options.dir).unwrap_or_default().into_keys().collect();
        let sources = sources(options, &files);
        Self { options: options.clone(), sources, files }
    }

    /// Returns every known type, sorted: the types that the settings name and those that a file serves by its name.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.sources.keys().map(String::as_str)
    }

    /// Returns the name of the file that should serve a type, whether or not that file exists.
    pub fn file(&self, job_type: &str) -> FileName {
        self.sources.get(job_type).map_or_else(|| format!("{job_type}.{WASM}"), |source| source.file.clone())
    }

    /// Returns a warning for each file that serves no type, sorted by name.
    pub fn unused(&self) -> BTreeSet<Ignored> {
        unused(&self.options, &self.files)
    }

    /// Returns the source that serves a type. Its file exists, but may still fail to load.
    ///
    /// # Errors
    ///
    /// Fails if no plugin serves the type.
    pub fn serving(&self, job_type: &str) -> Result<&Source, NotServed> {
        if let Some(source) = self.sources.get(job_type) {
            if !self.files.contains(&source.file) {
                return Err(NotServed::FileMissing { path: self.options.dir.join(&source.file) });
            }
            return Ok(source);
        }

        let Some(file) = files_named_after(job_type).find(|file| self.files.contains(file)) else {
            return Err(NotServed::Unknown);
        };
        let served_by_file = self.sources.iter().filter(|(_, source)| source.file == file);
        let types: Vec<String> = served_by_file.map(|(name, _)| name.clone()).collect();
        if types.is_empty() { Err(NotServed::Unknown) } else { Err(NotServed::ServesOthers { file, types }) }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::Metering;
    use crate::plugins::TypeOptions;

    /// An empty file name in `types` stands for a table without `plugin`.
    fn read(files: &[&str], types: &[(&str, &str)]) -> PluginTypes {
        let dir = tempfile::tempdir().unwrap();
        for file in files {
            fs::write(dir.path().join(file), b"").unwrap();
        }
        let source = |file: &str| TypeOptions {
            file: (!file.is_empty()).then(|| file.to_owned()),
            ..TypeOptions::new(Metering::Fuel)
        };
        PluginTypes::read(&PluginOptions {
            dir: dir.path().to_owned(),
            external: BTreeSet::new(),
            prefixes: BTreeMap::new(),
            cache: crate::plugins::CacheOptions::new(dir.path().join("cache"), None),
            types: types.iter().map(|(name, file)| ((*name).to_owned(), source(file))).collect(),
            metering: Metering::Fuel,
        })
    }

    #[test]
    fn a_file_serves_the_type_of_its_name() {
        let types = read(&["a.wasm", ".b.wasm", "c.txt", "no type.wasm"], &[]);
        assert_eq!(types.names().collect::<Vec<_>>(), ["a"]);
        assert_eq!(types.serving("a").unwrap().file, "a.wasm");
        assert_eq!(types.serving("c"), Err(NotServed::Unknown));
    }

    #[test]
    fn a_script_is_preferred_and_the_other_file_gets_a_warning() {
        for tables in [&[][..], &[("a", "")]] {
            assert_eq!(read(&["a.ts"], tables).serving("a").unwrap().file, "a.ts");
            let types = read(&["a.wasm", "a.js"], tables);
            assert_eq!(types.serving("a").unwrap().file, "a.js");
            let warning = types.unused().pop_first().unwrap().to_string();
            assert!(warning.starts_with("`a.wasm` serves nothing: `a.js` has the same name"), "{warning}");
        }
        assert_eq!(read(&["a.wasm", "a.js"], &[("a", "a.wasm")]).serving("a").unwrap().file, "a.wasm");
    }

    #[test]
    fn a_file_that_the_settings_name_serves_no_other_type() {
        let types = read(&["flaky.wasm"], &[("mailer", "flaky.wasm")]);
        assert_eq!(types.names().collect::<Vec<_>>(), ["mailer"]);
        assert_eq!(types.serving("mailer").unwrap().file, "flaky.wasm");
        let others = NotServed::ServesOthers { file: "flaky.wasm".to_owned(), types: vec!["mailer".to_owned()] };
        assert_eq!(types.serving("flaky"), Err(others));
    }

    #[test]
    fn a_type_without_its_file_is_known_and_not_served() {
        let types = read(&[], &[("mailer", "flaky.wasm")]);
        assert_eq!(types.names().collect::<Vec<_>>(), ["mailer"]);
        assert_eq!(types.serving("mailer"), Err(NotServed::FileMissing { path: types.options.dir.join("flaky.wasm") }));
        assert_eq!(types.serving("flaky"), Err(NotServed::Unknown));
    }
}
