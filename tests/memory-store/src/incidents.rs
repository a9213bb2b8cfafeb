//! The verbs for incidents and hooks.

use jobq_queue::{HookNews, HookState, StoreError, Telling, Timestamp};

use crate::incident_rows::Incidents;
use crate::table::Table;

impl Table {
    /// What a hook has to tell.
    pub fn hook_news(&self, hook: &str, now: Timestamp) -> HookNews {
        let Incidents { all, newest, hooks } = &self.incidents;
        let state = hooks.get(hook).copied();
        let since = |state: HookState| all.iter().filter(|incident| incident.number > state.told).cloned().collect();
        HookNews { now, state, incidents: state.map_or_else(Vec::new, since), newest: *newest }
    }

    /// Moves a hook on and adds the job that carries its message. `false` if it has moved since it was read.
    ///
    /// # Errors
    /// [`StoreError::Refused`] if the job is refused. Nothing has changed then.
    pub fn tell(&mut self, telling: Telling, now: Timestamp) -> Result<bool, StoreError> {
        let Telling { hook, before, after, job } = telling;
        if self.incidents.hooks.get(&hook) != before.as_ref() {
            return Ok(false);
        }
        self.enqueue(job.into_iter().collect(), now)?;
        self.incidents.hooks.insert(hook, after);
        Ok(true)
    }
}
