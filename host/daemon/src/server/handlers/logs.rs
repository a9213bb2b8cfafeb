//! `GET /v1/jobs/{id}/logs`: a job's log.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::HeaderMap;
use axum::http::request::Parts;
use jobq_queue::{Id, LogCursor, Store, StoreError};
use serde_json::{Map, Value};

use super::events::{self, wants_events};
use super::log_position;
use crate::api::jobs::job::{LogLine, Logs};
use crate::server::app::App;
use crate::server::limits::capacity::Lane;
use crate::server::paged::{LaterPages, Paged};
use crate::server::problem::Problem;
use crate::server::request::access::Client;
use crate::server::request::parameters::Parameters;
use crate::server::request::view::View;
use crate::server::response::JsonOrEvents;

/// A JSON response ends with the page of the store that reaches this many lines.
const MAX_LINES: usize = 10_000;

/// Returns a job's log.
///
/// With `Accept: text/event-stream`, lines are sent as they are written, until the job has ended.
pub(crate) async fn logs(
    State(app): State<Arc<App>>,
    client: Client,
    Path(id): Path<String>,
    mut parameters: Parameters,
    headers: HeaderMap,
) -> Result<JsonOrEvents<Logs>, Problem> {
    let after = parameters.parsed("after", log_position::parse)?.unwrap_or_default();
    parameters.end()?;
    let id = View::new(&app, &client).resolve(&id).await?;
    if wants_events(&headers) {
        return events::log(app, id, after, &headers).map(JsonOrEvents::Events);
    }

    let mut pages = LogPages { id, cursor: after, has_more: true, read: 0 };
    let lines = pages.next(&*app.reads).await?;
    let logs = Logs { lines, next: log_position::format(pages.cursor), more: pages.has_more };
    Ok(JsonOrEvents::Json(Paged::new(logs, pages, &app.reads)))
}

/// Chooses the concurrency limit for a request to [`logs`], which is a stream if the client accepts server-sent events.
pub(crate) fn lane(request: &Parts) -> Lane {
    if wants_events(&request.headers) { Lane::Stream } else { Lane::Ordinary }
}

/// Reads the lines of one JSON response.
struct LogPages {
    id: Id,
    cursor: LogCursor,
    /// Whether the store has lines after `cursor`.
    has_more: bool,
    /// The number of lines read so far.
    read: usize,
}

impl LaterPages for LogPages {
    const FIELD: &'static str = "lines";

    type Item = LogLine;

    fn has_more(&self) -> bool {
        self.has_more && self.read < MAX_LINES
    }

    async fn next(&mut self, store: &dyn Store) -> Result<Vec<LogLine>, StoreError> {
        let page = store.logs(&self.id, self.cursor).await?;
        let lines: Vec<LogLine> = page.lines.iter().map(LogLine::from).collect();
        self.cursor = page.next;
        self.has_more = page.has_more;
        self.read += lines.len();
        Ok(lines)
    }

    fn closing_fields(&self) -> Map<String, Value> {
        Map::from_iter([
            ("next".to_owned(), log_position::format(self.cursor).into()),
            ("more".to_owned(), self.has_more.into()),
        ])
    }
}
