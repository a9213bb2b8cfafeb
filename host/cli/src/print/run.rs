//! Formats the run of a job that has steps, as the dashboard's timeline shows it.

use std::time::Duration;

use jobq_daemon::api::format::cell::first_line;
use jobq_daemon::api::format::enums::KindOfWait;
use jobq_daemon::api::format::when;
use jobq_daemon::api::jobs::job::{Attempt, JobDetails};
use jobq_daemon::api::jobs::step::{Step, StepState};
use jobq_daemon::api::jobs::waits::AwaitedJobs;
use jobq_queue::{Outcome, Status, Timestamp, WaitKind};

use super::output::{Column, cell, table};

/// The maximum number of jobs to list under a wait.
const MAX_AWAITED_SHOWN: usize = 10;

/// Returns the job's attempts, with the time before each suspension added to the attempt that it belongs to.
pub(crate) fn without_suspensions(details: &JobDetails) -> Vec<Attempt> {
    let has_waits = details.steps.iter().any(|step| step.waits_for.is_some());
    let mut attempts: Vec<Attempt> = Vec::new();
    for attempt in &details.attempts_log {
        match attempts.last_mut() {
            Some(last) if has_waits && last.outcome.0 == Outcome::Snoozed => {
                let earlier = std::mem::replace(last, attempt.clone());
                last.started_at = earlier.started_at;
                last.duration_ms += earlier.duration_ms;
                last.denied |= earlier.denied;
            }
            _ => attempts.push(attempt.clone()),
        }
    }
    attempts
}

/// Says how much time has passed since a job with steps first started, and for how much of it the handler ran.
pub(crate) fn time(details: &JobDetails, now: Timestamp) -> Option<String> {
    let job = &details.job.summary;
    let elapsed = job.completed_at.map_or(now, |at| at.0).since(first_start(details)?);
    let mut working = Duration::from_millis(details.attempts_log.iter().map(|attempt| attempt.duration_ms).sum());
    if job.status.0 == Status::Running
        && let Some(started_at) = job.started_at
    {
        working += now.since(started_at.0);
    }
    Some(format!("{} elapsed, {} working", when::took(elapsed), when::took(working)))
}

/// Returns when a job with steps first started. Its oldest attempts may have been deleted, but its steps remain.
fn first_start(details: &JobDetails) -> Option<Timestamp> {
    let step = details.steps.iter().map(|step| step.begun_at.0).min()?;
    Some(details.attempts_log.first().map_or(step, |attempt| attempt.started_at.0.min(step)))
}

/// Formats the steps, one line each. Under each wait are those of its jobs that haven't completed.
pub(crate) fn steps(details: &JobDetails, now: Timestamp) -> String {
    let columns = [
        Column::Cut("STEP"),
        Column::Whole("KIND"),
        Column::Whole("STATE"),
        Column::Optional("BEGUN"),
        Column::Whole("TOOK"),
        Column::Cut("NOTE"),
    ];
    let start = first_start(details).unwrap_or(now);
    let mut rows = Vec::new();
    for step in &details.steps {
        rows.push([
            cell(&step.name, 128),
            kind(step).to_owned(),
            step.state.as_str().to_owned(),
            format!("+{}", when::took(step.begun_at.0.since(start))),
            step.took(now).map_or_else(|| "-".to_owned(), when::took),
            notes(step, now).join("; "),
        ]);
        let listed = step.jobs.iter().flat_map(|jobs| &jobs.listed);
        for awaited in listed.filter(|awaited| awaited.job.status.0 != Status::Completed).take(MAX_AWAITED_SHOWN) {
            rows.push([
                format!("- {}", cell(&awaited.job.id, 255)),
                cell(&awaited.job.r#type, 64),
                awaited.job.status.0.to_string(),
                String::new(),
                String::new(),
                awaited.error.clone().unwrap_or_default(),
            ]);
        }
    }
    table(columns, rows)
}

const fn kind(step: &Step) -> &'static str {
    match step.waits_for {
        None | Some(KindOfWait(WaitKind::Backoff)) => "step",
        Some(kind) => kind.as_str(),
    }
}

fn notes(step: &Step, now: Timestamp) -> Vec<String> {
    let mut notes = Vec::new();
    if let Some(jobs) = &step.jobs {
        notes.push(counts(jobs));
        let has_failures = jobs.counts.iter().any(|count| matches!(count.status.0, Status::Dead | Status::Cancelled));
        if step.failures > 0 && !has_failures {
            notes.push(format!("{} had failed when the wait ended", step.failures));
        }
    } else if step.failures > u32::from(step.error.is_some()) {
        notes.push(format!("failed {}", times(step.failures)));
    }
    if step.state == StepState::Waiting
        && let Some(until) = step.until
    {
        let what = if step.waits_for == Some(KindOfWait(WaitKind::Backoff)) { "next try" } else { "ends" };
        notes.push(format!("{what} {}", when::relative(until.0, now)));
    }
    if step.interrupted > 0 {
        notes.push(format!("interrupted {}", times(step.interrupted)));
    }
    if let Some(error) = &step.error {
        let prefix = if step.caught { "caught " } else { "" };
        notes.push(format!("{prefix}{}", first_line(error, 120)));
    }
    notes
}

fn counts(jobs: &AwaitedJobs) -> String {
    let counts: Vec<String> = jobs.counts.iter().map(|count| format!("{} {}", count.count, count.status.0)).collect();
    if counts.is_empty() { "no jobs".to_owned() } else { counts.join(", ") }
}

fn times(count: u32) -> String {
    if count == 1 { "once".to_owned() } else { format!("{count} times") }
}
