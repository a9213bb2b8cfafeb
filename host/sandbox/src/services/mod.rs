//! The services that the caller provides to a running guest: follow-up jobs and durable steps.

pub(crate) mod continuation;
pub(crate) mod follow_ups;
pub(crate) mod memory_steps;
pub(crate) mod replay;
pub(crate) mod step_gate;
pub(crate) mod steps;
pub(crate) mod waits;

use std::sync::Arc;

use self::follow_ups::FollowUps;
use self::memory_steps::MemorySteps;
use self::steps::Steps;

/// Accepts the follow-ups and keeps the steps of one attempt.
#[derive(Clone)]
pub struct Services {
    /// Receives the jobs that the guest enqueues.
    pub follow_ups: Arc<dyn FollowUps>,
    /// Stores the job's durable steps.
    pub steps: Arc<dyn Steps>,
}

impl Services {
    /// Creates services that keep steps in memory, for this attempt only.
    pub fn without_steps(follow_ups: Arc<dyn FollowUps>) -> Self {
        Self { follow_ups, steps: Arc::new(MemorySteps::default()) }
    }
}
