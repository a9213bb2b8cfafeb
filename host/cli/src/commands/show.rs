//! `jobq show ID`: one job with its attempts, its steps, its signals and its manual changes.

use std::time::Duration;

use jobq_daemon::api::format::enums::WaitingFor;
use jobq_daemon::api::format::when;
use jobq_daemon::api::jobs::job::{Job, JobDetails, Progress};
use jobq_queue::{Id, Relatives, Status, Timestamp, Waiting};

use super::list;
use crate::client::{Call, job_path};
use crate::context::{Access, Context};
use crate::exit::Code;
use crate::print::output::{self, cell};
use crate::print::{render, run, terminal};

/// The maximum number of jobs to show in each list of related jobs, such as parents or follow-ups.
const MAX_RELATIVES_SHOWN: usize = 5;

/// The text that follows the options in `--help`.
pub(crate) const HELP: &str = "\
Examples:
  jobq show 0193a5c2-7f3b-7c1e-9d0a-3f6b8c2d4e10
  jobq show ID -o json | jq -r .result  # print only the result
  jobq show ID -o json | jq .attempts_log";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The job's id, a unique prefix of it, or its end as the dashboard shows it
    #[arg(value_parser = Id::parse)]
    id: Id,
}

pub(crate) fn run(args: &Args, context: &Context) -> anyhow::Result<Code> {
    context.call(Access::Read, async |client| {
        let details: JobDetails = client.send(Call::get(job_path(args.id.as_str()))).await?;
        output::one_coloured(context.format(), &details, || render_text(&details, client.now()))?;
        Ok(Code::Ok)
    })
}

fn render_text(details: &JobDetails, now: Timestamp) -> String {
    let mut sections = vec![fields(details, now)];
    if !details.attempts_log.is_empty() {
        sections.push(render::attempts(&run::without_suspensions(details)));
    }
    if !details.steps.is_empty() {
        sections.push(run::steps(details, now));
    }
    if !details.signals.is_empty() {
        sections.push(render::signals(&details.signals));
    }
    if !details.changes.is_empty() {
        sections.push(render::changes(&details.changes));
    }
    if let Some(error) = &details.job.summary.error {
        sections.push(format!("error: {}", render::paragraph(error.trim_end())));
    }
    sections.join("\n\n")
}

/// Formats the job's fields, one per line. Fields that don't apply to the job are left out.
fn fields(details: &JobDetails, now: Timestamp) -> String {
    let Job { summary: job, payload, result } = &details.job;
    let status = job.status.0;
    let JobDetails { attempts_log: attempts, wait, parents, children, follow_ups, .. } = details;
    let mut lines = Vec::new();
    let mut line = |name: &str, value: &str| lines.push(format!("{name:<13} {value}"));

    line("id", &cell(job.id.as_str(), 255));
    line("type", &cell(&job.r#type, 200));
    line("status", &terminal::paint(job.status_name(), status));
    if attempts.last().is_some_and(|attempt| attempt.denied) {
        line("denied", "the latest attempt was denied access, so work may be missing; `jobq logs` shows what to grant");
    }
    if let Some(suspension) = details.suspension() {
        line("waits_for", &suspension.describe(now));
    }
    if let Some(time) = run::time(details, now) {
        line("time", &time);
    }
    if status == Status::Running
        && let Some(Progress { percent, message }) = &job.progress
    {
        line("progress", &bar(*percent, message));
    }
    line("attempts", &list::attempts(job, details.attempt_limit));
    if let Some(crashes) = details.suspected_crashes {
        line("suspect", &format!("it was running during {crashes} crashes of a daemon or worker"));
    }
    line("priority", &job.priority.to_string());
    if let Some(own) = job.timeout_ms {
        line("timeout", &format!("{} (set on the job)", jobq_duration::format(Duration::from_millis(own))));
    } else {
        line("timeout", &jobq_duration::format(Duration::from_millis(details.type_timeout_ms)));
    }

    let is_blocked = job.waiting == Some(WaitingFor(Waiting::Blocked));
    let scheduled_at = if wait.is_some() || is_blocked { None } else { Some(job.scheduled_at) };
    let start_by = if job.started_at.is_some() || is_blocked { None } else { job.start_by };
    for (name, at) in [
        ("created_at", Some(job.created_at)),
        ("scheduled_at", scheduled_at),
        ("start_by", start_by),
        ("started_at", job.started_at),
        ("completed_at", job.completed_at),
        ("lease_until", job.lease_until),
    ] {
        if let Some(at) = at {
            line(name, &when::both(at.0, now));
        }
    }

    if let Some(key) = &job.unique_key {
        let mut text = cell(key, 200);
        if let Some(until) = job.unique_until
            && until.0 > now
        {
            text += &format!(" (until {until} at least)");
        }
        line("unique_key", &text);
    }
    if !job.tags.is_empty() {
        let tags: Vec<String> = job.tags.iter().map(|(name, value)| cell(&format!("{name}={value}"), 200)).collect();
        line("tags", &tags.join(" "));
    }
    if let Some(group) = &job.group_key {
        line("group_key", &cell(group, 200));
    }
    if let Some(trace_parent) = &job.traceparent {
        line("traceparent", trace_parent.as_str());
    }
    if let Some(origin) = &job.enqueued_by {
        line("enqueued_by", &cell(origin.as_str(), 255));
    }

    if !parents.is_empty() {
        line("after", &relatives(parents.iter().map(|job| (&*job.id, job.status.0))));
    }
    if !children.is_empty() {
        line("children", &relatives(children.iter().map(|job| (&*job.id, job.status.0))));
    }
    if !follow_ups.is_empty() {
        line("follow_ups", &relatives(follow_ups.iter().map(|job| (&*job.id, job.status.0))));
    }

    if let Some(worker) = &job.worker {
        let claimed = status == Status::Pending && job.lease_until.is_some();
        line("worker", &format!("{}{}", cell(worker, 200), if claimed { " (claimed, not started)" } else { "" }));
    }
    if let Some(digest) = attempts.last().and_then(|attempt| attempt.digest.as_deref()) {
        line("digest", &format!("{} (latest attempt)", render::short_digest(digest)));
    }
    line("payload", &cell(payload, 400));
    if let Some(result) = result {
        line("result", &cell(result, 400));
    }
    lines.join("\n")
}

/// Lists the ids of the first few related jobs, each with its status.
fn relatives<'a>(jobs: impl ExactSizeIterator<Item = (&'a str, Status)>) -> String {
    let more = match jobs.len() {
        0..=MAX_RELATIVES_SHOWN => String::new(),
        Relatives::LISTED.. => " and more".to_owned(),
        all => format!(" and {} more", all - MAX_RELATIVES_SHOWN),
    };
    let shown = jobs.take(MAX_RELATIVES_SHOWN).map(|(id, status)| format!("{} ({status})", cell(id, 255)));
    format!("{}{more}", shown.collect::<Vec<_>>().join(", "))
}

/// Formats a progress bar, such as `[######..............] 30% reading the file`.
fn bar(percent: u8, message: &str) -> String {
    let done = usize::from(percent.min(100)) / 5;
    let bar = format!("[{}{}] {percent}% {}", "#".repeat(done), ".".repeat(20 - done), cell(message, 80));
    bar.trim_end().to_owned()
}
