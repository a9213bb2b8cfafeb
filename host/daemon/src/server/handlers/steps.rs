//! `GET /v1/jobs/{id}/steps` and `/replay`: the values that a job's steps have stored.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::{Path, State};
use jobq_queue::model::page_size::{HISTORY_BYTES, fitting};
use jobq_queue::policy::rerun;
use jobq_queue::{Id, StepRecord, Store, StoreError, StoredStep};
use schemars::JsonSchema;
use serde::Serialize;

use crate::api::jobs::replay::{Replay, ReplayedStep};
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
    let mut pages = StepPages::new(id, &records, StepValue::from);
    let steps = pages.next(&*app.reads).await?;
    Ok(Paged::new(StepValues { steps }, pages, &app.reads))
}

/// Returns the steps with their whole values, as a manual retry would leave them.
pub(crate) async fn replay(
    State(app): State<Arc<App>>,
    client: Client,
    Path(id): Path<String>,
) -> Result<Paged<Replay>, Problem> {
    let id = View::new(&app, &client).resolve(&id).await?;
    let records = app.reads.steps(&id).await?;
    let reopened: BTreeSet<String> = rerun::reopened(&records).into_iter().map(str::to_owned).collect();
    let describe = move |stored: StoredStep| {
        let is_reopened = reopened.contains(&stored.record.name);
        ReplayedStep::new(stored, is_reopened)
    };
    let mut pages = StepPages::new(id, &records, describe);
    let steps = pages.next(&*app.reads).await?;
    Ok(Paged::new(Replay { steps }, pages, &app.reads))
}

/// Reads the values of a job's steps, and converts each step with `describe`.
struct StepPages<F> {
    id: Id,
    /// The name of each step whose value hasn't been read, and the size of that value in bytes.
    unread: Vec<(String, usize)>,
    describe: F,
}

impl<F> StepPages<F> {
    fn new(id: Id, records: &[StepRecord], describe: F) -> Self {
        let unread = records.iter().map(|step| (step.name.clone(), step.size.unwrap_or(0) as usize)).collect();
        Self { id, unread, describe }
    }
}

impl<T: Serialize, F: Fn(StoredStep) -> T + Send + 'static> LaterPages for StepPages<F> {
    const FIELD: &'static str = "steps";
    type Item = T;

    fn has_more(&self) -> bool {
        !self.unread.is_empty()
    }

    async fn next(&mut self, store: &dyn Store) -> Result<Vec<T>, StoreError> {
        let count = fitting(self.unread.iter().map(|(_, size)| *size), HISTORY_BYTES);
        let names = self.unread.drain(..count).map(|(name, _)| name).collect();
        let steps = store.step_values(&self.id, names).await?;
        Ok(steps.into_iter().map(&self.describe).collect())
    }
}
