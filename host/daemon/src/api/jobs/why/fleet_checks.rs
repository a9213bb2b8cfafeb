//! Checks for reasons in the daemons and external workers: nothing serves the job's type, or nothing has room for it.
//!
//! Each check returns `None` if its reason doesn't apply.

use jobq_queue::{Daemon, JobSummary, PluginState};
use jobq_worker::{default_share, reserved_slots};

use super::facts::Facts;
use super::reason::{MAX_ERROR, Reason};
use crate::api::fleet::daemons::{self, Service};
use crate::api::fleet::external::{last_polled, no_worker_warning, was_polled};
use crate::api::format::cell::{cell, first_line};
use crate::api::format::when;

/// Returns a reason if no running daemon can run jobs of this job's type.
pub(super) fn service(Facts { job, daemons, report_name, .. }: &Facts) -> Option<Reason> {
    let service = Service::reported(report_name, daemons);
    let code = match service {
        Service::NoDaemon => "no_daemon",
        Service::Broken => "broken_plugin",
        Service::Refused => "refused_plugin",
        Service::Held => "settings",
        Service::Unserved { .. } => "no_plugin",
        Service::Compiling => "compiling",
        Service::Served => return None,
    };
    let advice = service.advice(&job.job_type)?;
    Some(Reason::new(code, advice))
}

/// Returns a reason if every daemon that serves the job's type reports that its claims or writes are failing.
pub(super) fn failing(Facts { daemons, report_name, .. }: &Facts) -> Option<Reason> {
    let serving: Vec<&Daemon> = daemons::serving(report_name, daemons).collect();
    if serving.iter().any(|daemon| daemon.failure.is_none()) {
        return None;
    }

    let first = serving.first()?;
    let worker = cell(&first.worker, 80);
    let failure = first_line(first.failure.as_ref()?, MAX_ERROR);
    Some(Reason::new("failing", format!("the claims or writes of {worker} are failing ({failure}): see its log")))
}

/// Returns a reason if external workers run the job's type, which means that the job is waiting for one to claim it.
pub(super) fn external(Facts { now, job, daemons, .. }: &Facts) -> Option<Reason> {
    let polled_at = last_polled(&job.job_type, daemons)?;
    let waits = format!("it is waiting for an external worker for `{}`", cell(&job.job_type, 64));
    let message = if let Some(warning) = no_worker_warning(&job.job_type, daemons, *now) {
        warning
    } else if job.crashes.is_suspect() {
        format!("{waits} to finish its other jobs, because it was running during {} crashes of a worker", job.crashes.0)
    } else if was_polled(&job.job_type, daemons) {
        format!("{waits} with free capacity: the last poll for jobs was {}", when::relative(polled_at, *now))
    } else {
        format!("{waits}, and none has polled for jobs yet: start one")
    };
    Some(Reason::new("external_worker", message))
}

/// Returns a reason if every daemon that serves the job's type is running a suspect job alone, to find out whether the
/// suspect crashes the daemon.
pub(super) fn isolation(Facts { now, daemons, report_name, latest, .. }: &Facts) -> Option<Reason> {
    let is_isolating = |daemon: &Daemon| {
        let running: Vec<&JobSummary> =
            latest.iter().filter(|job| job.worker.as_ref() == Some(&daemon.worker)).collect();
        // After claiming a suspect, a daemon waits up to `head_start` for its other attempts to end. It then runs the
        // suspect alone for up to `head_start` again. `started_at` is the time of the claim, so the isolation is over
        // at most twice `head_start` after it.
        let is_early = |job: &JobSummary| job.started_at.is_some_and(|at| now.since(at) < 2 * job.crashes.head_start());
        matches!(running[..], [only] if only.crashes.is_suspect() && is_early(only))
    };
    let serving: Vec<&Daemon> = daemons::serving(report_name, daemons).collect();
    if serving.is_empty() || !serving.into_iter().all(is_isolating) {
        return None;
    }
    let message =
        "a job suspected of crashing the daemon is running in isolation: `jobq list --status running` shows it";
    Some(Reason::new("isolation", message.to_owned()))
}

/// Returns a reason if all slots that the job's type may use are busy.
pub(super) fn slots(facts: &Facts) -> Option<Reason> {
    let Facts { job, daemons, report_name, tenant, concurrency, pattern, running, .. } = facts;
    let serving: Vec<&Daemon> = daemons::serving(report_name, daemons).collect();
    let job_type = cell(pattern.as_ref().unwrap_or(&job.job_type), 64);
    let table = match tenant {
        Some(facts) => format!("plans.{}", facts.tenant.plan),
        None if job_type.contains(['.', '*']) => format!("jobs.\"{job_type}\""),
        None => format!("jobs.{job_type}"),
    };
    if serving.iter().all(|daemon| daemon.busy >= daemon.slots) {
        let slots: u32 = serving.iter().map(|daemon| daemon.slots).sum();
        let message = format!(
            "all {slots} slots for `{job_type}` are busy: raise `worker.concurrency`, start another daemon, or wait \
             until one is free"
        );
        return Some(Reason::new("slots_full", message));
    }

    if let Some(limit) = concurrency {
        if *running < limit.get() as usize * serving.len() {
            return None;
        }
        let message = format!(
            "{running} jobs of `{job_type}` are running, which is the most that may run at once: raise \
             `{table}.concurrency`, or wait until one finishes"
        );
        return Some(Reason::new("type_full", message));
    }

    // A type that runs no job may take any slot.
    let share: usize = serving.iter().map(|daemon| default_share(daemon.slots as usize, local_types(daemon))).sum();
    let is_reserved = *running >= share || serving.iter().copied().all(has_only_reserved_slots);
    if *running == 0 || !is_reserved {
        return None;
    }
    let slots = serving.iter().map(|daemon| daemon.slots).max()?;
    let message = format!(
        "{running} jobs of `{job_type}` are running, and the remaining slots are reserved so that other types can \
         start: wait until one finishes, add slots, or set `{table}.concurrency = {slots}` to let this type \
         use them all"
    );
    Some(Reason::new("slots_reserved", message))
}

/// Returns how many types compete for a daemon's slots. External types use none.
fn local_types(daemon: &Daemon) -> usize {
    daemons::served(daemon).filter(|plugin| plugin.state != PluginState::External).count()
}

/// Returns whether a daemon has no more free slots than it reserves if all types but one are idle.
fn has_only_reserved_slots(daemon: &Daemon) -> bool {
    let free = daemon.slots.saturating_sub(daemon.busy) as usize;
    free <= reserved_slots(daemon.slots as usize, local_types(daemon).saturating_sub(1))
}
