//! Parses lines into CSV records, and refuses the broken quoting that `csv_core` tolerates by design.

use std::io::Read;

use csv_core::{ReadRecordResult, Reader, ReaderBuilder};

use crate::failure::Failure;
use crate::lines::{Lines, MAX_RECORD};
use crate::options::Delimiter;

#[derive(Default)]
pub(crate) struct Record {
    /// The line where it starts.
    pub(crate) line: u64,
    pub(crate) last_line: u64,
    /// Its source text, with LF after each line.
    pub(crate) source: String,
    /// False if the file ends here without a line break.
    pub(crate) is_terminated: bool,
    /// The fields, concatenated.
    text: String,
    ends: Vec<usize>,
}

impl Record {
    pub(crate) fn len(&self) -> usize {
        self.ends.len()
    }

    /// A field without surrounding whitespace; empty if the record is too short.
    pub(crate) fn field(&self, index: usize) -> &str {
        if index < self.len() { self.untrimmed(index).trim() } else { "" }
    }

    pub(crate) fn fields(&self) -> impl DoubleEndedIterator<Item = &str> + ExactSizeIterator {
        (0..self.len()).map(|index| self.field(index))
    }

    fn untrimmed(&self, index: usize) -> &str {
        let start = index.checked_sub(1).map_or(0, |previous| self.ends[previous]);
        &self.text[start..self.ends[index]]
    }

    /// Whether writing the fields reproduces the source. It doesn't if text follows a closing quote.
    fn is_well_quoted(&self) -> bool {
        let rest = (0..self.len()).try_fold(self.source.as_str(), |source, index| {
            let field = self.untrimmed(index);
            let rest = match source.strip_prefix('"') {
                Some(quoted) => quoted.strip_prefix(&field.replace('"', "\"\""))?.strip_prefix('"')?,
                None => source.strip_prefix(field)?,
            };
            // Skips the delimiter or the line break.
            rest.get(1..)
        });
        rest == Some("")
    }
}

pub(crate) struct Records<R> {
    pub(crate) lines: Lines<R>,
    parser: Reader,
}

impl<R: Read> Records<R> {
    pub(crate) fn new(lines: Lines<R>, Delimiter(delimiter): Delimiter) -> Records<R> {
        Records { lines, parser: ReaderBuilder::new().delimiter(delimiter).build() }
    }

    /// Reads the next record that isn't blank into `record`. Returns false at the end of the file.
    pub(crate) fn read(&mut self, record: &mut Record) -> Result<bool, Failure> {
        while self.read_any(record)? {
            if record.source.contains('"') && !record.is_well_quoted() {
                let problem = r#"has a stray quote; close the quoted field, and write a quote inside one as """#;
                return Err(Failure::at(record.line, problem));
            }
            if record.fields().any(|field| !field.is_empty()) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn read_any(&mut self, record: &mut Record) -> Result<bool, Failure> {
        const UNCLOSED: &str =
            "has a quote that is never closed; close it, or export the file again if it is truncated";
        let mut text = std::mem::take(&mut record.text).into_bytes();
        let (mut text_length, mut field_count) = (0, 0);
        record.source.clear();
        loop {
            let start = record.source.len();
            if start == 0 {
                record.line = self.lines.number + 1;
            }
            let line = match self.lines.next()? {
                None if start == 0 => return Ok(false),
                Some(line) if start == 0 && line.text.is_empty() => continue,
                Some(line) if start <= MAX_RECORD => line,
                _ => return Err(Failure::at(record.line, UNCLOSED)),
            };
            record.source.extend([line.text, "\n"]);
            record.is_terminated = line.is_terminated;
            // Neither the text nor the number of fields can outgrow the source.
            text.resize(record.source.len(), 0);
            record.ends.resize(record.source.len(), 0);
            let input = &record.source.as_bytes()[start..];
            let (result, _, written, ended) =
                self.parser.read_record(input, &mut text[text_length..], &mut record.ends[field_count..]);
            text_length += written;
            field_count += ended;
            if result == ReadRecordResult::Record {
                record.last_line = self.lines.number;
                text.truncate(text_length);
                record.ends.truncate(field_count);
                record.text = String::from_utf8(text).map_err(|error| Failure::at(record.line, error))?;
                return Ok(true);
            }
        }
    }
}
