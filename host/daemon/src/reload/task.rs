//! The task that reloads the settings and approves new plugins.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use jobq_config::{AccessToken, Exposure, RenderStyle, Settings};
use jobq_queue::{JobType, Remedy, SettingsProblem, SettingsReport};
use jobq_sandbox::plugins::{Approval, Registry, State};
use jobq_worker::Reloads;
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc, oneshot};
use tokio_util::task::AbortOnDropHandle;

use super::files::{Files, Writing};
use super::isolation::LastGood;
use super::plan::{self, Held, Plan, Trigger};
use super::saved::Saved;
use super::settling::DEBOUNCE;
use super::startup::StartupSettings;
use super::switch;
use crate::api::fleet::reloads::real_file;
use crate::preflight;

/// How often the files are checked even without an event, because not every file system sends events.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// How long a requested reload waits for its schedules and limits to reach the queue. If the database is down for
/// longer, reloads must still go on.
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);

/// How long attempts wait for a settings file that is being saved, so that a job that is enqueued right after the save
/// gets the new settings.
const SAVE_PAUSE: Duration = Duration::from_secs(1);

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
    /// Completes once the new schedules and limits are in the queue.
    pub(crate) written: BoxFuture<'static, ()>,
}

/// The parts of a daemon that a [`Reloader`] talks to.
pub(crate) struct Links {
    pub(crate) registry: Arc<Registry>,
    pub(crate) reloads: Reloads,
    /// Notified when the process is asked to reload.
    pub(crate) signal: Arc<Notify>,
    pub(crate) updates: mpsc::Sender<Update>,
}

/// An operator's request to reload, until its settings and plugins are in effect or have failed.
struct Request {
    /// The number of the latest request through the queue. A signal has no number of its own.
    number: u64,
    changes: Vec<String>,
}

/// Reloads a daemon's settings.
pub(crate) struct Reloader {
    links: Links,
    files: Arc<Mutex<Files>>,
    hints: Arc<Notify>,
    started_with: Settings,
    /// The latest settings that were accepted.
    accepted: Settings,
    /// Whether `accepted` has yet to be compared with `in_effect`.
    is_newly_accepted: bool,
    /// `accepted`, except for the types in `postponed`. Their revoked grants are still here, in case they return.
    in_effect: Settings,
    /// The types that keep their previous settings until their new plugin serves.
    postponed: Vec<JobType>,
    /// Those of them whose new plugin may be about to serve.
    loading: Vec<JobType>,
    /// See [`LastGood::known_tokens`].
    known_tokens: BTreeMap<String, AccessToken>,
    held: Held,
    /// Why saved settings weren't accepted.
    rejections: Vec<SettingsProblem>,
    certificate_error: Option<String>,
    /// Set while the settings file is being saved. The task keeps attempts from starting, for at most [`SAVE_PAUSE`].
    save_pause: Option<AbortOnDropHandle<()>>,
    open_request: Option<Request>,
    finished_request: Option<Request>,
}

impl Reloader {
    pub(crate) fn new(startup: StartupSettings, links: Links) -> Self {
        let StartupSettings { settings, sources, exposure, stamps, rejected, reports } = startup;
        let hints = Arc::new(Notify::new());
        let reloader = Self {
            links,
            files: Arc::new(Mutex::new(Files::new(sources, exposure, stamps, &hints))),
            hints,
            started_with: settings.clone(),
            accepted: settings.clone(),
            is_newly_accepted: false,
            known_tokens: settings.server.tokens.clone(),
            in_effect: settings,
            postponed: Vec::new(),
            loading: Vec::new(),
            held: Held::Types(rejected),
            rejections: reports,
            certificate_error: None,
            save_pause: None,
            open_request: None,
            finished_request: None,
        };
        reloader.publish();
        reloader
    }

    /// Runs until the task is cancelled.
    pub(crate) async fn run(mut self) {
        let mut requested = self.links.reloads.requested();
        // A request may have arrived before this task started.
        if *requested.borrow() > 0 {
            requested.mark_changed();
        }
        let mut plugins = self.links.registry.changes();
        loop {
            // List the candidates before looking at the files. Whatever was saved before a candidate was ready is then
            // applied before the candidate is approved.
            let candidates = self.candidates();
            let poll = self.with_files(Files::poll).await;
            if let Some(saved) = poll.saved {
                self.accept(saved, Trigger::Saved).await;
            }
            let approvals = self.approvals(candidates, &poll.writing);
            let was_loading = self.is_loading();
            self.switch(approvals).await;
            self.pause_starts_during_save(&poll.writing);
            self.finish_request(was_loading);
            self.publish();

            let is_quiet = matches!(poll.writing, Writing::Nothing);
            let pause = if is_quiet { CHECK_INTERVAL } else { DEBOUNCE };
            tokio::select! {
                () = self.links.signal.notified() => {}
                Ok(()) = requested.changed() => {}
                Ok(()) = plugins.changed() => continue,
                () = self.hints.notified(), if is_quiet => continue,
                () = tokio::time::sleep(pause) => continue,
            }
            let number = *requested.borrow_and_update();
            self.begin_request(number).await;
        }
    }

    fn pause_starts_during_save(&mut self, writing: &Writing) {
        let is_saving = matches!(writing, Writing::Settings) && self.accepted.auto_reload;
        if !is_saving {
            self.save_pause = None;
        } else if self.save_pause.is_none() {
            // The pause has its own task, so that it ends even if the file system blocks this one.
            let reloads = self.links.reloads.clone();
            self.save_pause = Some(AbortOnDropHandle::new(tokio::spawn(async move {
                let _no_starts = reloads.hold_starts().await;
                tokio::time::sleep(SAVE_PAUSE).await;
            })));
        }
    }

    async fn begin_request(&mut self, number: u64) {
        let request = self.open_request.get_or_insert_with(|| Request { number, changes: Vec::new() });
        request.number = number;
        let saved = self.with_files(Files::read_now).await;
        self.accept(saved, Trigger::Requested).await;
        // This scans the directory, so that every file that was saved before the request counts as loading.
        self.links.registry.upgrades().await;
    }

    /// Returns whether the file of a type that this daemon serves is loading.
    fn is_loading(&self) -> bool {
        let is_served = |job_type: &str| self.accepted.worker.types.includes(job_type);
        self.links
            .registry
            .entries()
            .iter()
            .any(|(job_type, entry)| entry.state == State::Compiling && is_served(job_type))
    }

    /// Finishes the open request, unless a file is loading. If one `was_loading` before the last switch, that switch may
    /// have postponed settings that can now take effect. The registry has announced the change, so another one follows.
    fn finish_request(&mut self, was_loading: bool) {
        if !was_loading
            && !self.is_loading()
            && let Some(request) = self.open_request.take()
        {
            if request.changes.is_empty() && self.rejections.iter().all(|problem| problem.remedy != Remedy::Fix) {
                tracing::info!("settings reloaded; nothing has changed");
            }
            self.finished_request = Some(request);
        }
    }

    /// Accepts or rejects `saved`. Of what is accepted, only the plugin files take effect here.
    async fn accept(&mut self, saved: Saved, trigger: Trigger) {
        let served: BTreeSet<String> = self.links.registry.serving().into_iter().collect();
        let last_good = LastGood { settings: &self.accepted, served: &served, known_tokens: &self.known_tokens };
        let plan = match saved.parsed {
            Ok(parsed) => Plan::new(parsed, last_good, trigger),
            Err(error) => Plan::reject(error.problems().to_vec()),
        };
        let plan = self.with_files(|files| admit_grants(plan, &mut files.exposure)).await;
        log_rejections(&plan);
        if plan.reports.is_empty() && !self.rejections.is_empty() {
            tracing::info!("the saved settings no longer have problems");
        }
        self.held = plan.held;
        self.rejections = plan.reports;

        let Some(settings) = plan.accepted else { return };
        match trigger {
            Trigger::Saved if !self.accepted.auto_reload => return,
            Trigger::Saved => self.known_tokens.extend(settings.server.tokens.clone()),
            Trigger::Requested => self.known_tokens = settings.server.tokens.clone(),
        }
        for report in plan::restarts(&self.started_with, &settings) {
            tracing::warn!("{}", report.message);
        }
        self.links.registry.reconfigure(settings.plugins.clone());
        self.accepted = settings.clone();
        self.is_newly_accepted = true;
        self.with_files(move |_| preflight::log_warnings(&settings)).await;
    }

    /// Puts the accepted settings into effect as far as the plugins allow, and passes on `approvals`.
    async fn switch(&mut self, mut approvals: Vec<(String, Approval)>) {
        if !self.is_newly_accepted && self.postponed.is_empty() {
            return self.links.registry.approve(approvals).await;
        }

        let mut upgrades = self.links.registry.upgrades().await;
        // The new settings may have made the registry load a candidate again, such as a script for its new variables.
        // An approval can't put that candidate into service yet, so its type's settings have to wait too.
        let candidates = BTreeMap::from_iter(self.candidates());
        approvals.retain(|(job_type, approval)| candidates.get(job_type) == Some(&approval.candidate));
        let mut is_replacing_plugin = false;
        for (job_type, _) in approvals.iter().filter(|(_, approval)| approval.objection.is_none()) {
            is_replacing_plugin |= upgrades.remove(job_type);
        }
        let postponed = switch::postponed(&self.in_effect, &self.accepted, &upgrades);
        let entries = self.links.registry.entries();
        let is_loading =
            |job_type: &&JobType| entries.get(job_type.as_str()).is_some_and(|it| it.state == State::Compiling);
        let loading: Vec<JobType> = postponed.iter().filter(is_loading).cloned().collect();
        let has_news = self.is_newly_accepted || postponed != self.postponed || loading != self.loading;
        self.loading = loading;
        self.is_newly_accepted = false;
        self.postponed = postponed;

        // No attempt may start with the old plugin and the new settings.
        let reloads = self.links.reloads.clone();
        let mut _no_starts = None;
        if has_news && is_replacing_plugin {
            self.save_pause = None;
            _no_starts = Some(reloads.hold_starts().await);
        }
        if has_news {
            self.apply().await;
        }
        self.links.registry.approve(approvals).await;
    }

    /// Puts the accepted settings into effect, except those of the postponed types.
    async fn apply(&mut self) {
        let mut settings = self.accepted.clone();
        for job_type in &self.postponed {
            settings.worker.job_types.copy_table(job_type, &self.in_effect.worker.job_types);
        }

        let mut granted = settings.clone();
        for job_type in &self.postponed {
            let old = settings.resolve(job_type.as_str()).options;
            let new = self.accepted.resolve(job_type.as_str()).options;
            if let Some(options) = switch::without_revoked(old, new, self.loading.contains(job_type)) {
                granted.worker.job_types.set_table(job_type.clone(), options);
            }
        }
        let (reply, response) = oneshot::channel();
        _ = self.links.updates.send(Update { settings: granted, reply }).await;
        // There is no response if the daemon is stopping.
        let Ok(applied) = response.await else { return };
        self.in_effect = settings;
        self.certificate_error = applied.certificate_error;
        if !applied.changes.is_empty() {
            tracing::info!("settings reloaded; changed: {}", applied.changes.join(", "));
        }
        if let Some(request) = &mut self.open_request {
            request.changes.extend(applied.changes);
            _ = tokio::time::timeout(WRITE_TIMEOUT, applied.written).await;
        }
    }

    /// Returns the types that have a plugin version waiting for approval, each with the version's digest.
    fn candidates(&self) -> Vec<(String, [u8; 32])> {
        let entries = self.links.registry.entries().into_iter();
        entries.filter_map(|(job_type, entry)| Some((job_type, entry.candidate?))).collect()
    }

    /// Answers the `candidates`, except those whose settings are still being written.
    fn approvals(&self, mut candidates: Vec<(String, [u8; 32])>, writing: &Writing) -> Vec<(String, Approval)> {
        match writing {
            Writing::Nothing => {}
            Writing::Briefly | Writing::Settings => candidates.clear(),
            Writing::Secrets(files) => {
                let secrets = self.accepted.secrets.iter();
                let busy = secrets.filter(|secret| secret.file().is_some_and(|file| files.contains(file)));
                let busy: BTreeSet<&str> = busy.map(|secret| secret.job_type().as_str()).collect();
                candidates.retain(|(job_type, _)| !busy.contains(job_type.as_str()));
            }
        }

        let max_memory = self.started_with.max_memory();
        let mut approvals = Vec::new();
        for (job_type, candidate) in candidates {
            let options = self.accepted.resolve(&job_type).options;
            let objection = if self.held.includes(&job_type) || options.is_out_of_service {
                Some("the type's saved settings aren't in effect, and `jobq status` shows why")
            } else if options.limits.memory > max_memory {
                Some("the type's `memory` only takes effect after a restart")
            } else {
                None
            };
            approvals.push((job_type, Approval { candidate, objection: objection.map(str::to_owned) }));
        }
        approvals
    }

    fn publish(&self) {
        let mut problems = self.rejections.clone();
        problems.extend(self.certificate_error.clone().map(|message| plan::of_file(Remedy::Fix, message)));
        problems.extend(plan::restarts(&self.started_with, &self.accepted));
        for job_type in &self.postponed {
            let message = format!(
                "type `{job_type}` keeps its previous settings until its new plugin serves; removed grants no longer apply"
            );
            problems.push(SettingsProblem { remedy: Remedy::Fix, job_type: Some(job_type.to_string()), message });
        }
        let finished = self.finished_request.as_ref();
        let finished_reloads = finished.map_or(0, |request| request.number);
        let changes = finished.map(|request| request.changes.clone()).unwrap_or_default();
        let file = real_file(&self.accepted);
        self.links.reloads.publish(SettingsReport {
            finished_reloads,
            file,
            changes,
            problems,
            ..SettingsReport::default()
        });
    }

    /// Runs `work` on another thread, because an unresponsive file system may block forever.
    async fn with_files<T: Send + 'static>(&self, work: impl FnOnce(&mut Files) -> T + Send + 'static) -> T {
        let files = self.files.clone();
        match tokio::task::spawn_blocking(move || work(&mut files.lock())).await {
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

fn log_rejections(plan: &Plan) {
    for report in &plan.reports {
        tracing::error!("{}", report.message);
    }
    if !plan.problems.is_empty() {
        tracing::error!(
            "the settings have problems:\n{}",
            jobq_config::render(&plan.problems, RenderStyle::Plain).trim_end()
        );
    }
}
