//! Catches a truncated JPEG that still ends with an end marker, as it does after a repair tool has appended one.
//!
//! In strict mode, zune-jpeg 0.5.19 refuses other truncated files. But it accepts a file that lacks whole scans (passes
//! over the image), and completes a progressive scan that ends early with zeros. No upstream report is known. This module
//! can go when the tests in `source.rs` pass without it.

use zune_jpeg::ImageInfo;

const FIRST_RESTART: u8 = 0xd0;
const LAST_RESTART: u8 = 0xd7;
const START_OF_SCAN: u8 = 0xda;
const END_OF_IMAGE: u8 = 0xd9;

/// The number of coefficients that describe a block of 8 × 8 samples.
const BLOCK: usize = 64;

/// Returns bytes that reveal whether the scan before them is complete.
///
/// After a complete scan, the decoder skips them. After a truncated scan it reads them, and then either fails or returns
/// other pixels than it does without them.
pub(crate) fn probe() -> Vec<u8> {
    // No Huffman code consists only of ones. A zero byte escapes each 0xff.
    let ones = [0xff, 0].repeat(32);
    // If the scan was cut just before a restart marker, the decoder skips to the next one.
    [&ones[..], &[0xff, FIRST_RESTART], &ones[..]].concat()
}

/// Returns the offset at which the data of the last scan ends, or `None` if a scan or the end marker is missing.
pub(crate) fn end_of_scans(jpeg: &[u8], info: &ImageInfo) -> Option<usize> {
    let mut finished_coefficients = 0;
    let mut end_of_data = 0;
    let mut position = next_marker(jpeg, 2)?;
    while jpeg[position + 1] != END_OF_IMAGE {
        // Skipping each segment by its length also skips the markers of an embedded EXIF thumbnail.
        let [_, marker, high, low] = *jpeg[position..].first_chunk()?;
        let end_of_segment = position + 2 + usize::from(u16::from_be_bytes([high, low]));
        let segment = jpeg.get(position + 4..end_of_segment)?;
        position = next_marker(jpeg, end_of_segment)?;

        if marker == START_OF_SCAN {
            finished_coefficients += coefficients_finished_by(segment, info)?;
            end_of_data = position;
        }
    }
    if finished_coefficients < BLOCK * usize::from(info.components) {
        return None;
    }
    Some(end_of_data)
}

/// Counts the coefficients, of all colour components together, that a scan brings to full precision (ITU T.81, B.2.3).
fn coefficients_finished_by(scan_header: &[u8], info: &ImageInfo) -> Option<usize> {
    let &[components, .., first, last, approximation] = scan_header else { return None };
    let lowest_bit = approximation & 0x0f;
    let per_component = if !info.sof.is_progressive() {
        BLOCK
    } else if lowest_bit == 0 {
        (first..=last).len()
    } else {
        0
    };
    Some(usize::from(components) * per_component)
}

/// Finds the next marker, passing over scan data with its escaped bytes and restart markers.
fn next_marker(jpeg: &[u8], start: usize) -> Option<usize> {
    let is_marker = |pair: &[u8]| pair[0] == 0xff && !matches!(pair[1], 0 | FIRST_RESTART..=LAST_RESTART | 0xff);
    Some(start + jpeg.get(start..)?.windows(2).position(is_marker)?)
}
