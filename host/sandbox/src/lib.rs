//! Runs one guest safely: a fresh instance for each attempt, with limits on time, fuel, memory and output, and nothing but its grants.
//!
//! Start with [`Sandbox`]. This module knows nothing about the queue: a [`Call`] goes in, an [`AttemptReport`] comes out.
//! While the guest runs, the caller follows and stops it through an [`AttemptHandle`].
//!
//! How a file becomes a running guest: [`componentize`] turns it into a component, the caller compiles that for
//! [`Sandbox::engine`], [`Sandbox::link`] checks it and returns a [`Plugin`], [`Sandbox::run`] runs one attempt on it.
//! What wasmtime returns becomes a [`GuestOutcome`] in one place, `guest_outcome`.

mod attempt;
mod attempt_handle;
mod bindings;
mod engine;
mod grants;
mod imports;
mod limits;
mod load;
mod output;
pub mod plugins;
mod services;

pub use self::attempt::call::{Call, Kind};
pub use self::attempt::outcome::{AttemptReport, GuestOutcome};
pub use self::attempt_handle::{AttemptHandle, Line, Source};
pub use self::engine::code_settings::CodeSettings;
pub use self::engine::{EngineError, Sandbox, SandboxOptions, wasmtime_version};
pub use self::grants::origin::{HttpGrant, HttpProxy, OriginError};
pub use self::grants::secrets::{LOG_BOUNDS, MAX_SECRET_LEN, MIN_SECRET_LEN, Secret, Secrets};
pub use self::grants::tcp::{TcpGrant, TcpGrantError};
pub use self::grants::{DirGrant, Grants};
pub use self::imports::network::{NetworkOptions, Resolver, SystemResolver};
pub use self::limits::{Limits, Metering};
pub use self::load::componentize::componentize;
pub use self::load::error::LoadError;
pub use self::load::metadata::{Form, Metadata, Tool};
pub use self::load::plugin::{Interface, Plugin};
pub use self::services::Services;
pub use self::services::follow_ups::{FollowUp, FollowUpError, FollowUps};
pub use self::services::steps::{MemorySteps, StartedStep, StepError, StepGate, StepLimits, Steps};
