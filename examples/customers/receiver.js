// Stands in for a customer's own server: it accepts only requests that are signed with $SECRET.

import { createHmac, timingSafeEqual } from 'node:crypto'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'

const server = createServer(async (request, response) => {
  const body = await text(request)
  const expected = createHmac('sha256', process.env.SECRET).update(body).digest()
  const signature = Buffer.from(request.headers['x-signature'] ?? '', 'hex')
  const isSigned = signature.length === expected.length && timingSafeEqual(signature, expected)
  if (isSigned) response.end(`verified ${body}`)
  else response.writeHead(401).end('wrong signature')
})

server.listen(process.env.PORT ?? 8701, '127.0.0.1', () => {
  console.log(`listening on http://127.0.0.1:${server.address().port}`)
})
