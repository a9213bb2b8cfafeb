// Stack traces that show the script's source files, and none of the runtime's frames.

import { interpreter } from '#native'

/** The most frames that QuickJS collects. */
const MAX_FRAMES = 64

/** The frames that the host shows for a timeout. */
const REPORTED_FRAMES = 10

const NativeError = Error

let scriptName

export function useScript(fileName) {
  scriptName = fileName
}

/** An `Error.prepareStackTrace` that writes stacks as Node does: the error, then positions such as `hello.ts:12`. */
export function prepareStackTrace(error, sites) {
  return [NativeError.prototype.toString.call(error), ...formatFrames(sites)].join('\n')
}

/** The frames of the running code, one on each line. */
export function currentFrames() {
  return formatFrames(currentSites()).slice(0, REPORTED_FRAMES).join('\n')
}

/**
 * Describes where top-level code is running, and returns that with the line and column of the outermost call. The
 * description skips the lines of packages, which the script's author can't change.
 */
export function currentPlace() {
  const sites = currentSites().filter(isInScript)
  const places = sites.map(locate).filter((place) => place !== undefined)
  if (places.length === 0) return undefined
  const own = places.find((place) => !place.includes('node_modules/'))
  const outermost = sites.at(-1)
  return [own === undefined ? 'while it imports a package' : `at ${own}`, outermost.getLineNumber(), outermost.getColumnNumber()]
}

const isInScript = (site) => site.getFileName() === scriptName

const locate = (site) => interpreter.locate(site.getLineNumber(), site.getColumnNumber())

export function formatFrames(sites) {
  const frames = []
  for (const site of sites) {
    const place = isInScript(site) ? locate(site) : undefined
    if (place !== undefined) frames.push(`    at ${site.getFunctionName() || '<anonymous>'} (${place})`)
  }
  return frames
}

/** The call sites of the running code, which are cheaper to collect than to format. */
export function currentSites() {
  const { prepareStackTrace: prepare, stackTraceLimit } = NativeError
  NativeError.prepareStackTrace = (_, sites) => sites
  NativeError.stackTraceLimit = MAX_FRAMES
  try {
    // There is no stack while QuickJS is building another one.
    const { stack } = new NativeError()
    return Array.isArray(stack) ? stack : []
  } finally {
    NativeError.prepareStackTrace = prepare
    NativeError.stackTraceLimit = stackTraceLimit
  }
}
