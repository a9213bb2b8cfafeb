//! Determines the character encoding of a file.

use std::io::{Read, Seek};

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{MACINTOSH, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

use crate::failure::Failure;
use crate::lines::{CHUNK, read_chunk};

/// An encoding of the WHATWG Encoding Standard, named by one of its labels.
#[derive(Clone, Copy, Debug, serde::Deserialize)]
#[serde(try_from = "String")]
pub struct Encoding(pub(crate) &'static encoding_rs::Encoding);

impl TryFrom<String> for Encoding {
    type Error = String;

    fn try_from(label: String) -> Result<Encoding, String> {
        encoding_rs::Encoding::for_label_no_replacement(label.as_bytes()).map(Encoding).ok_or_else(|| {
            format!(r#"{label:?} is not a known encoding, such as "utf-8", "utf-16", "windows-1252" or "shift_jis""#)
        })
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
        (Some((marked, _)), Some(Encoding(chosen)), _)
            if marked != chosen && !(is_utf_16(marked) && is_utf_16(chosen)) =>
        {
            let (marked, chosen) = (marked.name(), chosen.name());
            Err(Failure::Fatal(format!(
                "has the byte order mark of {marked}, but `encoding` is {chosen}; remove `encoding`"
            )))
        }
        (Some((marked, _)), ..) => Ok(Encoding(marked)),
        (None, Some(chosen), _) => Ok(chosen),
        (None, None, [1..=255, 0, ..]) => Ok(Encoding(UTF_16LE)),
        (None, None, [0, 1..=255, ..]) => Ok(Encoding(UTF_16BE)),
        (None, None, _) => infer(start, file),
    }
}

/// Tells UTF-8 from Windows-1252. Other encodings are too similar to each other to rely on a guess.
fn infer(mut chunk: Vec<u8>, file: &mut impl Read) -> Result<Encoding, Failure> {
    let has_mac_line_ends = chunk.contains(&b'\r') && !chunk.contains(&b'\n');
    let (mut sample, mut is_malformed, mut has_utf_8) = (Vec::new(), false, false);
    while !chunk.is_empty() {
        // A character may continue in the next chunk.
        let tail = chunk.iter().rev().take(3).position(|byte| *byte >= 0xc0).map_or(0, |position| position + 1);
        let next = read_chunk(file)?;
        let carried = if next.is_empty() { Vec::new() } else { chunk.split_off(chunk.len() - tail) };
        if !chunk.is_ascii() {
            // A file that ends in the middle of a character is truncated UTF-8. Decoding it reports the line.
            is_malformed |= str::from_utf8(&chunk).is_err_and(|error| error.error_len().is_some());
            has_utf_8 |= chunk.utf8_chunks().any(|part| !part.valid().is_ascii());
            if sample.len() < CHUNK {
                sample.extend(non_ascii_words(&chunk).flat_map(|word| word.iter().chain(b" ")));
            }
        }
        chunk = [carried, next].concat();
    }
    if !is_malformed {
        return Ok(Encoding(UTF_8));
    }
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&sample, false);
    let guess = match detector.guess(None, Utf8Detection::Deny) {
        // The detector doesn't know Mac Roman, whose accented letters are mostly in this range.
        _ if has_mac_line_ends && sample.iter().any(|byte| (0x81..0xa0).contains(byte)) => MACINTOSH,
        guess => guess,
    };
    if has_utf_8 && guess.is_single_byte() {
        // Damaged UTF-8, or a mix of encodings.
        Ok(Encoding(UTF_8))
    } else if guess.decode_without_bom_handling(&sample) == WINDOWS_1252.decode_without_bom_handling(&sample) {
        Ok(Encoding(WINDOWS_1252))
    } else {
        Err(Failure::Fatal(format!("is not UTF-8, and may be {:?}; set `encoding`", guess.name())))
    }
}

/// Leaves out Windows-1252's €, £, ¥ and no-break space around numbers, which the detector would take for letters.
fn non_ascii_words(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let words = text.split(|byte| byte.is_ascii() && !byte.is_ascii_alphabetic());
    words.filter(|word| word.iter().any(|byte| !byte.is_ascii() && !b"\x80\xa3\xa5\xa0".contains(byte)))
}
