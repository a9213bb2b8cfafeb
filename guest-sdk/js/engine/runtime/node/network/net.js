// `node:net`, for clients.

import { sockets } from '#native'
import { connectArguments, Socket } from './socket.js'

export { Socket, Socket as Stream, connect as createConnection }

export const isIP = (text) => sockets.ipVersion(String(text).toWellFormed().replace(/(?<=:.*)%[\w.:-]+$/, ''))
export const isIPv4 = (text) => isIP(text) === 4
export const isIPv6 = (text) => isIP(text) === 6

export function connect(...args) {
  const [options, listener] = connectArguments(args)
  const socket = new Socket(options)
  if (options.timeout) socket.setTimeout(options.timeout)
  return socket.connect(options, listener)
}

export default { connect, createConnection: connect, isIP, isIPv4, isIPv6, Socket, Stream: Socket }
