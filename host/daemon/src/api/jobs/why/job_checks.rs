//! Checks for reasons in the queue itself: the job's state, what it waits for, and the pauses and limits on it.
//!
//! Each check returns `None` if its reason doesn't apply.

use jobq_queue::policy::limits::Gate;
use jobq_queue::{CancelledBy, DependencyState, Obstacle, Quota, Relative, Status, Timestamp, WaitKind};
use jobq_worker::external_name;

use super::facts::{Facts, TenantFacts};
use super::reason::{MAX_ERROR, Reason};
use crate::api::fleet::pauses::PauseObject;
use crate::api::format::cell::{cell, first_line};
use crate::api::format::when;
use crate::api::jobs::recovery::{argument, recovery};

/// Returns a reason if the job has finished, is running, or has been claimed but not yet started.
pub(super) fn state(facts: &Facts) -> Option<Reason> {
    let Facts { now, job, steps, signals, .. } = facts;
    let ended = job.completed_at.map_or(String::new(), |at| format!(" {}", when::relative(at, *now)));
    let error = job.error.as_deref().map_or(String::new(), |error| format!(" ({})", first_line(error, MAX_ERROR)));
    let worker = cell(job.worker.as_deref().unwrap_or("a daemon"), 80);
    let id = cell(job.id.as_str(), 255);

    Some(match job.status {
        Status::Completed => Reason::new("completed", format!("it completed{ended}")),
        Status::Dead => Reason::new("dead", format!("it died{ended}{error}: {}", recovery(&id, steps, signals))),
        Status::Cancelled => {
            let remedy = match job.cancelled_by {
                Some(CancelledBy::Parent) => {
                    format!(": retry that parent, or run this job without it: `jobq retry {id}`")
                }
                Some(CancelledBy::Cascade) => {
                    format!(": retrying that job revives this one, and `jobq retry {id}` runs it alone")
                }
                Some(CancelledBy::Replacement | CancelledBy::Queue) => String::new(),
                _ => format!(": {}", recovery(&id, steps, signals)),
            };
            Reason::new("cancelled", format!("it was cancelled{ended}{error}{remedy}"))
        }
        Status::Running => running(facts, &id, &worker),
        Status::Pending if job.lease_until.is_some() && job.crashes.is_suspect() => {
            let message = format!(
                "it was running during {} crashes of the daemon, so it is waiting until {worker} can run it in \
                 isolation from other suspects",
                job.crashes.0
            );
            Reason::new("suspect", message)
        }
        Status::Pending if job.lease_until.is_some() => {
            Reason::new("starting", format!("{worker} has claimed it and is about to start it"))
        }
        Status::Pending | Status::Failed => return None,
    })
}

/// Explains a job in the state `running`, whose daemon may be gone. `id` and `worker` are already safe to print.
fn running(Facts { now, job, daemons, .. }: &Facts, id: &str, worker: &str) -> Reason {
    if daemons.is_empty() {
        let message = "the daemon that ran it has stopped: start one with `jobq run`, and the job runs again";
        return Reason::new("no_daemon", message.to_owned());
    }

    let is_on_live_daemon = daemons.iter().any(|daemon| Some(&daemon.worker) == job.worker.as_ref());
    // An external worker is never in the list of daemons, so its absence there means nothing.
    let is_external = job.worker.as_deref().and_then(external_name).is_some();
    if is_on_live_daemon || is_external {
        let time = when::coarse(now.since(job.started_at.unwrap_or(*now)));
        let message = format!("it has been running for {time} on {worker}: `jobq logs {id} -f` follows it");
        return Reason::new("running", message);
    }

    let until = job.lease_until.filter(|until| until > now);
    let takeover = match until {
        Some(until) => format!("when its lease expires, {}", when::both(until, *now)),
        None => "within seconds".to_owned(),
    };
    let message = format!("{worker}, which ran it, is gone: another daemon will take over the job {takeover}");
    Reason { until, ..Reason::new("daemon_gone", message) }
}

/// Returns a reason if the code that last tried to run the job doesn't fit its history.
pub(super) fn stuck(Facts { now, job, .. }: &Facts) -> Option<Reason> {
    let since = job.stuck_since?;
    let time = when::coarse(now.since(since));
    let id = cell(job.id.as_str(), 255);
    let message = format!(
        "it has been stuck for {time}, because its history doesn't fit the code that last ran it: `jobq show {id}` \
         says where. A new version wakes it, and it is dead after seven days"
    );
    Some(Reason { until: Some(job.scheduled_at).filter(|due| due > now), ..Reason::new("stuck", message) })
}

/// Returns a reason if the job is set aside because the database rejects changes to its row.
pub(super) fn set_aside(Facts { now, obstacle, .. }: &Facts) -> Option<Reason> {
    let Some(Obstacle::SetAside { error, retry_at }) = obstacle else { return None };
    let error = first_line(error, MAX_ERROR);
    let at = when::both(*retry_at, *now);
    let message = format!(
        "it is set aside ({error}) and will be tried again {at}: fix the trigger or constraint that rejects it, or \
         delete the job"
    );
    Some(Reason { until: Some(*retry_at), ..Reason::new("set_aside", message) })
}

/// Returns a reason if the job's handler is asleep, or waiting for a signal or for the results of other jobs.
pub(super) fn wait(Facts { now, job, wait, steps, .. }: &Facts) -> Option<Reason> {
    let waiting = wait.as_ref()?;
    let id = cell(job.id.as_str(), 255);
    let waits = format!("it is waiting for {}", waiting.describe(*now));
    let reason = match (waiting.main.kind.0, waiting.main.jobs.first()) {
        (WaitKind::Backoff, _) => {
            let step = steps.iter().find(|step| step.name == waiting.main.name);
            let error = first_line(step.and_then(|step| step.error.as_deref()).unwrap_or_default(), MAX_ERROR);
            Reason::new(
                "backoff",
                format!("a step has failed ({error}), so {waits}: `jobq edit {id} --in 0s` tries it now"),
            )
        }
        (WaitKind::Sleep, _) => Reason::new("sleep", format!("{waits}: `jobq edit {id} --in 0s` wakes it now")),
        (WaitKind::Signal, _) => {
            Reason::new("signal", format!("{waits}: `jobq signal {id} {}` sends it", argument(&waiting.main.name)))
        }
        (WaitKind::Jobs, None) => Reason::new("jobs", waits),
        (WaitKind::Jobs, Some(first)) => {
            let id = cell(&first.id, 255);
            let status = first.status.0;
            Reason::new("jobs", format!("{waits}, including {id}, which is {status}: `jobq why {id}` shows why"))
        }
    };
    Some(Reason { until: waiting.until(), ..reason })
}

/// Returns a reason if the job is blocked until its parents finish.
pub(super) fn parents(Facts { job, parents, .. }: &Facts) -> Option<Reason> {
    if !job.waits_for_parents() {
        return None;
    }

    let waiting: Vec<&Relative> =
        parents.iter().filter(|parent| parent.dependency == DependencyState::Waiting).collect();
    let Some(first) = waiting.first() else {
        let message = "the jobs that it was waiting for have finished: a running daemon will release it within seconds";
        return Some(Reason::new("parents", message.to_owned()));
    };
    let id = cell(first.id.as_str(), 255);
    let status = first.status;
    let count = if waiting.len() > 1 { format!("{} jobs, including", waiting.len()) } else { "job".to_owned() };
    Some(Reason::new(
        "parents",
        format!("it is waiting for {count} {id}, which is {status}: `jobq why {id}` shows why"),
    ))
}

/// Returns a reason if the job isn't due yet.
pub(super) fn due(Facts { now, job, .. }: &Facts) -> Option<Reason> {
    if job.scheduled_at <= *now {
        return None;
    }
    let at = when::both(job.scheduled_at, *now);
    let reason = match (job.status, &job.error) {
        (Status::Failed, Some(error)) => {
            let error = first_line(error, MAX_ERROR);
            let id = cell(job.id.as_str(), 255);
            Reason::new(
                "retry",
                format!("it failed ({error}) and will be retried {at}: `jobq retry {id}` retries it now"),
            )
        }
        _ => Reason::new("not_due", format!("it is due {at}")),
    };
    Some(Reason { until: Some(job.scheduled_at), ..reason })
}

/// Returns a reason if the job's tenant is suspended, or has reached the limits of its plan.
pub(super) fn tenant(Facts { now, tenant, .. }: &Facts) -> Option<Reason> {
    let TenantFacts { tenant, suspension, quota, gate } = tenant.as_ref()?;
    if let Some(suspension) = suspension {
        return Some(Reason::new("suspended", suspension.with_remedy()));
    }
    let Gate::Closed(until) = *gate else { return None };
    Some(at_limit("tenant_limit", &format!("the tenant `{}`", tenant.name), quota, until, *now))
}

fn at_limit(code: &'static str, whose: &str, quota: &Quota, until: Option<Timestamp>, now: Timestamp) -> Reason {
    let end = match until {
        Some(until) => format!("until {}", when::both(until, now)),
        None => "until one of its jobs finishes".to_owned(),
    };
    Reason { until, ..Reason::new(code, format!("{whose} is at its limit ({quota}) {end}")) }
}

/// Returns a reason if the job's type is paused, if its type or group is throttled, or if its whole group is waiting
/// because one job in the group was asked to retry later.
pub(super) fn pause_or_limit(Facts { now, job, obstacle, .. }: &Facts) -> Option<Reason> {
    let job_type = cell(&job.job_type, 64);
    Some(match obstacle.as_ref()? {
        Obstacle::Paused(pause) => {
            let paused = PauseObject::new(Some(&job.job_type), pause).describe(*now);
            let message = format!("{paused}; `jobq resume {job_type}` ends the pause");
            Reason { until: pause.until, ..Reason::new("paused", message) }
        }
        Obstacle::TypeLimit(quota, until) => at_limit("type_limit", &format!("`{job_type}`"), quota, *until, *now),
        Obstacle::GroupLimit(quota, until) => {
            let group = cell(job.group.as_deref().unwrap_or_default(), 64);
            at_limit("group_limit", &format!("the group `{group}`"), quota, *until, *now)
        }
        Obstacle::GroupHeld(until) => {
            let end = when::both(*until, *now);
            let message = match &job.group {
                Some(group) => format!(
                    "a job in the group `{}` was asked to retry later, so the whole group is waiting until {end}",
                    cell(group, 64)
                ),
                None => format!(
                    "a job of type `{job_type}` was asked to retry later, so those without a group are waiting until {end}"
                ),
            };
            Reason { until: Some(*until), ..Reason::new("group_held", message) }
        }
        Obstacle::SetAside { .. } => return None,
    })
}
