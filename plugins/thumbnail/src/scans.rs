//! Detects a progressive JPEG that was cut short and then given an end marker. The decoder accepts that as a blurry image.

const START_OF_SCAN: u8 = 0xda;
const END_OF_IMAGE: u8 = 0xd9;

/// Whether the scans deliver all 64 coefficients of all `components` at full precision (ITU T.81, section B.2.3).
pub(crate) fn are_complete(mut jpeg: &[u8], components: u8) -> bool {
    // One bit per finished coefficient, indexed by component id.
    let mut finished = [0_u64; 256];
    while let Some(segment) = next_segment(&mut jpeg) {
        let (START_OF_SCAN, [_count, selectors @ .., first, last, approximation]) = segment else { continue };
        if approximation & 0x0f == 0 {
            let coefficients = (*first..=*last.min(&63)).fold(0, |bits, index| bits | 1 << index);
            selectors.iter().step_by(2).for_each(|id| finished[usize::from(*id)] |= coefficients);
        }
    }
    finished.iter().filter(|bits| **bits == u64::MAX).count() == usize::from(components)
}

/// Advances past the next segment, and returns its marker and its content.
fn next_segment<'a>(jpeg: &mut &'a [u8]) -> Option<(u8, &'a [u8])> {
    // Skips compressed data, fill bytes, and the markers that have no content.
    let start = jpeg.windows(2).position(|pair| pair[0] == 0xff && !matches!(pair[1], 0 | 1 | 0xd0..=0xd8 | 0xff))?;
    let [_, marker, high, low, rest @ ..] = &jpeg[start..] else { return None };
    let length = usize::from(u16::from_be_bytes([*high, *low])).checked_sub(2).filter(|_| *marker != END_OF_IMAGE)?;
    let content = rest.get(..length)?;
    *jpeg = &rest[length..];
    Some((*marker, content))
}
