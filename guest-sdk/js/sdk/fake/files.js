// The files of a fake host.

import { isUtf8 } from 'node:buffer'
import { concatBytes } from '../web/bytes.js'

const failed = (code) => Object.assign(new Error(code), { payload: code })
const handle = (methods) => ({ ...methods, [Symbol.dispose]() {} })

/** The root directory. `files` has the contents by absolute path: a string for valid UTF-8, otherwise bytes. */
export function fakeDirectory(files) {
  return {
    openAt(_, relative, { create, directory }) {
      const path = relative === '.' ? '/' : `/${relative}`
      if (directory) return openDirectory(files, path.endsWith('/') ? path : `${path}/`)
      if (create) files[path] = ''
      if (!Object.hasOwn(files, path)) throw failed('no-entry')
      return openFile(files, path)
    },
  }
}

function openDirectory(files, prefix) {
  const inside = Object.keys(files).filter((path) => path.startsWith(prefix))
  if (inside.length === 0) throw failed('no-entry')
  const entries = [...new Set(inside.map((path) => path.slice(prefix.length).split('/', 1)[0]))].map((name) => ({
    name,
  }))
  return handle({ readDirectory: () => handle({ readDirectoryEntry: () => entries.shift() ?? null }) })
}

function openFile(files, path) {
  const content = () => Buffer.from(files[path])
  return handle({
    read(length, offset) {
      const end = Number(offset + length)
      return [content().subarray(Number(offset), end), end >= content().length]
    },
    write(chunk) {
      const bytes = concatBytes([content(), chunk])
      files[path] = isUtf8(bytes) ? Buffer.from(bytes).toString() : bytes
      return BigInt(chunk.length)
    },
  })
}
