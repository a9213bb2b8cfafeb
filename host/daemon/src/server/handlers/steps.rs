//! `GET /v1/jobs/{id}/steps`: the values that a job's steps have stored.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use jobq_queue::StoredStep;
use schemars::JsonSchema;
use serde::Serialize;

use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::view::View;

/// A step's value is truncated to this many bytes in the response.
const MAX_VALUE: usize = 16 << 10;

/// The steps of a job.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct StepValues {
    /// The steps, in the order in which they first began.
    steps: Vec<StepValue>,
}

/// The value that a step has stored.
#[derive(Debug, Serialize, JsonSchema)]
struct StepValue {
    /// The name of the step.
    name: String,
    /// The first 16 KiB as text, usually JSON. Invalid UTF-8 is replaced. `null` if the step hasn't finished.
    value: Option<String>,
    /// Whether the stored value is longer than `value`.
    truncated: bool,
}

impl From<StoredStep> for StepValue {
    fn from(StoredStep { name, value, .. }: StoredStep) -> Self {
        let Some(bytes) = value else { return Self { name, value: None, truncated: false } };
        let text = String::from_utf8_lossy(&bytes);
        let shown = &text[..text.floor_char_boundary(MAX_VALUE)];
        Self { name, value: Some(shown.to_owned()), truncated: text.len() > MAX_VALUE }
    }
}

pub(crate) async fn values(
    State(app): State<Arc<App>>,
    client: Client,
    Path(id): Path<String>,
) -> Result<Json<StepValues>, Problem> {
    let id = View::new(&app, &client).resolve(&id).await?;
    Ok(Json(StepValues { steps: app.reads.step_values(&id).await?.into_iter().map(StepValue::from).collect() }))
}
