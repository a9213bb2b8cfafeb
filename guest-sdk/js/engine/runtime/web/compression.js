// `CompressionStream` and `DecompressionStream`.

import { Duplex } from 'node:stream'
import * as zlib from 'node:zlib'

function createStreams(format, creators) {
  if (!Object.hasOwn(creators, format)) throw new TypeError(`the format must be one of ${Object.keys(creators)}`)
  return Duplex.toWeb(creators[format]())
}

export class CompressionStream {
  constructor(format) {
    const creators = { gzip: zlib.createGzip, deflate: zlib.createDeflate, 'deflate-raw': zlib.createDeflateRaw }
    Object.assign(this, createStreams(format, creators))
  }
}

export class DecompressionStream {
  constructor(format) {
    const creators = { gzip: zlib.createGunzip, deflate: zlib.createInflate, 'deflate-raw': zlib.createInflateRaw }
    Object.assign(this, createStreams(format, creators))
  }
}
