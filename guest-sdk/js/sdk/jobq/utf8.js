// Text and its UTF-8. In QuickJS the native functions used here are many times faster than a loop.

/** Text as UTF-8. */
export function encode(text) {
  const latin1 = unescape(encodeURIComponent(text.toWellFormed()))
  if (Uint8Array.fromBase64) return Uint8Array.fromBase64(btoa(latin1))
  return Uint8Array.from(latin1, (char) => char.charCodeAt(0))
}

/** UTF-8 as text. Invalid sequences become U+FFFD, or throw a TypeError if `fatal`. */
export function decode(bytes, fatal = false) {
  const latin1 = bytes.toBase64 ? atob(bytes.toBase64()) : Array.from(bytes, (byte) => String.fromCharCode(byte)).join('')
  if (!/[\x80-\xff]/.test(latin1)) return latin1
  try {
    return decodeURIComponent(escape(latin1))
  } catch {
    if (fatal) throw new TypeError('the bytes are not valid UTF-8')
    return decodeLossy(bytes)
  }
}

// The shortest form of each length begins here.
const LEAST = [0, 0x80, 0x800, 0x10000]

function decodeLossy(bytes) {
  const chars = []
  for (let at = 0; at < bytes.length; ) {
    const first = bytes[at]
    const more = first < 0x80 ? 0 : first >= 0xc2 && first < 0xe0 ? 1 : first >= 0xe0 && first < 0xf0 ? 2 : first >= 0xf0 && first < 0xf5 ? 3 : -1
    let code = more < 1 ? first : first & (0x3f >> more)
    let read = 1
    while (read <= more && isContinuation(bytes[at + read], code, more - read, more)) code = (code << 6) | (bytes[at + read++] & 0x3f)
    chars.push(more === -1 || read <= more ? '\ufffd' : String.fromCodePoint(code))
    at += read
  }
  return chars.join('')
}

// Whether the byte continues a sequence that may still become a character: not too long a form, a surrogate or too large.
function isContinuation(byte, code, left, more) {
  if ((byte & 0xc0) !== 0x80) return false
  const min = ((code << 6) | (byte & 0x3f)) << (6 * left)
  const max = min | ((1 << (6 * left)) - 1)
  return max >= LEAST[more] && min <= 0x10ffff && !(min >= 0xd800 && max <= 0xdfff)
}
