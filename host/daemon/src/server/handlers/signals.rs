//! `POST /v1/signals`: sends a signal to a job.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use jobq_queue::{InvalidSignal, JobType, Key, Recipient, Signal};

use super::work_reports::json_text;
use crate::api::addition::Addition;
use crate::api::jobs::new_job::usage;
use crate::api::jobs::signal::{self, NewSignal, SentSignal};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::author::Author;
use crate::server::request::body::JsonBody;
use crate::server::request::view::View;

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
