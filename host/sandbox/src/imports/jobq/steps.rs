//! The interface `steps`.

use crate::attempt::state::Host;
use crate::bindings::jobq::handler::steps::{Host as StepsHost, Started, StepError as WitError};
use crate::services::steps::{StartedStep, StepError};

impl StepsHost for Host {
    async fn begin(&mut self, name: String) -> wasmtime::Result<Result<Started, WitError>> {
        let started = self.steps.begin(name).await;
        Ok(started.map(|StartedStep { value, interrupted }| Started { value, interrupted }).map_err(WitError::from))
    }

    async fn finish(&mut self, name: String, value: Vec<u8>) -> wasmtime::Result<Result<(), WitError>> {
        Ok(self.steps.finish(&name, value).await.map_err(WitError::from))
    }

    async fn forget(&mut self, name: String) -> wasmtime::Result<Result<(), WitError>> {
        Ok(self.steps.forget(&name).await.map_err(WitError::from))
    }
}

impl From<StepError> for WitError {
    fn from(error: StepError) -> Self {
        match error {
            StepError::TooLarge(limit) => Self::TooLarge(limit),
            StepError::TooMany(limit) => Self::TooMany(limit),
            StepError::Duplicate => Self::Duplicate,
            StepError::LeaseLost => Self::LeaseLost,
            StepError::Invalid(reason) => Self::Invalid(reason),
        }
    }
}
