// `fetch`: its semantics, its limits and its failures.

import { ensureOk } from 'jobq-sdk'

const HUNDRED_MB = 100_000_000

const json = async (...args) => (await fetch(...args)).json()
const failure = (promise) =>
  promise.then(
    () => 'no error',
    ({ name, message }) => `${name}: ${message}`,
  )
const times = (count, work) => Promise.all(Array.from({ length: count }, (_, i) => work(i)))

const checks = {
  async bodies({ httpbin }) {
    const form = new FormData()
    form.append('field', 'vålue')
    form.append('upload', new File(['file content'], 'a.txt', { type: 'text/plain' }))
    const bodies = [
      undefined,
      'téxt',
      Uint8Array.of(0, 255),
      new URLSearchParams({ a: 'b c' }),
      new Blob(['b'], { type: 'a/b' }),
      form,
    ]
    return times(bodies.length, async (i) => {
      const { data, form, files, headers } = await json(`${httpbin}/post`, { method: 'post', body: bodies[i] })
      return { data, form, files, type: headers['Content-Type']?.replace(/boundary=.*/, '') }
    })
  },

  async responses({ httpbin }) {
    const response = await fetch(`${httpbin}/response-headers?X-A=1&X-A=2&Set-Cookie=a&Set-Cookie=b#fragment`)
    const copy = response.clone()
    const { status, statusText, ok, url, redirected, headers } = response
    return {
      head: [status, statusText, ok, url, redirected, headers.get('x-a'), headers.getSetCookie()],
      body: [response.bodyUsed, await response.text(), response.bodyUsed, (await copy.blob()).type],
      again: await response.text().catch(({ name }) => name),
      empty: [
        (await fetch(`${httpbin}/status/204`)).body,
        await (await fetch(`${httpbin}/get`, { method: 'HEAD' })).text(),
      ],
      query: (await json(`${httpbin}/get?a=[1]|{é}^`, { headers: { Connection: 'keep-alive' } })).args,
    }
  },

  async messages() {
    const request = new Request('https://a.example/x', {
      method: 'PUT',
      body: 'a',
      headers: [
        ['B', ' 1 '],
        ['a', '2'],
      ],
    })
    const moved = new Request(request.clone(), { redirect: 'manual' })
    const invalid = [
      () => new Request('/x'),
      () => new Request(request, { method: 'GET' }),
      () => new Headers({ a: 'b\nc' }),
    ]
    const streamed = new Response('abc')
    const reader = streamed.body.getReader()
    await reader.read()
    reader.releaseLock()
    return [
      [[...moved.headers], moved.method, await moved.text(), request.bodyUsed, streamed.bodyUsed],
      await Response.json({ a: 1 }).json(),
      await times(invalid.length, async (i) => (await failure((async () => invalid[i]())())).split(':')[0]),
    ]
  },

  async redirects({ httpbin, httpbin_plain }) {
    async function follow(status, origin) {
      const init = {
        method: 'POST',
        body: 'data',
        headers: { Authorization: 'secret', Cookie: 'a=b', 'X-Other': 'kept' },
      }
      const response = await fetch(`${httpbin}/redirect-to?status_code=${status}&url=${origin}/anything`, init)
      const { method, data, headers } = await response.json()
      const names = ['Authorization', 'Cookie', 'X-Other', 'Content-Type']
      return [response.url, response.redirected, method, data, names.map((name) => headers[name])]
    }
    return {
      followed: await times(5, (i) => follow([301, 302, 303, 307, 308][i], httpbin)),
      crossOrigin: await follow(307, httpbin_plain),
      manual: (await fetch(`${httpbin}/redirect/1`, { redirect: 'manual' })).status,
      refused: await failure(fetch(`${httpbin}/redirect/1`, { redirect: 'error' })),
      limit: await times(2, (i) => failure(fetch(`${httpbin}/redirect/${20 + i}`))),
    }
  },

  content_encodings: async ({ httpbin }) => [
    (await json(`${httpbin}/gzip`)).gzipped,
    (await json(`${httpbin}/deflate`)).deflated,
  ],

  brotli: async ({ httpbin }) => (await json(`${httpbin}/brotli`)).brotli,

  async aborts({ probe }) {
    const controller = new AbortController()
    const response = await fetch(`${probe}/hang?body`, { signal: controller.signal })
    const reading = response.text().catch(({ name }) => name)
    controller.abort()
    return [
      await reading,
      await failure(fetch(`${probe}/hang`, { signal: AbortSignal.timeout(20) })),
      await failure(fetch(`${probe}/hang`, { signal: AbortSignal.abort(new Error('why')) })),
    ]
  },

  async network_errors({ probe, refused, untrusted }) {
    const read = (url) => failure(fetch(url).then((response) => response.text()))
    const failing = new ReadableStream({ pull: (controller) => controller.error(new Error('no more')) })
    return [
      await times(3, (i) => read([`${probe}/truncated`, `${probe}/truncated?chunked`, untrusted][i])),
      await fetch(refused).catch(({ cause }) => cause.code),
      await failure(fetch(`${probe}/upload`, { method: 'POST', body: failing, duplex: 'half' })),
    ]
  },

  async wrong_content_length({ probe }) {
    const upload = (length) => {
      const body = new Blob(['abc']).stream()
      return fetch(`${probe}/upload`, { method: 'POST', body, duplex: 'half', headers: { 'Content-Length': length } })
    }
    return [await failure(upload(1)), await failure(upload(10))]
  },

  large_form({ probe }) {
    const body = new FormData()
    body.append('file', new Blob([new Uint8Array(20_000_000)]))
    return json(`${probe}/upload`, { method: 'POST', body }).then(({ bytes }) => Math.floor(bytes / 1000))
  },

  unusual_url: async ({ httpbin }) => (await json(`${httpbin}/anything/a"<>|\`?q=\`"{|}\\`)).args,

  concurrency: ({ probe_plain }, run) => times(60, () => json(`${probe_plain}/barrier/${run}/60`)),
  thousand_at_once: async ({ probe_plain }) => (await times(1000, (i) => fetch(`${probe_plain}/download/${i}`))).length,
  large_unread_responses: async ({ probe_plain }) =>
    (await times(80, () => fetch(`${probe_plain}/download/500000`))).length,
  unread_endless_response: async ({ probe }) => (await fetch(`${probe}/hang?body`)).status,

  async thousand_in_sequence({ probe_plain }, run) {
    for (let i = 1; i < 1000; i++) await fetch(`${probe_plain}/count/${run}`, { method: 'POST', body: 'x' })
    return json(`${probe_plain}/count/${run}`)
  },

  async many_aborts({ probe_plain }) {
    await times(200, () => failure(fetch(`${probe_plain}/hang`, { signal: AbortSignal.timeout(20) })))
    return (await fetch(`${probe_plain}/download/1`)).status
  },

  async large_download({ probe }) {
    let bytes = 0
    for await (const chunk of (await fetch(`${probe}/download/${HUNDRED_MB}?chunked`)).body) bytes += chunk.length
    return bytes
  },

  large_buffer: async ({ probe }) => (await (await fetch(`${probe}/download/${HUNDRED_MB}`)).arrayBuffer()).byteLength,
  large_upload: ({ probe }) => json(`${probe}/upload`, { method: 'PUT', body: new Uint8Array(HUNDRED_MB) }),

  async large_pipe({ probe }) {
    const { body } = await fetch(`${probe}/download/${HUNDRED_MB}`)
    return json(`${probe}/upload`, { method: 'PUT', body, duplex: 'half' })
  },

  denied: ({ denied }) => fetch(denied),
  too_large: async ({ probe }) => (await fetch(`${probe}/download/20000000?chunked`)).arrayBuffer(),
  bad_status: ({ httpbin }) => ensureOk(fetch(`${httpbin}/status/503`)),
}

export const handle = ({ check, servers, run }) => checks[check](servers, run)
