//! Picks the reason to report when several keep a job from running.

use super::facts::Facts;
use super::reason::Reason;
use super::{fleet_checks, job_checks};
use crate::api::format::when;

/// The checks, in the order in which they are tried. Each check may assume that the earlier ones found nothing.
const CHECKS: [fn(&Facts) -> Option<Reason>; 13] = [
    job_checks::state,
    job_checks::set_aside,
    job_checks::stuck,
    job_checks::wait,
    job_checks::parents,
    job_checks::due,
    job_checks::tenant,
    fleet_checks::service,
    job_checks::pause_or_limit,
    fleet_checks::failing,
    fleet_checks::external,
    fleet_checks::isolation,
    fleet_checks::slots,
];

/// Returns the first reason that keeps the job from running.
pub(super) fn decide(facts: &Facts) -> Reason {
    for check in CHECKS {
        if let Some(reason) = check(facts) {
            return reason;
        }
    }
    next(facts)
}

/// Returns the reason to report if no check has found one: the job is only waiting for its turn.
fn next(Facts { now, job, .. }: &Facts) -> Reason {
    let message = format!(
        "it has been due for {}, and will start after jobs that have a higher priority or were due earlier",
        when::coarse(now.since(job.scheduled_at))
    );
    Reason::new("next", message)
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU32;
    use std::time::Duration;

    use jobq_memory::Table;
    use jobq_queue::{
        AwaitedJobs, AwaitedLink, CancelledBy, Daemon, DependencyState, Id, Job, JobLink, JobType, NewJob, Obstacle,
        Pause, Payload, PluginReport, PluginSource, PluginState, Quota, Relative, Status, Timestamp, Wait, WaitKind,
        Waits,
    };

    use super::*;
    use crate::api::jobs::waits::Suspension;

    fn plugin(state: PluginState, digest: Option<&str>) -> PluginReport {
        PluginReport {
            job_type: "mail".into(),
            source: PluginSource::File("mail.wasm".into()),
            state,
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
            settings: jobq_queue::SettingsReport::default(),
            schedules: Vec::new(),
            plugins: vec![plugin(PluginState::Serving, Some("1"))],
        };
        let job = table.jobs().next().unwrap().clone();
        Facts {
            now,
            job,
            parents: Vec::new(),
            wait: None,
            steps: Vec::new(),
            signals: Vec::new(),
            obstacle: None,
            daemons: vec![daemon],
            report_name: "mail".to_owned(),
            tenant: None,
            concurrency: None,
            pattern: None,
            running: 0,
            latest: Vec::new(),
        }
    }

    fn waiting_for(kind: WaitKind, awaited: Vec<AwaitedJobs>) -> Option<Suspension> {
        let wait = Wait { name: "go".into(), kind, since: Timestamp::now(), deadline: None };
        Suspension::of(&Waits { current: vec![wait], awaited, signals: Vec::new() })
    }

    type Change = fn(&mut Facts);

    #[test]
    fn the_first_obstacle_is_named() {
        let changes: [(&str, Change); 32] = [
            ("next", |_| ()),
            ("completed", |facts| facts.job.status = Status::Completed),
            ("dead", |facts| facts.job.status = Status::Dead),
            ("cancelled", |facts| facts.job.status = Status::Cancelled),
            ("running", |facts| {
                facts.job.status = Status::Running;
                facts.job.worker = Some("web-1".into());
            }),
            ("daemon_gone", |facts| {
                facts.job.status = Status::Running;
                facts.job.worker = Some("web-2".into());
            }),
            ("starting", |facts| facts.job.lease_until = Some(facts.now)),
            ("suspect", |facts| {
                facts.job.lease_until = Some(facts.now);
                facts.job.crashes.0 = 2;
            }),
            ("isolation", |facts| {
                let mut running =
                    Job { worker: Some("web-1".into()), started_at: Some(facts.now), ..facts.job.clone() };
                running.crashes.0 = 2;
                facts.latest = vec![running.into()];
            }),
            ("parents", |facts| {
                let dependency = DependencyState::Waiting;
                facts.parents = vec![Relative { id: Id::stored("p"), status: Status::Failed, dependency }];
                facts.job.blocked = true;
            }),
            ("signal", |facts| {
                facts.wait = waiting_for(WaitKind::Signal, Vec::new());
                facts.job.scheduled_at = facts.now.after(Duration::from_secs(9));
            }),
            ("jobs", |facts| {
                let job = JobLink { id: Id::stored("c"), job_type: "mail".into(), status: Status::Running };
                let awaited = AwaitedJobs::new("go".into(), vec![AwaitedLink { job, error: None }]);
                facts.wait = waiting_for(WaitKind::Jobs, vec![awaited]);
                facts.job.blocked = true;
            }),
            ("not_due", |facts| {
                facts.daemons.clear();
                facts.job.scheduled_at = facts.now.after(Duration::from_millis(1));
            }),
            ("retry", |facts| {
                facts.job.status = Status::Failed;
                facts.job.error = Some("no answer".into());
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
            ("no_plugin", |facts| facts.report_name = "male".into()),
            ("broken_plugin", |facts| facts.daemons[0].plugins = vec![plugin(PluginState::Broken, None)]),
            ("refused_plugin", |facts| facts.daemons[0].plugins = vec![plugin(PluginState::Refused, None)]),
            ("compiling", |facts| facts.daemons[0].plugins = vec![plugin(PluginState::Compiling, None)]),
            ("external_worker", |facts| facts.daemons[0].plugins = vec![plugin(PluginState::External, None)]),
            ("set_aside", |facts| {
                facts.obstacle = Some(Obstacle::SetAside { error: "no".into(), retry_at: facts.now })
            }),
            ("failing", |facts| facts.daemons[0].failure = Some("cannot claim".into())),
            ("slots_full", |facts| facts.daemons[0].busy = 2),
            ("slots_reserved", |facts| {
                facts.daemons[0]
                    .plugins
                    .push(PluginReport { job_type: "idle".into(), ..plugin(PluginState::Serving, Some("1")) });
                facts.running = 1;
            }),
            ("next", |facts| {
                for state in [PluginState::Broken, PluginState::External] {
                    facts.daemons[0].plugins.push(PluginReport { job_type: state.to_string(), ..plugin(state, None) });
                }
                facts.running = 1;
            }),
            ("type_full", |facts| {
                facts.concurrency = NonZeroU32::new(3);
                facts.running = 3;
            }),
            ("next", |facts| {
                facts.concurrency = NonZeroU32::new(3);
                facts.running = 2;
            }),
        ];
        for (code, change) in changes {
            let mut facts = facts();
            change(&mut facts);
            assert_eq!(decide(&facts).code, code, "{facts:?}");
        }
    }

    #[test]
    fn the_remedy_for_a_cancelled_job_depends_on_who_cancelled_it() {
        let message = |by| {
            let mut facts = facts();
            facts.job.status = Status::Cancelled;
            facts.job.cancelled_by = Some(by);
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
        facts.daemons[1].plugins = vec![plugin(PluginState::Serving, Some("1"))];
        assert_eq!(decide(&facts).code, "next");
    }
}
