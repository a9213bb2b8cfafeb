//! `jobq wait` and `enqueue --wait`: wait for jobs to finish, with a progress line on terminals.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use jobq_config::Settings;
use jobq_daemon::api::fleet::daemons;
use jobq_daemon::api::fleet::daemons::Service;
use jobq_daemon::api::format::cell::first_line;
use jobq_daemon::api::format::when;
use jobq_daemon::api::jobs::job;
use jobq_daemon::api::jobs::lookup::job_id;
use jobq_daemon::api::jobs::waits::Suspension;
use jobq_queue::{ChangeCursor, Id, Job, Status, Store, Timestamp};
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::args::parse;
use crate::context::Context;
use crate::exit::{Code, report_error};
use crate::print::output;
use crate::print::output::Format;
use crate::print::terminal::LiveLine;

/// How often to check the queue for changes if the store doesn't receive change notifications.
pub(super) const POLL: Duration = Duration::from_millis(20);

/// How often to check the queue for changes if the store does receive change notifications, in case one is missed.
pub(super) const MAX_POLL: Duration = Duration::from_secs(1);

const REDRAW_INTERVAL: Duration = Duration::from_millis(100);

/// How long to wait before noting that the plugin isn't ready, if there is no progress line.
const LONG_WAIT: Duration = Duration::from_secs(5);

/// The maximum length of a note about a failed attempt, in characters.
const MAX_NOTE: usize = 300;

/// The maximum number of unfinished jobs to list when the wait ends early.
const LISTED: usize = 10;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
With one id, prints the job's result. With several, prints the id and state of
each job as it finishes. With `-o json` or `-o ndjson`, prints the whole job, as
`jobq list` does.

Exit codes:
  0    every job completed
  3    a job was not found, or was deleted during the wait
  100  a job is dead
  101  a job was cancelled
  124  the wait timed out

Examples:
  jobq wait 0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10 --timeout 30s
  jobq enqueue --bulk many.ndjson | xargs jobq wait -o ndjson";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The jobs' ids, or unique prefixes of them
    #[arg(value_name = "ID", value_parser = Id::parse, required = true)]
    ids: Vec<Id>,
    /// Stop waiting after this long [default: no timeout]
    #[arg(long, value_name = "DURATION", value_parser = parse::duration)]
    timeout: Option<Duration>,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    let settings = context.queue_settings()?;
    let store = context.open_to_read(&settings)?;
    context.block_on(async {
        let mut ids = Vec::new();
        for typed in &args.ids {
            let id = job_id(&*store, typed).await?;
            if !ids.contains(&id) {
                ids.push(id);
            }
        }
        await_end(&*store, ids, args.timeout, &settings, context.format()).await
    })
}

/// Waits until all of the jobs have ended and prints each; the exit code says how they ended.
pub(crate) async fn await_end(
    store: &dyn Store,
    ids: Vec<Id>,
    limit: Option<Duration>,
    settings: &Settings,
    format: Format,
) -> anyhow::Result<Code> {
    let mut printer = Printer { format, is_single_job: ids.len() == 1, ended: Vec::new(), code: Code::Ok };
    let mut watch = Watch::start(limit, ids.len())?;
    let mut left = ids;
    let mut reason = None;
    loop {
        let mut unfinished = Vec::new();
        let mut ended = Vec::new();
        for id in left {
            match store.find(&id).await? {
                Some(job) if !job.status.is_terminal() => unfinished.push(job),
                found => ended.push((id, found)),
            }
        }
        watch.clear_line(&unfinished, &ended);
        for (id, job) in &ended {
            printer.ended(id, job.as_ref(), store.now())?;
            if printer.is_single_job && was_denied(store, id).await? {
                output::print_stderr(format!(
                    "note: the job was denied access, so work may be missing; `jobq logs {id}` shows what to grant"
                ));
            }
        }

        let Some(first) = unfinished.first() else { return printer.finish() };
        watch.note_failure(first, store.now());
        if first.status == Status::Pending {
            watch.wait = Suspension::read(store, &first.id).await?;
            let running = daemons::running(store).await?;
            watch.service = Service::of(&settings.resolve(&first.job_type), &running);
        }
        // A timeout or Ctrl-C takes effect only here, after one more read, so that a job that ended just in time isn't
        // reported as unfinished.
        if let Some(reason) = reason {
            printer.code = watch.give_up(reason, &unfinished, store.now());
            return printer.finish();
        }
        reason = watch.until_change(store, &unfinished).await?;
        left = unfinished.into_iter().map(|job| job.id).collect();
    }
}

/// Whether the sandbox denied something to the job's latest attempt.
async fn was_denied(store: &dyn Store, id: &Id) -> anyhow::Result<bool> {
    Ok(store.attempts(id).await?.last().is_some_and(|attempt| attempt.denied))
}

/// Prints jobs as they end.
struct Printer {
    format: Format,
    is_single_job: bool,
    /// With `-o json`, the ended jobs are collected here and printed as one document.
    ended: Vec<job::Job>,
    /// The most severe exit code so far.
    code: Code,
}

impl Printer {
    /// Reports that a job has ended. `job` is `None` if the job was deleted.
    fn ended(&mut self, id: &Id, job: Option<&Job>, now: Timestamp) -> anyhow::Result<()> {
        let (message, code) = match job {
            None => (Some(format!("job {id} was deleted during the wait")), Code::NotFound),
            Some(Job { status: Status::Dead, error, .. }) => {
                let reason = error.as_deref().unwrap_or("no reason given");
                (Some(format!("job {id} is dead: {reason}")), Code::Died)
            }
            Some(Job { status: Status::Cancelled, .. }) => (Some(format!("job {id} was cancelled")), Code::Cancelled),
            Some(_) => (None, Code::Ok),
        };
        if severity(code) > severity(self.code) {
            self.code = code;
        }
        if let Some(message) = message {
            report_error(&message, None);
        }

        let Some(job) = job else { return Ok(()) };
        match self.format {
            Format::Table if !self.is_single_job => output::print(&format!("{id} {}", job.status)),
            Format::Table if job.status == Status::Completed => output::print(job.result.as_deref().unwrap_or("")),
            Format::Table => Ok(()),
            Format::Ndjson => output::one(self.format, &job::Job::new(job, now), String::new),
            Format::Json => {
                self.ended.push(job::Job::new(job, now));
                Ok(())
            }
        }
    }

    fn finish(self) -> anyhow::Result<Code> {
        if self.format == Format::Json {
            if !self.is_single_job {
                output::many(self.format, &self.ended, String::new)?;
            } else if let Some(job) = self.ended.first() {
                output::one(self.format, job, String::new)?;
            }
        }
        Ok(self.code)
    }
}

/// Ranks the exit codes. If jobs end differently, the command exits with the most severe code.
const fn severity(code: Code) -> u8 {
    match code {
        Code::Ok => 0,
        Code::Cancelled => 1,
        Code::Died => 2,
        _ => 3,
    }
}

/// Why the wait ended before the jobs did.
#[derive(Clone, Copy, Debug)]
enum StopReason {
    TimedOut,
    Interrupted,
}

/// Waits for changes to the queue, and keeps the progress line up to date.
struct Watch {
    started: Instant,
    limit: Option<Duration>,
    /// The number of jobs that the command waits for, including those that have ended.
    count: usize,
    /// The progress line and a Ctrl-C listener, if stderr is a terminal. Ctrl-C is caught so that the line can be
    /// erased before the exit. Without a terminal, it just ends the process.
    terminal: Option<(LiveLine, Signal)>,
    /// Whether a running daemon serves the type of the first unfinished job. Only updated while that job is pending.
    service: Service,
    /// What the handler of the first unfinished job is waiting for.
    wait: Option<Suspension>,
    /// The last change of the queue that was seen.
    seen: ChangeCursor,
    /// The last value of `service` that was explained in a note.
    noted: Option<Service>,
    /// The fencing token of the last failed attempt that was reported in a note.
    noted_failure: Option<i64>,
}

impl Watch {
    fn start(limit: Option<Duration>, count: usize) -> anyhow::Result<Self> {
        let terminal = match LiveLine::on_stderr() {
            Some(line) => Some((line, signal(SignalKind::interrupt()).context("cannot listen for signals")?)),
            None => None,
        };
        Ok(Self {
            started: Instant::now(),
            limit,
            count,
            terminal,
            service: Service::Served,
            wait: None,
            seen: ChangeCursor::default(),
            noted: None,
            noted_failure: None,
        })
    }

    /// Waits for a write to the queue. Returns a reason if the wait timed out or was interrupted first.
    async fn until_change(&mut self, store: &dyn Store, unfinished: &[Job]) -> anyhow::Result<Option<StopReason>> {
        let mut drawn: Option<Instant> = None;
        loop {
            let left = self.limit.map(|limit| limit.saturating_sub(self.started.elapsed()));
            if left == Some(Duration::ZERO) {
                return Ok(Some(StopReason::TimedOut));
            }
            if drawn.is_none_or(|drawn| drawn.elapsed() >= REDRAW_INTERVAL) {
                self.draw(unfinished, store.now());
                self.note_plugin_state(unfinished);
                drawn = Some(Instant::now());
            }
            let pause = left.map_or(REDRAW_INTERVAL, |left| left.min(REDRAW_INTERVAL));
            tokio::select! {
                change = store.wait_for_change(self.seen, POLL, MAX_POLL) => {
                    self.seen = change?;
                    return Ok(None);
                }
                () = tokio::time::sleep(pause) => {}
                () = interrupt(&mut self.terminal) => return Ok(Some(StopReason::Interrupted)),
            }
        }
    }

    /// Reports the jobs that are still unfinished after a timeout or Ctrl-C, and returns the exit code.
    fn give_up(&mut self, reason: StopReason, unfinished: &[Job], now: Timestamp) -> Code {
        self.terminal = None;
        for (index, job) in unfinished.iter().take(LISTED).enumerate() {
            let id = &job.id;
            let status = job.status_name(now);
            let message = match reason {
                StopReason::TimedOut => format!("job {id} is still {status} after {:.1?}", self.started.elapsed()),
                StopReason::Interrupted => format!("interrupted; job {id} is {status}"),
            };
            if index == 0 {
                report_error(&message, Some(&self.hint(job, now)));
            } else {
                report_error(&message, None);
            }
        }
        let more = unfinished.len().saturating_sub(LISTED);
        if more > 0 {
            report_error(&format!("and {more} more jobs have not ended"), None);
        }
        match reason {
            StopReason::TimedOut => Code::TimedOut,
            StopReason::Interrupted => Code::Interrupted,
        }
    }

    /// Suggests what to do about the first unfinished job.
    fn hint(&self, first: &Job, now: Timestamp) -> String {
        let id = &first.id;
        let commands = format!("`jobq show {id}` shows its state, `jobq wait {id}` waits longer");
        if first.status == Status::Pending
            && let Some(obstacle) = self.obstacle(first, now)
        {
            return format!("{obstacle}; {commands}");
        }
        commands
    }

    /// Explains why the first unfinished job hasn't started. The answer is valid only while that job is pending,
    /// because `wait` and `service` aren't updated otherwise.
    fn obstacle(&self, first: &Job, now: Timestamp) -> Option<String> {
        match &self.wait {
            Some(wait) => Some(format!("it waits for {}", wait.describe(now))),
            None => self.service.advice(&first.job_type),
        }
    }

    fn draw(&mut self, unfinished: &[Job], now: Timestamp) {
        let Some(first) = unfinished.first() else { return };
        let waited = when::coarse(self.started.elapsed());
        let activity = activity(first, self.obstacle(first, now), now);
        if let Some((line, _)) = &mut self.terminal {
            let ended = self.count - unfinished.len();
            let count = if self.count > 1 { format!("{ended} of {} ended, ", self.count) } else { String::new() };
            line.draw(&format!("{count}{} {waited}: {activity}", first.job_type));
        }
    }

    /// Tells a caller without a terminal, once for each state, that a long wait is due to the plugin.
    fn note_plugin_state(&mut self, unfinished: &[Job]) {
        let is_noted = self.noted.as_ref() == Some(&self.service);
        if self.terminal.is_some() || is_noted || self.started.elapsed() < LONG_WAIT {
            return;
        }
        if let Some(first) = unfinished.first()
            && first.status == Status::Pending
            && matches!(self.service, Service::Compiling | Service::Broken | Service::Refused | Service::Held)
            && let Some(advice) = self.service.advice(&first.job_type)
        {
            output::print_stderr(format!("note: {advice}"));
            self.noted = Some(self.service.clone());
        }
    }

    /// Tells a caller without a terminal, once for each attempt, why its only job is waiting for a retry.
    fn note_failure(&mut self, job: &Job, now: Timestamp) {
        let is_new_failure = job.status == Status::Failed && self.noted_failure != Some(job.lease);
        if is_new_failure && self.count == 1 && self.terminal.is_none() {
            output::print_stderr(format!("note: {}", first_line(&activity(job, None, now), MAX_NOTE)));
            self.noted_failure = Some(job.lease);
        }
    }

    /// Erases the progress line, so that the jobs in `ended` can be printed. If `unfinished` is empty, the progress
    /// line is removed for good. Otherwise, the next call to `draw` brings it back.
    fn clear_line(&mut self, unfinished: &[Job], ended: &[(Id, Option<Job>)]) {
        if unfinished.is_empty() {
            self.terminal = None;
        } else if !ended.is_empty()
            && let Some((line, _)) = &mut self.terminal
        {
            line.clear();
        }
    }
}

/// Resolves on Ctrl-C, if there is a terminal.
async fn interrupt(terminal: &mut Option<(LiveLine, Signal)>) {
    match terminal {
        Some((_, ctrl_c)) => _ = ctrl_c.recv().await,
        None => std::future::pending().await,
    }
}

/// What the job is doing, in a few words.
fn activity(job: &Job, obstacle: Option<String>, now: Timestamp) -> String {
    let due = when::of_job(job, now);
    match (job.status, &job.progress) {
        (Status::Running, Some((percent, message))) => format!("running, {percent}% {message}"),
        (Status::Failed, _) => {
            format!("attempt {} failed, retrying {due}: {}", job.attempts, job.error.as_deref().unwrap_or(""))
        }
        (Status::Pending, _) => match obstacle {
            Some(advice) => format!("{}, and {advice}", job.status_name(now)),
            None => format!("pending, {due}"),
        },
        (status, _) => status.to_string(),
    }
}
