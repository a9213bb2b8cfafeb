//! Reads the HTTP/1.1 messages on a raw connection to a daemon.

use std::io::BufRead;

use ureq::http::{HeaderMap, HeaderName};

use super::conformance::assert_fits;

/// A request or a response.
pub(crate) struct Message {
    /// Its first line, such as `GET /livez HTTP/1.1`.
    pub(crate) start: String,
    headers: HeaderMap,
    /// `None` if the connection has ended first.
    body: Option<Vec<u8>>,
}

impl Message {
    /// Reads the next message. Returns `None` if the connection ends before its head does.
    pub(crate) fn read(from: &mut impl BufRead) -> Option<Self> {
        let start = read_line(from)?;
        let mut headers = HeaderMap::new();
        while let Some((name, value)) = read_line(from)?.split_once(':') {
            headers.append(name.parse::<HeaderName>().unwrap(), value.trim().parse().unwrap());
        }
        let body = match headers.get("content-length") {
            Some(length) => read_bytes(from, length.to_str().unwrap().parse().unwrap()),
            None if headers.contains_key("transfer-encoding") => read_chunks(from),
            None => Some(Vec::new()),
        };
        Some(Self { start, headers, body })
    }

    /// Returns the status of a response.
    pub(crate) fn status(&self) -> u16 {
        self.start.split(' ').nth(1).unwrap().parse().unwrap()
    }

    /// Asserts that this response to `request`, which starts like `GET /livez`, fits the OpenAPI document.
    pub(crate) fn assert_answers(&self, request: &str) {
        let mut words = request.split(' ');
        let method = words.next().unwrap();
        assert_fits(method, words.next().unwrap(), self.status(), &self.headers, self.body.as_deref());
    }
}

fn read_line(from: &mut impl BufRead) -> Option<String> {
    let mut line = String::new();
    from.read_line(&mut line).ok()?;
    line.strip_suffix("\r\n").map(str::to_owned)
}

fn read_bytes(from: &mut impl BufRead, length: usize) -> Option<Vec<u8>> {
    let mut bytes = vec![0; length];
    from.read_exact(&mut bytes).ok()?;
    Some(bytes)
}

fn read_chunks(from: &mut impl BufRead) -> Option<Vec<u8>> {
    let mut body = Vec::new();
    loop {
        let length = usize::from_str_radix(&read_line(from)?, 16).unwrap();
        body.extend(read_bytes(from, length)?);
        read_line(from)?;
        if length == 0 {
            return Some(body);
        }
    }
}
