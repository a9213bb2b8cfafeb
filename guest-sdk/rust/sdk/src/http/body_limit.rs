//! The limit on the body of a response.

use super::error::ErrorKind;
use super::response::Response;

/// The default limit on a body that is read into memory, in bytes.
const MAX_BUFFERED: usize = 8 << 20;

/// How much of a response's body a request accepts.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct BodyLimit {
    /// `None` if the handler has set no limit.
    pub(super) bytes: Option<usize>,
    /// Whether a longer body is cut instead of being an error.
    pub(super) cuts: bool,
}

impl BodyLimit {
    /// Adds the default limit for a body that is read into memory, unless the handler has set a limit.
    pub(super) fn buffered(self) -> BodyLimit {
        BodyLimit { bytes: self.bytes.or(Some(MAX_BUFFERED)), ..self }
    }

    /// Where to cut a body of this length; `None` if it is within the limit. The body of an error response is always
    /// cut, because its status matters more.
    pub(super) fn cut_at(self, length: u64, status: u16) -> Result<Option<usize>, ErrorKind> {
        let Some(max) = self.bytes else { return Ok(None) };
        if length <= max as u64 {
            Ok(None)
        } else if self.cuts || status >= 400 {
            Ok(Some(max))
        } else {
            Err(ErrorKind::TooLong(max))
        }
    }

    /// Applies the limit to a complete response.
    pub(super) fn apply(self, response: Response) -> Result<Response, ErrorKind> {
        let Some(max) = self.buffered().cut_at(response.bytes().len() as u64, response.status())? else {
            return Ok(response);
        };
        let start = response.bytes()[..max].to_vec();
        Ok(response.with_body(start))
    }
}
