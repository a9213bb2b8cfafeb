//! Runs untrusted WebAssembly job handlers.
//!
//! Each attempt has [`Limits`] on time, fuel, memory and output, and access to nothing but its [`Grants`]. It gets a
//! fresh instance, unless it asks for [`Reuse`]. This crate is independent of the queue.
//!
//! Start with [`Sandbox`]. [`Sandbox::load`] turns a `.wasm` file into a [`Plugin`]. [`Sandbox::run`] then takes a
//! [`Call`] and returns an [`AttemptReport`]. Use an [`AttemptHandle`] to observe or stop a running guest.
//!
//! [`plugins`] loads a whole directory, with caching and hot reloading. It also loads scripts, such as `hello.ts`.

mod attempt;
mod attempt_handle;
mod bindings;
mod command;
mod engine;
mod grants;
mod guest_path;
mod imports;
mod limits;
mod load;
mod output;
pub mod plugins;
mod reuse;
mod script;
mod services;
pub mod sys;
mod typed;
mod waiters;

pub use self::attempt::call::{Call, Kind, Reuse};
pub use self::attempt::outcome::{AttemptReport, GuestOutcome};
pub use self::attempt::profile::Profiler;
pub use self::attempt_handle::{AttemptHandle, ClockPause, Line, Source};
pub use self::command::Command;
pub use self::command::path::StdoutError;
pub use self::command::template::{Template, TemplateError};
pub use self::engine::code_settings::CodeSettings;
pub use self::engine::crash_handler::{install_crash_handler, on_crash};
pub use self::engine::error::EngineError;
pub use self::engine::{Sandbox, SandboxOptions, wasmtime_version};
pub use self::grants::header::{SecretHeader, SecretHeaderError};
pub use self::grants::origin::{HttpGrant, HttpProxy, OriginError, PrivateHost};
pub use self::grants::secrets::{LOG_BOUNDS, MAX_SECRET_LEN, Secret, Secrets};
pub use self::grants::spellings::MIN_SECRET_LEN;
pub use self::grants::tcp::{TcpGrant, TcpGrantError};
pub use self::grants::{DirGrant, Grants, SocketBuffers};
pub use self::imports::network::{Connector, NetworkOptions, Resolver, SystemResolver};
pub use self::limits::disk::DiskReserve;
pub use self::limits::{Limits, Metering};
pub use self::load::componentize::componentize;
pub use self::load::error::LoadError;
pub use self::load::instrument::instrument;
pub use self::load::metadata::{Form, Metadata, Tool};
pub use self::load::missing_imports::MissingImports;
pub use self::load::options::{LoadOptions, UnknownImports};
pub use self::load::plugin::{Interface, Plugin};
pub use self::output::denials::table_of;
pub use self::reuse::discard::Discard;
pub use self::script::error::ScriptError;
pub use self::script::language::{EngineSource, Language};
pub use self::script::restore::Note;
pub use self::script::variables::Variables;
pub use self::services::Services;
pub use self::services::continuation::{Continuation, Spent, Standing};
pub use self::services::follow_ups::{FollowUp, FollowUpError, FollowUps, Owner};
pub use self::services::memory_steps::{MemoryStep, MemorySteps};
pub use self::services::replay::{Change, Patch, Replay, Verdict};
pub use self::services::step_gate::StepGate;
pub use self::services::steps::{
    Begin, RecordedStep, Refusal, StepError, StepFailure, StepLimits, StepRetry, StepState, Steps, Wait, WaitFor,
    WaitMode, Waited,
};
pub use self::services::waits::{AwaitedJob, FinalStatus, FirstWait, OtherWaits, WaitOutcome};
pub use self::typed::describe::Function;
pub use self::typed::exports::{Choices, ExportError, Uncallable};
