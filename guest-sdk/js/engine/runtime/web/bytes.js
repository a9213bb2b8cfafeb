// Conversions between binary types.

/** Whether a value is an ArrayBuffer or a view of one. */
export const isBufferSource = (value) => value instanceof ArrayBuffer || ArrayBuffer.isView(value)

/** A Uint8Array over the same memory as an ArrayBuffer or a view. */
export function asBytes(source) {
  if (!isBufferSource(source)) throw new TypeError('expected an ArrayBuffer, a typed array or a DataView')
  return ArrayBuffer.isView(source)
    ? new Uint8Array(source.buffer, source.byteOffset, source.byteLength)
    : new Uint8Array(source)
}

/** Copies chunks into one new array. */
export function concatBytes(chunks) {
  const whole = new Uint8Array(chunks.reduce((size, chunk) => size + chunk.length, 0))
  let offset = 0
  for (const chunk of chunks) {
    whole.set(chunk, offset)
    offset += chunk.length
  }
  return whole
}
