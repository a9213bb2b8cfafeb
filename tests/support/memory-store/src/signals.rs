//! Sends signals.

use jobq_queue::model::manual_change::dropped_signals_detail;
use jobq_queue::policy::key::{inherited_signals, inherits_signals, is_signal_ambiguous};
use jobq_queue::policy::rerun;
use jobq_queue::policy::wait::Inbox;
use jobq_queue::{
    Delivery, DropSteps, Id, Job, JobRef, Payload, Recipient, Signal, SignalRecord, Status, Timestamp, WaitKind,
};

use crate::history::{Row, Step};
use crate::table::Table;

impl Table {
    /// Sends a signal, and wakes the job if it is waiting for it. Returns `None` if there is no such job.
    pub fn signal(
        &mut self,
        recipient: &Recipient,
        signal: &Signal,
        author: &str,
        now: Timestamp,
    ) -> Option<(Id, Delivery)> {
        let id = match recipient {
            Recipient::Id(id) => id,
            Recipient::Key(job_type, key) => {
                let holder = self.key_holder(job_type.as_str(), key.as_str(), now);
                let has_key =
                    |job: &&Job| job.job_type == job_type.as_str() && job.key.as_deref() == Some(key.as_str());
                &holder.or_else(|| self.jobs().rev().filter(has_key).find(|job| job.status == Status::Dead))?.id
            }
        };
        let row = self.row(id)?;
        let name = signal.name();
        let value = signal.value();
        let wait = row.steps.iter().find(|step| step.record.name == name && step.record.wait == Some(WaitKind::Signal));
        let inbox = Inbox {
            status: row.job.status,
            count: row.signals.len(),
            has_name: row.signals.contains_key(name),
            has_value: row.signals.get(name).is_some_and(|(_, first)| signal.has_value(first)),
            is_closed: wait.is_some_and(|step| {
                step.value.is_some() || step.record.deadline.is_some_and(|deadline| deadline <= now)
            }),
        };
        if let Recipient::Key(job_type, key) = recipient {
            let has_successor = self.indexes.successor(job_type.as_str(), key.as_str()).is_some();
            if is_signal_ambiguous(has_successor, wait.is_some(), inbox) {
                return Some((id.clone(), Delivery::Ambiguous));
            }
        }
        let id = id.clone();
        let delivery = inbox.accept();
        if delivery == Delivery::Delivered {
            let record = SignalRecord {
                name: name.to_owned(),
                preview: value.chars().take(SignalRecord::MAX_PREVIEW).collect(),
                size: value.len() as u64,
                sent_at: now,
                sent_by: Some(author.to_owned()),
            };
            self.change(row.job.reference, |row| {
                let is_awaited = |step: &Step| step.record.name == name && step.record.wait == Some(WaitKind::Signal);
                row.signals.insert(name.to_owned(), (record, value.to_owned()));
                if row.job.status == Status::Pending && row.open_waits().any(is_awaited) {
                    row.job.scheduled_at = row.job.scheduled_at.min(now);
                }
            });
        }
        Some((id, delivery))
    }

    /// Moves the unread signals of `holder`, which has just finished, to the job that has taken over its key.
    pub(crate) fn pass_unread_signals(&mut self, holder: JobRef) {
        let row = &self.rows[&holder];
        let Some(key) = &row.job.key else { return };
        // An older job with the key means that the finished job was only its successor.
        let Some(next) = self.indexes.of_key(&row.job.job_type, key).filter(|next| *next > holder) else { return };
        let heir = &self.rows[&next].job;
        if !inherits_signals(&row.job.payload, &heir.payload, heir.enqueued_by.as_ref() == Some(&row.job.id)) {
            return;
        }
        let unread = row.signals.keys().filter(|name| !row.has_read_signal(name)).cloned().collect();
        let received: Vec<String> = self.rows[&next].signals.keys().cloned().collect();
        for name in inherited_signals(unread, &received) {
            let signal = self.change(holder, |row| row.signals.remove_entry(&name)).flatten();
            self.change(next, |row| row.signals.extend(signal));
        }
    }
}

impl Row {
    /// Returns the signal that keeps the job from getting `payload`, once the steps `dropped` have been deleted.
    pub(crate) fn signal_against(&self, payload: &Payload, dropped: &DropSteps) -> Option<String> {
        if payload.is_same(&self.job.payload) {
            return None;
        }
        let records: Vec<_> = self.steps.iter().map(|step| step.record.clone()).collect();
        rerun::first_replayed_signal(&records, &Vec::from_iter(self.signals.keys().cloned()), dropped)
    }

    /// Deletes the job's signals, and lists them among its changes.
    pub(crate) fn delete_signals(&mut self, author: &str, now: Timestamp) {
        let names: Vec<String> = std::mem::take(&mut self.signals).into_keys().collect();
        if !names.is_empty() {
            self.history.changed("edited", dropped_signals_detail(names), author, now);
        }
    }

    fn has_read_signal(&self, name: &str) -> bool {
        self.step(name).is_some_and(|step| step.record.wait == Some(WaitKind::Signal) && step.value.is_some())
    }

    /// Returns whether the job's latest attempt is waiting for a signal that has since arrived.
    pub(crate) fn is_signalled(&self) -> bool {
        self.open_waits()
            .any(|step| step.record.wait == Some(WaitKind::Signal) && self.signals.contains_key(&step.record.name))
    }
}
