// Loads the handler into the engine and stores the resulting memory in the component. Attempts start from there.
//
// componentize-qjs can do this too, but it compiles QuickJS to machine code on every run, which takes seconds. Node
// starts the same code in milliseconds. There is no host at build time, which also reveals top-level code whose result
// would differ between attempts: it can't get the time, random numbers or the environment without calling an import.

import { BuildError } from './build-error.js'
import { HostCall, instantiate, SECTION } from './core-instances.js'
import { withMemory } from './memory-image.js'
import { rewriteSections, sections } from './wasm-binary.js'

/** The allocator's smallest block, and how many adjacent ones show that the small holes are gone. */
const MIN_BLOCK_BYTES = 16
const CONTIGUOUS_BLOCKS = 1024

const REASONS = {
  'get-environment': 'reads the environment',
  'get-random-bytes': 'uses random numbers',
  now: 'reads the clock',
  write: 'writes to the log',
}

/**
 * Returns `{ component, deferredBecause }`. If the top level of the script calls the host, the component has it
 * compiled but not yet run, and `deferredBecause` says why.
 */
export function snapshot(engine, script) {
  // The first nested component is QuickJS; the rest only stubs its module loader.
  const quickjs = sections(engine).find(({ id }) => id === SECTION.component).content
  const { image, deferredBecause } = load(instantiate(quickjs), script)
  const component = rewriteSections(engine, ({ content }) => {
    if (content.byteOffset !== quickjs.byteOffset) return content
    return rewriteSections(content, (inner) =>
      inner.id === SECTION.coreModule ? withMemory(inner.content, image) : inner.content,
    )
  })
  return { component, deferredBecause }
}

function load(exports, script) {
  const { memory, realloc } = exports.get('compile')
  warmUp(exports)
  invoke(exports.get('compile'), script)
  const compiled = Buffer.from(memory.buffer.slice(0))
  try {
    invoke(exports.get('preload'))
    fillSmallHoles(realloc)
    return { image: Buffer.from(memory.buffer) }
  } catch (error) {
    if (!(error instanceof HostCall)) throw error
    return { image: compiled, deferredBecause: REASONS[error.message] ?? 'performs I/O' }
  }
}

/**
 * Runs one attempt, so that the names that the bindings look up and cache on their first call are in the snapshot. The
 * handler isn't loaded yet, and the runtime rejects the payload without needing it.
 */
function warmUp(exports) {
  const [, handle] = [...exports].find(([name]) => name.endsWith('#handle'))
  const job = { id: 'warm-up', jobType: 'warm-up', payload: 'null', attempt: 1, maxAttempts: 1 }
  handle.postReturn(call(handle, Object.values(job)))
}

/**
 * Allocates until the allocator hands out contiguous memory. An attempt's first objects then share a few pages instead
 * of being scattered over the heap, and the host has fewer pages to reset afterwards.
 */
function fillSmallHoles(realloc) {
  for (let previous = 0, run = 0; run < CONTIGUOUS_BLOCKS;) {
    const address = realloc(0, 0, 1, 1)
    run = address > previous && address - previous <= MIN_BLOCK_BYTES ? run + 1 : 0
    previous = address
  }
}

/** Calls a function that returns `result<_, string>`, and fails the build on an error. */
function invoke(lifted, ...args) {
  const result = call(lifted, args)
  const bytes = Buffer.from(lifted.memory.buffer)
  if (bytes[result] !== 0) {
    const start = bytes.readUInt32LE(result + 4)
    throw new BuildError(
      `the handler failed to load: ${bytes.toString('utf8', start, start + bytes.readUInt32LE(result + 8))}`,
    )
  }
  lifted.postReturn(result)
}

/** Calls a function with strings and numbers, following the canonical ABI. Returns the address of its result. */
function call(lifted, args) {
  const parameters = args.flatMap((value) => {
    if (typeof value !== 'string') return value
    const length = Buffer.byteLength(value)
    const address = lifted.realloc(0, 0, 1, length)
    Buffer.from(lifted.memory.buffer).write(value, address)
    return [address, length]
  })
  return lifted.call(...parameters)
}
