import { createDecipheriv, createHash, createHmac, generateKeyPairSync, sign, verify } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import fs from 'node:fs'
import https from 'node:https'
import path from 'node:path'
import { Readable, Transform } from 'node:stream'
import { json } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { promisify } from 'node:util'
import zlib from 'node:zlib'

const hex = (bytes) => Buffer.from(bytes).toString('hex')
const TEXT = 'aé€😀\ud800'

export function global_names() {
  const names = `AbortController AbortSignal Blob Buffer Event EventTarget File FormData Headers ReadableStream Request
    Response TextDecoderStream TransformStream URL URLSearchParams WritableStream crypto fetch global performance
    process queueMicrotask setImmediate structuredClone window document XMLHttpRequest`
  return [names.split(/\s+/).map((name) => typeof globalThis[name]), typeof fetch, process.env.GREETING]
}

export function text() {
  const bytes = new TextEncoder().encode(TEXT)
  const decoder = new TextDecoder()
  return {
    bytes: hex(bytes),
    streamed: Array.from(bytes, (byte) => decoder.decode(Uint8Array.of(byte), { stream: true })),
    invalid: new TextDecoder().decode(Uint8Array.of(0xef, 0xbb, 0xbf, 0xc0, 0x80, 0xe2, 0x82, 0x41, 0xed, 0xa0, 0x80)),
    others: ['utf-16le', 'iso-8859-2'].map((label) => new TextDecoder(label).decode(Uint8Array.of(0xb1, 0x20))),
    url: new URL('../ü?q=a b#c', 'https://Bücher.example:443/x/y').href,
  }
}

export function large_text() {
  const original = '{"name":"Zoë","note":"plain text, mostly"}\n'.repeat(250_000)
  const bytes = new TextEncoder().encode(original)
  return [bytes.length, new TextDecoder().decode(bytes) === original]
}

export function buffers() {
  const buffer = Buffer.from(`${TEXT}>>>???`)
  const encodings = ['utf8', 'base64', 'base64url', 'hex', 'latin1', 'utf16le']
  return {
    written: encodings.map((encoding) => buffer.toString(encoding, 0, 10)),
    read: encodings.map((encoding) => hex(Buffer.from(buffer.toString(encoding), encoding))),
    lenient: ['YQ', 'Y Q=\n=YQ', 'YWJjZ', '-_+/'].map((base64) => hex(Buffer.from(base64, 'base64'))),
    json: Buffer.concat([Buffer.from('a'), Buffer.alloc(1, 7)]).toJSON(),
  }
}

export async function hashes() {
  const data = new TextEncoder().encode(TEXT)
  const key = await crypto.subtle.importKey('raw', data, { name: 'HMAC', hash: 'SHA-256' }, false, ['sign', 'verify'])
  const signature = await crypto.subtle.sign('HMAC', key, data)
  const names = ['SHA-1', 'SHA-256', 'sha-384', { name: 'SHA-512' }]
  return {
    digests: await Promise.all(names.map(async (name) => hex(await crypto.subtle.digest(name, data)))),
    hmac: [hex(signature), key.algorithm, createHmac('sha1', 'key').update(TEXT).digest('base64')],
    verified: await Promise.all(
      [data, data.subarray(1)].map((part) => crypto.subtle.verify('HMAC', key, signature, part)),
    ),
    md5: createHash('md5').update('a').update(data).digest('hex'),
  }
}

export async function aes() {
  const secret = Buffer.alloc(32, 1)
  const iv = Buffer.alloc(12, 2)
  const key = await crypto.subtle.importKey('raw', secret, 'AES-GCM', false, ['encrypt'])
  const sealed = Buffer.from(await crypto.subtle.encrypt({ name: 'AES-GCM', iv }, key, Buffer.from(TEXT)))
  const decipher = createDecipheriv('aes-256-gcm', secret, iv).setAuthTag(sealed.subarray(-16))
  return [hex(sealed), Buffer.concat([decipher.update(sealed.subarray(0, -16)), decipher.final()]).toString()]
}

export function ed25519() {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519')
  const signature = sign(null, Buffer.from('a'), privateKey)
  return ['a', 'b'].map((message) => verify(null, Buffer.from(message), publicKey, signature))
}

export async function compression() {
  const original = 'Zoë,9.50\n'.repeat(50_000)
  const chunks = await Readable.from([original]).pipe(zlib.createGzip()).pipe(zlib.createGunzip()).toArray()
  const restored = [
    Buffer.concat(chunks),
    zlib.inflateSync(zlib.deflateSync(original)),
    zlib.brotliDecompressSync(zlib.brotliCompressSync(original)),
  ]
  const truncated = await promisify(zlib.gunzip)(zlib.gzipSync(original).subarray(0, 100)).catch(({ code }) => code)
  return [restored.map((bytes) => bytes.toString() === original), truncated]
}

export async function files({ dir }) {
  fs.mkdirSync(`${dir}/a/b`, { recursive: true })
  await pipeline(Readable.from(['one\n', 'twö\n']), fs.createWriteStream(`${dir}/a/draft`))
  fs.appendFileSync(`${dir}/a/draft`, 'three')
  await fs.promises.rename(`${dir}/a/draft`, `${dir}/a/final`)
  return [
    await fs.promises.readFile(`${dir}/a/final`, 'utf8'),
    fs.statSync(`${dir}/a/final`).size,
    fs.readdirSync(`${dir}/a`).sort(),
    await fs.promises.readFile(`${dir}/a/draft`).catch(({ code }) => code),
  ]
}

export async function http_client({ servers }) {
  const request = https.request(`${servers.httpbin}/post?q=1`, { method: 'POST', headers: { 'X-Name': 'a' } })
  const [response] = await once(request.end('héllo'), 'response')
  const { args, data, headers } = await json(response)
  return [response.statusCode, response.headers['content-type'], args, data, headers['X-Name']]
}

export function recursion() {
  const depth = (n) => (n === 0 ? 0 : depth(n - 1) + 1)
  try {
    return depth(Infinity)
  } catch ({ name }) {
    return [name, depth(3000)]
  }
}

export function error_stack() {
  const [message, frame] = new RangeError('too wide').stack.split('\n')
  return [message, /^ {4}at .*error_stack .*globals\.js:\d+/.test(frame)]
}

export async function web_streams() {
  const reader = new Blob(['cancelled before its end']).stream().getReader()
  await reader.read()
  await Promise.all([reader.read(), reader.cancel()])
  const pieces = []
  await new Blob([TEXT, Uint8Array.of(33)])
    .stream()
    .pipeThrough(new TextDecoderStream())
    .pipeThrough(new TransformStream({ transform: (piece, output) => output.enqueue(piece.toUpperCase()) }))
    .pipeTo(new WritableStream({ write: (piece) => void pieces.push(piece) }))
  return pieces.join('')
}

export async function node_modules() {
  const lines = []
  const double = new Transform({ transform: (chunk, _, done) => done(null, `${chunk}${chunk}`) })
  await pipeline(Readable.from(['a', 'b']), double, async (chunks) => {
    for await (const chunk of chunks) lines.push(...String(chunk))
  })
  const emitter = new EventEmitter()
  setImmediate(() => emitter.emit('ready', 1))
  return [lines, await once(emitter, 'ready'), path.join('/a', '../b.txt'), await promisify(setTimeout)(1, 'late')]
}

export const collation = () => ['b', 'Zoë', 'A', 'é', 'a', 'Émile', '_x'].sort((a, b) => a.localeCompare(b))
export const default_locale = () => [(1234.5).toLocaleString(), new Date(0).toLocaleDateString()]
export const date_without_intl = () => new Date(0).toLocaleString('en-GB', { timeZone: 'Asia/Tokyo' })

export function caught_number_without_intl() {
  try {
    return (1234.5).toLocaleString('de')
  } catch {}
}

export function many_files({ dir }) {
  fs.mkdirSync(`${dir}/empty`)
  let bytes = 0
  for (let i = 0; i < 5000; i++) {
    fs.writeFileSync(`${dir}/${i}`, `file ${i}`)
    bytes += fs.readFileSync(`${dir}/${i}`).length
    if (i < 1500) bytes += fs.readdirSync(`${dir}/empty`).length
  }
  return [bytes, fs.readdirSync(dir).length]
}

export function clones() {
  const copy = structuredClone({ bytes: Buffer.from('a'), parsed: JSON.parse('{"__proto__": {"admin": true}}') })
  return [copy.bytes.constructor.name, copy.parsed, copy.parsed.admin ?? null]
}

export function dates() {
  class Day extends Date {}
  const day = new Day(2026, 2, 4)
  return [day, day instanceof Day, new Date().constructor === Date, day.getHours(), Date.parse('March 4, 2026')]
}

/** What Python's `str`, `isoformat` and `strftime` produce. */
export function python_dates() {
  const times = ['10:00:00', '10:00:00.123456']
  const offsets = ['', '-05:00', '-0500', '+00:00', '+05:30', '+0530', ' +0100', ' UTC', 'Z']
  return [' ', 'T'].flatMap((separator) =>
    times.flatMap((time) => offsets.map((offset) => new Date(`2024-03-05${separator}${time}${offset}`).toJSON())),
  )
}

export function utc_despite_tz() {
  process.env.TZ = 'Asia/Tokyo'
  return [new Date('2026-03-04T20:00+01:00').getUTCHours(), new Date('2026-03-04').getTime()]
}

export function local_time_with_tz() {
  process.env.TZ = 'Asia/Tokyo'
  return new Date(0).getHours()
}

export function local_date_with_tz() {
  process.env.TZ = 'Asia/Tokyo'
  return new Date('2026-03-04T20:00')
}

export async function stream_conversion() {
  const chunks = await Readable.fromWeb(new Blob([TEXT]).stream()).toArray()
  return [Buffer.isBuffer(chunks[0]), await new Response(Readable.toWeb(Readable.from(chunks))).text()]
}
