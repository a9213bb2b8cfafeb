// Finds and redacts a worker's secrets. This prevents accidents, but a handler that encodes a secret still leaks it.

import { spellingsOfWhole, spellingsToRedact, spellingsToRefuse } from './spellings.js'

export class Secrets {
  #whole
  #toRefuse
  #toRedact

  /** @param {Record<string, string>} values by name */
  constructor(values) {
    this.#whole = longestFirst(values, spellingsOfWhole)
    this.#toRefuse = longestFirst(values, spellingsToRefuse)
    this.#toRedact = longestFirst(values, spellingsToRedact)
  }

  get isEmpty() {
    return this.#toRedact.length === 0
  }

  /**
   * Returns the name of a secret if `text` contains it or one of its lines.
   * @param {string} text
   */
  foundIn(text) {
    return this.#toRefuse.find(({ spelling }) => text.includes(spelling))?.name
  }

  /**
   * Returns the name of a secret that `text` contains as a whole.
   * @param {string} text
   */
  wholeIn(text) {
    return this.#whole.find(({ spelling }) => text.includes(spelling))?.name
  }

  /**
   * Replaces each secret with `[secret NAME]`.
   * @param {string} text
   * @param {number} [limit] the length to which `text` may have been cut; it then loses what may be a secret's start
   */
  redact(text, limit = Infinity) {
    // A name may contain another secret, so the names are inserted last.
    /** @type {{ start: number, end: number, name: string }[]} */
    const found = []
    let blanked = text
    for (const { spelling, name } of this.#toRedact) {
      blanked = blanked.replaceAll(spelling, (_, start) => {
        found.push({ start, end: start + spelling.length, name })
        return '\0'.repeat(spelling.length)
      })
    }
    if (text.length >= limit) {
      const starts = this.#toRedact.map(({ spelling }) => startOfPrefix(spelling, blanked))
      blanked = blanked.slice(0, starts.reduce((first, start) => Math.min(first, start), Infinity))
    }

    let redacted = ''
    let position = 0
    for (const { start, end, name } of found.sort((a, b) => a.start - b.start)) {
      redacted += `${blanked.slice(position, start)}[secret ${name}]`
      position = end
    }
    return redacted + blanked.slice(position)
  }
}

/**
 * @param {Record<string, string>} values
 * @param {(value: string) => string[]} spell
 */
function longestFirst(values, spell) {
  const names = Object.keys(values).sort()
  const all = names.flatMap((name) => [...new Set(spell(values[name]))].sort().map((spelling) => ({ spelling, name })))
  return all.sort((a, b) => Buffer.byteLength(b.spelling) - Buffer.byteLength(a.spelling))
}

/**
 * Returns where the longest prefix of `spelling` that `text` ends with starts, or else the length of `text`.
 * @param {string} spelling
 * @param {string} text
 */
function startOfPrefix(spelling, text) {
  let start = text.indexOf(spelling[0], text.length - spelling.length)
  while (start !== -1 && !spelling.startsWith(text.slice(start))) start = text.indexOf(spelling[0], start + 1)
  return start === -1 ? text.length : start
}
