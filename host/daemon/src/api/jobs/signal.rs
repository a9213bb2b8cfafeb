//! Sends a signal on behalf of `POST /v1/signals`, and explains why one is refused.

use jobq_queue::{Delivery, Id, Key, Producer, Recipient, Signal, Status, StoreError, WriteContext};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::lookup::no_such_job;
use super::new_job::deserialize_some;
use crate::api::format::cell::cell;
use crate::api::{Code, Failure};

/// A signal and the job that receives it. Set either `id`, or both `type` and `key`.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewSignal {
    /// The id of the job.
    pub id: Option<String>,
    /// The type of the job that holds `key`.
    pub r#type: Option<String>,
    /// The unique key of an unfinished job.
    pub key: Option<String>,
    /// The name that the handler waits for, 1 to 128 bytes.
    pub name: String,
    /// Any JSON value, at most 256 KiB. Defaults to `null`.
    #[serde(default, deserialize_with = "deserialize_some")]
    #[schemars(with = "serde_json::Value")]
    pub value: Option<Box<RawValue>>,
}

/// A signal that the job has received.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SentSignal {
    /// The id of the job.
    pub id: String,
    /// The name of the signal.
    pub name: String,
    /// Whether the job already had this signal, with the same value.
    pub duplicate: bool,
}

/// Why a signal wasn't stored.
#[derive(Debug)]
pub(crate) struct Refusal {
    /// The machine-readable `code` field of the HTTP error response, such as `job_finished`.
    pub(crate) code: &'static str,
    /// The message and the exit code.
    pub(crate) failure: Failure,
}

/// Sends `signal` to a job.
///
/// # Errors
///
/// The outer error means that the store failed. The inner one means that there is no such job, or that it can't receive
/// the signal.
pub(crate) async fn send(
    store: &dyn Producer,
    context: &WriteContext,
    recipient: Recipient,
    signal: Signal,
) -> Result<Result<SentSignal, Refusal>, StoreError> {
    let name = signal.name().to_owned();
    Ok(match store.signal(context, recipient.clone(), signal).await? {
        Some((id, delivery)) => explain(&id, name, delivery),
        None => Err(Refusal { code: "not_found", failure: not_found(&recipient) }),
    })
}

fn explain(id: &Id, name: String, delivery: Delivery) -> Result<SentSignal, Refusal> {
    let conflict = |message: String| Failure::new(Code::Conflict, message);
    match delivery {
        Delivery::Delivered | Delivery::Duplicate => {
            Ok(SentSignal { id: id.to_string(), name, duplicate: delivery == Delivery::Duplicate })
        }
        Delivery::Conflict => {
            let name = cell(&name, Signal::MAX_NAME);
            let message = format!("job {id} already has the signal `{name}`, with another value");
            let hint = "the first value stays; give each event its own name, or cancel the job";
            Err(Refusal { code: "conflicting_signal", failure: conflict(message).hint(hint) })
        }
        Delivery::Finished(status) => {
            let message = format!("job {id} is {status} and cannot receive signals");
            let hint = match status {
                Status::Completed => "only unfinished and dead jobs can receive signals",
                _ => "retry the job, with `--from STEP` if its wait has timed out, and then send the signal again",
            };
            Err(Refusal { code: "job_finished", failure: conflict(message).hint(hint) })
        }
        Delivery::TimedOut => {
            let name = cell(&name, Signal::MAX_NAME);
            let message = format!("job {id} was waiting for the signal `{name}`, but the wait has timed out");
            let hint = "the handler gets the timeout instead of this signal";
            Err(Refusal { code: "signal_timed_out", failure: conflict(message).hint(hint) })
        }
        Delivery::Ambiguous => {
            let name = cell(&name, Signal::MAX_NAME);
            let message = format!("job {id} and its successor have this key, and neither is waiting for `{name}`");
            let hint = "send the signal again later, or address the job by its id";
            Err(Refusal { code: "ambiguous_signal", failure: conflict(message).hint(hint) })
        }
        Delivery::TooMany => {
            let message = format!("job {id} has too many signals: the maximum is {}", Signal::MAX_PER_JOB);
            let hint = "send only signals that its handler waits for";
            Err(Refusal { code: "too_many_signals", failure: conflict(message).hint(hint) })
        }
    }
}

/// Explains that job `id` can't get another payload. `name` is the signal that it has received, if the client may know.
pub(super) fn signalled(id: &Id, name: Option<&str>) -> Failure {
    let signal =
        name.map_or_else(|| "a signal".to_owned(), |name| format!("the signal `{}`", cell(name, Signal::MAX_NAME)));
    let message = format!("cannot change the payload of job {id}, because its handler has received {signal}");
    let hint = "cancel it and enqueue a new job; over HTTP, a retry can take a payload with `fresh` or `from_step`";
    Failure::new(Code::Conflict, message).hint(hint)
}

fn not_found(recipient: &Recipient) -> Failure {
    match recipient {
        Recipient::Id(id) => no_such_job(id),
        Recipient::Key(job_type, key) => {
            let message = format!(
                "no unfinished or dead job of type `{job_type}` has the key `{}`",
                cell(key.as_str(), Key::MAX_LEN)
            );
            Failure::new(Code::NotFound, message).hint("the job may have finished, or may not have been enqueued yet")
        }
    }
}
