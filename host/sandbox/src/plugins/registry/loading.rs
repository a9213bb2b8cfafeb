//! Finds the files that have changed, asks the loader for them, and records its results.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::state::{Load, RegistryThread, TypeSource, Unit, unit_of};
use crate::Language;
use crate::plugins::file::LoadFileError;
use crate::plugins::loader::Loaded;
use crate::plugins::names::{FileName, stem};
use crate::plugins::options::Source;
use crate::plugins::scan::{Fingerprint, scan};
use crate::plugins::state::{State, reason};
use crate::plugins::types;
use crate::plugins::version::Version;

/// How long a file must be unchanged before it is loaded; also the pause between two scans while a file is changing.
pub(super) const DEBOUNCE: Duration = Duration::from_millis(100);

/// How long a file has to be compiling for the log to say so. The message is repeated each time that the wait doubles.
const LONG_COMPILATION: Duration = Duration::from_secs(4);

/// The end of the log message for a file that doesn't load while an earlier version is serving.
const STILL_SERVING: &str = "the previous version keeps serving";

impl RegistryThread {
    /// Scans the directory and requests changed files to be loaded. Returns false while a file is being written.
    pub(super) fn scan(&mut self) -> bool {
        self.watch.renew();
        let mut found = match scan(&self.options.dir) {
            Ok(found) => found,
            Err(error) => {
                tracing::error!("cannot read the plugin directory `{}`: {error}", self.options.dir.display());
                return true;
            }
        };

        let ignored = types::unused(&self.options, &found.keys().cloned().collect());
        for file in ignored.difference(&self.ignored) {
            tracing::warn!("{file}");
        }
        self.ignored = ignored;

        let is_removing = self.removals.delay(&self.files, &mut found, Instant::now());
        let known = std::mem::replace(&mut self.files, found);
        self.loaded_scripts.retain(|name, _| self.files.contains_key(name));
        self.update_types(&known);
        let mut wanted: BTreeMap<Unit, Vec<String>> = BTreeMap::new();
        for (name, type_source) in &self.types {
            wanted.entry(unit_of(&type_source.source)).or_default().push(name.clone());
        }
        self.units.retain(|unit, _| wanted.contains_key(unit));
        let mut is_settled = !is_removing;
        for (unit, job_types) in wanted {
            self.units.entry(unit.clone()).or_default().job_types = job_types;
            is_settled &= self.check_file(unit, &known);
        }
        self.report_progress();
        is_settled
    }

    /// Logs the files that have been compiling for a long time.
    fn report_progress(&mut self) {
        for ((name, _), unit) in &mut self.units {
            let Some(load) = &mut unit.load else { continue };
            let elapsed = Duration::from_secs(load.started.elapsed().as_secs());
            if elapsed >= load.next_report {
                tracing::info!("plugin `{name}` is still compiling, after {}", jobq_duration::format(elapsed));
                load.next_report = 2 * elapsed;
            }
        }
    }

    /// Updates which file should serve each type. `known` holds the files of the previous scan.
    ///
    /// If the settings switch a type to another file or change how its file is loaded, the active version keeps
    /// serving until the new version is loaded. If the file that should serve a type has been removed, nothing serves
    /// the type.
    fn update_types(&mut self, known: &BTreeMap<FileName, Result<Fingerprint, String>>) {
        let mut types = BTreeMap::new();
        for (name, source) in self.sources() {
            let is_gone = known.contains_key(&source.file) && !self.files.contains_key(&source.file);
            let before = self.types.remove(&name);
            let serving = self.table.load().get(&name).and_then(|entry| entry.version.clone());
            let approval = before.as_ref().and_then(|wanted| wanted.approval.clone());
            let previous = match before {
                _ if is_gone => None,
                Some(wanted) if unit_of(&wanted.source) == unit_of(&source) => wanted.previous,
                Some(_) => serving,
                None => None,
            };
            types.insert(name, TypeSource { source, previous, approval });
        }

        let ended = std::mem::replace(&mut self.types, types);
        for (name, TypeSource { source: Source { file, .. }, .. }) in ended {
            if !self.files.contains_key(&file) && !self.options.external.contains(&name) {
                tracing::warn!("plugin `{file}` was removed, so the jobs of `{name}` will wait");
            }
        }
    }

    /// Whether every type that should be served by `unit` can fall back on the version that served it before the
    /// settings switched it to `unit`.
    fn has_previous(&self, unit: &Unit) -> bool {
        self.types_of(unit).all(|wanted| wanted.previous.is_some())
    }

    fn types_of(&self, unit: &Unit) -> impl Iterator<Item = &TypeSource> {
        let names = self.units.get(unit).into_iter().flat_map(|unit| &unit.job_types);
        names.filter_map(|name| self.types.get(name))
    }

    /// Asks the loader to load the file of `unit` if the file has changed. `known` holds the files of the previous
    /// scan. Returns false while the file is being written.
    fn check_file(&mut self, unit: Unit, known: &BTreeMap<FileName, Result<Fingerprint, String>>) -> bool {
        let has_previous = self.has_previous(&unit);
        let is_named = self.options.types.values().any(|options| options.file.as_ref() == Some(&unit.0));

        let state = self.units.entry(unit.clone()).or_default();
        let (name, options) = unit;
        match self.files.get(&name) {
            None => {
                state.fingerprint = None;
                state.version = None;
                state.load = None;
                if state.set(State::Missing) {
                    let effect =
                        if has_previous { STILL_SERVING } else { "its types are not served, and their jobs will wait" };
                    // A type without any file waits for `NAME.wasm`, but a script would do as well.
                    let missing = match name.strip_suffix(".wasm") {
                        Some(stem) if !is_named && !has_previous => format!("the plugin for `{stem}`"),
                        _ => format!("plugin `{name}`"),
                    };
                    tracing::warn!("{missing} does not exist: {effect}");
                }
            }
            Some(Err(reason)) => {
                state.fingerprint = None;
                state.load = None;
                if state.set(State::Broken(reason.clone())) {
                    tracing::error!("plugin `{name}` does not load: {reason}");
                }
            }
            Some(Ok(fingerprint)) if state.fingerprint.as_ref() != Some(fingerprint) => {
                state.set(State::Compiling);
                state.load = None;
                let unchanged = matches!(known.get(&name), Some(Ok(earlier)) if earlier == fingerprint);
                if !unchanged && !fingerprint.is_unchanged_for(DEBOUNCE) {
                    return false;
                }
                // Unlike truncated WebAssembly, the first half of a script can be valid.
                if Language::of(&name).is_some() && self.watch.is_being_written(&name, fingerprint) {
                    return false;
                }
                state.fingerprint = Some(fingerprint.clone());
                let ticket = self.loader.request(name, options);
                state.load = Some(Load { _ticket: ticket, started: Instant::now(), next_report: LONG_COMPILATION });
            }
            Some(Ok(_)) => {}
        }
        true
    }

    /// Records a result from the loader. Returns false if the file was still being written.
    pub(super) fn loaded(&mut self, Loaded { request, result }: Loaded) -> bool {
        // The ticket may have been dropped while the result was on its way.
        if request.is_stopped() {
            return true;
        }
        self.file_loaded((request.file, request.options), result)
    }

    /// Records the result of loading a file. Returns false if the file was still being written.
    fn file_loaded(&mut self, unit: Unit, result: Result<Version, LoadFileError>) -> bool {
        let has_previous = self.has_previous(&unit);
        let name = unit.0.clone();
        let Some(unit) = self.units.get_mut(&unit) else { return true };
        unit.load = None;
        if let Ok(version) = &result
            && let Some(fingerprint) = &unit.fingerprint
            && version.plugin().language().is_some()
        {
            self.loaded_scripts.insert(name.clone(), (fingerprint.clone(), version.digest()));
        }

        match result {
            Ok(version) if unit.version.as_ref().is_some_and(|old| old.digest() == version.digest()) => {
                unit.set(State::Serving);
            }
            Ok(version) => {
                if let Some(warning) = version.plugin().warning() {
                    tracing::warn!("plugin `{name}`: {warning}");
                }
                unit.version = Some(Arc::new(version));
                unit.set(State::Serving);
            }
            Err(LoadFileError::Unsettled(_)) => {
                unit.fingerprint = None;
                return false;
            }
            Err(error) => {
                let is_served = has_previous || unit.version.is_some();
                let effect = if is_served { format!("; {STILL_SERVING}") } else { String::new() };
                let reason = reason(&error);
                tracing::error!("plugin `{name}` does not load: {reason}{effect}");
                unit.set(State::Broken(reason));
            }
        }
        true
    }

    /// Returns the file that should serve each type. The types are those in the settings, plus one named after each
    /// file that the settings don't mention.
    fn sources(&self) -> BTreeMap<String, Source> {
        let mut sources = types::sources(&self.options, &self.files.keys().cloned().collect());
        // If no file is named after a type any more, the type keeps expecting the one that it had.
        for (name, source) in &mut sources {
            let is_by_name = self.options.types.get(name).is_some_and(|options| options.file.is_none());
            if is_by_name
                && !self.files.contains_key(&source.file)
                && let Some(before) = self.types.get(name)
                && stem(&before.source.file) == Some(name)
            {
                *source = self.options.source(name, before.source.file.clone());
            }
        }
        sources
    }
}
