// Turns the error codes of wasi:sockets into Node's errors.

/** Node's code for each of WASI's. */
const CODES = {
  'access-denied': 'EACCES',
  'connection-aborted': 'ECONNABORTED',
  'connection-refused': 'ECONNREFUSED',
  'connection-reset': 'ECONNRESET',
  'invalid-argument': 'EINVAL',
  'invalid-state': 'ENOTCONN',
  'name-unresolvable': 'ENOTFOUND',
  'new-socket-limit': 'EMFILE',
  'permanent-resolver-failure': 'ENOTFOUND',
  'remote-unreachable': 'EHOSTUNREACH',
  'temporary-resolver-failure': 'EAI_AGAIN',
  timeout: 'ETIMEDOUT',
  // The errors of a stream.
  closed: 'EPIPE',
  failed: 'ECONNRESET',
}

const DENIED = "add its host and port to `tcp` in the job type's settings; the attempt's log has the details"

/** Converts the error of a native function. `target` is the name or address that `syscall` was about. */
export function socketError(error, syscall, target) {
  const { tag, val } = error.payload ?? {}
  if (tag === undefined) return error
  const code = CODES[tag] ?? 'EIO'
  const reason = tag === 'access-denied' ? `denied: ${DENIED}` : (val?.split('\n', 1)[0] ?? (code === 'EIO' ? tag : undefined))
  const message = `${syscall} ${code} ${target}${reason === undefined ? '' : `: ${reason}`}`
  return Object.assign(new Error(message), { code, syscall })
}
