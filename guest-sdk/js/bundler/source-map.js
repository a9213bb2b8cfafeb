// Turns esbuild's source map into the comment from which the engine translates stack traces.
// The format is specified at https://tc39.es/ecma426/.

import { packageOf } from './application.js'

const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'
const CONTINUES = 32

/** Returns the last line of a bundle. */
export function inlineSourceMap({ version, sources, mappings }) {
  const isDependency = sources.map((source) => packageOf(source) !== undefined)
  const lines = decode(mappings).map((segments) => thin(segments, isDependency))
  const json = JSON.stringify({ version, sources, names: [], mappings: encode(lines) })
  return `//# sourceMappingURL=data:application/json;base64,${Buffer.from(json).toString('base64')}\n`
}

/** Keeps one segment for each line of a dependency. A full map would be as large as the code. */
function thin(segments, isDependency) {
  return segments.filter(({ source, line }, index) => {
    const previous = segments[index - 1]
    return !isDependency[source] || source !== previous?.source || line !== previous.line
  })
}

/** Returns the segments of each line of the bundle, with absolute positions. */
function decode(mappings) {
  let source = 0
  let line = 0
  let column = 0
  return mappings.split(';').map((text) => {
    let start = 0
    const segments = text === '' ? [] : text.split(',')
    return segments.flatMap((segment) => {
      const deltas = decodeNumbers(segment)
      start += deltas[0]
      // Code without a source, such as a helper in a package that has its own map, counts as part of the line before.
      if (deltas.length === 1) return []
      source += deltas[1]
      line += deltas[2]
      column += deltas[3]
      return { start, source, line, column }
    })
  })
}

function encode(lines) {
  let previous = { source: 0, line: 0, column: 0 }
  const encodeSegment = (segment, index) => {
    const deltas = [
      index === 0 ? segment.start : segment.start - previous.start,
      segment.source - previous.source,
      segment.line - previous.line,
      segment.column - previous.column,
    ]
    previous = segment
    return deltas.map(encodeNumber).join('')
  }
  return lines.map((segments) => segments.map(encodeSegment).join(',')).join(';')
}

/** A number is written in groups of five bits, lowest first. Its lowest bit is the sign. */
function decodeNumbers(segment) {
  const numbers = []
  let value = 0
  let shift = 0
  for (const character of segment) {
    const digit = BASE64.indexOf(character)
    value |= (digit % CONTINUES) << shift
    shift += 5
    if (digit >= CONTINUES) continue
    numbers.push(value & 1 ? -(value >> 1) : value >> 1)
    value = 0
    shift = 0
  }
  return numbers
}

function encodeNumber(number) {
  let value = number < 0 ? (-number << 1) | 1 : number << 1
  let text = ''
  for (; value >= CONTINUES; value >>= 5) text += BASE64[CONTINUES + (value % CONTINUES)]
  return text + BASE64[value]
}
