// Translates frames of the bundle to the source files. build.js appends the table to the bundle.

// The table has four numbers for each line of a source, sorted: the line and column of the bundle where it begins, the
// index of the source, and the line there.
const FIELDS = 4

/** A stack with `handler.js:12` instead of the line and column of the bundle, without the frames of this directory. */
export function sourceStack(stack) {
  const table = globalThis.__jobqSources
  if (table === undefined) return stack.trimEnd()
  if (typeof table.lines === 'string') table.lines = new Int32Array(Uint8Array.fromBase64(table.lines).buffer)
  const frames = stack
    .trimEnd()
    .split('\n')
    .map((frame) => frame.replace(/[^ (]*bundle\.js:(\d+):(\d+)/, (bundled, line, column) => find(table, Number(line), Number(column)) ?? bundled))
  const others = frames.filter((frame) => !frame.includes('(jobq/'))
  return (others.length > 0 ? others : frames).join('\n')
}

function find({ names, lines }, line, column) {
  let low = 0
  let high = lines.length / FIELDS
  while (low < high) {
    const middle = (low + high) >> 1
    const [itsLine, itsColumn] = lines.subarray(middle * FIELDS, middle * FIELDS + 2)
    if (itsLine < line || (itsLine === line && itsColumn <= column)) low = middle + 1
    else high = middle
  }
  if (low === 0) return undefined
  const [, , source, sourceLine] = lines.subarray((low - 1) * FIELDS, low * FIELDS)
  return `${names[source]}:${sourceLine}`
}
