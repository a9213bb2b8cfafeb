// `node:http` and `node:https`, for clients.

import EventEmitter from 'node:events'
import { urlToHttpOptions } from 'node:url'
import METHODS from '#methods'
import STATUS_CODES from '#status-codes'
import { ClientRequest, IncomingMessage } from './client-request.js'
import { validateHeaderName, validateHeaderValue } from './http-headers.js'

/** Returns the module for `http:` or `https:`. */
function createModule(protocol, defaultPort) {
  /** The host pools connections, so an agent only holds options. It is no class, because old code calls it. */
  function Agent(options = {}) {
    if (!(this instanceof Agent)) return new Agent(options)
    EventEmitter.call(this)
    const { keepAlive = false, maxSockets = Infinity } = options
    Object.assign(this, { options, protocol, defaultPort, keepAlive, maxSockets })
    Object.assign(this, { sockets: {}, freeSockets: {}, requests: {} })
  }
  Object.setPrototypeOf(Agent.prototype, EventEmitter.prototype)
  Agent.prototype.destroy = () => {}
  Agent.defaultMaxSockets = Infinity

  function request(...args) {
    const [first] = args
    const isUrl = typeof first === 'string' || first instanceof URL
    const options = isUrl ? { ...urlToHttpOptions(new URL(first)) } : {}
    Object.assign(options, args.slice(isUrl ? 1 : 0).find((argument) => typeof argument === 'object'))
    const onResponse = args.find((argument) => typeof argument === 'function')
    return new ClientRequest(origin(protocol, options), options, onResponse)
  }

  const get = (...args) => request(...args).end()
  return { Agent, get, globalAgent: new Agent({ keepAlive: true }), request }
}

function origin(protocol, options) {
  if (options.protocol && options.protocol !== protocol) {
    const error = new TypeError(`Protocol "${options.protocol}" not supported. Expected "${protocol}"`)
    throw Object.assign(error, { code: 'ERR_INVALID_PROTOCOL' })
  }
  const name = options.hostname || options.host || 'localhost'
  const host = name.includes(':') && !name.startsWith('[') ? `[${name}]` : name
  const port = options.port || options.defaultPort || ''
  return new URL(`${protocol}//${host}:${port}`)
}

export const https = createModule('https:', 443)

export const http = {
  ...createModule('http:', 80),
  ClientRequest,
  IncomingMessage,
  maxHeaderSize: 64 << 10,
  METHODS,
  STATUS_CODES,
  validateHeaderName,
  validateHeaderValue,
}
