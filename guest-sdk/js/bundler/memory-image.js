// Replaces the initial memory of a core module.

import { encodeNumber, rewriteSections, sections } from './wasm-binary.js'

const SECTION = { memory: 5, data: 11, dataCount: 12 }
const OPCODE = { i32Const: 0x41, end: 0x0b }
const PAGE_BYTES = 65_536

/** Blocks of this many zeros are left out of the data segments. */
const ZEROS = Buffer.alloc(1024)

/** Returns a copy of `module` whose memory starts out as `image`. A module that defines no memory is unchanged. */
export function withMemory(module, image) {
  if (!sections(module).some(({ id }) => id === SECTION.memory)) return module
  const ranges = nonZeroRanges(image)
  const segments = ranges.flatMap(({ start, end }) => [
    Buffer.of(0, OPCODE.i32Const),
    encodeNumber(start),
    Buffer.of(OPCODE.end),
    encodeNumber(end - start),
    image.subarray(start, end),
  ])
  const replacements = {
    // One memory, with a minimum size and no maximum.
    [SECTION.memory]: Buffer.concat([Buffer.of(1, 0), encodeNumber(image.length / PAGE_BYTES)]),
    [SECTION.data]: Buffer.concat([encodeNumber(ranges.length), ...segments]),
    [SECTION.dataCount]: encodeNumber(ranges.length),
  }
  return rewriteSections(module, ({ id, content }) => replacements[id] ?? content)
}

function nonZeroRanges(image) {
  const ranges = []
  for (let start = 0; start < image.length; start += ZEROS.length) {
    const end = start + ZEROS.length
    if (ZEROS.equals(image.subarray(start, end))) continue
    if (ranges.at(-1)?.end === start) ranges.at(-1).end = end
    else ranges.push({ start, end })
  }
  return ranges
}
