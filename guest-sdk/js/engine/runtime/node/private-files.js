// WASI has no file modes, so wasm-rquickjs only remembers them. These functions have the host apply the private ones.
// That includes files in /tmp, which keep their mode when they are moved to a granted directory.

import { modes } from '#native'

const O_CREAT = 64
const O_EXCL = 128

/** The mode that `mkdtemp` promises. */
const PRIVATE_DIRECTORY = 0o700

/** @param {number} mode */
const isPrivate = (mode) => (mode & 0o004) === 0

/** @type {(syscall: string, path: string) => object} */
const cannotHide = (syscall, path) => ({
  code: 'EPERM',
  errno: -1,
  syscall,
  path,
  message: `EPERM: the host doesn't let the sandbox make this private, ${syscall} '${path}'`,
})

/**
 * Returns replacements for those of the native `files` functions that create a file or a directory.
 * @param {Record<string, (...args: any[]) => any>} files
 */
export function creatingPrivateFiles(files) {
  /** @param {string} path */
  const parentOf = (path) => path.replace(/[^/]*\/*$/, '') || '/'

  /**
   * Returns the path without symbolic links, which the host doesn't follow. Its last name needn't exist.
   * @param {string} path
   * @returns {string}
   */
  function resolve(path) {
    const name = /[^/]*(?=\/*$)/.exec(path)?.[0]
    return files.fs_realpath(path).result ?? `${files.fs_realpath(parentOf(path)).result ?? parentOf(path)}/${name}`
  }

  /** @type {(path: string, mode: number) => boolean} */
  const hide = (path, mode) => modes.set(resolve(path), mode & 0o777)

  /** @type {(path: string, flags: number, mode: number) => any} */
  function open(path, flags, mode) {
    if (!(flags & O_CREAT) || !isPrivate(mode) || files.fs_exists(path)) return files.fs_open(path, flags, mode)
    if (modes.createFile(resolve(path), mode & 0o777)) return files.fs_open(path, flags & ~O_EXCL, mode)
    const opened = files.fs_open(path, flags, mode)
    if (opened.error || hide(path, mode)) return opened
    files.fs_close(opened.fd)
    return { error: cannotHide('open', path) }
  }

  /** @type {(path: string, recursive: boolean, mode: number) => any} */
  function mkdir(path, recursive, mode) {
    const missing = []
    for (let dir = path; isPrivate(mode) && dir !== '/' && !files.fs_exists(dir); dir = parentOf(dir)) missing.push(dir)
    const error = files.fs_mkdir(path, recursive, mode)
    if (error || missing.every((dir) => hide(dir, mode))) return error
    return cannotHide('mkdir', path)
  }

  /** @param {string} prefix */
  function mkdtemp(prefix) {
    const made = files.fs_mkdtemp(prefix)
    return made.error || hide(made.result, PRIVATE_DIRECTORY) ? made : { error: cannotHide('mkdtemp', prefix) }
  }

  /** @type {(source: string, target: string) => any} */
  function copyFile(source, target) {
    const mode = files.fs_exists(source) ? modes.get(resolve(source)) : undefined
    if (mode === undefined || !isPrivate(mode)) return files.fs_copy_file(source, target)
    const isHidden = modes.createFile(resolve(target), mode) || hide(target, mode)
    // Otherwise, the target is new in /tmp, or can't be written at all, unless it is another user's.
    if (!isHidden && files.fs_stat(target).stat?.isFile) return cannotHide('copyfile', target)
    const error = files.fs_copy_file(source, target)
    if (!error && !isHidden) hide(target, mode)
    return error
  }

  /**
   * Returns the mode for a copy of a directory, which `cp` must be able to fill.
   * @param {string} source
   */
  function modeForCopy(source) {
    const mode = modes.get(resolve(source))
    return mode !== undefined && isPrivate(mode) ? mode | PRIVATE_DIRECTORY : 0o777
  }

  return { fs_copy_file: copyFile, fs_mkdir: mkdir, fs_mkdtemp: mkdtemp, fs_mode_for_copy: modeForCopy, fs_open: open }
}
