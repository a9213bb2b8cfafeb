//! Runs a request that loads code in a task of its own, which [repeats](crate::server::repeats) of the request share.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::header::{CONTENT_TYPE, IF_MATCH, IF_NONE_MATCH};
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Response};
use jobq_queue::Digest;

use super::access::Client;
use super::parameters::Parameters;
use super::{idempotency, uncancellable};
use crate::server::app::App;
use crate::server::problem::Problem;
use crate::server::repeats::Identity;

/// Returns the response of `handle` to the request, or to the earlier request that it repeats.
///
/// Once begun, `handle` runs to its end. It finds its [`Work`](crate::server::repeats::Work) in the request's
/// extensions.
pub(super) async fn respond<F: Future<Output = Result<Response, Problem>> + Send + 'static>(
    app: &Arc<App>,
    client: &Client,
    mut head: Parts,
    body: Bytes,
    handle: impl FnOnce(Request) -> F,
) -> Result<Response, Problem> {
    let identity = identify(client, &head, body.clone()).await?;
    let (waiter, work) = app.repeats.enter(identity)?;
    if let Some(work) = work {
        head.extensions.insert(work.clone());
        let handling = handle(Request::from_parts(head, body.into()));
        let app = app.clone();
        tokio::spawn(async move {
            let response = uncancellable::run(handling).await.unwrap_or_else(|_| Err(Problem::aborted()));
            let (head, body) = response.into_response().into_parts();
            // The body is already in memory, so reading it can't fail.
            let body = axum::body::to_bytes(body, usize::MAX).await.unwrap_or_default();
            app.repeats.finish(&work, Response::from_parts(head, body));
        });
    }
    Ok(waiter.response().await?.map(Body::from))
}

async fn identify(client: &Client, head: &Parts, body: Bytes) -> Result<Identity, Problem> {
    let key = idempotency::key_of(&head.headers, &[], client)?.map(|key| key.key);
    let is_dry_run = Parameters::of(head)?.flag("dry_run")?;

    // No part has a line break, so different requests have different texts.
    let mut text = format!("{} {}\n", head.method, head.uri).into_bytes();
    for name in [CONTENT_TYPE, IF_MATCH, IF_NONE_MATCH] {
        for value in head.headers.get_all(&name) {
            text.extend([name.as_str().as_bytes(), b":", value.as_bytes(), b"\n"].concat());
        }
    }
    // Hashing a large body can take a second.
    text.extend(tokio::task::spawn_blocking(move || Digest::of(&body)).await?.0);
    Ok(Identity { client: client.clone(), digest: Digest::of(&text), key, is_dry_run })
}
