// Draws a ticket's QR code as SVG and as PNG.

import { createHash } from 'node:crypto'
import { inflateSync } from 'node:zlib'
import QRCode from 'qrcode'

const LINK = 'https://example.com/tickets/42?name=Zoë'

/** Returns a PNG's rows of pixels, because two compressors may encode them differently. */
function pixels(png) {
  const chunks = []
  for (let at = 8; at < png.length; at += png.readUInt32BE(at) + 12) {
    const data = png.subarray(at + 8, at + 8 + png.readUInt32BE(at))
    if (png.toString('latin1', at + 4, at + 8) === 'IDAT') chunks.push(data)
  }
  return inflateSync(Buffer.concat(chunks))
}

export async function handle() {
  const png = await QRCode.toBuffer(LINK, { errorCorrectionLevel: 'H' })
  return [await QRCode.toString(LINK, { type: 'svg' }), createHash('sha256').update(pixels(png)).digest('hex')]
}
