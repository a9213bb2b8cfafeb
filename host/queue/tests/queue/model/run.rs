//! Runs a history on one backend and records what happens.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use jobq_harness::Backend;
use jobq_queue::policy::wait::Candidate;
use jobq_queue::{
    AttemptFailure, AttemptWrite, Cancelled, Cascade, Claimed, Claims, Dependency, Digest, DropSteps, Edit, Edited,
    Filter, Group, HookAdvance, HookState, Id, Job, JobRef, JobType, Key, KeyedResponse, ManualClock, NamedWait,
    NewJob, OnDuplicate, Outcome, PauseScope, Payload, Progress, Receipt, Recipient, RequestKey, Retention, Retried,
    ScheduleSpec, Signal, Status, StepBegin, StepFail, StepFinish, StepWait, StepWrite, Store, StoreError, Tags, Tick,
    Ticked, Timestamp, TypeLimits, WaitCondition, WaitReply, Want, WriteContext,
};

use super::backend::{self, Application};
use super::daemons::Daemons;
use super::invariants::{Fact, Oracle};
use super::operation::{Bulk, Condition, GROUP_HOLD, MINUTE, Operation, Pick, Route, START_WITHIN, Spec, TYPES, Work};
use super::reads;
use super::stop::{Checked, Stop, ensure};
use crate::store::{job_type, line, receipt};

const START: Timestamp = Timestamp::from_millis(1_800_000_000_000);
const SCHEDULES: [&str; 2] = ["hourly", "nightly"];

pub(super) struct Run {
    pub(super) store: Arc<dyn Store>,
    pub(super) clock: ManualClock,
    pub(super) oracle: Oracle,
    daemons: Daemons,
    application: Application,
    /// The number of ids and payloads that have been generated.
    serial: usize,
    /// Every lease that was granted.
    leases: Vec<Claimed>,
    /// The newest plugin version of each type.
    versions: BTreeMap<JobType, Digest>,
    /// Row numbers differ between backends, so the transcript shows ids instead.
    ids: BTreeMap<JobRef, Id>,
    lines: Vec<String>,
}

impl Run {
    /// Returns one line for each operation, reply and changed job.
    pub(super) async fn transcript(backend: Backend, history: &[Operation]) -> Result<Vec<String>, String> {
        let clock = ManualClock::new(START);
        let (store, application) = backend::open(backend, clock.clone()).await;
        let (oracle, leases, lines) = Default::default();
        let (versions, ids) = Default::default();
        let daemons = Daemons::new();
        let mut run = Self { store, clock, oracle, daemons, application, serial: 0, leases, versions, ids, lines };
        let result = run.all(history).await;
        run.store.close().await;
        run.application.drop_queue().await;
        match result {
            Ok(()) => Ok(run.lines),
            Err(Stop(violation)) => {
                let last = run.lines[run.lines.len().saturating_sub(30)..].join("\n");
                Err(format!("{backend:?}: {violation}\n{last}"))
            }
        }
    }

    async fn all(&mut self, history: &[Operation]) -> Checked {
        for operation in history.iter().chain([&Operation::Inspect]) {
            self.step(operation).await?;
        }
        // Backends may wake a worker at different times, so what follows isn't compared.
        let compared = self.lines.len();
        super::liveness::drain(self).await?;
        self.lines.truncate(compared);
        Ok(())
    }

    /// Runs one operation and checks the invariants.
    pub(super) async fn step(&mut self, operation: &Operation) -> Checked<Fact> {
        self.clock.set(self.clock.now().after(Duration::from_millis(1)));
        self.lines.push(format!("{operation:?}"));
        let fact = self.apply(operation).await?;
        let mut jobs = self.store.list(Filter::default()).await?.jobs;
        jobs.reverse();
        self.ids.extend(jobs.iter().map(|job| (job.reference, job.id.clone())));
        let changed: Vec<&Job> = jobs.iter().filter(|job| self.oracle.job(&job.id) != Some(job)).collect();
        changed.into_iter().for_each(|job| self.note(job));
        self.note(&jobs.iter().map(|job| job.id.as_str()).collect::<Vec<_>>().join(" "));
        self.daemons.check_leases(&fact, &jobs, self.clock.now())?;
        self.oracle.check(&fact, jobs, self.clock.now())?;
        Ok(fact)
    }

    /// Adds a value to the transcript.
    pub(super) fn note(&mut self, value: &impl Debug) {
        let text = format!("{value:?}");
        let mut parts = text.split("JobRef(");
        let mut line = format!("  {}", parts.next().unwrap());
        for (seq, rest) in parts.map(|part| part.split_once(')').unwrap()) {
            line += self.ids[&JobRef::from_seq(seq.parse().unwrap())].as_str();
            line += rest;
        }
        self.lines.push(line);
    }

    fn noted<T: Debug>(&mut self, value: T) -> T {
        self.note(&value);
        value
    }

    async fn apply(&mut self, operation: &Operation) -> Checked<Fact> {
        let store = self.store.clone();
        let now = self.clock.now();
        let scope = |index: Option<usize>| index.map_or(PauseScope::AllTypes, |index| PauseScope::Type(named(index)));
        match *operation {
            Operation::Enqueue(ref specs) => {
                let jobs = self.new_jobs(specs, false);
                let results = self.noted(unless_cycle(store.enqueue(WriteContext::local(), jobs.clone()).await)?);
                return Ok(Fact::Enqueued(jobs.into_iter().zip(results.unwrap_or_default()).collect()));
            }
            Operation::EnqueueOnce { key, body, ref specs } => {
                let request = RequestKey { key: Digest([key; 32]), body: Digest([body; 32]) };
                let jobs = self.new_jobs(specs, false);
                self.note(&store.replay(request).await?);
                let response =
                    self.noted(unless_cycle(store.enqueue_once(WriteContext::local(), request, jobs.clone()).await)?);
                if let Some(KeyedResponse::First(results)) = response {
                    return Ok(Fact::Enqueued(jobs.into_iter().zip(results).collect()));
                }
            }
            Operation::Insert(ref specs) => return Ok(self.insert(specs).await),
            Operation::Claim { worker, slots, per_type, ahead } => {
                let wants =
                    (0..TYPES.len()).map(|index| Want { job_type: named(index), slots: per_type[index], ahead });
                let claims = store.claim(self.daemons.claim(worker, wants.collect(), slots)).await?;
                return Ok(self.claimed(claims));
            }
            Operation::Work { lease, is_valid, ref work } => return self.work(lease, is_valid, work).await,
            Operation::Signal { job, name, route } => return self.signal(job, name, route).await,
            Operation::Cancel(job) => {
                let Some(id) = self.pick(job, |status| !status.is_terminal()) else { return Ok(Fact::Nothing) };
                if let Cancelled::From(_) = self.noted(store.cancel(WriteContext::local(), &id).await?) {
                    return Ok(Fact::Cancelled(vec![id]));
                }
            }
            Operation::Retry { job, drop_steps, new_payload } => return self.retry(job, drop_steps, new_payload).await,
            Operation::Edit { job, priority, due, group } => {
                let Some(id) = self.pick(job, |status| !status.is_terminal()) else { return Ok(Fact::Nothing) };
                let payload = Some(self.payload());
                let due = due.map(|due| due.due(now));
                let group = group.map(group_of);
                let edit = Edit { payload, priority, due, group, ..Edit::default() };
                if self.noted(store.edit(WriteContext::local(), &id, edit).await?) == Edited::Done {
                    return Ok(Fact::Edited(id));
                }
            }
            Operation::Bulk { action, status, job_type, limit } => {
                return self.bulk(action, status, job_type, limit).await;
            }
            Operation::Pause { job_type, minutes } => {
                let length = minutes.map(|minutes| minutes * MINUTE);
                let pause =
                    self.noted(store.pause(WriteContext::local(), scope(job_type), length, Some("why".into())).await?);
                return Ok(Fact::Paused(scope(job_type), Some(pause)));
            }
            Operation::Resume { job_type } => {
                self.note(&store.resume(WriteContext::local(), scope(job_type)).await?);
                return Ok(Fact::Paused(scope(job_type), None));
            }
            Operation::SetLimits { job_type, total, per_group } => {
                let limits = TypeLimits { total: total.quota(), per_group: per_group.quota() };
                store.set_limits(WriteContext::local(), vec![(named(job_type), limits)]).await?;
                return Ok(Fact::Limited(named(job_type), limits));
            }
            Operation::Expire { by_type } => {
                let deadlines = by_type.then(|| (named(0), START_WITHIN)).into_iter().collect();
                let expired = store.expire(deadlines, 999).await?;
                return Ok(Fact::Expired(self.noted(expired.into_iter().map(|job| job.id).collect())));
            }
            Operation::Rescue { daemon } => return self.rescue(daemon).await,
            Operation::Reload { daemon, settings } => self.daemons.reload(daemon, settings),
            Operation::Prune(minutes) => return self.prune(minutes).await,
            Operation::Activate { job_type, version } => {
                self.versions.insert(named(job_type), Digest([version; 32]));
                store.activate_versions(vec![(named(job_type), Digest([version; 32]))]).await?;
                return Ok(Fact::Activated(named(job_type)));
            }
            Operation::SetSchedules(minutes, keeps_first) => {
                let specs = SCHEDULES.into_iter().zip(minutes).filter_map(|(name, every)| Some(schedule(name, every?)));
                let remove = SCHEDULES.into_iter().skip(usize::from(keeps_first)).map(str::to_owned).collect();
                self.note(&store.set_schedules(specs.collect(), remove).await?);
            }
            Operation::PauseSchedule { name, is_paused: true } => {
                self.note(&store.pause_schedule(SCHEDULES[name]).await?)
            }
            Operation::PauseSchedule { name, .. } => self.note(&store.resume_schedule(SCHEDULES[name]).await?),
            Operation::Tick { name, is_exclusive } => return self.tick(SCHEDULES[name], is_exclusive).await,
            Operation::AdvanceHook => {
                let events = self.noted(store.pending_hook_events("hook").await?);
                let after = HookState {
                    watermark: events.newest,
                    last_at: Some(now),
                    late_types: [events.newest.to_string()].into(),
                };
                let advance = HookAdvance { hook: "hook".into(), before: events.state, after, job: None };
                self.note(&(store.advance_hook(advance.clone()).await?, store.advance_hook(advance).await?));
            }
            Operation::Clock(minutes) => self.clock.set(Timestamp::from_millis(now.as_millis() + minutes * 60_000)),
            Operation::Inspect => self.inspect().await?,
        }
        Ok(Fact::Nothing)
    }

    /// Does what a daemon's reaper does: looks for overdue attempts, and rescues the lost ones.
    async fn rescue(&mut self, daemon: u8) -> Checked<Fact> {
        let store = self.store.clone();
        let now = self.clock.now();
        let attempts = self.noted(store.running_attempts().await?);
        self.daemons.check_deadlines(&attempts, self.oracle.jobs(), now)?;

        let asked = Daemons::time_of(daemon, now);
        let rescued = self.noted(store.rescue(Some(asked), 999).await?);
        let after = store.list(Filter::default()).await?.jobs;
        self.daemons.check_rescue(self.oracle.jobs(), &after, asked, now)?;
        Ok(Fact::Rescued(rescued.into_iter().map(|job| job.id).collect()))
    }

    async fn inspect(&mut self) -> Checked {
        let found = reads::everything(&*self.store, &self.oracle).await?;
        found.iter().for_each(|value| self.note(value));
        Ok(())
    }

    /// Picks a job whose status `fits`. `Pick::Recent(9)` and above ignore the status, to test unsuitable jobs too.
    fn pick(&self, pick: Pick, fits: fn(Status) -> bool) -> Option<Id> {
        let jobs = self.oracle.jobs().iter().filter(|job| matches!(pick, Pick::Recent(9..)) || fits(job.status));
        pick.of(&jobs.map(|job| job.id.clone()).collect::<Vec<_>>())
    }

    fn payload(&mut self) -> Payload {
        self.serial += 1;
        Payload::parse(format!("[{}]", self.serial), 99).unwrap()
    }

    fn new_job(&mut self, job_type: JobType) -> NewJob {
        let payload = self.payload();
        NewJob { id: Id::stored(&format!("job{}", self.serial)), ..NewJob::new(job_type, payload) }
    }

    /// Builds a job for each spec. Its parents are picked from the existing jobs and the earlier specs, and also from
    /// the later specs if `any_order` is set.
    fn new_jobs(&mut self, specs: &[Spec], any_order: bool) -> Vec<NewJob> {
        let blank: Vec<NewJob> = specs.iter().map(|spec| self.new_job(named(spec.job_type))).collect();
        let with_options = |(index, spec): (usize, &Spec)| {
            let new = blank.iter().take(if any_order { blank.len() } else { index }).map(|job| job.id.clone());
            let parents: Vec<Id> = self.oracle.jobs().iter().map(|job| job.id.clone()).chain(new).collect();
            let after: BTreeMap<Id, bool> =
                spec.after.iter().filter_map(|(pick, any_end)| Some((pick.of(&parents)?, *any_end))).collect();
            let replace = |max_wait: Option<u32>| OnDuplicate::Replace { max_wait: max_wait.map(|wait| wait * MINUTE) };
            NewJob {
                priority: spec.priority,
                due: spec.due.due(self.clock.now()),
                max_attempts: spec.max_attempts,
                key: spec.key.map(|key| Key::parse(&format!("key{key}")).unwrap()),
                on_duplicate: spec.replace.map_or(OnDuplicate::Keep, replace),
                unique_for: spec.unique_for.then_some(5 * MINUTE),
                group: spec.group.map(group_of),
                tags: Tags::stored(if spec.priority == 0 { "{}" } else { r#"{"urgent":"yes"}"# }),
                start_within: spec.start_within.then_some(START_WITHIN),
                after: after.into_iter().map(|(parent, any_end)| Dependency { parent, any_end }).collect(),
                ..blank[index].clone()
            }
        };
        specs.iter().enumerate().map(with_options).collect()
    }

    async fn insert(&mut self, specs: &[Spec]) -> Fact {
        let jobs = self.new_jobs(specs, true);
        let of_job = |job: &NewJob| job.after.iter().map(|after| (job.id.clone(), after.clone())).collect::<Vec<_>>();
        let dependencies: Vec<(Id, Dependency)> = jobs.iter().flat_map(of_job).collect();
        self.application.insert(jobs.clone(), &dependencies, self.clock.now()).await;
        Fact::Inserted(jobs)
    }

    /// Records a claim. The exhausted types stay out of the transcript, because backends differ in how far ahead they
    /// look. Only the oracle checks them.
    fn claimed(&mut self, claims: Claims) -> Fact {
        claims.jobs.iter().for_each(|job| self.note(job));
        self.leases.extend(claims.jobs.iter().cloned());
        Fact::Claimed(claims)
    }

    async fn work(&mut self, pick: Pick, is_valid: bool, work: &Work) -> Checked<Fact> {
        let leases: Vec<&Claimed> = self.leases.iter().filter(|job| !is_valid || self.oracle.holds(job)).collect();
        let Some(job) = pick.of(&leases).cloned() else { return Ok(Fact::Nothing) };
        let store = self.store.clone();
        let lease = job.lease.clone();
        let end = self.receipt(&job);
        let mut follow_ups = Vec::new();
        let is_written = match *work {
            Work::Complete { follow_ups: ref specs, drops_steps } => {
                follow_ups = self.new_jobs(specs, false);
                let written = store.complete(Receipt { drops_steps, ..end }, "done".into(), follow_ups.clone()).await;
                let Some(written) = self.noted(unless_cycle(written)?) else { return Ok(Fact::Nothing) };
                written == AttemptWrite::Done
            }
            // Only a job with a history can be stuck.
            Work::Fail { outcome: Outcome::Stuck, .. } if store.steps(&job.id).await?.is_empty() => {
                return Ok(Fact::Nothing);
            }
            Work::Fail { outcome, next, holds_group } => {
                let end = Receipt { group_hold: holds_group.then_some(GROUP_HOLD), ..end };
                store
                    .fail(WriteContext::local(), end, AttemptFailure { outcome, error: "no luck".into(), next })
                    .await?
                    == AttemptWrite::Done
            }
            Work::Snooze => {
                store
                    .snooze(WriteContext::local(), end, self.oracle.waits(&job.id).delay(&job).unwrap_or(MINUTE))
                    .await?
                    == AttemptWrite::Done
            }
            // A handler doesn't get past a wait that has suspended it.
            Work::Wait { .. } if self.oracle.waits(&job.id).delay(&job).is_some() => {
                return Box::pin(self.work(pick, is_valid, &Work::Snooze)).await;
            }
            Work::Wait { name, ref condition, snoozes } => match self.wait(&job, name, condition).await? {
                WaitReply::Suspend(_) if snoozes => return Box::pin(self.work(pick, is_valid, &Work::Snooze)).await,
                WaitReply::Refused(_) => return Ok(Fact::Nothing),
                reply => reply != WaitReply::LeaseLost,
            },
            Work::Requeue => store.requeue(end).await? == AttemptWrite::Done,
            Work::Continue => store.continue_later(WriteContext::local(), end).await? == AttemptWrite::Done,
            // A worker unclaims or expires a claimed job only before its handler starts.
            Work::Unclaim | Work::ExpireClaimed if self.oracle.has_begun(&job) => return Ok(Fact::Nothing),
            Work::Unclaim => store.unclaim(vec![lease]).await.map(|()| self.oracle.holds(&job))?,
            Work::ExpireClaimed if job.has_started => return Ok(Fact::Nothing),
            Work::ExpireClaimed => store.expire_claimed(lease).await? == AttemptWrite::Done,
            Work::Heartbeat => {
                let progress = Some((50, "half".to_owned()));
                store
                    .save_progress(
                        WriteContext::local(),
                        vec![Progress { lease: lease.clone(), lines: vec![line("hi")], progress }],
                    )
                    .await?;
                self.note(&store.lease_states(vec![lease.clone()]).await?);
                self.noted(store.renew(vec![lease]).await?).is_empty()
            }
            Work::Step { name, finishes, follow_ups: ref specs } => {
                let is_written = self.begin_step(&job, name).await? != StepWrite::LeaseLost;
                if finishes {
                    let name = step_name(name);
                    let value = self.payload().into_text().into_bytes();
                    let stored = store.steps(&job.id).await?;
                    let is_first = stored.iter().any(|step| step.name == name && step.is_open());
                    let has_failed = stored.iter().any(|step| step.name == name && step.error.is_some());
                    let jobs = self.new_jobs(specs, false);
                    let finish = StepFinish {
                        lease,
                        name,
                        value,
                        file_changes: None,
                        follow_ups: jobs.clone(),
                        holders: Vec::new(),
                    };
                    if self.noted(unless_cycle(store.finish_step(WriteContext::local(), finish).await)?).is_none()
                        || has_failed
                    {
                        let work = Work::Step { name: 0, finishes: false, follow_ups: Vec::new() };
                        return Ok(Fact::Worked { job: Box::new(job), work, is_written, follow_ups });
                    }
                    if !is_first
                        && let Some(again) = jobs.first()
                        && store.find(&again.id).await?.is_some()
                    {
                        return Err(Stop(format!("I21: a step that was already finished enqueued {}", again.id)));
                    }
                    if is_first {
                        follow_ups.extend(jobs);
                    }
                }
                is_written
            }
            Work::FailStep { name, next } => {
                self.begin_step(&job, name).await?;
                let name = step_name(name);
                let failure =
                    StepFail { lease, name, error: "no luck".into(), details: "{}".into(), next, group_hold: None };
                store.fail_step(WriteContext::local(), failure).await? == StepWrite::Done
            }
        };
        Ok(Fact::Worked { job: Box::new(job), work: work.clone(), is_written, follow_ups })
    }

    fn receipt(&self, job: &Claimed) -> Receipt {
        let digest = self.versions.get(&job.job_type).copied();
        Receipt { digest, was_stuck: job.resumed.stuck_since.is_some(), ..receipt(job) }
    }

    async fn begin_step(&mut self, job: &Claimed, name: u8) -> Checked<StepWrite> {
        let step = self.next_step(job, step_name(name)).await?;
        let written = self.store.begin_step(WriteContext::local(), step).await?;
        Ok(self.noted(written))
    }

    async fn next_step(&mut self, job: &Claimed, name: String) -> Checked<StepBegin> {
        let store = self.store.clone();
        let lease = job.lease.clone();
        let stored = self.noted(store.load_steps(lease.clone()).await?).unwrap_or_default();
        let position = stored.last().map_or(0, |last| last.record.position + 1);
        Ok(StepBegin { lease, attempt: job.attempt, digest: None, name, parent: None, position })
    }

    async fn wait(&mut self, job: &Claimed, name: u8, condition: &Condition) -> Checked<WaitReply> {
        let (other, may_read) = match *condition {
            Condition::Jobs { other, may_read } => (other, may_read),
            Condition::Signal(minutes) => {
                let name = signal_name(name);
                let timeout = minutes.map(|it| it * MINUTE);
                let now = self.clock.now();
                let reply = self.request(job, &name, WaitCondition::Signal { timeout }, false).await?;
                if reply != WaitReply::LeaseLost {
                    self.oracle.waits(&job.id).waited_for_signal(job, &name, timeout, &reply, now)?;
                }
                return Ok(reply);
            }
        };
        let name = format!("jobs{name}");
        let all = self.oracle.jobs().to_vec();
        let is_child = |other: &Job| other.enqueued_by.as_ref() == Some(&job.id);
        let is_dependency = |other: &Job| self.oracle.is_dependency(&other.id, &job.id);
        let may_read_holder = |other: &Job| self.oracle.may_read_holder(other, &job.id, may_read);
        let is_related = |other: &&Job| {
            is_child(other) || is_dependency(other) || may_read_holder(other) || self.oracle.is_gone(other, &job.id)
        };
        let related = all.iter().rev().filter(|other| other.id != job.id).filter(is_related).cloned();
        let mut jobs: Vec<Job> = related.chain(other.and_then(|pick| pick.of(&all))).collect();
        let is_gone = |other: &Job| self.oracle.is_gone(other, &job.id);
        let is_readable = |other: &Job| {
            is_gone(other) || is_child(other) || may_read_holder(other) || may_read && is_dependency(other)
        };
        let is_allowed = jobs.iter().all(is_readable);
        let present: Vec<Job> = jobs.iter().filter(|other| !is_gone(other)).cloned().collect();
        let children = present.iter().filter(|other| !is_dependency(other)).map(|other| other.id.clone()).collect();
        for other in jobs.iter_mut().filter(|other| is_gone(other)) {
            other.status = Status::Cancelled;
            other.result = None;
            other.error = Some(Candidate::GONE.to_owned());
        }
        let ids = jobs.iter().map(|other| other.id.clone()).collect();
        let reply = self.request(job, &name, WaitCondition::Jobs(ids), may_read).await?;
        if matches!(reply, WaitReply::Done(..)) && !self.oracle.waits(&job.id).has_ended(&name) {
            present.iter().for_each(|other| self.oracle.revivals.acted_on(other, &job.id, job.lease.token));
        }
        let waits = self.oracle.waits(&job.id);
        match &reply {
            WaitReply::LeaseLost => {}
            WaitReply::Refused(reason) => ensure!(!is_allowed || reason.contains("cycle"), "I25: {reason}"),
            _ => {
                ensure!(is_allowed || waits.has_ended(&name), "I25: {} may read {jobs:?}", job.id);
                waits.waited_for_jobs(job, &name, &jobs, children, &reply)?;
            }
        }
        Ok(reply)
    }

    async fn request(
        &mut self,
        job: &Claimed,
        name: &str,
        condition: WaitCondition,
        may_read: bool,
    ) -> Checked<WaitReply> {
        let StepBegin { lease, attempt, digest, name, position, .. } = self.next_step(job, name.to_owned()).await?;
        let waits = vec![NamedWait { name, position, condition }];
        let readable = if may_read { (0..TYPES.len()).map(named).collect() } else { Default::default() };
        let wait = StepWait { lease, attempt, digest, waits, readable, max_size: 1 << 20, suspends: true };
        let reply = self.store.wait(WriteContext::local(), wait).await?;
        Ok(self.noted(reply))
    }

    async fn signal(&mut self, job: Pick, name: u8, route: Route) -> Checked<Fact> {
        let started = self
            .oracle
            .jobs()
            .iter()
            .filter(|it| matches!(job, Pick::Recent(5..)) || it.lease > 0 && !it.status.is_terminal());
        let Some(job) = job.of(&started.cloned().collect::<Vec<_>>()) else { return Ok(Fact::Nothing) };
        let signal = Signal::new(signal_name(name), self.payload().into_text()).unwrap();
        let now = self.clock.now();
        let sent = match (route, self.oracle.keys.of(&job.id)) {
            (Route::Sql, _) => {
                Some((job.id.clone(), self.application.signal(&job.id, job.status, signal.clone(), now).await))
            }
            (Route::ByKey, Some(key)) => {
                let recipient = Recipient::Key(job_type(&job.job_type), Key::parse(key).unwrap());
                let sent = self.store.signal(WriteContext::local(), recipient, signal.clone()).await?;
                let is_waiting = |id: &Id| self.oracle.waits_for_signal(id, signal.name(), now);
                if self.oracle.keys.check_signal(&job.id, sent.as_ref(), self.oracle.jobs(), is_waiting)? {
                    self.note(&sent);
                    return Ok(Fact::Nothing);
                }
                sent
            }
            _ => self.store.signal(WriteContext::local(), Recipient::Id(job.id), signal.clone()).await?,
        };
        let Some((id, delivery)) = self.noted(sent) else { return Ok(Fact::Nothing) };
        let job = self.oracle.job(&id).unwrap().clone();
        self.oracle.waits(&id).sent(&job, &signal, delivery, now)?;
        Ok(Fact::Signalled(id))
    }

    async fn reopen_waits(&mut self, id: &Id) -> Checked {
        let steps = self.store.steps(id).await?;
        let ids: BTreeSet<Id> = self.oracle.jobs().iter().map(|job| job.id.clone()).collect();
        self.oracle.waits(id).reopen(&steps, |id| ids.contains(id));
        Ok(())
    }

    async fn retry(&mut self, job: Pick, drop_steps: Option<u8>, new_payload: bool) -> Checked<Fact> {
        let can_retry = |status| matches!(status, Status::Failed | Status::Dead | Status::Cancelled);
        let Some(id) = self.pick(job, can_retry) else { return Ok(Fact::Nothing) };
        let steps = match drop_steps {
            None => DropSteps::None,
            Some(3) => DropSteps::All,
            Some(name) => DropSteps::From(step_name(name)),
        };
        let retried = match new_payload.then(|| self.payload()) {
            Some(payload) => self.store.retry_with(WriteContext::local(), &id, steps, payload).await?,
            None => self.store.retry(WriteContext::local(), &id, steps).await?,
        };
        let ids: Vec<Id> = matches!(self.noted(retried), Retried::From(_)).then_some(id).into_iter().collect();
        for id in &ids {
            let kept = self.store.steps(id).await?;
            self.oracle.waits(id).keep(|name| drop_steps.is_none() || kept.iter().any(|step| step.name == *name));
            if drop_steps == Some(3) {
                self.oracle.waits(id).drop_signals();
            }
            self.reopen_waits(id).await?;
        }
        Ok(Fact::Retried { ids, drops_steps: drop_steps.is_some() })
    }

    async fn bulk(&mut self, action: Bulk, status: Status, index: Option<usize>, limit: usize) -> Checked<Fact> {
        let store = self.store.clone();
        let from = vec![status];
        let job_type = index.map(|index| TYPES[index].to_owned());
        let filter = Filter { states: from.clone(), job_type, limit, ..Filter::default() };
        let selected = self.noted(store.select(filter).await?);
        Ok(match action {
            Bulk::Cancel => {
                let result =
                    self.noted(store.cancel_many(WriteContext::local(), selected.jobs, from, Cascade::Awaited).await?);
                Fact::Cancelled(if result.moved > 0 { selected.first } else { Vec::new() })
            }
            Bulk::Retry => {
                self.note(&store.retry_many(WriteContext::local(), selected.jobs, from, DropSteps::None).await?);
                for id in &selected.first {
                    if store
                        .find(id)
                        .await?
                        .is_some_and(|job| Some(job.status) != self.oracle.job(id).map(|it| it.status))
                    {
                        self.reopen_waits(id).await?;
                    }
                }
                Fact::Retried { ids: selected.first, drops_steps: false }
            }
            Bulk::Delete => {
                self.note(&store.delete_many(WriteContext::local(), selected.jobs, from).await?);
                Fact::Deleted(selected.first)
            }
        })
    }

    /// Prunes until nothing is left to delete, because the work done by one call depends on the backend and on timing.
    async fn prune(&mut self, minutes: [Option<u32>; 3]) -> Checked<Fact> {
        let [completed, cancelled, dead] = minutes.map(|minutes| minutes.map(|minutes| minutes * MINUTE));
        let retention = Retention { completed, cancelled, dead };
        self.note(&self.store.prunable(retention.into()).await?);
        let mut deleted_in_pass = 0;
        loop {
            let pruned = self.store.prune(retention.into(), 3).await?;
            deleted_in_pass += pruned.deleted;
            if !pruned.more && std::mem::take(&mut deleted_in_pass) == 0 {
                return Ok(Fact::Pruned(retention));
            }
        }
    }

    async fn tick(&mut self, name: &str, is_exclusive: bool) -> Checked<Fact> {
        let schedules = self.store.schedules().await?;
        let Some(schedule) = schedules.all.into_iter().find(|schedule| schedule.spec.name == name) else {
            return Ok(Fact::Nothing);
        };
        let next_at = Some(schedule.next_at.unwrap_or(schedules.now).after(MINUTE));
        let last_at = schedule.next_at;
        let mut enqueued = Vec::new();
        for _daemon in 0..2 {
            let job = NewJob { exclusive_schedule: is_exclusive.then(|| name.to_owned()), ..self.new_job(named(0)) };
            let tick = Tick { schedule: schedule.clone(), next_at, last_at, jobs: vec![job.clone()] };
            if let Ticked::Done(mut results) = self.noted(self.store.tick(tick).await?) {
                enqueued.push((job, results.remove(0)));
            }
        }
        if enqueued.len() != usize::from(schedule.paused_at.is_none()) {
            return Err(Stop(format!("I17: one occurrence of {schedule:?} made {enqueued:?}")));
        }
        Ok(Fact::Enqueued(enqueued))
    }
}

/// The only valid reason to refuse a generated job is that it would end up waiting for itself.
fn unless_cycle<T>(result: Result<T, StoreError>) -> Checked<Option<T>> {
    match result {
        Err(StoreError::Refused(reason)) if reason.contains("cycle") => Ok(None),
        result => Ok(Some(result?)),
    }
}

fn named(index: usize) -> JobType {
    job_type(TYPES[index])
}

fn group_of(number: u8) -> Group {
    Group::parse(&format!("group{number}")).unwrap()
}

fn step_name(number: u8) -> String {
    format!("step{number}")
}

fn signal_name(number: u8) -> String {
    format!("signal{number}")
}

fn schedule(name: &str, minutes: u32) -> ScheduleSpec {
    let [name, job_type, payload, zone, missed, overlap] =
        [name, "work", "{}", "UTC", "last", "skip"].map(str::to_owned);
    let every_ms = Some(i64::from(minutes) * 60_000);
    ScheduleSpec { name, job_type, payload, cron: None, every_ms, zone, missed, overlap, jitter_ms: 0 }
}
