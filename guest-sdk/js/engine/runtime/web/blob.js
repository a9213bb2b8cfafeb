// `Blob`, `File` and `FormData`.

import { Blob } from 'formdata-node'

export { Blob, File, FormData } from 'formdata-node'

const CHUNK = 1 << 20

// Libraries recognise a blob by the name of its constructor, which the package's bundler has changed.
Object.defineProperty(Blob, 'name', { value: 'Blob' })

// The package doesn't convert the type to lower case.
const givenType = Object.getOwnPropertyDescriptor(Blob.prototype, 'type').get
Object.defineProperty(Blob.prototype, 'type', {
  get() {
    return givenType.call(this).toLowerCase()
  },
})

// The standard added this method after the package's last release.
Blob.prototype.bytes = async function bytes() {
  return new Uint8Array(await this.arrayBuffer())
}

// The package's own stream throws an uncaught error if it is cancelled just before its end.
Blob.prototype.stream = function stream() {
  return ReadableStream.from(chunks(this))
}

async function* chunks(blob) {
  for (let start = 0; start < blob.size; start += CHUNK) yield blob.slice(start, start + CHUNK).bytes()
}
