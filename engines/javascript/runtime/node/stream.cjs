// `node:stream`. The package has the methods that convert web streams, but not their implementation.

const stream = require('readable-stream')

function refuse() {
  throw new Error('only Readable has fromWeb and toWeb in a handler: use web streams throughout')
}

stream.Readable.fromWeb = (readable, options) => stream.Readable.from(readable, { objectMode: false, ...options })
stream.Readable.toWeb = (readable) => ReadableStream.from(readable)
for (const type of [stream.Writable, stream.Duplex]) type.fromWeb = type.toWeb = refuse

module.exports = stream
