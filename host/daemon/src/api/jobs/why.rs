//! Explains why a job isn't running, and what to do about it.

use std::num::NonZeroU32;

use jobq_queue::{
    CancelledBy, Daemon, DependencyState, Filter, Id, Job, Obstacle, PluginReport, Quota, Relative, Status, Store,
    Timestamp,
};
use jobq_worker::{default_share, reserved_slots};
use schemars::JsonSchema;
use serde::Serialize;

use super::lookup::no_such_job;
use super::waits::{Wait, WaitKind};
use crate::api::RequestError;
use crate::api::fleet::daemons::Service;
use crate::api::fleet::external::{last_polled, no_worker_warning, was_polled};
use crate::api::fleet::{daemons, pauses};
use crate::api::format::cell::{cell, first_line};
use crate::api::format::enums::JobStatus;
use crate::api::format::instant::Instant;
use crate::api::format::when;
use crate::config::Settings;

/// The maximum number of characters of an error in a message.
const MAX_ERROR: usize = 200;

/// The maximum number of running jobs to count.
const COUNTED: usize = 100_000;

/// The number of running jobs to scan for suspects. A few are enough, because a daemon that is isolating a suspect runs
/// nothing else.
const SAMPLED: usize = 16;

/// An explanation of why a job isn't running.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Why {
    /// The job's id.
    id: String,
    /// The job type.
    r#type: String,
    /// The job's current state.
    status: JobStatus,
    /// A machine-readable code for the reason.
    reason: &'static str,
    /// A human-readable explanation, including what to do about it.
    pub message: String,
    /// When the reason will stop applying, if that is known.
    until: Option<Instant>,
}

impl Why {
    /// Finds the first thing that keeps a job from running.
    ///
    /// # Errors
    ///
    /// Fails if there is no such job, or the store fails.
    pub async fn find(store: &dyn Store, id: &Id, settings: &Settings) -> Result<Self, RequestError> {
        let facts = Facts::read(store, id, settings).await?;
        let Reason { word, message, until } = decide(&facts);
        Ok(Self {
            id: facts.job.id.as_str().to_owned(),
            r#type: facts.job.job_type,
            status: JobStatus(facts.job.status),
            reason: word,
            message,
            until: until.map(Instant),
        })
    }

    /// Replaces the messages that can name other job types or their jobs.
    pub(crate) fn without_other_types(self) -> Self {
        let message = match self.reason {
            "parents" | "jobs" => "it is waiting for other jobs to finish",
            "failing" => "the daemons that serve its type can't write to the database",
            "no_plugin" => "no running daemon serves its type",
            _ => return self,
        };
        Self { message: message.to_owned(), ..self }
    }
}

/// A job, and what could keep it from running.
#[derive(Debug)]
struct Facts {
    now: Timestamp,
    job: Job,
    /// The jobs that this job depends on.
    parents: Vec<Relative>,
    /// The signal or jobs that the job's handler is waiting for.
    wait: Option<Wait>,
    /// What keeps claims from taking the job, such as a pause or a limit.
    obstacle: Option<Obstacle>,
    daemons: Vec<Daemon>,
    /// How many jobs of the type a daemon runs at once, or `None` if the type gets the default share of the slots.
    concurrency: Option<NonZeroU32>,
    /// The number of running jobs of the same type.
    running: usize,
    /// The most recently started running jobs of any type.
    latest: Vec<Job>,
}

impl Facts {
    async fn read(store: &dyn Store, id: &Id, settings: &Settings) -> Result<Self, RequestError> {
        let job = store.find(id).await?.ok_or_else(|| no_such_job(id))?;
        let parents = store.relatives(id).await?.parents;
        let obstacle = store.obstacle(id).await?;
        let wait = Wait::read(store, id).await?;
        let concurrency = settings.worker.job_types.of(&job.job_type).concurrency;
        let of_type =
            Filter { states: vec![Status::Running], job_type: Some(job.job_type.clone()), ..Filter::default() };
        let running = store.matching(of_type, COUNTED).await?;
        let latest = Filter { states: vec![Status::Running], limit: SAMPLED, ..Filter::default() };
        let latest = store.list(latest).await?.jobs;
        let daemons = daemons::running(store).await?;
        Ok(Self { now: Timestamp::now(), job, parents, wait, obstacle, daemons, concurrency, running, latest })
    }
}

/// Why a job isn't running.
#[derive(Debug)]
struct Reason {
    /// A machine-readable code.
    word: &'static str,
    /// A human-readable explanation, including the remedy.
    message: String,
    /// When the reason will stop applying, if that is known.
    until: Option<Timestamp>,
}

impl Reason {
    fn new(word: &'static str, message: String) -> Self {
        Self { word, message, until: None }
    }
}

/// The first thing that keeps the job from running.
fn decide(facts: &Facts) -> Reason {
    let obstacles =
        [state, set_aside, wait, parents, due, service, pause_or_limit, failing, external, isolation, slots];
    obstacles.into_iter().find_map(|obstacle| obstacle(facts)).unwrap_or_else(|| next(facts))
}

/// The job has finished, is running, or is about to start.
fn state(Facts { now, job, daemons, .. }: &Facts) -> Option<Reason> {
    let ended = job.completed_at.map_or(String::new(), |at| format!(" {}", when::relative(at, *now)));
    let error = job.error.as_deref().map_or(String::new(), |error| format!(" ({})", first_line(error, MAX_ERROR)));
    let worker = cell(job.worker.as_deref().unwrap_or("a daemon"), 80);
    let id = cell(job.id.as_str(), 255);
    Some(match job.status {
        Status::Completed => Reason::new("completed", format!("it completed{ended}")),
        Status::Dead => Reason::new("dead", format!("it died{ended}{error}: `jobq retry {id}` runs it again")),
        Status::Cancelled => {
            let remedy = match job.cancelled_by {
                Some(CancelledBy::Parent) => {
                    format!(": retry that parent, or run this job without it: `jobq retry {id}`")
                }
                Some(CancelledBy::Replacement | CancelledBy::Queue) => String::new(),
                _ => format!(": `jobq retry {id}` runs it again"),
            };
            Reason::new("cancelled", format!("it was cancelled{ended}{error}{remedy}"))
        }
        Status::Running if daemons.is_empty() => {
            let message = "the daemon that ran it has stopped: start one with `jobq run`, and the job runs again";
            Reason::new("no_daemon", message.to_owned())
        }
        // An external worker is never in the list of daemons, so its absence there means nothing.
        Status::Running
            if !daemons.iter().any(|it| Some(&it.worker) == job.worker.as_ref())
                && last_polled(&job.job_type, daemons).is_none() =>
        {
            let until = job.lease_until.filter(|until| until > now);
            let when = until.map_or("within seconds".to_owned(), |until| {
                format!("when its lease expires, {}", when::both(until, *now))
            });
            let message = format!("{worker}, which ran it, is gone: another daemon will take over the job {when}");
            Reason { until, ..Reason::new("daemon_gone", message) }
        }
        Status::Running => {
            let time = when::coarse(now.since(job.started_at.unwrap_or(*now)));
            Reason::new(
                "running",
                format!("it has been running for {time} on {worker}: `jobq logs {id} -f` follows it"),
            )
        }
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

/// The database refuses to change the job's row.
fn set_aside(Facts { now, obstacle, .. }: &Facts) -> Option<Reason> {
    let Some(Obstacle::SetAside { error, retry_at }) = obstacle else { return None };
    let error = first_line(error, MAX_ERROR);
    let at = when::both(*retry_at, *now);
    let message = format!(
        "it is set aside ({error}) and will be tried again {at}: fix the trigger or constraint that rejects it, or \
         delete the job"
    );
    Some(Reason { until: Some(*retry_at), ..Reason::new("set_aside", message) })
}

/// The job's handler is waiting for a signal or for the results of other jobs.
fn wait(Facts { now, job, wait, .. }: &Facts) -> Option<Reason> {
    let wait = wait.as_ref()?;
    let waits = format!("it is waiting for {}", wait.describe(*now));
    Some(match wait.kind {
        WaitKind::Signal => {
            // A handler chooses the name, and the command may be pasted into a shell.
            let is_word = !wait.name.starts_with('-')
                && wait.name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:".contains(c));
            let id = cell(job.id.as_str(), 255);
            let name = if is_word { &wait.name } else { "NAME" };
            let message = format!("{waits}: `jobq signal {id} {name}` sends it");
            Reason { until: wait.until.map(|until| until.0), ..Reason::new("signal", message) }
        }
        WaitKind::Jobs => {
            let first = wait.jobs.first()?;
            let id = cell(&first.id, 255);
            let status = first.status.0;
            Reason::new("jobs", format!("{waits}, including {id}, which is {status}: `jobq why {id}` shows why"))
        }
    })
}

/// The job is blocked until its parents finish.
fn parents(Facts { job, parents, .. }: &Facts) -> Option<Reason> {
    let waiting: Vec<&Relative> =
        parents.iter().filter(|parent| parent.dependency == DependencyState::Waiting).collect();
    if !job.waits_for_parents() {
        return None;
    }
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

/// The job isn't due yet.
fn due(Facts { now, job, .. }: &Facts) -> Option<Reason> {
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

/// No daemon can run the job's type.
fn service(Facts { job, daemons, .. }: &Facts) -> Option<Reason> {
    let service = Service::of(&job.job_type, daemons);
    let word = match service {
        Service::NoDaemon => "no_daemon",
        Service::Broken => "broken_plugin",
        Service::Refused => "refused_plugin",
        Service::Unserved { .. } => "no_plugin",
        Service::Served => {
            let plugins: Vec<&PluginReport> =
                daemons.iter().flat_map(|daemon| &daemon.plugins).filter(|it| it.job_type == job.job_type).collect();
            let is_compiling =
                plugins.iter().all(|plugin| plugin.digest.is_none() && plugin.state != PluginReport::EXTERNAL);
            if !is_compiling {
                return None;
            }
            let message = format!("the plugin of `{}` is being compiled", cell(&job.job_type, 64));
            return Some(Reason::new("compiling", message));
        }
    };
    Some(Reason::new(word, service.advice(&job.job_type)?))
}

/// The job's type is paused, or its type or group is throttled by a limit or a group hold.
fn pause_or_limit(Facts { now, job, obstacle, .. }: &Facts) -> Option<Reason> {
    let job_type = cell(&job.job_type, 64);
    let used_up = |word, whose: String, quota: &Quota, until: Option<Timestamp>| {
        let end = match until {
            Some(until) => format!("until {}", when::both(until, *now)),
            None => "until one of its jobs finishes".to_owned(),
        };
        Reason { until, ..Reason::new(word, format!("{whose} is at its limit ({quota}) {end}")) }
    };
    Some(match obstacle.as_ref()? {
        Obstacle::Paused(pause) => {
            let paused = pauses::describe(&format!("`{job_type}`"), pause, *now);
            let message = format!("{paused}; `jobq resume {job_type}` ends the pause");
            Reason { until: pause.until, ..Reason::new("paused", message) }
        }
        Obstacle::TypeLimit(quota, until) => used_up("type_limit", format!("`{job_type}`"), quota, *until),
        Obstacle::GroupLimit(quota, until) => {
            let group = cell(job.group.as_deref().unwrap_or_default(), 64);
            used_up("group_limit", format!("the group `{group}`"), quota, *until)
        }
        Obstacle::GroupHeld(until) => {
            let group = cell(job.group.as_deref().unwrap_or_default(), 64);
            let end = when::both(*until, *now);
            let message = format!(
                "a job in the group `{group}` was asked to retry later, so the whole group is waiting until {end}"
            );
            Reason { until: Some(*until), ..Reason::new("group_held", message) }
        }
        Obstacle::SetAside { .. } => return None,
    })
}

/// Every daemon that serves the job's type is failing to claim or to write.
fn failing(Facts { job, daemons, .. }: &Facts) -> Option<Reason> {
    let failures: Option<Vec<_>> = daemons::serving(&job.job_type, daemons)
        .map(|daemon| Some((&daemon.worker, daemon.failure.as_ref()?)))
        .collect();
    let (worker, failure) = failures?.into_iter().next()?;
    let worker = cell(worker, 80);
    let failure = first_line(failure, MAX_ERROR);
    Some(Reason::new("failing", format!("the claims or writes of {worker} are failing ({failure}): see its log")))
}

/// The job is waiting for an external worker.
fn external(Facts { now, job, daemons, .. }: &Facts) -> Option<Reason> {
    let asked = last_polled(&job.job_type, daemons)?;
    let message = no_worker_warning(&job.job_type, daemons, *now).unwrap_or_else(|| {
        let waits = format!("it is waiting for an external worker for `{}`", cell(&job.job_type, 64));
        if was_polled(&job.job_type, daemons) {
            format!("{waits} with free capacity: the last poll for jobs was {}", when::relative(asked, *now))
        } else {
            format!("{waits}, and none has polled for jobs yet: start one")
        }
    });
    Some(Reason::new("external_worker", message))
}

/// Every daemon that serves the job's type is running a suspect alone, to see whether it causes a crash.
fn isolation(Facts { now, job, daemons, latest, .. }: &Facts) -> Option<Reason> {
    let is_isolating = |daemon: &Daemon| {
        let running: Vec<&Job> = latest.iter().filter(|job| job.worker.as_ref() == Some(&daemon.worker)).collect();
        // `started_at` is the time of the claim, after which the suspect may first have waited up to one head start for
        // other attempts to end. So the isolation can last twice the head start.
        let is_early = |job: &Job| job.started_at.is_some_and(|at| now.since(at) < 2 * job.crashes.head_start());
        matches!(running[..], [only] if only.crashes.is_suspect() && is_early(only))
    };
    let serving: Vec<&Daemon> = daemons::serving(&job.job_type, daemons).collect();
    if serving.is_empty() || !serving.into_iter().all(is_isolating) {
        return None;
    }
    let message =
        "a job suspected of crashing the daemon is running in isolation: `jobq list --status running` shows it";
    Some(Reason::new("isolation", message.to_owned()))
}

/// All slots that the job's type may use are busy.
fn slots(Facts { job, daemons, concurrency, running, .. }: &Facts) -> Option<Reason> {
    let serving: Vec<&Daemon> = daemons::serving(&job.job_type, daemons).collect();
    let job_type = cell(&job.job_type, 64);
    if serving.iter().all(|daemon| daemon.busy >= daemon.slots) {
        let slots: u32 = serving.iter().map(|daemon| daemon.slots).sum();
        let message = format!(
            "all {slots} slots for `{job_type}` are busy: raise `worker.concurrency`, start another daemon, or wait \
             until one is free"
        );
        return Some(Reason::new("slots_full", message));
    }
    let share = |daemon: &&Daemon| match concurrency {
        Some(limit) => limit.get() as usize,
        None => default_share(daemon.slots as usize, daemon.plugins.len()),
    };
    let limit: usize = serving.iter().map(share).sum();
    let has_only_reserved = |daemon: &&Daemon| {
        let idle_types = daemon.plugins.len().saturating_sub(1);
        daemon.slots.saturating_sub(daemon.busy) as usize <= reserved_slots(daemon.slots as usize, idle_types)
    };
    let leaves_reserve = concurrency.is_none() && *running > 0 && serving.iter().all(has_only_reserved);
    if *running < limit && !leaves_reserve {
        return None;
    }
    let message = format!(
        "{running} jobs of `{job_type}` are running, which is the most that this type may run: raise \
         `jobs.{job_type}.concurrency`, or wait until one finishes"
    );
    Some(Reason::new("type_full", message))
}

/// Nothing keeps the job from running, so it is waiting for its turn.
fn next(Facts { now, job, .. }: &Facts) -> Reason {
    let message = format!(
        "it has been due for {}, and will start after jobs that have a higher priority or were due earlier",
        when::coarse(now.since(job.scheduled_at))
    );
    Reason::new("next", message)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use jobq_memory::Table;
    use jobq_queue::{Id, JobLink, JobType, NewJob, Pause, Payload, WaitTarget};

    use super::*;

    fn plugin(state: &str, digest: Option<&str>) -> PluginReport {
        PluginReport {
            job_type: "mail".into(),
            file: "mail.wasm".into(),
            state: state.into(),
            digest: digest.map(str::to_owned),
            reason: None,
            since: Timestamp::now(),
            attempts: 0,
        }
    }

    /// A due job that a daemon with a free slot serves.
    fn facts() -> Facts {
        let now = Timestamp::from_millis(1_800_000_000_000);
        let new = NewJob::new(JobType::parse("mail").unwrap(), Payload::parse("{}".to_owned(), 9).unwrap());
        let mut table = Table::new();
        table.enqueue(vec![new], now).unwrap();
        let daemon = Daemon {
            worker: "web-1".into(),
            pid: 1,
            started_at: now,
            seen_at: now,
            slots: 2,
            busy: 1,
            paused_at: None,
            failure: None,
            external_workers: Vec::new(),
            schedules: Vec::new(),
            plugins: vec![plugin("serving", Some("1"))],
        };
        let job = table.jobs().next().unwrap().clone();
        Facts {
            now,
            job,
            parents: Vec::new(),
            wait: None,
            obstacle: None,
            daemons: vec![daemon],
            concurrency: None,
            running: 0,
            latest: Vec::new(),
        }
    }

    fn waiting_for(target: WaitTarget) -> Option<Wait> {
        Some(jobq_queue::Wait { name: "go".into(), since: Timestamp::now(), target }.into())
    }

    type Change = fn(&mut Facts);

    #[test]
    fn the_first_obstacle_is_named() {
        let changes: [(&str, Change); 30] = [
            ("next", |_| ()),
            ("completed", |facts| facts.job.status = Status::Completed),
            ("dead", |facts| facts.job.status = Status::Dead),
            ("cancelled", |facts| facts.job.status = Status::Cancelled),
            ("running", |facts| (facts.job.status, facts.job.worker) = (Status::Running, Some("web-1".into()))),
            ("daemon_gone", |facts| (facts.job.status, facts.job.worker) = (Status::Running, Some("web-2".into()))),
            ("starting", |facts| facts.job.lease_until = Some(facts.now)),
            ("suspect", |facts| (facts.job.lease_until, facts.job.crashes.0) = (Some(facts.now), 2)),
            ("isolation", |facts| {
                facts.latest =
                    vec![Job { worker: Some("web-1".into()), started_at: Some(facts.now), ..facts.job.clone() }];
                facts.latest[0].crashes.0 = 2;
            }),
            ("parents", |facts| {
                let dependency = DependencyState::Waiting;
                facts.parents = vec![Relative { id: Id::stored("p"), status: Status::Failed, dependency }];
                facts.job.blocked = true;
            }),
            ("signal", |facts| {
                facts.wait = waiting_for(WaitTarget::Signal { deadline: None });
                facts.job.scheduled_at = facts.now.after(Duration::from_secs(9));
            }),
            ("jobs", |facts| {
                let listed = vec![JobLink { id: Id::stored("c"), job_type: "mail".into(), status: Status::Running }];
                facts.wait = waiting_for(WaitTarget::Jobs { total: 2, unfinished: 1, listed });
                facts.job.blocked = true;
            }),
            ("not_due", |facts| {
                facts.daemons.clear();
                facts.job.scheduled_at = facts.now.after(Duration::from_millis(1));
            }),
            ("retry", |facts| {
                (facts.job.status, facts.job.error) = (Status::Failed, Some("no answer".into()));
                facts.job.scheduled_at = facts.now.after(Duration::from_secs(9));
            }),
            ("paused", |facts| {
                let pause = Pause { since: facts.now, until: None, reason: None };
                facts.obstacle = Some(Obstacle::Paused(pause));
            }),
            ("type_limit", |facts| facts.obstacle = Some(Obstacle::TypeLimit(Quota::default(), None))),
            ("group_held", |facts| facts.obstacle = Some(Obstacle::GroupHeld(facts.now))),
            ("group_limit", |facts| facts.obstacle = Some(Obstacle::GroupLimit(Quota::default(), Some(facts.now)))),
            ("no_daemon", |facts| facts.daemons.clear()),
            ("no_daemon", |facts| {
                facts.job.status = Status::Running;
                facts.daemons.clear();
            }),
            ("no_plugin", |facts| facts.job.job_type = "male".into()),
            ("broken_plugin", |facts| facts.daemons[0].plugins = vec![plugin("broken", None)]),
            ("refused_plugin", |facts| facts.daemons[0].plugins = vec![plugin("refused", None)]),
            ("compiling", |facts| facts.daemons[0].plugins = vec![plugin("compiling", None)]),
            ("external_worker", |facts| facts.daemons[0].plugins = vec![plugin(PluginReport::EXTERNAL, None)]),
            ("set_aside", |facts| {
                facts.obstacle = Some(Obstacle::SetAside { error: "no".into(), retry_at: facts.now })
            }),
            ("failing", |facts| facts.daemons[0].failure = Some("cannot claim".into())),
            ("slots_full", |facts| facts.daemons[0].busy = 2),
            ("type_full", |facts| (facts.concurrency, facts.running) = (NonZeroU32::new(3), 3)),
            ("next", |facts| (facts.concurrency, facts.running) = (NonZeroU32::new(3), 2)),
        ];
        for (word, change) in changes {
            let mut facts = facts();
            change(&mut facts);
            assert_eq!(decide(&facts).word, word, "{facts:?}");
        }
    }

    #[test]
    fn the_remedy_for_a_cancelled_job_depends_on_who_cancelled_it() {
        let message = |by| {
            let mut facts = facts();
            (facts.job.status, facts.job.cancelled_by) = (Status::Cancelled, Some(by));
            decide(&facts).message
        };
        assert!(message(CancelledBy::Operator).ends_with("runs it again"));
        assert!(message(CancelledBy::Parent).contains("retry that parent"));
        assert!(!message(CancelledBy::Replacement).contains("retry"));
    }

    #[test]
    fn only_daemons_that_serve_the_type_have_slots_for_it() {
        let mut facts = facts();
        let idle = Daemon { busy: 0, plugins: Vec::new(), ..facts.daemons[0].clone() };
        facts.daemons[0].busy = 2;
        facts.daemons.push(idle);
        assert!(decide(&facts).message.starts_with("all 2 slots for `mail` are busy"));
        facts.daemons[1].plugins = vec![plugin("serving", Some("1"))];
        assert_eq!(decide(&facts).word, "next");
    }
}
