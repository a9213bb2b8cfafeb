//! The body of a request, read in chunks.

use std::io::{self, Read};

use super::error::ErrorKind;

/// The most bytes that the host accepts in one write.
const CHUNK: usize = 64 << 10;

/// A reader with the length that was promised to the server.
///
/// A server treats a body as complete once it has received that many bytes. The last chunk is therefore sent only after
/// the reader has reached its end, because a decoder may report a wrong checksum there.
pub(crate) struct Upload<'a> {
    reader: Box<dyn Read + 'a>,
    pub(crate) length: Option<u64>,
    bytes_read: u64,
    buffer: Vec<u8>,
}

impl<'a> Upload<'a> {
    pub(super) fn new(reader: impl Read + 'a, length: Option<u64>) -> Upload<'a> {
        Upload { reader: Box::new(reader), length, bytes_read: 0, buffer: vec![0; CHUNK] }
    }

    pub(super) fn of_bytes(bytes: &'a [u8]) -> Upload<'a> {
        Upload::new(bytes, Some(bytes.len() as u64))
    }

    /// The next chunk, which is empty at the end.
    pub(crate) fn next_chunk(&mut self) -> Result<&[u8], ErrorKind> {
        let size = read(&mut self.reader, &mut self.buffer)?;
        self.bytes_read += size as u64;
        if let Some(length) = self.length {
            let wrong = |found| ErrorKind::Invalid(format!("the body has {found} bytes, but its length is {length}"));
            if self.bytes_read > length || (self.bytes_read == length && read(&mut self.reader, &mut [0])? > 0) {
                return Err(wrong(format!("more than {length}")));
            }
            if size == 0 && self.bytes_read < length {
                return Err(wrong(self.bytes_read.to_string()));
            }
        }
        Ok(&self.buffer[..size])
    }
}

fn read(reader: &mut impl Read, buffer: &mut [u8]) -> Result<usize, ErrorKind> {
    loop {
        match reader.read(buffer) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            result => return result.map_err(|error| ErrorKind::Upload(error.into())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Error;
    use crate::http::{Response, get, put};
    use crate::testing::Fake;

    struct Failing;

    impl Read for Failing {
        fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
            Err(io::Error::other("wrong checksum"))
        }
    }

    #[test]
    fn the_last_chunk_is_not_sent_until_the_reader_has_ended() {
        assert_eq!(Upload::new(&b"abc"[..], Some(3)).next_chunk(), Ok(&b"abc"[..]));
        let failure = ErrorKind::Upload(Error::Retry("wrong checksum".into()));
        assert_eq!(Upload::new(b"abc".chain(Failing), Some(3)).next_chunk(), Err(failure));
        assert!(Upload::new(b"abc".chain(&b"d"[..]), Some(3)).next_chunk().is_err());
    }

    #[test]
    fn a_wrong_length_is_fatal() {
        for (length, found) in [(0, "more than 0"), (2, "more than 2"), (4, "3")] {
            let error = put("https://example.com").upload(&b"abc"[..], Some(length), &Fake::new().context());
            let message = format!("PUT https://example.com: the body has {found} bytes, but its length is {length}");
            assert_eq!(Error::from(error.unwrap_err()), Error::Fatal(message.into()));
        }
    }

    #[test]
    fn the_error_of_the_reader_decides_the_outcome() {
        let ctx = Fake::new().http(Response::new(200).with_body("abc")).context();
        let outcome =
            |reader: &mut dyn Read| Error::from(put("https://b.example").upload(reader, None, &ctx).unwrap_err());
        let message = "PUT https://b.example: failed to read the body to upload: wrong checksum";
        assert_eq!(outcome(&mut Failing), Error::Retry(message.into()));
        let mut too_long = get("https://a.example").max_body(2).stream(&ctx).unwrap();
        assert!(matches!(outcome(&mut too_long), Error::Fatal(message) if message.contains("GET https://a.example")));
    }

    #[test]
    fn a_second_body_is_refused() {
        let error = put("https://example.com").body("a").upload(io::empty(), None, &Fake::new().context()).unwrap_err();
        assert!(error.to_string().contains("two bodies"));
    }

    #[test]
    fn a_get_with_a_body_of_unknown_length_is_refused() {
        let error = get("https://example.com").upload(&b"query"[..], None, &Fake::new().context()).unwrap_err();
        assert!(error.to_string().contains("needs a length"));
    }
}
