/** The characters of a header name or a method. */
export const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/

/** Header fields. Names ignore case, and the values of a repeated name are joined. */
export class Headers {
  /** The values of each name, which is in lower case. */
  #fields = new Map()

  constructor(init = []) {
    if (typeof init !== 'object' || init === null) throw new TypeError('headers must be an object or a list of pairs')
    for (const field of Symbol.iterator in init ? init : Object.entries(init)) {
      if (typeof field !== 'object' || field.length !== 2) {
        throw new TypeError('a header must be a pair of name and value')
      }
      this.append(field[0], field[1])
    }
  }

  append(name, value) {
    const key = fieldName(name)
    this.#fields.set(key, [...(this.#fields.get(key) ?? []), fieldValue(key, value)])
  }

  set(name, value) {
    this.#fields.set(fieldName(name), [fieldValue(name, value)])
  }

  delete(name) {
    this.#fields.delete(fieldName(name))
  }

  has(name) {
    return this.#fields.has(fieldName(name))
  }

  get(name) {
    const key = fieldName(name)
    return this.#fields.get(key)?.join(key === 'cookie' ? '; ' : ', ') ?? null
  }

  getSetCookie() {
    return [...(this.#fields.get('set-cookie') ?? [])]
  }

  forEach(callback, receiver) {
    for (const [name, value] of this) callback.call(receiver, value, name, this)
  }

  keys() {
    return this.entries().map(([name]) => name)
  }

  values() {
    return this.entries().map(([, value]) => value)
  }

  *entries() {
    for (const name of [...this.#fields.keys()].sort()) {
      if (name === 'set-cookie') yield* this.getSetCookie().map((value) => [name, value])
      else if (this.#fields.has(name)) yield [name, this.get(name)]
    }
  }

  [Symbol.iterator]() {
    return this.entries()
  }

  [Symbol.for('nodejs.util.inspect.custom')](_, options, inspect) {
    return `Headers ${inspect(Object.fromEntries(this), options)}`
  }

  get [Symbol.toStringTag]() {
    return 'Headers'
  }
}

function fieldName(name) {
  if (!TOKEN.test(name)) throw new TypeError(`"${name}" is an invalid header name`)
  return String(name).toLowerCase()
}

function fieldValue(name, value) {
  const text = String(value).replace(/^[\t\n\r ]+|[\t\n\r ]+$/g, '')
  if (/[\0\n\r\u0100-\uffff]/.test(text)) {
    throw new TypeError(`the header "${name}" has a line break, a NUL or a character outside Latin-1`)
  }
  return text
}
