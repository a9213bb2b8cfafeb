// Libraries that create, parse and validate data.

import Papa from 'papaparse'
import { PDFDocument, StandardFonts } from 'pdf-lib'
import { z } from 'zod'

const Order = z.object({
  id: z.uuid(),
  email: z.email(),
  link: z.url(),
  lines: z.array(z.object({ price: z.coerce.number().positive() })).min(1),
})

const checks = {
  async pdf_lib() {
    const document = await PDFDocument.create({ updateMetadata: false })
    const font = await document.embedFont(StandardFonts.Helvetica)
    for (const n of [1, 2, 3]) document.addPage().drawText(`Invoice ${n}: 9,50 €`, { font, x: 50, y: 700 })
    const bytes = await document.save()
    const digest = Buffer.from(await crypto.subtle.digest('SHA-256', bytes)).toString('hex')
    return { digest, pages: (await PDFDocument.load(bytes)).getPageCount() }
  },

  async zod() {
    const valid = {
      id: crypto.randomUUID(),
      email: 'a@example.com',
      link: 'https://example.com',
      lines: [{ price: '9.5' }],
    }
    const isFree = z.string().refine(async (name) => name !== 'taken')
    return {
      lines: Order.parse(valid).lines,
      issues: Order.safeParse({ id: 1, email: 'a', link: 'b', lines: [] }).error.issues.map(({ path, message }) => [
        path,
        message,
      ]),
      refined: (await isFree.safeParseAsync('taken')).success,
    }
  },

  papaparse() {
    const parsed = Papa.parse('name;total\r\n"Zoë; ""Z""";1.5\r\nBo;2\r\n"open', { header: true, dynamicTyping: true })
    return [parsed.data, parsed.errors, parsed.meta.delimiter, Papa.unparse(parsed.data)]
  },
}

export const handle = ({ check }) => checks[check]()
