//! The registry: scans the directory, loads changed files, and publishes which version serves which type.

mod loading;
mod publishing;
mod state;
mod thread;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Sender};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use tokio::sync::{oneshot, watch};

use self::state::RegistryThread;
use self::thread::Message;
use super::approval::{Approval, Approvals};
use super::cache::Cache;
use super::compiler::Compiler;
use super::entry::{Entry, Table};
use super::loader::Loader;
use super::loads::{LoadCounts, LoadResult};
use super::options::PluginOptions;
use super::removals::Removals;
use super::state::State;
use super::version::Version;
use super::watch::Watch;
use crate::Sandbox;

/// Tracks which plugin version currently serves each job type.
pub struct Registry {
    table: Arc<ArcSwap<Table>>,
    messages: Sender<Message>,
    changes: Arc<watch::Sender<u64>>,
    /// A channel that closes when the registry's thread ends.
    thread_alive: watch::Receiver<()>,
    loads: Arc<LoadCounts>,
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
        // Whether a `Message::Scan` is waiting, so that a burst of file events causes only one scan.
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
            table: table.clone(),
            changes: changes.clone(),
            loads: loads.clone(),
        };
        thread.scan();
        thread.publish();

        let (alive, thread_alive) = watch::channel(());
        let registry = Arc::new(Self { table, messages, changes, loads, thread_alive });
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

    /// Returns whether a file exists for `job_type`, whether or not it loads.
    pub fn has_file(&self, job_type: &str) -> bool {
        self.table.load().get(job_type).is_some_and(|entry| entry.state != State::Missing || entry.version.is_some())
    }

    /// Returns a type whose name starts with `prefix`, and that [has a file](Self::has_file).
    pub fn type_with_file_under(&self, prefix: &str) -> Option<String> {
        self.table.load().keys().find(|job_type| job_type.starts_with(prefix) && self.has_file(job_type)).cloned()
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

    /// Scans the directory, and returns the types that an earlier version serves because their file can't serve yet.
    pub async fn upgrades(&self) -> BTreeSet<String> {
        let (reply, response) = oneshot::channel();
        _ = self.messages.send(Message::ListUpgrades(reply));
        response.await.unwrap_or_default()
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        _ = self.messages.send(Message::Stop);
    }
}
