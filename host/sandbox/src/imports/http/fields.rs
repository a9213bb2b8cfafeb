//! The limits on the headers or trailers of a request or response.

use http::HeaderMap;
use thiserror::Error;

/// The maximum combined length of names and values, in bytes.
pub(crate) const MAX_BYTES: usize = 64 << 10;

/// The maximum number of headers, or of trailers. A repeated name counts every time.
pub(super) const MAX_LINES: usize = 200;

/// The error for headers or trailers that exceed `MAX_BYTES` or `MAX_LINES`.
#[derive(Debug, Error)]
#[error("the fixed limits are {} KiB and {MAX_LINES} lines", MAX_BYTES >> 10)]
pub(crate) struct TooLarge;

/// Checks the limits on headers or trailers, given the combined length of each field's name and value.
pub(crate) fn check_lengths(lengths: impl Iterator<Item = usize>) -> Result<(), TooLarge> {
    let mut lines = 0;
    let mut bytes = 0;
    for len in lengths {
        lines += 1;
        bytes += len;
    }
    if lines > MAX_LINES || bytes > MAX_BYTES { Err(TooLarge) } else { Ok(()) }
}

/// Checks the size of `fields` as they are sent.
///
/// wasmtime-wasi-http 48 has its own limit, but counts a repeated name only once, which lets 25 MB through. No upstream
/// report is known. Once wasmtime-wasi-http counts every repeat, outgoing fields no longer need this check.
pub(super) fn check(fields: &HeaderMap) -> Result<(), TooLarge> {
    check_lengths(fields.iter().map(|(name, value)| name.as_str().len() + value.len()))
}
