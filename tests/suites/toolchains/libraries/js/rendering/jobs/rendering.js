// Libraries that turn data into text, and that depend on their Node builds, on fast patterns or on deep recursion.

import { createHash } from 'node:crypto'
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import lodash from 'lodash'
import { marked } from 'marked'
import pino from 'pino'
import { createElement as h, lazy, Suspense } from 'react'
import { renderToPipeableStream, renderToStaticMarkup, renderToString } from 'react-dom/server'

const LOGIN = { user: { name: 'Zoë', password: 'hunter2' }, cards: [{ number: '4242' }] }
const redact = ['user.password', 'cards[*].number']

function Invoice({ customer, lines }) {
  const rows = lines.map((line) => h('li', { key: line, style: { fontWeight: 600 } }, line))
  return h('main', { className: 'invoice' }, h('h1', null, 'Hello, ', customer), h('ul', null, rows))
}

const invoice = h(Invoice, { customer: '<Zoë>', lines: ['Tea & cake', '9,50 €'] })

const section = (n) => `## Section ${n}

Some *emphasis*, **bold**, \`code\` and a [link](https://example.com/${n} "Zoë").

- one
  - nested & <b>raw</b>

| a | b |
|---|--:|
| ${n} | ~~2~~ |

> a quote

`

const checks = {
  react: () => [renderToString(invoice), renderToStaticMarkup(invoice)],

  react_stream() {
    const Late = lazy(() => new Promise((resolve) => setTimeout(resolve, 1, { default: () => invoice })))
    const output = new PassThrough()
    const page = h('div', null, h(Suspense, { fallback: 'loading' }, h(Late)))
    const { pipe } = renderToPipeableStream(page, { onAllReady: () => pipe(output) })
    return text(output)
  },

  /** The document has 350 kB. If parsing were quadratic, it would exceed the time limit. */
  marked() {
    const html = marked.parse(Array.from({ length: 2000 }, (_, n) => section(n)).join(''))
    return [html.length, html.slice(0, 500), createHash('sha256').update(html).digest('hex')]
  },

  clone_deep() {
    let original = { leaf: true }
    for (let n = 0; n < 1000; n++) original = { n, child: original }
    const copy = lodash.cloneDeep(original)
    return [copy.child !== original.child, JSON.stringify(copy) === JSON.stringify(original)]
  },

  pino() {
    const lines = []
    const log = pino({ redact, base: null, timestamp: false }, { write: (line) => lines.push(line) })
    log.child({ job: 1 }).info(LOGIN, 'signed in as %s', 'Zoë')
    log.debug('below the level')
    return [lines, LOGIN]
  },

  pino_to_the_log() {
    pino({ redact }).info(LOGIN, 'signed in')
    return null
  },
}

export const handle = ({ check }) => checks[check]()
