import { statSync } from 'node:fs'

/** Returns text that changes whenever a file is written, replaced, created or deleted. */
export function stamp(path) {
  try {
    const { ino, size, ctimeMs } = statSync(path)
    return `${ino} ${size} ${ctimeMs}`
  } catch (error) {
    return error.code
  }
}
