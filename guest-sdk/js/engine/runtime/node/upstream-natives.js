// The native functions that the modules of wasm-rquickjs import, connected to this runtime.

import { upstream } from '#native'
import { now, timeOrigin } from '../core/clock.js'
import { requireHost } from '../core/effects.js'
import { throwIfFailed } from '../core/microtasks.js'
import { trackingCompressors, trackingWrittenFiles } from './compressors.js'
import { resolveName } from './network/resolve.js'
import { writeLog, writeOutput } from './output.js'
import { creatingPrivateFiles } from './private-files.js'

const USES_RANDOM_NUMBERS = /random|generate|create_from_size|_encrypt|_decrypt/

const log = (level) => (text) => writeLog(level, text)

/** Calls `check` before each function of `functions` whose name matches. */
function guard(functions, names, check) {
  const guarded = { ...functions }
  for (const name of Object.keys(functions).filter((name) => names.test(name))) {
    guarded[name] = (...args) => {
      check()
      return functions[name](...args)
    }
  }
  return guarded
}

/** The sandbox can't change a file's mode or owner, which wasm-rquickjs would only pretend to do. */
const noPermissions = (syscall) => ({
  code: 'ENOSYS',
  errno: -38,
  syscall,
  message: `ENOSYS: setting a file's permissions or owner is not available in the sandbox, ${syscall}`,
})

/** The bundler's `__dirname`. The files that were beside a module's source don't come with the bundle. */
const NOT_BUNDLED = /^\/not-bundled(\/|$)/

/** Makes a function's error say why a file is missing, if that is because it wasn't bundled. */
function explainingUnbundledFiles(call) {
  return (...args) => {
    const result = call(...args)
    const error = result?.error ?? result
    if (error?.code === 'ENOENT' && NOT_BUNDLED.test(error.path)) {
      const reason = "a file beside a module's source isn't bundled and is not available in the sandbox"
      error.message = `ENOENT: ${reason}, ${error.syscall}`
    }
    return result
  }
}

function fileFunctions() {
  const explaining = Object.entries(upstream.fs_native).map(([name, call]) => [name, explainingUnbundledFiles(call)])
  const files = guard(Object.fromEntries(explaining), /./, () => {
    requireHost('uses files')
    throwIfFailed()
  })
  const isOutput = (fd) => fd === 1 || fd === 2
  function writeToOutput(fd, bytes) {
    writeOutput(fd, bytes)
    return { bytesWritten: bytes.length }
  }
  return {
    ...files,
    // Loggers such as pino write to the file descriptors of stdout and stderr.
    fs_write_buffer: (fd, bytes, offset, length, position) =>
      isOutput(fd)
        ? writeToOutput(fd, bytes.subarray(offset, offset + length))
        : files.fs_write_buffer(fd, bytes, offset, length, position),
    fs_write_string: (fd, text, position) =>
      isOutput(fd) ? writeToOutput(fd, new TextEncoder().encode(text)) : files.fs_write_string(fd, text, position),
    fs_fsync: (fd) => (isOutput(fd) ? undefined : files.fs_fsync(fd)),
    fs_chmod: () => noPermissions('chmod'),
    fs_chown: () => noPermissions('chown'),
    fs_fchmod: () => noPermissions('fchmod'),
    fs_fchown: () => noPermissions('fchown'),
    fs_lchown: () => noPermissions('lchown'),
    ...creatingPrivateFiles(files),
  }
}

export const natives = {
  ...upstream,
  console_native: {
    debug: log('debug'),
    error: log('error'),
    info: log('info'),
    is_logging_enabled: () => true,
    println: log('info'),
    timestamp: () => now(),
    trace: log('debug'),
    warn: log('warn'),
  },
  dns_native: {
    // `node:dns` expects the error's code as JSON.
    resolve: (name) =>
      resolveName(name).catch(({ code, message }) => {
        throw new Error(JSON.stringify({ code, message }))
      }),
  },
  fs_native: trackingWrittenFiles(fileFunctions()),
  os_native: {
    arch: () => 'wasm32',
    available_parallelism: () => 1,
    endianness: () => 'LE',
    homedir: () => '/',
    hostname: () => 'localhost',
    machine: () => 'wasm32',
    platform: () => 'linux',
    release: () => '0.0.0',
    type_: () => 'Linux',
    uptime: () => now() / 1000,
    version: () => 'jobq',
  },
  perf_hooks_native: { monotonic_now: () => now(), time_origin: timeOrigin },
  web_crypto_native: guard(upstream.web_crypto_native, USES_RANDOM_NUMBERS, () => requireHost('uses random numbers')),
  zlib_native: trackingCompressors(upstream.zlib_native),
}
