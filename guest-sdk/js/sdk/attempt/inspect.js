// Text for values: log lines as Node prints them, and errors with their stack and causes.

// Where Node breaks the lines of an object.
const WIDTH = 72
const MAX_DEPTH = 4
const MAX_ITEMS = 100

/** What to show of the classes whose state is private. */
const VIEWS = {
  Headers: Object.fromEntries,
  Request: ({ method, url, headers }) => ({ method, url, headers }),
  Response: ({ status, statusText, headers, url }) => ({ status, statusText, headers, url }),
  URL: ({ href }) => ({ href }),
  URLSearchParams: Object.fromEntries,
}

/**
 * The text of a log line: `%s`, `%d`, `%i`, `%f`, `%j`, `%o`, `%O` and `%%` are replaced if the first value is a
 * string.
 */
export function format(values) {
  if (values.length === 1 && typeof values[0] === 'string') return values[0].toWellFormed()
  let rest = values
  let head = ''
  if (values.length > 1 && typeof values[0] === 'string' && values[0].includes('%')) {
    rest = values.slice(1)
    head = values[0].replace(/%[sdifjoO%]/g, (mark) => {
      if (mark === '%%') return '%'
      return rest.length === 0 ? mark : replacement(mark, rest.shift())
    })
    if (rest.length > 0) head += ' '
  }
  return (head + rest.map((value) => (typeof value === 'string' ? value : inspect(value))).join(' ')).toWellFormed()
}

function replacement(mark, value) {
  switch (mark) {
    case '%s':
      return typeof value === 'object' && value !== null ? inspect(value) : String(value)
    case '%d':
      return String(typeof value === 'bigint' ? value : Number(value))
    case '%i':
      return String(Number.parseInt(value, 10))
    case '%f':
      return String(Number.parseFloat(value))
    case '%j':
      return JSON.stringify(value) ?? 'undefined'
    default:
      return inspect(value)
  }
}

/** A thrown value in words: an error with its stack and causes, anything else after `thrown: `. */
export const describe = (thrown) =>
  thrown instanceof Error ? describeError(thrown, [], 0) : `thrown: ${format([thrown])}`

/** A value as `console.log` of Node prints it. */
export const inspect = (value) => inspectAt(value, [], 0)

function inspectAt(value, parents, depth) {
  if (typeof value === 'string') return quote(value)
  if (typeof value === 'bigint') return `${value}n`
  if (Object.is(value, -0)) return '-0'
  if (typeof value === 'function') return inspectFunction(value)
  if (typeof value !== 'object' || value === null) return String(value)
  if (parents.includes(value)) return '[Circular]'
  if (value instanceof Error) return describeError(value, parents, depth)
  if (value instanceof Date) return Number.isNaN(value.getTime()) ? 'Invalid Date' : value.toISOString()
  if (value instanceof RegExp) return String(value)
  if (value instanceof Promise) return 'Promise {}'
  if (depth > MAX_DEPTH) return Array.isArray(value) ? '[Array]' : `[${className(value) ?? 'Object'}]`
  return inspectObject(value, (inner) => inspectAt(inner, [...parents, value], depth + 1))
}

function inspectObject(value, inner) {
  const name = className(value)
  if (Array.isArray(value) || ArrayBuffer.isView(value)) {
    const prefix = Array.isArray(value) ? '' : `${name}(${value.length ?? value.byteLength}) `
    return prefix + list('[', bounded(value instanceof DataView ? [] : Array.from(value), inner), ']')
  }
  const shown = VIEWS[value[Symbol.toStringTag]]?.(value) ?? value
  const fields = bounded(Object.entries(shown), ([key, field]) => `${property(key)}: ${inner(field)}`)
  if (value instanceof Map) {
    return (
      `Map(${value.size}) ` +
      list('{', [...bounded([...value], ([key, item]) => `${inner(key)} => ${inner(item)}`), ...fields], '}')
    )
  }
  if (value instanceof Set) return `Set(${value.size}) ` + list('{', [...bounded([...value], inner), ...fields], '}')
  if (value instanceof ArrayBuffer) return `ArrayBuffer { byteLength: ${value.byteLength} }`
  const prefix = name === undefined ? '[Object: null prototype] ' : name === 'Object' ? '' : `${name} `
  return prefix + list('{', fields, '}')
}

function inspectFunction(value) {
  if (/^class\b/.test(Function.prototype.toString.call(value))) return `[class ${value.name || '(anonymous)'}]`
  return value.name ? `[Function: ${value.name}]` : '[Function (anonymous)]'
}

// The error, its stack, its own fields, `cause` and, of an AggregateError, `errors`.
function describeError(error, parents, depth) {
  // The stack begins with the name and message that the error had when it was created, which may have changed.
  const frames = String(error.stack).match(/^ {4}at .*/gm) ?? []
  let text = [String(error), ...frames].join('\n')
  const within = [...parents, error]
  const fields = Object.entries(error).filter(
    ([key, value]) => !['cause', 'errors', 'stack', 'name', 'message'].includes(key) && typeof value !== 'function',
  )
  if (fields.length > 0) {
    text += ` ${list(
      '{',
      fields.map(([key, value]) => `${property(key)}: ${inspectAt(value, within, depth + 1)}`),
      '}',
    )}`
  }
  for (const [label, causes] of [
    ['[cause]', 'cause' in error ? [error.cause] : []],
    ['[errors]', Array.isArray(error.errors) ? error.errors : []],
  ]) {
    for (const cause of causes.slice(0, MAX_ITEMS)) {
      text += `\n  ${label}: ${indent(inspectAt(cause, within, depth + 1))}`
    }
  }
  return text
}

function bounded(items, text) {
  const shown = items.slice(0, MAX_ITEMS).map(text)
  const more = items.length - MAX_ITEMS
  return more > 0 ? [...shown, `... ${more} more item${more === 1 ? '' : 's'}`] : shown
}

function list(open, items, close) {
  if (items.length === 0) return open + close
  const length = items.reduce((sum, item) => sum + item.length + 2, 0)
  if (length <= WIDTH && !items.some((item) => item.includes('\n'))) return `${open} ${items.join(', ')} ${close}`
  return `${open}\n  ${items.map(indent).join(',\n  ')}\n${close}`
}

const indent = (text) => text.replaceAll('\n', '\n  ')
const property = (key) => (/^[A-Za-z_$][\w$]*$/.test(key) ? key : quote(key))

function quote(text) {
  const mark = ["'", '"', '`'].find((mark) => !text.includes(mark)) ?? "'"
  const escaped = JSON.stringify(text).slice(1, -1).replaceAll('\\"', '"')
  return mark + (mark === "'" ? escaped.replaceAll("'", "\\'") : escaped) + mark
}

function className(value) {
  const prototype = Object.getPrototypeOf(value)
  return prototype === null ? undefined : prototype.constructor?.name || 'Object'
}
