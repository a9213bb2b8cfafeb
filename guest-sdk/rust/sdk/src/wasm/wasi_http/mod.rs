//! One request and its response through `wasi:http`.

mod error_code;
mod reactor;

use std::time::Instant;

use wasip2::http::outgoing_handler;
use wasip2::http::types::{
    ErrorCode, Fields, FutureIncomingResponse, IncomingBody, IncomingResponse, Method, OutgoingBody, OutgoingRequest,
    Scheme, http_error_code,
};
use wasip2::io::streams::{InputStream, OutputStream, StreamError};

use self::error_code::{request_error, response_error};
use self::reactor::Deadline;
pub(crate) use self::reactor::wait_for_io;
use super::Imports;
use crate::http::{ErrorKind, Outgoing, Response, Upload};

/// The most bytes of a response that are read at once.
const CHUNK: u64 = 64 << 10;

impl Imports {
    /// Sends a request with `upload` as its body. Returns the head of the response, and its unread body.
    pub(crate) async fn exchange(
        &self,
        request: &Outgoing,
        mut upload: Option<Upload<'_>>,
        started: Instant,
        job_type: &str,
    ) -> Result<(Response, Body), ErrorKind> {
        let failed = |code| request_error(code, request.url.origin(), job_type);
        let deadline = Deadline { started, timeout: request.timeout };
        // With a length of 0, the headers complete the request, so check that the reader is empty before sending them.
        if let Some(mut empty) = upload.take_if(|upload| upload.length == Some(0)) {
            empty.next_chunk()?;
        }
        let outgoing = outgoing_request(request, upload.as_ref())?;
        let body = upload.as_ref().map(|_| outgoing.body().expect("the body is taken once"));
        let future = outgoing_handler::handle(outgoing, None).map_err(failed)?;
        let mut pending = PendingResponse { future, outcome: None, deadline };
        let unfinished = match body.zip(upload) {
            Some((body, upload)) => pending.send_body(body, upload).await?,
            None => None,
        };
        let response = pending.wait().await?.map_err(failed)?;
        let head = head(&response).with_url(request.url.to_string());
        if unfinished.is_some() && head.is_success() {
            let why = format!("the server answered {} without accepting the whole request", head.status());
            return Err(ErrorKind::Broken(why));
        }
        Ok((head, Body::new(&response, unfinished, deadline)))
    }
}

fn outgoing_request(request: &Outgoing, upload: Option<&Upload<'_>>) -> Result<OutgoingRequest, ErrorKind> {
    let length = match upload {
        Some(upload) => upload.length,
        None => matches!(request.method.as_str(), "POST" | "PUT" | "PATCH").then_some(0),
    };
    let mut headers: Vec<_> =
        request.headers.iter().map(|(name, value)| (name.clone(), value.clone().into())).collect();
    if let Some(length) = length {
        headers.push(("content-length".into(), length.to_string().into()));
    }
    if !request.has_header("accept-encoding") {
        headers.push(("accept-encoding".into(), "identity".into()));
    }
    let headers = Fields::from_list(&headers)
        .map_err(|error| ErrorKind::Invalid(format!("the host refused its headers: {error}")))?;

    let outgoing = OutgoingRequest::new(headers);
    let url = &request.url;
    outgoing
        .set_method(&Method::Other(request.method.clone()))
        .and(outgoing.set_scheme(Some(if url.is_https() { &Scheme::Https } else { &Scheme::Http })))
        .and(outgoing.set_authority(Some(url.authority())))
        .and(outgoing.set_path_with_query(Some(url.path_and_query())))
        .map_err(|()| ErrorKind::Invalid("the host refused its method or URL".into()))?;
    Ok(outgoing)
}

fn head(response: &IncomingResponse) -> Response {
    let mut head = Response::new(response.status());
    for (name, value) in response.headers().entries() {
        head = head.with_header(name, String::from_utf8_lossy(&value));
    }
    head
}

/// The response to a request that has been started. It may arrive while the request's body is still being written.
struct PendingResponse {
    future: FutureIncomingResponse,
    outcome: Option<Result<IncomingResponse, ErrorCode>>,
    deadline: Deadline,
}

impl PendingResponse {
    /// Sends the body of the request. If the exchange ends first, returns the unfinished body; the outcome says why.
    ///
    /// On an error the body is dropped unfinished, which aborts the request.
    async fn send_body(&mut self, body: OutgoingBody, upload: Upload<'_>) -> Result<Option<OutgoingBody>, ErrorKind> {
        if !self.write(body.write().expect("the stream is taken once"), upload).await? {
            return Ok(Some(body));
        }
        OutgoingBody::finish(body, None).expect("`Upload` has checked the length");
        Ok(None)
    }

    /// Returns whether everything was written.
    async fn write(&mut self, stream: OutputStream, mut upload: Upload<'_>) -> Result<bool, ErrorKind> {
        while let mut chunk @ [_, ..] = upload.next_chunk()? {
            while !chunk.is_empty() {
                let Ok(capacity) = stream.check_write() else { return Ok(false) };
                if capacity > 0 {
                    let (part, rest) = chunk.split_at(capacity.min(chunk.len() as u64) as usize);
                    let Ok(()) = stream.write(part) else { return Ok(false) };
                    chunk = rest;
                    continue;
                }
                self.poll();
                match &self.outcome {
                    None => self.deadline.wait_for([stream.subscribe(), self.future.subscribe()]).await?,
                    Some(Ok(response)) if (200..300).contains(&response.status()) => {
                        self.deadline.wait_for([stream.subscribe()]).await?;
                    }
                    Some(_) => return Ok(false),
                }
            }
        }
        Ok(true)
    }

    async fn wait(mut self) -> Result<Result<IncomingResponse, ErrorCode>, ErrorKind> {
        loop {
            self.poll();
            match self.outcome.take() {
                Some(outcome) => return Ok(outcome),
                None => self.deadline.wait_for([self.future.subscribe()]).await?,
            }
        }
    }

    fn poll(&mut self) {
        if self.outcome.is_none() {
            self.outcome = self.future.get().map(|outcome| outcome.expect("the response is taken once"));
        }
    }
}

/// The body of a response.
pub(crate) struct Body {
    /// WASI requires this stream to be dropped before its parent, `_incoming`, so the order of the fields matters.
    stream: InputStream,
    _incoming: IncomingBody,
    /// The body of a request that the server has rejected early. Dropping it would close the connection.
    _unfinished: Option<OutgoingBody>,
    deadline: Deadline,
}

impl Body {
    fn new(response: &IncomingResponse, unfinished: Option<OutgoingBody>, deadline: Deadline) -> Body {
        let incoming = response.consume().expect("the body is taken once");
        let stream = incoming.stream().expect("the stream is taken once");
        Body { stream, _incoming: incoming, _unfinished: unfinished, deadline }
    }

    /// The next chunk, which is empty at the end.
    pub(crate) async fn next_chunk(&mut self) -> Result<Vec<u8>, ErrorKind> {
        loop {
            match self.stream.read(CHUNK) {
                Ok(chunk) if chunk.is_empty() => self.deadline.wait_for([self.stream.subscribe()]).await?,
                Ok(chunk) => return Ok(chunk),
                Err(StreamError::Closed) => return Ok(Vec::new()),
                Err(StreamError::LastOperationFailed(error)) => {
                    return Err(response_error(http_error_code(&error).unwrap_or(ErrorCode::ConnectionTerminated)));
                }
            }
        }
    }
}
