// Sends JSON, follows redirects, decompresses, streams, and reports an error status.

import { text } from 'node:stream/consumers'
import got from 'got'

export async function handle({ servers }) {
  const client = got.extend({ prefixUrl: servers.httpbin, retry: { limit: 0 }, timeout: { request: 300_000 } })
  const posted = await client.post('post', { json: { name: 'Zoë' } }).json()
  const redirected = await client('redirect/2')
  const compressed = await client('gzip').json()
  const streamed = await text(client.stream('robots.txt'))
  const refused = await client('status/404').catch((error) => [error.code, error.response.statusCode])
  return [posted.json, redirected.redirectUrls.length, compressed.gzipped, streamed, refused]
}
