//! Reads request bodies, enforcing their content type, size limit and timeout.

use std::marker::PhantomData;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::{FromRequest, Request};
use axum::http::StatusCode;
use axum::http::header::{CONTENT_TYPE, HeaderMap};
use http_body::Body as _;
use http_body_util::BodyExt as _;
use jobq_config::Settings;
use jobq_worker::JobTypes;
use serde::de::DeserializeOwned;

use super::access::Client;
use crate::server::limits::capacity::Capacity;
use crate::server::limits::quota::Permit;
use crate::server::problem::Problem;

/// How long a client may take to send the first `UNMETERED` bytes of a body. It then gets the same time for the rest.
const TIMEOUT: Duration = Duration::from_secs(30);

/// How long the rest of a deployment may take, unless it is a tenant's.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// The number of bytes of a body that are read without reserving memory from [`Capacity`].
const UNMETERED: usize = 128 << 10;

/// The bytes that a deployment may have for its settings and secrets.
const BESIDES_CODE: usize = 2 << 20;

/// A body that is one JSON object. An empty body is treated as `{}`.
pub(crate) struct JsonBody<T>(pub(crate) T);

impl<T: DeserializeOwned, S: Sync> FromRequest<S> for JsonBody<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, state: &S) -> Result<Self, Problem> {
        let body = RawBody::<T>::from_request(request, state).await?;
        let text = if body.bytes.is_empty() { b"{}" } else { body.json()? };
        let parsed = serde_json::from_slice(text).map(Self);
        parsed.map_err(|error| Problem::bad_request(format!("invalid request body: {error}")))
    }
}

/// A body that the handler parses itself. `T` describes it in `/openapi.json`.
pub(crate) struct RawBody<T> {
    pub(crate) headers: HeaderMap,
    pub(crate) bytes: Bytes,
    parsed: PhantomData<fn() -> T>,
}

impl<T, S: Sync> FromRequest<S> for RawBody<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (head, body) = request.into_parts();
        // The middleware in `admission.rs` has already read the body into memory, and enforced the route's size limit.
        let bytes = body.collect().await.map_err(unreadable)?.to_bytes();
        Ok(Self { headers: head.headers, bytes, parsed: PhantomData })
    }
}

impl<T> RawBody<T> {
    /// Returns the body. Fails if it isn't empty and its content type isn't JSON.
    pub(crate) fn json(&self) -> Result<&[u8], Problem> {
        if !self.bytes.is_empty() {
            require_type(&self.headers, &["application/json"])?;
        }
        Ok(&self.bytes)
    }
}

/// Reads a body of at most `limit` bytes. If the body is longer than [`UNMETERED`] bytes, waits until memory for it can
/// be reserved from `capacity` before reading the rest.
pub(crate) async fn read(
    body: Body,
    limit: usize,
    capacity: &Capacity,
    token: Option<&str>,
) -> Result<(Vec<u8>, Option<Permit>), Problem> {
    read_within(TIMEOUT, body, limit, capacity, token).await
}

/// `timeout` applies to the bytes after the first [`UNMETERED`].
async fn read_within(
    timeout: Duration,
    mut body: Body,
    limit: usize,
    capacity: &Capacity,
    token: Option<&str>,
) -> Result<(Vec<u8>, Option<Permit>), Problem> {
    let declared = body.size_hint().upper().and_then(|len| usize::try_from(len).ok());
    // Refuse before reading, because reading tells a client that sent `Expect: 100-continue` to start uploading.
    if declared.is_some_and(|len| len > limit) {
        return Err(too_large(limit));
    }

    let mut bytes = Vec::new();
    let mut permit = None;
    fill(&mut bytes, &mut body, UNMETERED.min(limit), TIMEOUT).await?;
    if bytes.len() > UNMETERED && bytes.len() <= limit {
        let expected = declared.unwrap_or(limit);
        permit = Some(capacity.buffer(token, expected).await);
        bytes.reserve_exact(expected.saturating_sub(bytes.len()));
        fill(&mut bytes, &mut body, limit, timeout).await?;
    }
    if bytes.len() > limit { Err(too_large(limit)) } else { Ok((bytes, permit)) }
}

/// Like [`read`], with a limit that leaves room for this many `files` of the largest size that `client` may deploy.
pub(crate) async fn read_deployment(
    body: Body,
    files: usize,
    settings: &Settings,
    capacity: &Capacity,
    client: &Client,
) -> Result<(Vec<u8>, Option<Permit>), Problem> {
    let max_code = max_code(client, &settings.worker.job_types);
    // JSON escapes can make a script twice as long, and Base64 makes a file a third longer.
    let limit = (2 * max_code).max(files * max_code.div_ceil(3) * 4) + BESIDES_CODE;
    // A tenant that sends slowly would keep the memory for large bodies from the others.
    let timeout = if client.tenant().is_some() { TIMEOUT } else { UPLOAD_TIMEOUT };
    read_within(timeout, body, limit, capacity, client.name()).await.map_err(|problem| {
        if !problem.is_too_large() {
            return problem;
        }
        let detail = format!("the request body is too large: `max_code` allows at most {max_code} bytes of code");
        match files {
            1 => Problem::too_large(detail),
            _ => {
                Problem::too_large(format!("{detail} for each type, and {files} times as much new code in one release"))
            }
        }
    })
}

fn max_code(client: &Client, job_types: &JobTypes) -> usize {
    if let Some(tenant) = client.tenant() {
        return job_types.resolve(tenant.types().as_str()).ceiling().map_or(0, |(_, plan)| plan.max_code);
    }
    let covered = job_types.patterns().filter(|(pattern, _)| !client.types_within((*pattern).clone()).is_empty());
    let ceilings = covered.map(|(_, ceiling)| ceiling).chain(job_types.plans().map(|(_, plan)| plan));
    ceilings.map(|ceiling| ceiling.max_code).max().unwrap_or(0)
}

fn too_large(limit: usize) -> Problem {
    let problem = Problem::too_large(format!("the request body is larger than {limit} bytes"));
    problem.hint("`max_payload` in [queue] of jobq.toml limits the payload of a job")
}

/// Reads until the body ends or `bytes` is longer than `len`. Chunks are copied, because keeping many tiny chunks would
/// use far more memory than their content.
async fn fill(bytes: &mut Vec<u8>, body: &mut Body, len: usize, timeout: Duration) -> Result<(), Problem> {
    let copy = async {
        while bytes.len() <= len
            && let Some(frame) = body.frame().await
        {
            if let Ok(data) = frame.map_err(unreadable)?.into_data() {
                bytes.extend_from_slice(&data);
            }
        }
        Ok(())
    };
    match tokio::time::timeout(timeout, copy).await {
        Ok(result) => result,
        Err(_) => {
            let detail = format!("the request body did not arrive within {} s", timeout.as_secs());
            Err(Problem::new(StatusCode::REQUEST_TIMEOUT, "timeout", detail))
        }
    }
}

fn unreadable(error: axum::Error) -> Problem {
    Problem::bad_request(format!("cannot read the request body: {error}"))
}

/// Returns the request's content type, or fails if it isn't one of `types`. This also stops cross-site request forgery,
/// because an HTML form can't send a JSON content type.
pub(crate) fn require_type<'t>(headers: &HeaderMap, types: &[&'t str]) -> Result<&'t str, Problem> {
    let given = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or("none");
    let plain = given.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
    for &known in types {
        if known == plain {
            return Ok(known);
        }
    }

    let expected = types.join(" or ");
    let detail = format!("the request's content type is {given}: expected the header Content-Type: {expected}");
    Err(Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "unsupported_media_type", detail))
}
