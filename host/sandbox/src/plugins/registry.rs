//! The registry: scans the directory, loads changed files, and publishes which version serves which type.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::{Duration, Instant, SystemTime};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use tokio::sync::{oneshot, watch};

use super::admission::{Admission, Admitted, Digest, Newest};
use super::approval::{Approval, Approvals, Switch, Upgrade, switch};
use super::cache::Cache;
use super::compiler::Compiler;
use super::earlier::EarlierVersions;
use super::entry::{Entry, Table, differs, log_change};
use super::file::LoadFileError;
use super::loader::{LoadFrom, Loaded, Loader, Ticket};
use super::loads::{LoadCounts, LoadResult};
use super::names::{FileName, Ignored, stem};
use super::options::{PluginOptions, Source};
use super::removals::Removals;
use super::scan::{Fingerprint, scan};
use super::state::{State, reason};
use super::types;
use super::version::Version;
use super::watch::Watch;
use crate::{Language, LoadOptions, Sandbox};

/// How often the directory is scanned even without an event, because not every file system sends events.
const SCAN_INTERVAL: Duration = Duration::from_secs(5);

/// How long a file must be unchanged before it is loaded; also the pause between two scans while a file is changing.
const DEBOUNCE: Duration = Duration::from_millis(100);

/// How often unused entries are evicted from the cache. The first eviction waits until all files have been loaded, so
/// that it doesn't delete entries that are about to be used after a long downtime.
const EVICTION_INTERVAL: Duration = Duration::from_secs(300);

/// How long a file has to be compiling for the log to say so. The message is repeated each time that the wait doubles.
const LONG_COMPILATION: Duration = Duration::from_secs(4);

/// The number of versions kept loaded per type: the active one, and one to roll back to.
const VERSIONS: usize = 2;

/// The end of the log message for a file that doesn't load while an earlier version is serving.
const STILL_SERVING: &str = "the previous version keeps serving";

/// Tracks which plugin version currently serves each job type.
pub struct Registry {
    table: Arc<ArcSwap<Table>>,
    messages: Sender<Message>,
    changes: Arc<watch::Sender<u64>>,
    /// A channel that closes when the registry's thread ends.
    thread_alive: watch::Receiver<()>,
    loads: Arc<LoadCounts>,
    /// Whether a [`Message::Scan`] is waiting, so that a burst of file events causes only one scan.
    scan_requested: Arc<AtomicBool>,
}

enum Message {
    Scan,
    Loaded(Box<Loaded>),
    Reconfigure(Box<PluginOptions>),
    Admit(String, Admitted),
    Approve(Vec<(String, Approval)>, oneshot::Sender<()>),
    ListUpgrades(oneshot::Sender<BTreeMap<String, Upgrade>>),
    Stop,
}

impl Registry {
    /// Scans the directory once, then keeps watching it on a separate thread until the registry is dropped. Cached
    /// files serve within milliseconds; others are compiled by `compiler` in the background while their jobs wait.
    ///
    /// # Errors
    ///
    /// Fails if a thread can't be started.
    pub fn start(options: PluginOptions, sandbox: Arc<Sandbox>, compiler: Compiler) -> io::Result<Arc<Self>> {
        Self::start_with(options, sandbox, compiler, Approvals::Automatic)
    }

    /// Like [`start`](Self::start), but can make each version wait for [`approve`](Self::approve).
    ///
    /// # Errors
    ///
    /// Fails if a thread can't be started.
    pub fn start_with(
        options: PluginOptions,
        sandbox: Arc<Sandbox>,
        compiler: Compiler,
        approvals: Approvals,
    ) -> io::Result<Arc<Self>> {
        let (messages, inbox) = mpsc::channel();
        let table = Arc::new(ArcSwap::default());
        let changes = Arc::new(watch::Sender::default());
        let loads = Arc::new(LoadCounts::default());
        let scan_requested = Arc::new(AtomicBool::new(false));
        let cache = Cache::open(&options.cache);

        let loader = Loader::start(options.dir.clone(), sandbox, cache, compiler, {
            let messages = Mutex::new(messages.clone());
            let messages = Arc::new(messages);
            move |loaded| _ = messages.lock().send(Message::Loaded(Box::new(loaded)))
        })?;
        let watch = Watch::new(options.dir.clone(), {
            let messages = Mutex::new(messages.clone());
            let scan_requested = scan_requested.clone();
            move || {
                if !scan_requested.swap(true, Ordering::AcqRel) {
                    _ = messages.lock().send(Message::Scan);
                }
            }
        });

        let mut thread = RegistryThread {
            options,
            approvals,
            loader,
            watch,
            files: BTreeMap::new(),
            removals: Removals::default(),
            loaded_scripts: BTreeMap::new(),
            ignored: BTreeSet::new(),
            units: BTreeMap::new(),
            types: BTreeMap::new(),
            earlier: EarlierVersions::default(),
            table: table.clone(),
            changes: changes.clone(),
            loads: loads.clone(),
        };
        thread.scan();
        thread.publish();

        let (alive, thread_alive) = watch::channel(());
        let registry =
            Arc::new(Self { table, messages, changes, loads, scan_requested: scan_requested.clone(), thread_alive });
        std::thread::Builder::new().name("plugins".into()).spawn(move || {
            let _alive = alive;
            thread.run(&inbox, &scan_requested);
        })?;
        Ok(registry)
    }

    /// Returns the version that serves `job_type`.
    pub fn current(&self, job_type: &str) -> Option<Arc<Version>> {
        self.table.load().get(job_type)?.version.clone()
    }

    /// Returns the types that are served.
    pub fn serving(&self) -> Vec<String> {
        self.table.load().iter().filter(|(_, entry)| entry.version.is_some()).map(|(name, _)| name.clone()).collect()
    }

    /// Returns every type's entry, by name.
    pub fn entries(&self) -> BTreeMap<String, Entry> {
        self.table.load().iter().map(|(name, entry)| (name.clone(), entry.clone())).collect()
    }

    /// Returns the number of loads since startup, by type and result.
    pub fn loads(&self) -> BTreeMap<(String, LoadResult), u64> {
        self.loads.all()
    }

    /// Returns a receiver that is notified whenever an entry changes.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }

    /// Completes if the registry's thread has panicked, after which no change to the plugins would be noticed.
    pub async fn stopped(&self) {
        _ = self.thread_alive.clone().changed().await;
    }

    /// Applies new settings: the types and the file for each. The directories don't change.
    pub fn reconfigure(&self, options: PluginOptions) {
        _ = self.messages.send(Message::Reconfigure(Box::new(options)));
    }

    /// Sets which versions may serve a type with [`Admission::Named`], until the next call.
    pub fn admit(&self, job_type: &str, admitted: Admitted) {
        _ = self.messages.send(Message::Admit(job_type.to_owned(), admitted));
    }

    /// Answers the [candidates](Entry::candidate) of job types, and waits until the approved ones serve. An answer to an
    /// outdated candidate is ignored.
    pub async fn approve(&self, approvals: Vec<(String, Approval)>) {
        if approvals.is_empty() {
            return;
        }
        let (reply, response) = oneshot::channel();
        _ = self.messages.send(Message::Approve(approvals, reply));
        _ = response.await;
    }

    /// Scans the directory, and returns the types that an earlier version serves while their file can't yet.
    pub async fn upgrades(&self) -> BTreeMap<String, Upgrade> {
        let (reply, response) = oneshot::channel();
        _ = self.messages.send(Message::ListUpgrades(reply));
        response.await.unwrap_or_default()
    }

    /// Scans the directory now.
    pub fn scan(&self) {
        self.scan_requested.store(true, Ordering::Release);
        _ = self.messages.send(Message::Scan);
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        _ = self.messages.send(Message::Stop);
    }
}

/// A plugin file, and how it is loaded. Several job types can share one unit.
type Unit = (FileName, LoadOptions);

#[derive(Default)]
struct UnitState {
    /// The types that the unit should serve.
    job_types: Vec<String>,
    /// The fingerprint of the file that was last sent to the loader. `None` makes the next scan load the file again.
    fingerprint: Option<Fingerprint>,
    state: Option<(State, SystemTime)>,
    version: Option<Arc<Version>>,
    /// The load that is in progress. Replacing or dropping it stops its compiler.
    load: Option<Load>,
}

struct Load {
    _ticket: Ticket,
    started: Instant,
    /// The elapsed time at which to log again that the file is still compiling.
    next_report: Duration,
}

impl UnitState {
    /// Sets the state, and returns whether it differs from the previous state.
    fn set(&mut self, state: State) -> bool {
        let is_new = self.state.as_ref().is_none_or(|(old, _)| *old != state);
        if is_new {
            self.state = Some((state, SystemTime::now()));
        }
        is_new
    }
}

/// The plugin file that the registry should use for a job type, together with the state that decides which version is
/// active: the version to use until that file has loaded, and the versions that are approved.
struct TypeSource {
    source: Source,
    /// The version that was serving when the settings switched the type to `source`. It keeps serving until `source` is
    /// loaded or its file is removed.
    previous: Option<Arc<Version>>,
    /// The versions that may serve the type, as last set by [`Registry::admit`]. Before the first call, it is the
    /// version that was already serving, if any.
    admitted: Option<Admitted>,
    /// The answer to the current candidate, if there has been one.
    approval: Option<Approval>,
}

/// The state of the registry's thread, which alone tracks the files and their versions.
struct RegistryThread {
    options: PluginOptions,
    approvals: Approvals,
    loader: Loader,
    watch: Watch,
    files: BTreeMap<FileName, Result<Fingerprint, String>>,
    removals: Removals,
    /// The fingerprint and the SHA-256 that each script had when it last loaded.
    loaded_scripts: BTreeMap<FileName, (Fingerprint, Digest)>,
    /// Files that serve no type, such as `.wat` files. They are remembered so that each is logged only once.
    ignored: BTreeSet<Ignored>,
    units: BTreeMap<Unit, UnitState>,
    types: BTreeMap<String, TypeSource>,
    earlier: EarlierVersions,
    table: Arc<ArcSwap<Table>>,
    changes: Arc<watch::Sender<u64>>,
    loads: Arc<LoadCounts>,
}

impl RegistryThread {
    fn run(mut self, inbox: &mpsc::Receiver<Message>, scan_requested: &AtomicBool) {
        let mut next_scan = Instant::now();
        let mut next_eviction = Instant::now();
        loop {
            if next_eviction <= Instant::now() && self.is_loaded() {
                self.loader.evict();
                next_eviction = Instant::now() + EVICTION_INTERVAL;
            }

            let first = match inbox.recv_timeout(next_scan.saturating_duration_since(Instant::now())) {
                Ok(message) => Some(message),
                Err(RecvTimeoutError::Timeout) => None,
                Err(RecvTimeoutError::Disconnected) => return,
            };
            // Publishing takes time in proportion to the number of types, and so does the number of messages at
            // start-up. So handle all waiting messages, and publish once.
            let messages: Vec<Message> = first.into_iter().chain(inbox.try_iter()).collect();
            let mut approvers = Vec::new();
            let mut listers = Vec::new();
            for message in messages {
                match message {
                    Message::Stop => return,
                    Message::Loaded(loaded) => {
                        if !self.loaded(*loaded) {
                            next_scan = next_scan.min(Instant::now() + DEBOUNCE);
                        }
                    }
                    Message::Admit(job_type, admitted) => {
                        if let Some(wanted) = self.types.get_mut(&job_type) {
                            wanted.admitted = Some(admitted);
                        }
                    }
                    Message::Approve(approvals, reply) => {
                        self.record_approvals(approvals);
                        approvers.push(reply);
                    }
                    Message::Scan => {
                        scan_requested.store(false, Ordering::Release);
                        next_scan = Instant::now();
                    }
                    Message::Reconfigure(options) => {
                        self.options = PluginOptions { dir: self.options.dir, ..*options };
                        next_scan = Instant::now();
                    }
                    Message::ListUpgrades(reply) => {
                        listers.push(reply);
                        next_scan = Instant::now();
                    }
                }
            }

            if next_scan <= Instant::now() {
                let pause = if self.scan() { SCAN_INTERVAL } else { DEBOUNCE };
                next_scan = Instant::now() + pause;
            }
            self.publish();
            for reply in approvers {
                _ = reply.send(());
            }
            for reply in listers {
                _ = reply.send(self.upgrades());
            }
        }
    }

    fn record_approvals(&mut self, approvals: Vec<(String, Approval)>) {
        for (job_type, approval) in approvals {
            if let Some(wanted) = self.types.get_mut(&job_type) {
                wanted.approval = Some(approval);
            }
        }
    }

    fn upgrades(&self) -> BTreeMap<String, Upgrade> {
        let table = self.table.load();
        let mut upgrades = BTreeMap::new();
        for (name, wanted) in &self.types {
            let Some(entry) = table.get(name) else { continue };
            let Some(version) = &entry.version else { continue };
            let Some(Ok(fingerprint)) = self.files.get(&entry.file) else { continue };
            // A script that is only loaded again for its new variables is no new version, and can run with them already.
            // If its settings waited for that load, top-level code could prevent the removal of a secret by failing.
            let is_same_script = self.loaded_scripts.get(&entry.file) == Some(&(fingerprint.clone(), version.digest()));
            if is_same_script && version.options().metering == wanted.source.options.metering {
                continue;
            }

            let loaded = self.units.get(&unit_of(&wanted.source)).and_then(|unit| unit.fingerprint.as_ref());
            if loaded != Some(fingerprint) || entry.state == State::Compiling {
                upgrades.insert(name.clone(), Upgrade::Loading);
            } else if matches!(entry.state, State::Broken(_) | State::Held(_)) {
                upgrades.insert(name.clone(), Upgrade::Stalled);
            }
        }
        upgrades
    }

    /// Whether every version has finished loading, and none is waiting for `Registry::admit` to say whether it may
    /// serve.
    fn is_loaded(&self) -> bool {
        !self.earlier.is_loading() && !self.table.load().values().any(|entry| entry.state == State::Compiling)
    }

    /// Scans the directory and requests changed files to be loaded. Returns false while a file is being written.
    fn scan(&mut self) -> bool {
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
            let admitted = before.as_ref().and_then(|wanted| wanted.admitted.clone());
            let approval = before.as_ref().and_then(|wanted| wanted.approval.clone());
            let previous = match before {
                _ if is_gone => None,
                Some(wanted) if unit_of(&wanted.source) == unit_of(&source) => wanted.previous,
                Some(_) => serving.clone(),
                None => None,
            };
            // Reloading the settings can switch a type to `Admission::Named`, under which a version serves only once
            // `Registry::admit` has approved it. Treat the active version as approved until `admit` is first called, so
            // that the version keeps serving.
            let admitted = admitted.or_else(|| serving.map(|version| Admitted::only(version.digest())));
            types.insert(name, TypeSource { source, previous, admitted, approval });
        }

        let ended = std::mem::replace(&mut self.types, types).into_values().map(|wanted| wanted.source.file);
        for file in ended.filter(|file| !self.files.contains_key(file)) {
            tracing::warn!("plugin `{file}` was removed: its type is not served, and its jobs will wait");
        }
    }

    /// Returns the newest loaded version of a type. If the settings have switched the type to a file that isn't loaded
    /// yet, that is the version that served before the switch.
    fn newest_of<'a>(&'a self, wanted: &'a TypeSource) -> Option<&'a Arc<Version>> {
        let unit = self.units.get(&unit_of(&wanted.source));
        unit.and_then(|unit| unit.version.as_ref()).or(wanted.previous.as_ref())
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
        let keeps_copy = self.types_of(&unit).any(|wanted| wanted.source.admission != Admission::Every);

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
                    tracing::warn!("plugin `{name}` does not exist: {effect}");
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
                let unchanged = matches!(known.get(&name), Some(Ok(earlier)) if earlier == fingerprint);
                if !unchanged && !fingerprint.is_unchanged_for(DEBOUNCE) {
                    return false;
                }
                // Unlike truncated WebAssembly, the first half of a script can be valid.
                if Language::of(&name).is_some() && self.watch.is_being_written(&name) {
                    return false;
                }
                state.fingerprint = Some(fingerprint.clone());
                state.set(State::Compiling);
                let ticket = self.loader.request(name, LoadFrom::File { keeps_copy }, options);
                state.load = Some(Load { _ticket: ticket, started: Instant::now(), next_report: LONG_COMPILATION });
            }
            Some(Ok(_)) => {}
        }
        true
    }

    /// Records a result from the loader. Returns false if the file was still being written.
    fn loaded(&mut self, Loaded { request, result }: Loaded) -> bool {
        // The ticket may have been dropped while the result was on its way.
        if request.is_stopped() {
            return true;
        }
        match request.from {
            LoadFrom::File { .. } => self.file_loaded((request.file, request.options), result),
            LoadFrom::Copy(digest) => {
                if let Err(error) = &result {
                    tracing::warn!("an earlier plugin version cannot serve again: {}", reason(error));
                }
                self.earlier.loaded(digest, request.options, result.ok());
                true
            }
        }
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
                if let Some(note) = version.plugin().note() {
                    tracing::info!("plugin `{name}`: {note}");
                }
                if let Some(replaced) = unit.version.replace(Arc::new(version)) {
                    self.earlier.add(replaced);
                }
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

    /// Publishes which version serves each type, and starts loading the earlier versions that a rollback would need.
    fn publish(&mut self) {
        for wanted in self.types.values_mut() {
            let is_loaded = self.units.get(&unit_of(&wanted.source)).is_some_and(|unit| unit.version.is_some());
            if is_loaded && let Some(previous) = wanted.previous.take() {
                self.earlier.add(previous);
            }
        }
        self.load_earlier();

        let old = self.table.load_full();
        let mut table = Table::new();
        for (name, wanted) in &self.types {
            let serving = old.get(name).and_then(|entry| entry.version.as_ref());
            if let Some(entry) = self.entry(wanted, serving) {
                table.insert(name.clone(), entry);
            }
        }
        // An approval is valid only once. If the same version is deployed again, its settings may have changed.
        for (name, wanted) in &mut self.types {
            if table.get(name).is_none_or(|entry| entry.candidate.is_none()) {
                wanted.approval = None;
            }
        }

        if differs(&old, &table) {
            for (name, entry) in &table {
                log_change(name, old.get(name), entry);
                self.loads.count(name, old.get(name).map(Entry::served), entry.served());
            }
            self.table.store(Arc::new(table));
            self.changes.send_modify(|change| *change += 1);
        }
    }

    /// Returns the new entry of a type. `serving` is the version in its current entry.
    fn entry(&self, wanted: &TypeSource, serving: Option<&Arc<Version>>) -> Option<Entry> {
        let source = &wanted.source;
        let unit = self.units.get(&unit_of(source))?;
        let (state, since) = unit.state.clone().unwrap_or((State::Compiling, SystemTime::now()));
        let file = source.file.clone();
        let Some(newest) = self.newest_of(wanted) else {
            return Some(Entry { file, state, since, version: None, newest: None, candidate: None });
        };

        let choice = source.admission.choose(newest.digest(), wanted.admitted.as_ref());
        let find = |digest: &Digest| {
            if *digest == newest.digest() { Some(newest) } else { self.earlier.get(*digest, &source.options) }
        };
        let chosen = choice.versions.iter().find_map(find);
        let switch = match chosen {
            Some(chosen) if self.approvals == Approvals::Required => {
                let serving = serving.map(|version| version.digest());
                switch(serving, chosen.digest(), &choice.newest, wanted.approval.as_ref())
            }
            _ => Switch::Now,
        };
        let version = if switch == Switch::Now { chosen.cloned() } else { serving.cloned() };
        let candidate = match switch {
            Switch::AfterApproval | Switch::Held(_) => chosen.map(|version| version.digest()),
            Switch::Now | Switch::AfterAdmission => None,
        };
        let state = match (state, choice.newest, switch) {
            (State::Serving, Newest::Undecided, _) | (State::Serving, _, Switch::AfterApproval) => State::Compiling,
            (State::Serving, Newest::Refused(reason), _) => State::Refused(reason),
            (State::Serving, _, Switch::Held(reason)) => State::Held(reason),
            (state, ..) => state,
        };
        let newest = match &unit.version {
            Some(version) if source.admission == Admission::Named => Some(version.digest()),
            _ => None,
        };
        Some(Entry { file, state, since, version, newest, candidate })
    }

    /// Loads the earlier versions that a type may have to roll back to, and drops those that no type needs.
    fn load_earlier(&mut self) {
        let mut needed = BTreeSet::new();
        for wanted in self.types.values() {
            let Some(newest) = self.newest_of(wanted).map(|version| version.digest()) else { continue };
            let mut versions = wanted.source.admission.choose(newest, wanted.admitted.as_ref()).versions;
            let count = if versions.contains(&newest) { VERSIONS - 1 } else { VERSIONS };
            versions.retain(|digest| *digest != newest);

            let options = &wanted.source.options;
            let load =
                |digest| self.loader.request(wanted.source.file.clone(), LoadFrom::Copy(digest), options.clone());
            self.earlier.prepare(&versions, options, count, load);
            needed.extend(versions);
        }
        self.earlier.retain(&needed);
    }
}

fn unit_of(source: &Source) -> Unit {
    (source.file.clone(), source.options.clone())
}
