//! `POST /v1/signals`: sends a signal to a job.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use jobq_queue::{InvalidSignal, JobType, Key, Recipient, Signal};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::work::json_text;
use crate::api::addition::Addition;
use crate::api::jobs::new_job::{deserialize_some, usage};
use crate::api::jobs::signal::{self, SentSignal};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::JsonBody;
use crate::server::request::view::View;

/// A signal and the job that receives it. Set either `id`, or both `type` and `key`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewSignal {
    /// The id of the job.
    id: Option<String>,
    /// The type of the job that holds `key`.
    r#type: Option<String>,
    /// The unique key of an unfinished job.
    key: Option<String>,
    /// The name that the handler waits for, 1 to 128 bytes.
    name: String,
    /// Any JSON value, at most 256 KiB. Defaults to `null`.
    #[serde(default, deserialize_with = "deserialize_some")]
    #[schemars(with = "serde_json::Value")]
    value: Option<Box<RawValue>>,
}

/// Sends a signal to a job. Writing through the worker pool's own store wakes the pool, so a job that was waiting for
/// the signal resumes without delay.
pub(crate) async fn send(
    State(app): State<Arc<App>>,
    client: Client,
    author: Author,
    JsonBody(NewSignal { id, r#type, key, name, value }): JsonBody<NewSignal>,
) -> Result<Json<SentSignal>, Problem> {
    let signal = Signal::new(name, json_text(value)).map_err(|error| match error {
        InvalidSignal::TooLarge(_) => Problem::too_large(error.to_string()),
        _ => Problem::bad_request(error.to_string()),
    })?;
    let recipient = match (id, r#type, key) {
        (Some(id), None, None) => Recipient::Id(View::new(&app, &client).resolve(&id).await?),
        (None, Some(job_type), Some(key)) => {
            client.check_type(&job_type)?;
            Recipient::Key(JobType::parse(&job_type).map_err(usage)?, Key::parse(&key).map_err(usage)?)
        }
        _ => return Err(Problem::bad_request("expected either `id`, or both `type` and `key`")),
    };
    let context = author.to_add(&app, &client, &Addition::of_signal(&*app.reads, &recipient, &signal).await?).await?;
    let sent = signal::send(&*app.store, &context, recipient, signal).await?;
    Ok(Json(sent?))
}
