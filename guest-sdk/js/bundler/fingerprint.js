import { createHash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'

/** A hash that changes when one of the files is created, edited or deleted, or when `extra` changes. */
export function fingerprint(paths, extra = '') {
  const hash = createHash('sha256').update(extra)
  for (const path of paths.filter(existsSync)) hash.update(`\0${path}\0`).update(readFileSync(path))
  return hash.digest('hex')
}

/** Whether the file at `path` holds this fingerprint. */
export const isCurrent = (path, expected) => existsSync(path) && readFileSync(path, 'utf8') === expected
