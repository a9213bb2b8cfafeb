//! Steps through the Huffman-coded blocks of a JPEG scan without computing their values (ITU T.81, annexes F and G).
//!
//! Functions return `None` if the data is invalid.

/// The length and the symbol of the code that each 16-bit sequence starts with.
#[derive(Default)]
pub(crate) struct HuffmanTable(Vec<(u8, u8)>);

impl HuffmanTable {
    /// Advances past the definition of a table: the number of codes of each length, then their symbols.
    pub(crate) fn take(segment: &mut &[u8]) -> Option<HuffmanTable> {
        let mut entries = Vec::with_capacity(1 << 16);
        for (length, &count) in (1..=16).zip(segment.split_off(..16)?) {
            for &symbol in segment.split_off(..count.into())? {
                let end = Some(entries.len() + (1 << (16 - length))).filter(|end| *end <= 1 << 16)?;
                entries.resize(end, (length, symbol));
            }
        }
        Some(HuffmanTable(entries))
    }
}

/// The coefficients of each block that a scan contains.
#[derive(Clone, Copy)]
pub(crate) struct Band {
    first: u32,
    last: u32,
    /// Whether the scan adds one bit to coefficients that an earlier scan began.
    is_refinement: bool,
    /// Whether it includes their least significant bit.
    is_final: bool,
}

impl Band {
    /// The band of a sequential scan.
    pub(crate) const ALL: Band = Band { first: 0, last: 63, is_refinement: false, is_final: true };

    /// The band of a progressive scan, with the bit positions of the previous scan and of this one.
    pub(crate) fn new(first: u8, last: u8, [previous, position]: [usize; 2]) -> Option<Band> {
        let band =
            Band { first: first.into(), last: last.into(), is_refinement: previous > 0, is_final: position == 0 };
        (first <= last && last < 64 && (first > 0 || last == 0)).then_some(band)
    }

    /// Whether reading this band involves knowing which coefficients are nonzero.
    pub(crate) fn needs_history(self) -> bool {
        self.first > 0
    }

    /// One bit per coefficient that has full precision after this scan.
    pub(crate) fn finished(self) -> u64 {
        if self.is_final { self.starting_at(self.first) } else { 0 }
    }

    /// One bit per coefficient from `index` to the end of the band.
    fn starting_at(self, index: u32) -> u64 {
        u64::MAX.unbounded_shl(index) & u64::MAX >> (63 - self.last)
    }
}

/// The blocks between two markers.
pub(crate) struct Blocks {
    band: Band,
    data: Vec<u8>,
    /// In bits.
    position: usize,
    /// The number of blocks, including the current one, that have no further new coefficients.
    empty_run: u32,
}

impl Blocks {
    /// Advances `rest` to the next marker.
    pub(crate) fn take(rest: &mut &[u8], band: Band) -> Blocks {
        let mut data = Vec::new();
        // In the data, a zero follows each 0xff.
        while let [byte @ 0xff, 0, tail @ ..] | [byte @ ..=0xfe, tail @ ..] = *rest {
            data.push(*byte);
            *rest = tail;
        }
        Blocks { band, data, position: 0, empty_run: 0 }
    }

    /// Whether only padding is left. Some encoders pad with a whole byte.
    pub(crate) fn is_exhausted(&self) -> bool {
        matches!(self.data.get(self.position.div_ceil(8)..), Some([] | [0 | 0xff]))
    }

    /// Advances past one block, and adds its new coefficients to `nonzero`.
    pub(crate) fn skip(&mut self, dc: &HuffmanTable, ac: &HuffmanTable, nonzero: &mut u64) -> Option<()> {
        let band = self.band;
        if band.first == 0 {
            let size = if band.is_refinement { 1 } else { self.symbol(dc)? };
            self.position += size as usize;
        }
        let mut index = band.first.max(1);
        while index <= band.last && self.empty_run == 0 {
            let symbol = self.symbol(ac)?;
            let (zeros, size) = (symbol >> 4, symbol & 0x0f);
            if size == 0 && zeros < 15 {
                self.empty_run = (1 << zeros) + (self.peek() >> (16 - zeros));
                self.position += zeros as usize;
                break;
            }
            self.position += size as usize;
            if band.is_refinement {
                // The run counts only zeros. Each nonzero coefficient on the way has a correction bit.
                let ahead = band.starting_at(index);
                index = (0..zeros).fold(ahead & !*nonzero, |bits, _| bits & bits.wrapping_sub(1)).trailing_zeros();
                self.position += (*nonzero & ahead & !band.starting_at(index)).count_ones() as usize;
            } else {
                index += zeros;
            }
            if size > 0 {
                (index <= band.last && (size == 1 || !band.is_refinement)).then_some(())?;
                *nonzero |= 1 << index;
            }
            index += 1;
        }
        if band.is_refinement {
            self.position += (*nonzero & band.starting_at(index)).count_ones() as usize;
        }
        self.empty_run = self.empty_run.saturating_sub(1);
        (self.position <= self.data.len() * 8).then_some(())
    }

    fn symbol(&mut self, table: &HuffmanTable) -> Option<u32> {
        let &(length, symbol) = table.0.get(self.peek() as usize)?;
        self.position += usize::from(length);
        Some(symbol.into())
    }

    /// The next 16 bits, with zeros beyond the end.
    fn peek(&self) -> u32 {
        let byte = |offset| u32::from(self.data.get(self.position / 8 + offset).copied().unwrap_or(0));
        (byte(0) << 16 | byte(1) << 8 | byte(2)) >> (8 - self.position % 8) & 0xffff
    }
}
