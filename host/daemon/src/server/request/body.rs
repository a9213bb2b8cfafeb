//! Reads request bodies, enforcing their content type, size limit and timeout.

use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::{FromRequest, Request};
use axum::http::StatusCode;
use axum::http::header::{CONTENT_TYPE, HeaderMap};
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use serde::de::DeserializeOwned;

use crate::server::app::App;
use crate::server::problem::Problem;

/// How long a client may take to send a body.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Bytes of a body beside the payload of a job.
const OTHER_FIELDS: usize = 64 << 10;

/// A body that is one JSON object. An empty one has the defaults.
pub(crate) struct JsonBody<T>(pub(crate) T);

impl<T: DeserializeOwned> FromRequest<Arc<App>> for JsonBody<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, app: &Arc<App>) -> Result<Self, Problem> {
        let body = LazyBody { request, parsed: PhantomData };
        let (value, _) = body.read(app.settings().queue.max_payload, parse).await?;
        Ok(Self(value))
    }
}

/// Parses a JSON object. An empty text has the defaults.
pub(crate) fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Problem> {
    let text = if bytes.is_empty() { b"{}" } else { bytes };
    serde_json::from_slice(text).map_err(|error| Problem::bad_request(format!("the body is not as expected: {error}")))
}

/// A JSON body that is still unread, for handlers that choose the limit or need the bytes.
pub(crate) struct LazyBody<T> {
    pub(crate) request: Request,
    parsed: PhantomData<fn() -> T>,
}

impl<T, S: Sync> FromRequest<S> for LazyBody<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        Ok(Self { request, parsed: PhantomData })
    }
}

impl<T> LazyBody<T> {
    /// Reads and parses the body, which may have one value of `limit` bytes. Also returns its bytes.
    pub(crate) async fn read(
        self,
        limit: usize,
        parse: fn(&[u8]) -> Result<T, Problem>,
    ) -> Result<(T, Bytes), Problem> {
        let (head, body) = self.request.into_parts();
        let bytes = read(body, limit.saturating_add(OTHER_FIELDS)).await?;
        if !bytes.is_empty() {
            require_type(&head.headers, &["application/json"])?;
        }
        Ok((parse(&bytes)?, bytes))
    }
}

/// Reads a body of at most `limit` bytes.
pub(crate) async fn read(body: Body, limit: usize) -> Result<Bytes, Problem> {
    match tokio::time::timeout(TIMEOUT, Limited::new(body, limit).collect()).await {
        Ok(Ok(body)) => Ok(body.to_bytes()),
        Ok(Err(error)) if error.is::<LengthLimitError>() => {
            let detail = format!("the body has more than {limit} bytes");
            let problem = Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too_large", detail);
            Err(problem.hint("`max_payload` in [queue] of jobq.toml limits the payload of a job"))
        }
        Ok(Err(error)) => Err(Problem::bad_request(format!("the body cannot be read: {error}"))),
        Err(_) => {
            let detail = format!("the body did not arrive within {} s", TIMEOUT.as_secs());
            Err(Problem::new(StatusCode::REQUEST_TIMEOUT, "timeout", detail))
        }
    }
}

/// The type of a body, which must be one of `types`. Forms of other sites cannot send these.
pub(crate) fn require_type<'t>(headers: &HeaderMap, types: &[&'t str]) -> Result<&'t str, Problem> {
    let given = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or("none");
    let plain = given.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
    let found = types.iter().find(|known| **known == plain);
    found.copied().ok_or_else(|| {
        let detail =
            format!("the type of the body is {given}: expected the header Content-Type: {}", types.join(" or "));
        Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "unsupported_media_type", detail)
    })
}
