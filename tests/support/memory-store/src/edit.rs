//! Edits a waiting job on an operator's request.

use std::time::Duration;

use jobq_queue::{DropSteps, Edit, Edited, Event, Id, Timestamp};

use crate::children::set_timing;
use crate::table::Table;

impl Table {
    /// Changes the fields of a pending or failed job that are set in `edit`, and keeps the rest.
    pub fn edit(&mut self, id: &Id, edit: Edit, author: &str, now: Timestamp) -> Edited {
        let Some(found) = self.find(id) else { return Edited::NotFound };
        let job = found.reference;
        let status = found.status;
        if status.after(Event::Claim).is_none() {
            return Edited::Forbidden(status);
        }
        let signal =
            edit.payload.as_ref().and_then(|payload| self.rows[&job].signal_against(payload, &DropSteps::None));
        if let Some(name) = signal {
            return Edited::Signalled(name);
        }
        self.change(job, |row| {
            if edit.payload.as_ref().is_some_and(|payload| !payload.is_same(&row.job.payload)) {
                row.delete_signals(author, now);
            }
            row.history.changed("edited", edit.detail(now), author, now);
            if let Some(due) = edit.due {
                set_timing(&mut row.job, |timing| timing.rescheduled(due.instant(now), now));
                row.move_sleep(row.job.scheduled_at);
            }
            let job = &mut row.job;
            if let Some(payload) = edit.payload {
                job.payload = payload.into_text();
            }
            if let Some(group) = edit.group {
                job.group = Some(group.as_str().to_owned());
            }
            if let Some(priority) = edit.priority {
                job.priority = priority;
            }
            if let Some(max_attempts) = edit.max_attempts {
                job.max_attempts = Some(max_attempts);
            }
            if let Some(timeout) = edit.timeout {
                job.timeout = Some(timeout.max(Duration::from_millis(1)));
            }
        });
        Edited::Done
    }
}
