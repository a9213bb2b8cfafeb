// Instantiates the core modules of a component in Node, linked to each other but not to a host.
//
// The encoding is specified in design/mvp/Binary.md of the WebAssembly component model. Only what componentize-qjs
// emits is supported.

import { setFlagsFromString } from 'node:v8'
import { Reader, sections } from './wasm-binary.js'

export const SECTION = { coreModule: 1, coreInstance: 2, component: 4, alias: 6, canon: 8 }

const CANON = { lift: 0, lower: 1, resourceDrop: 3 }
const OPTION = { memory: 3, realloc: 4, postReturn: 5 }

// The engine uses extended constant expressions, which are only enabled by default since Node 22.
if (Number.parseInt(process.versions.node, 10) < 22) setFlagsFromString('--experimental-wasm-extended-const')

/** Thrown through the guest when it calls an import. `message` is the name of the function. */
export class HostCall extends Error {}

/**
 * Instantiates a component. Returns its lifted functions by the name of their core export, each as
 * `{ call, memory, realloc, postReturn }`.
 */
export function instantiate(component) {
  const linker = new Linker()
  for (const { id, content } of sections(component)) {
    const reader = new Reader(content)
    if (id === SECTION.coreModule) linker.modules.push(new WebAssembly.Module(content))
    else if (id === SECTION.coreInstance) reader.list(() => linker.readInstance(reader))
    else if (id === SECTION.alias) reader.list(() => linker.readAlias(reader))
    else if (id === SECTION.canon) reader.list(() => linker.readCanon(reader))
  }
  return linker.lifted
}

/** The index spaces of a component. */
class Linker {
  modules = []
  instances = []
  /** Core functions, tables, memories, globals and tags, by the code of their sort. */
  items = [[], [], [], [], []]
  coreNames = new Map()
  /** The names of the component-level functions. */
  functions = []
  lifted = new Map()

  readInstance(reader) {
    const isInline = reader.byte() === 1
    const module = isInline ? undefined : this.modules[reader.number()]
    const members = Object.fromEntries(
      reader.list(() => {
        const [name, sort, index] = [reader.name(), reader.byte(), reader.number()]
        return [name, isInline ? this.items[sort][index] : this.instances[index]]
      }),
    )
    this.instances.push(isInline ? members : new WebAssembly.Instance(module, members).exports)
  }

  readAlias(reader) {
    const sort = reader.byte()
    const coreSort = sort === 0 ? reader.byte() : undefined
    const [target, instance] = [reader.byte(), reader.number()]
    const isOuter = target === 2
    const name = isOuter ? reader.number() : reader.name()
    if (sort === 1) this.functions.push(name)
    if (coreSort === undefined) return
    this.items[coreSort].push(this.instances[instance][name])
    this.coreNames.set(this.instances[instance][name], name)
  }

  readCanon(reader) {
    const [coreFunctions, , memories] = this.items
    const kind = reader.byte()
    if (kind === CANON.resourceDrop) {
      reader.number()
      return coreFunctions.push(hostFunction('drop'))
    }
    if (kind !== CANON.lift && kind !== CANON.lower) throw new Error(`unsupported canonical definition ${kind}`)
    const [, index] = [reader.byte(), reader.number()]
    const options = readOptions(reader)
    if (kind === CANON.lower) return coreFunctions.push(hostFunction(this.functions[index]))

    reader.number()
    const name = this.coreNames.get(coreFunctions[index])
    this.functions.push(name)
    this.lifted.set(name, {
      call: coreFunctions[index],
      memory: memories[options.get(OPTION.memory)],
      realloc: coreFunctions[options.get(OPTION.realloc)],
      postReturn: coreFunctions[options.get(OPTION.postReturn)],
    })
  }
}

function readOptions(reader) {
  return new Map(
    reader.list(() => {
      const option = reader.byte()
      return [option, Object.values(OPTION).includes(option) ? reader.number() : undefined]
    }),
  )
}

const hostFunction = (name) => () => {
  throw new HostCall(name)
}
