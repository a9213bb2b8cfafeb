//! The loop of the registry's thread, which handles messages, scans and publishes.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use tokio::sync::oneshot;

use super::loading::DEBOUNCE;
use super::state::RegistryThread;
use crate::plugins::approval::Approval;
use crate::plugins::loader::Loaded;
use crate::plugins::options::PluginOptions;
use crate::plugins::state::State;

/// How often the directory is scanned even without an event, because not every file system sends events.
const SCAN_INTERVAL: Duration = Duration::from_secs(5);

/// How often unused entries are evicted from the cache. The first eviction waits until all files have been loaded, so
/// that it doesn't delete entries that are about to be used after a long downtime.
const EVICTION_INTERVAL: Duration = Duration::from_secs(300);

pub(super) enum Message {
    Scan,
    Loaded(Box<Loaded>),
    Reconfigure(Box<PluginOptions>),
    Approve(Vec<(String, Approval)>, oneshot::Sender<()>),
    ListUpgrades(oneshot::Sender<BTreeSet<String>>),
    Stop,
}

impl RegistryThread {
    pub(super) fn run(mut self, inbox: &mpsc::Receiver<Message>, scan_requested: &AtomicBool) {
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

    /// Whether every version has finished loading, and none is waiting for its approval.
    fn is_loaded(&self) -> bool {
        !self.table.load().values().any(|entry| entry.state == State::Compiling)
    }
}
