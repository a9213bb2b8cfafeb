//! `GET /v1/jobs/{id}/steps`: the values that a job's steps have stored.

use std::sync::Arc;

use axum::extract::{Path, State};
use jobq_queue::model::page_size::{HISTORY_BYTES, fitting};
use jobq_queue::{Id, Store, StoreError, StoredStep};
use schemars::JsonSchema;
use serde::Serialize;

use crate::server::app::App;
use crate::server::paged::{LaterPages, Paged};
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
    fn from(StoredStep { record, value, .. }: StoredStep) -> Self {
        let name = record.name;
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
) -> Result<Paged<StepValues>, Problem> {
    let id = View::new(&app, &client).resolve(&id).await?;
    let records = app.reads.steps(&id).await?;
    let unread = records.into_iter().map(|step| (step.name, step.size.unwrap_or(0) as usize)).collect();
    let mut pages = StepPages { id, unread };
    let steps = pages.next(&*app.reads).await?;
    Ok(Paged::new(StepValues { steps }, pages, &app.reads))
}

/// Reads the values of a job's steps.
struct StepPages {
    id: Id,
    /// The name of each step whose value hasn't been read, and the size of that value in bytes.
    unread: Vec<(String, usize)>,
}

impl LaterPages for StepPages {
    const FIELD: &'static str = "steps";

    type Item = StepValue;

    fn has_more(&self) -> bool {
        !self.unread.is_empty()
    }

    async fn next(&mut self, store: &dyn Store) -> Result<Vec<StepValue>, StoreError> {
        let count = fitting(self.unread.iter().map(|(_, size)| *size), HISTORY_BYTES);
        let names = self.unread.drain(..count).map(|(name, _)| name).collect();
        let steps = store.step_values(&self.id, names).await?;
        Ok(steps.into_iter().map(StepValue::from).collect())
    }
}
