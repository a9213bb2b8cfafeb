//! `lock_timeout`: lets a client give up on SQLite's write lock, which its own transaction may be holding.

use std::time::Instant;

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use jobq_queue::StoreError;

use super::parameters::Parameters;
use crate::api::format::parse;
use crate::server::problem::Problem;

/// When a request's `lock_timeout` ends. The middleware leaves it in the request's extensions, for its `Author`.
#[derive(Clone, Copy)]
pub(super) struct LockDeadline(pub(super) Instant);

/// The middleware of a route whose only query parameter is `lock_timeout`.
pub(crate) async fn limit_lock_wait(
    mut parameters: Parameters,
    mut request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let timeout = parameters.parsed("lock_timeout", parse::duration)?;
    parameters.end()?;
    let Some(timeout) = timeout else { return Ok(next.run(request).await) };

    if let Some(deadline) = Instant::now().checked_add(timeout) {
        request.extensions_mut().insert(LockDeadline(deadline));
    }
    let response = next.run(request).await;
    // If a store error made the request fail, `Problem::into_response` has put it in the response's extensions.
    if matches!(response.extensions().get::<StoreError>(), Some(StoreError::Busy)) {
        return Err(Problem::database_locked());
    }
    Ok(response)
}
