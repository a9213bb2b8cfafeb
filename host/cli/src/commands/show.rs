//! `jobq show ID`: one job with its attempts, its steps, its signals and its manual changes.

use jobq_daemon::api::format::when;
use jobq_daemon::api::jobs::job::JobDetails;
use jobq_daemon::api::jobs::lookup::job_id;
use jobq_daemon::api::jobs::waits::Suspension;
use jobq_hosting::with_deployments;
use jobq_queue::{Id, Job, Relatives, Status, Timestamp};
use jobq_worker::JobTypes;

use super::list;
use crate::context::Context;
use crate::exit::Code;
use crate::print::output::cell;
use crate::print::{output, render, run, terminal};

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
    let settings = context.queue_settings()?;
    let store = context.open_to_read(&settings)?;
    context.block_on(async {
        let id = job_id(&*store, &args.id).await?;
        let (job, details) = JobDetails::read(&*store, &id).await?;
        let suspension = Suspension::read(&*store, &id).await?;
        let job_types = with_deployments(&*store, [&*job.job_type].into(), &settings).await?;
        output::one_coloured(context.format(), &details, || {
            render_text(&job, &job_types, &details, suspension.as_ref(), store.now())
        })?;
        Ok(Code::Ok)
    })
}

fn render_text(
    job: &Job,
    job_types: &JobTypes,
    details: &JobDetails,
    suspension: Option<&Suspension>,
    now: Timestamp,
) -> String {
    let mut sections = vec![fields(job, job_types, details, suspension, now)];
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
    if let Some(error) = &job.error {
        sections.push(format!("error: {}", render::paragraph(error.trim_end())));
    }
    sections.join("\n\n")
}

/// Formats the job's fields, one per line. Fields that don't apply to the job are left out.
fn fields(
    job: &Job,
    job_types: &JobTypes,
    details: &JobDetails,
    suspension: Option<&Suspension>,
    now: Timestamp,
) -> String {
    let JobDetails { attempts_log: attempts, wait, parents, children, follow_ups, .. } = details;
    let mut lines = Vec::new();
    let mut line = |name: &str, value: &str| lines.push(format!("{name:<13} {value}"));

    line("id", &cell(job.id.as_str(), 255));
    line("type", &cell(&job.job_type, 200));
    line("status", &terminal::paint(job.status_name(now), job.status));
    if attempts.last().is_some_and(|attempt| attempt.denied) {
        line("denied", "the latest attempt was denied access, so work may be missing; `jobq logs` shows what to grant");
    }
    if let Some(suspension) = suspension {
        line("waits_for", &suspension.describe(now));
    }
    if let Some(time) = run::time(job, details, now) {
        line("time", &time);
    }
    if job.status == Status::Running
        && let Some((percent, message)) = &job.progress
    {
        line("progress", &bar(*percent, message));
    }
    line("attempts", &list::attempts(job, job_types));
    if job.crashes.is_suspect() && !job.status.is_terminal() {
        line("suspect", &format!("it was running during {} crashes of a daemon or worker", job.crashes.0));
    }
    line("priority", &job.priority.to_string());
    if let Some(own) = job.timeout {
        line("timeout", &format!("{} (set on the job)", jobq_duration::format(own)));
    } else {
        line("timeout", &jobq_duration::format(job_types.resolve(&job.job_type).options.limits.timeout));
    }

    let is_blocked = job.waits_for_parents();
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
            line(name, &when::both(at, now));
        }
    }

    if let Some(key) = &job.key {
        let mut text = cell(key, 200);
        if let Some(until) = job.unique_until
            && until > now
        {
            text += &format!(" (until {until} at least)");
        }
        line("unique_key", &text);
    }
    if !job.tags.is_empty() {
        let tags: Vec<String> = job.tags.iter().map(|(name, value)| cell(&format!("{name}={value}"), 200)).collect();
        line("tags", &tags.join(" "));
    }
    if let Some(group) = &job.group {
        line("group_key", &cell(group, 200));
    }
    if let Some(trace_parent) = &job.trace_parent {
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
        let claimed = job.status == Status::Pending && job.lease_until.is_some();
        line("worker", &format!("{}{}", cell(worker, 200), if claimed { " (claimed, not started)" } else { "" }));
    }
    if let Some(digest) = attempts.last().and_then(|attempt| attempt.digest.as_deref()) {
        line("digest", &format!("{} (latest attempt)", render::short_digest(digest)));
    }
    line("payload", &cell(&job.payload, 400));
    if let Some(result) = &job.result {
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
