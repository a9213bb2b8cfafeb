// Decodes the mappings of a source map.

/** The mappings of a source map as attempt/source-map.js reads them. Columns of the sources are left out. */
export function lines(mappings) {
  const found = []
  let [source, sourceLine] = [0, 0]
  for (const [index, line] of mappings.split(';').entries()) {
    let column = 0
    let last
    for (const segment of line.split(',').filter(Boolean)) {
      const [columns, sources, sourceLines] = numbers(segment)
      column += columns
      source += sources ?? 0
      sourceLine += sourceLines ?? 0
      if (sources !== undefined && last !== `${source}:${sourceLine}`) {
        found.push(index + 1, column + 1, source, sourceLine + 1)
      }
      last = `${source}:${sourceLine}`
    }
  }
  return found
}

const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'

/**
 * The numbers of a segment: groups of five bits, lowest first; bit 5 says that more follow, the last bit is the sign.
 */
function numbers(segment) {
  const found = []
  let [value, shift] = [0, 0]
  for (const char of segment) {
    const bits = BASE64.indexOf(char)
    value |= (bits & 31) << shift
    shift += 5
    if (bits & 32) continue
    found.push(value & 1 ? -(value >> 1) : value >> 1)
    ;[value, shift] = [0, 0]
  }
  return found
}
