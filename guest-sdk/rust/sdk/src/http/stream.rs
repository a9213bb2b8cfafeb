//! A response whose body is read as it arrives.

use std::fmt;
use std::io::{self, BufRead, Cursor, Read};

use super::body_limit::BodyLimit;
use super::error::{Error, ErrorKind};
use super::executor::block_on;
use super::response::{EXCERPT_BYTES, Response};
use crate::host::Body;

/// The response to [`Request::stream`](super::Request::stream), of any status. It implements [`Read`] and [`BufRead`].
///
/// If the body is truncated, too long or too slow, that read and every later one fails. The [`io::Error`] wraps an
/// [`Error`], and `?` converts both alike.
///
/// Its connection stays open until the body has been read or the response is dropped. An attempt can have up to 64 open
/// connections.
#[must_use = "check the status and read the body"]
pub struct StreamingResponse {
    head: Response,
    state: State,
    limit: BodyLimit,
    received: u64,
    chunk: Cursor<Vec<u8>>,
}

enum State {
    Open(Body),
    Ended,
    /// The host reports a failure only once; after that, the body would seem to have ended normally.
    Failed(ErrorKind),
}

impl StreamingResponse {
    pub(super) fn new(head: Response, body: Body, limit: BodyLimit) -> StreamingResponse {
        StreamingResponse { head, state: State::Open(body), limit, received: 0, chunk: Cursor::default() }
    }

    /// The final URL, after all redirects.
    pub fn url(&self) -> &str {
        self.head.url()
    }

    /// The status, such as 200.
    pub fn status(&self) -> u16 {
        self.head.status()
    }

    /// The first header with this name, ignoring case. Invalid UTF-8 is replaced by `�`.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.head.header(name)
    }

    /// All headers, in the order they were received.
    pub fn headers(&self) -> impl Iterator<Item = (&str, &str)> {
        self.head.headers()
    }

    /// The size of the body in bytes, if the server has announced it.
    pub fn content_length(&self) -> Option<u64> {
        self.header("content-length")?.parse().ok()
    }

    /// Returns the response if its status is 200 to 299.
    ///
    /// # Errors
    /// The same as [`Response::error_for_status`].
    pub fn error_for_status(mut self) -> Result<StreamingResponse, Error> {
        if self.head.is_success() {
            return Ok(self);
        }
        let mut start = Vec::new();
        // One more byte shows whether the excerpt is the whole body. The status matters more than a failure to read it.
        _ = self.by_ref().take(EXCERPT_BYTES as u64 + 1).read_to_end(&mut start);
        Err(self.head.with_body(start).status_error())
    }

    /// Reads the whole body into memory.
    pub(super) async fn buffer(mut self) -> Result<Response, Error> {
        self.limit = self.limit.buffered();
        let mut body = Vec::new();
        loop {
            let chunk = self.next_chunk().await?;
            if chunk.is_empty() {
                body.shrink_to_fit();
                return Ok(self.head.with_body(body));
            }
            body.extend(chunk);
        }
    }

    /// The next chunk, which is empty at the end.
    async fn next_chunk(&mut self) -> Result<Vec<u8>, Error> {
        let chunk = match &mut self.state {
            State::Open(body) => body.next_chunk().await.and_then(|chunk| self.accept(chunk)),
            State::Ended => Ok(Vec::new()),
            State::Failed(kind) => Err(kind.clone()),
        };
        match chunk {
            Ok(chunk) => Ok(chunk),
            Err(kind) => {
                self.state = State::Failed(kind.clone());
                Err(self.head.error(kind))
            }
        }
    }

    /// Applies the limit to a chunk, and releases the connection if it is the last.
    fn accept(&mut self, mut chunk: Vec<u8>) -> Result<Vec<u8>, ErrorKind> {
        let cut = self.limit.cut_at(self.received + chunk.len() as u64, self.head.status())?;
        if let Some(max) = cut {
            chunk.truncate(max - self.received as usize);
        }
        if cut.is_some() || chunk.is_empty() {
            self.state = State::Ended;
        }
        self.received += chunk.len() as u64;
        Ok(chunk)
    }
}

impl BufRead for StreamingResponse {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.chunk.fill_buf()?.is_empty() {
            self.chunk = Cursor::new(block_on(self.next_chunk()).map_err(io::Error::other)?);
        }
        self.chunk.fill_buf()
    }

    fn consume(&mut self, amount: usize) {
        self.chunk.consume(amount);
    }
}

impl Read for StreamingResponse {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.fill_buf()?;
        self.chunk.read(buffer)
    }
}

impl fmt::Debug for StreamingResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StreamingResponse").field("head", &self.head).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::{Request, get, send_all};
    use crate::testing::Fake;

    const URL: &str = "https://example.com/?token=secret";

    fn stream(request: Request, response: Response) -> StreamingResponse {
        request.stream(&Fake::new().http(response).context()).unwrap()
    }

    #[test]
    fn a_failure_never_turns_into_the_end_of_the_body() {
        let mut response = stream(get(URL).max_body(2), Response::new(200).with_body("abc"));
        for _ in 0..2 {
            let answer = crate::Error::from(response.read(&mut [0; 8]).unwrap_err());
            assert!(matches!(&answer, crate::Error::Fatal(why) if why.contains("longer than 2 bytes")), "{answer}");
        }
    }

    #[test]
    fn first_bytes_ends_the_body_early() {
        let response = stream(get(URL).first_bytes(2), Response::new(200).with_body("abc"));
        assert_eq!(io::read_to_string(response).unwrap(), "ab");
    }

    #[test]
    fn only_a_body_in_memory_has_a_default_limit() {
        let large = Response::new(200).with_body(vec![0; (8 << 20) + 1]);
        assert_eq!(io::copy(&mut stream(get(URL), large.clone()), &mut io::sink()).unwrap(), (8 << 20) + 1);
        let error = send_all([get(URL)], 1, &Fake::new().http(large).context()).remove(0).unwrap_err();
        assert_eq!(error.kind(), &ErrorKind::TooLong(8 << 20));
    }

    #[test]
    fn a_status_is_the_same_error_as_without_streaming() {
        for body in ["slow down".to_owned(), "🐌".repeat(1_000)] {
            let busy = Response::new(429).with_header("Retry-After", "7").with_body(body);
            let buffered = get(URL).send(&Fake::new().http(busy.clone()).context()).unwrap().error_for_status();
            assert_eq!(stream(get(URL), busy).error_for_status().unwrap_err(), buffered.unwrap_err());
        }
    }
}
