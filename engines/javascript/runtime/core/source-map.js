// Translates frames of the bundle to the source files. toolchain/handler-bundle.js appends the table to the bundle.

// The table has four numbers for each line of a source, sorted: the line and column of the bundle where it begins, the
// index of the source, and the line there.
const FIELDS = 4

/** The engine's file name for evaluated code, such as the handler's bundle. */
const BUNDLE = '<input>'

/** esbuild turns an async function into a wrapper that passes its body, an anonymous generator, to this helper. */
const ASYNC_HELPER = '__async'

let table

/** Sets the table: `names` of the sources, and `lines` in Base64, which is decoded on first use. */
export function useSources(sources) {
  table = sources
}

/**
 * An `Error.prepareStackTrace` that writes stacks as Node does: the error, then positions such as `handler.js:12`. It
 * leaves out the frames of the runtime and of generated code.
 */
export function prepareStackTrace(error, sites) {
  const frames = []
  let isAsyncWrapper = false
  for (const site of sites) {
    if (table === undefined || site.getFileName() !== BUNDLE) continue
    const name = site.getFunctionName() || '<anonymous>'
    const position = find(site.getLineNumber(), site.getColumnNumber())
    if (position === undefined) {
      isAsyncWrapper ||= name === ASYNC_HELPER && frames.length > 0
    } else if (isAsyncWrapper) {
      frames.at(-1).name = name
      isAsyncWrapper = false
    } else {
      frames.push({ name, position })
    }
  }
  const lines = frames.map(({ name, position }) => `    at ${name} (${position})`)
  return [Error.prototype.toString.call(error), ...lines].join('\n')
}

function find(line, column) {
  if (typeof table.lines === 'string') table.lines = new Int32Array(Uint8Array.fromBase64(table.lines).buffer)
  const { names, lines } = table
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
