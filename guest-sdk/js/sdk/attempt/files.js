// Files below the directories that jobq.toml grants.

import { concatBytes } from '../web/bytes.js'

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
  // Each call of `getDirectories` opens new handles.
  let directories
  const open = (path, create, flags) => {
    const [directory, rest] = locate((directories ??= getDirectories()), path)
    return directory.openAt({ symlinkFollow: true }, rest.toWellFormed(), create, flags)
  }

  function readFile(path, encoding) {
    if (encoding !== undefined && !/^utf-?8$/i.test(encoding)) {
      throw new TypeError(`the encoding must be utf8, not ${encoding}`)
    }
    const bytes = named('open', path, () => withHandle(open(path, {}, { read: true }), readAll))
    return encoding === undefined ? bytes : new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes)
  }

  function writeFile(path, data) {
    const bytes = typeof data === 'string' ? new TextEncoder().encode(data) : data
    if (!(bytes instanceof Uint8Array)) throw new TypeError('the data must be a string or a Uint8Array')
    named('open', path, () =>
      withHandle(open(path, { create: true, truncate: true }, { write: true }), (file) => {
        for (let at = 0; at < bytes.length;) at += Number(file.write(bytes.subarray(at, at + CHUNK), BigInt(at)))
      }),
    )
  }

  const readDir = (path) =>
    named('scandir', path, () =>
      withHandle(open(path, { directory: true }, { read: true }), (directory) =>
        withHandle(directory.readDirectory(), readNames),
      ),
    )

  return { readFile, writeFile, readDir }
}

function withHandle(handle, use) {
  try {
    return use(handle)
  } finally {
    handle[Symbol.dispose]()
  }
}

function readNames(entries) {
  const names = []
  for (let entry; (entry = entries.readDirectoryEntry());) names.push(entry.name)
  return names.sort()
}

function readAll(file) {
  const chunks = []
  for (let size = 0, isEnd = false; !isEnd;) {
    const [chunk, isLast] = file.read(BigInt(CHUNK), BigInt(size))
    chunks.push(chunk)
    size += chunk.length
    isEnd = isLast || chunk.length === 0
  }
  return concatBytes(chunks)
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
