// Translates frames of the bundle to the source files. toolchain/handler-bundle.js appends the table to the bundle.

// The table has four numbers for each line of a source, sorted: the line and column of the bundle where it begins, the
// index of the source, and the line there.
const FIELDS = 4

/** A position in the handler's bundle. The engine names evaluated code `<input>`. */
const POSITION = /<input>:(\d+):(\d+)/

let table

/** Sets the table: `names` of the sources, and `lines` in Base64, which is decoded on first use. */
export function useSources(sources) {
  table = sources
}

/** A stack with positions such as `handler.js:12`, without the frames of the runtime and of generated code. */
export function sourceStack(stack) {
  if (table === undefined) return stack.trimEnd()
  if (typeof table.lines === 'string') table.lines = new Int32Array(Uint8Array.fromBase64(table.lines).buffer)
  return stack.trimEnd().split('\n').flatMap(sourceFrame).join('\n')
}

function sourceFrame(frame) {
  if (!frame.startsWith('    at ')) return frame
  const [bundled, line, column] = POSITION.exec(frame) ?? []
  const source = bundled && find(table, Number(line), Number(column))
  return source === undefined ? [] : frame.replace(bundled, () => source)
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
