//! Query plans: no statement of an operation scans the jobs or sorts them (I8).

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::time::Duration;

use rusqlite::Result;

use super::db::open;
use super::db::session::Session;
use super::dispatch::{claim, gates, types};
use super::fleet::{daemons, incidents, schedules, versions};
use super::lifecycle::expire::Overdue;
use super::lifecycle::rescue::Expiry;
use super::lifecycle::{
    attempts, cancel, changes, edit, end_attempt, enqueue, expire, heartbeat, holders, lease_state, logs, rescue,
    retry, steps,
};
use super::options::QueueOptions;
use super::query::{bulk_select, find};
use super::retention::orphans::OrphanCursor;
use super::retention::prune::Prune;
use super::retention::{delete, orphans, prune};
use super::stats::{activity, completed, counts, upkeep};
use crate::liveness::workers::Workers;
use crate::model::retention::PruneCursor;
use crate::model::value::table_name::TableName;
use crate::{
    AfterTrip, AttemptFailure, AttemptWrite, Claim, Claimed, Daemon, Digest, DropSteps, Due, Edit, Event, Filter,
    Group, HookAdvance, HookState, Id, JobType, Key, LogLine, LogSource, NewJob, Next, OnHeldKey, OpenMode, Outcome,
    PauseScope, Payload, Progress, Quota, Rate, Receipt, Retention, RetryPolicies, ScheduleSpec, Status, StepBegin,
    StepFinish, Tick, Timestamp, TrialAttempt, TrialRules, TypeLimits, Want, WorkerName,
};

#[test]
fn no_operation_scans_the_jobs_or_sorts_them() {
    let directory = tempfile::tempdir().unwrap();
    let connection = open::writer(&QueueOptions::new(directory.path().join("queue.db")), OpenMode::Create).unwrap();
    let table = TableName::default();
    let session = Session::new(&connection, &table);
    run_every_operation(&session, &Workers::of(&directory.path().join("queue.db"), &table).unwrap());
    let plans: BTreeMap<String, Vec<String>> =
        session.texts().into_iter().map(|sql| (sql.clone(), plan(&session, &sql))).collect();
    assert!(plans.len() > 30, "only {} statements were seen", plans.len());
    for (sql, steps) in plans {
        for step in steps {
            // There are few daemons, plugins, versions, schedules, types with a state and running jobs, and one row of counts.
            let few = ["daemons", "plugins", "versions", "schedules", "types", "lease", "counted", "hooks"]
                .map(|few| format!("jobs__{few}"));
            let scans = step.starts_with("SCAN job") && !few.iter().any(|few| step.contains(few));
            let reads_one_row =
                sql.starts_with("SELECT 1 ") && sql.ends_with("LIMIT 1") || sql.starts_with("SELECT EXISTS (");
            assert!((!scans || reads_one_row) && !step.contains("TEMP B-TREE"), "{step}\n{sql}");
        }
    }
}

#[test]
fn counts_read_only_indexes() {
    let directory = tempfile::tempdir().unwrap();
    let connection = open::writer(&QueueOptions::new(directory.path().join("queue.db")), OpenMode::Create).unwrap();
    let table = TableName::default();
    let session = Session::new(&connection, &table);
    counts::counts(&session).unwrap();
    counts::due_within(&session, Duration::ZERO).unwrap();
    for sql in session.texts() {
        let steps = plan(&session, &sql);
        let is_cheap = |step: &String| {
            let of_new_jobs = step.starts_with("SEARCH jobs USING INTEGER PRIMARY KEY (rowid>?)");
            step.contains("USING COVERING INDEX")
                || of_new_jobs
                || step.contains("SUBQUERY")
                || step == "SCAN jobs__counted"
        };
        assert!(steps.iter().all(is_cheap), "{steps:?}\n{sql}");
    }
}

#[test]
fn a_selection_reads_the_index_of_its_state_and_sorts_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let connection = open::writer(&QueueOptions::new(directory.path().join("queue.db")), OpenMode::Create).unwrap();
    let table = TableName::default();
    let session = Session::new(&connection, &table);
    bulk_select::select(&session, &Filter::default()).unwrap();
    for sql in session.texts() {
        let steps = plan(&session, &sql);
        assert!(steps.iter().all(|step| step.contains("USING") && !step.contains("TEMP B-TREE")), "{steps:?}\n{sql}");
    }
}

#[test]
fn every_set_of_states_in_the_sql_matches_the_state_machine() {
    let directory = tempfile::tempdir().unwrap();
    let connection = open::writer(&QueueOptions::new(directory.path().join("queue.db")), OpenMode::Create).unwrap();
    let table = TableName::default();
    let session = Session::new(&connection, &table);
    run_every_operation(&session, &Workers::of(&directory.path().join("queue.db"), &table).unwrap());
    counts::counts(&session).unwrap();
    let schema = "SELECT group_concat(sql, char(10)) FROM sqlite_schema";
    let schema: String = connection.query_row(schema, [], |row| row.get(0)).unwrap();
    let of = |is_in: fn(Status) -> bool| Status::ALL.into_iter().filter(|status| is_in(*status)).collect();
    let waiting: BTreeSet<Status> = of(|status| status.after(Event::Claim).is_some());
    let unfinished = of(|status| !status.is_terminal());
    let finished = of(Status::is_terminal);
    let known = [waiting, unfinished, finished];
    let mut seen = BTreeSet::new();
    for sql in session.texts().into_iter().chain([schema]) {
        for set in sets_of_states(&sql) {
            assert!(known.contains(&set), "{set:?}\n{sql}");
            seen.insert(set);
        }
    }
    assert_eq!(seen.len(), known.len());
    let held: BTreeSet<Status> = of(|status| status.after(Event::Complete).is_some());
    assert_eq!(held, BTreeSet::from([Status::Running]), "a fence requires `running`");
}

/// Each `status IN ('a', 'b')` and `status = 'a' OR status = 'b'` with more than one state.
fn sets_of_states(sql: &str) -> Vec<BTreeSet<Status>> {
    let sql = sql.split_whitespace().collect::<Vec<_>>().join(" ");
    let lists = sql.split("status IN (").skip(1).filter_map(|rest| rest.split(')').next());
    let words = |list: &str| list.split('\'').filter_map(Status::parse).collect();
    let mut sets: Vec<BTreeSet<Status>> = lists.map(words).collect();
    let starts = sql.match_indices("status = '").map(|(at, _)| at);
    sets.extend(starts.filter(|at| !sql[..*at].ends_with(" OR ")).map(|at| chain(&sql[at..])));
    sets.retain(|set| set.len() > 1);
    sets
}

/// The states of `status = 'a' OR status = 'b'` at the start of `rest`.
fn chain(mut rest: &str) -> BTreeSet<Status> {
    let mut set = BTreeSet::new();
    while let Some((word, after)) = rest.strip_prefix("status = '").and_then(|rest| rest.split_once('\'')) {
        set.extend(Status::parse(word));
        rest = after.strip_prefix(" OR ").unwrap_or_default();
    }
    set
}

fn plan(session: &Session<'_>, sql: &str) -> Vec<String> {
    let mut explain = session.connection().prepare(&format!("EXPLAIN QUERY PLAN {sql}")).unwrap();
    for parameter in 1..=explain.parameter_count() {
        explain.raw_bind_parameter(parameter, 1).unwrap();
    }
    let mut rows = explain.raw_query();
    let mut steps = Vec::new();
    while let Some(row) = rows.next().unwrap() {
        steps.push(row.get("detail").unwrap());
    }
    steps
}

fn run_every_operation(db: &Session<'_>, workers: &Workers) {
    let ends: [fn(&Session<'_>, &Receipt) -> Result<AttemptWrite>; 5] = [
        |db, end| end_attempt::complete(db, end, "", &[]),
        |db, end| end_attempt::fail(db, end, &failure()),
        |db, end| end_attempt::snooze(db, end, Duration::ZERO),
        end_attempt::requeue,
        |db, end| end_attempt::unclaim(db, std::slice::from_ref(&end.lease)).map(|()| AttemptWrite::Done),
    ];
    for end in ends {
        let claimed = claimed(db);
        heartbeat::renew(db, std::slice::from_ref(&claimed.lease), Duration::ZERO).unwrap();
        let expiry = Some(Expiry { horizon: db.now(), max_lease: Duration::ZERO });
        rescue::precheck(db, workers, expiry, 9).unwrap();
        let progress = Some((1, String::new()));
        heartbeat::save_progress(db, &[Progress { lease: claimed.lease.clone(), lines: vec![line()], progress }])
            .unwrap();
        lease_state::states(db, std::slice::from_ref(&claimed.lease)).unwrap();
        steps_of(db, &claimed);
        assert_eq!(end(db, &receipt(&claimed)).unwrap(), AttemptWrite::Done);
        lease_state::states(db, std::slice::from_ref(&claimed.lease)).unwrap();
        find::find(db, &claimed.id).unwrap();
        find::resolve(db, &Id::stored("0193a5c2")).unwrap();
        find::holder(db, &job_type(), "k", Some(claimed.lease.clone())).unwrap();
        attempts::attempts(db, &claimed.id).unwrap();
        logs::logs(db, &claimed.id, 0).unwrap();
        logs::trim(db, claimed.lease.job).unwrap();
        edit::edit(db, &claimed.id, &Edit { due: Some(Due::In(Duration::ZERO)), ..Edit::default() }).unwrap();
        cancel::cancel(db, &claimed.id).unwrap();
        changes::changes(db, &claimed.id).unwrap();
        retry::retry(db, &claimed.id, &RetryPolicies::default(), &DropSteps::From("s".to_owned())).unwrap();
        cancel::cancel_many(db, &[claimed.lease.job], &Status::ALL).unwrap();
        retry::retry_many(db, &[claimed.lease.job], &Status::ALL, &RetryPolicies::default(), &DropSteps::All).unwrap();
        cancel::cancel(db, &claimed.id).unwrap();
        delete::delete_many(db, &[claimed.lease.job], &[]).unwrap();
    }
    let late = claimed(db);
    expire::expire_claimed(db, &late.lease).unwrap();
    let start_within = BTreeMap::from([(late.job_type, Duration::ZERO)]);
    expire::expire(db, &Overdue { start_within, limit: 9 }).unwrap();
    versions_of(db);
    claimed(db);
    let expiry = Some(Expiry { horizon: db.now(), max_lease: Duration::ZERO });
    let (evidence, _) = rescue::precheck(db, workers, expiry, 9).unwrap().unwrap();
    rescue::rescue(db, &RetryPolicies::default(), &evidence, expiry, 9).unwrap();
    rescue::holds_jobs(db, "tester").unwrap();
    counts::has_running(db).unwrap();
    daemons::seen_at(db, "tester").unwrap();
    let all = Some(Duration::ZERO);
    let retention = Retention { completed: all, cancelled: all, dead: all };
    prune::prune(db, &Prune { retention, limit: 9, from: PruneCursor::default() }).unwrap();
    let (left, _) = orphans::find(db, OrphanCursor::default()).unwrap();
    orphans::delete(db, &left).unwrap();
    hooks(db);
    schedules::set(db, &[schedule()]).unwrap();
    let schedule = schedules::schedules(db).unwrap().all.remove(0);
    schedules::tick(db, &Tick { schedule, next_at: None, last_at: None, jobs: vec![] }).unwrap();
    schedules::record_error(db, "s", "").unwrap();
    schedules::pause(db, "s").unwrap();
    schedules::resume(db, "s").unwrap();
    schedules::set(db, &[]).unwrap();
    daemons::announce(db, &daemon()).unwrap();
    daemons::set_quiet(db, "tester", true).unwrap();
    daemons::is_quiet(db, "tester").unwrap();
    daemons::set_quiet(db, "tester", false).unwrap();
    limits_and_groups(db);
    daemons::retire(db, "tester").unwrap();
    activity::write(db).unwrap();
    upkeep::precheck(db).unwrap();
    upkeep::run(db).unwrap();
    completed::recount(db).unwrap();
    activity::read(db, Duration::ZERO).unwrap();
}

fn hooks(db: &Session<'_>) {
    let mut advance = HookAdvance { hook: "h".into(), before: None, after: HookState::default(), job: Some(new_job()) };
    incidents::advance_hook(db, &advance).unwrap();
    incidents::version_quarantined(db, "work", Digest([7; 32]), "").unwrap();
    incidents::pending_events(db, "h").unwrap();
    advance.before = Some(HookState::default());
    advance.job = None;
    incidents::advance_hook(db, &advance).unwrap();
}

fn versions_of(db: &Session<'_>) {
    let claimed = claimed(db);
    let version = (claimed.job_type.clone(), Digest([7; 32]));
    versions::activate(db, &version).unwrap();
    end_attempt::fail(db, &receipt(&claimed), &failure()).unwrap();
    versions::versions(db).unwrap();
    versions::release(db, &claimed.job_type).unwrap();
    versions::precheck(db, &version).unwrap();
    versions::refund_attempts(db, &version).unwrap();
    cancel::cancel(db, &claimed.id).unwrap();
}

fn steps_of(db: &Session<'_>, claimed: &Claimed) {
    let (lease, name) = (claimed.lease.clone(), "s".to_owned());
    steps::begin(db, &StepBegin { lease: lease.clone(), attempt: 1, digest: None, name: name.clone(), position: 1 })
        .unwrap();
    let finish = StepFinish { lease: lease.clone(), name: name.clone(), value: vec![], hold: Duration::ZERO };
    steps::finish(db, &finish).unwrap();
    steps::finish(db, &finish).unwrap();
    steps::load(db, &lease).unwrap();
    steps::steps(db, &claimed.id).unwrap();
    steps::forget(db, &lease, &[name]).unwrap();
}

fn limits_and_groups(db: &Session<'_>) {
    let rate = Rate { starts: NonZeroU32::MAX, period: Duration::from_secs(1), burst: NonZeroU32::MAX };
    let quota = Quota { max_running: Some(NonZeroU32::MAX), rate: Some(rate) };
    let limits = TypeLimits { total: quota, per_group: quota };
    types::set_limits(db, &[(job_type(), limits)]).unwrap();
    let of_group = |group| NewJob { group: Some(Group::parse(group).unwrap()), ..new_job() };
    let jobs = ["a", "a", "b"].map(of_group);
    enqueue::enqueue(db, &jobs).unwrap();
    gates::obstacle(db, &jobs[0].id).unwrap();
    assert!(claim::claim(db, &request()).unwrap().jobs.len() >= jobs.len());
    types::pause(db, &PauseScope::AllTypes, None, None).unwrap();
    gates::states(db).unwrap();
    types::resume(db, &PauseScope::AllTypes).unwrap();
}

fn job_type() -> JobType {
    JobType::parse("work").unwrap()
}

fn new_job() -> NewJob {
    let due = Due::At(Timestamp::from_millis(1_700_000_000_000));
    NewJob { due, ..NewJob::new(job_type(), Payload::parse("{}".into(), 9).unwrap()) }
}

fn request() -> Claim {
    let wants = vec![Want { job_type: job_type(), slots: 9, ahead: 0 }];
    Claim { wants, slots: 9, lease: Duration::ZERO, worker: WorkerName::new("tester") }
}

fn claimed(db: &Session<'_>) -> Claimed {
    let keyed = NewJob { key: Some(Key::parse("k").unwrap()), ..new_job() };
    let held = NewJob { id: Id::generate(), ..keyed.clone() };
    let on_held_key = OnHeldKey::Replace { max_wait: None };
    let replaces = NewJob { id: Id::generate(), on_held_key, ..keyed.clone() };
    holders::of_schedule(db, "nightly").unwrap();
    enqueue::enqueue(db, &[keyed, held, replaces]).unwrap();
    claim::precheck(db, &request()).unwrap();
    claim::claim(db, &request()).unwrap().jobs.remove(0)
}

fn receipt(claimed: &Claimed) -> Receipt {
    Receipt {
        lease: claimed.lease.clone(),
        job_type: claimed.job_type.clone(),
        scheduled_at: claimed.scheduled_at,
        attempt: claimed.attempt,
        duration: Duration::ZERO,
        fuel: None,
        peak_memory: None,
        digest: None,
        lines: vec![line()],
        drops_steps: true,
        trial: Some(Box::new(on_trial(claimed))),
        group_hold: Some(Duration::ZERO),
        trace_parent: None,
    }
}

fn on_trial(claimed: &Claimed) -> TrialAttempt {
    let (job_type, digest) = (claimed.job_type.clone(), Digest([7; 32]));
    let rules = TrialRules { attempts: 2, trip: 1, on: BTreeSet::from([Outcome::Failed]), then: AfterTrip::Rollback };
    TrialAttempt { job_type, digest, scheduled_at: claimed.scheduled_at, rules, dead_on: BTreeSet::new() }
}

fn line() -> LogLine {
    LogLine {
        attempt: 1,
        lease: 1,
        time: Timestamp::from_millis(0),
        source: LogSource::Log,
        level: None,
        message: String::new(),
    }
}

fn failure() -> AttemptFailure {
    AttemptFailure { outcome: Outcome::Failed, error: String::new(), next: Next::Dead }
}

fn schedule() -> ScheduleSpec {
    let [name, job_type, payload, zone, missed, overlap] =
        ["s", "work", "{}", "UTC", "last", "allow"].map(str::to_owned);
    ScheduleSpec { name, job_type, payload, cron: None, every_ms: Some(1_000), zone, missed, overlap, jitter_ms: 0 }
}

fn daemon() -> Daemon {
    let now = Timestamp::now();
    Daemon {
        worker: "tester".into(),
        pid: 1,
        started_at: now,
        seen_at: now,
        slots: 1,
        busy: 0,
        quiet_since: None,
        plugins: vec![],
    }
}
