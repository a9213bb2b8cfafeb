//! Decodes a file and splits it at LF, CRLF and CR.

use std::io::{self, Read};

use encoding_rs::{Decoder, DecoderResult};

use crate::encoding::Encoding;
use crate::failure::Failure;

/// The limit on a record, in bytes.
pub(crate) const MAX_RECORD: usize = 1 << 20;

pub(crate) const CHUNK: usize = 64 << 10;

/// Reads [`CHUNK`] bytes, or fewer at the end of the file.
pub(crate) fn read_chunk(file: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut chunk = Vec::with_capacity(CHUNK);
    file.take(CHUNK as u64).read_to_end(&mut chunk)?;
    Ok(chunk)
}

pub(crate) struct Lines<R> {
    file: R,
    encoding: Encoding,
    decoder: Decoder,
    /// Decoded text, of which `text[position..]` is unread.
    text: String,
    position: usize,
    /// What follows `text`.
    rest: Rest,
    /// The number of the line that was returned last, from 1.
    pub(crate) number: u64,
    pub(crate) bytes_read: u64,
}

#[derive(PartialEq)]
enum Rest {
    Unread,
    Malformed,
    Nothing,
}

pub(crate) struct Line<'a> {
    /// Without the line break.
    pub(crate) text: &'a str,
    pub(crate) is_terminated: bool,
}

impl<R: Read> Lines<R> {
    pub(crate) fn new(file: R, encoding: Encoding) -> Lines<R> {
        let decoder = encoding.base.new_decoder_with_bom_removal();
        Lines {
            file,
            encoding,
            decoder,
            text: String::new(),
            position: 0,
            rest: Rest::Unread,
            number: 0,
            bytes_read: 0,
        }
    }

    pub(crate) fn next(&mut self) -> Result<Option<Line<'_>>, Failure> {
        self.number += 1;
        let (length, line_break) = loop {
            let unread = &self.text.as_bytes()[self.position..];
            let length = unread.iter().position(|byte| matches!(byte, b'\n' | b'\r' | 0)).unwrap_or(unread.len());
            match (&unread[length..], &self.rest) {
                _ if length > MAX_RECORD => return Err(Failure::at(self.number, "is longer than 1 MiB")),
                ([0, ..], _) => {
                    let problem = "contains a NUL character; the file is damaged, or needs another `encoding`";
                    return Err(Failure::at(self.number, problem));
                }
                ([] | [b'\r'], Rest::Unread) => self.decode_more()?,
                ([], Rest::Malformed) => {
                    let name = self.decoder.encoding().name();
                    let problem = format!("is not valid {name}; the file is damaged, or needs another `encoding`");
                    return Err(Failure::at(self.number, problem));
                }
                ([], Rest::Nothing) if length == 0 => return Ok(None),
                ([], Rest::Nothing) => break (length, 0),
                ([b'\r', b'\n', ..], _) => break (length, 2),
                _ => break (length, 1),
            }
        };
        let start = self.position;
        self.position += length + line_break;
        Ok(Some(Line { text: &self.text[start..start + length], is_terminated: line_break > 0 }))
    }

    fn decode_more(&mut self) -> io::Result<()> {
        let chunk = read_chunk(&mut self.file)?;
        self.bytes_read += chunk.len() as u64;
        self.text.drain(..self.position);
        self.position = 0;
        self.text.reserve(self.decoder.max_utf8_buffer_length_without_replacement(chunk.len()).unwrap_or_default());
        let start = self.text.len();
        self.rest = match self.decoder.decode_to_string_without_replacement(&chunk, &mut self.text, chunk.is_empty()).0
        {
            DecoderResult::InputEmpty if chunk.is_empty() => Rest::Nothing,
            DecoderResult::InputEmpty => Rest::Unread,
            DecoderResult::Malformed(..) | DecoderResult::OutputFull => Rest::Malformed,
        };
        self.encoding.finish_decoding(&mut self.text, start);
        Ok(())
    }
}
