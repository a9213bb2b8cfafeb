//! The loop that claims jobs and starts attempts. [`Dispatch`](crate::machine::dispatch::Dispatch) makes the decisions,
//! and this loop carries them out.
//!
//! Attempts run as separate tasks and report back through [`DispatcherMessage`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;

use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream, SelectAll, StreamExt as _};
use jobq_queue::{Claim, Claimed, Claims, JobType, LongPoll, StoreError};
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

use crate::WorkerOptions;
use crate::attempt::run::Source;
use crate::attempt::{record, run};
use crate::machine::dispatch::{Action, Capacity, Dispatch, Event, PatternShare, PollIntervals};
use crate::machine::drain::{Drain, DrainAction};
use crate::machine::share::default_share;
use crate::state::PoolState;
use crate::state::wakeups::DispatcherMessage;

/// The [`Dispatch`] state machine, with the channels that feed it and the pool that it acts on.
pub(crate) struct Dispatcher {
    pool: Arc<PoolState>,
    options: watch::Receiver<Arc<WorkerOptions>>,
    /// Yields when the options or the handlers change, when an operator pauses or resumes this daemon, and when
    /// attempts start or stop waiting for room. Each source is subscribed to before it is first read, so that no change
    /// is missed.
    ///
    /// The loop runs for every job, and a merged stream avoids registering with each source on every iteration.
    capacity_changes: SelectAll<BoxStream<'static, ()>>,
    /// Notified when the set of active deployed types changes.
    deployed: watch::Receiver<()>,
    machine: Dispatch,
    long_poll: Option<LongPoll>,
    /// The claim or long poll that is in flight. The loop polls it, because a task would wake another thread.
    claiming: Option<BoxFuture<'static, ClaimResponse>>,
    /// Whether a type isn't claimed yet, because its limits are still on their way to the queue.
    is_awaiting_limits: bool,
    /// Set once a drain was requested.
    drain: Option<Drain>,
    /// An empty buffer for the machine's actions, kept to avoid an allocation per event.
    actions: Vec<Action>,
}

/// The response to the claim with this `number`.
struct ClaimResponse {
    number: u64,
    /// When the claim was sent. The new leases are timed from then, so that they never seem to last longer than they do
    /// in the store.
    asked: Instant,
    reply: Result<Claims, StoreError>,
}

impl Dispatcher {
    pub(crate) fn new(pool: Arc<PoolState>, options: watch::Receiver<Arc<WorkerOptions>>) -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let capacity_changes = stream::select_all([
            changes(options.clone()),
            changes(pool.handlers.changes()),
            changes(pool.lifecycle.watch_paused()),
            changes(pool.attempts.waiting_for_room.subscribe()),
        ]);
        let deployed = pool.deployed.changes();
        let capacity = capacity(&pool, &options.borrow(), &[]);
        let machine = Dispatch::new(pool.worker.clone(), capacity, cores, Instant::now());
        Self {
            pool,
            options,
            capacity_changes,
            deployed,
            machine,
            long_poll: None,
            claiming: None,
            is_awaiting_limits: false,
            drain: None,
            actions: Vec::new(),
        }
    }

    /// Runs until `stopping` is cancelled, then unclaims jobs that have not started.
    pub(crate) async fn run(
        mut self,
        mut inbox: mpsc::UnboundedReceiver<DispatcherMessage>,
        stopping: CancellationToken,
    ) {
        let pool = self.pool.clone();
        if let Err(error) = pool.store.register(&pool.worker).await {
            tracing::warn!("if this daemon is killed, its jobs will wait for their leases to expire: {error}");
        }
        if let Some(record) = pool.store.crash_recorder(&pool.worker) {
            let in_flight = pool.attempts.in_flight().clone();
            jobq_sandbox::on_crash(move |signal| record(in_flight.crash(signal)));
        }

        stopping.run_until_cancelled(pool.lifecycle.recovered()).await;
        // The limits must be in the queue before the first claim, which could otherwise exceed them.
        stopping.run_until_cancelled(pool.shared.first_written()).await;

        let mut written = pool.shared.written.subscribe();
        let tenants = pool.job_types.load().tenants.clone();
        let mut tenant_changes = tenants.changes();
        let mut messages = Vec::new();
        self.take_capacity();
        loop {
            self.act();
            self.poll_drained();
            let wake_at = self.machine.wake_at(Instant::now());
            tokio::select! {
                () = stopping.cancelled() => break,
                response = response(&mut self.claiming) => self.claimed(response),
                _ = inbox.recv_many(&mut messages, 1024) => {
                    for message in messages.drain(..) {
                        self.take(message);
                    }
                }
                () = pool.wakeups.dispatcher_woken() => self.machine.take(Event::Changed, Instant::now()),
                Some(()) = self.capacity_changes.next() => self.take_capacity(),
                Ok(()) = self.deployed.changed() => self.take_capacity(),
                Ok(()) = written.changed(), if self.is_awaiting_limits => self.take_capacity(),
                Ok(()) = tenant_changes.changed() => {
                    self.machine.retain_tenants(|name| tenants.get(name.as_str()).is_some());
                }
                () = pool.lifecycle.drain_requested(), if self.drain.is_none() => {
                    self.drain = Some(Drain::default());
                    self.take_capacity();
                }
                () = sleep_until(wake_at) => {}
            }
        }
        self.shut_down(inbox).await;
    }

    /// Unclaims the jobs that haven't started. If a claim is in flight, this waits for its response and unclaims those
    /// jobs too.
    async fn shut_down(mut self, mut inbox: mpsc::UnboundedReceiver<DispatcherMessage>) {
        self.machine.take(Event::Stop, Instant::now());
        self.act();
        while !self.machine.is_shut_down() {
            tokio::select! {
                response = response(&mut self.claiming) => self.claimed(response),
                Some(message) = inbox.recv() => self.take(message),
            }
            self.act();
        }
    }

    /// During a drain, checks whether any work is left, and reports when none is.
    fn poll_drained(&mut self) {
        let Some(drain) = &mut self.drain else { return };
        let recorded = self.pool.attempts.recorded();
        let has_all_deployed =
            self.pool.deployed.is_settled(recorded) && self.deployed.has_changed().is_ok_and(|changed| !changed);
        let has_all_types = has_all_deployed && !self.is_awaiting_limits;
        let is_quiescent = has_all_types && self.machine.is_idle(Instant::now()) && self.pool.leases().all().is_empty();
        match drain.poll(is_quiescent, recorded) {
            DrainAction::Wait => {}
            DrainAction::Claim => {
                self.machine.take(Event::Changed, Instant::now());
                self.act();
            }
            DrainAction::Drained => self.pool.lifecycle.set_drained(),
        }
    }

    fn take_capacity(&mut self) {
        let options = self.options.borrow().clone();
        let mut local = local_types(&self.pool, &options);
        let all = local.len();
        local.retain(|job_type| self.pool.shared.has_stored_limits(&options, job_type));
        self.is_awaiting_limits = local.len() < all;
        let capacity = capacity(&self.pool, &options, &local);
        self.machine.take(Event::Capacity(capacity), Instant::now());
    }

    fn take(&mut self, message: DispatcherMessage) {
        match message {
            DispatcherMessage::Event(event) => self.machine.take(event, Instant::now()),
            DispatcherMessage::Ping(reply) => _ = reply.send(()),
        }
    }

    fn claimed(&mut self, ClaimResponse { number, asked, reply }: ClaimResponse) {
        self.claiming = None;
        match &reply {
            Ok(claims) => {
                self.pool.health.claimed(claims);
                self.add_leases(&claims.jobs, asked);
            }
            Err(error) => self.pool.health.claim_failed(error),
        }
        self.machine.take(Event::Claimed(number, reply.ok()), Instant::now());
    }

    /// Hands the leases of newly claimed jobs to the heartbeat, and stops any earlier attempt of the same jobs.
    fn add_leases(&self, jobs: &[Claimed], asked: Instant) {
        for job in jobs {
            if let Some(earlier) = self.pool.leases().add(&job.lease, asked, job.lease_length) {
                earlier.stop();
            }
        }
        if !jobs.is_empty() {
            self.pool.deployed.note_claim();
            self.pool.wakeups.wake_heartbeat();
        }
    }

    fn act(&mut self) {
        let mut actions = std::mem::take(&mut self.actions);
        self.machine.act(Instant::now(), &mut actions);
        for action in actions.drain(..) {
            self.perform(action);
        }
        self.actions = actions;
    }

    fn perform(&mut self, action: Action) {
        match action {
            Action::Claim(number, claim) => self.claim(number, claim),
            Action::StartLongPoll(number, claim) => self.start_long_poll(number, claim),
            Action::Withdraw(number) => self.withdraw(number),
            Action::Start(job) => self.start(job),
            Action::Unclaim(leases) => record::spawn_unclaim(&self.pool, leases),
        }
    }

    fn claim(&mut self, number: u64, claim: Claim) {
        let store = self.pool.store.clone();
        let asked = Instant::now();
        self.claiming = Some(Box::pin(async move { ClaimResponse { number, asked, reply: store.claim(claim).await } }));
    }

    fn start_long_poll(&mut self, number: u64, claim: Claim) {
        let (long_poll, reply) = LongPoll::new(claim);
        let started = Instant::now();
        self.pool.store.start_long_poll(long_poll.clone());
        self.long_poll = Some(long_poll.clone());
        self.claiming = Some(Box::pin(async move {
            let reply = reply.await.unwrap_or(Err(StoreError::Closed));
            ClaimResponse { number, asked: long_poll.taken_at().unwrap_or(started), reply }
        }));
    }

    /// Withdraws the long poll. If it has already taken jobs, they arrive as a normal response instead.
    fn withdraw(&mut self, number: u64) {
        if let Some(long_poll) = self.long_poll.take()
            && long_poll.withdraw()
        {
            self.claiming = None;
            self.machine.take(Event::Withdrawn(number), Instant::now());
            self.act();
        }
    }

    fn start(&mut self, job: Claimed) {
        if let Some(source) = Source::of(&self.pool, &job.job_type) {
            self.pool.attempts.spawn(run::attempt(self.pool.clone(), job, source));
            return;
        }

        // The handler was removed after the job was claimed.
        self.machine.take(Event::NotStarted(job.job_type), Instant::now());
        if job.crashes.is_suspect() {
            self.machine.take(Event::SuspectEnded, Instant::now());
        }
        self.perform(Action::Unclaim(vec![job.lease]));
        self.act();
    }
}

/// Returns a stream that yields whenever the value changes.
fn changes<T: Send + Sync + 'static>(receiver: watch::Receiver<T>) -> BoxStream<'static, ()> {
    stream::unfold(receiver, async |mut receiver| Some((receiver.changed().await.ok()?, receiver))).boxed()
}

async fn response(claiming: &mut Option<BoxFuture<'static, ClaimResponse>>) -> ClaimResponse {
    match claiming {
        Some(claiming) => claiming.await,
        None => std::future::pending().await,
    }
}

async fn sleep_until(instant: Option<Instant>) {
    match instant {
        Some(instant) => tokio::time::sleep_until(instant.into()).await,
        None => std::future::pending().await,
    }
}

/// Returns the types that the pool's own handlers serve, and that its settings let it run.
fn local_types(pool: &PoolState, options: &WorkerOptions) -> Vec<JobType> {
    let served = pool.handlers.serving().into_iter().filter(|name| options.runs(name));
    served.filter_map(|name| JobType::parse(&name).ok()).collect()
}

/// Computes what the pool may run: its `local` and its deployed types, unless it is paused or out of disk space.
fn capacity(pool: &PoolState, options: &WorkerOptions, local: &[JobType]) -> Capacity {
    let slots = options.concurrency.get() as usize;
    let job_types = pool.job_types.load();
    let mut served = BTreeMap::new();
    if !pool.lifecycle.is_paused() && *pool.attempts.waiting_for_room.borrow() == 0 {
        for serving in pool.deployed.all_serving() {
            served.insert(serving.job_type.clone(), serving.options().clone());
        }
        for job_type in local {
            served.insert(job_type.clone(), job_types.resolve(job_type.as_str()).options.clone());
        }
        served.retain(|job_type, _| options.runs(job_type.as_str()));
    }

    // A deployed type that isn't active needs a free slot just as an idle plugin does.
    let has_inactive_types = pool.handlers.deployment_loader().is_some() && pool.deployed.is_enabled();
    let share = default_share(slots, served.len() + usize::from(has_inactive_types));
    let mut types = BTreeMap::new();
    let mut sharing = BTreeSet::new();
    let mut patterns = BTreeMap::new();
    for (job_type, type_options) in &served {
        if let Some(limit) = type_options.concurrency {
            types.insert(job_type.clone(), limit.get() as usize);
        } else {
            types.insert(job_type.clone(), share);
            sharing.insert(job_type.clone());
        }
        let resolved = job_types.resolve(job_type.as_str());
        if let Some((pattern, ceiling)) = resolved.ceiling() {
            let slots = ceiling.options.concurrency.map_or(share, |limit| limit.get() as usize);
            let tenant = resolved.tenant().map(|tenant| tenant.name.clone());
            let quota = ceiling.options.queue_limits.total;
            let max_priority = ceiling.options.priority;
            patterns.insert(job_type.clone(), PatternShare { pattern, slots, tenant, quota, max_priority });
        }
    }
    let poll = PollIntervals { min: options.poll_interval, max: options.max_poll_interval };
    let rules = Arc::new(served.into_iter().map(|(job_type, type_options)| (job_type, type_options.rules())).collect());
    Capacity { slots, types, sharing, patterns, has_inactive_types, lease: options.lease, rules, poll }
}
