//! Which jobs a bulk retry, cancellation or deletion applies to.

use jobq_queue::Filter;

use super::change::{OperationWords, words};
use crate::api::Failure;

/// The jobs that a user has asked to change.
#[derive(Debug)]
pub struct Selection {
    /// The conditions that jobs must match. If the filter names no states, the operation's default states apply.
    pub filter: Filter,
    /// Confirms that a filter without conditions is intended.
    pub all: bool,
    /// The maximum number of jobs. `None` means no limit.
    pub limit: Option<usize>,
}

impl Selection {
    /// Returns the filter to pass to the store. `hint` tells a user who gave no condition what to do.
    ///
    /// # Errors
    ///
    /// Fails if the selection is probably a mistake that would change every job, or names a state that `operation`
    /// can't change.
    pub fn resolve(self, operation: &OperationWords, hint: &str) -> Result<Filter, Failure> {
        let Self { mut filter, all, limit } = self;
        for (name, text) in [("error", &filter.error), ("id", &filter.id)] {
            if text.as_deref() == Some("") {
                let hint = format!("give the text to search for, or omit `{name}`");
                let message = format!("the filter `{name}` is empty, so it would match any {name}");
                return Err(Failure::usage(message).hint(hint));
            }
        }

        let has_condition = !filter.states.is_empty() || filter.job_type.is_some() || filter.compares_each();
        if !all && !has_condition {
            return Err(Failure::usage(format!("no jobs were selected to {}", operation.name)).hint(hint));
        }
        if let Some(wrong) = filter.states.iter().find(|status| !operation.from.contains(status)) {
            let hint = format!("only {} jobs are eligible", words(operation.from));
            return Err(Failure::usage(format!("{wrong} jobs cannot be {}", operation.done)).hint(hint));
        }
        if filter.states.is_empty() {
            filter.states = operation.default.to_vec();
        }
        Ok(Filter { limit: limit.unwrap_or(usize::MAX), ..filter })
    }
}
