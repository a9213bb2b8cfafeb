//! Write handlers for **jobq**, a daemon that runs background jobs as WebAssembly components.
//!
//! A complete handler:
//!
//! ```
//! use jobq_guest::{Context, Result, fatal, log};
//! use serde::{Deserialize, Serialize};
//!
//! #[derive(Deserialize)]
//! struct Greet {
//!     name: String,
//! }
//!
//! #[derive(Serialize)]
//! struct Greeted {
//!     greeting: String,
//! }
//!
//! fn hello(job: Greet, ctx: &Context) -> Result<Greeted> {
//!     if job.name.is_empty() {
//!         return Err(fatal("`name` is empty"));
//!     }
//!     log::info!("attempt {} of {}", ctx.attempt(), ctx.max_attempts());
//!     Ok(Greeted { greeting: format!("hello {}", job.name) })
//! }
//!
//! jobq_guest::handler!(hello);
//! # fn main() {}
//! ```
//!
//! ```sh
//! jobq plugin new hello --lang rust   # adds jobs/hello/ to your workspace
//! jobq plugin build                   # writes plugins/hello.wasm
//! jobq plugin run plugins/hello.wasm '{"name": "Ana"}'
//! ```
//!
//! One component can also serve [several job types](handler!#several-job-types).
//!
//! # Arguments
//!
//! The first argument is the payload, of any type that serde can deserialize ([`FromJson`]).
//! A function without a payload takes `()`, which accepts `{}` and `null`.
//! A payload that can't be parsed makes the job dead immediately, with the path and serde's message:
//! ``bad payload at `items[2].price`: invalid type: string "x", expected f64 at line 1 column 52``.
//!
//! The second argument is the [`Context`]: the job and its attempt, [progress](Context::progress), the
//! [remaining time](Context::remaining), [cancellation](Context::is_cancelled), [granted directories](Context::dir),
//! [follow-up jobs](Context::enqueue), and [steps](Context::step), whose results outlive the attempt. A step can wait
//! for a [signal](Context::wait_for_signal) or for [other jobs](Context::wait_for_jobs), or for the
//! [first of several](Context::wait_for_first). The [`http`] module sends requests, with support for streamed bodies and
//! concurrency. The [`tls`] module encrypts a TCP connection, such as one to PostgreSQL.
//!
//! # Return values
//!
//! | return value | effect on the job |
//! |---|---|
//! | `Ok(value)` | completed; the result is the JSON of `value`, empty for `()` and `None` ([`ToJson`]) |
//! | `something?` | failed; runs again after the backoff of its type. The message is the error and its sources. An [HTTP error](http) may decide otherwise |
//! | `Err(`[`retry`]`("…"))` | the same, with your message |
//! | `Err(`[`retry_after`]`("…", delay))` | the same, after your delay |
//! | `Err(`[`fatal`]`("…"))` | dead immediately |
//! | `Err(`[`snooze`]`(delay))` | pending; runs again after the delay, and the attempt isn't counted |
//! | `ctx.step(…)?`, if the [step has failed](StepFailed) | dead immediately, because the step has had its own tries |
//! | a panic | failed, with the panic message and the stack frames |
//!
//! A job can run twice if its daemon is killed. A finished [step](Context::step) isn't repeated. For effects on other
//! systems, use an idempotency key that is the same in every attempt: [`Context::job_id`] or [`Context::step_key`].
//!
//! `jobq logs ID` shows what the handler writes with the macros of [`log`](mod@log) and of `tracing`, and to stdout and
//! stderr.
//!
//! # Reuse
//!
//! If the job type has `reuse = true`, an instance may serve many attempts, and its statics keep their values. That
//! lets a handler keep a connection. Each attempt has its own [`Context`], log and `TRACEPARENT`.
//!
//! # Tests
//!
//! A handler is a function, so `cargo test` can run it natively, with a [fake attempt](testing::Fake):
//!
//! ```
//! # use jobq_guest::{Context, Result};
//! # fn hello(job: serde_json::Value, _: &Context) -> Result<serde_json::Value> {
//! #     Ok(serde_json::json!({"greeting": format!("hello {}", job["name"].as_str().unwrap())}))
//! # }
//! use jobq_guest::testing::Fake;
//!
//! let answer = Fake::new().run(hello, r#"{"name": "Ana"}"#);
//! assert_eq!(answer, Ok(r#"{"greeting":"hello Ana"}"#.into()));
//! ```

#![deny(missing_docs)]

mod context;
mod dir;
mod error;
mod follow_up;
mod handler;
mod host;
pub mod http;
mod job_options;
mod json;
mod reason;
mod step;
mod step_failed;
mod step_options;
#[cfg(not(target_arch = "wasm32"))]
pub mod testing;
pub mod tls;
mod wait;
#[cfg(target_arch = "wasm32")]
mod wasm;

pub use context::Context;
pub use dir::Dir;
pub use error::{Error, Result, fatal, retry, retry_after, snooze};
pub use follow_up::{EnqueueError, FollowUp};
pub use job_options::JobOptions;
pub use json::{FromJson, RawJson, ToJson};
pub use log;
pub use reason::Reason;
pub use step_failed::StepFailed;
pub use step_options::StepOptions;
pub use wait::{FinalStatus, FinishedJob, FirstWait, SignalError, Wait};

/// The version of the contract, `jobq:handler`, that this crate implements. Its text is in `wit/`.
pub const CONTRACT: &str = "0.1.1";

/// Runs the examples of the README as tests.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;

/// Items that the expansion of [`handler!`] uses. Not part of the public API.
#[doc(hidden)]
pub mod __private {
    pub use crate::handler::{Entry, call, dispatch, occurrences};
    #[cfg(target_arch = "wasm32")]
    pub use crate::wasm::{Guest, Job, JobError, bindings, export_handler, handle};
}
