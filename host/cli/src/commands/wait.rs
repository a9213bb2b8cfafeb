//! `jobq wait` and `enqueue --wait`: wait for jobs to finish, with a progress line on terminals.

use std::collections::{HashSet, VecDeque};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use jobq_daemon::api::format::cell::first_line;
use jobq_daemon::api::format::when;
use jobq_daemon::api::jobs::job::{Job, JobDetails, JobSummary, Progress};
use jobq_daemon::api::jobs::lookup::no_such_job;
use jobq_daemon::api::jobs::watch::{MAX_WATCHED, Unfinished, Watch, Watched, WatchedJob};
use jobq_queue::{Id, Status, Timestamp};
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::args::parse;
use crate::client::{Call, Client, job_path};
use crate::context::{Access, Context};
use crate::exit::{Code, Failure, report_error};
use crate::print::output::{self, Format};
use crate::print::terminal::LiveLine;

/// How long a request waits for a job to finish, before the progress of the others is shown again.
const REFRESH_INTERVAL: Duration = Duration::from_millis(500);

/// How long the last request may take after `--timeout` has ended, if the daemon has stopped responding.
const OVERTIME: Duration = Duration::from_secs(5);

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

/// What a wait does if no running daemon can load the handler of its first job.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnLoadError {
    KeepWaiting,
    Fail,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    context.call(Access::Read, async |client| {
        let typed: Vec<String> = args.ids.iter().map(Id::to_string).collect();
        let mut ids = Vec::new();
        let mut seen = HashSet::new();
        for batch in typed.chunks(MAX_WATCHED) {
            for job in watch(client, batch, None).await?.jobs {
                if job.state.is_none() {
                    return Err(no_such_job(&Id::stored(&job.id)).into());
                }
                if seen.insert(job.id.clone()) {
                    ids.push(job.id);
                }
            }
        }
        await_end(client, ids, args.timeout, OnLoadError::KeepWaiting, context.format()).await
    })
}

/// Returns the state of up to [`MAX_WATCHED`] jobs, after waiting up to `wait` for one of them to finish.
pub(crate) async fn watch(client: &Client, ids: &[String], wait: Option<Duration>) -> anyhow::Result<Watched> {
    let request = Watch { ids: ids.to_vec(), wait: wait.map(|wait| format!("{}ms", wait.as_millis())) };
    client.send(Call::post("/v1/jobs/wait").harmless().json(&request)?).await
}

/// Waits until all of the jobs have ended and prints each; the exit code says how they ended.
pub(crate) async fn await_end(
    client: &Client,
    ids: Vec<String>,
    limit: Option<Duration>,
    on_load_error: OnLoadError,
    format: Format,
) -> anyhow::Result<Code> {
    let mut printer = Printer { format, is_single_job: ids.len() == 1, ended: Vec::new(), code: Code::Ok };
    let mut progress = ProgressLine::start(ids.len())?;
    let mut round = Round::read(client, ids, None).await?;
    let mut is_last_round = false;
    loop {
        progress.clear(&round);
        for job in std::mem::take(&mut round.ended) {
            let id = job.id.clone();
            printer.ended(job)?;
            if printer.is_single_job && was_denied(client, &id).await {
                output::print_stderr(format!(
                    "note: the job was denied access, so work may be missing; `jobq logs {id}` shows what to grant"
                ));
            }
        }
        let Some(first) = &round.first else { return printer.finish() };
        if on_load_error == OnLoadError::Fail
            && let Some(error) = &first.load_error
        {
            let hint = format!("the job stays in the queue, and runs once that is fixed: `jobq wait {}`", first.job.id);
            return Err(Failure::new(Code::Problems, error).hint(hint).into());
        }
        progress.show(first, round.unfinished.len(), client.now());

        // A timeout takes effect only after a read that began later, so that a job that ended just in time isn't
        // reported as unfinished.
        let left = limit.map_or(REFRESH_INTERVAL, |limit| limit.saturating_sub(progress.started.elapsed()));
        let ids = round.unfinished.iter().map(|job| job.id.clone()).collect();
        let reason = tokio::select! {
            biased;
            () = std::future::ready(()), if is_last_round => StopReason::TimedOut,
            () = interrupt(&mut progress.terminal) => StopReason::Interrupted,
            () = tokio::time::sleep(OVERTIME), if left.is_zero() => StopReason::TimedOut,
            () = tokio::time::sleep(left), if limit.is_some() && !left.is_zero() => continue,
            next = Round::read(client, ids, Some(left.min(REFRESH_INTERVAL))) => {
                round = next?;
                is_last_round = left.is_zero();
                continue;
            }
        };
        printer.code = progress.give_up(reason, first, &round.unfinished);
        return printer.finish();
    }
}

/// One look at all the jobs that are still awaited.
#[derive(Default)]
struct Round {
    /// The jobs that have finished or been deleted.
    ended: Vec<WatchedJob>,
    unfinished: Vec<WatchedJob>,
    /// More about the first unfinished job.
    first: Option<Unfinished>,
}

impl Round {
    /// Only the first request waits, for up to `wait`.
    async fn read(client: &Client, ids: Vec<String>, mut wait: Option<Duration>) -> anyhow::Result<Self> {
        let mut round = Self::default();
        let mut unread = VecDeque::from(ids);
        while !unread.is_empty() {
            let batch: Vec<String> = unread.drain(..unread.len().min(MAX_WATCHED)).collect();
            let Watched { jobs, unfinished } = watch(client, &batch, wait.take()).await?;
            round.first = round.first.or(unfinished);
            for job in jobs {
                if job.state.is_none() || job.job.is_some() {
                    round.ended.push(job);
                } else if job.finished {
                    unread.push_back(job.id);
                } else {
                    round.unfinished.push(job);
                }
            }
        }
        Ok(round)
    }
}

/// Whether the sandbox denied something to the job's latest attempt. The job may have been deleted since.
async fn was_denied(client: &Client, id: &str) -> bool {
    let details = client.send::<JobDetails>(Call::get(job_path(id))).await;
    details.is_ok_and(|details| details.attempts_log.last().is_some_and(|attempt| attempt.denied))
}

/// Prints jobs as they end.
struct Printer {
    format: Format,
    is_single_job: bool,
    /// With `-o json`, the ended jobs are collected here and printed as one document.
    ended: Vec<Job>,
    /// The most severe exit code so far.
    code: Code,
}

impl Printer {
    /// Reports that a job has finished or been deleted.
    fn ended(&mut self, WatchedJob { id, job, .. }: WatchedJob) -> anyhow::Result<()> {
        let has_result = job.as_ref().is_some_and(|job| job.result.is_some());
        let (message, code) = match job.as_ref().map(|job| &job.summary) {
            None => (Some(format!("job {id} was deleted during the wait")), Code::NotFound),
            Some(job) if job.status.0 == Status::Dead => {
                let reason = job.error.as_deref().unwrap_or("no reason given");
                (Some(format!("job {id} is dead: {reason}")), Code::Died)
            }
            Some(job) if job.status.0 == Status::Cancelled => {
                (Some(format!("job {id} was cancelled")), Code::Cancelled)
            }
            Some(JobSummary { error: Some(reason), .. }) if self.is_single_job && !has_result => {
                (Some(format!("job {id} has completed, but {reason}")), Code::Problems)
            }
            Some(_) => (None, Code::Ok),
        };
        if severity(code) > severity(self.code) {
            self.code = code;
        }
        if let Some(message) = message {
            report_error(&message, None);
        }

        let Some(job) = job else { return Ok(()) };
        let status = job.summary.status.0;
        match self.format {
            Format::Table if !self.is_single_job => output::print(&format!("{id} {status}")),
            Format::Table if code == Code::Ok => output::print(job.result.as_deref().unwrap_or("")),
            Format::Table => Ok(()),
            Format::Ndjson => output::one(self.format, &job, String::new),
            Format::Json => {
                self.ended.push(job);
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

/// Tells the user what the wait is for: with a line that is redrawn on a terminal, and otherwise with a few notes.
struct ProgressLine {
    started: Instant,
    /// The number of jobs that the command waits for, including those that have ended.
    count: usize,
    /// The line and a Ctrl-C listener, if stderr is a terminal. Ctrl-C is caught so that the line can be erased before
    /// the exit. Without a terminal, it just ends the process.
    terminal: Option<(LiveLine, Signal)>,
    /// The last problem with the handler that was reported in a note.
    noted_problem: Option<String>,
    /// The fencing token of the last failed attempt that was reported in a note.
    noted_failure: Option<i64>,
}

impl ProgressLine {
    fn start(count: usize) -> anyhow::Result<Self> {
        let terminal = match LiveLine::on_stderr() {
            Some(line) => Some((line, signal(SignalKind::interrupt()).context("cannot listen for signals")?)),
            None => None,
        };
        Ok(Self { started: Instant::now(), count, terminal, noted_problem: None, noted_failure: None })
    }

    /// Describes the `first` of the `unfinished` jobs.
    fn show(&mut self, first: &Unfinished, unfinished: usize, now: Timestamp) {
        let job = &first.job;
        if let Some((line, _)) = &mut self.terminal {
            let waited = when::coarse(self.started.elapsed());
            let ended = self.count - unfinished;
            let count = if self.count > 1 { format!("{ended} of {} ended, ", self.count) } else { String::new() };
            return line.draw(&format!("{count}{} {waited}: {}", job.r#type, activity(first, now)));
        }

        if job.status.0 == Status::Failed && self.count == 1 && self.noted_failure != Some(job.lease) {
            output::print_stderr(format!("note: {}", first_line(&activity(first, now), MAX_NOTE)));
            self.noted_failure = Some(job.lease);
        }
        if first.is_due_to_handler
            && self.started.elapsed() >= LONG_WAIT
            && first.unserved != self.noted_problem
            && let Some(problem) = &first.unserved
        {
            output::print_stderr(format!("note: {problem}"));
            self.noted_problem = Some(problem.clone());
        }
    }

    /// Erases the line, so that the jobs that have ended can be printed. If none is unfinished, it is removed for good.
    fn clear(&mut self, round: &Round) {
        if round.unfinished.is_empty() {
            self.terminal = None;
        } else if !round.ended.is_empty()
            && let Some((line, _)) = &mut self.terminal
        {
            line.clear();
        }
    }

    /// Reports the jobs that are still unfinished after a timeout or Ctrl-C, and returns the exit code.
    fn give_up(&mut self, reason: StopReason, first: &Unfinished, unfinished: &[WatchedJob]) -> Code {
        self.terminal = None;
        let mut hint = Some(hint(first));
        for WatchedJob { id, state, .. } in unfinished.iter().take(LISTED) {
            let state = state.as_deref().unwrap_or_default();
            let message = match reason {
                StopReason::TimedOut => format!("job {id} is still {state} after {:.1?}", self.started.elapsed()),
                StopReason::Interrupted => format!("interrupted; job {id} is {state}"),
            };
            report_error(&message, hint.take().as_deref());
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
}

/// Resolves on Ctrl-C, if there is a terminal.
async fn interrupt(terminal: &mut Option<(LiveLine, Signal)>) {
    match terminal {
        Some((_, ctrl_c)) => _ = ctrl_c.recv().await,
        None => std::future::pending().await,
    }
}

/// Suggests what to do about an unfinished job.
fn hint(unfinished: &Unfinished) -> String {
    let id = &unfinished.job.id;
    let commands = format!("`jobq show {id}` shows its state, `jobq wait {id}` waits longer");
    match obstacle(unfinished) {
        Some(obstacle) => format!("{obstacle}; {commands}"),
        None => commands,
    }
}

/// Explains why a pending job hasn't started.
fn obstacle(unfinished: &Unfinished) -> Option<String> {
    unfinished.waits_for.as_ref().map(|waits| format!("it waits for {waits}")).or_else(|| unfinished.unserved.clone())
}

/// What the job is doing, in a few words.
fn activity(unfinished: &Unfinished, now: Timestamp) -> String {
    let job = &unfinished.job;
    let due = job.when(now);
    match (job.status.0, &job.progress) {
        (Status::Running, Some(Progress { percent, message })) => format!("running, {percent}% {message}"),
        (Status::Failed, _) => {
            format!("attempt {} failed, retrying {due}: {}", job.attempts, job.error.as_deref().unwrap_or(""))
        }
        (Status::Pending, _) => match obstacle(unfinished) {
            Some(obstacle) => format!("{}, and {obstacle}", job.status_name()),
            None => format!("pending, {due}"),
        },
        (status, _) => status.to_string(),
    }
}
