// Tracks the `zlib` streams whose output is incomplete, and the files that they may be writing to.

import { runningAttempt } from '../core/owner.js'

/** @typedef {Record<string, (...args: any[]) => any>} Natives */

const COMPRESSING_MODES = [1, 3, 5]
const ACCESS_MODE = 3

/** The handles of the open compressors. */
const compressors = new Set()
/** For those that have had input, the attempt that gave it. */
const started = new Map()
/** The descriptors of the files that are open for writing. */
const writtenFiles = new Set()

export const isCompressingIntoFile = () =>
  writtenFiles.size > 0 && started.values().some((attempt) => attempt === runningAttempt())

/**
 * Returns the native functions of `zlib`, which now report to this module.
 * @param {Natives} zlib
 * @returns {Natives}
 */
export function trackingCompressors(zlib) {
  /** @type {(handle: number, compresses: boolean) => number} */
  function opened(handle, compresses) {
    if (compresses) compressors.add(handle)
    return handle
  }
  return {
    ...zlib,
    zlib_stream_new: (mode, ...args) => opened(zlib.zlib_stream_new(mode, ...args), COMPRESSING_MODES.includes(mode)),
    brotli_stream_new: (encodes, ...args) => opened(zlib.brotli_stream_new(encodes, ...args), encodes),
    zlib_stream_push(handle, ...args) {
      if (compressors.has(handle)) started.set(handle, runningAttempt())
      return zlib.zlib_stream_push(handle, ...args)
    },
    zlib_stream_close(handle) {
      compressors.delete(handle)
      started.delete(handle)
      return zlib.zlib_stream_close(handle)
    },
  }
}

/**
 * Returns the native functions of `fs`, which now report to this module.
 * @param {Natives} files
 * @returns {Natives}
 */
export function trackingWrittenFiles(files) {
  return {
    ...files,
    fs_open(path, flags, mode) {
      const opened = files.fs_open(path, flags, mode)
      if (!opened.error && flags & ACCESS_MODE) writtenFiles.add(opened.fd)
      return opened
    },
    fs_close(fd) {
      writtenFiles.delete(fd)
      return files.fs_close(fd)
    },
  }
}
