// Files below the directories that jobq.toml grants.

import { decode, encode } from './utf8.js'

// The errors of WASI that have a well-known code.
const CODES = {
  access: ['EACCES', 'permission denied'],
  exist: ['EEXIST', 'file already exists'],
  'is-directory': ['EISDIR', 'illegal operation on a directory'],
  'no-entry': ['ENOENT', 'no such file or directory'],
  'not-directory': ['ENOTDIR', 'not a directory'],
  'not-permitted': ['EPERM', 'operation not permitted'],
  'insufficient-space': ['ENOSPC', 'no space left on device'],
  'read-only': ['EROFS', 'read-only file system'],
}

const CHUNK = 1 << 20

/** The functions for files. `getDirectories` returns the granted directories. */
export function fileFunctions(getDirectories) {
  const open = (path, create, flags) => {
    const [directory, rest] = locate(getDirectories(), path)
    return directory.openAt({ symlinkFollow: true }, rest, create, flags)
  }
  return {
    readFile: (path, encoding) =>
      named('open', path, () => {
        if (encoding !== undefined && !/^utf-?8$/i.test(encoding)) throw new TypeError(`the encoding of a file is utf8, not ${encoding}`)
        const bytes = readAll(open(path, {}, { read: true }))
        return encoding === undefined ? bytes : decode(bytes)
      }),
    writeFile: (path, data) =>
      named('open', path, () => {
        const bytes = typeof data === 'string' ? encode(data) : data
        if (!(bytes instanceof Uint8Array)) throw new TypeError('the data of a file is not a string or Uint8Array')
        const file = open(path, { create: true, truncate: true }, { write: true })
        for (let at = 0; at < bytes.length; ) at += file.write(bytes.subarray(at, at + CHUNK), at)
      }),
    readDir: (path) =>
      named('scandir', path, () => {
        const entries = open(path, { directory: true }, { read: true }).readDirectory()
        const names = []
        for (let entry; (entry = entries.readDirectoryEntry()); ) names.push(entry.name)
        return names.sort()
      }),
  }
}

function readAll(file) {
  const chunks = []
  let size = 0
  for (let end = false; !end; ) {
    const [chunk, isEnd] = file.read(CHUNK, size)
    chunks.push(chunk)
    size += chunk.length
    end = isEnd || chunk.length === 0
  }
  if (chunks.length === 1) return chunks[0]
  const whole = new Uint8Array(size)
  let at = 0
  for (const chunk of chunks) {
    whole.set(chunk, at)
    at += chunk.length
  }
  return whole
}

// The granted directory that holds the path, and the path within.
function locate(directories, path) {
  const holds = ([, root]) => path === root || path.startsWith(root.endsWith('/') ? root : `${root}/`)
  const [found] = directories.filter(holds).sort(([, a], [, b]) => b.length - a.length)
  if (found === undefined) throw { payload: 'no-entry' }
  return [found[0], path.slice(found[1].length).replace(/^\/+/, '') || '.']
}

function named(call, path, act) {
  try {
    return act()
  } catch (error) {
    if (typeof error.payload !== 'string') throw error
    const [code, why] = CODES[error.payload] ?? [error.payload, 'the operation failed']
    throw Object.assign(new Error(`${code}: ${why}, ${call} '${path}'`), { code, path })
  }
}
