// Lays out an invoice of several pages.

import { createHash } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import { inflateSync } from 'node:zlib'
import PDFDocument from 'pdfkit'

export async function handle() {
  const document = new PDFDocument()
  document.font('Helvetica-Bold').fontSize(20).text('Invoice for Zoë')
  document.font('Helvetica').fontSize(11)
  for (let n = 1; n <= 120; n++) document.text(`Line ${n}: tea and cake, 9,50 €`)
  document.rect(50, 50, 100, 20).stroke()
  document.end()

  // Two compressors may encode the same page differently.
  const streams = (await buffer(document)).toString('latin1').matchAll(/\nstream\n(.*?)\nendstream/gs)
  const pages = Array.from(streams, ([, content]) => inflateSync(Buffer.from(content, 'latin1')))
  return pages.map((page) => createHash('sha256').update(page).digest('hex'))
}
