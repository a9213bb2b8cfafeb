//! The task that reloads the settings and approves new plugins.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::BoxFuture;
use jobq_queue::{JobType, Remedy, SettingsProblem, SettingsReport};
use jobq_sandbox::plugins::{Approval, Registry};
use jobq_worker::Reloads;
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc, oneshot};

use super::isolation::{self, LastGood};
use super::plan::{self, Held, Plan, Trigger};
use super::saved::{Saved, Sources};
use super::stamps::Stamps;
use super::startup::StartupSettings;
use super::watch::Watch;
use crate::config::{self, Exposure, RenderStyle, Settings};
use crate::preflight;

/// How long the files must be unchanged before they are read.
const DEBOUNCE: Duration = Duration::from_millis(200);

/// How long a reload waits for the files to be closed and stable. A secret file may be rewritten all the time, and some
/// changes, such as `link(2)` and `truncate(2)`, look like writes but are never followed by a close.
const LONGEST_WAIT: Duration = Duration::from_secs(60);

/// How often the files are checked even without an event, because not every file system sends events.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// How long new plugins wait for their types' limits to reach the queue. If the database is down for longer, reloads
/// must still go on.
const LIMITS_TIMEOUT: Duration = Duration::from_secs(5);

/// A request to the daemon to put settings into effect.
pub(crate) struct Update {
    pub(crate) settings: Settings,
    pub(crate) reply: oneshot::Sender<Applied>,
}

/// The result of an [`Update`].
pub(crate) struct Applied {
    /// What has changed, such as `[worker]`.
    pub(crate) changes: Vec<String>,
    /// Why the HTTP API keeps its previous certificate, if it does.
    pub(crate) certificate_error: Option<String>,
    /// Completes once claims obey the new concurrency and rate limits.
    pub(crate) limits_written: BoxFuture<'static, ()>,
}

/// The parts of a daemon that a [`Reloader`] talks to.
pub(crate) struct Links {
    pub(crate) registry: Arc<Registry>,
    pub(crate) reloads: Reloads,
    /// Notified when the process is asked to reload.
    pub(crate) signal: Arc<Notify>,
    pub(crate) updates: mpsc::Sender<Update>,
}

/// The state that touches the file system, and is therefore used only on a blocking thread.
struct Disk {
    sources: Sources,
    exposure: Exposure,
    watch: Watch,
}

impl Disk {
    fn read(&self) -> Saved {
        self.sources.read(&self.exposure)
    }
}

/// A change to the files that hasn't been read yet.
struct Changing {
    began: Instant,
    /// The files as they were last seen.
    stamps: Stamps,
    /// Since when the files have been closed, and have matched `stamps`.
    stable_since: Instant,
}

/// Reloads a daemon's settings.
pub(crate) struct Reloader {
    links: Links,
    disk: Arc<Mutex<Disk>>,
    hints: Arc<Notify>,
    /// The files as they were when they were last read.
    read: Stamps,
    changing: Option<Changing>,
    started_with: Settings,
    /// The latest settings that were accepted.
    accepted: Settings,
    /// `accepted`, except for the types in `postponed`.
    in_effect: Settings,
    /// The types that keep their previous settings until their new plugin is loaded. The old plugin may need a grant
    /// that the new one doesn't.
    postponed: Vec<JobType>,
    held: Held,
    /// Why saved settings weren't accepted.
    rejections: Vec<SettingsProblem>,
    certificate_error: Option<String>,
    /// The number of the latest request through the queue that has been answered, and what it changed.
    answered: (u64, Vec<String>),
}

impl Reloader {
    pub(crate) fn new(startup: StartupSettings, links: Links) -> Self {
        let StartupSettings { settings, sources, exposure, stamps, rejected, reports } = startup;
        let hints = Arc::new(Notify::new());
        let disk = Disk { sources, exposure, watch: Watch::new(&hints) };
        let reloader = Self {
            links,
            disk: Arc::new(Mutex::new(disk)),
            hints,
            read: stamps,
            changing: None,
            started_with: settings.clone(),
            accepted: settings.clone(),
            in_effect: settings,
            postponed: Vec::new(),
            held: Held::Types(rejected),
            rejections: reports,
            certificate_error: None,
            answered: (0, Vec::new()),
        };
        reloader.publish();
        reloader
    }

    /// Runs until the task is cancelled.
    pub(crate) async fn run(mut self) {
        let mut requested = self.links.reloads.requested();
        // A request may have arrived before this task started.
        requested.mark_changed();
        let mut plugins = self.links.registry.changes();
        loop {
            // List the candidates before looking at the files. Whatever was saved before a candidate was ready is then
            // applied before the candidate is approved.
            let candidates = self.candidates();
            self.reload_if_saved().await;
            if self.changing.is_none() {
                self.apply_postponed().await;
                self.approve(candidates);
            }
            self.publish();

            let pause = if self.changing.is_some() { DEBOUNCE } else { CHECK_INTERVAL };
            tokio::select! {
                () = self.links.signal.notified() => {
                    self.reload_on_request().await;
                }
                Ok(()) = requested.changed() => {
                    let number = *requested.borrow_and_update();
                    self.answer(number).await;
                }
                Ok(()) = plugins.changed() => {}
                () = self.hints.notified(), if self.changing.is_none() => {}
                () = tokio::time::sleep(pause) => {}
            }
        }
    }

    async fn answer(&mut self, number: u64) {
        let changes = if number == 0 { Vec::new() } else { self.reload_on_request().await };
        self.answered = (number, changes);
    }

    /// Reloads the files as they are, and returns what has changed.
    async fn reload_on_request(&mut self) -> Vec<String> {
        let saved = self.on_disk(|disk| disk.read()).await;
        self.reload(saved, Trigger::Requested).await
    }

    /// Reloads the files if they have changed, and are closed and stable.
    async fn reload_if_saved(&mut self) {
        let known = self.changing.as_ref().map_or(&self.read, |changing| &changing.stamps).clone();
        let (stamps, is_being_written) = self.look_at(known).await;
        if stamps == self.read {
            self.changing = None;
            return;
        }

        let now = Instant::now();
        let changing =
            self.changing.get_or_insert_with(|| Changing { began: now, stamps: stamps.clone(), stable_since: now });
        if changing.stamps != stamps || is_being_written {
            changing.stamps = stamps.clone();
            changing.stable_since = now;
        }
        let began = changing.began;
        let is_overdue = now - began >= LONGEST_WAIT;
        if now - changing.stable_since < DEBOUNCE && !is_overdue {
            return;
        }

        // The stamps also differ if the settings name a new secret file, which must be found stable too.
        let saved = self.on_disk(|disk| disk.read()).await;
        let (after, _) = self.look_at(saved.stamps.clone()).await;
        if after == stamps || is_overdue {
            self.reload(saved, Trigger::Saved).await;
        } else {
            self.changing = Some(Changing { began, stamps: after, stable_since: Instant::now() });
        }
        if is_overdue {
            self.on_disk(|disk| disk.watch.forget_writes()).await;
        }
    }

    /// Watches the files in `known`. Returns their current stamps, and whether any of them is being written.
    async fn look_at(&self, known: Stamps) -> (Stamps, bool) {
        self.on_disk(move |disk| {
            disk.watch.renew(known.paths());
            (known.renewed(), disk.watch.is_being_written())
        })
        .await
    }

    /// Accepts or rejects `saved`, and returns what has changed.
    async fn reload(&mut self, saved: Saved, trigger: Trigger) -> Vec<String> {
        self.read = saved.stamps;
        self.changing = None;
        let served: BTreeSet<String> = self.links.registry.serving().into_iter().collect();
        let last_good = LastGood { settings: &self.accepted, served: &served };
        let plan = match saved.parsed {
            Ok(parsed) => Plan::new(parsed, last_good, trigger),
            Err(error) => Plan::reject(error.problems().to_vec()),
        };
        let plan = self.on_disk(|disk| admit_grants(plan, &mut disk.exposure)).await;
        log_rejections(&plan);
        self.held = plan.held;
        self.rejections = plan.reports;

        let Some(settings) = plan.accepted else { return Vec::new() };
        let is_wanted = trigger == Trigger::Requested || self.accepted.auto_reload;
        if !is_wanted {
            return Vec::new();
        }
        for report in plan::restarts(&self.started_with, &settings) {
            tracing::warn!("{}", report.message);
        }
        self.accepted = settings;
        self.links.registry.reconfigure(self.accepted.plugins.clone());

        // An operator's request takes effect at once, so that nothing can delay the revocation of a grant.
        let upgrading = match trigger {
            Trigger::Saved => self.links.registry.upgrading().await,
            Trigger::Requested => BTreeSet::new(),
        };
        let changes = self.apply_except(&upgrading).await;
        if trigger == Trigger::Requested && changes.is_empty() {
            tracing::info!("settings reloaded; nothing has changed");
        }
        let settings = self.accepted.clone();
        self.on_disk(move |_| preflight::log_warnings(&settings)).await;
        changes
    }

    /// Applies the settings of the postponed types whose new plugin has been loaded, or has failed to load.
    async fn apply_postponed(&mut self) {
        if self.postponed.is_empty() {
            return;
        }
        let upgrading = self.links.registry.upgrading().await;
        if self.postponed.iter().any(|job_type| !upgrading.contains(job_type.as_str())) {
            self.apply_except(&upgrading).await;
        }
    }

    /// Puts the accepted settings into effect, except those of the types in `upgrading`. Returns what has changed.
    async fn apply_except(&mut self, upgrading: &BTreeSet<String>) -> Vec<String> {
        let mut settings = self.accepted.clone();
        self.postponed.clear();
        for job_type in self.in_effect.changed_types(&self.accepted) {
            let name = job_type.as_str();
            let has_new_options = settings.worker.job_types.of(name) != self.in_effect.worker.job_types.of(name);
            if has_new_options && upgrading.contains(name) {
                isolation::copy_options(&mut settings, &self.in_effect, &job_type);
                self.postponed.push(job_type);
            }
        }

        let has_new_limits = has_new_limits(&self.in_effect, &settings);
        let (reply, response) = oneshot::channel();
        _ = self.links.updates.send(Update { settings: settings.clone(), reply }).await;
        // There is no response if the daemon is stopping.
        let Ok(applied) = response.await else { return Vec::new() };
        self.in_effect = settings;
        self.certificate_error = applied.certificate_error;
        if !applied.changes.is_empty() {
            tracing::info!("settings reloaded; changed: {}", applied.changes.join(", "));
        }
        if has_new_limits {
            _ = tokio::time::timeout(LIMITS_TIMEOUT, applied.limits_written).await;
        }
        applied.changes
    }

    /// Returns the types that have a plugin version waiting for approval, each with the version's digest.
    fn candidates(&self) -> Vec<(String, [u8; 32])> {
        let entries = self.links.registry.entries().into_iter();
        entries.filter_map(|(job_type, entry)| Some((job_type, entry.candidate?))).collect()
    }

    fn approve(&self, candidates: Vec<(String, [u8; 32])>) {
        if candidates.is_empty() {
            return;
        }
        let max_memory = self.started_with.max_memory();
        let mut approvals = Vec::new();
        for (job_type, candidate) in candidates {
            let options = self.accepted.worker.job_types.of(&job_type);
            let objection = if self.held.includes(&job_type) || options.is_out_of_service {
                Some("the type's saved settings aren't in effect, and `jobq status` shows why")
            } else if options.limits.memory > max_memory {
                Some("the type's `memory` only takes effect after a restart")
            } else {
                None
            };
            approvals.push((job_type, Approval { candidate, objection: objection.map(str::to_owned) }));
        }
        self.links.registry.approve(approvals);
    }

    fn publish(&self) {
        let mut problems = self.rejections.clone();
        problems.extend(self.certificate_error.clone().map(|message| plan::of_file(Remedy::Fix, message)));
        problems.extend(plan::restarts(&self.started_with, &self.accepted));
        for job_type in &self.postponed {
            let message = format!(
                "type `{job_type}` keeps its previous settings until its new plugin is loaded, or you run `jobq reload`"
            );
            problems.push(SettingsProblem { remedy: Remedy::Reload, job_type: Some(job_type.to_string()), message });
        }
        let (finished_reloads, changes) = self.answered.clone();
        self.links.reloads.publish(SettingsReport { finished_reloads, changes, problems });
    }

    /// Runs `work` on another thread, because an unresponsive file system may block forever.
    async fn on_disk<T: Send + 'static>(&self, work: impl FnOnce(&mut Disk) -> T + Send + 'static) -> T {
        let disk = self.disk.clone();
        match tokio::task::spawn_blocking(move || work(&mut disk.lock())).await {
            Ok(value) => value,
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            // The runtime is shutting down.
            Err(_) => std::future::pending().await,
        }
    }
}

/// Checks the grants of the accepted settings as a whole. Each type's saved grants have been checked already, but a
/// rejected type keeps its earlier ones.
fn admit_grants(plan: Plan, exposure: &mut Exposure) -> Plan {
    match plan.accepted.as_ref().map(|settings| exposure.admit(settings)) {
        Some(Err(error)) => Plan::reject(error.problems().to_vec()),
        Some(Ok(())) | None => plan,
    }
}

/// Returns whether `new` gives any type other queue-wide limits than `old` did.
fn has_new_limits(old: &Settings, new: &Settings) -> bool {
    new.worker.job_types.by_type.iter().any(|(name, options)| {
        let before = old.worker.job_types.of(name.as_str());
        before.is_out_of_service || before.queue_limits != options.queue_limits
    })
}

fn log_rejections(plan: &Plan) {
    for report in &plan.reports {
        tracing::error!("{}", report.message);
    }
    if !plan.problems.is_empty() {
        tracing::error!(
            "the settings have problems:\n{}",
            config::render(&plan.problems, RenderStyle::Plain).trim_end()
        );
    }
}
