//! Checks waits from outside (I25): each has one outcome, and wakes its job exactly when it is over.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jobq_queue::{Claimed, Delivery, Id, Job, Signal, Status, StepRecord, Timestamp, WaitReply};
use serde_json::{Value, json};

use super::stop::{Checked, ensure};

/// What is known about the waits of one job.
#[derive(Default)]
pub(super) struct Waits {
    /// The value of each signal that was acknowledged as delivered.
    delivered: BTreeMap<String, String>,
    /// The deadline of each wait for a signal that has begun.
    deadlines: BTreeMap<String, Option<Timestamp>>,
    /// The value of each wait that has ended.
    outcomes: BTreeMap<String, Vec<u8>>,
    /// The children that the job is waiting for.
    pub(super) awaited: BTreeSet<Id>,
    /// Each step's follow-ups and the jobs that held their keys, each with its creator if that has the job's own type.
    pub(super) holders: BTreeMap<String, Vec<(Id, Option<Id>)>>,
    suspension: Option<Suspension>,
    /// Whether the job may have signals that the oracle hasn't tracked, because it superseded another job or was itself
    /// superseded.
    pub(super) is_uncertain: bool,
}

/// The latest reply to a wait that told the job's attempt to snooze.
struct Suspension {
    lease: i64,
    delay: Duration,
    signal: Option<String>,
    /// When the attempt snoozed or when its signal arrived, whichever was later.
    settled_at: Option<Timestamp>,
}

impl Waits {
    /// Returns how long an attempt was told to snooze.
    pub(super) fn delay(&self, job: &Claimed) -> Option<Duration> {
        self.suspension.as_ref().filter(|it| it.lease == job.lease.token).map(|it| it.delay)
    }

    pub(super) fn sent(&mut self, job: &Job, signal: &Signal, delivery: Delivery, now: Timestamp) -> Checked {
        let name = signal.name();
        let is_late = self.outcomes.contains_key(name) || self.is_past_deadline(name, now);
        let expected = match job.status {
            _ if self.delivered.get(name).is_some_and(|first| first == signal.value()) => Delivery::Duplicate,
            status @ (Status::Completed | Status::Cancelled) => Delivery::Finished(status),
            _ if self.delivered.contains_key(name) => Delivery::Conflict,
            _ if is_late => Delivery::TimedOut,
            _ => Delivery::Delivered,
        };
        ensure!(delivery == expected || self.is_uncertain, "I25: {name} to {} is {delivery:?}", job.id);
        if delivery == Delivery::Delivered {
            self.delivered.insert(name.to_owned(), signal.value().to_owned());
            let woken = self.suspension.as_mut().filter(|it| it.signal.as_deref() == Some(name));
            woken.into_iter().for_each(|it| it.settled_at = it.settled_at.map(|_| now));
        }
        Ok(())
    }

    /// Forgets the signals, because the job has a new payload or starts over. They may already have woken it.
    pub(super) fn drop_signals(&mut self) {
        if !std::mem::take(&mut self.delivered).is_empty() {
            self.rescheduled();
        }
    }

    /// Moves the job's unread signals to the job that has taken over its key, except those whose names `next` has.
    pub(super) fn hand_over(&mut self, next: &mut Self) {
        self.is_uncertain |= next.is_uncertain;
        next.is_uncertain |= self.is_uncertain;
        for (name, value) in std::mem::take(&mut self.delivered) {
            if self.has_ended(&name) || next.delivered.contains_key(&name) {
                self.delivered.insert(name, value);
            } else {
                next.delivered.insert(name, value);
            }
        }
    }

    pub(super) fn waited_for_signal(
        &mut self,
        job: &Claimed,
        name: &str,
        timeout: Option<Duration>,
        reply: &WaitReply,
        now: Timestamp,
    ) -> Checked {
        self.deadlines.entry(name.to_owned()).or_insert(timeout.map(|timeout| now.after(timeout)));
        let expected = match self.delivered.get(name) {
            Some(value) => Some(format!(r#"{{"signal":{value}}}"#).into_bytes()),
            None => self.is_past_deadline(name, now).then(|| br#""timed_out""#.to_vec()),
        };
        // A handler that has moved on to another wait is no longer waiting for its children.
        if !self.has_ended(name) {
            self.awaited.clear();
        }
        self.record(job, name, expected, reply, Some(name.to_owned()))
    }

    /// Checks the reply to a wait for jobs. `jobs` are the rows of the requested ids, and `children` is the subset that
    /// aren't dependencies.
    pub(super) fn waited_for_jobs(
        &mut self,
        job: &Claimed,
        name: &str,
        jobs: &[Job],
        children: BTreeSet<Id>,
        reply: &WaitReply,
    ) -> Checked {
        let value = |job: &Job| {
            let id = job.id.as_str();
            let status = job.status.as_str();
            format!(
                r#"{{"id":"{id}","status":"{status}","result":{},"error":{}}}"#,
                json!(job.result),
                json!(job.error)
            )
        };
        let values: Vec<String> = jobs.iter().map(value).collect();
        let is_over = jobs.iter().all(|job| job.status.is_terminal());
        let expected = is_over.then(|| format!(r#"{{"jobs":[{}]}}"#, values.join(",")).into_bytes());
        if !self.has_ended(name) {
            self.awaited = if matches!(reply, WaitReply::Suspend(_)) { children } else { BTreeSet::new() };
        }
        self.record(job, name, expected, reply, None)
    }

    /// Returns whether a wait for this signal has begun, and its outcome isn't decided yet.
    pub(super) fn is_open(&self, signal: &str, now: Timestamp) -> bool {
        let is_decided =
            self.has_ended(signal) || self.delivered.contains_key(signal) || self.is_past_deadline(signal, now);
        self.deadlines.contains_key(signal) && !is_decided
    }

    pub(super) fn has_ended(&self, name: &str) -> bool {
        self.outcomes.contains_key(name)
    }

    fn record(
        &mut self,
        job: &Claimed,
        name: &str,
        expected: Option<Vec<u8>>,
        reply: &WaitReply,
        signal: Option<String>,
    ) -> Checked {
        let expected = self.outcomes.get(name).cloned().or(expected);
        let found = if let WaitReply::Done(_, value) = reply { Some(value.clone()) } else { None };
        let text = |value: &Option<Vec<u8>>| value.as_deref().map(|it| serde_json::from_slice::<Value>(it).unwrap());
        ensure!(
            found == expected || self.is_uncertain,
            "I25: {name} of {} is {:?}, not {:?}",
            job.id,
            text(&found),
            text(&expected)
        );
        self.outcomes.extend(found.map(|value| (name.to_owned(), value)));
        if let WaitReply::Suspend(delay) = *reply {
            self.suspension = Some(Suspension { lease: job.lease.token, delay, signal, settled_at: None });
        }
        Ok(())
    }

    pub(super) fn snoozed(&mut self, job: &Claimed, now: Timestamp) {
        let suspension = self.suspension.as_mut().filter(|it| it.lease == job.lease.token);
        suspension.into_iter().for_each(|it| it.settled_at = Some(now));
    }

    /// Records that something other than the wait now decides when the job runs next.
    pub(super) fn rescheduled(&mut self) {
        self.suspension.iter_mut().for_each(|it| it.settled_at = None);
    }

    pub(super) fn retried(&mut self) {
        self.rescheduled();
        self.awaited.clear();
    }

    /// Forgets the outcomes that a manual retry must reopen: those of waits that found a job dead or cancelled, if no
    /// step or wait has begun since, and all the jobs still exist.
    pub(super) fn reopen(&mut self, steps: &[StepRecord], exists: impl Fn(&Id) -> bool) {
        for step in steps.iter().filter(|step| !step.is_caught) {
            let Some(value) = self.outcomes.get(&step.name) else { continue };
            let value: Value = serde_json::from_slice(value).unwrap();
            let jobs = value["jobs"].as_array().cloned().unwrap_or_default();
            let all_exist = jobs.iter().all(|job| exists(&Id::stored(job["id"].as_str().unwrap())));
            if all_exist && jobs.iter().any(|job| job["status"] != "completed") {
                self.outcomes.remove(&step.name);
            }
        }
    }

    /// Forgets the waits whose steps a manual retry has deleted.
    pub(super) fn keep(&mut self, kept: impl Fn(&String) -> bool) {
        self.deadlines.retain(|name, _| kept(name));
        self.outcomes.retain(|name, _| kept(name));
        self.holders.retain(|name, _| kept(name));
    }

    /// Checks that a job which has snoozed for a signal is due if and only if the signal or its deadline has come.
    pub(super) fn check_due(&self, job: &Job, was_clock_set_back: bool) -> Checked {
        let Some(Suspension { lease, signal: Some(name), settled_at: Some(settled_at), .. }) = &self.suspension else {
            return Ok(());
        };
        if job.status != Status::Pending || job.lease != *lease || self.is_uncertain {
            return Ok(());
        }
        match self.delivered.contains_key(name) {
            true => ensure!(job.scheduled_at <= *settled_at, "I25: {name} didn't wake {job:?}"),
            // After the clock was set back, the job may wake early and wait again.
            false if was_clock_set_back => {}
            false => {
                let earliest = self.deadlines[name].unwrap_or(settled_at.after(Duration::from_secs(365 * 86_400)));
                ensure!(job.scheduled_at >= earliest, "I25: {job:?} is due before its wait for {name} is over");
            }
        }
        Ok(())
    }

    fn is_past_deadline(&self, name: &str, now: Timestamp) -> bool {
        self.deadlines.get(name).copied().flatten().is_some_and(|deadline| deadline <= now)
    }
}
