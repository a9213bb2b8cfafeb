//! Determines the character encoding of a file.

use std::io::{Read, Seek};

use encoding_rs::{UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252, X_USER_DEFINED};
use oem_cp::code_table::{DECODING_TABLE_CP437, DECODING_TABLE_CP850, DECODING_TABLE_CP852};

use crate::failure::Failure;
use crate::lines::read_chunk;

/// For error messages: the encodings in which Excel saves CSV, other than Unicode.
pub(crate) const EXAMPLES: &str =
    r#"such as "windows-1252" (Western), "windows-1250" (Central European), "cp850" (MS-DOS) or "macintosh""#;

/// An encoding of the WHATWG Encoding Standard, named by one of its labels, or an MS-DOS code page such as `cp850`.
#[derive(Clone, Copy, Debug, PartialEq, serde::Deserialize)]
#[serde(try_from = "String")]
pub struct Encoding {
    pub(crate) base: &'static encoding_rs::Encoding,
    /// The characters of the bytes from 0x80 on, for a code page that the standard lacks.
    code_page: Option<&'static [char; 128]>,
}

impl Encoding {
    /// Completes the decoding of `text[start..]`, which `base` has produced.
    pub(crate) fn finish_decoding(self, text: &mut String, start: usize) {
        let Some(code_page) = self.code_page else { return };
        // x-user-defined maps these bytes to U+F780 and above.
        let translate = |c: char| (c as usize).checked_sub(0xf780).map_or(c, |index| code_page[index]);
        let decoded = text.split_off(start);
        text.extend(decoded.chars().map(translate));
    }
}

impl From<&'static encoding_rs::Encoding> for Encoding {
    fn from(base: &'static encoding_rs::Encoding) -> Encoding {
        Encoding { base, code_page: None }
    }
}

impl TryFrom<String> for Encoding {
    type Error = String;

    fn try_from(label: String) -> Result<Encoding, String> {
        let code_page = match &*label.to_ascii_lowercase() {
            "cp437" => &DECODING_TABLE_CP437,
            "cp850" => &DECODING_TABLE_CP850,
            "cp852" => &DECODING_TABLE_CP852,
            _ => {
                let base = encoding_rs::Encoding::for_label_no_replacement(label.as_bytes());
                return base
                    .map(Encoding::from)
                    .ok_or_else(|| format!("{label:?} is not a known encoding, {EXAMPLES}"));
            }
        };
        Ok(Encoding { base: X_USER_DEFINED, code_page: Some(code_page) })
    }
}

/// Returns the encoding of the byte order mark, the `chosen` one, or the one that the content suggests, in this order.
pub(crate) fn determine(file: &mut (impl Read + Seek), chosen: Option<Encoding>) -> Result<Encoding, Failure> {
    file.rewind()?;
    let start = read_chunk(file)?;
    let is_utf_16 = |encoding| encoding == UTF_16LE || encoding == UTF_16BE;
    if [&b"PK\x03\x04"[..], b"\xd0\xcf\x11\xe0", b"\x1f\x8b"].iter().any(|magic| start.starts_with(magic)) {
        return Err(Failure::Fatal("is a workbook or an archive, not text; export it as CSV".into()));
    }
    match (encoding_rs::Encoding::for_bom(&start), chosen, &start[..]) {
        (Some((marked, _)), Some(Encoding { base: chosen, .. }), _)
            if marked != chosen && !(is_utf_16(marked) && is_utf_16(chosen)) =>
        {
            let marked = marked.name();
            Err(Failure::Fatal(format!(
                "has the byte order mark of {marked}, which contradicts `encoding`; remove `encoding`"
            )))
        }
        (Some((marked, _)), ..) => Ok(marked.into()),
        (None, Some(chosen), _) => Ok(chosen),
        (None, None, [1..=255, 0, ..]) => Ok(UTF_16LE.into()),
        (None, None, [0, 1..=255, ..]) => Ok(UTF_16BE.into()),
        (None, None, _) => infer(start, file),
    }
}

/// Assumes Windows-1252 if the file has bytes beyond ASCII, but none that form a UTF-8 character.
///
/// Damaged UTF-8 and mixed encodings count as UTF-8, so that decoding them reports the line.
fn infer(mut chunk: Vec<u8>, file: &mut impl Read) -> Result<Encoding, Failure> {
    let mut is_malformed = false;
    while !chunk.is_empty() {
        // A character may continue in the next chunk.
        let tail = chunk.iter().rev().take(3).position(|byte| *byte >= 0xc0).map_or(0, |position| position + 1);
        let next = read_chunk(file)?;
        let carried = if next.is_empty() { Vec::new() } else { chunk.split_off(chunk.len() - tail) };
        if !chunk.is_ascii() {
            if chunk.utf8_chunks().any(|part| !part.valid().is_ascii()) {
                return Ok(UTF_8.into());
            }
            // A file that ends in the middle of a character may be truncated UTF-8.
            is_malformed |= str::from_utf8(&chunk).is_err_and(|error| error.error_len().is_some());
        }
        chunk = [carried, next].concat();
    }
    Ok(if is_malformed { WINDOWS_1252 } else { UTF_8 }.into())
}
