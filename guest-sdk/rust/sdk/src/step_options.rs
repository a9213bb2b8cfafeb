//! The options of a step.

/// How often [`Context::step_with`](crate::Context::step_with) tries a step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct StepOptions {
    pub(crate) is_once: bool,
    tries: Option<u32>,
}

impl StepOptions {
    /// The options of [`Context::step`](crate::Context::step).
    pub fn new() -> StepOptions {
        StepOptions::default()
    }

    /// Sets after how many failed tries the failure is final. Defaults to the job's `max_attempts`, or to 1 with
    /// [`once`](StepOptions::once).
    pub fn tries(mut self, tries: u32) -> StepOptions {
        self.tries = Some(tries);
        self
    }

    /// Makes the job dead if a try is interrupted, as in [`Context::step_once`](crate::Context::step_once).
    pub fn once(mut self) -> StepOptions {
        self.is_once = true;
        self
    }

    /// The number of tries, or `None` for the job's `max_attempts`.
    pub(crate) fn max_tries(self) -> Option<u32> {
        if self.is_once && self.tries.is_none() { Some(1) } else { self.tries }
    }
}
