//! Decodes a file and splits it into the records of RFC 4180.
//!
//! The `csv` crate doesn't suit this job, because by design it accepts any input: an unclosed quote turns the rest of
//! the file into one field, and the rows in that field would be missing from the total.

use std::io::{BufRead, BufReader, Read};

use encoding_rs_io::{DecodeReaderBytes, DecodeReaderBytesBuilder};

use crate::failure::{Failure, excerpt};
use crate::options::Options;

/// The limit on a record, in bytes. It keeps a file without line breaks, or with an unclosed quote, out of memory.
const MAX_RECORD: usize = 1 << 20;

const UNCLOSED_QUOTE: &str = "has an unclosed quote; quote the whole field and double the quotes in it, or set \
                              `allow_quoted_newlines` if the field continues on the next line";

pub(crate) struct Record {
    /// The number of the line where the record starts, counted from 1.
    pub(crate) line: u64,
    /// The values, without quotes and surrounding whitespace.
    pub(crate) fields: Vec<String>,
}

pub(crate) struct Records<R> {
    reader: BufReader<DecodeReaderBytes<R, Vec<u8>>>,
    delimiter: char,
    require_final_newline: bool,
    allow_quoted_newlines: bool,
    lines_read: u64,
}

impl<R: Read> Records<R> {
    pub(crate) fn new(file: R, options: &Options) -> Records<R> {
        let encoding = options.encoding.map_or(encoding_rs::UTF_8, |encoding| encoding.0);
        let decoder = DecodeReaderBytesBuilder::new().encoding(Some(encoding)).bom_override(true).build(file);
        Records {
            reader: BufReader::new(decoder),
            delimiter: options.delimiter.map_or(',', |delimiter| delimiter.0),
            require_final_newline: options.require_final_newline.unwrap_or(true),
            allow_quoted_newlines: options.allow_quoted_newlines.unwrap_or(false),
            lines_read: 0,
        }
    }

    /// Returns the next record that has a value, or `None` at the end of the file.
    pub(crate) fn next(&mut self) -> Result<Option<Record>, Failure> {
        while let Some(mut text) = self.read_line()? {
            let line = self.lines_read;

            // After an odd number of quotes, a quoted field continues on the next line.
            let mut quotes = text.matches('"').count();
            if quotes % 2 == 1 && !self.allow_quoted_newlines {
                return Err(Failure::at(line, UNCLOSED_QUOTE));
            }
            while quotes % 2 == 1 {
                let next_line = if text.len() <= MAX_RECORD { self.read_line()? } else { None };
                let Some(next_line) = next_line else {
                    return Err(Failure::at(
                        line,
                        "has a quote that is never closed; close it, or export the file again",
                    ));
                };
                quotes += next_line.matches('"').count();
                text.push('\n');
                text.push_str(&next_line);
            }

            let fields = split(&text, self.delimiter).map_err(|problem| Failure::at(line, problem))?;
            if fields.iter().any(|field| !field.is_empty()) {
                return Ok(Some(Record { line, fields }));
            }
        }
        Ok(None)
    }

    /// Returns the next line without its line break, or `None` at the end of the file.
    fn read_line(&mut self) -> Result<Option<String>, Failure> {
        let mut bytes = Vec::new();
        if self.reader.by_ref().take(MAX_RECORD as u64 + 1).read_until(b'\n', &mut bytes)? == 0 {
            return Ok(None);
        }
        self.lines_read += 1;
        let refuse = |problem: &str| Err(Failure::at(self.lines_read, problem));

        let line = String::from_utf8_lossy(&bytes);
        let text = line.trim_end_matches(['\r', '\n']);
        if text.contains('\r') {
            return refuse("has a carriage return without a line feed; export the file with LF or CRLF line breaks");
        }
        if bytes.len() > MAX_RECORD {
            return refuse("is longer than 1 MiB");
        }
        // The decoder replaces invalid bytes with U+FFFD. UTF-16 that is read as UTF-8 is full of NUL characters.
        if text.contains([char::REPLACEMENT_CHARACTER, '\0']) {
            return refuse(r#"is not valid text; set `encoding`, such as "windows-1252", or export the file again"#);
        }
        if self.require_final_newline && !line.ends_with('\n') {
            return refuse(
                "has no line break, so the file may be truncated; if it is complete, set `require_final_newline` to false",
            );
        }
        Ok(Some(text.into()))
    }
}

/// Splits a record at the delimiters that are outside quotes.
fn split(text: &str, delimiter: char) -> Result<Vec<String>, String> {
    let mut fields = Vec::new();
    let mut start = 0;
    let mut is_in_quotes = false;
    for (index, c) in text.char_indices() {
        if c == '"' {
            is_in_quotes = !is_in_quotes;
        } else if c == delimiter && !is_in_quotes {
            fields.push(unquote(&text[start..index])?);
            start = index + 1;
        }
    }
    fields.push(unquote(&text[start..])?);
    Ok(fields)
}

fn unquote(field: &str) -> Result<String, String> {
    if !field.contains('"') {
        return Ok(field.trim().into());
    }
    if let Some(rest) = field.strip_prefix('"')
        && let Some(quoted) = rest.strip_suffix('"')
        && !quoted.replace("\"\"", "").contains('"')
    {
        return Ok(quoted.replace("\"\"", "\"").trim().into());
    }
    Err(format!(
        "{} has a stray quote; set `delimiter`, or quote the whole field and double the quotes in it",
        excerpt(field, 40)
    ))
}
