//! Server-sent events: `GET /v1/events`, and the log of a job while it runs.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::header::{ACCEPT, CONTENT_TYPE, HeaderMap, HeaderName};
use axum::response::{IntoResponse, NoContent};
use futures_util::stream::unfold;
use jobq_queue::{Id, LogCursor, StoreError};
use serde::Serialize;

use super::log_position;
use crate::api::format::enums::JobStatus;
use crate::api::jobs::job::LogLine;
use crate::server::app::App;
use crate::server::feed::{FeedReader, event};
use crate::server::problem::Problem;
use crate::server::request::parameters::Parameters;
use crate::server::response::Events;

const EVENT_STREAM: &str = "text/event-stream";

const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");

/// The id of the event that ends the stream of a log.
const END_ID: &str = "end";

/// Tells nginx not to buffer events.
const PROXY_BUFFERING: HeaderName = HeaderName::from_static("x-accel-buffering");

/// An idle stream sends a comment line this often, so that each side notices when the other has disconnected. Clients
/// ignore comment lines in server-sent events.
const ALIVE: Duration = Duration::from_secs(15);

const COMMENT: Bytes = Bytes::from_static(b":\n\n");

/// Streams changes to the queue as server-sent events.
///
/// A `changed` event has the number of jobs in each state. A `job` event describes a job that has ended or whose
/// attempt has failed. A `plugin` event describes a plugin whose state has changed. A `skipped` event says how many
/// events were dropped.
///
/// A client that reconnects with `Last-Event-ID` gets the events that it missed.
pub(crate) async fn events(
    State(app): State<Arc<App>>,
    parameters: Parameters,
    headers: HeaderMap,
) -> Result<Events, Problem> {
    parameters.end()?;
    let reader = app.feed.read(last_event_id(&headers));
    Ok(respond(EventStream { app, source: Source::Feed(reader) }))
}

/// Whether a client wants events instead of JSON.
pub(crate) fn wants_events(headers: &HeaderMap) -> bool {
    headers.get(ACCEPT).and_then(|accept| accept.to_str().ok()).is_some_and(|accept| accept.contains(EVENT_STREAM))
}

/// Streams a job's log: a `line` event for each line as it is written, then `end` with the job's final state.
///
/// The stream starts at `after`, unless the client is reconnecting. A browser keeps its URL when it reconnects, so
/// `Last-Event-ID` comes first.
pub(crate) fn log(app: Arc<App>, id: Id, after: LogCursor, headers: &HeaderMap) -> Result<Events, Problem> {
    let cursor = match last_event_id(headers) {
        None => after,
        // A browser reconnects whenever a stream ends, until it gets this status.
        Some(END_ID) => return Ok(Events(NoContent.into_response())),
        Some(last) => log_position::parse(last).map_err(|_| {
            Problem::bad_request("`Last-Event-ID` is not the id of a line of a log").hint("leave it out to start over")
        })?,
    };
    Ok(respond(EventStream { app, source: Source::Log(id, cursor) }))
}

fn last_event_id(headers: &HeaderMap) -> Option<&str> {
    headers.get(LAST_EVENT_ID)?.to_str().ok().filter(|id| !id.is_empty())
}

fn respond(stream: EventStream) -> Events {
    let next = |stream: Option<EventStream>| async {
        stream?.next().await.map(|(text, rest)| (Ok::<_, Infallible>(text), rest))
    };
    // Send a comment immediately, so that the client sees the stream open before the first event.
    let start = futures_util::stream::iter([Ok(COMMENT)]);
    let body = futures_util::StreamExt::chain(start, unfold(Some(stream), next));
    Events(([(CONTENT_TYPE, EVENT_STREAM), (PROXY_BUFFERING, "no")], Body::from_stream(body)).into_response())
}

struct EventStream {
    app: Arc<App>,
    source: Source,
}

enum Source {
    Feed(FeedReader),
    Log(Id, LogCursor),
}

/// The data of the `end` event, which closes the stream of a job's log.
#[derive(Serialize)]
struct End {
    /// The job's final state, or `null` if the job was deleted.
    status: Option<JobStatus>,
}

impl EventStream {
    /// Waits for the next chunk of the response. Also returns `self` if more chunks can follow. Returns `None` when the
    /// daemon stops.
    async fn next(mut self) -> Option<(Bytes, Option<Self>)> {
        let closing = self.app.closing.clone();
        let next_chunk = async {
            match &mut self.source {
                Source::Feed(reader) => Chunk { text: reader.next().await, is_last: false },
                Source::Log(id, cursor) => next_log_chunk(&self.app, id, cursor).await,
            }
        };
        let chunk = tokio::select! {
            chunk = next_chunk => chunk,
            () = tokio::time::sleep(ALIVE) => Chunk { text: COMMENT, is_last: false },
            () = closing.cancelled() => return None,
        };
        let rest = if chunk.is_last { None } else { Some(self) };
        Some((chunk.text, rest))
    }
}

/// Encoded events that are sent to the client together.
struct Chunk {
    text: Bytes,
    /// Whether the stream ends after this chunk.
    is_last: bool,
}

/// Returns the next page of the log, waiting if necessary until the job logs new lines or finishes. If the store fails,
/// the stream ends without an `end` event.
async fn next_log_chunk(app: &App, id: &Id, cursor: &mut LogCursor) -> Chunk {
    let mut notifier = app.notifier.listen();
    loop {
        let Ok(chunk) = new_lines(app, id, cursor).await else { break };
        if !chunk.text.is_empty() || chunk.is_last {
            return chunk;
        }
        if notifier.changed().await.is_err() {
            break;
        }
    }
    Chunk { text: Bytes::new(), is_last: true }
}

async fn new_lines(app: &App, id: &Id, cursor: &mut LogCursor) -> Result<Chunk, StoreError> {
    // Read the job's state before its log. In the opposite order, the job could log more lines and finish between the
    // two reads, and the stream would end without those lines.
    let status = app.reads.find(id).await?.map(|job| job.status);
    let page = app.reads.logs(id, *cursor).await?;
    *cursor = page.next;
    let mut text = String::new();
    for (index, line) in page.lines.iter().enumerate() {
        let position = log_position::format(log_position::after_line(&page, index));
        text += &event("line", &LogLine::from(line), Some(&position));
    }
    let has_ended = !page.has_more && status.is_none_or(|status| status.is_terminal());
    if has_ended {
        // The id comes first, so that the last line of the stream is the one with the job's state.
        text += &format!("id: {END_ID}\n{}", event("end", &End { status: status.map(JobStatus) }, None));
    }
    Ok(Chunk { text: text.into(), is_last: has_ended })
}
