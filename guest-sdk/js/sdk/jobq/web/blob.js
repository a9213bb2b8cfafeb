// `Blob`, `File` and `FormData`.

import { Blob } from 'formdata-node'

export { Blob, File, FormData } from 'formdata-node'

// The standard added this method after the package's last release.
Blob.prototype.bytes = async function bytes() {
  return new Uint8Array(await this.arrayBuffer())
}
