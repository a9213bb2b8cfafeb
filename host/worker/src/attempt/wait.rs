//! Converts a handler's request to wait for a signal or for other jobs to the store's types, and converts the reply
//! back.

use std::collections::BTreeSet;

use jobq_queue::{Id, JobType, WaitCondition, WaitReply};
use jobq_sandbox::{StepError, StepLimits, WaitFor, Waited};

/// Converts what a handler waits for to the store's form. `readable` lists the job types whose results the waiting job
/// may read, from the `read_results` setting.
pub(crate) fn condition(wait_for: &WaitFor, readable: &BTreeSet<JobType>) -> Result<WaitCondition, StepError> {
    Ok(match wait_for {
        WaitFor::Signal { timeout } => WaitCondition::Signal { timeout: *timeout },
        WaitFor::Jobs(ids) => {
            let parsed: Result<_, _> = ids.iter().map(|id| Id::parse(id)).collect();
            let ids = parsed.map_err(|error| StepError::Invalid(error.to_string()))?;
            WaitCondition::Jobs { ids, readable: readable.clone() }
        }
    })
}

/// Converts the store's reply to a wait into what the handler receives.
pub(crate) fn waited(reply: WaitReply) -> Result<Waited, StepError> {
    match reply {
        WaitReply::Done(value) => Ok(Waited::Done(value)),
        WaitReply::Suspend(delay) => Ok(Waited::Suspend(delay)),
        WaitReply::TooLarge => Err(StepError::TooLarge(StepLimits::TOTAL as u64)),
        WaitReply::Refused(reason) => Err(StepError::Invalid(reason)),
        WaitReply::LeaseLost => Err(StepError::LeaseLost),
    }
}
