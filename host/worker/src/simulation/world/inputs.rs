//! What the script does to the daemons, the queue and the clock.

use super::*;

/// How long a clock that was set back stays wrong after the script ends. It is long enough to expose a rescue that
/// waits for the clock.
const CLOCK_STAYS_WRONG: Duration = Duration::from_secs(12);

impl World<'_> {
    pub(super) fn input(&mut self, input: Input) {
        match input {
            Input::Enqueue { via, jobs } => self.enqueue(via, &jobs),
            Input::Cancel { nth, retry_after } => self.cancel(nth, retry_after),
            Input::Pause { kind, length } => {
                let scope = PauseScope::Type(job_type(TYPES[kind].name));
                self.table.pause(&scope, Some(length), None, self.timestamp());
                self.paused_until[kind] = self.timestamp().after(length);
                self.notify_all();
            }
            Input::Kill { daemon, down } => self.kill(daemon, down),
            Input::Stop { daemon, grace, down } => self.stop(daemon, grace, down),
            Input::Freeze { daemon, pause } => {
                let until = self.now + pause;
                if let Some(process) = &mut self.daemons[daemon]
                    && process.stopping.is_none()
                {
                    process.frozen_until = process.frozen_until.max(Some(until));
                }
            }
            Input::SetClock { by } => self.set_clock(self.clock_offset + by),
            Input::PowerCut { down, clock } => self.power_cut(down, clock),
            Input::Lock { pause } => self.inject_fault(pause, |world, until| world.locked_until = until),
            Input::Fail { pause } => self.inject_fault(pause, |world, until| world.failing_until = until),
            Input::LoseReplies { pause } => self.inject_fault(pause, |world, until| world.losing_until = until),
            Input::Unserve { daemon, kind, pause } => {
                self.serve(daemon, kind, false);
                self.schedule(self.now + pause, WorldEvent::ServedTypes(daemon, kind));
            }
            Input::Resize { daemon, slots } => self.resize(daemon, slots),
        }
    }

    fn inject_fault(&mut self, pause: Duration, begin: impl Fn(&mut Self, Duration)) {
        let until = self.now + pause;
        begin(self, until);
        self.fault_until = self.fault_until.max(until);
        self.stalled_until = self.stalled_until.max(until);
    }

    /// Makes sure that all jobs can end: starts every daemon and, after a while, corrects the clock.
    pub(super) fn recover(&mut self) {
        let correct_at =
            if self.clock_offset < self.max_clock_offset { self.now + CLOCK_STAYS_WRONG } else { self.now };
        self.schedule(correct_at, WorldEvent::CorrectClock);
        for daemon in 0..self.daemons.len() {
            if self.daemons[daemon].is_none() {
                self.start(daemon);
            }
        }
    }

    pub(super) fn set_clock(&mut self, offset: i64) {
        self.clock_offset = offset;
        self.max_clock_offset = self.max_clock_offset.max(offset);
        let now = self.instant();
        if self.clock_set_at.is_some_and(|set_at| now < set_at + LEASE) {
            self.clock_swung_at = Some(now);
        }
        self.clock_set_at = Some(now);
        self.claimed_at.clear();
        // Leases from before the clock change may expire at once or far too late. That isn't the daemons' fault, so
        // suspend the timing checks.
        self.fault_until = self.fault_until.max(self.now + LEASE);
    }

    fn enqueue(&mut self, via: Option<usize>, jobs: &[Job]) {
        let now = self.timestamp();
        let new: Vec<NewJob> = jobs.iter().map(|job| self.new_job(job)).collect();
        self.table.enqueue(new, now).expect("new ids");
        if let Some(daemon) = via {
            self.take_long_poll(daemon);
        }
        self.notify_all();
    }

    fn new_job(&mut self, job: &Job) -> NewJob {
        let id = Id::stored(&format!("job-{}", self.ids.len()));
        self.ids.push(id.clone());
        let payload = Payload::parse("{}".into(), 10).expect("a payload");
        NewJob {
            id,
            priority: job.priority,
            due: Due::In(job.delay),
            max_attempts: Some(job.max_attempts),
            group: job.group.map(|group| Group::parse(&group.to_string()).expect("a group")),
            ..NewJob::new(job_type(TYPES[job.kind].name), payload)
        }
    }

    /// Lets a daemon's long poll claim the jobs that were just enqueued in its process, as if in the same transaction.
    fn take_long_poll(&mut self, daemon: usize) {
        let now = self.now;
        let Some(process) = &mut self.daemons[daemon] else { return };
        if process.frozen_until.is_some_and(|until| until > now) {
            return;
        }
        let Some((number, claim)) = process.long_poll.take() else { return };
        let claims = self.table.claim(&claim, self.timestamp());
        let delay = self.micros(20..5_000);
        let reply = Reply::Claim(number, self.instant(), Some(claims));
        self.schedule_in(daemon, delay, ProcessEvent::Reply(Box::new(reply)));
    }

    /// Notifies every daemon of a change to the queue, after a short delay. A notice that is already on its way covers
    /// this change too.
    pub(super) fn notify_all(&mut self) {
        for daemon in 0..self.daemons.len() {
            if let Some(process) = &mut self.daemons[daemon]
                && !process.has_notice
            {
                process.has_notice = true;
                let delay = self.micros(50..20_000);
                self.schedule_in(daemon, delay, ProcessEvent::Notice);
            }
        }
    }

    /// Ends the idle pause of every daemon's heartbeat. Call it after a commit.
    pub(super) fn wake_heartbeats(&mut self) {
        for daemon in 0..self.daemons.len() {
            self.end_idle_pause(daemon);
        }
    }

    fn cancel(&mut self, nth: usize, retry_after: Option<Duration>) {
        let running = self.table.running().nth(nth).map(|job| job.id.clone());
        let Some(id) = running.or_else(|| self.ids.last().cloned()) else { return };
        self.table.cancel(&id, jobq_queue::Cascade::Awaited, "operator", self.timestamp());
        self.notify_all();
        if let Some(pause) = retry_after {
            self.schedule(self.now + pause, WorldEvent::Retry(id));
        }
    }

    pub(super) fn retry(&mut self, id: &Id) {
        self.table.retry(id, &DropSteps::None, "operator", self.timestamp());
        self.notify_all();
    }

    pub(super) fn start(&mut self, daemon: usize) {
        self.lives[daemon] += 1;
        let name = format!("daemon-{daemon}-{}", self.lives[daemon]);
        let slots = self.script.slots[daemon];
        let wall = self.system_time();
        let now = self.instant();
        self.trace(|| format!("{name} starts"));
        let mut process = Daemon::new(name, self.script, slots, wall, now);
        process.started_at = self.now;
        process.busy_since = self.now;
        process.next_wake = Some(self.now);
        self.daemons[daemon] = Some(process);
        self.schedule_in(daemon, Duration::ZERO, ProcessEvent::Wake);
        self.call(daemon, Call::Rescue(false));
    }

    fn kill(&mut self, daemon: usize, down: Duration) {
        let Some(process) = self.daemons[daemon].take() else { return };
        self.lives[daemon] += 1;
        self.dead_workers.insert(process.name, DeadWorker { notes: Some(process.notes), died_at: self.now });
        self.schedule(self.now + down, WorldEvent::Restart(daemon));
    }

    /// Kills all daemons and erases their records of which guests started, so every running job has to count as
    /// started.
    fn power_cut(&mut self, down: Duration, clock: i64) {
        (0..self.daemons.len()).for_each(|daemon| self.kill(daemon, down));
        self.dead_workers.values_mut().for_each(|dead| dead.notes = None);
        self.started.extend(self.table.running().map(|job| (job.reference, job.lease)));
        self.set_clock(self.clock_offset + clock);
    }

    pub(super) fn serve(&mut self, daemon: usize, kind: usize, is_served: bool) {
        let now = self.instant();
        let Some(process) = &mut self.daemons[daemon] else { return };
        let name = job_type(TYPES[kind].name);
        if is_served {
            process.capacity.types.insert(name, TYPES[kind].limit.unwrap_or(process.capacity.slots));
        } else {
            process.capacity.types.remove(&name);
        }
        process.take(Event::Capacity(process.capacity.clone()), now);
        process.busy_since = self.now;
        self.act(daemon);
    }

    fn resize(&mut self, daemon: usize, slots: usize) {
        let now = self.instant();
        let Some(process) = &mut self.daemons[daemon] else { return };
        process.capacity.slots = slots;
        process.take(Event::Capacity(process.capacity.clone()), now);
        self.act(daemon);
    }
}
