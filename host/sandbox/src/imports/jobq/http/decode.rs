//! Decompresses a response body, up to a size limit.

use std::io::{self, Read};

use bytes::Bytes;
use http::HeaderMap;
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH};

/// The number of bytes to decode before yielding to other tasks.
const CHUNK: usize = 64 << 10;

/// The number of input bytes that a decoder gets at a time, which is also the size of the brotli decoder's buffer.
const BUFFER: usize = 4 << 10;

/// The first byte of a large-window brotli stream, which can make the decoder allocate 1 GiB.
///
/// RFC 7932 doesn't allow such streams, but `Decompressor` in brotli-decompressor 6.3 accepts them (see
/// <https://github.com/dropbox/rust-brotli-decompressor/pull/50>). The check can go when `Decompressor` refuses them.
const LARGE_WINDOW: u8 = 0x11;

pub(super) enum DecodeError {
    /// The decoded body is larger than the limit.
    TooLarge,
    /// The body can't be decoded as its `content-encoding` header says. The field is the name of that encoding.
    Malformed(&'static str),
}

/// Decodes a gzip or brotli body, and removes the `content-encoding` and `content-length` headers. An empty body, or
/// one with any other encoding, is returned unchanged.
pub(super) async fn decode(headers: &mut HeaderMap, body: Bytes, max: usize) -> Result<Vec<u8>, DecodeError> {
    let mut encodings = headers.get_all(CONTENT_ENCODING).iter();
    let Some(encoding) = encodings.next() else { return Ok(body.into()) };
    if encodings.next().is_some() {
        return Ok(body.into());
    }
    let encoding = encoding.to_str().unwrap_or_default().trim().to_ascii_lowercase();
    if body.is_empty() {
        return Ok(Vec::new());
    }

    let (name, mut decoder): (_, Box<dyn Read + Send>) = match encoding.as_str() {
        "gzip" | "x-gzip" => ("gzip", Box::new(flate2::read::MultiGzDecoder::new(Paced::new(body)))),
        "br" if body[0] == LARGE_WINDOW => return Err(DecodeError::Malformed("brotli")),
        "br" => ("brotli", Box::new(brotli_decompressor::Decompressor::new(Paced::new(body), BUFFER))),
        _ => return Ok(body.into()),
    };

    let mut decoded = Vec::new();
    let mut buffer = vec![0; CHUNK];
    loop {
        match decoder.read(&mut buffer) {
            Ok(0) => break,
            Ok(read) if decoded.len() + read > max => return Err(DecodeError::TooLarge),
            Ok(read) => decoded.extend_from_slice(&buffer[..read]),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(_) => return Err(DecodeError::Malformed(name)),
        }
        tokio::task::yield_now().await;
    }

    headers.remove(CONTENT_ENCODING);
    headers.remove(CONTENT_LENGTH);
    Ok(decoded)
}

/// A reader that returns `WouldBlock` after each piece of input, so that the decoder returns and the task can yield.
/// Otherwise, input that decodes to nothing would be consumed in one long call.
struct Paced {
    rest: Bytes,
    must_yield: bool,
}

impl Paced {
    fn new(rest: Bytes) -> Self {
        Self { rest, must_yield: false }
    }
}

impl Read for Paced {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if std::mem::take(&mut self.must_yield) {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        let piece = self.rest.split_to(buffer.len().min(BUFFER).min(self.rest.len()));
        buffer[..piece.len()].copy_from_slice(&piece);
        self.must_yield = !self.rest.is_empty();
        Ok(piece.len())
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    /// Returns the decoded body, and how often decoding yielded.
    fn run(encoding: &str, body: Vec<u8>) -> (Option<Vec<u8>>, usize) {
        let mut headers = HeaderMap::from_iter([(CONTENT_ENCODING, encoding.parse().unwrap())]);
        let mut decoding = pin!(decode(&mut headers, body.into(), 1 << 20));
        let poll = |yields| match decoding.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(result) => Some((result.ok(), yields)),
            Poll::Pending => None,
        };
        (0..).find_map(poll).unwrap()
    }

    fn gzip(data: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        encoder.write_all(data).unwrap();
        encoder.finish().unwrap()
    }

    #[test]
    fn empty_gzip_members_do_not_block_the_thread() {
        let data: Vec<u8> = (0..50_000_u32).flat_map(|n| n.wrapping_mul(n).to_le_bytes()).collect();
        let empty = gzip(b"").repeat(5_000);
        assert!(run("gzip", empty.clone()).1 > 20);
        assert_eq!(run("gzip", [empty, gzip(&data)].concat()).0, Some(data));
    }

    #[test]
    fn large_window_brotli_is_refused() {
        assert_eq!(run("br", vec![0x06]).0, Some(Vec::new()));
        assert_eq!(run("br", vec![LARGE_WINDOW, 0xde]).0, None);
    }
}
