// The ways in which a secret may be written. They are those of the sandbox, in host/sandbox/src/grants/spellings.rs.

import { unescape as percentDecode } from 'node:querystring'

/** In bytes. A shorter secret also occurs in ordinary text, so it is only redacted. A shorter line is ignored. */
const MIN_SECRET_LENGTH = 8

/** In bytes. A shorter password or secret isn't redacted. */
const MIN_PASSWORD_LENGTH = 4

/** The punctuation that each common URL encoder leaves unescaped. */
const UNESCAPED_IN_URLS = ['', '-_.', '-_.~', '-_.~/', '-_.*', "-_.~!*'()", '-_.~$&+=:@', "-_.~!*'();,/?:@&=+$#"]

/** The punctuation that a URL parser leaves unescaped in a password. It includes `%`, so escapes stay as they are. */
const UNESCAPED_IN_PASSWORDS = "!$%&'()*+,-._~"

const PRIVATE_KEY = /-----BEGIN [^-]*PRIVATE KEY[^-]*-----(.*?)(?:-----END |$)/gs
const PEM_BOUNDARY = /^-----(BEGIN|END) .*-----$/
const URL_PARTS = /^[a-z][a-z0-9+.:-]*:\/\/([^/?#]*)[^?#]*(?:\?([^#]*))?/i

/**
 * Formats a number with lower-case and with upper-case digits.
 * @type {((number: number, width: number) => string)[]}
 */
const HEX_FORMATS = [
  (number, width) => number.toString(16).padStart(width, '0'),
  (number, width) => number.toString(16).padStart(width, '0').toUpperCase(),
]

/**
 * Returns the spellings from which the whole secret, or a line of a private key, can be read.
 * @param {string} value
 */
export function spellingsOfWhole(value) {
  if (Buffer.byteLength(value) < MIN_SECRET_LENGTH) return []
  const keyLines = [...value.matchAll(PRIVATE_KEY)].flatMap(([, key]) => linesOf(key))
  const wholes = [...formsOf(value), ...keyLines]
  return [...wholes, ...wholes.flatMap(inJson), ...inUrls(value)]
}

/**
 * Returns the spellings of the secret and of its lines, which a step or a follow-up job must not contain.
 * @param {string} value
 */
export function spellingsToRefuse(value) {
  if (Buffer.byteLength(value) < MIN_SECRET_LENGTH) return []
  return [...[...formsOf(value), ...linesOf(value)].flatMap(spellingsOfPart), ...inUrls(value)]
}

/**
 * Returns the spellings of the secret, of its lines, and of its password if it is a URL.
 * @param {string} value
 */
export function spellingsToRedact(value) {
  if (Buffer.byteLength(value) < MIN_PASSWORD_LENGTH) return []
  return [...[...formsOf(value), ...linesOf(value), ...passwordsOf(value)].flatMap(spellingsOfPart), ...inUrls(value)]
}

/** @param {string} part */
function spellingsOfPart(part) {
  // A URL parser converts a host name to lower case.
  const inLowerCase = part.replace(/[A-Z]+/g, (letters) => letters.toLowerCase())
  return [part, inLowerCase, ...inJson(part)]
}

/** @param {string} value */
function linesOf(value) {
  const lines = value.split('\n').map((line) => line.trim())
  return lines.filter((line) => Buffer.byteLength(line) >= MIN_SECRET_LENGTH && !PEM_BOUNDARY.test(line))
}

/**
 * Returns the secret as it is and, if it is a URL, as a parser writes it.
 * @param {string} value
 */
function formsOf(value) {
  return [value, ...writtenPasswords(value).map((written) => value.replaceAll(written, () => parsed(written)))]
}

/** @param {string} value */
function passwordsOf(value) {
  const passwords = writtenPasswords(value).flatMap((written) => [written, percentDecode(written), parsed(written)])
  return passwords.filter((password) => Buffer.byteLength(password) >= MIN_PASSWORD_LENGTH)
}

/** @param {string} value */
function writtenPasswords(value) {
  const [, authority = '', query = ''] = URL_PARTS.exec(value.trim()) ?? []
  const matches = [...authority.matchAll(/^[^:]*:(.+)@/gs), ...query.matchAll(/(?:^|&)password=([^&]+)/g)]
  return matches.map(([, written]) => written)
}

/** @param {string} password */
const parsed = (password) => inUrl(password, UNESCAPED_IN_PASSWORDS, HEX_FORMATS[1])

/**
 * Returns `plain` as JSON encoders escape it, both once and twice.
 * @param {string} plain
 */
function inJson(plain) {
  const escaped = escapeForJson(plain)
  const forHtml = escaped.replaceAll('&', '\\u0026').replaceAll('<', '\\u003c').replaceAll('>', '\\u003e')
  const once = [escaped, escaped.replaceAll('/', '\\/'), forHtml].flatMap((text) => [text, ...inAscii(text)])
  const twice = once.map(escapeForJson)
  return [...once, ...twice, ...twice.map((text) => text.replaceAll('/', '\\/'))]
}

/** @param {string} text */
const escapeForJson = (text) => JSON.stringify(text).slice(1, -1)

/** @param {string} text */
const inAscii = (text) =>
  HEX_FORMATS.map((hex) => text.replace(/[\u0080-\uffff]/g, (unit) => `\\u${hex(unit.charCodeAt(0), 4)}`))

/** @param {string} value */
function inUrls(value) {
  const encoded = UNESCAPED_IN_URLS.flatMap((unescaped) => HEX_FORMATS.map((hex) => inUrl(value, unescaped, hex)))
  return [...encoded, ...encoded.map((text) => text.replaceAll('%20', '+'))]
}

/** @type {(text: string, unescaped: string, hex: (number: number, width: number) => string) => string} */
function inUrl(text, unescaped, hex) {
  const bytes = Buffer.from(text).toString('latin1')
  return bytes.replace(/[^A-Za-z0-9]/g, (byte) => (unescaped.includes(byte) ? byte : `%${hex(byte.charCodeAt(0), 2)}`))
}
