//! `lock_timeout`: lets a client give up on SQLite's write lock, which its own transaction may be holding.

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use jobq_queue::{StoreError, with_lock_timeout};

use super::parameters::Parameters;
use crate::api::format::parse;
use crate::server::problem::Problem;

/// The middleware of a route whose only query parameter is `lock_timeout`.
///
/// The timeout belongs to the current task, so this must run inside `admit`, which spawns the handler's task.
pub(crate) async fn limit_lock_wait(
    mut parameters: Parameters,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let timeout = parameters.parsed("lock_timeout", parse::duration)?;
    parameters.end()?;
    let Some(timeout) = timeout else { return Ok(next.run(request).await) };

    let response = with_lock_timeout(timeout, next.run(request)).await;
    // If a store error made the request fail, `Problem::into_response` has put it in the response's extensions.
    if matches!(response.extensions().get::<StoreError>(), Some(StoreError::Busy)) {
        return Err(Problem::database_locked());
    }
    Ok(response)
}
