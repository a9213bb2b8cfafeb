//! Verifies that the scans of a JPEG hold exactly the blocks that its header announces (ITU T.81, annex B).
//!
//! JPEG has no checksums, but lost or altered data usually makes a scan end too early or too late. libjpeg warns of
//! both, whereas the decoder fills in what is missing and skips what is left over.

use image::codecs::jpeg::JpegEncoder;
use image::{ExtendedColorType, ImageEncoder};

use crate::blocks::{Band, Blocks, HuffmanTable};

const SEQUENTIAL_FRAME: u8 = 0xc0;
const PROGRESSIVE_FRAME: u8 = 0xc2;
const HUFFMAN_TABLES: u8 = 0xc4;
const FIRST_RESTART: u8 = 0xd0;
const END_OF_IMAGE: u8 = 0xd9;
const START_OF_SCAN: u8 = 0xda;
const RESTART_INTERVAL: u8 = 0xdd;

/// Whether `jpeg` is well-formed and delivers every coefficient at full precision.
pub(crate) fn are_intact(jpeg: &[u8]) -> bool {
    // Motion JPEG omits the standard Huffman tables. The encoder writes them.
    let mut standard = Vec::new();
    _ = JpegEncoder::new(&mut standard).write_image(&[0; 3], 1, 1, ExtendedColorType::Rgb8);
    let mut defaults = Verifier::default();
    defaults.verify(&standard);
    Verifier { tables: defaults.tables, ..Verifier::default() }.verify(jpeg).is_some()
}

/// Its methods return `None` if the file is damaged.
#[derive(Default)]
struct Verifier {
    is_progressive: bool,
    /// Width and height, in pixels.
    size: [usize; 2],
    components: Vec<Component>,
    /// DC and AC tables, by id.
    tables: [[HuffmanTable; 4]; 2],
    /// The number of MCUs (minimum coded units) between restart markers, or 0.
    restart_interval: usize,
}

struct Component {
    id: u8,
    /// The horizontal and vertical number of its blocks in an MCU.
    sampling: [usize; 2],
    /// One bit per coefficient that has reached full precision.
    finished: u64,
    /// For each block of a progressive image, one bit per nonzero coefficient.
    nonzero: Vec<u64>,
}

impl Verifier {
    fn verify(&mut self, jpeg: &[u8]) -> Option<()> {
        let mut rest = jpeg.get(2..)?;
        loop {
            let marker = take_marker(&mut rest)?;
            match marker {
                END_OF_IMAGE => return self.components.iter().all(|it| it.finished == u64::MAX).then_some(()),
                // Some encoders write a restart marker after the last interval.
                FIRST_RESTART..=0xd7 => continue,
                _ => {}
            }
            let length = number(rest.split_off(..2)?)?.checked_sub(2)?;
            let segment = rest.split_off(..length)?;
            match marker {
                SEQUENTIAL_FRAME..=PROGRESSIVE_FRAME => self.frame(segment, marker == PROGRESSIVE_FRAME)?,
                HUFFMAN_TABLES => self.huffman_tables(segment)?,
                RESTART_INTERVAL => self.restart_interval = number(segment)?,
                START_OF_SCAN => self.scan(segment, &mut rest)?,
                _ => {}
            }
        }
    }

    fn frame(&mut self, segment: &[u8], is_progressive: bool) -> Option<()> {
        self.components.is_empty().then_some(())?;
        self.is_progressive = is_progressive;
        self.size = [number(segment.get(3..5)?)?, number(segment.get(1..3)?)?];
        for &[id, sampling, _] in segment.get(6..)?.as_chunks().0 {
            self.components.push(Component { id, sampling: nibbles(sampling), finished: 0, nonzero: Vec::new() });
        }
        Some(())
    }

    fn huffman_tables(&mut self, mut segment: &[u8]) -> Option<()> {
        while let Some(&target) = segment.split_off_first() {
            let [class, id] = nibbles(target);
            *self.tables.get_mut(class)?.get_mut(id)? = HuffmanTable::take(&mut segment)?;
        }
        Some(())
    }

    /// Verifies the scan with this `header`, and advances `rest` past its data.
    fn scan(&mut self, header: &[u8], rest: &mut &[u8]) -> Option<()> {
        let &[_count, ref selectors @ .., first, last, approximation] = header else { return None };
        let band = if self.is_progressive { Band::new(first, last, nibbles(approximation))? } else { Band::ALL };
        let is_interleaved = selectors.len() > 2;

        // The component and the tables of each block in an MCU.
        let (mut layout, mut seen) = (Vec::new(), Vec::new());
        for &[id, tables] in selectors.as_chunks().0 {
            // Some encoders give all components the same id.
            let index = (0..self.components.len()).find(|it| self.components[*it].id == id && !seen.contains(it))?;
            seen.push(index);
            let (component, [dc, ac]) = (&mut self.components[index], nibbles(tables));
            component.finished |= band.finished();
            let count = if is_interleaved { component.sampling.iter().product() } else { 1 };
            layout.extend([(index, self.tables[0].get(dc)?, self.tables[1].get(ac)?)].repeat(count));
        }
        let sampling = self.components[*seen.first()?].sampling;
        let mcu_count = self.mcu_count(if is_interleaved { [1, 1] } else { sampling });
        if band.needs_history() {
            self.components[seen[0]].nonzero.resize(mcu_count, 0);
        }

        let interval = if self.restart_interval == 0 { mcu_count.max(1) } else { self.restart_interval };
        for (number, start) in (0..mcu_count).step_by(interval).enumerate() {
            if number > 0 && usize::from(take_marker(rest)?) != usize::from(FIRST_RESTART) + (number - 1) % 8 {
                return None;
            }
            let mut blocks = Blocks::take(rest, band);
            for mcu in start..mcu_count.min(start + interval) {
                for &(index, dc, ac) in &layout {
                    let history = self.components[index].nonzero.get_mut(mcu);
                    blocks.skip(dc, ac, history.unwrap_or(&mut 0))?;
                }
            }
            blocks.is_exhausted().then_some(())?;
        }
        Some(())
    }

    /// The number of blocks of a component with this `sampling`. For `[1, 1]`, that is the number of interleaved MCUs.
    fn mcu_count(&self, sampling: [usize; 2]) -> usize {
        let along = |axis: usize| {
            let max = self.components.iter().fold(1, |max, component| component.sampling[axis].max(max));
            (self.size[axis] * sampling[axis]).div_ceil(8 * max)
        };
        along(0) * along(1)
    }
}

/// Advances past a marker and the fill bytes before it.
fn take_marker(rest: &mut &[u8]) -> Option<u8> {
    let fill = rest.iter().position(|byte| *byte != 0xff).filter(|fill| *fill > 0)?;
    rest.split_off(..=fill)?.last().copied()
}

fn number(bytes: &[u8]) -> Option<usize> {
    Some(u16::from_be_bytes(bytes.try_into().ok()?).into())
}

fn nibbles(byte: u8) -> [usize; 2] {
    [byte >> 4, byte & 0x0f].map(usize::from)
}
