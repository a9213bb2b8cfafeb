//! The operations for incidents and hooks.

use jobq_queue::{HookAdvance, PendingHookEvents, StoreError, Timestamp};

use crate::incident_rows::Incidents;
use crate::table::Table;

impl Table {
    /// Returns a hook's state and the incidents that it hasn't reported yet.
    pub fn pending_hook_events(&self, hook: &str, now: Timestamp) -> PendingHookEvents {
        let Incidents { all, newest, hooks } = &self.incidents;
        let state = hooks.get(hook);
        let incidents = match state {
            Some(state) => all.iter().filter(|incident| incident.number > state.watermark).cloned().collect(),
            None => Vec::new(),
        };
        PendingHookEvents { now, state: state.cloned(), incidents, newest: *newest }
    }

    /// Advances a hook's watermark and enqueues the job that delivers its message. Returns `false`, and changes
    /// nothing, if the hook was advanced since it was read.
    ///
    /// # Errors
    ///
    /// Returns [`StoreError::Refused`] if the job is refused, and leaves the table unchanged.
    pub fn advance_hook(&mut self, advance: HookAdvance, now: Timestamp) -> Result<bool, StoreError> {
        let HookAdvance { hook, before, after, job } = advance;
        if self.incidents.hooks.get(&hook) != before.as_ref() {
            return Ok(false);
        }
        self.enqueue(job.into_iter().collect(), now)?;
        self.incidents.hooks.insert(hook, after);
        Ok(true)
    }
}
