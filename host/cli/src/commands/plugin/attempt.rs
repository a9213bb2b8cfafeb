//! Runs one attempt without a queue, with the same sandbox, limits and grants as in the daemon.

use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use anyhow::Context as _;
use bytesize::ByteSize;
use jobq_queue::{AttemptFailure, Due, JobType, NewJob, Next, Outcome, Timestamp, Tries, snooze_delay};
use jobq_sandbox::plugins::Version;
use jobq_sandbox::{
    AttemptHandle, AttemptReport, Call, Grants, GuestOutcome, Limits, Line, Reuse, Sandbox, Services, Source, Wait,
    WaitFor,
};
use jobq_worker::{AttemptEnd, JobTypeOptions, JobTypes, decide};
use serde::Serialize;
use tokio::signal::unix::{SignalKind, signal};

use super::follow_ups::{Collector, Fate};
use super::local_job::LocalJob;
use super::outcomes::Outcomes;
use crate::exit::{Code, Failure};
use crate::print::output::{cell, print_stderr};
use crate::print::render;

/// How often the output of a running guest is collected.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Payloads, keys and the names of waits are cut to this many characters when they are printed.
const SHOWN: usize = 200;

/// The plugin and the settings that are shared by every attempt of one `jobq plugin run`.
pub(super) struct Setup<'a> {
    pub(super) sandbox: &'a Sandbox,
    pub(super) version: &'a Version,
    pub(super) job_type: &'a JobType,
    pub(super) job_types: Arc<JobTypes>,
    pub(super) limits: Limits,
    pub(super) grants: Grants,
    pub(super) skips_sleeps: bool,
    pub(super) outcomes: Outcomes,
    /// Where to write a profile of the attempt.
    pub(super) profile: Option<&'a Path>,
    /// Overrides the type's maximum number of attempts.
    pub(super) max_attempts: Option<u32>,
}

/// The JSON report of one attempt. It uses the same field names as `jobq show`.
#[derive(Debug, Serialize)]
pub(super) struct Attempt {
    r#type: String,
    attempt: u32,
    max_attempts: u32,
    #[serde(serialize_with = "as_word")]
    pub(super) outcome: Outcome,
    /// Whether the handler reported a fatal error.
    pub(super) fatal: bool,
    /// The delay before the next attempt, if the handler asked for one.
    pub(super) after_ms: Option<u64>,
    pub(super) result: Option<String>,
    pub(super) error: Option<String>,
    duration_ms: u64,
    #[serde(skip)]
    duration: Duration,
    computed_ms: u64,
    waited_ms: u64,
    #[serde(skip)]
    computed: Duration,
    fuel: Option<u64>,
    peak_memory_bytes: u64,
    warm: bool,
    digest: String,
    progress: Option<Progress>,
    log: Vec<LogLine>,
    follow_ups: Vec<RequestedJob>,
    #[serde(skip)]
    end: AttemptEnd,
    #[serde(skip)]
    limits: Limits,
    /// The wait that suspended the job, if there was one.
    #[serde(skip)]
    suspended_by: Option<Wait>,
}

#[derive(Debug, Serialize)]
struct Progress {
    percent: u8,
    message: String,
}

/// A line that the guest wrote.
#[derive(Debug, Serialize)]
struct LogLine {
    time: String,
    source: &'static str,
    level: Option<&'static str>,
    message: String,
}

/// A follow-up job that the guest enqueued. It is only reported, because there is no queue.
#[derive(Debug, Serialize)]
struct RequestedJob {
    r#type: String,
    payload: String,
    priority: i16,
    delay_ms: u64,
    max_attempts: Option<u32>,
    key: Option<String>,
    #[serde(skip)]
    fate: Fate,
}

impl Setup<'_> {
    fn max_attempts(&self) -> u32 {
        self.max_attempts.unwrap_or(self.type_options().policy.max_attempts)
    }

    fn type_options(&self) -> &JobTypeOptions {
        self.job_types.resolve(self.job_type.as_str()).options
    }

    /// Runs one attempt, and those that continue it; Ctrl-C stops them. `on_line` is called for each line while the guest runs.
    ///
    /// # Errors
    /// Fails if the host lacks the resources to run the guest.
    pub(super) async fn attempt(&self, job: LocalJob, on_line: impl Fn(&Line)) -> anyhow::Result<Attempt> {
        let number = job.attempt;
        let max_attempts = self.max_attempts().max(number);
        let call = Call {
            id: job.id.clone(),
            job_type: self.job_type.to_string(),
            payload: job.payload.clone(),
            attempt: number,
            max_attempts,
            has_started: number > 1,
            enqueued_at: job.enqueued_at,
            scheduled_at: job.scheduled_at,
            trace_parent: None,
            command: Arc::clone(&self.type_options().command),
            reuse: self.type_options().reuse.then(Reuse::default),
        };

        let (handle, profile) = self.handle()?;
        let job_type = self.job_type.clone();
        let job_types = Arc::clone(&self.job_types);
        let outcomes = self.outcomes.with(&job.outcomes);
        let collector = Collector::new(
            job_type,
            job_types,
            job,
            Arc::clone(&handle),
            self.skips_sleeps,
            outcomes,
            self.max_attempts,
        );
        let collector = Arc::new(collector);
        let run = self.run_and_continue(call, &handle, &collector);

        let mut ctrl_c = signal(SignalKind::interrupt()).context("cannot listen for signals")?;
        let mut polls = tokio::time::interval(POLL_INTERVAL);
        let mut lines = Vec::new();
        let mut progress = None;
        let mut collect = || {
            for line in handle.take_lines() {
                on_line(&line);
                lines.push(line);
            }
            if let Some(latest) = handle.take_progress() {
                progress = Some(latest);
            }
        };
        tokio::pin!(run);
        let mut report = loop {
            tokio::select! {
                report = &mut run => break report,
                _ = polls.tick() => collect(),
                _ = ctrl_c.recv() => handle.stop(),
            }
        };
        collect();
        if let Some((profiler, mut file)) = handle.profiler().zip(profile) {
            profiler.finish(&mut file).and_then(|()| file.flush()).context("cannot write the profile")?;
        }
        report.outcome.offer_worker_to_author(self.job_type.as_str());

        if let GuestOutcome::HostShortage(reason) = report.outcome {
            return Err(Failure::new(Code::TryLater, reason).into());
        }
        let follow_ups = collector.take().into_iter().map(RequestedJob::from).collect();
        let log = lines.into_iter().map(LogLine::from).collect();
        let attempt = self.finished(number, max_attempts, report, log, progress, follow_ups);
        Ok(match collector.crashed() {
            Some(crash) => self.lost(attempt, crash.message()),
            None => Attempt { suspended_by: collector.suspended_by(), ..attempt },
        })
    }

    /// Returns the handle for an attempt, and the file for its profile if one is wanted. The file is created now, so
    /// that a wrong path is reported before the attempt runs.
    fn handle(&self) -> anyhow::Result<(Arc<AttemptHandle>, Option<BufWriter<File>>)> {
        let Some(path) = self.profile else { return Ok((Arc::default(), None)) };
        let Some(profiler) = self.version.plugin().profiler(self.job_type.as_str()) else {
            let failure = Failure::usage("a script cannot be profiled, because its profile would show only its engine");
            return Err(failure.hint("call the script's handler under the profiler of Node or Python instead").into());
        };
        let file = File::create(path).with_context(|| format!("cannot write `{}`", path.display()))?;
        Ok((Arc::new(AttemptHandle::with_profiler(profiler)), Some(BufWriter::new(file))))
    }

    /// Runs the handler until it ends in any other way than by continuing. Returns the report of the last run.
    async fn run_and_continue(
        &self,
        mut call: Call,
        handle: &Arc<AttemptHandle>,
        collector: &Arc<Collector>,
    ) -> AttemptReport {
        let plugin = self.version.plugin();
        loop {
            let services = Services { follow_ups: collector.clone(), steps: collector.clone() };
            let report =
                self.sandbox.run(plugin, call.clone(), &self.limits, &self.grants, handle.clone(), services).await;
            let GuestOutcome::Continued(reason) = report.outcome else { return report };
            let message = reason.note();
            handle.push(Line { time: SystemTime::now(), source: Source::Log, level: Some("info"), message });
            collector.continue_job();
            call.has_started = true;
        }
    }

    /// Marks an attempt as lost, as if its process had been killed.
    fn lost(&self, attempt: Attempt, error: String) -> Attempt {
        let outcome = Outcome::Lost;
        let tries = tries(attempt.attempt, attempt.max_attempts, attempt.warm);
        let next = self.type_options().policy.after_failure(outcome, tries, None, 0.5);
        let end = AttemptEnd::Fail(AttemptFailure { outcome, error: error.clone(), next });
        Attempt { outcome, error: Some(error), end, ..attempt }
    }

    fn finished(
        &self,
        attempt: u32,
        max_attempts: u32,
        report: AttemptReport,
        log: Vec<LogLine>,
        progress: Option<(u8, String)>,
        follow_ups: Vec<RequestedJob>,
    ) -> Attempt {
        let AttemptReport { outcome, duration, computed, fuel, peak_memory, warm, may_have_acted: _ } = report;
        let computed = computed.unwrap_or_default();
        let was_stopped = outcome == GuestOutcome::Stopped;
        let fatal = outcome.is_fatal();
        let delay = outcome.requested_delay();
        let end = decide(outcome, tries(attempt, max_attempts, warm), self.type_options(), 0.5);
        Attempt {
            r#type: self.job_type.to_string(),
            attempt,
            max_attempts,
            // A guest that Ctrl-C has stopped is reported as if `jobq cancel` had stopped it.
            outcome: if was_stopped { Outcome::Cancelled } else { end.outcome() },
            fatal,
            after_ms: delay.map(millis),
            result: end.result().map(str::to_owned),
            error: end.error().map(str::to_owned),
            duration_ms: millis(duration),
            duration,
            computed_ms: millis(computed),
            waited_ms: millis(duration).saturating_sub(millis(computed)),
            computed,
            fuel,
            peak_memory_bytes: peak_memory,
            warm,
            digest: hex::encode(self.version.digest()),
            progress: progress.map(|(percent, message)| Progress { percent, message }),
            log,
            follow_ups,
            end,
            limits: self.limits.clone(),
            suspended_by: None,
        }
    }
}

/// Says what the job would wait for, and which flag supplies it. `delay` is the time until it would run again.
fn describe_wait(wait: &Wait, delay: Duration) -> String {
    let name = cell(&wait.name, SHOWN);
    let signal = format!("the signal `{name}`: `--signal {name}=JSON` sends it");
    match &wait.condition {
        WaitFor::Sleep(_) => format!("it would sleep for {}", jobq_duration::format(delay)),
        WaitFor::Backoff => {
            format!("it would try step `{name}` again in {}: `--skip-sleeps` does so now", jobq_duration::format(delay))
        }
        WaitFor::Signal { timeout: None } => format!("it would wait for {signal}"),
        WaitFor::Signal { timeout: Some(timeout) } => {
            let timeout = jobq_duration::format(*timeout);
            format!("it would wait up to {timeout} for {signal}, and `--timed-out {name}` lets it time out")
        }
        WaitFor::Jobs(ids) => {
            format!(
                "it would wait for other jobs: `--awaited {name}=JSON` supplies their outcomes ({} needed)",
                ids.len()
            )
        }
    }
}

/// Builds the retry policy's input for an attempt. The list of earlier outcomes is empty, because there is no queue
/// that could have recorded them.
const fn tries(attempt: u32, max_attempts: u32, warm: bool) -> Tries<'static> {
    Tries { attempt, forgiven: 0, max_attempts: Some(max_attempts), earlier: &[], warm }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Formats a duration, such as `1.5ms`.
fn precise(duration: Duration) -> String {
    format!("{:.1}ms", duration.as_micros() as f64 / 1000.0)
}

fn as_word<S: serde::Serializer>(outcome: &Outcome, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(outcome.as_str())
}

impl Attempt {
    /// Returns the exit code of `plugin run` for this attempt.
    pub(super) fn code(&self) -> Code {
        match self.outcome {
            Outcome::Completed => Code::Ok,
            Outcome::Snoozed | Outcome::Lost => Code::TryLater,
            Outcome::Failed if !self.fatal => Code::TryLater,
            Outcome::Cancelled => Code::Interrupted,
            _ => Code::Died,
        }
    }

    /// Whether Ctrl-C stopped the attempt.
    pub(super) fn was_stopped(&self) -> bool {
        self.outcome == Outcome::Cancelled
    }

    /// Formats the outcome, duration, fuel and memory in one line.
    pub(super) fn summary(&self) -> String {
        let memory = |bytes: u64| ByteSize::b(bytes).display().iec().to_string();
        let outcome = if self.fatal {
            "failed permanently"
        } else if self.suspended_by.is_some() {
            "suspended"
        } else {
            self.outcome.as_str()
        };
        let fuel = match (self.fuel, self.limits.fuel) {
            (Some(fuel), Some(limit)) => {
                format!(", fuel {} of {}", render::count(fuel), render::count(limit))
            }
            (None, Some(_)) => ", fuel unknown".to_owned(),
            (_, None) => String::new(),
        };
        format!(
            "{outcome} after {} (computed {}, waited {}){fuel}, memory {} of {}",
            self.took(),
            precise(self.computed),
            precise(self.duration.saturating_sub(self.computed)),
            memory(self.peak_memory_bytes),
            memory(self.limits.memory as u64)
        )
    }

    /// Formats the duration, such as `1.5ms`.
    pub(super) fn took(&self) -> String {
        precise(self.duration)
    }

    /// Describes what the daemon would do with the job after a snooze or a failure.
    pub(super) fn next(&self) -> Option<String> {
        let delay = |delay: Duration| jobq_duration::format(delay);
        let so_far = format!("attempt {} of {}", self.attempt, self.max_attempts);
        match &self.end {
            AttemptEnd::Complete(_) | AttemptEnd::Withhold(_) | AttemptEnd::Continue(_) | AttemptEnd::Requeue => None,
            AttemptEnd::Snooze(after) => Some(match &self.suspended_by {
                Some(wait) => describe_wait(wait, *after),
                None => format!("the daemon would run it again in {}", delay(snooze_delay(*after))),
            }),
            AttemptEnd::Fail(failure) => Some(match failure.next {
                Next::Retry(after) => format!("the daemon would try again in {} ({so_far})", delay(after)),
                Next::Dead if self.fatal => "the job would be dead".to_owned(),
                Next::Dead => format!("the job would be dead ({so_far})"),
            }),
        }
    }

    /// Prints the follow-up jobs to stderr, each with whether a daemon would enqueue it.
    pub(super) fn print_follow_ups(&self) {
        for job in &self.follow_ups {
            let prefix = match job.fate {
                Fate::Dropped => "would not enqueue, because its step did not finish:",
                Fate::OnCompletion if self.outcome != Outcome::Completed => {
                    "would not enqueue, because the attempt did not complete:"
                }
                Fate::Committed | Fate::OnCompletion => "would enqueue",
            };
            print_stderr(format!("{prefix} {}", job.text()));
        }
    }

    /// Prints the guest's log to stderr.
    pub(super) fn print_log(&self, indent: &str) {
        for line in &self.log {
            print_stderr(format!("{indent}{}", render::indented(&line.text(), indent.len())));
        }
    }
}

impl RequestedJob {
    fn text(&self) -> String {
        let mut text = format!("{} {}", self.r#type, cell(&self.payload, SHOWN));
        if self.delay_ms > 0 {
            text += &format!(" in {}", jobq_duration::format(Duration::from_millis(self.delay_ms)));
        }
        if self.priority != 0 {
            text += &format!(" priority {}", self.priority);
        }
        if let Some(max) = self.max_attempts {
            text += &format!(" max-attempts {max}");
        }
        if let Some(key) = &self.key {
            text += &format!(" key `{}`", cell(key, SHOWN));
        }
        text
    }
}

impl From<(NewJob, Fate)> for RequestedJob {
    fn from((job, fate): (NewJob, Fate)) -> Self {
        let delay = match job.due {
            Due::In(delay) => delay,
            Due::At(_) => Duration::ZERO,
        };
        Self {
            r#type: job.job_type.to_string(),
            payload: job.payload.as_str().to_owned(),
            priority: job.priority,
            delay_ms: u64::try_from(delay.as_millis()).unwrap_or(u64::MAX),
            max_attempts: job.max_attempts,
            fate,
            key: job.key.map(|key| key.to_string()),
        }
    }
}

impl From<Line> for LogLine {
    fn from(line: Line) -> Self {
        let since_epoch = line.time.duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
        let time = Timestamp::from_millis(i64::try_from(since_epoch.as_millis()).unwrap_or(i64::MAX));
        Self { time: time.to_string(), source: source(line.source), level: line.level, message: line.message }
    }
}

impl LogLine {
    fn text(&self) -> String {
        labelled(self.level.unwrap_or(self.source), &self.message)
    }
}

/// Formats a guest's log line, with its level in front. A line without a level gets its source, such as `stdout`.
pub(super) fn line(line: &Line) -> String {
    labelled(line.level.unwrap_or_else(|| source(line.source)), &line.message)
}

fn labelled(kind: &str, message: &str) -> String {
    format!("{kind:<6} {}", render::indented(message, 7))
}

const fn source(source: Source) -> &'static str {
    match source {
        Source::Log => "log",
        Source::Stdout => "stdout",
        Source::Stderr => "stderr",
    }
}

#[cfg(test)]
mod tests {
    use super::labelled;

    #[test]
    fn the_lines_of_a_message_stay_lines() {
        let traceback = "ValueError: no\n  at handle\u{1b}[2J";
        assert_eq!(labelled("error", traceback), "error  ValueError: no\n         at handle [2J");
    }
}
