// Parses, validates and writes a product feed.

import { XMLBuilder, XMLParser, XMLValidator } from 'fast-xml-parser'

const item = (n) => `<item id="${n}"><g:price>${n}.50</g:price><title>Tea &amp; <![CDATA[<Zoë>]]></title></item>`

export function handle() {
  const feed = `<?xml version="1.0"?><feed>${Array.from({ length: 500 }, (_, n) => item(n)).join('\n')}</feed>`
  const items = new XMLParser({ ignoreAttributes: false, removeNSPrefix: true }).parse(feed).feed.item
  const written = new XMLBuilder({ ignoreAttributes: false, format: true }).build({ item: items.slice(-2) })
  return [items.length, items[7], written, XMLValidator.validate('<a><b></a>')]
}
