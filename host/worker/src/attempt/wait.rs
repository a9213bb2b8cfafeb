//! Converts a handler's request to wait to the store's types, and converts the reply back.

use jobq_queue::{Id, NamedWait, WaitCondition, WaitReply};
use jobq_sandbox::{StepError, Wait, WaitFor, Waited};

use crate::machine::steps::StepCache;

/// Converts a handler's waits to the store's form. Fails if an id is invalid, or the job would have too many steps.
pub(crate) fn named_waits(waits: &[Wait], cache: &StepCache) -> Result<Vec<NamedWait>, StepError> {
    let positions = cache.positions(waits.iter().map(|wait| wait.name.as_str()))?;
    let mut named = Vec::new();
    for (wait, position) in waits.iter().zip(positions) {
        named.push(NamedWait { name: wait.name.clone(), position, condition: condition(&wait.condition)? });
    }
    Ok(named)
}

fn condition(wait_for: &WaitFor) -> Result<WaitCondition, StepError> {
    Ok(match wait_for {
        WaitFor::Sleep(duration) => WaitCondition::Sleep(*duration),
        WaitFor::Signal { timeout } => WaitCondition::Signal { timeout: *timeout },
        WaitFor::Backoff => WaitCondition::Backoff,
        WaitFor::Jobs(ids) => {
            let parsed: Result<_, _> = ids.iter().map(|id| Id::parse(id)).collect();
            WaitCondition::Jobs(parsed.map_err(|error| StepError::Invalid(error.to_string()))?)
        }
    })
}

/// Converts the store's reply to a wait into what the handler receives.
pub(crate) fn waited(reply: WaitReply) -> Result<Waited, StepError> {
    match reply {
        WaitReply::Done(index, value) => Ok(Waited::Done((index, value))),
        WaitReply::Suspend(delay) => Ok(Waited::Suspend(delay)),
        WaitReply::TooLarge => Err(StepError::TotalTooLarge),
        WaitReply::Refused(reason) => Err(StepError::Invalid(reason)),
        WaitReply::LeaseLost => Err(StepError::LeaseLost),
    }
}
