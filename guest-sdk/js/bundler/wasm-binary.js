// Reads and writes the framing that WebAssembly modules and components share: LEB128 numbers, names and sections.

/** The length of the magic number and version that precede the sections. */
const HEADER_BYTES = 8

/** A cursor over WebAssembly's binary encoding. */
export class Reader {
  offset = 0

  constructor(bytes) {
    this.bytes = bytes
  }

  byte() {
    return this.bytes[this.offset++]
  }

  /** Reads an unsigned LEB128 number. */
  number() {
    for (let value = 0, scale = 1; ; scale *= 128) {
      const byte = this.byte()
      value += (byte & 127) * scale
      if (byte < 128) return value
    }
  }

  /** Reads a length and that many bytes. */
  sized() {
    const length = this.number()
    return this.bytes.subarray(this.offset, (this.offset += length))
  }

  name() {
    return Buffer.from(this.sized()).toString()
  }

  /** Reads a count, and calls `readItem` that many times. */
  list(readItem) {
    return Array.from({ length: this.number() }, readItem)
  }
}

/** Encodes a non-negative number as LEB128 that is valid whether it is read as signed or unsigned. */
export function encodeNumber(value) {
  const bytes = []
  for (; value >= 64; value >>>= 7) bytes.push((value & 127) | 128)
  return Buffer.from([...bytes, value])
}

/** Splits a module or component into `{ id, content }` sections. */
export function sections(binary) {
  const reader = new Reader(binary.subarray(HEADER_BYTES))
  const found = []
  while (reader.offset < reader.bytes.length) found.push({ id: reader.byte(), content: reader.sized() })
  return found
}

/** Copies a module or component, replacing each section's content with what `rewrite(section)` returns. */
export function rewriteSections(binary, rewrite) {
  const encoded = sections(binary).flatMap((section) => {
    const content = rewrite(section)
    return [Buffer.of(section.id), encodeNumber(content.length), content]
  })
  return Buffer.concat([binary.subarray(0, HEADER_BYTES), ...encoded])
}
