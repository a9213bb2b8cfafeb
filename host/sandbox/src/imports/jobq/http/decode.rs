//! Removes the encoding of a response body within a limit.

use std::io::{self, Read};

use bytes::Bytes;
use http::HeaderMap;
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH};

/// Bytes decoded before other tasks get their turn.
const STEP: usize = 64 << 10;

/// Bytes of the input that the brotli decoder buffers.
const BUFFER: usize = 4 << 10;

/// Why a body can't be decoded.
pub(super) enum DecodeError {
    /// It is larger than the limit.
    TooLarge,
    /// It isn't what its header says.
    Malformed(&'static str),
}

/// Decodes gzip and brotli and removes the headers about it. Other encodings stay, as do empty bodies.
pub(super) async fn decode(headers: &mut HeaderMap, body: Bytes, max: usize) -> Result<Vec<u8>, DecodeError> {
    let mut encodings = headers.get_all(CONTENT_ENCODING).iter();
    let (Some(encoding), None) = (encodings.next(), encodings.next()) else { return Ok(body.into()) };
    let encoding = encoding.to_str().unwrap_or_default().trim().to_ascii_lowercase();
    if body.is_empty() {
        return Ok(Vec::new());
    }
    let (name, mut decoder): (_, Box<dyn Read + Send>) = match encoding.as_str() {
        "gzip" | "x-gzip" => ("gzip", Box::new(flate2::read::MultiGzDecoder::new(io::Cursor::new(body)))),
        "br" => ("brotli", Box::new(brotli_decompressor::Decompressor::new(io::Cursor::new(body), BUFFER))),
        _ => return Ok(body.into()),
    };
    let mut decoded = Vec::new();
    let mut buffer = vec![0; STEP];
    loop {
        match decoder.read(&mut buffer) {
            Ok(0) => break,
            Ok(read) if decoded.len() + read > max => return Err(DecodeError::TooLarge),
            Ok(read) => decoded.extend_from_slice(&buffer[..read]),
            Err(_) => return Err(DecodeError::Malformed(name)),
        }
        tokio::task::yield_now().await;
    }
    headers.remove(CONTENT_ENCODING);
    headers.remove(CONTENT_LENGTH);
    Ok(decoded)
}
